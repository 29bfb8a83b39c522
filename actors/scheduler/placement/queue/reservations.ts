/**
 * Makes the reservations of one decision of the queue. A waiter without room may *reserve*: it
 * picks the agents on which the end of this scheduler's jobs will free room soonest, and work
 * behind it must leave that room alone. Otherwise small tasks would take each cpu that comes free,
 * and a large task would never start.
 *
 * Reserved room idles, so only few waiters may reserve, and most may wait only for tasks that are
 * likely to end (`#mayAwait`). Each decision makes the reservations anew, from the `ReservingState`
 * that the previous decision has left.
 *
 * - A job *backfills* if it uses reserved room because its time limit ends before the reserver
 *   starts.
 * - A reservation is *bounded* if the time limits of the awaited tasks guarantee a latest start.
 * - The *time-out* is the masters' `--nomination-timeout-ms`, by default a day.
 * - A waiter has been *passed* once a job behind it has started a task.
 * - The *first job* is the first job in the queue that has no room, but would fit if all jobs
 *   ended.
 */
import {
  AMOUNT_NAMES,
  addAmounts,
  atLeastNothing,
  noAmounts,
  toAmounts,
} from '../../../../src/workloads/fit/amounts.ts'
import { topRoleOf } from '../../core/roles.ts'
import { type Account, placesIn, type ReservedRoom } from './account.ts'
import type { Accounts } from './accounts.ts'
import type { Host } from './capacity.ts'
import { reservationOf } from './findings.ts'
import {
  type Arrays,
  arraysOf,
  boundOf,
  type Forecast,
  Forecaster,
  type ForecastOptions,
  freeAt,
} from './forecast.ts'
import type { Awaits, Obstacle, QueueEntry, Reservation, ReservingState, Want } from './model.ts'
import { mayPass } from './passing.ts'
import { byAgentId, takeSlots, tasksIn } from './slots.ts'

/**
 * A reservation beyond those that each role is sure to get begins only while all reservations
 * together want at most this fraction of the cluster: 100 of 1,000 cpus. Once begun, it goes on
 * even if the sum grows beyond the fraction.
 */
const RESERVED_FRACTION = 0.1
/**
 * Agents that were chosen by an estimate are chosen again when the age of the reservation has
 * doubled, but not sooner than this: after 30 s, 60 s, 120 s, and so on.
 */
const CHOICE_MS = 30_000
/**
 * A reservation compares `SAMPLE` agents beyond the number that it needs, as long as the decision
 * has compared fewer than `COMPARED_MAX` agents. So about the first four reservations get a full
 * sample.
 */
const SAMPLE = 100
const COMPARED_MAX = 400
/** Takes the place of `SAMPLE` in all further reservations, which bounds the time of a decision. */
const LATE_SAMPLE = 3
/**
 * An agent that is not a candidate is cheap to skip, so 50 such agents count as one compared agent.
 */
const SKIP_COST = 0.02

export class Reservations {
  readonly all: Reservation[] = []
  readonly #accounts: Accounts
  /** One `ReservedRoom` of each reservation, for `barriersOf`. */
  readonly #reservedRooms: ReservedRoom[] = []
  #arrays: Arrays | undefined
  /** The jobs without room that `#isFirstJob` has yet to examine, in the order of the queue. */
  readonly #blockedJobs: Want[] = []
  #hasFirstJob = false
  /**
   * The top-level roles that have used their reservation for a first service (`#withService`), and
   * those that have a further reservation, which awaits only later tasks (`#withFurther`).
   */
  readonly #withService = new Set<string>()
  readonly #withFurther = new Set<string>()
  /**
   * The top-level roles in which a waiter keeps its position without a reservation (`#staysAhead`).
   */
  readonly #withUnplaced = new Set<string>()
  /**
   * The fraction of the cluster that all reservations so far want: the sum of `#fractionOf` over
   * their tasks.
   */
  #fraction = 0
  #compared = 0

  constructor(accounts: Accounts) {
    this.#accounts = accounts
  }

