/**
 * Runs a list of commands as tasks until all have ended, each on the first offer with enough room.
 * For programs that want work done without scheduling it themselves, such as `meseta run`.
 *
 * A task that was never launched is launched again under a new id (`wasNeverLaunched`). One with an
 * uncertain outcome is not, so that no command runs twice. For the same reason, a run takes over the
 * tasks that an earlier instance of its framework has left running.
 */

import type {
  CommandInfo,
  CommandUri,
  Environment,
  ExecutorInfo,
  HealthCheck,
} from '../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { Offer, OfferOperation } from '../../protocol/v1/offer.ts'
import type { Secret } from '../../protocol/v1/resources.ts'
import { type TaskState, type TaskStatus, terminalTaskStates } from '../../protocol/v1/status.ts'
import { atMostOnceLabel, type TaskInfo } from '../../protocol/v1/task.ts'
import { defined } from '../base/defined.ts'
import { toMillis } from '../resources/scalar.ts'
import { Ring } from '../runtime/actor/ring.ts'
import type { Driver } from './driver.ts'
import { encodeInput } from './executor/values.ts'
import { checkNeed, type Need, type Unsatisfiable } from './needs.ts'
import { type Request, Room } from './placement.ts'
import type { Preemption } from './preemptions.ts'
import type { SchedulerCallbacks } from './scheduler.ts'
import { withPorts } from './task-info.ts'

/** One command to run, or one input for its `executor`. */
export interface TaskSpec extends Request {
  /** Unique in the list, and the prefix of the task's id. */
  readonly name: string
  /** With `shell` a line for `sh -c`, otherwise the program (`args` then begins with its name). */
  readonly command?: string
  /** For the function of its executor: a value that JSON can hold, or bytes. */
  readonly input?: unknown
  readonly args?: readonly string[]
  readonly shell?: boolean
  readonly env?: Readonly<Record<string, string>>
  /** Secret variables, given by value or by the name of a secret on the agents. */
  readonly secrets?: Readonly<Record<string, Secret>>
  readonly user?: string
  readonly killGraceSeconds?: number
  /** Files to fetch into the sandbox before it starts. */
  readonly uris?: readonly CommandUri[]
  /** Its image, volumes and network. */
  readonly container?: ContainerInfo
  /** Limits by resource name. Agents refuse those that they cannot enforce. */
  readonly limits?: TaskInfo['limits']
  /** The agent kills a task whose check fails repeatedly. Its command gets the task's variables. */
  readonly healthCheck?: HealthCheck
}

/**
 * Tasks that run together on one agent, as in a pod. They share a network and the directories of
 * their executor (volumes of type SANDBOX_PATH, PARENT). When one fails, the others are killed.
 */
export interface TaskGroup extends Pick<Request, 'volumes' | 'publish'> {
  /** Unique, because it is the id of their executor. */
  readonly name: string
  /** Their network. */
  readonly container?: ContainerInfo
}

/** The current state of one command. */
export interface TaskProgress {
  readonly spec: TaskSpec
  /** Undefined while it waits for an offer. */
  readonly taskId: string | undefined
  readonly agentId: string | undefined
  readonly hostname: string | undefined
  readonly state: TaskState | 'WAITING'
  readonly status: TaskStatus | undefined
  readonly done: boolean
}

export interface RunTasksOptions {
  readonly tasks: readonly TaskSpec[]
  /** All tasks are one group. Default: each runs on its own. */
  readonly group?: TaskGroup
  /** Called at every change of a task's state. */
  readonly onProgress?: (progress: TaskProgress) => void
  /** Called once, when all have ended. Without tasks, that is when the framework has subscribed. */
  readonly onDone?: (all: readonly TaskProgress[], driver: Driver) => void
  /** No agent can ever run some of them. They keep waiting, because a suitable agent may join. */
  readonly onUnsatisfiable?: (all: readonly Unsatisfiable[]) => void
  /** The master is going to kill some of them for another role. They do not run again. */
  readonly onPreemption?: (preemption: Preemption) => void
  /** The preemption with this id is over: carried out, withdrawn, or replaced by another. */
  readonly onPreemptionEnded?: (id: string) => void
  /** Selects usable offers. Default: all. */
  readonly accepts?: (offer: Offer) => boolean
  /** The agents that `accepts` selects, as in a need. The master makes room only there. */
  readonly on?: Need['on']
}

