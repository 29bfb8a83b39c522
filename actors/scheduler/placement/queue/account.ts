/**
 * An *account* tracks free resources during one decision of the queue. There are three kinds: one
 * agent, the quota limit of one top-level role, and the whole cluster less the unused guarantees. A
 * task needs room in the account of its agent, and in the other two if they exist (accounts.ts).
 *
 * The decision goes through the waiting work in order, and changes an account in three ways:
 * - a task starts, and `take` subtracts its size;
 * - a task claims free room until its offer arrives, and `take` subtracts its size too;
 * - work without room makes a reservation, which adds a `ReservedRoom` and subtracts nothing. Or it
 *   preempts, and *holds* what the ending tasks free (preemptions.ts).
 *
 * *Exclusive* room is room that only one role and its subroles can use, such as resources that
 * Mesos has reserved for the role.
 */
import { countRanges, inRanges } from '../../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  atLeastNothing,
  excessOf,
  noAmounts,
  type SomeAmounts,
} from '../../../../src/workloads/fit/amounts.ts'
import type { BookedTask } from '../../core/books.ts'
import { isEnding, type TaskRecord } from '../../core/task-records.ts'
import type { Waiter } from '../waiter.ts'
import type { Exclusive, Host } from './capacity.ts'
import type { Reservation, Want } from './model.ts'
import { portsOf } from './slots.ts'

/** The part of one reservation that lies in one account. */
export interface ReservedRoom {
  readonly reservation: Reservation
  /**
   * What later reservations cannot count on. In a quota, a task of 4 cpus that waits for tasks of 3 cpus
   * on its agent needs only 1 cpu, because those tasks return the other 3 to the quota.
   */
  readonly need: Amounts
  /**
   * By when time limits will have freed the room, on the wall clock. A job whose own time limit
   * ends by then may use the room meanwhile (backfill). Infinity: no time is known, and no job may
   * backfill.
   */
  readonly startMs: number
  /**
   * What will be left beside the reserving work when that work starts. Later work may take this
   * much for any length of time, because doing so delays nothing.
   *
   * Example: an agent has 8 cpus, and a task of 6 waits for a running task of 5. Of the 3 free
   * cpus, 8 - 6 = 2 are extra.
   */
  readonly extra: Amounts
  /**
   * The part of `extra` that other top-level roles may take. The rest is exclusive to the reserving
   * role.
   */
  readonly sharedExtra: Amounts
  /**
   * By top-level role: what the awaited tasks will give back to that role's guarantee, and not to
   * the reserving work. The role may take this much elsewhere, on top of `sharedExtra`.
   *
   * Example: `lab` has a guarantee of 2 cpus and uses 3, all on the reserved agent. Their end
   * frees only 1 cpu for others. If `lab` starts 2 more on another agent, their end frees all 3.
   */
  readonly guaranteedExtra: ReadonlyMap<string, Amounts>
}

export class Account {
  /** The agent. Undefined in the account of a limit, and in the account of the cluster. */
  readonly host: Host | undefined
  /**
   * What any role may take, after the starts and claims of this decision so far. Exclusive room is
   * not included. An amount may be negative, as for a role that uses 12 cpus and has a limit of 10.
   */
  readonly free: Amounts
  /** The scheduler's tasks that counted in this account before this decision. */
  readonly tasks: Iterable<BookedTask>
  /**
   * The tasks that have started or claimed in this account during this decision, one element for
   * each task.
   */
  readonly taken: Want[] = []
  /** The reservations in this account, in the order of the queue. */
  readonly reservedRooms: ReservedRoom[] = []
  /**
   * A waiting task, or an instance that is about to restart, has claimed a part of this account.
   */
  isClaimed = false
  /** What each waiter holds of the room that is free or coming free. */
  readonly held = new Map<Waiter, Amounts>()
  /** The held tasks that need ports of the agent. */
  readonly heldPorts: Want[] = []
  #exclusive: readonly Exclusive[]
  #ending: Amounts | undefined

  constructor(
    free: Amounts,
    exclusive: readonly Exclusive[],
    tasks: Iterable<BookedTask>,
    host?: Host,
  ) {
    this.free = free
    this.#exclusive = exclusive
    this.tasks = tasks
    this.host = host
  }

  /** Whether work earlier in the queue has claimed, reserved or holds a part of this account. */
  get isClaimedOrReserved(): boolean {
    return this.isClaimed || this.reservedRooms.length > 0 || this.held.size > 0
  }