  /**
   * Reserves room for a waiter if the waiter may reserve. Call this for each waiter without room,
   * in the order of the queue. Returns the state for the next decision, or undefined if the waiter
   * neither reserves nor keeps its position.
   *
   * A waiter that has once been allowed to await a level of tasks keeps at least that level.
   * Otherwise a change in the queue could cost it the room that has already come free.
   * @param waiting number of the waiter's tasks that could reserve
   */
  reserve(want: Want, entry: QueueEntry, waiting: number): ReservingState | undefined {
    const { monotonicMs, last } = this.#accounts.input
    const before = entry.reserving
    const awaits = widest(before?.awaits, this.#mayAwait(want, entry))
    if (!want.waiter.isLasting) this.#blockedJobs.push(want)
    if (awaits === undefined) return undefined
    const tasks = want.count > 1 ? want.count : Math.min(waiting, before?.tasks ?? this.#most(want))
    const { madeMs = monotonicMs, chosenMs = monotonicMs, isBounded = false } = before ?? {}
    const stays = monotonicMs - chosenMs < Math.max(CHOICE_MS, chosenMs - madeMs)
    const forecaster = this.#forecaster(want, {
      awaits,
      serial: entry.serial,
      inheritedMs: entry.inheritedMs,
      isBounded,
      isReserving: reservationOf(last, want.waiter.wait) !== undefined,
    })
    const places = this.#choose(want, forecaster, tasks, before?.places, stays && !isBounded)
    const reservation = places && this.#enter(want, entry, forecaster, places)
    const times = { madeMs, chosenMs: stays ? chosenMs : monotonicMs }
    if (places === undefined || reservation === undefined) {
      const unplaced = { awaits, tasks: want.count, places: new Map(), isBounded: false, ...times }
      return this.#staysAhead(want, before) ? unplaced : undefined
    }
    this.#count(want, awaits, tasksIn(places))
    return {
      awaits,
      tasks: tasksIn(places),
      places: reservation.places,
      isBounded: Number.isFinite(reservation.startMs),
      ...times,
    }
  }

  /** The reservations so far whose room the task may not use (passing.ts). */
  barriersOf(want: Want): Reservation[] {
    return this.#reservedRooms.flatMap((reserved) =>
      mayPass(want, reserved, this.#accounts) ? [] : reserved.reservation,
    )
  }

  /**
   * The first reservation that keeps the task from room that is free now. Quotas are examined
   * before agents.
   *
   * Example: 3 cpus are free on an agent, and a reservation leaves 2 of them. The reservation is an
   * obstacle for a task of 3 cpus. It is not for a task of 4, which would not fit anyway.
   */
  obstacleOf(want: Want): Obstacle | undefined {
    if (this.all.length === 0) return undefined
    const accounts = this.#accounts
    const reservationIn = (account: Account, count: number) => {
      if (placesIn(account.freeFor(want.role), want.size) < count) return undefined
      if (placesIn(accounts.leftFor(want, account), want.size) >= count && count === want.count)
        return undefined
      return account.reservedRooms.find((reserved) => !mayPass(want, reserved, accounts))
        ?.reservation
    }
    for (const account of accounts.quotas(want.role)) {
      const reservation = reservationIn(account, want.count)
      if (reservation) return { reservation, isLimit: account === accounts.limit(want.role) }
    }
    const [only, ...others] = accounts.hostsFor(want).slice(0, 2)
    for (const { places } of this.all) {
      for (const id of places.keys()) {
        const host = accounts.capacity.byId.get(id) as Host
        if (others.length === 0 && host !== only) continue
        const reservation = reservationIn(accounts.agent(host), 1)
        if (reservation && accounts.suits(want, host)) return { reservation, isLimit: false }
      }
    }
    return undefined
  }

