/**
 * Fits waiting tasks into the current offers. One `Assignment` serves one decision of the queue
 * (queue/decision.ts). The decision says whose turn it is, and the assignment picks the offer.
 *
 * The *gate* says what the waiters earlier in the queue have left, after their claims and
 * reservations.
 *
 * Example: an offer has 4 cpus, and the gate leaves 2 of them. Of three tasks of 1 cpu, two are
 * placed. The result is `blocked`, and the decision lets the third task claim or reserve room.
 */

import { addAmounts, amountsIn, atLeastNothing } from '../../../src/workloads/fit/amounts.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { topRoleOf } from '../core/roles.ts'
import { tieOf } from '../data/ties.ts'
import { FirstHosts } from './colocated-host.ts'
import { DriverAdmission, executorsOf } from './driver-admission.ts'
import { type Placement, type PlacementRequest, type RemainingOffer, shapeOf } from './fit.ts'
import { FreeAgents, roleOf } from './free-agents.ts'
import { GroupProgress } from './group-progress.ts'
import type { Launch } from './launch/placed.ts'
import type { Pools } from './pools.ts'
import { lackingIn } from './queue/account.ts'
import { type Gate, type Placer, type Placing, STARTS_MAX } from './queue/decision.ts'
import type { Want } from './queue/model.ts'
import { OfferPool, OfferSearch, placeAll } from './search.ts'
import {
  awaitPlaces,
  FIRST_HOST_PATIENCE_MS,
  isLimited,
  noteLaunch,
  patienceOf,
  spreadingOf,
} from './spread.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

export class Assignment implements Placer {
  readonly launches: Launch[] = []
  /**
   * The roles to revive after the launches, because a service must see the offers again that it has
   * declined.
   */
  readonly revived = new Set<string>()
  /** The waiters that wait for the offer of a better agent, and for how much longer at most, ms. */
  readonly spreading = new Map<Waiter, number>()
  readonly #state: PlacementState
  readonly #free: FreeAgents
  readonly #firstHosts: FirstHosts
  readonly #pools: Pools
  readonly #progress = new Map<Waiter, GroupProgress>()
  /**
   * The top-level roles with a quota limit in which a service waits for better agents. Their jobs
   * get no offers in this assignment, because those jobs would use up the limit meanwhile.
   */
  readonly #pausedTopRoles = new Set<string>()
  /**
   * Created when the first *driver* has its turn: a task that will start executors of its own
   * (driver-admission.ts).
   */
  #driverAdmission: DriverAdmission | undefined

  constructor(state: PlacementState, pools: Pools) {
    this.#state = state
    this.#pools = pools
    this.#free = new FreeAgents(state)
    this.#firstHosts = new FirstHosts(state.data)
  }

