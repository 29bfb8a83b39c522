/**
 * The logs of nodes, which Mesos shows as files: `/master/log` of a master, `/slave/log` of an
 * agent. A node keeps only its last lines, so the gateway collects them from the first request on.
 * Offsets count from there, and stay valid as long as the gateway runs.
 */

import { LRUCache } from 'lru-cache'
import type { ReadLog } from '../../../protocol/node.ts'
import { readFileBytesMax } from '../../../protocol/operator/index.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import { parsePid } from '../../../src/runtime/index.ts'
import { authorize } from '../access/viewers.ts'
import type { GatewayContext } from '../context.ts'
import { entryOf } from '../entry-of.ts'
import { invalid, refused } from '../http/responses.ts'
import type { FileChunk, Files } from './handlers.ts'

type Dependencies = Pick<GatewayContext, 'cluster' | 'subjects' | 'acls' | 'principal'>
type Lines = Reply<typeof ReadLog>['lines']

/** Maximum size of a collected log. Beyond it the older half is dropped. */
const bytesMax = 4 * 1024 * 1024
const logsMax = 100
/** Requests everything that a node keeps. */
const linesMax = 1000

class NodeLog {
  readonly #ask: (call: Payload<typeof ReadLog>) => Promise<Lines>
  #kept = Buffer.alloc(0)
  /** Offset of the first remaining byte. */
  #begin = 0
  /** Number of the last line. */
  #last = 0
  /** Time of that line, ms. */
  changedMs = 0
  #reading: Promise<void> = Promise.resolve()

  constructor(ask: (call: Payload<typeof ReadLog>) => Promise<Lines>) {
    this.#ask = ask
  }

  get size(): number {
    return this.#begin + this.#kept.length
  }

  /** Only one request at a time, each continuing where the last one ended. */
  collect(): Promise<void> {
    this.#reading = this.#reading.catch(() => {}).then(() => this.#collect())
    return this.#reading
  }

  /** Rejects with CallRefused for an offset whose data was dropped. */
  read(offset: number, length: number): Uint8Array {
    if (length > 0 && offset < this.#begin)
      throw invalid(`the log is kept from offset ${this.#begin} on`)
    const begin = Math.max(0, offset - this.#begin)
    return this.#kept.subarray(begin, begin + length)
  }

  async #collect(): Promise<void> {
    let lines = await this.#ask({ after: this.#last, lines: linesMax })
    if (lines.length === 0 && this.#last > 0) {
      const [latest] = await this.#ask({ lines: 1 })
      if (latest === undefined || latest.number >= this.#last) return
      // The node has restarted, and numbers its lines from 1 again.
      this.#last = 0
      lines = await this.#ask({ lines: linesMax })
    }
    const [first] = lines
    if (first === undefined) return
    const missing = this.#last === 0 ? 0 : first.number - this.#last - 1
    const gap = missing > 0 ? `... ${missing} lines are missing ...\n` : ''
    this.#kept = Buffer.concat([this.#kept, Buffer.from(gap + lines.map(textOf).join(''))])
    const latest = lines.at(-1) ?? first
    this.#last = latest.number
    this.changedMs = latest.time
    if (this.#kept.length <= bytesMax) return
    const cut = this.#kept.indexOf('\n', this.#kept.length - bytesMax / 2) + 1
    this.#begin += cut
    this.#kept = Buffer.from(this.#kept.subarray(cut))
  }
}

function textOf({ time, level, message, fields }: Lines[number]): string {
  const more = fields === '{}' ? '' : ` ${fields}`
  return `${new Date(time).toISOString()} ${level.toUpperCase().padEnd(5)} ${message}${more}\n`
}

/** By gateway, whatever the login, then by node. */
const known = new WeakMap<Dependencies['cluster']['traffic'], LRUCache<string, NodeLog>>()

/**
 * A log as the only file.
 * @param pidOf an actor on the node
 */
export function logFiles(
  path: string,
  pidOf: () => string | Promise<string>,
  deps: Dependencies,
): Files {
  const { cluster, subjects } = deps
  const log = async () => {
    authorize(deps, 'access_mesos_logs')
    const { node } = parsePid(await pidOf())
    const logs = entryOf(known, cluster.traffic, () => new LRUCache({ max: logsMax }))
    const ask = async (call: Payload<typeof ReadLog>) =>
      ((await cluster.call(subjects.nodeLog(node), call)) as Reply<typeof ReadLog>).lines
    const found = entryOf(logs, node, () => new NodeLog(ask))
    await found.collect()
    return found
  }
  return {
    log: path,
    async list(requested) {
      if (!isAbove(requested, path)) throw refused('NOT_FOUND', { kind: 'file', id: requested })
      const { size, changedMs } = await log()
      return [{ path, size, mtime: { nanoseconds: changedMs * 1e6 }, mode: 0o100644, nlink: 1 }]
    },
    async read(requested, offset, length): Promise<FileChunk> {
      if (requested !== path) throw refused('NOT_FOUND', { kind: 'file', id: requested })
      const found = await log()
      return { size: found.size, data: found.read(offset, Math.min(length, readFileBytesMax)) }
    },
  }
}

function isAbove(directory: string, path: string): boolean {
  return path.startsWith(`${directory.replace(/\/+$/, '')}/`)
}
