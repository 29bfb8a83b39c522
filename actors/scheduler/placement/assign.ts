/**
 * Decides which waiting tasks get the current offers. A task uses only offers for its own role, so
 * the masters' allocator divides the cluster between roles, and order.ts divides a role's part.
 *
 * An offer is all that is free on an agent. While several roles wait, a role therefore takes only a
 * little of each offer, and the allocator decides again who gets the rest. The allocator counts
 * whole offers as used, which can make it skip the role with the smallest share. So such an offer
 * goes back, too, without a filter. If the allocator insists, it knows better.
 */

import { idPrefixOf } from '../../../protocol/work/names.ts'
import { teamOf } from '../../../src/security/acl/team-shares.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { featuresOf } from '../../../src/workloads/fit/features.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import { type PendingTask, siblingsOf, type TaskGroup, type VolumeBinding } from '../core/groups.ts'
import type { Misfit } from '../core/misfit.ts'
import { rolesOfName } from '../core/roles.ts'
import { barredAgents, storageNeeds, tieOf } from '../data/ties.ts'
import { fitsElsewhere } from './avoidance.ts'
import { FirstHosts } from './colocated-host.ts'
import { type PlacementRequest, type RemainingOffer, shapeOf } from './fit.ts'
import { Headrooms, headroomOf } from './headroom.ts'
import { barrierFor, considerHold, isHoldUnfair, notePassing, outranks } from './hold.ts'
import type { Launch } from './launch/placed.ts'
import { levelsOf, Shares, topRoleOf } from './order.ts'
import { OfferPool, OfferSearch, placeAll, placeOn } from './search.ts'
import { FIRST_HOST_PATIENCE_MS, patienceOf, UnofferedAgents } from './spread.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiting.ts'

/** While roles compete, a group grows by at most this fraction at once, or by a task per offer. */
const GROWTH = 1 / 32
const DEFERRALS_MAX = 2
/** Pause between two times that the holder returns offers for another role. */
const LEND_MS = 5000
/** In one assignment. The scheduler does nothing else meanwhile, and must extend its lease in time. */
const LAUNCHES_MAX = 2000

/** A group's progress in one assignment. */
interface Turn {
  readonly constraints: Constraints
  readonly counts: SpreadCounts
  /** Number of its placed tasks. */
  placed: number
  /** Number of its retries that wait for another host. The tasks behind them go on. */
  passed: number
  /** The agents that fail everything, if it can do without them. */
  barred?: ReadonlySet<string>
  /** By the agents that retries avoid: whether another one could run them. */
  readonly hasOthers: Map<string, boolean>
  /** For its last task. */
  search?: Search
}

interface Search {
  readonly pool: OfferPool
  /** The request that it began with. */
  readonly request: PlacementRequest
  readonly offers: OfferSearch
  readonly hasRival: ReturnType<UnofferedAgents['rivalsOf']>
}

export class Assignment {
  readonly launches: Launch[] = []
  /** Roles that have left a part of an offer to the allocator, although they could use it. */
  readonly yielded = new Set<string>()
  /** Offers that a role with a smaller share could use. */
  readonly deferred = new Set<RemainingOffer['offer']>()
  /** Held offers that go back to the allocator, and the role that should get them. */
  readonly lent = new Map<RemainingOffer['offer'], string>()
  /** Services that wait for the offer of a better agent, and for how long at most, ms. */
  readonly spreading = new Map<Waiter, number>()
  /** There are more tasks than it has tried, and they may fit. */
  isIncomplete = false
  readonly #state: PlacementState
  readonly #unoffered: UnofferedAgents
  readonly #firstHosts: FirstHosts
  #candidates: readonly RemainingOffer[]
  /** The offers of agents whose maintenance is near. Only global services go there. */
  readonly #vacated: readonly RemainingOffer[]
  /** Shared by the groups that may use the same offers, while `#poolsHold` lasts. */
  readonly #pools = new Map<string, OfferPool>()
  #poolsHold: PlacementState['hold']
  readonly #turns = new Map<Waiter, Turn>()
  /** Groups that found no place, in the order of the queue. */
  readonly #unplaced: Waiter[] = []
  /** Groups that want more than they got. */
  readonly #wanting: Waiter[] = []
  #isContended = false
  /** Made when the first task with `headroom` has its turn. */
  #headrooms: Headrooms | undefined

