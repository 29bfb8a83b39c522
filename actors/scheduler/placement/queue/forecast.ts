/**
 * Forecasts when running tasks will have freed enough room for one waiter that has no room now.
 * reservations.ts uses the forecast to choose agents, and to tell by when the waiter starts.
 *
 * The *awaited* tasks of an account are the tasks whose end the waiter may wait for (`Awaits` in
 * model.ts). A *later* task has started after the waiter began to wait.
 *
 * Each awaited task has two times. `endMs` comes from its time limit and is certain, so promises
 * rest on it. `likelyMs` is an estimate, and only orders the choices.
 */
import { expectedRemaining } from '../../../../src/base/remaining.ts'
import {
  type Amounts,
  addAmounts,
  atLeastNothing,
  noAmounts,
  toAmounts,
  totalOf,
} from '../../../../src/workloads/fit/amounts.ts'
import type { BookedTask } from '../../core/books.ts'
import { topRoleOf } from '../../core/roles.ts'
import type { Workload } from '../../core/workload.ts'
import { type Account, leastOf, placesIn } from './account.ts'
import type { Accounts } from './accounts.ts'
import type { Awaits, Want } from './model.ts'

/** A task whose end the waiter may wait for. Times are on the wall clock. */
export interface AwaitedTask {
  readonly size: Amounts
  readonly topRole: string
  /** When the task's time limit ends. Infinity without a limit. */
  readonly endMs: number
  /**
   * When the task will probably end. A wrong estimate makes the waiter wait longer, but breaks no
   * promise.
   */
  readonly likelyMs: number
  /** The task ran before the waiter began to wait, and its job has no further tasks to start. */
  readonly isOlderJob: boolean
}

/** What must happen until an account has room for a number of the waiter's tasks. */
export interface Forecast {
  readonly account: Account
  readonly tasks: number
  /**
   * `needed` has the tasks that must end, the soonest first. `awaited` has all tasks that the
   * waiter may wait for.
   */
  readonly needed: readonly AwaitedTask[]
  readonly awaited: readonly AwaitedTask[]
  /** What is free for the waiter now, after earlier reservations. An amount may be negative. */
  readonly free: Amounts
  /** For a quota: the part of `free` that comes back only when the tasks in the way on the agents end. */
  readonly returned?: Amounts
}

/**
 * The most running tasks that a forecast considers in one account. A quota may have far more, which
 * would make a decision slow. The oldest 2,000 still give a valid bound for the start.
 */
const AWAITED_MAX = 2000
/**
 * A time after every time limit. Tasks without any estimate are sorted from here on, the youngest
 * first.
 */
const LAST_MS = 1e15

/** The forecasts for one `Want`: the next task of a waiter, or its whole gang. */
export class Forecaster {
  readonly #accounts: Accounts
  readonly #want: Want
  readonly #options: ForecastOptions
  readonly #arrays: Arrays
  readonly #awaited = new Map<Account, AwaitedTask[]>()

  /** @param arrays the result of `arraysOf`, which all forecasts of a decision share */
  constructor(accounts: Accounts, arrays: Arrays, want: Want, options: ForecastOptions) {
    this.#accounts = accounts
    this.#arrays = arrays
    this.#want = want
    this.#options = options
  }

