/** One run of an operator's plan for some data, on a whole cluster in memory. */

import { start } from '../../support/restore-world.ts'
import { watchAssertions } from '../assertions.ts'
import { failureOf, Violation } from '../history.ts'
import type { Failure, Outcome, RunOptions } from '../outcome.ts'
import { trace } from '../trace.ts'
import { type DataAction, type Dataset, datasets, type LateAgent } from './data-plan.ts'
import { copier, filesIn, hostPath, Writers } from './data-writers.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by the operator
type Answer = any
type Cluster = Awaited<ReturnType<typeof start>>

export interface DataResult extends Outcome {
  /** The types of the actions that took effect. */
  readonly done: ReadonlySet<string>
}

/** The service that has a dataset now, and the job that shares it. */
interface Owner {
  name: string
  workload: string
  count: number
  release: number
  job?: string | undefined
}

const agents = ['a1', 'a2']
const settledMs = 300_000

export async function runData(
  plan: readonly DataAction[],
  { until = Number.POSITIVE_INFINITY, print, instant }: RunOptions = {},
  ioMs = 0,
): Promise<DataResult> {
  const cluster = await start({ ioMs: instant ? 0 : ioMs })
  const operator = new Operator(cluster)
  const { world } = cluster.w
  const unwatch = watchAssertions(operator.writers)
  const check = () => {
    if (operator.writers.trouble !== undefined) throw operator.writers.trouble
  }
  const happened = trace(() => world.clock.monotonic(), print)
  let faults = 0
  const result = (failure?: Failure): DataResult => ({
    failure,
    hash: happened.hash,
    simulatedMs: world.clock.monotonic(),
    faults,
    situations: new Map([...operator.done].map((type) => [`a run with ${type}`, 1])),
    lines: happened.lines,
    done: operator.done,
  })
  try {
    await operator.begin()
    for (const action of plan) {
      if (world.clock.monotonic() >= until * 1000) return result()
      happened.note('operator', 'does', JSON.stringify(action))
      if (/^(crash|restore)/.test(action.type)) faults++
      await operator.act(action)
      await world.advance(action.pauseMs)
      for (const { taskId, data } of operator.writers.running) happened.note(taskId, 'writes', data)
      check()
    }
    await operator.finish().finally(check)
    return result()
  } catch (error) {
    return result(failureOf(operator.writers.trouble ?? error, world.clock.monotonic(), 'run'))
  } finally {
    unwatch()
    // Their timers would outlast the run.
    for (const agent of agents) world.ports(agent).processes.crash()
    await cluster.w.stop()
  }
}

class Operator {
  readonly writers = new Writers()
  readonly done = new Set<string>()
  readonly #cluster: Cluster
  readonly #owners = new Map<Dataset, Owner>()
  /** The last piece of the last save. */
  readonly #saved = new Map<Dataset, string>()
  #backup: Awaited<ReturnType<Cluster['save']>> | undefined
  /** The workloads of the services in it, by name. */
  #backedUp = new Map<string, string>()
  #ids = 0

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** No service has an instance at first, so that a backup may be older than all data. */
  async begin(): Promise<void> {
    const { w } = this.#cluster
    for (const agent of agents) {
      const ports = w.world.ports(agent)
      this.writers.install(ports)
      await w.world.run(ports.disk.makeDirectory(hostPath))
      for (const path of ['/', '/srv']) await w.world.run(ports.disk.syncDirectory(path))
      await w.crash(agent)
      Object.assign(ports, { startHelper: () => copier(ports.disk) })
      await w.boot(agent)
    }
    for (const data of datasets)
      this.#owners.set(data, { ...this.#newNames(data), count: 0, release: 1 })
    await this.#apply(...datasets)
  }

