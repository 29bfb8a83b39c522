/**
 * Decides which waiting tasks get the current offers. A task uses only offers for its own role, so
 * the masters' allocator divides the cluster between roles, and order.ts divides a role's part.
 *
 * An offer is all that is free on an agent. While several roles wait, a role therefore takes only a
 * little of each offer, and the allocator decides again who gets the rest. The allocator counts
 * whole offers as used, which can make it skip the role with the smallest share. So such an offer
 * goes back, too, without a filter. If the allocator insists, it knows better.
 */

import { idPrefixOf } from '../../../protocol/work-names.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import { rolesOfName } from '../roles.ts'
import type { VolumeBinding } from '../services/storage.ts'
import type { SchedulerState } from '../state.ts'
import { Constraints, SpreadCounts } from './constraints.ts'
import { type Placement, place, type RemainingOffer } from './fit.ts'
import type { PendingTask, TaskGroup } from './groups.ts'
import { barrierFor, considerHold, isHoldUnfair, notePassing, outranks } from './hold.ts'
import { levelsOf, Shares } from './order.ts'
import { patienceOf, UnofferedAgents } from './spread.ts'
import type { Waiter } from './waiting.ts'

export interface Launch {
  readonly group: TaskGroup
  readonly pendingTask: PendingTask
  readonly placed: Placement
  /** For a task of a gang: variables with the addresses of all of its tasks. */
  readonly peers?: Readonly<Record<string, string>>
}

/** While roles compete, a group grows by at most this fraction at once, or by a task per offer. */
const GROWTH = 1 / 32
const DEFERRALS_MAX = 2
/** Pause between two times that the holder returns offers for another role. */
const LEND_MS = 5000

/** A group's progress in one assignment. */
interface Turn {
  readonly constraints: Constraints
  readonly counts: SpreadCounts
  /** Number of its placed tasks. */
  placed: number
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
  /** A group has more tasks than it has shown so far, and they may fit. */
  isIncomplete = false
  readonly #state: SchedulerState
  readonly #unoffered: UnofferedAgents
  #candidates: readonly RemainingOffer[]
  /** Of agents whose maintenance is near. Only global services go there. */
  readonly #vacated: readonly RemainingOffer[]
  readonly #turns = new Map<Waiter, Turn>()
  /** Groups that found no place, in the order of the queue. */
  readonly #unplaced: Waiter[] = []
  /** Groups that want more than they got. */
  readonly #wanting: Waiter[] = []
  #isContended = false

  constructor(
    state: SchedulerState,
    candidates: readonly RemainingOffer[],
    vacated: readonly RemainingOffer[] = [],
  ) {
    this.#state = state
    this.#vacated = vacated
    this.#unoffered = new UnofferedAgents(state)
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
      const { group, workload, role, isService, wait } = waiter
      // A job takes one task at a time, since each changes its share.
      const most = isService || line.length === 0 ? group.pending.length : 1
      const before = this.#turns.get(waiter)?.placed ?? 0
      const { launches, mayGoOn } = group.together
        ? this.#placeGang(waiter)
        : group.pending[0]?.agentId !== undefined
          ? this.#placeOnHosts(waiter)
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
      if (launches.length > 0 && !isService) line = inOrder(state, shares, line.reverse()).reverse()
    }
    notePassing(state, served, this.#unplaced)
    if (served.size > 0) for (const { wait } of waiters) wait.deferrals = 0
  }

  /** The offers that the first group in the queue keeps. */
  held(): RemainingOffer[] {
    const { hold } = this.#state
    if (hold === undefined) return []
    return this.#ofRole(hold.waiter.group).filter(({ offer }) =>
      hold.forecast.agents.has(offer.agent_id.value),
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
    let usable = this.#usableFor(waiter)
    const perOffer = this.#isContended
      ? Math.max(1, Math.floor((group.members.length * GROWTH) / usable.length))
      : Number.POSITIVE_INFINITY
    const nowMs = this.#state.cx.monotonic()
    if (usable.length > 0) waiter.wait.offeredMs ??= nowMs
    const patienceMs = patienceOf(waiter, nowMs)
    for (const pendingTask of group.pending.slice(turn.placed, turn.placed + most)) {
      // The versions of a service may need different roles.
      if (waiter.isService) usable = this.#usableFor(waiter, pendingTask)
      const open = this.#isContended
        ? usable.filter((each) => each.tasks < perOffer && !isWanted(each))
        : usable
      const request = this.#request(waiter, pendingTask, turn)
      if (patienceMs > 0 && this.#unoffered.haveBetter(request, open)) {
        this.spreading.set(waiter, patienceMs)
        // What it has declined earlier may be the best place now.
        for (const { placed } of launches)
          this.yielded.add(placed.offer.allocation_info?.role ?? '')
        return { launches, mayGoOn: false }
      }
      const placed = place(request, open)
      if (placed instanceof Map) {
        const left = this.#isContended
          ? usable.filter((each) => each.placementFailure(request) === undefined)
          : []
        if (left.length === 0) this.#failed(waiter, placed, turn.placed === 0)
        else this.#yield(waiter, left)
        return { launches, mayGoOn: false }
      }
      this.#state.placementFailures.delete(group.name)
      launches.push({ group, pendingTask, placed: placed as Placement })
      turn.placed++
    }
    return { launches, mayGoOn: true }
  }

