/**
 * A cluster in memory whose agents can copy volumes, and the calls of a command that restores a service.
 * The contents of a volume are the names of its files.
 */
import { completePath, treePath } from '../../src/containers/volumes/index.ts'
import { volumePath } from '../../src/resources/service-storage.ts'
import type { Disk } from '../../src/runtime/index.ts'
import { copier, filesIn } from '../simulation/workloads/data-writers.ts'
import { WorkWorld } from './work-world.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by the tests
type Answer = any
/** The sorted files, by index of the instance and directory, as in `0/data`. */
export type Contents = Record<string, string[]>

export const hosts = ['a1', 'a2']

export class RestoringCluster {
  readonly w: WorkWorld
  /** Why no agent has room for a copy. */
  obstacle: string | undefined
  #requests = 0

  private constructor(w: WorkWorld) {
    this.w = w
  }

  static async start(seed = 1, ioMs = 0): Promise<RestoringCluster> {
    const cluster = new RestoringCluster(await WorkWorld.start({ seed, ioMs }))
    for (const host of hosts) {
      const ports = cluster.w.world.ports(host)
      await cluster.w.crash(host)
      Object.assign(ports, { startHelper: () => cluster.#helper(ports.disk) })
      await cluster.w.boot(host)
    }
    return cluster
  }

  #helper(disk: Disk) {
    const helper = copier(disk)
    const ask = helper.ask
    let trees: string[] = []
    helper.ask = async (request: Answer) => {
      if (request.type === 'write')
        trees = request.volumes.map((_, at) => treePath(request.staging, at))
      if (request.type !== 'clone') {
        const answer: Answer = await ask(request)
        for (const tree of answer.last ? trees : []) await disk.syncDirectory(tree)
        return answer
      }
      if (this.obstacle !== undefined) return { obstacle: this.obstacle }
      if (request.check) return {}
      await disk.removeTree(request.staging)
      for (const [at, path] of request.paths.entries()) {
        const tree = treePath(request.staging, at)
        await disk.makeDirectory(tree)
        for (const file of await disk.list(path)) await writeDurably(disk, tree, file)
      }
      await disk.makeDirectory(completePath(request.staging))
      return {}
    }
    return helper
  }

  /** Repeats a call about the service `db` until it is answered, as the commands do. */
  async call(type: string, fields: object = {}): Promise<Answer> {
    const field = type.toLowerCase()
    const call = { type, [field]: { name: 'db', ...fields }, request_id: `r${++this.#requests}` }
    for (;;) {
      const answer = await this.w.request('meseta.work.call', call)
      if (answer !== undefined) return answer.error ? answer : answer[field]
      await this.w.world.advance(500)
    }
  }

  async volumes(): Promise<Array<{ key: string; index: number; host: string; path: string }>> {
    const { role, homes } = await this.call('GET_STORAGE')
    return homes.flatMap(({ id, index, hostname: host, volumes }) =>
      Object.keys(volumes).map((volume) => ({
        index,
        host,
        path: `/a/${volumePath(role, volume)}`,
        key: `${index}/${volume.slice(id.length + 1)}`,
      })),
    )
  }

  async contents(): Promise<Contents> {
    const all: Contents = {}
    for (const { key, host, path } of await this.volumes())
      all[key] = (await this.w.world.run(this.w.world.ports(host).disk.list(path))).sort()
    return all
  }

  /** @param keys of the volumes. Default: all */
  async write(file: string, keys?: readonly string[]): Promise<void> {
    for (const { key, host, path } of await this.volumes())
      if (keys?.includes(key) ?? true)
        await this.w.world.run(writeDurably(this.w.world.ports(host).disk, path, file))
  }

  /** The names of the snapshots on all hosts. */
  async snapshots(): Promise<string[]> {
    const below = async (disk: Disk, path: string, depth: number): Promise<string[]> => {
      const names = await disk.list(path).catch(() => [])
      if (depth === 0) return names
      return (
        await Promise.all(names.map((name) => below(disk, `${path}/${name}`, depth - 1)))
      ).flat()
    }
    const all = hosts.map((host) => below(this.w.world.ports(host).disk, '/a/volumes/snapshots', 2))
    return (await this.w.world.run(Promise.all(all))).flat()
  }

  /** The files of an instance by directory, as a backup gets them. */
  async save(index: number): Promise<Contents> {
    const { id } = (await this.call('START_TRANSFER', { kind: 'save', index })).transfer
    let last = ''
    for (let piece = 0; ;) {
      const { exchanged, data, transfer } = await this.call('CONTINUE_TRANSFER', { id, piece })
      if (exchanged) piece++
      last = data ?? last
      if (transfer.phase === 'ended') return filesIn(Buffer.from(last, 'base64')).files
    }
  }

  /** Begins what `service restore` does. Resolves with a function that takes it a step further. */
  async beginLoad(files: Contents, fields: { name?: string; [field: string]: unknown } = {}) {
    const volumes = Object.fromEntries(Object.keys(files).map((folder) => [folder, 0]))
    const data = Buffer.from(JSON.stringify({ isFinal: true, files })).toString('base64')
    const start = { kind: 'restore', index: 0, volumes, ...fields }
    const { id } = (await this.call('START_TRANSFER', start)).transfer
    const call = { name: fields.name ?? 'db', id, piece: 0, data }
    return async (): Promise<Answer> => (await this.call('CONTINUE_TRANSFER', call)).transfer
  }

  /** Does what `service restore` does. Resolves with the transfer when it has ended. */
  async load(...request: Parameters<RestoringCluster['beginLoad']>): Promise<Answer> {
    const next = await this.beginLoad(...request)
    await this.w.until(async () => (await next()).phase === 'ended')
    return next()
  }

  /** Takes a restore to its next step, and resolves with its state. */
  async step(id: string, step?: string): Promise<Answer> {
    return (await this.call('CONTINUE_RESTORE', { id, step })).restore
  }

  /** Resolves with the id of a restore whose instances may start on their new contents. */
  async switchTo(source: string, fields: object = {}): Promise<string> {
    const { id } = (await this.call('START_RESTORE', { source, ...fields })).restore
    await this.w.until(async () => (await this.step(id, 'switch')).phase === 'switched')
    return id
  }

  /** Waits until no restore is unfinished, and all instances are available. */
  settle(): Promise<void> {
    return this.w.until(async () => {
      const service = await this.w.service('db').catch(() => undefined)
      return (
        service?.state === 'running' && !service.unrestored && service.available === service.count
      )
    }, 600_000)
  }
}

async function writeDurably(disk: Disk, folder: string, file: string): Promise<void> {
  await disk.writeFile(`${folder}/${file}`, Buffer.of())
  await disk.syncDirectory(folder)
}
