/** Programs that keep files on the disks of simulated agents, and the helper that copies volumes. */
import type { MemoryDisk } from '../../../src/adapters/memory/memory-disk.ts'
import { completePath, treePath } from '../../../src/containers/volumes/index.ts'
import type { Disk, SpawnOptions } from '../../../src/runtime/ports.ts'
import type { World } from '../../support/nodes.ts'
import { checkAlone, checkCurrent, checkRelease, type Writer } from './data-rules.ts'

export const hostPath = '/srv/data'
/** Like a database, a writer saves as it stops. */
const shutdownMs = 8000

/** The names of the files in each volume. */
interface Piece {
  readonly isFinal: boolean
  readonly files: Readonly<Record<string, string[]>>
}

export class Writers {
  readonly running = new Set<Writer>()
  readonly sharers: string[][] = []
  /** By the workload of a service in the backup: the one whose document has updated it. */
  readonly updates = new Map<string, string>()
  /** By dataset: the files of a saved copy that an operator has asked to load. */
  readonly requested = new Map<string, readonly string[]>()
  /** By dataset: the release that was writing to it when the servers were lost. */
  readonly releases = new Map<string, number>()
  /** The first rule that was broken. */
  trouble: Error | undefined
  starts = 0
  /** By dataset. */
  readonly #written = new Map<string, string[]>()

  install({ disk, processes }: ReturnType<World['ports']>): void {
    // An agent gives named storage to the user of its first writer.
    processes.script(
      ({ args }) => args.some((each) => each.includes('chown')),
      () => ({ runMs: 0 }),
    )
    processes.script(
      ({ args }) => args.at(-1) === 'write',
      (options) => ({
        onTerminate: { afterMs: shutdownMs, exitCode: 0 },
        ...(options.env.MESETA_JOB !== undefined && { runMs: 15_000 }),
        program: () => this.#write(disk, options),
      }),
    )
  }

  #write(disk: MemoryDisk, { env }: SpawnOptions): () => void {
    const { MESOS_TASK_ID: taskId = '', WORKLOAD: workload = '', DATA: data = '' } = env
    const writer = { taskId, workload, data, ...(env.RELEASE && { release: Number(env.RELEASE) }) }
    const folder = data === 'path' ? hostPath : `${env.MESOS_SANDBOX}/data`
    const others = [...this.running]
    const add = async (file: string) => {
      disk.writeElsewhere(`${folder}/${file}`, new Uint8Array(), 'replace')
      this.#written.set(data, [...(this.#written.get(data) ?? []), file])
    }
    const report = (error: Error) => {
      this.trouble ??= error
    }
    const start = async () => {
      checkAlone(writer, others, this.sharers, this.updates)
      checkRelease(writer, this.releases.get(data))
      const written = this.#written.get(data) ?? []
      const requested = this.requested.get(data)
      const found = disk.listElsewhere(folder)
      const isLoaded = checkCurrent(writer, found, written, requested)
      // Writers that share the data may start on the loaded copy together. The first one notes it.
      if (isLoaded && this.requested.delete(data)) this.#written.set(data, found)
      await add(taskId)
    }
    this.starts++
    this.running.add(writer)
    start().catch(report)
    return () => {
      this.running.delete(writer)
      add(`${taskId}.saved`).catch(report)
    }
  }
}

export function filesIn(data: Uint8Array): Piece {
  return JSON.parse(Buffer.from(data).toString())
}

/** Takes the place of src/containers/volumes, which needs a real disk. Each pass is one piece. */
export function copier(disk: Disk) {
  // biome-ignore lint/suspicious/noExplicitAny: the requests of the agent
  let opened: any
  const read = async (pass: string) => {
    const files: Record<string, string[]> = {}
    for (const [folder, path] of Object.entries<string>(opened.volumes))
      files[folder] = await disk.list(path)
    return { data: Buffer.from(JSON.stringify({ isFinal: pass === 'final', files })), last: true }
  }
  const write = async ({ isFinal, files }: Piece) => {
    if (!isFinal) return {}
    for (const [at, { folder }] of opened.volumes.entries()) {
      const tree = treePath(opened.staging, at)
      await disk.makeDirectory(tree)
      for (const file of files[folder] ?? []) await disk.writeFile(`${tree}/${file}`, Buffer.of())
    }
    await disk.writeFile(completePath(opened.staging), Buffer.of())
    return { last: true }
  }
  return {
    hasEnded: false,
    async ask(request: { type: string; pass?: string; data?: Uint8Array }) {
      if (request.type !== 'step') opened = request
      if (request.pass !== undefined) return read(request.pass)
      return request.data === undefined ? {} : write(filesIn(request.data))
    },
    async stop() {
      this.hasEnded = true
    },
  }
}