  /** The sum of the tasks that are ending. A decision adds its victims. */
  get ending(): Amounts {
    if (this.#ending !== undefined) return this.#ending
    this.#ending = noAmounts()
    for (const { task, size } of this.tasks)
      if (isEnding(task) && task.state !== 'unreachable') addAmounts(this.#ending, size)
    return this.#ending
  }

  /** Holds the room of one task, or with -1 gives it up. */
  hold(want: Want, tasks: 1 | -1): void {
    const { waiter, size } = want
    const sum = addAmounts(this.held.getOrInsertComputed(waiter, noAmounts), size, tasks)
    if (excessOf(sum, noAmounts()) === undefined) this.held.delete(waiter)
    if (this.host === undefined || portsOf(want).length === 0) return
    if (tasks > 0) this.heldPorts.push(want)
    else this.heldPorts.splice(this.heldPorts.indexOf(want), 1)
  }

  /**
   * Number of ports that the want will find when the ending tasks are gone, beside these holds.
   * -Infinity if no end of a task would give it its fixed port.
   */
  portsFor(want: Want, held: readonly Want[], isGone?: (task: TaskRecord) => boolean): number {
    if (this.host === undefined || portsOf(want).length === 0) return Number.POSITIVE_INFINITY
    const { ports } = this.host
    const promised = [...this.taken, ...held].flatMap(portsOf)
    if (portsOf(want).some((port) => port && (promised.includes(port) || !inRanges(ports, port))))
      return Number.NEGATIVE_INFINITY
    const stays = (task: TaskRecord) =>
      task.state === 'unreachable' || !(isEnding(task) || isGone?.(task))
    const staying = [...this.tasks].filter(({ task }) => stays(task))
    return countRanges(ports) - promised.length - countPorts(staying)
  }

  /**
   * What a role could take now if there were no reservations of the queue. With 2 free cpus, and 4
   * more that are exclusive to `eng`, the role `eng/web` could take 6, and `lab` 2.
   */
  freeFor(role: string): Amounts {
    return this.withExclusive(role, atLeastNothing(this.free))
  }

  /**
   * The free room plus the exclusive room of all roles: an upper bound of `freeFor` for every role.
   */
  freeForAny(): Amounts {
    const add = (sum: Amounts, { amounts }: Exclusive) => addAmounts(sum, amounts)
    return this.#exclusive.reduce(add, atLeastNothing(this.free))
  }

  /** Adds the exclusive room that the role can use to `amounts`, which is changed and returned. */
  withExclusive(role: string, amounts: Amounts): Amounts {
    for (const each of this.#exclusive) if (isFor(each, role)) addAmounts(amounts, each.amounts)
    return amounts
  }

  /**
   * Subtracts one task. The task uses the exclusive room of its role first, and `free` for the
   * rest, which is returned. With 4 exclusive cpus, a task of 5 takes 1 cpu of `free`.
   */
  take(want: Want): Amounts {
    const rest = { ...want.size }
    this.#exclusive = this.#exclusive.map((each) => {
      if (!isFor(each, want.role)) return each
      const amounts = atLeastNothing(addAmounts({ ...each.amounts }, rest, -1))
      for (const name of AMOUNT_NAMES) rest[name] -= each.amounts[name] - amounts[name]
      return { role: each.role, amounts }
    })
    addAmounts(this.free, rest, -1)
    this.taken.push(want)
    return rest
  }
}

/** TCP and UDP may share a number. */
export function countPorts(tasks: readonly BookedTask[]): number {
  return new Set(tasks.flatMap(({ task }) => Object.values(task.ports))).size
}

function isFor({ role: owner }: Exclusive, role: string): boolean {
  return role === owner || role.startsWith(`${owner}/`)
}

/**
 * Half of the smallest amount, which is a thousandth. Sums of fractions are not exact: without this
 * tolerance, 0.3 free cpus would hold only two tasks of 0.1.
 */
const ROUNDING = 0.0005

/**
 * Number of tasks of this size that fit into `free`. The scarcest resource decides: 8 cpus and
 * 3000 MB hold three tasks of 1 cpu and 1000 MB. Infinity for a task that needs nothing.
 */
export function placesIn(free: Amounts, { cpus, mem, disk, gpus }: Amounts): number {
  let places = Number.POSITIVE_INFINITY
  if (cpus > 0) places = Math.min(places, (free.cpus + ROUNDING) / cpus)
  if (mem > 0) places = Math.min(places, (free.mem + ROUNDING) / mem)
  if (disk > 0) places = Math.min(places, (free.disk + ROUNDING) / disk)
  if (gpus > 0) places = Math.min(places, (free.gpus + ROUNDING) / gpus)
  return Math.max(0, Math.floor(places))
}

/** The names of the resources of which `free` has too little for one task of this size. */
export function lackingIn(free: Amounts, size: Amounts): Array<keyof Amounts> {
  return AMOUNT_NAMES.filter((name) => size[name] > 0 && size[name] > free[name] + ROUNDING)
}

/** The smaller amount of each resource. One that `b` does not name is unlimited there. */
export function leastOf(a: Amounts, b: SomeAmounts): Amounts {
  const { min } = Math
  const { cpus = Infinity, mem = Infinity, disk = Infinity, gpus = Infinity } = b
  return {
    cpus: min(a.cpus, cpus),
    mem: min(a.mem, mem),
    disk: min(a.disk, disk),
    gpus: min(a.gpus, gpus),
  }
}

export const UNLIMITED = { cpus: Infinity, mem: Infinity, disk: Infinity, gpus: Infinity } as const