type Entry = { -readonly [K in keyof TaskProgress]: TaskProgress[K] } & {
  attempts: number
  drops: number
  readonly kind: Kind
}

/** Tasks with the same needs. */
interface Kind {
  readonly need: Request
  waiting: number
}

/** States after which nothing more happens, although they are not terminal. */
const GIVEN_UP: ReadonlySet<TaskState> = new Set<TaskState>(['TASK_UNKNOWN'])
/** What a program without the capability PARTITION_AWARE knows as TASK_LOST. */
const LOST: ReadonlySet<TaskState> = new Set<TaskState>([
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
  'TASK_UNKNOWN',
  'TASK_UNREACHABLE',
])
const LABELS = { labels: [{ key: atMostOnceLabel }] }
/** Filter for unusable offers. Resources of a finished task arrive as a new offer anyway. */
const REFUSE_SECONDS = 5
/** Launches of a task that its agents drop. One on an offer that was no longer valid does not count. */
const DROPS_MAX = 20
/** The least that an executor may have. */
const EXECUTOR_NEEDS = { cpus: 0.01, mem: 32, disk: 1 }
/** Maximum number of different needs that a master compares with its agents. */
const NEEDS_MAX = 100

/** Runs tasks over a scheduler: give `callbacks` to `connectScheduler` or `scheduler`. */
export class TaskRun {
  readonly callbacks: SchedulerCallbacks
  readonly #options: RunTasksOptions
  readonly #all: Entry[]
  readonly #waiting = new Ring<Entry>()
  readonly #byId = new Map<string, Entry>()
  readonly #byName = new Map<string, Entry>()
  readonly #kinds = new Map<string, Kind>()
  /** Number of waiting tasks when the master was last told their needs. */
  #requested = 0
  #left: number
  #suppressed = false
  #stopping = false
  #isDone = false