  place(waiter: Waiter, most: number, gate: Gate): Placing {
    const { group, role, isLasting } = waiter
    if (!isLasting && this.#pausedTopRoles.has(topRoleOf(role))) return 'done'
    if (group.together) return this.#placeGang(waiter, gate)
    if (group.pending[0]?.agentId !== undefined) return this.#placeOnHosts(waiter, most, gate)
    return this.#placeTasks(waiter, most, gate)
  }

  unplaced(waiter: Waiter): Iterable<Want> {
    return this.#progressOf(waiter).unplaced()
  }

  /**
   * Places up to `most` tasks, one by one. Each task gets the best offer that fits and that the
   * gate allows (search.ts), with these exceptions:
   * - A retry avoids the agents where it has failed, and a job avoids *suspected* agents, where the
   *   role's tasks keep failing (failing-hosts.ts). Such an agent is taken only if no other offer
   *   fits, and a retry may even wait for a busy agent.
   * - A task without GPUs leaves an offer of a host with GPUs if another host has free room.
   * - A service waits a few seconds if an agent without a fitting offer has fewer of its instances
   *   (spread.ts). With 2 instances on agent a and none on b, the third instance declines an offer
   *   of a.
   */
  #placeTasks(waiter: Waiter, most: number, gate: Gate): Placing {
    const { group } = waiter
    const progress = this.#progressOf(waiter)
    const before = progress.placed
    const all = this.#pools.usableFor(waiter)
    const nowMs = this.#state.cx.monotonic()
    const patienceMs = patienceOf(waiter, nowMs)
    const suspected = waiter.isLasting ? [] : this.#state.failingHosts.suspected(waiter.role)
    while (progress.placed < before + most) {
      const pendingTask = group.pending[progress.placed + progress.skipped]
      if (pendingTask === undefined) return progress.hasFailed ? 'blocked' : 'done'
      // Each task of a service gets its own pool, because one version may have storage and need
      // another role than the next.
      const open = waiter.isLasting ? this.#pools.usableFor(waiter, pendingTask) : all
      const tied = this.#onItsHost(waiter, pendingTask, open)
      if (tied === undefined) return 'done'
      const isDriver = executorsOf(group.template(pendingTask.version)) !== undefined
      const usable = isDriver ? this.#admittedForDriver(waiter, tied) : tied
      const request = progress.request(pendingTask)
      // If an equal task has fitted no offer of this pool, this task need not search again.
      if (usable.rejections.size > 0 && usable.rejections.has(kindOf(group, request))) {
        this.#failed(waiter, usable)
        if (progress.skipUnplaced()) continue
        return 'blocked'
      }
      const want = progress.want(request)
      const fitsQuotas = gate.fitsQuotas(want)
      const isOpen = (each: RemainingOffer) => fitsQuotas && !isWithheld(want, each, gate)
      const search = progress.searchFor(usable, request, this.#free)
      const avoided = request.binding?.used ? [] : (group.agentsToAvoid?.(pendingTask) ?? [])
      const without = (ids: readonly string[], offers = new OfferSearch(usable, request)) =>
        offers.best((each) => isOpen(each) && !ids.includes(each.offer.agent_id.value))
      const shared = avoided.length === 0 ? search.unsuspected : undefined
      const other =
        (suspected.length > 0 ? without([...avoided, ...suspected], shared?.()) : undefined) ??
        (avoided.length > 0 ? without(avoided) : undefined)
      const best = other ?? search.offers.best(isOpen)
      if (best && !other && progress.awaitsOtherHost(pendingTask, avoided)) {
        waiter.wait.avoidsHost = true
        progress.settle(pendingTask, 'skipped')
        continue
      }
      if (best === undefined) {
        if (!progress.hasFailed) this.#failedIn(usable, want)
        if (progress.skipUnplaced()) continue
        return 'blocked'
      }
      if (best.hasGpus && !want.size.gpus && !other && gate.fitsWithoutGpus(want)) return 'blocked'
      if (patienceMs > 0 && !request.binding?.used && search.hasRival(best, avoided)) {
        this.#awaitBetter(waiter, best, avoided)
        // An agent whose offer the service has declined may be the best place after these launches.
        if (progress.placed > before) this.revived.add(roleOf(best))
        return 'done'
      }
      // While the service waited, its role declined offers or was offered only the requested room.
      // The remaining tasks need to see all agents again.
      if (spreadingOf(waiter, nowMs) !== undefined) this.revived.add(roleOf(best))
      noteLaunch(waiter, patienceMs, nowMs)
      delete waiter.wait.avoidsHost
      const placed = this.#pools.place(best, request)
      this.#launch({ group, pendingTask, placed }, want, gate)
      this.#free.occupy(request, placed)
      if (isDriver) this.#driverAdmission?.add(waiter, best.offer.agent_id.value)
    }
    return 'more'
  }

  #launch(launch: Launch, want: Want, gate: Gate): void {
    const { pendingTask, placed } = launch
    this.launches.push(launch)
    this.#progressOf(want.waiter).settle(pendingTask, 'placed')
    gate.noteStart(asPlaced(want, placed), placed.offer.agent_id.value)
  }

