/** A framework with one job at a time. It uses the SDK, and treats offers as its habit says. */
import type { Offer } from '../../../protocol/v1/offer.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { stream } from '../../../src/adapters/index.ts'
import { type Driver, Room, scheduler } from '../../../src/framework/index.ts'
import type { Request } from '../../../src/framework/placement.ts'
import { SCHEDULER_ID } from '../../../src/framework/scheduler.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import { pick } from '../chance.ts'
import type { Cluster } from '../cluster.ts'
import { Violation } from '../history.ts'
import type { SimulatedHost } from '../host.ts'
import { scriptVariable, taskVariable } from '../workload.ts'
import { type FrameworkPlan, type Size, withJobs } from './plan.ts'
import { floodRunMsMax, type Offered, type Task, type Waiting } from './rules.ts'

export class Framework {
  readonly plan: FrameworkPlan
  readonly host: SimulatedHost
  /** Every task that it has launched, by id. */
  readonly tasks = new Map<string, Task>()
  readonly counts = { offers: 0, rescinds: 0, started: 0 }
  readonly #cluster: Cluster
  readonly #draw: Random
  readonly #held = new Map<string, Offer>()
  /** The offers that it has finished thinking about. */
  readonly #considered = new WeakSet<Offer>()
  /** Ids of launched tasks that do not run yet. */
  readonly #starting = new Set<string>()
  #driver!: Driver
  #size: Size
  /** Tasks of the current job that are still to be launched. */
  #wanted = 0
  #takesJobs = true

