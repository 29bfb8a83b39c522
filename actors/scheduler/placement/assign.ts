/**
 * Decides which waiting tasks get the current offers. A task uses only offers for its own role, so
 * the masters' allocator divides the cluster between roles, and order.ts divides a role's part.
 *
 * An offer is all that is free on an agent. While several roles wait, a role therefore takes only a
 * little of each offer, and the allocator decides again who gets the rest. The allocator counts
 * whole offers as used, which can make it skip the role with the smallest share. So such an offer
 * goes back, too, without a filter. If the allocator insists, it knows better.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import { excessOf, toAmounts } from '../../../src/workloads/fit/amounts.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { nextTemplateOf } from '../core/groups.ts'
import type { Misfit } from '../core/reasons.ts'
import { topRoleOf } from '../core/roles.ts'
import { tieOf } from '../data/ties.ts'
import { FirstHosts } from './colocated-host.ts'
import { type PlacementRequest, type RemainingOffer, shapeOf } from './fit.ts'
import { FreeAgents, roleOf } from './free-agents.ts'
import { Headrooms, headroomOf } from './headroom.ts'
import { chargeHold, considerHold, inOrder, tasksBesideHold } from './hold.ts'
import type { Launch } from './launch/placed.ts'
import { levelsOf, Shares } from './order.ts'
import type { Pools } from './pools.ts'
import { OfferPool, OfferSearch, placeAll } from './search.ts'
import {
  awaitPlaces,
  FIRST_HOST_PATIENCE_MS,
  isLimited,
  noteLaunch,
  patienceOf,
  spreadingOf,
} from './spread.ts'
import type { PlacementState, Waiter } from './state.ts'
import { Turn } from './turn.ts'

/** While roles compete, a group grows by at most this fraction at once, or by a task per offer. */
const GROWTH = 1 / 32
const DEFERRALS_MAX = 2
/** A task that has waited this long leaves no offer to smaller ones. */
const OVERTAKEN_MS = 2000
/** Pause between two times that the holder returns offers for another role. */
const LEND_MS = 5000
/** In one assignment. The scheduler does nothing else meanwhile, and must extend its lease in time. */
const LAUNCHES_MAX = 2000

export class Assignment {
  readonly launches: Launch[] = []
  /** Roles that have left a part of an offer to the allocator, although they could use it. */
  readonly yielded = new Set<string>()
  /** Offers that a role with a smaller share could use. */
  readonly deferred = new Set<Offer>()
  /** Held offers that go back to the allocator, and the role that should get them. */
  readonly lent = new Map<Offer, string>()
  /** Services that wait for the offer of a better agent, and for how long at most, ms. */
  readonly spreading = new Map<Waiter, number>()
  /** There are more tasks than it has tried, and they may fit. */
  isIncomplete = false
  readonly #state: PlacementState
  readonly #free: FreeAgents
  readonly #firstHosts: FirstHosts
  readonly #pools: Pools
  readonly #turns = new Map<Waiter, Turn>()
  /** Groups that found no place, in the order of the queue. */
  readonly #unplaced: Waiter[] = []
  /** Groups that want more than they got. */
  readonly #wanting: Waiter[] = []
  /** Top-level roles in which a service waits for better agents. Jobs would use up the limit meanwhile. */
  readonly #keptLimits = new Set<string>()
  #isContended = false
  /** Made when the first task with `headroom` has its turn. */
  #headrooms: Headrooms | undefined

  constructor(state: PlacementState, pools: Pools) {
    this.#state = state
    this.#pools = pools
    this.#free = new FreeAgents(state)
    this.#firstHosts = new FirstHosts(state.data)
  }