  constructor(
    state: PlacementState,
    candidates: readonly RemainingOffer[],
    vacated: readonly RemainingOffer[] = [],
  ) {
    this.#state = state
    this.#vacated = vacated
    this.#unoffered = new UnofferedAgents(state)
    this.#firstHosts = new FirstHosts(state.data)
    this.#candidates = candidates
  }

  assign(waiters: readonly Waiter[]): void {
    const state = this.#state
    this.#isContended = waiters.some(({ role }) => role !== waiters[0]?.role)
    const shares = waiters.length > 1 ? new Shares(state) : undefined
    if (
      shares !== undefined &&
      state.hold !== undefined &&
      isHoldUnfair(state, shares.sort([...waiters]))
    )
      this.#endHold()
    const served = new Set<Waiter>()
    let line = inOrder(state, shares, [...waiters]).reverse()
    for (let waiter = line.pop(); waiter !== undefined; waiter = line.pop()) {
      const { group, workload, role, isLasting, wait } = waiter
      const room = LAUNCHES_MAX - this.launches.length
      if (room <= 0) {
        this.isIncomplete = true
        // The rest must be able to wait for the offers that these launches have taken.
        for (const each of waiters) delete each.wait.offeredMs
        break
      }
      // A job takes one task at a time, since each changes its share.
      const most = isLasting || line.length === 0 ? room : 1
      const before = this.#turns.get(waiter)?.placed ?? 0
      const { launches, mayGoOn } = group.together
        ? this.#placeGang(waiter)
        : group.pending[0]?.agentId !== undefined
          ? this.#placeOnHosts(waiter, room)
          : this.#placeTasks(waiter, most)
      if (launches.length > 0) {
        served.add(waiter)
        if (state.hold?.waiter.wait === wait) this.#endHold()
        delete wait.impatientMs
        for (const level of levelsOf(role)) state.servedMs.set(level, state.cx.monotonic())
      }
      for (const launch of launches) {
        this.launches.push(launch)
        shares?.add(workload, group.template(launch.pendingTask.version))
      }
      const isDone = before + launches.length === group.pending.length
      if (isDone) this.isIncomplete ||= (group.waiting ?? 0) > group.pending.length
      else if (mayGoOn) line.push(waiter)
      else this.#wanting.push(waiter)
      if (launches.length > 0 && !isLasting) line = inOrder(state, shares, line.reverse()).reverse()
    }
    notePassing(state, served, this.#unplaced)
    if (served.size > 0) for (const { wait } of waiters) wait.deferrals = 0
  }

  /** The offers that the first group in the queue keeps. */
  held(): RemainingOffer[] {
    const { hold } = this.#state
    if (hold === undefined) return []
    const { group } = hold.waiter
    const roles = this.#rolesFor(group, group.pending[0])
    return this.#offersFor(group.pending[0]).filter(
      ({ offer }) =>
        roles.includes(this.#roleOf(offer)) && hold.forecast.agents.has(offer.agent_id.value),
    )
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
    const all = this.#usableFor(waiter)
    let usable = all
    const perOffer = this.#isContended
      ? Math.max(1, Math.floor((group.members.length * GROWTH) / usable.offers.length))
      : Number.POSITIVE_INFINITY
    const isOpen = (each: RemainingOffer) => each.tasks < perOffer && !isWanted(each)
    const isOffered = (agentId: string) => usable.onAgent(agentId).offers.some(isOpen)
    const nowMs = this.#state.cx.monotonic()
    if (usable.offers.length > 0) waiter.wait.offeredMs ??= nowMs
    const patienceMs = patienceOf(waiter, nowMs)
    const suspected = waiter.isLasting ? [] : this.#state.failingHosts.suspected(waiter.role)
    while (launches.length < most) {
      const pendingTask = group.pending[turn.placed + turn.passed]
      if (pendingTask === undefined) return { launches, mayGoOn: false }
      // The versions of a service may need different roles.
      const open = waiter.isLasting ? this.#usableFor(waiter, pendingTask) : all
      const tied = this.#onItsHost(waiter, pendingTask, open)
      if (tied === undefined) return { launches, mayGoOn: false }
      const isDriver = headroomOf(group.template(pendingTask.version)) !== undefined
      usable = isDriver ? this.#leavingHeadroom(waiter, tied) : tied
      const request = this.#request(waiter, pendingTask, turn)
      const known = usable.rejections.size > 0 && usable.rejections.get(kindOf(group, request))
      if (known) {
        this.#failed(waiter, known, turn.placed === 0)
        return { launches, mayGoOn: false }
      }
      const search = this.#searchFor(turn, usable, request)
      const avoided = request.binding?.used ? [] : (group.agentsToAvoid?.(pendingTask) ?? [])
      const without = (ids: readonly string[]) =>
        new OfferSearch(usable, request).best(
          (each) => isOpen(each) && !ids.includes(each.offer.agent_id.value),
        )
      const other =
        (suspected.length > 0 ? without([...avoided, ...suspected]) : undefined) ??
        (avoided.length > 0 ? without(avoided) : undefined)
      const best = other ?? search.offers.best(isOpen)
      if (best && !other && this.#awaitsOtherHost(waiter, pendingTask, avoided)) {
        waiter.wait.avoidsHost = true
        turn.passed++
        continue
      }
      if (best === undefined) {
        const left = this.#isContended
          ? usable.offers.filter((each) => each.placementFailure(request) === undefined)
          : []
        if (left.length > 0) this.#yield(waiter, left)
        else {
          const reasons = usable.reasonsFor(request)
          usable.rejections.set(kindOf(group, request), reasons)
          this.#failed(waiter, reasons, turn.placed === 0)
        }
        return { launches, mayGoOn: false }
      }
      if (patienceMs > 0 && !request.binding?.used && search.hasRival(best, isOffered)) {
        this.spreading.set(waiter, patienceMs)
        // What it has declined earlier may be the best place now.
        for (const { placed } of launches)
          this.yielded.add(placed.offer.allocation_info?.role ?? '')
        return { launches, mayGoOn: false }
      }
      this.#state.placementFailures.delete(group.name)
      delete waiter.wait.avoidsHost
      launches.push({ group, pendingTask, placed: placeOn(best, request, this.#pools.values()) })
      if (isDriver) this.#headrooms?.add(waiter, best.offer.agent_id.value)
      turn.placed++
    }
    return { launches, mayGoOn: true }
  }

  #awaitsOtherHost(waiter: Waiter, task: PendingTask, avoided: readonly string[]): boolean {
    const untilMs = avoided.length > 0 ? waiter.group.avoidsUntilMs?.(task) : undefined
    if (untilMs === undefined || untilMs <= this.#state.cx.now()) return false
    const { hasOthers, barred = [] } = this.#turnOf(waiter)
    const key = avoided.join()
    if (!hasOthers.has(key))
      hasOthers.set(key, this.#fitsWithout(waiter, new Set([...avoided, ...barred])))
    return hasOthers.get(key) === true
  }

  #fitsWithout(waiter: Waiter, agentIds: ReadonlySet<string>): boolean {
    const { group, role } = waiter
    // Storage ties it to its host.
    if (tieOf(this.#state.data, group, group.pending[0] as PendingTask) !== undefined) return false
    const turn = this.#newTurn(group)
    const tasks = group.together ? group.pending : group.pending.slice(0, 1)
    const requests = tasks.map((each) => this.#request(waiter, each, turn))
    return fitsElsewhere(this.#state, role, requests, agentIds)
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
    const request = this.#request(waiter, pendingTask, this.#turnOf(waiter))
    const fitting = pool.fitting(request)
    if (fitting.length === 0) return pool
    const nowMs = this.#state.cx.monotonic()
    wait.offeredMs ??= nowMs
    const patienceMs = wait.offeredMs + FIRST_HOST_PATIENCE_MS - nowMs
    const others = patienceMs > 0 ? this.#unoffered.besides(pool, request) : []
    const chosen = this.#firstHosts.choose(group, tie, fitting, others)
    if (chosen === undefined) this.spreading.set(waiter, patienceMs)
    return chosen && pool.onAgent(chosen.agent_id)
  }

  /** Goes on with the search for the group's last task, if this one needs the same. */
  #searchFor(turn: Turn, pool: OfferPool, request: PlacementRequest): Search {
    const { template, binding } = request
    const last = turn.search
    if (
      last?.pool === pool &&
      last.request.template === template &&
      last.request.binding === binding
    )
      return last
    const offers = new OfferSearch(binding?.used ? pool.onAgent(binding.agent_id) : pool, request)
    turn.search = { pool, request, offers, hasRival: this.#unoffered.rivalsOf(request) }
    return turn.search
  }

  /** For a global service. Each task has its own agent, so none waits for another. */
  #placeOnHosts(waiter: Waiter, most: number) {
    const { group } = waiter
    const turn = this.#turnOf(waiter)
    const usable = this.#usableFor(waiter)
    const launches: Launch[] = []
    const reasons = new Map<string, Misfit>()
    for (const pendingTask of group.pending) {
      if (launches.length === most) return { launches, mayGoOn: true }
      const request = this.#request(waiter, pendingTask, turn)
      const own = usable.onAgent(pendingTask.agentId ?? '')
      const best = new OfferSearch(own, request).best()
      if (best === undefined)
        for (const [host, why] of own.reasonsFor(request)) reasons.set(host, why)
      else {
        this.#state.placementFailures.delete(group.name)
        launches.push({ group, pendingTask, placed: placeOn(best, request, this.#pools.values()) })
      }
    }
    if (launches.length < group.pending.length) this.#failed(waiter, reasons, launches.length === 0)
    return { launches, mayGoOn: false }
  }

  /** Whether the first group of an earlier role could use an offer. */
  #wantedAheadOf({ role, wait }: Waiter): (candidate: RemainingOffer) => boolean {
    const { hold, feasibility } = this.#state
    const first =
      this.#isContended && hold === undefined && wait.deferrals < DEFERRALS_MAX
        ? this.#wanting.find(
            ({ group, role: other }) =>
              other !== role && !group.together && !feasibility.reasons.has(group.name),
          )
        : undefined
    const pendingTask = first?.group.pending.at(-1)
    if (first === undefined || pendingTask === undefined) return () => false
    const request = this.#request(first, pendingTask, this.#turnOf(first))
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
    const usable = this.#onItsHost(waiter, group.pending[0] as PendingTask, this.#usableFor(waiter))
    if (usable === undefined) return { launches: [], mayGoOn: false }
    const avoided = new Set([
      ...group.pending.flatMap((each) => group.agentsToAvoid?.(each) ?? []),
      ...this.#state.failingHosts.suspected(waiter.role),
    ])
    const attempt = (offers: readonly RemainingOffer[]) => {
      const trial = new Map(offers.map((each) => [each, each.copy()]))
      const fresh = { ...turn, counts: SpreadCounts.ofTasks(siblingsOf(group)) }
      return { trial, all: placeAll(this.#requests(waiter, fresh), [...trial.values()]) }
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
    this.#candidates = this.#candidates.map((each) => trial.get(each) ?? each)
    this.#pools.clear()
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
    const request = this.#request(waiter, pendingTask, this.#turnOf(waiter))
    for (const candidate of this.held()) {
      if (candidate.placementFailure(request) !== undefined) continue
      this.lent.set(candidate.offer, waiter.role)
      hold.lendMs = nowMs + LEND_MS
    }
  }

  #turnOf(waiter: Waiter): Turn {
    const known = this.#turns.get(waiter)
    if (known !== undefined) return known
    const { group, role, wait, isLasting } = waiter
    const { failingHosts } = this.#state
    const turn = this.#newTurn(group)
    const barred = isLasting ? undefined : failingHosts.barred(role, group.members)
    if (barred?.size && this.#fitsWithout(waiter, barred)) {
      turn.barred = barred
      wait.avoidsHost = true
      failingHosts.avoided(role, barred)
    }
    this.#turns.set(waiter, turn)
    return turn
  }

  #newTurn(group: TaskGroup): Turn {
    return {
      constraints: new Constraints(group.place, this.#state.master.region),
      counts: SpreadCounts.ofTasks(siblingsOf(group)),
      placed: 0,
      passed: 0,
      hasOthers: new Map(),
    }
  }

  *#requests(waiter: Waiter, turn: Turn): Iterable<PlacementRequest> {
    for (const pendingTask of waiter.group.pending) yield this.#request(waiter, pendingTask, turn)
  }

  #request(
    { group, workload }: Waiter,
    pendingTask: PendingTask,
    { constraints, counts, barred }: Turn,
  ): PlacementRequest {
    const { cx } = this.#state
    const template = group.template(pendingTask.version)
    const tie = tieOf(this.#state.data, group, pendingTask)
    const claimed = barredAgents(this.#state.data, group.record, template)
    const barring = (offer: RemainingOffer['offer']) =>
      barred?.has(offer.agent_id.value) ? 'fails every task' : claimed?.(offer)
    return {
      template,
      features: featuresOf(template),
      constraints,
      counts,
      barred: barred ? barring : claimed,
      binding: bindingFor(group, pendingTask),
      agentId:
        tie === undefined ? pendingTask.agentId : this.#firstHosts.known(group, tie)?.agent_id,
      ...(tie && { storage: storageNeeds(this.#state.data, group.name, template) }),
      random: cx.random.next(),
      isRouted: this.#state.isRouted,
      isSpare: workload.rank === 0,
      owner: group.owner,
      newBindingId:
        ownStorage(template) === undefined
          ? ''
          : `${idPrefixOf(group.name)}-${pendingTask.index}-${cx.newId().slice(0, 8)}`,
    }
  }

  #usableFor(waiter: Waiter, pendingTask = waiter.group.pending[0]): OfferPool {
    const state = this.#state
    if (state.hold !== this.#poolsHold) this.#pools.clear()
    this.#poolsHold = state.hold
    const { rank } = waiter.workload
    const isBarred = barrierFor(state, waiter)
    waiter.wait.isBehind = isBarred !== undefined
    const roles = this.#rolesFor(waiter.group, pendingTask)
    const isGlobal = pendingTask?.agentId !== undefined
    const key = [rank, isGlobal, isBarred && topRoleOf(waiter.role), ...roles].join(' ')
    const known = this.#pools.get(key)
    if (known !== undefined) return known
    const team = teamOf(state.rules.known, waiter.role)
    const pool = new OfferPool(this.#offersFor(pendingTask), ({ offer }) => {
      const agentId = offer.agent_id.value
      // A higher class has preempted tasks there, and may not have launched yet.
      const taker = state.preemptedAgents.get(agentId)
      const isTaken = taker !== undefined && taker.rank > rank && taker.team === team
      return roles.includes(this.#roleOf(offer)) && !isTaken && isBarred?.(agentId) !== true
    })
    this.#pools.set(key, pool)
    return pool
  }

  #offersFor(pendingTask: PendingTask | undefined): readonly RemainingOffer[] {
    const isGlobal = pendingTask?.agentId !== undefined
    return isGlobal ? [...this.#candidates, ...this.#vacated] : this.#candidates
  }

  #roleOf({ allocation_info }: RemainingOffer['offer']): string {
    return allocation_info?.role ?? this.#state.roles.main
  }

  /** The roles whose offers a task may use. */
  #rolesFor(group: TaskGroup, pendingTask: PendingTask | undefined): string[] {
    const { main, storage } = rolesOfName(this.#state.roles, group.name)
    const template = group.template(pendingTask?.version ?? 0)
    if (usesStorage(template)) return [storage]
    // The role of its resources decides which secrets a task gets.
    return tasksOf(template).some(({ secrets }) => secrets !== undefined) ? [main] : [main, storage]
  }
}

/** Tasks of one kind fit the same offers. */
function kindOf({ record, name, place }: TaskGroup, request: PlacementRequest): string {
  const isOwn = usesStorage(request.template) || Object.keys(place.max_per).length > 0
  return isOwn || request.barred ? `${record} ${name}` : JSON.stringify([shapeOf(request), place])
}

/** The queue. The group that holds resources stays at its head, whatever the shares do meanwhile. */
export function inOrder(
  { hold }: PlacementState,
  shares: Shares | undefined,
  waiters: Waiter[],
): Waiter[] {
  shares?.sort(waiters)
  if (hold === undefined) return waiters
  const tier = (each: Waiter) =>
    each.wait === hold.waiter.wait ? 1 : outranks(each, hold.waiter) ? 0 : 2
  return waiters.sort((a, b) => tier(a) - tier(b))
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

/** An unreachable task may have written data, even if nobody has heard that it runs. */
function bindingFor(
  { members }: TaskGroup,
  { binding, index }: PendingTask,
): VolumeBinding | undefined {
  if (binding === undefined || binding.used) return binding
  return { ...binding, used: members.some((task) => task.index === index) }
}