  /** @throws TypeError if two tasks have the same name, or one does not say what runs it */
  constructor(options: RunTasksOptions) {
    this.#options = options
    this.#all = options.tasks.map((spec) => ({
      spec,
      taskId: undefined,
      agentId: undefined,
      hostname: undefined,
      state: 'WAITING',
      status: undefined,
      done: false,
      attempts: 0,
      drops: 0,
      kind: this.#kindOf(spec),
    }))
    for (const entry of this.#all) {
      const { name } = entry.spec
      checkSpec(entry.spec, options.group)
      if (this.#byName.has(name))
        throw new TypeError(`two tasks have the name '${name}': give each its own`)
      this.#byName.set(name, entry)
      this.#await(entry)
    }
    this.#left = this.#all.length
    this.callbacks = {
      subscribed: (_info, driver) => {
        // Only the exact state tells a task that never started from one that was lost.
        driver.useRawStatuses()
        this.#suppressed = false
        this.#restOrWork(driver)
        this.#endIfDone(driver)
      },
      offers: (offers, driver) => this.#offers(offers, driver),
      unsatisfiable: (all) => options.onUnsatisfiable?.(all),
      preemption: (preemption) => options.onPreemption?.(preemption),
      inverseOfferRescinded: (id) => options.onPreemptionEnded?.(id),
      update: (status, driver) => this.#update(status, driver),
    }
  }

  /**
   * The needs of the waiting tasks. As the option `needs` they determine the size of the first
   * offers.
   */
  get needs(): Need[] {
    // Selecting offers requires seeing all agents.
    return this.#needs(this.#options.accepts === undefined)
  }

  #needs(isCounted: boolean): Need[] {
    if (this.#options.group !== undefined)
      return this.#waiting.size === 0 ? [] : [{ ...sumOf(this.#groupRequests()), count: 1 }]
    const kinds = [...this.#kinds.values()].filter(({ waiting }) => waiting > 0)
    if (kinds.length > NEEDS_MAX) return []
    return kinds.map(({ need, waiting }) => ({ ...need, ...(isCounted && { count: waiting }) }))
  }

  #kindOf({ cpus, mem, disk, gpus, revocable, volumes, publish, executor }: TaskSpec): Kind {
    const need = defined({ cpus, mem, disk, gpus, revocable, volumes, publish, executor })
    const key = JSON.stringify(need)
    const kind = this.#kinds.get(key) ?? { need, waiting: 0 }
    this.#kinds.set(key, kind)
    return kind
  }

  #await(entry: Entry): void {
    entry.kind.waiting++
    this.#waiting.push(entry)
  }

  /** The tasks of an earlier instance are usually at the front. */
  #stopWaiting(entry: Entry): void {
    entry.kind.waiting--
    const passed: Entry[] = []
    for (let each = this.#waiting.shift(); each && each !== entry; each = this.#waiting.shift())
      passed.push(each)
    for (const each of passed.reverse()) this.#waiting.unshift(each)
  }

  get progress(): readonly TaskProgress[] {
    return this.#all
  }

  /** Launches nothing more, and kills running tasks. Tasks that never ran are finished. */
  stop(driver: Driver): void {
    this.#stopping = true
    for (let entry = this.#waiting.shift(); entry; entry = this.#waiting.shift()) {
      entry.kind.waiting--
      this.#finish(entry, driver)
    }
    for (const [taskId, { done, agentId }] of this.#byId) {
      if (!done) driver.kill(taskId, defined({ agentId }))
    }
    this.#endIfDone(driver)
  }

  #offers(offers: readonly Offer[], driver: Driver): void {
    const unused: Offer[] = []
    const launches: { offer: Offer; operation: OfferOperation }[] = []
    // Tasks without GPUs would take the cpus and memory that the GPUs of an agent need.
    for (const offer of offers.toSorted((a, b) => Number(hasGpus(a)) - Number(hasGpus(b)))) {
      const usable = this.#waiting.size > 0 && (this.#options.accepts?.(offer) ?? true)
      const operation = usable ? this.#fill(offer, driver.frameworkId) : undefined
      if (operation === undefined) unused.push(offer)
      else launches.push({ offer, operation })
    }
    // First, or the master may offer as much again after the launches.
    this.#restOrWork(driver)
    // The rest is useful at once if more tasks are waiting.
    const refuse_seconds = this.#waiting.size > 0 ? 0 : REFUSE_SECONDS
    for (const { offer, operation } of launches)
      driver.accept([offer], [operation], { refuse_seconds })
    driver.decline(unused, { refuse_seconds: REFUSE_SECONDS })
  }

  /** Launches what fits into the offer. */
  #fill(offer: Offer, frameworkId: string): OfferOperation | undefined {
    const { group } = this.#options
    const room = new Room(offer)
    if (group === undefined) {
      const task_infos = this.#launchSome(offer, room)
      return task_infos.length === 0 ? undefined : { type: 'LAUNCH', launch: { task_infos } }
    }
    const tried = room.copy()
    const requests = this.#groupRequests()
    // After a launch that failed, its tasks come back one by one.
    if (this.#waiting.size < requests.length - 1) return undefined
    for (const request of requests) {
      if (tried.lacks(request).length > 0) return undefined
      tried.take(request)
    }
    const attempt = (this.#all[0]?.attempts ?? 0) + 1
    const needs = { ...EXECUTOR_NEEDS, ...group }
    const container = withPorts(group.container, room.mappings(needs))
    const executor: ExecutorInfo = {
      type: 'DEFAULT',
      executor_id: { value: attempt === 1 ? group.name : `${group.name}.${attempt}` },
      framework_id: { value: frameworkId },
      resources: room.take(needs),
      ...(container && { container }),
    }
    const tasks = this.#launchSome(offer, room)
    return { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }
  }

  #groupRequests(): Request[] {
    const specs = this.#all.filter(({ done }) => !done).map(({ spec }) => spec)
    return [{ ...EXECUTOR_NEEDS, ...this.#options.group }, ...specs]
  }

  #launchSome(offer: Offer, room: Room): TaskInfo[] {
    const tasks: TaskInfo[] = []
    const passed: Entry[] = []
    let entry = this.#waiting.shift()
    for (; entry !== undefined; entry = this.#waiting.shift()) {
      if (room.lacks(entry.spec).length > 0) {
        passed.push(entry)
        // Usually all tasks are alike, so after one did not fit, the next will not either.
        if (passed.length >= 32) break
        continue
      }
      tasks.push(this.#launch(entry, offer, room))
    }
    for (const each of passed.reverse()) this.#waiting.unshift(each)
    return tasks
  }

  #launch(entry: Entry, offer: Offer, room: Room): TaskInfo {
    const { spec } = entry
    entry.kind.waiting--
    entry.taskId = this.#nextId(entry)
    entry.agentId = offer.agent_id.value
    entry.hostname = offer.hostname
    entry.state = 'TASK_STAGING'
    this.#byId.set(entry.taskId, entry)
    this.#options.onProgress?.(entry)
    const container = withPorts(spec.container, room.mappings(spec))
    const environment = (spec.env ?? spec.secrets) && environmentOf(spec)
    return {
      name: spec.name,
      task_id: { value: entry.taskId },
      agent_id: offer.agent_id,
      resources: room.take(spec),
      labels: LABELS,
      ...(spec.executor
        ? { executor: room.executor(spec.executor), ...encodeInput(spec.input, LABELS) }
        : { command: commandOf(spec, environment) }),
      ...(container && { container }),
      ...(spec.limits && { limits: spec.limits }),
      ...(spec.healthCheck && { health_check: withVariables(spec.healthCheck, environment) }),
      ...(spec.killGraceSeconds !== undefined && {
        kill_policy: { grace_period: { nanoseconds: Math.round(spec.killGraceSeconds * 1e9) } },
      }),
    }
  }

  /** `name`, and later `name.2` and so on, unless another task has that name. */
  #nextId(entry: Entry): string {
    const { name } = entry.spec
    if (++entry.attempts === 1) return name
    while (this.#byName.has(`${name}.${entry.attempts}`)) entry.attempts++
    return `${name}.${entry.attempts}`
  }

  #update(exact: TaskStatus, driver: Driver): void {
    const entry = this.#byId.get(exact.task_id.value) ?? this.#takeOver(exact, driver)
    if (entry === undefined || entry.done || entry.taskId !== exact.task_id.value) return
    // Reconciliation may repeat the status that made the task wait for another offer.
    if (entry.state === 'WAITING') return
    if (wasNeverLaunched(entry, exact) && !this.#stopping) {
      if (exact.reason !== 'REASON_INVALID_OFFERS') entry.drops++
      if (entry.drops < DROPS_MAX) {
        entry.state = 'WAITING'
        this.#await(entry)
        this.#restOrWork(driver)
        return
      }
    }
    const isLost = LOST.has(exact.state) && !driver.namesPartitionAware
    const status: TaskStatus = isLost ? { ...exact, state: 'TASK_LOST' } : exact
    entry.state = status.state
    entry.status = status
    if (terminalTaskStates.has(status.state) || GIVEN_UP.has(status.state))
      this.#finish(entry, driver)
    else this.#options.onProgress?.(entry)
  }

  /** The waiting task that an earlier instance has launched with this id, if there is one. */
  #takeOver({ task_id, agent_id, state }: TaskStatus, driver: Driver): Entry | undefined {
    const id = task_id.value
    const [, name = id, attempt = '1'] = (!this.#byName.has(id) && /^(.*)\.(\d+)$/s.exec(id)) || []
    const entry = this.#byName.get(name)
    if (entry?.state !== 'WAITING' || entry.done) return undefined
    entry.attempts = Math.max(entry.attempts, Number(attempt))
    entry.taskId = id
    entry.agentId = agent_id?.value
    entry.state = state
    this.#stopWaiting(entry)
    this.#byId.set(id, entry)
    this.#restOrWork(driver)
    return entry
  }

  #finish(entry: Entry, driver: Driver): void {
    entry.done = true
    this.#options.onProgress?.(entry)
    this.#left--
    this.#endIfDone(driver)
  }

  #endIfDone(driver: Driver): void {
    if (this.#left > 0 || this.#isDone) return
    this.#isDone = true
    this.#restOrWork(driver)
    this.#options.onDone?.(this.#all, driver)
  }

  /** Requests offers only while tasks wait. */
  #restOrWork(driver: Driver): void {
    const rest = this.#waiting.size === 0
    if (!rest && this.#waiting.size !== this.#requested) {
      this.#requested = this.#waiting.size
      const { on } = this.#options
      if (on === undefined) driver.request(this.needs)
      else {
        const needs = this.#needs(true).map((need) => ({ ...need, on }))
        driver.request(needs, { wholeOffers: true })
      }
    }
    if (rest === this.#suppressed) return
    this.#suppressed = rest
    if (rest) driver.suppress()
    else driver.revive()
  }
}