  async act(action: DataAction): Promise<void> {
    if ((await this.#carryOut(action)) !== false) this.done.add(action.type)
  }

  async #carryOut({ type, data, late = [] }: DataAction): Promise<unknown> {
    const owner = this.#owners.get(data) as Owner
    switch (type) {
      case 'start':
      case 'stop':
        owner.count = type === 'start' ? 1 : 0
        return this.#apply(data)
      case 'update':
        Object.assign(owner, { count: 1, release: owner.release + 1 })
        return this.#apply(data)
      case 'restart':
        return this.#change('RESTART_SERVICE', { name: owner.name })
      case 'rename':
      case 'recreate': {
        await this.#removeJob(owner)
        await this.#change('REMOVE_SERVICE', { name: owner.name })
        const { name, workload } = this.#newNames(data)
        // The volume of an instance belongs to the name of its service.
        Object.assign(owner, { workload }, type === 'rename' && data !== 'own' && { name })
        return this.#apply(data)
      }
      case 'swap': {
        const [v, w] = [this.#owners.get('v'), this.#owners.get('w')] as [Owner, Owner]
        for (const each of [v, w]) await this.#removeJob(each)
        this.#owners.set('v', w).set('w', v)
        return this.#apply('v', 'w')
      }
      case 'share':
        if (data === 'own') return false
        owner.job ??= `job${++this.#ids}`
        this.writers.sharers.push([owner.workload, owner.job])
        await this.#apply(data)
        return this.#change('START_JOB', { name: owner.job })
      case 'move':
      case 'save':
      case 'load':
        return data !== 'path' && this.#transfer(type, data, owner)
      case 'crash scheduler':
        // The one that replaces a lost scheduler is not among the world's own.
        return !this.done.has('restore') && this.#restart('s1')
      case 'crash agent':
        return this.#restart(data === 'v' ? 'a2' : 'a1')
      case 'back up':
        // A scheduler that has just restarted may still be reading its log.
        this.#backup = await this.#cluster
          .save()
          .catch(() => this.#change('GET_SERVICES', {}).then(this.#cluster.save))
        this.#backedUp = new Map(
          [...this.#owners.values()].map((each) => [each.name, each.workload]),
        )
        return true
      case 'restore':
        return this.#restore(late)
    }
  }

  /** W4: every service runs in the end. After a restore, it may wait for a choice instead. */
  async finish(): Promise<void> {
    const { w } = this.#cluster
    for (const owner of this.#owners.values()) owner.count = 1
    await this.#apply(...datasets)
    const endMs = w.world.clock.monotonic() + settledMs
    for (const [data, { name, workload }] of this.#owners) {
      const runs = () =>
        [...this.writers.running].some((each) => each.workload === workload && each.data === data)
      while (!runs()) {
        const service = await w.service(name)
        const awaitsChoice = service?.reasons?.some(({ code }: Answer) => /^DATA_/.test(code))
        if (awaitsChoice && this.done.has('restore')) break
        if (w.world.clock.monotonic() > endMs)
          throw new Violation('W4', `${data} has no writer: ${JSON.stringify(service)}`)
        await w.world.advance(1000)
      }
    }
    await w.world.advance(1000)
  }

  #newNames(data: Dataset) {
    const id = ++this.#ids
    return { name: `${data}${id}`, workload: `service${id}` }
  }

  #apply(...all: Dataset[]): Promise<unknown> {
    const work: Answer = { service: {}, job: {} }
    for (const data of all) {
      const { name, workload, count, release, job } = this.#owners.get(data) as Owner
      const mount =
        data === 'path'
          ? { volumes: [`${hostPath}:data`], place: { on: { host: 'a1' } } }
          : { storage: data === 'own' ? 10 : { data: { name: data, size: 10 } } }
      const task = (WORKLOAD: string, more = {}) => ({
        command: 'write',
        kill_grace: 60,
        env: { WORKLOAD, DATA: data, ...more },
        ...mount,
      })
      work.service[name] = {
        ...task(workload, { RELEASE: String(release) }),
        count,
        update: { healthy_after: 1 },
      }
      if (job !== undefined) work.job[job] = task(job)
    }
    // Services swap their storage, and are renamed while their old tasks still stop.
    return this.#change('APPLY_WORK', { work, leave_storage: true, share_data: true })
  }

  async #removeJob(owner: Owner): Promise<void> {
    if (owner.job !== undefined) await this.#change('REMOVE_JOB', { name: owner.job })
    owner.job = undefined
  }

  /** A move goes on by itself, amid the next actions. Returns whether it has had an effect. */
  async #transfer(type: 'move' | 'save' | 'load', data: Dataset, owner: Owner): Promise<boolean> {
    const saved = this.#saved.get(data)
    if (type === 'load' && saved === undefined) return false
    const subject = data === 'own' ? { name: owner.name } : { name: data, named_storage: true }
    const { files = {} } = type === 'load' ? filesIn(Buffer.from(saved ?? '', 'base64')) : {}
    const volumes = Object.fromEntries(Object.keys(files).map((folder) => [folder, 0]))
    const kind = type === 'load' ? 'restore' : type
    const started = await this.#change('START_TRANSFER', { ...subject, kind, index: 0, volumes })
    if (started === undefined || type === 'move') return started !== undefined
    if (type === 'load') this.writers.requested.set(data, Object.values(files).flat())
    let last: string | undefined
    for (let piece = 0; ;) {
      const sent = type === 'load' && piece === 0 && { data: saved }
      const call = { name: subject.name, id: started.transfer.id, piece, ...sent }
      const answer = await this.#change('CONTINUE_TRANSFER', call)
      if (answer?.exchanged) piece++
      last = answer?.data ?? last
      if (answer !== undefined && answer.transfer.phase !== 'ended') continue
      const isDone = answer !== undefined && answer.transfer.failure === undefined
      if (isDone && last !== undefined) this.#saved.set(data, last)
      return isDone
    }
  }