  /**
   * Works out on which agents the service's remaining tasks belong, and lets the service wait for
   * those agents.
   */
  #awaitBetter(waiter: Waiter, best: RemainingOffer, avoided: readonly string[]): void {
    const progress = this.#progressOf(waiter)
    const nowMs = this.#state.cx.monotonic()
    const rest = waiter.group.pending.slice(progress.placed + progress.skipped)
    const next = rest[0] as PendingTask
    const places = this.#free.placesFor(best, progress.trialOf(next), {
      count: Math.min(STARTS_MAX, rest.filter(({ binding }) => !binding?.used).length),
      avoided,
      // Once the service has begun to wait, it asks only for the agents with the fewest instances.
      // If the role's limit allows 2 of 5 tasks, those 2 then get the best agents.
      isFirstRound: spreadingOf(waiter, nowMs) !== undefined,
    })
    awaitPlaces(this.#state, waiter, { role: roleOf(best), version: next.version, places })
    this.spreading.set(waiter, patienceOf(waiter, nowMs))
    if (isLimited(this.#state, roleOf(best))) this.#pausedTopRoles.add(topRoleOf(roleOf(best)))
  }

  /** Narrows the pool to the agents on which a driver leaves room for its executors. */
  #admittedForDriver(waiter: Waiter, pool: OfferPool): OfferPool {
    this.#driverAdmission ??= new DriverAdmission(this.#state)
    const verdict = this.#driverAdmission.verdictOn(waiter)
    return new OfferPool(pool.offers, ({ offer }) => verdict?.allows(offer.agent_id.value) === true)
  }

  /**
   * Narrows the pool to one agent, if the task must share a host with other tasks or with named
   * storage. If no such host is chosen yet, this chooses it (colocated-host.ts), and waits up to
   * 10 s for the offer of a better agent. Undefined: the task must wait.
   */
  #onItsHost(waiter: Waiter, pendingTask: PendingTask, pool: OfferPool): OfferPool | undefined {
    const { group, wait } = waiter
    const tie = tieOf(this.#state.data, group, pendingTask)
    if (tie === undefined) return pool
    if (tie.problem !== undefined) return undefined
    const known = this.#firstHosts.known(group, tie)
    if (known !== undefined) return pool.onAgent(known.agent_id)
    const request = this.#progressOf(waiter).request(pendingTask)
    const fitting = pool.fitting(request)
    if (fitting.length === 0) return pool
    const nowMs = this.#state.cx.monotonic()
    wait.offeredMs ??= nowMs
    const patienceMs = wait.offeredMs + FIRST_HOST_PATIENCE_MS - nowMs
    const others = patienceMs > 0 ? this.#free.besides(fitting, request) : []
    const chosen = this.#firstHosts.choose(group, tie, fitting, others)
    if (chosen === undefined) this.spreading.set(waiter, patienceMs)
    return chosen && pool.onAgent(chosen.agent_id)
  }

  /**
   * Places the tasks of a global service, which runs one task on each agent. Each task has a fixed
   * agent, so a task without room does not hold up the others.
   */
  #placeOnHosts(waiter: Waiter, most: number, gate: Gate): Placing {
    const { group } = waiter
    const progress = this.#progressOf(waiter)
    const usable = this.#pools.usableFor(waiter)
    for (const pendingTask of group.pending) {
      if (progress.placed === most) return 'more'
      const request = progress.request(pendingTask)
      const want = progress.want(request)
      const own = usable.onAgent(pendingTask.agentId ?? '')
      const best = new OfferSearch(own, request).best(
        (each) => gate.fitsQuotas(want) && !isWithheld(want, each, gate),
      )
      if (best === undefined) this.#failed(waiter, own)
      else
        this.#launch({ group, pendingTask, placed: this.#pools.place(best, request) }, want, gate)
    }
    return progress.placed === group.pending.length ? 'done' : 'blocked'
  }

  /**
   * Places all tasks of a gang, or none. The gang is first tried on copies of the offers: without
   * the avoided and suspected agents, and if that fails, with all agents. A gang of 4 that finds
   * room for 3 leaves every offer as it was.
   */
  #placeGang(waiter: Waiter, gate: Gate): Placing {
    const { group } = waiter
    const progress = this.#progressOf(waiter)
    const first = group.pending[0] as PendingTask
    const usable = this.#onItsHost(waiter, first, this.#pools.usableFor(waiter))
    if (usable === undefined) return 'done'
    const want = progress.want(progress.request(first))
    if (!gate.fitsQuotas(want)) return 'blocked'
    const avoided = new Set([
      ...group.pending.flatMap((each) => group.agentsToAvoid?.(each) ?? []),
      ...this.#state.failingHosts.suspected(waiter.role),
    ])
    const attempt = (offers: readonly RemainingOffer[]) =>
      placeAll(
        progress.trial(),
        offers.map((each) => allowedPartOf(want, each, gate)),
      )
    const others = usable.offers.filter(({ offer }) => !avoided.has(offer.agent_id.value))
    const trial =
      attempt(others) ?? (others.length < usable.offers.length ? attempt(usable.offers) : undefined)
    if (trial === undefined) {
      this.#failed(waiter, usable)
      return 'blocked'
    }
    const byOffer = new Map(usable.offers.map((each) => [each.offer, each]))
    const chosen = trial.map(({ offer }) => byOffer.get(offer) as RemainingOffer)
    if (!want.size.gpus && chosen.some(({ hasGpus }) => hasGpus) && gate.fitsWithoutGpus(want))
      return 'blocked'
    const launches = group.pending.map((pendingTask, at) => {
      const placed = this.#pools.place(chosen[at] as RemainingOffer, progress.request(pendingTask))
      return { group, pendingTask, placed }
    })
    const peers = peersOf(launches)
    for (const launch of launches) this.#launch({ ...launch, peers }, want, gate)
    return 'done'
  }

  #failedIn(pool: OfferPool, { waiter, request }: Want): void {
    // Only a task that fits no offer at all is remembered for equal tasks. What the gate withholds
    // differs from waiter to waiter.
    if (pool.fitting(request).length === 0) pool.rejections.add(kindOf(waiter.group, request))
    this.#failed(waiter, pool)
  }

  /** The quota of a named role may have cut the offers, and only a survey tells. */
  #failed({ role }: Waiter, { offers }: OfferPool): void {
    if (offers.length > 0 && role !== '*') this.#state.surveyor.keepFresh()
  }

  #progressOf(waiter: Waiter): GroupProgress {
    const begin = () => new GroupProgress(this.#state, waiter, this.#firstHosts)
    return this.#progress.getOrInsertComputed(waiter, begin)
  }
}