  /**
   * Which running tasks the waiter may wait for (`Awaits` in model.ts). Undefined: the waiter may
   * not reserve. The first rule that applies decides:
   * 1. Only a gang reserves if the time-out is 0, or if the waiter is alone and has not been
   *    passed.
   * 2. The first service of each top-level role awaits all jobs, until its wait exceeds the
   *    time-out.
   * 3. A gang that is the first job awaits all jobs.
   * 4. Any other waiter reserves only after it has been passed. Until then, no job behind it has
   *    taken any room.
   * 5. The first job awaits later tasks, and tasks with a time limit.
   * 6. One further waiter of each top-level role awaits later tasks. More waiters do so within
   *    `RESERVED_FRACTION`.
   *
   * Example: three jobs of one role, each with one task of 8 cpus, have been passed. With 32 cpus
   * in the cluster, the first job gets `limited`, the second `later`, and the third nothing. With
   * 1,000 cpus, the third gets `later` too.
   */
  #mayAwait(want: Want, { passedMs, sinceMs }: QueueEntry): Awaits | undefined {
    const { waiters, timeoutMs, monotonicMs } = this.#accounts.input
    const { group, isLasting } = want.waiter
    const top = topRoleOf(want.role)
    const isUnopposed = waiters.length === 1 && passedMs === undefined
    if (!group.together && (timeoutMs === 0 || isUnopposed)) return undefined
    if (isLasting && monotonicMs - sinceMs < timeoutMs && !this.#withService.has(top)) return 'all'
    if (group.together && this.#isFirstJob()) return 'all'
    if (passedMs === undefined) return undefined
    if (!isLasting && this.#isFirstJob()) return 'limited'
    const isWithinFraction =
      this.#fraction + this.#fractionOf(want) * want.count <= RESERVED_FRACTION
    return isWithinFraction || !this.#withFurther.has(top) ? 'later' : undefined
  }

  /**
   * Whether the job that has its turn is the first job. A job ahead does not count if it would not
   * fit even after all jobs have ended, because such a job would block all reservations for ever.
   */
  #isFirstJob(): boolean {
    while (!this.#hasFirstJob && this.#blockedJobs.length > 0) {
      const want = this.#blockedJobs.shift() as Want
      const forecaster = this.#forecaster(want, { awaits: 'all', serial: 0 })
      const places = this.#choose(want, forecaster, want.count)
      this.#hasFirstJob = places !== undefined && forecaster.inQuotas(want.count) !== undefined
    }
    return !this.#hasFirstJob
  }

  /** Notes which of the reservations that `#mayAwait` hands out is now used. */
  #count(want: Want, awaits: Awaits, tasks: number): void {
    const top = topRoleOf(want.role)
    if (awaits === 'later') this.#withFurther.add(top)
    else if (want.waiter.isLasting) this.#withService.add(top)
    else this.#hasFirstJob = true
    this.#fraction += tasks * this.#fractionOf(want)
  }