  constructor(plan: FrameworkPlan, cluster: Cluster) {
    this.plan = plan
    this.#cluster = cluster
    this.#draw = stream(cluster.plan.seed, 'jobs', plan.name)
    this.#size = pick(this.#draw, plan.sizes)
    this.host = cluster.addHost(plan.name, { program: () => [this.#scheduler()] })
  }

  /** The task or gang that it wants to start next. */
  get waiting(): Waiting | undefined {
    const { plan, counts } = this
    const missing = this.#wanted + this.#starting.size
    if (missing === 0) return undefined
    const count = plan.habit === 'gathering' ? missing : 1
    return { id: `${plan.name} ${counts.started}`, framework: plan, size: this.#size, count }
  }

  /** The offers that it takes to be valid. */
  get offered(): Offered {
    const resources = [...this.#held.values()].flatMap((offer) => offer.resources ?? [])
    const cpus = resources.filter(({ name }) => name === 'cpus')
    return { framework: this.plan, cpus: cpus.reduce((sum, { scalar }) => sum + scalar!.value, 0) }
  }

  /** Finishes the current job, and begins no other. */
  refuseJobs(): void {
    this.#takesJobs = false
  }

  /** Gives up the current job. */
  cancelJob(): void {
    this.#after(0, () => {
      if (this.waiting === undefined) return
      this.#starting.clear()
      this.#want(0)
      this.#answer()
    })
  }

  #scheduler(): ChildSpec {
    const { name, role, offerCacheSize, ignoresRescinds } = this.plan
    const { history, reporting, mark } = this.#cluster
    const capabilities = (['MULTI_ROLE', 'PARTITION_AWARE', 'GPU_RESOURCES'] as const).map(
      (type) => ({ type }),
    )
    const id = { value: name }
    let isNew = true
    return scheduler(
      {
        framework: {
          id,
          name,
          user: 'nobody',
          roles: [role],
          failover_timeout: 3600,
          checkpoint: false,
          capabilities,
        },
        offerCacheSize,
        callbacks: {
          subscribed: () => {
            this.#held.clear()
            if (isNew) this.#begin()
            else if (this.counts.started + this.#wanted > 0) this.#want(this.#wanted)
            isNew = false
          },
          offers: (offers, driver) => {
            reporting(() => history.offered(name, driver, offers))
            reporting(() => this.#cluster.offers.seen(offers))
            this.#consider(offers)
          },
          rescinded: (offerId) => {
            mark('an offer is rescinded')
            this.counts.rescinds++
            if (!ignoresRescinds) this.#held.delete(offerId)
          },
          update: (status, driver) =>
            reporting(() => {
              history.told(name, driver, status)
              this.#update(status)
            }),
        },
      },
      (driver) => {
        driver.useRawStatuses()
        this.#driver = driver
      },
    )
  }

  #begin(): void {
    const { habit, hasNeeds } = this.plan
    if (habit === 'flooding') this.#want(10_000)
    else if (withJobs.includes(habit)) this.#beginJob()
    else if (hasNeeds) this.#driver.want([requestOf(this.#size)])
  }

  #beginJob(): void {
    if (!this.#takesJobs) return
    this.#size = pick(this.#draw, this.plan.sizes)
    const { habit, jobTasks } = this.plan
    this.#want(jobTasks ?? (habit === 'gathering' ? 2 + this.#draw.int(4) : 1 + this.#draw.int(2)))
    if (habit === 'keeping') this.#answer()
  }

  #want(count: number): void {
    const { habit, hasNeeds } = this.plan
    const isMore = count >= this.#wanted
    this.#wanted = count
    const together = habit === 'gathering'
    if (hasNeeds) this.#driver.want([{ ...requestOf(this.#size), count, together }])
    else if (count > 0 && isMore) this.#driver.revive()
    else if (count === 0 && habit !== 'keeping') this.#driver.suppress()
  }

  #consider(offers: readonly Offer[]): void {
    const { habit, thinkMs, name } = this.plan
    this.counts.offers += offers.length
    for (const offer of offers) this.#cluster.trace.note(name, 'is offered', describe(offer))
    for (const offer of offers) this.#held.set(offer.id.value, offer)
    if (habit === 'holding') return
    this.#after(thinkMs, () => {
      for (const offer of offers) this.#considered.add(offer)
      this.#answer()
    })
  }

  /** Answers for each agent of which it has considered an offer, with all offers of that agent. */
  #answer(): void {
    const held = [...this.#held.values()]
    const considered = held.filter((offer) => this.#considered.has(offer))
    const request = requestOf(this.#size)
    let left = this.#wanted
    const placements = [...new Set(considered.map(({ agent_id }) => agent_id.value))].map((id) => {
      const offers = held.filter(({ agent_id }) => agent_id.value === id)
      const resources = offers.flatMap((offer) => offer.resources ?? [])
      const room = new Room({ ...offers[0]!, resources })
      const places = []
      for (; left > 0 && room.lacks(request).length === 0; left--) places.push(room.take(request))
      return { offers, places }
    })
    if (this.plan.habit === 'gathering' && left > 0) return
    for (const { offers, places } of placements) {
      if (places.length === 0 && this.plan.habit === 'keeping') continue
      for (const { id } of offers) this.#held.delete(id.value)
      const tasks = places.map((resources) => ({ ...this.#newTask(offers[0]!), resources }))
      const filters = { refuse_seconds: this.plan.refuseSeconds }
      if (tasks.length > 0) this.#driver.launch(offers, tasks, filters)
      else this.#driver.decline(offers, filters)
    }
    if (left < this.#wanted) this.#want(left)
  }

  #newTask({ agent_id, hostname }: Offer): TaskInfo {
    const { name, habit } = this.plan
    const id = `${name}.${this.tasks.size}`
    const { cpus, mem, port } = this.#size
    this.tasks.set(id, { id, framework: this.plan, agent: hostname, size: this.#size })
    this.#starting.add(id)
    this.#cluster.history.launched({
      id,
      framework: name,
      agentId: agent_id.value,
      cpus,
      mem,
      port,
    })
    const runMsMax = habit === 'flooding' ? floodRunMsMax : pick(this.#draw, [2000, 12_000])
    const runMs = this.plan.runMs ?? runMsMax - this.#draw.int(runMsMax / 2)
    const variables = [
      { name: taskVariable, value: id },
      { name: scriptVariable, value: `${runMs} 0 end` },
    ]
    const command = { value: 'simulated', environment: { variables } }
    return { name: id, task_id: { value: id }, agent_id, command }
  }

  #update({ task_id, state, reason, message }: TaskStatus): void {
    const hasRun = state === 'TASK_RUNNING' || state === 'TASK_FINISHED'
    if (!hasRun && !isTerminal(state)) return
    if (!hasRun && reason !== 'REASON_INVALID_OFFERS' && reason !== 'REASON_RECONCILIATION')
      throw new Violation('O6', `${task_id.value} is ${state}: ${message}`)
    if (!this.#starting.delete(task_id.value)) return
    if (!hasRun) {
      this.#want(this.#wanted + 1)
      return
    }
    this.counts.started++
    if (this.waiting !== undefined) return
    const { habit, thinkMs } = this.plan
    this.#cluster.mark(`a ${thinkMs > 0 ? 'slow' : 'quick'} ${habit} framework starts a job`)
    if (this.plan.runMs === undefined) this.#after(this.#draw.int(10_000), () => this.#beginJob())
  }

  /** Runs `act` as a turn of the scheduler. The host's clock holds it back during a freeze. */
  #after(ms: number, act: () => void): void {
    this.host.clock.setTimeout(() => {
      const { node } = this.host
      const cell = node?.cell(SCHEDULER_ID)
      if (cell !== undefined) node?.call(cell, act)
    }, ms)
  }
}

function requestOf({ port, ...amounts }: Size): Request {
  return port === undefined ? amounts : { ...amounts, publish: [{ host: port, container: port }] }
}

function describe({ id, hostname, resources = [] }: Offer): string {
  const amounts = resources.map(({ name, scalar, ranges }) => {
    return `${name}:${scalar?.value ?? ranges?.range?.map(({ begin, end }) => `${begin}-${end}`)}`
  })
  return `${id.value} ${hostname} ${amounts.join(' ')}`
}