  /** The operator takes a while to bring the documents up to date. */
  async #restore(late: readonly LateAgent[]): Promise<void> {
    const { w, restore } = this.#cluster
    // Only a task can tell the restored scheduler of an update, and only of one to its own service.
    for (const { data, workload, release } of this.writers.running) {
      const owner = this.#owners.get(data as Dataset) as Owner
      const isKnown = this.#backedUp.get(owner.name) === workload && owner.count > 0
      if (isKnown && release === owner.release) this.writers.releases.set(data, release)
    }
    await restore(this.#backup, async () => {
      for (const { agent } of late) await w.crash(agent)
    })
    for (const { agent, afterMs, reboots } of late) {
      await w.world.advance(afterMs)
      if (reboots) w.world.ports(agent).processes.crash()
      await w.boot(agent)
      this.done.add('a late agent')
    }
    await w.world.advance(late.length > 0 ? 80_000 : 20_000)
    // From now on the operator decides, and she may give the data to an older program.
    this.writers.releases.clear()
    const owners = [...this.#owners.values()]
    for (const kind of ['service', 'job'] as const) {
      const listed = await this.#change(`GET_${kind.toUpperCase()}S`, {})
      for (const { name } of listed[`${kind}s`])
        if (!owners.some((owner) => owner.name === name || owner.job === name))
          await this.#change(`REMOVE_${kind.toUpperCase()}`, { name })
    }
    for (const { name, workload } of owners)
      this.writers.updates.set(this.#backedUp.get(name) ?? workload, workload)
    await this.#apply(...datasets)
  }

  async #restart(node: string): Promise<void> {
    await this.#cluster.w.crash(node)
    await this.#cluster.w.boot(node)
  }

  /** Repeats a call until it is answered, as the commands do. Undefined: it was refused. */
  async #change(type: string, fields: object): Promise<Answer> {
    const { w } = this.#cluster
    const field = type.toLowerCase()
    const call = { type, [field]: fields, request_id: `request-${++this.#ids}` }
    for (;;) {
      const answer = await w.request('meseta.work.call', call)
      if (answer !== undefined) return answer[field]
      await w.world.advance(500)
    }
  }
}