  /**
   * For how many tasks an array or a service reserves at once: as many as `RESERVED_FRACTION` and
   * the quotas allow, and at least one. As the only reserver with tasks of 8 cpus, it gets 12 in a
   * cluster of 1,000 cpus, and 1 in a cluster of 32.
   */
  #most(want: Want): number {
    const inFraction = Math.floor((RESERVED_FRACTION - this.#fraction) / this.#fractionOf(want))
    return Math.max(1, Math.min(inFraction, this.#accounts.placesInQuotas(want)))
  }

  /**
   * The dominant share of one task: 0.25 for a task with 1% of the cluster's cpus and 25% of its
   * GPUs.
   */
  #fractionOf({ size }: Want): number {
    const total = this.#accounts.capacity.size
    return Math.max(...AMOUNT_NAMES.map((name) => size[name] / (total[name] || 1)))
  }

  #forecaster(want: Want, options: ForecastOptions): Forecaster {
    this.#arrays ??= arraysOf(this.#accounts)
    return new Forecaster(this.#accounts, this.#arrays, want, options)
  }

  /**
   * Chooses the agents that will probably have room soonest, and returns the number of tasks on
   * each. Undefined if there is not room for one task, or for the whole gang. In a tie, an agent
   * that was reserved before wins, then an agent without GPUs for a task that needs none, then the
   * lower id.
   * @param previous the waiter's reserved agents from the previous decision
   * @param stays only an agent with room now can replace a previous agent. A better estimate is not
   *   worth the room that has already come free on the previous agent.
   */
  #choose(
    want: Want,
    forecaster: Forecaster,
    tasks: number,
    previous: ReadonlyMap<string, number> = new Map(),
    stays = false,
  ): Map<Host, number> | undefined {
    const accounts = this.#accounts
    const slots: Array<{ host: Host; atMs: number; isPrevious: boolean }> = []
    const compare = (host: Host) => {
      const times = forecaster.timesOn(
        accounts.agent(host),
        want.count > 1 ? tasks : (previous.get(host.id) ?? 1),
      )
      if (times.length === 0 || !accounts.suits(want, host)) return
      for (const [index, atMs] of times.entries()) {
        const isPrevious = index < (previous.get(host.id) ?? 0)
        slots.push({ host, atMs: stays && isPrevious ? Math.min(atMs, 0) : atMs, isPrevious })
      }
    }
    for (const id of previous.keys()) {
      const host = accounts.capacity.byId.get(id)
      if (host !== undefined) compare(host)
    }
    // The sample may be too small for a gang, so a gang searches on until it has a choice: 16 slots
    // for 8 tasks. It does not if the decision had already reached `COMPARED_MAX`.
    const isShort = () => want.count > 1 && slots.length < 2 * tasks
    for (const host of this.#sample(want, tasks, isShort)) if (!previous.has(host.id)) compare(host)
    // Reserving an agent with GPUs could block the tasks that can run nowhere else.
    const avoidsGpus = (host: Host) => Number(host.hasGpus && !want.size.gpus)
    slots.sort(
      (a, b) =>
        a.atMs - b.atMs ||
        Number(b.isPrevious) - Number(a.isPrevious) ||
        avoidsGpus(a.host) - avoidsGpus(b.host) ||
        (a.host.id < b.host.id ? -1 : Number(a.host.id > b.host.id)),
    )
    const chosen = takeSlots(
      slots.map(({ host }) => host),
      want,
      tasks,
    )
    return tasksIn(chosen) >= want.count ? chosen : undefined
  }

  /**
   * The agents that a reservation compares. A cluster of up to 100 agents is compared whole, until
   * the decision has reached `COMPARED_MAX`. In a larger cluster each decision begins at a random
   * agent, so that a waiter sees other agents each time.
   */
  *#sample(want: Want, tasks: number, isShort: () => boolean): Iterable<Host> {
    const hosts = this.#accounts.hostsFor(want)
    const first = Math.floor(this.#accounts.input.random * hosts.length)
    const isEarly = this.#compared < COMPARED_MAX
    let left = tasks + (isEarly ? SAMPLE : LATE_SAMPLE)
    for (let step = 0; step < hosts.length && (left > 0 || (isEarly && isShort())); step++) {
      const host = hosts[(first + step) % hosts.length] as Host
      const isCandidate = this.#isCandidate(want, host)
      const cost = isCandidate ? 1 : SKIP_COST
      left -= cost
      this.#compared += cost
      if (isCandidate) yield host
    }
  }

  /**
   * Whether the agent could be large enough, suits the task, and has no reservation of another
   * waiter.
   */
  #isCandidate(want: Want, host: Host): boolean {
    const accounts = this.#accounts
    if (host.exclusive.length === 0 && placesIn(host.size, want.size) === 0) return false
    return accounts.suits(want, host) && accounts.agent(host).reservedRooms.length === 0
  }

  /**
   * Creates the reservation on the chosen agents, and enters it in its accounts. Undefined if no
   * task needs to end, or if a quota would not have room even after the awaited tasks have ended.
   */
  #enter(
    want: Want,
    { passedMs }: QueueEntry,
    forecaster: Forecaster,
    places: ReadonlyMap<Host, number>,
  ): Reservation | undefined {
    const accounts = this.#accounts
    const onAgents = [...places].map(
      ([host, tasks]) => forecaster.forecast(accounts.agent(host), tasks) as Forecast,
    )
    const inWay = onAgents.flatMap(({ needed }) => needed)
    const inQuotas = forecaster.inQuotas(tasksIn(places), inWay)
    if (inQuotas === undefined) return undefined
    const limit = inQuotas.find(({ account }) => account === accounts.limit(want.role))
    // If the role's limit would still be short with the agents free, the agents would idle in vain.
    // The want then reserves only in the limit. Example: a role uses all 10 cpus of its limit, and
    // wants 4 more. The chosen agent comes free when a task of another role ends, but that frees
    // nothing of the limit.
    const awaitsLimit = limit !== undefined && limit.needed.length > 0
    const awaitedIn = awaitsLimit ? [limit] : [...onAgents, ...inQuotas]
    const needed = awaitedIn.flatMap(({ needed }) => needed)
    if (needed.length === 0) return undefined
    const lastMs = Math.max(...awaitedIn.map(boundOf))
    const reservation: Reservation = {
      want,
      places: awaitsLimit ? new Map() : byAgentId(places),
      startMs: awaitsLimit ? Number.POSITIVE_INFINITY : lastMs,
      missing: new Map(
        onAgents.map(({ account, tasks, free }) => [
          (account.host as Host).id,
          atLeastNothing(addAmounts(toAmounts(want.size, tasks), atLeastNothing(free), -1)),
        ]),
      ),
      awaitsOlderJob: needed.some(({ isOlderJob }) => isOlderJob),
      isGuaranteed: accounts.isGuaranteed(want),
      passedMs,
    }
    for (const forecast of awaitedIn) {
      const { account, tasks, returned = {} } = forecast
      // Tasks that need not start together each go by their own agent. If agent a is free by 12:10
      // and agent b by 12:30, a backfilling job on a must end by 12:10. For a gang, 12:30 holds on
      // both.
      const isAlone = want.count === 1 && places.size > 1 && account.host !== undefined
      const startMs = isAlone ? boundOf(forecast) : lastMs
      const need = toAmounts(want.size, tasks)
      const extra = addAmounts(freeAt(forecast, startMs), need, -1)
      // `extra` is what will be free beside the reserving tasks. Other roles cannot use the part of
      // it that is exclusive to the reserver's role. Example: 7 cpus will be free, 5 of them
      // exclusive, and the tasks need 4. Of the 3 extra cpus, 1 is exclusive, so other roles get 2.
      const unneeded = addAmounts(account.withExclusive(want.role, noAmounts()), need, -1)
      const sharedExtra = addAmounts({ ...extra }, atLeastNothing(unneeded), -1)
      const net = atLeastNothing(addAmounts({ ...need }, returned, -1))
      const guaranteedExtra = forecaster.heldBackIn(account, inWay)
      const room = { reservation, need: net, startMs, extra, sharedExtra, guaranteedExtra }
      account.reservedRooms.push(room)
    }
    this.all.push(reservation)
    this.#reservedRooms.push(awaitedIn[0]!.account.reservedRooms.at(-1) as ReservedRoom)
    return reservation
  }