/**
 * Whether earlier claims and reservations leave too little on the offer's agent. If the gate leaves
 * 2 cpus, a task of 3 does not fit, however large the offer is.
 */
function isWithheld(want: Want, candidate: RemainingOffer, gate: Gate): boolean {
  const left = gate.leftOn(want, candidate.offer.agent_id.value)
  if (left === undefined) return false
  const { request } = want
  const mayBorrow = request.isSpare && candidate.placementFailure(request) === undefined
  const { size } = mayBorrow ? asPlaced(want, candidate.copy().take(request)) : want
  return lackingIn(left, size).length > 0
}

/**
 * The want with the size that the task really takes. A task of the class "spare" may get revocable
 * resources, for which no other work competes. If 3 of its 4 cpus are revocable, its size is 1 cpu.
 */
function asPlaced(want: Want, { resources }: Placement): Want {
  const isBorrowed = want.request.isSpare && resources.some(({ revocable }) => revocable)
  return isBorrowed ? { ...want, size: amountsIn(resources) } : want
}

/** A copy of the offer for a trial, cut down to what the gate leaves. */
function allowedPartOf(want: Want, candidate: RemainingOffer, gate: Gate): RemainingOffer {
  const copy = candidate.copy()
  const left = gate.leftOn(want, candidate.offer.agent_id.value)
  if (left !== undefined) copy.occupy(atLeastNothing(addAmounts(copy.amounts(), left, -1)), [])
  return copy
}

/**
 * A key that is equal for tasks that fit the same offers. Plain tasks of different groups share a
 * key. A task with storage, `max_per` or barred agents depends on its own group, so its key names
 * that group.
 */
function kindOf({ record, name, place }: TaskGroup, request: PlacementRequest): string {
  const isOwn = usesStorage(request.template) || Object.keys(place.max_per).length > 0
  if (!isOwn && !request.barred) return JSON.stringify([shapeOf(request), place])
  return `${record} ${name} ${request.binding?.used ? request.binding.id : ''}`
}

/**
 * The variables that tell each task of a gang where all tasks run, in the order of their indexes.
 * For two tasks on the hosts a and b, `MESETA_HOSTS` is `a,b`. If the tasks have ports,
 * `MESETA_ADDRESSES` is `a:31000,b:31000`, and `MESETA_MASTER` is `a:31000`.
 */
function peersOf(gang: readonly Launch[]): Record<string, string> {
  const all = [...gang]
    .sort((a, b) => a.pendingTask.index - b.pendingTask.index)
    .map(({ placed }) => placed)
  const addresses = all.map(
    ({ offer, ports }) => `${offer.hostname}:${Object.values(ports)[0] ?? ''}`,
  )
  return {
    MESETA_HOSTS: all.map(({ offer }) => offer.hostname).join(','),
    ...(Object.keys(all[0]?.ports ?? {}).length > 0 && {
      MESETA_ADDRESSES: addresses.join(','),
      MESETA_MASTER: addresses[0] as string,
    }),
  }
}