  /** For a global service. Each task has its own agent, so none waits for another. */
  #placeOnHosts(waiter: Waiter) {
    const { group } = waiter
    const turn = this.#turnOf(waiter)
    const offers = new Map<string | undefined, RemainingOffer[]>()
    for (const each of this.#usableFor(waiter)) {
      const id = each.offer.agent_id.value
      offers.set(id, [...(offers.get(id) ?? []), each])
    }
    const launches: Launch[] = []
    const reasons = new Map<string, string>()
    for (const pendingTask of group.pending) {
      const request = this.#request(waiter, pendingTask, turn)
      const placed = place(request, offers.get(pendingTask.agentId) ?? [])
      if (placed instanceof Map) for (const [host, why] of placed) reasons.set(host, why)
      else launches.push({ group, pendingTask, placed: placed as Placement })
    }
    if (launches.length > 0) this.#state.placementFailures.delete(group.name)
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
    const trial = new Map(this.#usableFor(waiter).map((each) => [each, each.copy()]))
    const candidates = [...trial.values()]
    const launches: Launch[] = []
    for (const pendingTask of group.pending) {
      const placed = place(this.#request(waiter, pendingTask, turn), candidates)
      if (placed instanceof Map) {
        this.#failed(waiter, placed, true)
        return { launches: [], mayGoOn: false }
      }
      launches.push({ group, pendingTask, placed: placed as Placement })
    }
    this.#state.placementFailures.delete(group.name)
    this.#candidates = this.#candidates.map((each) => trial.get(each) ?? each)
    const peers = peersOf(launches)
    return { launches: launches.map((launch) => ({ ...launch, peers })), mayGoOn: false }
  }

  #failed(waiter: Waiter, reasons: ReadonlyMap<string, string>, gotNothing: boolean): void {
    const state = this.#state
    if (reasons.size > 0) state.placementFailures.set(waiter.group.name, reasons)
    if (!gotNothing) return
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
    const { place, members } = waiter.group
    const turn = this.#turns.get(waiter) ?? {
      constraints: new Constraints(place, this.#state.region),
      counts: SpreadCounts.ofTasks(members),
      placed: 0,
    }
    this.#turns.set(waiter, turn)
    return turn
  }

  #request({ group, workload }: Waiter, pendingTask: PendingTask, { constraints, counts }: Turn) {
    const { cx } = this.#state
    const template = group.template(pendingTask.version)
    return {
      template,
      constraints,
      counts,
      binding: bindingFor(group, pendingTask),
      agentId: pendingTask.agentId,
      random: cx.random.next(),
      isSpare: workload.rank === 0,
      owner: group.owner,
      newBindingId:
        template.storage === undefined
          ? ''
          : `${idPrefixOf(group.name)}-${pendingTask.index}-${cx.newId().slice(0, 8)}`,
    }
  }

  #usableFor(waiter: Waiter, pendingTask?: PendingTask): RemainingOffer[] {
    const state = this.#state
    const { rank } = waiter.workload
    const isBarred = barrierFor(state, waiter)
    waiter.wait.isBehind = isBarred !== undefined
    return this.#ofRole(waiter.group, pendingTask).filter(({ offer: { agent_id } }) => {
      // A higher class has preempted tasks there, and may not have launched yet.
      const isTaken = (state.preemptedAgents.get(agent_id.value)?.rank ?? rank) > rank
      return !isTaken && isBarred?.(agent_id.value) !== true
    })
  }

  #ofRole(group: TaskGroup, pendingTask = group.pending[0]): RemainingOffer[] {
    const { roles } = this.#state
    const { main, storage } = rolesOfName(roles, group.name)
    const template = group.template(pendingTask?.version ?? 0)
    // The role of its resources decides which secrets a task gets.
    const usable =
      template.storage !== undefined
        ? [storage]
        : tasksOf(template).some(({ secrets }) => secrets !== undefined)
          ? [main]
          : [main, storage]
    const isGlobal = pendingTask?.agentId !== undefined
    return (isGlobal ? [...this.#candidates, ...this.#vacated] : this.#candidates).filter(
      ({ offer }) => usable.includes(offer.allocation_info?.role ?? roles.main),
    )
  }
}

/** The queue. The group that holds resources stays at its head, whatever the shares do meanwhile. */
export function inOrder(
  { hold }: SchedulerState,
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