  assign(waiters: readonly Waiter[]): void {
    const state = this.#state
    this.#isContended = waiters.some(({ role }) => role !== waiters[0]?.role)
    const shares = waiters.length > 1 ? new Shares(state) : undefined
    const served = new Set<Waiter>()
    let line = inOrder(state, shares, [...waiters]).reverse()
    for (let waiter = line.pop(); waiter !== undefined; waiter = line.pop()) {
      const { group, workload, role, isLasting, wait } = waiter
      if (!isLasting && this.#keptLimits.has(topRoleOf(role))) continue
      const room = LAUNCHES_MAX - this.launches.length
      if (room <= 0) {
        this.isIncomplete = true
        // The rest must be able to wait for the offers that these launches have taken.
        for (const each of waiters) delete each.wait.offeredMs
        break
      }
      // A job takes one task at a time, since each changes its share.
      const turn = isLasting || line.length === 0 ? room : 1
      const most = Math.min(turn, Math.max(1, tasksBesideHold(state, waiter)))
      const before = this.#turns.get(waiter)?.placed ?? 0
      const { launches, mayGoOn } = group.together
        ? this.#placeGang(waiter)
        : group.pending[0]?.agentId !== undefined
          ? this.#placeOnHosts(waiter, room)
          : this.#placeTasks(waiter, most)
      if (launches.length > 0) {
        served.add(waiter)
        if (state.hold?.waiter.wait === wait) this.#endHold()
        wait.servedMs = state.cx.monotonic()
        for (const level of levelsOf(role)) state.servedMs.set(level, state.cx.monotonic())
      }
      for (const launch of launches) {
        this.launches.push(launch)
        const template = group.template(launch.pendingTask.version)
        shares?.add(workload, template)
        chargeHold(state, role, template)
      }
      const isDone = before + launches.length === group.pending.length
      if (isDone) this.isIncomplete ||= (group.waiting ?? 0) > group.pending.length
      else if (mayGoOn) line.push(waiter)
      else this.#wanting.push(waiter)
      if (launches.length > 0 && !isLasting) line = inOrder(state, shares, line.reverse()).reverse()
    }
    if (served.size > 0) for (const { wait } of waiters) wait.deferrals = 0
  }

  /** Other roles have declined offers because of it. */
  #endHold(): void {
    this.#state.hold = undefined
    if (this.#isContended) this.#state.isRevived.clear()
  }

  #placeTasks(waiter: Waiter, most: number) {
    const { group } = waiter
    const turn = this.#turnOf(waiter)
    const launches: Launch[] = []
    const isWanted = this.#wantedAheadOf(waiter)
    const all = this.#pools.usableFor(waiter)
    let usable = all
    const perOffer = this.#isContended
      ? Math.max(1, Math.floor((group.members.length * GROWTH) / usable.offers.length))
      : Number.POSITIVE_INFINITY
    const isOpen = (each: RemainingOffer) => each.tasks < perOffer && !isWanted(each)
    const nowMs = this.#state.cx.monotonic()
    const patienceMs = patienceOf(waiter, nowMs)
    const suspected = waiter.isLasting ? [] : this.#state.failingHosts.suspected(waiter.role)
    while (launches.length < most) {
      const pendingTask = group.pending[turn.placed + turn.passed]
      if (pendingTask === undefined) return { launches, mayGoOn: false }
      // The versions of a service may need different roles.
      const open = waiter.isLasting ? this.#pools.usableFor(waiter, pendingTask) : all
      const tied = this.#onItsHost(waiter, pendingTask, open)
      if (tied === undefined) return { launches, mayGoOn: false }
      const isDriver = headroomOf(group.template(pendingTask.version)) !== undefined
      usable = isDriver ? this.#leavingHeadroom(waiter, tied) : tied
      const request = turn.request(pendingTask)
      const known = usable.rejections.size > 0 && usable.rejections.get(kindOf(group, request))
      if (known) {
        if (!turn.hasFailed) this.#failed(waiter, known, turn.placed === 0)
        if (turn.passUnplaced()) continue
        return { launches, mayGoOn: false }
      }
      const search = turn.searchFor(usable, request, this.#free)
      const avoided = request.binding?.used ? [] : (group.agentsToAvoid?.(pendingTask) ?? [])
      const without = (ids: readonly string[]) =>
        new OfferSearch(usable, request).best(
          (each) => isOpen(each) && !ids.includes(each.offer.agent_id.value),
        )
      const other =
        (suspected.length > 0 ? without([...avoided, ...suspected]) : undefined) ??
        (avoided.length > 0 ? without(avoided) : undefined)
      const best = other ?? search.offers.best(isOpen)
      if (best && !other && turn.awaitsOtherHost(pendingTask, avoided)) {
        waiter.wait.avoidsHost = true
        turn.passed++
        continue
      }
      if (best === undefined) {
        const left = this.#isContended
          ? usable.offers.filter((each) => each.placementFailure(request) === undefined)
          : []
        if (left.length > 0) {
          this.#yield(waiter, left)
          return { launches, mayGoOn: false }
        }
        if (!turn.hasFailed) {
          const reasons = usable.reasonsFor(request)
          usable.rejections.set(kindOf(group, request), reasons)
          this.#failed(waiter, reasons, turn.placed === 0)
        }
        if (turn.passUnplaced()) continue
        return { launches, mayGoOn: false }
      }
      if (patienceMs > 0 && !request.binding?.used && search.hasRival(best, avoided)) {
        this.#awaitBetter(waiter, best, avoided)
        // What it has declined earlier may be the best place now.
        if (launches.length > 0) this.yielded.add(roleOf(best))
        return { launches, mayGoOn: false }
      }
      // Its role has declined offers, or was offered only what it asked for.
      if (spreadingOf(waiter, nowMs) !== undefined) this.yielded.add(roleOf(best))
      noteLaunch(waiter, patienceMs, nowMs)
      if (!turn.hasFailed) this.#state.placementFailures.delete(group.name)
      delete waiter.wait.avoidsHost
      const placed = this.#pools.place(best, request)
      launches.push({ group, pendingTask, placed })
      this.#free.occupy(request, placed)
      if (isDriver) this.#headrooms?.add(waiter, best.offer.agent_id.value)
      turn.placed++
    }
    return { launches, mayGoOn: true }
  }

  /** Works out where its other tasks belong, and waits for those agents. */
  #awaitBetter(waiter: Waiter, best: RemainingOffer, avoided: readonly string[]): void {
    const turn = this.#turnOf(waiter)
    const nowMs = this.#state.cx.monotonic()
    const rest = waiter.group.pending.slice(turn.placed + turn.passed)
    const next = rest[0] as PendingTask
    const places = this.#free.placesFor(best, turn.trialOf(next), {
      count: Math.min(LAUNCHES_MAX, rest.filter(({ binding }) => !binding?.used).length),
      avoided,
      // The limit may be too low for all of its tasks, and then the best places must come first.
      isFirstRound: spreadingOf(waiter, nowMs) !== undefined,
    })
    awaitPlaces(this.#state, waiter, { role: roleOf(best), version: next.version, places })
    this.spreading.set(waiter, patienceOf(waiter, nowMs))
    if (isLimited(this.#state, roleOf(best))) this.#keptLimits.add(topRoleOf(roleOf(best)))
  }

  #leavingHeadroom(waiter: Waiter, pool: OfferPool): OfferPool {
    this.#headrooms ??= new Headrooms(this.#state)
    const verdict = this.#headrooms.verdictOn(waiter)
    return new OfferPool(pool.offers, ({ offer }) => verdict?.allows(offer.agent_id.value) === true)
  }

  /** Leaves only the offers of its agent, if it must be on one host with others. Undefined: it waits. */
  #onItsHost(waiter: Waiter, pendingTask: PendingTask, pool: OfferPool): OfferPool | undefined {
    const { group, wait } = waiter
    const tie = tieOf(this.#state.data, group, pendingTask)
    if (tie === undefined) return pool
    if (tie.problem !== undefined) return undefined
    const known = this.#firstHosts.known(group, tie)
    if (known !== undefined) return pool.onAgent(known.agent_id)
    const request = this.#turnOf(waiter).request(pendingTask)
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

  /** For a global service. Each task has its own agent, so none waits for another. */
  #placeOnHosts(waiter: Waiter, most: number) {
    const { group } = waiter
    const turn = this.#turnOf(waiter)
    const usable = this.#pools.usableFor(waiter)
    const launches: Launch[] = []
    const reasons = new Map<string, Misfit>()
    for (const pendingTask of group.pending) {
      if (launches.length === most) return { launches, mayGoOn: true }
      const request = turn.request(pendingTask)
      const own = usable.onAgent(pendingTask.agentId ?? '')
      const best = new OfferSearch(own, request).best()
      if (best === undefined)
        for (const [host, why] of own.reasonsFor(request)) reasons.set(host, why)
      else {
        this.#state.placementFailures.delete(group.name)
        launches.push({ group, pendingTask, placed: this.#pools.place(best, request) })
      }
    }
    if (launches.length < group.pending.length) this.#failed(waiter, reasons, launches.length === 0)
    return { launches, mayGoOn: false }
  }

  /** Whether the first group of an earlier role could use an offer. */
  #wantedAheadOf({ role, wait, group: own }: Waiter): (candidate: RemainingOffer) => boolean {
    const { cx, hold, feasibility } = this.#state
    const first =
      this.#isContended && hold === undefined && wait.deferrals < DEFERRALS_MAX
        ? this.#wanting.find(
            ({ group, role: other }) =>
              other !== role && !group.together && !feasibility.reasons.has(group.name),
          )
        : undefined
    const pendingTask = first?.group.pending.at(-1)
    if (first === undefined || pendingTask === undefined) return () => false
    const request = this.#turnOf(first).request(pendingTask)
    // The master may have kept the offer for this task, because such smaller ones overtook it.
    const isLarger = excessOf(toAmounts(nextTemplateOf(own)), toAmounts(request.template))
    if (isLarger && cx.monotonic() - (wait.servedMs ?? wait.beganMs) >= OVERTAKEN_MS)
      return () => false
    return (candidate) => candidate.placementFailure(request) === undefined
  }

  /** Leaves these offers to the allocator, although its next task fits them. */
  #yield({ role, wait }: Waiter, left: readonly RemainingOffer[]): void {
    const unused = left.filter(({ tasks }) => tasks === 0)
    for (const { offer } of unused) this.deferred.add(offer)
    if (unused.length > 0) wait.deferrals++
    if (unused.length < left.length) this.yielded.add(role)
  }

  #placeGang(waiter: Waiter) {
    const { group } = waiter
    const turn = this.#turnOf(waiter)
    const usable = this.#onItsHost(
      waiter,
      group.pending[0] as PendingTask,
      this.#pools.usableFor(waiter),
    )
    if (usable === undefined) return { launches: [], mayGoOn: false }
    const avoided = new Set([
      ...group.pending.flatMap((each) => group.agentsToAvoid?.(each) ?? []),
      ...this.#state.failingHosts.suspected(waiter.role),
    ])
    const attempt = (offers: readonly RemainingOffer[]) => {
      const trial = new Map(offers.map((each) => [each, each.copy()]))
      return { trial, all: placeAll(turn.trial(), [...trial.values()]) }
    }
    const others = usable.offers.filter(({ offer }) => !avoided.has(offer.agent_id.value))
    const first = attempt(others)
    const takesAny = first.all instanceof Map && others.length < usable.offers.length
    const { trial, all } = takesAny ? attempt(usable.offers) : first
    if (all instanceof Map) {
      this.#failed(waiter, all, true)
      return { launches: [], mayGoOn: false }
    }
    const launches = all.map((placed, at) => ({ group, pendingTask: group.pending[at]!, placed }))
    this.#state.placementFailures.delete(group.name)
    this.#pools.replace(trial)
    const peers = peersOf(launches)
    return { launches: launches.map((launch) => ({ ...launch, peers })), mayGoOn: false }
  }

  #failed(waiter: Waiter, reasons: ReadonlyMap<string, Misfit>, gotNothing: boolean): void {
    const state = this.#state
    if (reasons.size > 0) state.placementFailures.set(waiter.group.name, reasons)
    if (!gotNothing) return
    // The reasons mislead without the quota of the role (failures.ts).
    if (reasons.size > 0 && waiter.role !== '*') state.surveyor.keepFresh()
    considerHold(state, waiter, this.#unplaced, this.#wanting)
    this.#unplaced.push(waiter)
    const { hold } = state
    if (hold === undefined || hold.waiter.role === waiter.role || waiter.wait.isBehind) return
    // It may pass the holder, but cannot use offers for another role.
    const nowMs = state.cx.monotonic()
    const pendingTask = waiter.group.pending[0]
    if (nowMs < hold.lendMs || pendingTask === undefined) return
    const request = this.#turnOf(waiter).request(pendingTask)
    for (const candidate of this.#pools.held()) {
      if (candidate.placementFailure(request) !== undefined) continue
      this.lent.set(candidate.offer, waiter.role)
      hold.lendMs = nowMs + LEND_MS
    }
  }

  #turnOf(waiter: Waiter): Turn {
    const turn = this.#turns.get(waiter) ?? new Turn(this.#state, waiter, this.#firstHosts)
    this.#turns.set(waiter, turn)
    return turn
  }
}

/** Tasks of one kind fit the same offers. */
function kindOf({ record, name, place }: TaskGroup, request: PlacementRequest): string {
  const isOwn = usesStorage(request.template) || Object.keys(place.max_per).length > 0
  if (!isOwn && !request.barred) return JSON.stringify([shapeOf(request), place])
  return `${record} ${name} ${request.binding?.used ? request.binding.id : ''}`
}

/** Hosts and addresses in the order of the tasks: `a,b` and `a:31000,b:31000`. */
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
