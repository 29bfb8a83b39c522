/**
 * A database on simulated agents, and the twin of a backup's contents. Its rows are files. The name of a
 * loaded one has the number of its load, so a load that was missed, cut off or repeated shows.
 */
import { ContinueTransfer, StartTransfer } from '../../../protocol/work/index.ts'
import type { Contents, Destination, Sample } from '../../../src/backup/data/restore/ports.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { sleep, sleepUnless, withTimeout } from '../../../src/base/time.ts'
import type { ClusterClient } from '../../../src/cluster/connection.ts'
import type { SpawnOptions } from '../../../src/runtime/ports.ts'
import { callScheduler } from '../../../src/submit/client.ts'
import type { World } from '../../support/nodes.ts'
import type { RestorePlan } from './restore-plan.ts'

export const savedRows = ['a', 'b', 'c']
const diskBytes = 4 * 2 ** 20

export interface Server {
  readonly host: string
  readonly index: number
  readonly folder: string
  readonly readyMs: number
  /** The files that it has found or written. */
  files: string[]
}

export class Database {
  /** By task id. */
  readonly running = new Map<string, Server>()
  loads = 0
  /** The host whose disk a load has filled. */
  filled: string | undefined
  readonly #world: World
  readonly #plan: RestorePlan

  constructor(world: World, hosts: readonly string[], plan: RestorePlan) {
    this.#world = world
    this.#plan = plan
    for (const host of hosts) this.#install(host)
  }

  /** @param signal aborts when the command is killed */
  contents(client: ClusterClient, killed: AbortSignal): Contents {
    return {
      check: async () => {},
      send: (to, _, restore) => this.#send(client, to, restore),
      load: ({ signal }, taskId) => this.#load(taskId, AbortSignal.any([signal, killed])),
      savedSample: () => sampleOf(savedRows),
      sample: async (_, taskId) => {
        const server = this.#answering(taskId)
        if (server !== undefined)
          return this.#dumpOf(server.files.map((file) => file.split('.')[0] ?? ''))
        return this.#plan.isSilent && this.running.has(taskId) ? this.#dumpOf([]) : undefined
      },
      hasLostQuorum: async () => false,
    }
  }

