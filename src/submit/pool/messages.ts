/**
 * What Python's `Pool` and `meseta job pool` say to each other. Each message is MessagePack, after its
 * length in four bytes. Only that package uses them, so they may change together with PROTOCOL.
 */
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { encode, unpack } from '../../../protocol/encoding/codec.ts'
import { advice } from '../../../protocol/errors.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import type { JobInput } from '../../workloads/job-input.ts'

export const PROTOCOL = 1

/** Files in the sandbox of a task (src/python/meseta/_pool_worker.py). */
export const poolFiles = {
  program: 'meseta-pool.pyz',
  calls: 'meseta-calls',
  results: 'meseta-results',
} as const
/** The exit code of a task that finds no Python of the right version. */
export const NO_PYTHON = 127

/** The first request. */
export interface Open {
  readonly type: 'open'
  readonly protocol: number
  readonly name: string | null
  readonly fields: JobInput
  readonly send: readonly string[]
}

export interface Submit {
  readonly type: 'submit'
  readonly key: string
  readonly program: Uint8Array
  readonly calls: Uint8Array
  readonly count: number
  readonly parallelism: number
}

export type Request =
  | Open
  | Submit
  /** For a run of an earlier program. Submitted ones are followed anyway. */
  | { readonly type: 'follow'; readonly key: string }
  | { readonly type: 'stop'; readonly key: string; readonly indexes: readonly number[] }
  | { readonly type: 'resize'; readonly key: string; readonly parallelism: number }
  | { readonly type: 'release'; readonly key: string }
  | { readonly type: 'close' }

export interface TaskEnd {
  /** `lost`: its host is gone, or nobody knows what it has done. */
  readonly state: 'finished' | 'failed' | 'stopped' | 'lost'
  readonly host: string
  readonly reason: string
  readonly exit_code: number | null
  readonly out_of_memory: boolean
  /** Its Python has started, and has created the file of results. */
  readonly has_begun: boolean
  readonly stdout: Uint8Array
  readonly stderr: Uint8Array
}

export interface Problem {
  readonly code: string
  readonly message: string
}

export interface EarlierRun {
  readonly key: string
  readonly calls: Uint8Array
  /** In seconds since the Unix epoch. */
  readonly submitted: number
}

export type RunEvent =
  /** Both fields are empty if it no longer waits. */
  | ({ readonly type: 'waiting' } & Problem)
  | { readonly type: 'started'; readonly indexes: readonly number[] }
  /** A part of a task's results. An interrupted transfer starts again at 0. */
  | {
      readonly type: 'results'
      readonly index: number
      readonly offset: number
      readonly data: Uint8Array
    }
  /** Once for each task, after its results. */
  | ({ readonly type: 'ended'; readonly index: number } & TaskEnd)
  /** In place of the ends that are left. */
  | ({ readonly type: 'refused' } & Problem)

export type Event =
  /** `slots` is about how many tasks can run at a time. */
  | { readonly type: 'opened'; readonly slots: number; readonly earlier: readonly EarlierRun[] }
  | { readonly type: 'slots'; readonly slots: number }
  | (RunEvent & { readonly key: string })
  /** The last event. */
  | ({ readonly type: 'broken' } & Problem)

const LENGTH_BYTES = 4

/** Until the input ends, or asks to close. */
export async function* requestsFrom(input: Readable): AsyncGenerator<Request, void> {
  let parts: Buffer[] = []
  let size = 0
  let needed = LENGTH_BYTES
  for await (const part of input) {
    parts.push(part)
    size += part.length
    while (size >= needed) {
      const data = parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts)
      parts = [data]
      needed = LENGTH_BYTES + data.readUInt32BE()
      if (size < needed) break
      const request = unpack(data.subarray(LENGTH_BYTES, needed)) as Request
      if (request.type === 'close') return
      yield request
      parts = [data.subarray(needed)]
      size -= needed
      needed = LENGTH_BYTES
    }
  }
}

/** Resolves when the reader has room for more, or is gone. */
export async function writeEvent(output: Writable, event: Event): Promise<void> {
  if (!output.writable) return
  const data = encode(event)
  const length = Buffer.alloc(LENGTH_BYTES)
  length.writeUInt32BE(data.length)
  if (!output.write(Buffer.concat([length, data]))) await once(output, 'drain').catch(() => {})
}

/** The user of a pool has typed no command, so its message names no flag and no `--help`. */
export function problemOf(error: unknown): Problem {
  const next = error instanceof CommandError && error.advice !== advice('USAGE') ? error.advice : ''
  const said = error instanceof Error ? error.message : String(error)
  const text = said.replace(/^--send\b/, 'send')
  const message = next === '' ? text : `${text.replace(/\.$/, '')}. ${next}`
  return { code: codeOf(error) || 'INTERNAL', message }
}