/**
 * The task was refused before it started, or lost on its way: its agent is connected but does not
 * know it, and never sent a status. (An agent forgets a task only after its end was acknowledged,
 * and refuses launches by a former master.)
 */
function wasNeverLaunched({ state }: Entry, status: TaskStatus): boolean {
  if (status.state === 'TASK_DROPPED') return true
  const unknownToAgent = status.state === 'TASK_GONE' && status.reason === 'REASON_RECONCILIATION'
  return unknownToAgent && state === 'TASK_STAGING'
}

/** A group's needs, as if it were one task. */
function sumOf(requests: readonly Request[]): Request {
  const total = (name: 'cpus' | 'mem' | 'disk') =>
    requests.reduce((sum, request) => sum + toMillis(request[name] ?? 0), 0) / 1000
  return {
    cpus: total('cpus'),
    mem: total('mem'),
    disk: total('disk'),
    volumes: requests.flatMap(({ volumes = [] }) => volumes),
    publish: requests.flatMap(({ publish = [] }) => publish),
  }
}

const OF_COMMANDS = ['command', 'args', 'env', 'secrets', 'user', 'uris', 'container'] as const

function checkSpec(spec: TaskSpec, group: TaskGroup | undefined): void {
  const { name, command, executor, input } = spec
  const refuse = (problem: string) => {
    throw new TypeError(`the task '${name}' ${problem}`)
  }
  if (executor === undefined) {
    if (command === undefined) refuse('needs a command or an executor')
    if (input !== undefined) refuse('has an input, so it needs an executor')
    return
  }
  checkNeed(spec)
  if (group !== undefined) refuse('is in a group, so it cannot have an executor')
  const shared = OF_COMMANDS.find((field) => spec[field] !== undefined)
  if (shared !== undefined) refuse(`shares the process of its executor, so give ${shared} to that`)
}

function commandOf(spec: TaskSpec, environment: Environment | undefined): CommandInfo {
  return defined({
    value: spec.command,
    shell: spec.shell ?? spec.args === undefined,
    arguments: spec.args && [...spec.args],
    environment,
    user: spec.user,
    uris: spec.uris && [...spec.uris],
  })
}

function withVariables(check: HealthCheck, environment: Environment | undefined): HealthCheck {
  const { command } = check
  if (command === undefined || environment === undefined) return check
  return { ...check, command: { environment, ...command } }
}

function environmentOf({ env = {}, secrets = {} }: TaskSpec): Environment {
  const plain = Object.entries(env).map(
    ([name, value]) => ({ name, type: 'VALUE', value }) as const,
  )
  const secret = Object.entries(secrets).map(
    ([name, secret]) => ({ name, type: 'SECRET', secret }) as const,
  )
  return { variables: [...plain, ...secret] }
}

function hasGpus({ resources = [] }: Offer): boolean {
  return resources.some(({ name }) => name === 'gpus')
}