  #dumpOf(rows: readonly string[]): Sample {
    const { dump } = this.#plan
    const sample = sampleOf(rows)
    if (dump === undefined) return sample
    const header = dump === 'dated' ? this.#world.clock.now() : 'header'
    return { ...sample, digest: `${header} ${sample.digest}`, bytes: 10_240 }
  }

  #install(host: string): void {
    const { processes, disk, storage } = this.#world.ports(host)
    // An agent gives named storage to the user of its first writer.
    processes.script(
      ({ args }) => args.some((each) => each.includes('chown')),
      () => ({ runMs: 0 }),
    )
    processes.script(
      ({ args }) => args.at(-1) === 'serve',
      (options) => ({ program: () => this.#serve(host, options) }),
    )
    processes.script(
      ({ args }) => args.at(-1) === 'check',
      ({ env }) => ({ runMs: 0, exitCode: this.#passes(env.MESOS_TASK_ID ?? '') ? 0 : 1 }),
    )
    // The store of an agent is on the same disk.
    disk.setCapacity(diskBytes)
    const removeTree = disk.removeTree.bind(disk)
    disk.removeTree = async (path) => {
      await removeTree(path)
      storage.setFull((await disk.space('/')).free < 2 ** 16)
    }
  }

  #serve(host: string, { env }: SpawnOptions): () => void {
    const { MESOS_TASK_ID: taskId = '', MESOS_SANDBOX, MESETA_INDEX, MESETA_RESTORING } = env
    const { clock } = this.#world
    const { startMs, hangs } = this.#plan
    const readyMs =
      hangs && MESETA_RESTORING ? Number.POSITIVE_INFINITY : clock.monotonic() + startMs
    const folder = `${MESOS_SANDBOX}/data`
    const server: Server = { host, index: Number(MESETA_INDEX), folder, readyMs, files: [] }
    const ended = new AbortController()
    const run = async () => {
      server.files = this.#world.ports(host).disk.listElsewhere(folder)
      while (this.#plan.isGreedy && (await sleepUnless(ended.signal, clock, 50)))
        if (server.files.includes('journal')) this.#fill(server)
    }
    this.running.set(taskId, server)
    run().catch(() => {})
    return () => {
      ended.abort()
      this.running.delete(taskId)
    }
  }

  #answering(taskId: string): Server | undefined {
    const server = this.running.get(taskId)
    return server && server.readyMs <= this.#world.clock.monotonic() ? server : undefined
  }

  #passes(taskId: string): boolean {
    const { check } = this.#plan
    const files = this.#answering(taskId)?.files
    if (files === undefined || check === 'too much') return false
    return check === 'server' || files.some((file) => file.startsWith('c.'))
  }

  async #load(taskId: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#world
    const { isSilent, isGreedy, fault } = this.#plan
    const number = ++this.loads
    const failure = (what: string) =>
      new CommandError('COMMAND_FAILED', `its restore command ${what}`)
    const pause = async () => {
      if (!(await sleepUnless(signal, clock, 1000))) throw signal.reason
      if (!this.running.has(taskId)) throw failure('was cut off')
    }
    for (const row of savedRows) {
      await pause()
      const server = this.#answering(taskId)
      if (server !== undefined && row === 'c' && fault.startsWith('full')) {
        this.#fill(server)
        while (isGreedy) await pause()
      } else if (server !== undefined && (await this.#write(server, `${row}.${number}`))) continue
      if (!this.running.has(taskId)) throw failure('was cut off')
      if (!isSilent) throw failure('exited with 1')
    }
  }

  /** Resolves with whether the row is durable. The calls of the disk end with the agent. */
  async #write(server: Server, file: string): Promise<boolean> {
    const { disk } = this.#world.ports(server.host)
    disk.writeElsewhere(`${server.folder}/${file}`, Buffer.of(), 'create')
    server.files.push(file)
    const sync = () => disk.syncDirectory(server.folder).then(() => true)
    return (await withTimeout(sync(), this.#world.clock, 100)) ?? false
  }

  #fill(server: Server): void {
    const { disk, storage } = this.#world.ports(server.host)
    if (!server.files.includes('journal')) server.files.push('journal')
    this.filled = server.host
    try {
      for (;;) disk.writeElsewhere(`${server.folder}/journal`, chunk, 'append')
    } catch {
      storage.setFull(true)
    }
  }

  /** In the form that `copier` (data-writers.ts) reads. */
  async #send(client: ClusterClient, { index = 0, signal }: Destination, restore?: string) {
    const files = { data: savedRows.map((row) => `${row}.0`) }
    const data = Buffer.from(JSON.stringify({ isFinal: true, files }))
    const start_transfer = {
      name: 'db',
      kind: 'restore',
      index,
      volumes: { data: 0 },
      restore,
    } as const
    let { transfer } = (await callScheduler(client, StartTransfer, { start_transfer }))
      .start_transfer
    while (transfer.phase !== 'ended') {
      signal.throwIfAborted()
      await sleep(this.#world.clock, 200)
      const continue_transfer = { name: 'db', id: transfer.id, piece: 0, data }
      const answer = await callScheduler(client, ContinueTransfer, { continue_transfer })
      transfer = answer.continue_transfer.transfer
    }
    if (transfer.failure) throw new CommandError(transfer.failure.code, transfer.failure.message)
    return []
  }
}

const chunk = new Uint8Array(2 ** 16)

function sampleOf(rows: readonly string[]): Sample {
  return { digest: rows.toSorted().join(), bytes: rows.length, isWhole: true }
}