  /**
   * Whether a waiter that may reserve, but has found nothing to reserve, keeps its position in the
   * queue all the same (order.ts). That is so in two cases:
   * - The waiter had a `ReservingState` in the previous decision.
   * - The waiter would fit on a host that other frameworks use, and is the first such waiter of its
   *   top-level role. The master may be keeping room there for the role, and smaller tasks of the
   *   role would take that room.
   *
   * Example: another framework uses 6 of an agent's 8 cpus, and a task needs 8. The task cannot
   * reserve, because the scheduler awaits only its own tasks.
   */
  #staysAhead(want: Want, before: ReservingState | undefined): boolean {
    const accounts = this.#accounts
    const top = topRoleOf(want.role)
    const isInWay = (host: Host) =>
      placesIn(addAmounts({ ...host.size }, host.foreign), want.size) > 0 &&
      accounts.suits(want, host)
    if (
      before === undefined &&
      (this.#withUnplaced.has(top) || !accounts.capacity.shared.some(isInWay))
    )
      return false
    this.#withUnplaced.add(top)
    return true
  }
}

const LEVELS: ReadonlyArray<Awaits | undefined> = [undefined, 'later', 'limited', 'all']

/** The level that includes more tasks. */
function widest(a: Awaits | undefined, b: Awaits | undefined): Awaits | undefined {
  return LEVELS.indexOf(a) > LEVELS.indexOf(b) ? a : b
}