  /**
   * When the account will probably have room for a first task, a second, and so on, up to `most`.
   * -1 means now.
   *
   * Example: tasks need 2 cpus, and 2 are free. Two running tasks of 1 cpu will end at 12:10 and
   * 12:20. The result is [-1, 12:20], even if `most` is 3.
   *
   * A task without a time limit may never end, so a wait that includes one counts double. At 12:00,
   * the result would then be [-1, 12:40], and an agent that is sure to be free by 12:30 is better.
   */
  timesOn(account: Account, most: number): number[] {
    const free = this.#freeOn(account)
    const times: number[] = []
    const note = (atMs: number) => {
      const places = Math.min(most, placesIn(free, this.#want.size))
      while (times.length < places) times.push(atMs)
    }
    note(-1)
    let isSure = true
    for (const { size, likelyMs, endMs } of times.length < most ? this.#awaitedOn(account) : []) {
      addAmounts(free, size)
      isSure &&= Number.isFinite(endMs)
      note(isSure ? likelyMs : 2 * likelyMs - this.#accounts.input.nowMs)
      if (times.length === most) break
    }
    return times
  }

  /**
   * Which tasks must end until `tasks` tasks fit into the account. Undefined if the end of all
   * awaited tasks is not enough.
   */
  forecast(account: Account, tasks: number): Forecast | undefined {
    const free = this.#freeOn(account)
    const fits = (amounts: Amounts) => placesIn(amounts, this.#want.size) >= tasks
    const awaited = this.#awaitedOn(account)
    const then = { ...free }
    const first: AwaitedTask[] = []
    for (const each of awaited) {
      if (fits(then)) break
      addAmounts(then, each.size)
      first.push(each)
    }
    if (!fits(then)) return undefined
    // Leaves out the tasks whose end does not help. If only a GPU is lacking, a task without GPUs
    // that ends at 12:10 is not needed, although it ends before the task that frees the GPU at
    // 12:20.
    const needed = first.filter(({ size }) => {
      if (!fits(addAmounts({ ...then }, size, -1))) return true
      addAmounts(then, size, -1)
      return false
    })
    return { account, tasks, needed, awaited, free }
  }

  /**
   * The forecast for each quota of the want. Undefined if one of them has none. The tasks that must
   * end on the agents often free enough of a quota too. Then the quota's other tasks, which may be
   * thousands, need no look, and `needed` is empty.
   *
   * Example: a role has 1 cpu left of its limit, and a task of 4 waits for a task of 3 of the same
   * role. That one end frees both the agent and the limit.
   * @param onAgents the tasks that must end on the chosen agents
   */
  inQuotas(tasks: number, onAgents: readonly AwaitedTask[] = []): Forecast[] | undefined {
    const all = this.#accounts.quotas(this.#want.role).map((account) => {
      const returned = totalOf(onAgents.map(this.#returnsTo(account)).map(({ size }) => size))
      const free = addAmounts(this.#freeOn(account), returned)
      if (placesIn(free, this.#want.size) < tasks) return this.forecast(account, tasks)
      return { account, tasks, needed: [], awaited: [], free, returned }
    })
    return all.every((each) => each !== undefined) ? all : undefined
  }

  /**
   * By top-level role: the part of these tasks that the masters will hold back for the role's
   * guarantee when they end. Empty for an agent or a limit.
   */
  heldBackIn(account: Account, tasks: readonly AwaitedTask[]): Map<string, Amounts> {
    const heldBack = new Map<string, Amounts>()
    if (account.host !== undefined || account === this.#accounts.limit(this.#want.role))
      return heldBack
    const returned = this.#returnsTo(account)
    for (const task of tasks) {
      const sum = addAmounts(heldBack.get(task.topRole) ?? noAmounts(), task.size)
      heldBack.set(task.topRole, addAmounts(sum, returned(task).size, -1))
    }
    return heldBack
  }

  /**
   * What the waiter's role can use of the account. Holds and earlier reservations are served first:
   * with 3 free cpus and an earlier reservation of 6, the result is -3.
   */
  #freeOn(account: Account): Amounts {
    const free = account.withExclusive(this.#want.role, { ...account.free })
    for (const { need } of account.reservedRooms) addAmounts(free, need, -1)
    for (const size of account.held.values()) addAmounts(free, size, -1)
    return free
  }

  /**
   * The awaited tasks of the account, the soonest first. Jobs that have started or claimed in this
   * decision count too.
   */
  #awaitedOn(account: Account): AwaitedTask[] {
    const known = this.#awaited.get(account)
    if (known !== undefined) return known
    const all: AwaitedTask[] = []
    const returned = this.#returnsTo(account)
    for (const booked of account.tasks) {
      const awaited = this.#ofRunning(booked)
      if (awaited && all.push(returned(awaited)) === AWAITED_MAX) break
    }
    for (const want of account.taken)
      if (!want.waiter.isLasting) all.push(returned(this.#ofNew(want)))
    all.sort((a, b) => a.likelyMs - b.likelyMs)
    this.#awaited.set(account, all)
    return all
  }

  /**
   * Returns a function that cuts a task's size down to what its end gives back to the account.
   * - An agent gets back the whole task.
   * - A limit gets back only the tasks of its own top-level role.
   * - The cluster gets back only what another role uses beyond its guarantee, because the masters
   *   hold the rest back for that role. With a guarantee of 2 cpus and three tasks of 1, only the
   *   first task that the function is called with counts.
   */
  #returnsTo(account: Account): (task: AwaitedTask) => AwaitedTask {
    const accounts = this.#accounts
    const { role } = this.#want
    if (account.host !== undefined) return (task) => task
    if (account === accounts.limit(role))
      return (task) => (task.topRole === topRoleOf(role) ? task : { ...task, size: noAmounts() })
    const beyondGuarantee = new Map<string, Amounts>()
    for (const [top, guarantee] of accounts.capacity.guarantees)
      beyondGuarantee.set(top, atLeastNothing(addAmounts(accounts.consumedNow(top), guarantee, -1)))
    beyondGuarantee.delete(topRoleOf(role))
    return (task) => {
      const left = beyondGuarantee.get(task.topRole)
      if (left === undefined) return task
      const size = leastOf(task.size, left)
      addAmounts(left, size, -1)
      return { ...task, size }
    }
  }

  /**
   * Undefined if the waiter may not wait for this running task. Nobody waits for an unreachable
   * task, or for an instance of a service (`isLasting`) that is not being stopped.
   *
   * An update runs new instances beside the old ones for a while, and a reservation must outlast
   * that. So a waiter that already reserves may wait for another service's old instances, after all
   * other tasks. Example: an agent of 4 cpus runs an instance of 1, and a gang reserves 3. During
   * the update, two instances leave only 2 cpus, but the gang keeps its reservation.
   */
  #ofRunning({ workload, task, size, serial, topRole }: BookedTask): AwaitedTask | undefined {
    const { nowMs } = this.#accounts.input
    const { awaits, isReserving, inheritedMs = Number.POSITIVE_INFINITY } = this.#options
    if (task.state === 'unreachable') return undefined
    if (task.ending) return { size, topRole, endMs: nowMs, likelyMs: nowMs, isOlderJob: false }
    const isOwn = workload === this.#want.waiter.workload
    if (isReserving && !isOwn && workload.isOutdated?.(task)) {
      const endMs = Number.POSITIVE_INFINITY
      return { size, topRole, endMs, likelyMs: 2 * LAST_MS, isOlderJob: false }
    }
    const isLater = serial > this.#options.serial || task.launched_ms > inheritedMs
    if (workload.isLasting || (!isLater && awaits === 'later')) return undefined
    const endMs = workload.deadlineMs?.(task) ?? Number.POSITIVE_INFINITY
    if (!isLater && awaits === 'limited' && !Number.isFinite(endMs)) return undefined
    return { size, topRole, ...this.#estimated(workload, endMs, nowMs - task.launched_ms, isLater) }
  }

  /**
   * For a task that has started or claimed in this decision. Such a task is always a later task.
   */
  #ofNew({ waiter: { workload, group }, size, role }: Want): AwaitedTask {
    const endMs = this.#accounts.input.nowMs + 1000 * (group.timeLimit ?? Number.POSITIVE_INFINITY)
    return { size, topRole: topRoleOf(role), ...this.#estimated(workload, endMs, 0, true) }
  }

  /**
   * Estimates the end of a task. The first rule that applies decides:
   * 1. A task of an array ends as the ages of the array's tasks suggest (`arraysOf`), at the latest
   *    by its time limit.
   * 2. A task with a time limit ends at that limit.
   * 3. A later task runs as long again as it has run: at an age of 5 minutes, for 5 more.
   * 4. Any other task ends after all of those (`LAST_MS`).
   *
   * With `isBounded`, only rules 2 and 4 apply.
   */
  #estimated(workload: Workload, endMs: number, ageMs: number, isLater: boolean) {
    const { nowMs } = this.#accounts.input
    const { isBounded } = this.#options
    const remaining = this.#arrays.get(workload)
    let likelyMs = endMs
    if (remaining !== undefined && !isBounded) likelyMs = Math.min(endMs, nowMs + remaining(ageMs))
    else if (!Number.isFinite(endMs)) likelyMs = (isLater && !isBounded ? nowMs : LAST_MS) + ageMs
    return { endMs, likelyMs, isOlderJob: !isLater && remaining === undefined }
  }
}

export interface ForecastOptions {
  readonly awaits: Awaits
  /** Tasks with a higher serial in the books are later tasks. */
  readonly serial: number
  /** So are tasks that were launched after this time (`QueueEntry`). */
  readonly inheritedMs?: number | undefined
  /**
   * Only time limits count, and no estimates, because the waiter has been promised a latest start.
   */
  readonly isBounded?: boolean
  /** The waiter had a reservation in the previous decision. */
  readonly isReserving?: boolean
}

/**
 * The *arrays*: jobs that have both running and waiting tasks. Each has a function that estimates
 * the remaining time of a task from its age. If the median age is 5 minutes, tasks probably take
 * 10, so a task of age 8 has 2 left.
 */
export type Arrays = ReadonlyMap<Workload, (ageMs: number) => number>

export function arraysOf({ input: { waiters, nowMs } }: Accounts): Arrays {
  const arrays = waiters.flatMap(({ workload, isLasting, group: { members } }) => {
    // `members` is in the order of the launches, so the task in the middle has the median age.
    const median = isLasting ? undefined : members[members.length >> 1]
    return median ? [[workload, expectedRemaining([nowMs - median.launched_ms])] as const] : []
  })
  return new Map(arrays)
}

/**
 * By when time limits will have freed the room: the latest limit of the needed tasks. -Infinity if
 * no task needs to end, and Infinity if a needed task has no limit.
 */
export function boundOf({ needed }: Forecast): number {
  return needed.reduce((latest, { endMs }) => Math.max(latest, endMs), Number.NEGATIVE_INFINITY)
}

/**
 * What will be free in the account when the waiter starts. With a finite `startMs`, all awaited
 * tasks whose limits end by then are gone. Otherwise only the needed tasks are sure to be gone.
 */
export function freeAt({ needed, awaited, free }: Forecast, startMs: number): Amounts {
  const ended = Number.isFinite(startMs) ? awaited.filter(({ endMs }) => endMs <= startMs) : needed
  return ended.reduce((sum, { size }) => addAmounts(sum, size), toAmounts(free))
}
