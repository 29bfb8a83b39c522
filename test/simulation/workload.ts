/**
 * Frameworks with different habits. They launch tasks on their offers through the SDK, and record
 * their actions and all answers, like the database of a real framework.
 */
import type { Offer, OfferOperation } from '../../protocol/v1/offer.ts'
import { isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { stream } from '../../src/adapters/index.ts'
import type { RunInTurn } from '../../src/framework/driver.ts'
import {
  type Driver,
  operations,
  Room,
  type SchedulerCallbacks,
  scheduler,
} from '../../src/framework/index.ts'
import type { ChildSpec } from '../../src/runtime/index.ts'
import type { Clock, Random, TimerHandle } from '../../src/runtime/ports.ts'
import { Abuser } from './abuse.ts'
import type { WholeOffers } from './compact-rules.ts'
import { Executors, executorShare } from './executors.ts'
import type { History } from './history.ts'
import { Keeper } from './keeper.ts'
import type { Settings } from './pace.ts'
import type { FrameworkPlan, Habit } from './plan.ts'

/** Variables describe what a command does; the simulated processes read them (`cluster.ts`). */
export const taskVariable = 'SIMULATED_TASK'
export const scriptVariable = 'SIMULATED_SCRIPT'

/** Frameworks that want to know when a task is being killed. */
const wantsKilling: ReadonlySet<Habit> = new Set<Habit>(['bursty', 'slow', 'failing over'])

/** A task of those who always launch the same. */
const sized = { cpus: 1, mem: 64 }
const launchesEqualTasks: ReadonlySet<Habit> = new Set<Habit>([
  'greedy',
  'requesting',
  'waiting',
  'ganging',
  'storing',
])
const gangSize = 3
const volumeMb = 8

export interface FrameworkOptions {
  readonly seed: string
  readonly settings: Settings
  readonly history: History
  readonly offers: WholeOffers
  readonly clock: Clock
  /** Called with violations. */
  readonly report: (violation: unknown) => void
  /** Called with the id of a framework that has ended itself. */
  readonly abandon: (frameworkId: string) => void
  readonly mark: (situation: string) => void
}

export class Framework {
  readonly plan: FrameworkPlan
  /** Id of its newest instance. */
  driver: Driver | undefined
  /** Its reservations and volumes. */
  readonly keeper: Keeper
  /** Its executors, if its tasks are not commands. */
  readonly #executors: Executors
  readonly #options: FrameworkOptions
  readonly #history: History
  readonly #clock: Clock
  readonly #draw: Random
  readonly #abuser: Abuser
  /** How often it has ended itself and started anew. */
  #generation = 0
  /** Number of tasks that it wants to launch now, and that it has launched in all. */
  #wanted = 0
  #launched = 0
  #quiet = false
  /**
   * Runs a function as a turn of its scheduler, at once and not together with the master's next
   * message.
   */
  #enter: RunInTurn = () => {}
  /** Whether it wants everything, and uses nothing. */
  #isCollecting = false
  readonly #timers = new Set<TimerHandle>()
  #held: Offer[] = []
  /** Ids of tasks whose end it has acknowledged, by agent. */
  readonly #freeIds = new Map<string, string[]>()

  constructor(plan: FrameworkPlan, options: FrameworkOptions) {
    const { seed, history, clock } = options
    this.plan = plan
    this.#options = options
    this.#history = history
    this.#clock = clock
    this.#draw = stream(seed, 'workload', plan.name)
    this.keeper = new Keeper(plan.role, stream(seed, 'keeper', plan.name))
    this.#executors = new Executors(plan.name, stream(seed, 'executors', plan.name))
    this.#abuser = new Abuser(stream(seed, 'abuse', plan.name), (task) => this.#copyOf(task))
  }

  get id(): string {
    return `${this.plan.name}-id${this.#generation === 0 ? '' : this.#generation}`
  }

  /** Wants more tasks from time to time, until it must be quiet. */
  begin(): void {
    const { everyMs, habit, tasks } = this.plan
    const isReviving = this.#options.settings.isReviving || habit === 'steady'
    const want = () => {
      const more = habit === 'bursty' ? 20 : 1 + this.#draw.int(3)
      this.#wanted += Math.max(0, Math.min(more, tasks - this.#launched - this.#wanted))
      this.#killSome()
      if (this.driver !== undefined) this.#request(this.driver)
      if (isReviving && this.#wanted > 0) this.driver?.revive()
      this.#later(everyMs, want)
    }
    if (this.plan.startMs) this.#later(this.plan.startMs, want)
    else want()
  }

  /** Calls `act` from time to time, until it must be quiet. */
  onTurn(act: () => void): void {
    const turn = () => {
      act()
      this.#later((5000 + this.#draw.int(15_000)) * idleFactor, turn)
    }
    const { idleFactor } = this.#options.settings
    this.#later(this.#draw.int(15_000) * idleFactor, turn)
  }

  /** Says what it needs, if it is its habit. */
  #request(driver: Driver): void {
    const { habit, size = sized } = this.plan
    if (habit === 'requesting' && this.#wanted > 0)
      driver.request([{ ...size, count: this.#wanted }])
    if (!this.#isExact) return
    const together = habit === 'ganging'
    if (this.#wanted < (together ? gangSize : 1)) driver.suppress()
    else {
      driver.request([{ ...size, count: together ? gangSize : this.#wanted, together }])
      driver.revive()
    }
  }

  /** Whether it keeps its requests true. */
  get #isExact(): boolean {
    return this.plan.habit === 'waiting' || this.plan.habit === 'ganging'
  }

  /** Does something later, unless it must be quiet by then. */
  #later(ms: number, act: () => void): void {
    const timer = this.#clock.setTimeout(() => {
      this.#timers.delete(timer)
      act()
    }, ms)
    this.#timers.add(timer)
  }

  /**
   * Ends itself with all of its tasks. Its next instance is another framework, or is told that it
   * must be.
   */
  retire(): void {
    this.driver?.teardown()
    if (this.#draw.int(3) > 0) this.#comeAnew()
  }

  /** It has ended: by itself, or by staying away longer than its failover time-out. */
  #comeAnew(): void {
    this.#history.tornDown(this.id)
    this.#options.abandon(this.id)
    this.#generation++
    this.#freeIds.clear()
  }

  /** Launches nothing any more. */
  becomeQuiet(): void {
    this.#quiet = true
    this.#wanted = 0
    for (const timer of this.#timers) this.#clock.clearTimeout(timer)
    this.#letGo()
  }

  /** Accepts all offers that it can get, and keeps them. */
  collect(): void {
    this.#isCollecting = true
    this.#enter(() => {
      if (this.plan.habit === 'requesting' || this.#isExact) this.driver?.request([])
      this.driver?.revive()
    })
  }

  /** Returns the offers with these ids, and may get them again at once. */
  giveBack(ids: ReadonlySet<string>): void {
    const given = this.#held.filter(({ id }) => ids.has(id.value))
    if (given.length === 0) return
    this.#held = this.#held.filter(({ id }) => !ids.has(id.value))
    this.#enter(() => this.driver?.decline(given, { refuse_seconds: 0 }))
  }

  /** Returns all offers, and wants no more. */
  leave(): void {
    this.#isCollecting = false
    this.#enter(() => {
      this.#letGo()
      this.driver?.suppress()
    })
  }

  /**
   * Its program, for one start of its host. A former instance that still runs launches nothing any
   * more. `restart` stands for the host's init system, for when the newest instance was ended: late
   * calls of a former instance may take over. `enter` runs a function as a turn of its scheduler,
   * for calls from outside.
   */
  program(restart: () => void, enter: RunInTurn): readonly ChildSpec[] {
    this.#held = []
    this.driver = undefined
    this.keeper.forget()
    const { name, role } = this.plan
    const { settings } = this.#options
    const open = this.#history.unended.filter(({ framework }) => framework === this.id)
    const options = {
      framework: {
        name,
        user: 'nobody',
        id: { value: this.id },
        roles: [role],
        failover_timeout: settings.failoverSeconds,
        checkpoint: true,
        capabilities: [
          { type: 'MULTI_ROLE' as const },
          { type: 'PARTITION_AWARE' as const },
          { type: 'RESERVATION_REFINEMENT' as const },
          ...(wantsKilling.has(this.plan.habit) ? [{ type: 'TASK_KILLING_STATE' as const }] : []),
        ],
      },
      tasks: open.map(({ id, agentId }) => ({ taskId: id, agentId })),
      ...settings.scheduler,
      offerCacheSize: this.plan.offerCacheSize ?? 0,
      callbacks: this.#callbacks(restart),
    }
    return [
      scheduler(options, (driver) => {
        driver.useRawStatuses()
        this.driver = driver
        this.#enter = enter
        this.#history.begins(driver)
      }),
    ]
  }

  #callbacks(restart: () => void): SchedulerCallbacks {
    const { id } = this
    const { habit } = this.plan
    return {
      offers: (offers, driver) => {
        this.#watch(() => this.#history.offered(id, driver, offers))
        this.#watch(() => this.#options.offers.seen(offers))
        if (driver !== this.driver) driver.decline(offers)
        else if (this.#isCollecting) this.#held.push(...offers)
        else if (this.#quiet) this.#use(offers, driver)
        else if (habit === 'hoarding') this.#hold(offers, 2000 + this.#draw.int(8000))
        else if (habit === 'slow') this.#hold(offers, this.#draw.int(3000))
        else this.#use(offers, driver)
      },
      rescinded: (offerId) => {
        this.#held = this.#held.filter(({ id }) => id.value !== offerId)
      },
      inverseOffers: (offers, driver) => {
        if (this.#draw.int(2) === 0) driver.acceptInverse(offers)
        else driver.declineInverse(offers)
      },
      update: (status, driver) => {
        const wasOpen = this.#history.tasks.get(status.task_id.value)?.end === undefined
        this.#watch(() => this.#history.told(id, driver, status))
        if (this.plan.reusesIds && wasOpen && id === this.id) this.#reuseId(status, driver)
        if (habit !== 'slow') return
        return new Promise((resolve) => this.#clock.setTimeout(resolve, this.#draw.int(3000)))
      },
      error: ({ code }, driver) => {
        this.#options.mark(`a framework hears ${code}`)
        if (driver !== this.driver) return
        if (code === 'FRAMEWORK_REMOVED') this.#comeAnew()
        restart()
      },
      operation: (status) => {
        this.#history.toldOfOperation(id, status)
        this.keeper.heard(status)
      },
      message: (from, driver) => {
        if (this.#draw.int(4) > 0) driver.message(from, from.data)
        else driver.shutdownExecutor(from)
      },
      failure: ({ executorId }) => {
        if (executorId !== undefined) this.#options.mark('an executor is said to have ended')
      },
    }
  }

  /** Acknowledges an end, and launches under its id at once if it holds an offer of that agent. */
  #reuseId(status: TaskStatus, driver: Driver): void {
    const { task_id, agent_id, state, uuid } = status
    const hasEnded = this.#history.tasks.get(task_id.value)?.end !== undefined
    if (!hasEnded || !isTerminal(state) || uuid === undefined || agent_id === undefined) return
    if (driver !== this.driver || this.#quiet) return
    driver.acknowledge(status)
    this.#freeIds.set(agent_id.value, [...(this.#freeIds.get(agent_id.value) ?? []), task_id.value])
    const offers = this.#held.filter((offer) => offer.agent_id.value === agent_id.value)
    this.#held = this.#held.filter((offer) => !offers.includes(offer))
    if (this.#wanted === 0 && this.#launched < this.plan.tasks) this.#wanted = 1
    this.#use(offers, driver)
  }

  /** A violation is not an error of the framework. */
  #watch(look: () => void): void {
    try {
      look()
    } catch (error) {
      this.#options.report(error)
    }
  }

  /** Holds its offers for a while, then uses all of them, stale or not. */
  #hold(offers: readonly Offer[], forMs: number): void {
    if (this.#held.length === 0) this.#clock.setTimeout(() => this.#letGo(), forMs)
    this.#held.push(...offers)
  }

  #letGo(): void {
    if (this.#isCollecting) return
    const held = this.#held
    this.#held = []
    if (this.driver !== undefined) this.#use(held, this.driver)
  }

  #use(offers: readonly Offer[], driver: Driver): void {
    if (this.plan.habit === 'ganging') {
      this.#useForGang(offers, driver)
      return
    }
    for (const offer of offers) {
      const operation =
        this.plan.habit === 'keeping' && !this.#quiet ? this.keeper.operationFor(offer) : undefined
      if (operation !== undefined) {
        driver.accept([offer], [operation], { refuse_seconds: 0.5 })
        continue
      }
      const tasks = this.#tasksFor(offer)
      const { wanting, sated } = this.#options.settings.refuseSeconds
      const refuse_seconds = this.#wanted > 0 ? wanting : sated
      if (this.#isExact && tasks.length > 0) this.#request(driver)
      if (tasks.length === 0) this.#declineAll(offer, driver, refuse_seconds)
      else if (this.plan.habit === 'storing')
        driver.accept([offer], this.#withVolumes(tasks), { refuse_seconds })
      else if (this.plan.habit === 'executing')
        driver.accept([offer], [this.#executors.launch(offer, tasks)], { refuse_seconds })
      else driver.launch([offer], tasks, { refuse_seconds })
      if (this.plan.habit === 'hostile') this.#abuser.abuse(offer, tasks, driver)
    }
  }

  #useForGang(offers: readonly Offer[], driver: Driver): void {
    const { size = sized } = this.plan
    let places = 0
    for (const room of offers.map((offer) => new Room(offer)))
      for (; room.lacks(size).length === 0; places++) room.take(size)
    let left = Math.min(places, this.#wanted) >= gangSize ? gangSize : 0
    const refuse_seconds = this.#options.settings.refuseSeconds.wanting
    for (const offer of offers) {
      const tasks = this.#tasksFor(offer, left)
      left -= tasks.length
      if (tasks.length === 0) driver.decline([offer], { refuse_seconds })
      else driver.launch([offer], tasks, { refuse_seconds })
      if (tasks.length > 0 && left === 0) this.#request(driver)
    }
  }

  #withVolumes(tasks: readonly TaskInfo[]): OfferOperation[] {
    const { role } = this.plan
    const volumes = tasks.map(({ name }) => operations.volume(name, volumeMb, role, 'data'))
    const task_infos = tasks.map((task, index) => ({
      ...task,
      resources: [...(task.resources ?? []), volumes[index]!],
    }))
    return [
      operations.reserve([operations.reserved('disk', volumeMb * tasks.length, role)]),
      operations.create(volumes),
      { type: 'LAUNCH', launch: { task_infos } },
    ]
  }

  #declineAll(offer: Offer, driver: Driver, refuse_seconds: number): void {
    driver.decline([offer], { refuse_seconds })
    if (this.plan.habit === 'steady' && this.#wanted === 0) driver.suppress()
  }

  #tasksFor(offer: Offer, most = Number.POSITIVE_INFINITY): TaskInfo[] {
    const room = new Room(offer)
    const ports = (offer.resources ?? []).find(({ name }) => name === 'ports')?.ranges?.range ?? []
    const free = ports.flatMap(({ begin, end }) =>
      Array.from({ length: end - begin + 1 }, (_, index) => begin + index),
    )
    const tasks: TaskInfo[] = []
    if (this.plan.habit === 'executing') {
      if (room.lacks(executorShare).length > 0) return []
      room.take(executorShare)
    }
    const { size = sized } = this.plan
    while (this.#wanted > 0 && tasks.length < most) {
      const greedy = launchesEqualTasks.has(this.plan.habit)
      const cpus = greedy ? size.cpus : (1 + this.#draw.int(10)) / 10
      const mem = greedy ? size.mem : 16 * (1 + this.#draw.int(4))
      if (room.lacks({ cpus, mem }).length > 0) break
      const port = this.#draw.int(3) === 0 ? free.shift() : undefined
      tasks.push(this.#task(offer, room.take({ cpus, mem }), { cpus, mem, port }))
    }
    return tasks
  }

  #task(
    offer: Offer,
    taken: readonly NonNullable<TaskInfo['resources']>[number][],
    { cpus, mem, port }: { cpus: number; mem: number; port: number | undefined },
  ): TaskInfo {
    const { name } = this.plan
    const agentId = offer.agent_id.value
    const id = this.#freeIds.get(agentId)?.pop() ?? `${name}.${this.#launched}`
    this.#launched++
    this.#wanted--
    this.#history.launched({ id, framework: this.id, agentId, cpus, mem, port })
    const role = offer.allocation_info?.role
    const portResource = {
      name: 'ports',
      type: 'RANGES' as const,
      ranges: { range: [{ begin: port ?? 0, end: port ?? 0 }] },
      ...(role !== undefined && { allocation_info: { role } }),
    }
    return {
      name: id,
      task_id: { value: id },
      agent_id: offer.agent_id,
      resources: port === undefined ? [...taken] : [...taken, portResource],
      ...this.#programOf(id),
      kill_policy: { grace_period: { nanoseconds: 1_000_000_000 * this.#graceSeconds() } },
    }
  }

  /** Some tasks of a hostile framework are invalid. */
  #graceSeconds(): number {
    const isAbsurd = this.plan.habit === 'hostile' && this.#draw.int(20) === 0
    return isAbsurd ? -1 : this.#draw.int(3)
  }

  /** A command, or instructions for an executor. */
  #programOf(id: string): Pick<TaskInfo, 'command' | 'data'> {
    const script = this.#script()
    if (this.plan.habit === 'executing') return { data: new TextEncoder().encode(script) }
    const variables = [
      { name: taskVariable, value: id },
      { name: scriptVariable, value: script },
    ]
    return { command: { value: 'simulated', environment: { variables } } }
  }

  #copyOf(task: TaskInfo): TaskInfo {
    const id = `${this.plan.name}.${this.#launched++}`
    const agentId = task.agent_id.value
    this.#history.launched({
      id,
      framework: this.id,
      agentId,
      cpus: 0,
      mem: 0,
      port: undefined,
    })
    const variables = task.command?.environment?.variables?.map((variable) =>
      variable.name === taskVariable ? { ...variable, value: id } : variable,
    )
    const command = { ...task.command, environment: { variables: variables ?? [] } }
    return { ...task, name: id, task_id: { value: id }, command }
  }

  /**
   * Run time in ms, exit code, whether it obeys SIGTERM, and how many processes it leaves behind.
   */
  #script(): string {
    const { runMsMin = 0, runMsMax } = this.plan
    const runMs = runMsMin + Math.round(this.#draw.next() ** 2 * (runMsMax - runMsMin))
    const code = this.#draw.int(5) === 0 ? 1 + this.#draw.int(100) : 0
    const manners = ['end', 'end', 'ignore', 'slow'][this.#draw.int(4)]
    const forks = this.#draw.int(4) === 0 ? 1 + this.#draw.int(2) : 0
    return `${runMs} ${code} ${manners} ${forks}`
  }

  #killSome(): void {
    if (this.plan.killed === 0) return
    for (const { id, framework } of this.#history.unended) {
      if (framework === this.id && this.#draw.next() < this.plan.killed / 4) this.driver?.kill(id)
    }
  }
}
