/**
 * Asks the queue for a decision, and carries that decision out: launches the placed tasks, ends the
 * victims, declines the other offers, and asks the master for the claimed room.
 *
 * Example: agent a is offered to the role `lab`, but a task of `eng` is first in the queue and
 * claims a. The scheduler declines the offer and revives `eng`. The next offer of a launches the
 * task.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import { resources } from '../../../src/resources/index.ts'
import { type Amounts, amountsIn, excessOf, totalOf } from '../../../src/workloads/fit/amounts.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import { nextTemplateOf } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { saveWorkload } from '../core/state.ts'
import { FRESH_MS, OUTDATED_MS } from '../core/survey.ts'
import { Assignment } from './assign.ts'
import { decisionInputOf } from './decision-input.ts'
import { RemainingOffer } from './fit.ts'
import { avoidsHosts } from './group-progress.ts'
import { portsToLeave } from './host-ports.ts'
import { Launcher } from './launch/launcher.ts'
import type { Launch } from './launch/placed.ts'
import { Pools } from './pools.ts'
import { hostOf } from './queue/capacity.ts'
import { CLAIM_MS, OVERDUE_MS } from './queue/claims.ts'
import { decide } from './queue/decision.ts'
import {
  type Claim,
  type Decision,
  type DecisionInput,
  NO_DECISION,
  type QueueEntry,
} from './queue/model.ts'
import { preemptorsAmong } from './queue/preemptions.ts'
import { levelsOf } from './queue/shares.ts'
import { getsStorage, isLimited, lacksPlaces, patienceOf, refreshPlaces } from './spread.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

/** The master does not repeat a declined offer for this long, unless the role is revived. */
const REFUSE_SECONDS = 5
/**
 * The same in a large cluster for an offer without cpus or memory, on which no task can start. A role
 * at its limit gets one from every agent. A refusal does not hold back an offer that has more.
 */
const REFUSE_USELESS_SECONDS = 45
/**
 * A revival makes the master offer the free room of all agents again. So the revivals that only
 * save time are made only in clusters of up to this many agents.
 */
const QUICK_AGENTS_MAX = 100
/**
 * The pause between two revivals for the claims of one role. `ASK_MS` is the usual pause.
 * `QUICK_ASK_MS` applies when claimed room has just gone back to the master.
 */
const ASK_MS = 1000
const QUICK_ASK_MS = 20
/** Without offers nothing can start, so all events within this time share one decision. */
const IDLE_DECISION_MS = 100
/**
 * A service with this many fitting offers, and at least one for each waiting instance, has enough
 * choice. It then needs no survey, which would take long in so large a cluster.
 */
const AMPLE_OFFERS = 100
/** The greatest age of a survey when a wrong choice of agent is likely, or cannot be undone. */
const RECENT_MS = 1000

/**
 * Launches what fits, and declines all other offers, except those that a gang holds for its claim.
 * Returns the time until this must be called again, ms.
 */
export function launchAll(
  state: PlacementState,
  waiters: readonly Waiter[],
  nowMs: number,
): number {
  const { cx, driver, offers, promisedAgents } = state
  if (awaitsSurvey(state, waiters)) return Number.POSITIVE_INFINITY
  for (const [agent, { untilMs }] of promisedAgents)
    if (untilMs <= cx.monotonic()) promisedAgents.delete(agent)
  reviveAfterEnds(state, waiters)
  if (offers.size === 0) {
    if (waiters.length === 0) state.decision = NO_DECISION
    if (waiters.length === 0) return Number.POSITIVE_INFINITY
    const pauseMs = state.decidedMs + IDLE_DECISION_MS - cx.monotonic()
    if (pauseMs > 0) return pauseMs
  }

  const parts = joinOffers(offers.values())
  const input = decisionInputOf(state, waiters, [...parts.keys()], nowMs)
  const toLeave = portsToLeave(state)
  const hasGpus = ({ agent_id }: Offer) => input.capacity?.byId.get(agent_id.value)?.hasGpus
  const all = [...parts.keys()].map((offer) => new RemainingOffer(offer, toLeave, hasGpus(offer)))
  const assignment = new Assignment(state, new Pools(state, all, nowMs))
  const decision = decide(input, assignment)
  state.decision = decision
  state.decidedMs = cx.monotonic()
  noteLaunches(state, waiters, assignment.launches)
  storeReservations(input, decision)
  endVictims(state, waiters, decision)

  const take = (offer: Offer) => {
    const own = parts.get(offer) ?? []
    parts.delete(offer)
    for (const { id } of own) offers.delete(id.value)
    return own
  }
  const launcher = new Launcher(state, nowMs)
  const admitted = state.hooks.reduce<readonly Launch[]>(
    (all, hook) => hook.select?.(all) ?? all,
    assignment.launches,
  )
  for (const [offer, own] of Map.groupBy(admitted, ({ placed }) => placed.offer)) {
    const role = offer.allocation_info?.role ?? ''
    launcher.launch(take(offer), own, () => {
      if (assignment.revived.has(role)) reviveSoon(state, role)
      // The books do not include the resources that this launch reserves for volumes, so the survey
      // must be repeated.
      if (own.some(({ placed }) => placed.binding ?? placed.storage)) state.surveyor.expire()
      askForClaims(state, (_, agentId) => agentId === offer.agent_id.value)
    })
  }
  for (const [{ group }, patienceMs] of assignment.spreading) {
    // A service that waits for a better agent declines the worse offers below. The service needs
    // those offers back if no better one has come when its wait ends.
    cx.after(`spread ${group.name}`, patienceMs, () => {
      const { main, storage } = rolesOfName(state.roles, group.name)
      if (state.waits.has(group.name)) for (const role of [main, storage]) reviveSoon(state, role)
    })
  }
  if (decision.isIncomplete) {
    // Another decision follows at once. Waiters that choose a host for a colocation begin their
    // wait for offers again, because these launches have taken offers that must come back first.
    for (const { wait } of waiters) delete wait.offeredMs
    return 0
  }
  const others = [...parts.keys()].filter((offer) => !isCollected(decision, offer))
  for (const [refuse_seconds, own] of Map.groupBy(others, (offer) => refusalOf(state, offer)))
    driver.decline(own.flatMap(take), { refuse_seconds })
  const declined = Map.groupBy(
    decision.claims.length > 0 ? others : [],
    ({ agent_id }) => agent_id.value,
  )
  askForClaims(state, (role, agentId) =>
    (declined.get(agentId) ?? []).some(({ allocation_info }) => allocation_info?.role !== role),
  )
  const isNew = ({ sinceMs }: Claim) => cx.monotonic() - sinceMs < OVERDUE_MS
  if (decision.claims.some(isNew)) return OVERDUE_MS
  const searchMs = Math.max(IDLE_DECISION_MS, decision.searchMs - cx.monotonic())
  return decision.claims.length > 0 ? Math.min(ASK_MS, searchMs) : searchMs
}

/** The plans of their workloads kill the victims, once their records say for whom they end. */
function endVictims(
  state: PlacementState,
  waiters: readonly Waiter[],
  { victims }: Decision,
): void {
  for (const { workload, task, preemptor } of victims) {
    const { name } = preemptor.workload.document
    state.cx.log('info', `${task.task_id} ends for ${name}, which is of a higher class`)
    task.outranked_by = name
    workload.giveWay(task, state.cx.now())
  }
  for (const workload of new Set(victims.map((each) => each.workload)))
    saveWorkload(state, workload)
  // Only a decision with a survey can preempt.
  const unserved = waiters.filter(({ wait }) => wait.servedMs !== state.decidedMs)
  if (preemptorsAmong(unserved, state.books).length > 0) state.surveyor.keepFresh()
}

/** Gives the served roles and jobs a time stamp, so that among equal shares another goes first next time. */
function noteLaunches(
  state: PlacementState,
  waiters: readonly Waiter[],
  launches: readonly Launch[],
) {
  const served = new Set(launches.map(({ group }) => group))
  const nowMs = state.decidedMs
  for (const { group, role, wait } of served.size > 0 ? waiters : []) {
    if (!served.has(group)) continue
    wait.servedMs = nowMs
    for (const level of levelsOf(role)) state.servedMs.set(level, nowMs)
  }
}

/** For how many seconds to decline an offer. */
function refusalOf({ agents }: PlacementState, { resources = [] }: Offer): number {
  const isUseful = ['cpus', 'mem'].every((needed) => resources.some(({ name }) => name === needed))
  return isUseful || agents.size <= QUICK_AGENTS_MAX ? REFUSE_SECONDS : REFUSE_USELESS_SECONDS
}

/**
 * Whether a gang holds this offer. A gang needs all its offers at the same moment, so it holds
 * those of its role on the agents that it claims.
 */
function isCollected({ claims }: Decision, { agent_id, allocation_info }: Offer): boolean {
  return claims.some(
    ({ want: { waiter, role }, places }) =>
      waiter.group.together && role === allocation_info?.role && places.has(agent_id.value),
  )
}

/**
 * Revives the roles that claim room, because such a role may have declined that room earlier. A
 * role is revived once a second, or after 20 ms in a small cluster if claimed room has just gone
 * back to the master.
 * @param isReturned whether room on the agent has just gone back to the master without the role
 *   having seen that room
 */
function askForClaims(
  state: PlacementState,
  isReturned: (role: string, agentId: string) => boolean,
): void {
  const { cx, askedMs, decision, agents, surveyor } = state
  const nowMs = cx.monotonic()
  const byRole = Map.groupBy(decision.claims, ({ want }) => want.role)
  for (const [role, atMs] of askedMs) if (nowMs - atMs >= ASK_MS) askedMs.delete(role)
  for (const [role, claims] of byRole) {
    const atMs = askedMs.get(role)
    const isAnswered = claims.some(({ places }) =>
      [...places.keys()].some((id) => isReturned(role, id)),
    )
    if (atMs !== undefined && !(isAnswered && agents.size <= QUICK_AGENTS_MAX)) continue
    const pauseMs = atMs === undefined ? 0 : Math.max(0, atMs + QUICK_ASK_MS - nowMs)
    cx.after(`claim ${role}`, pauseMs, () => {
      askedMs.set(role, cx.monotonic())
      reviveSoon(state, role)
    })
  }
  // A claim without an offer after 1 s may rest on old figures. A new survey can show that before
  // the claim lapses at 3 s.
  if (decision.claims.some(({ sinceMs }) => nowMs - sinceMs >= ASK_MS)) surveyor.keepFresh(CLAIM_MS)
}

/**
 * Whether the decision must wait for a survey. The end of the survey causes the next evaluation. A
 * survey is needed in these cases:
 * - Waiters compete: their roles differ, services and jobs both wait, a gang waits, a crashed
 *   instance is about to restart, a waiter has been passed, or a task without GPUs could get a host
 *   with GPUs. Without a survey nobody could claim or reserve.
 * - A service or a colocation has few fitting offers, and may find a better agent among the others.
 * - A job avoids hosts where tasks have failed.
 * - The running instances of a service lack attributes that its rules count.
 *
 * A survey of up to 60 s will do, but a choice of agents needs one of up to 10 s. So in a cluster
 * without GPUs, a single plain array needs no survey after the scheduler's first one.
 */
function awaitsSurvey(state: PlacementState, waiters: readonly Waiter[]): boolean {
  const { cx, offers, surveyor, decision } = state
  const [first] = waiters
  const isContended = waiters.some(
    ({ role, isLasting, group, wait }) =>
      role !== first?.role ||
      isLasting !== first.isLasting ||
      group.together ||
      state.restarts.length > 0 ||
      group.reserved?.() !== undefined ||
      decision.entries.get(wait)?.passedMs !== undefined ||
      (mayHaveGpus(state) && !nextTemplateOf(group).gpus),
  )
  const fitting = fittingCounter(offers.values())
  const spreading = waiters.filter((each) => {
    if (offers.size === 0) return false
    if (patienceOf(each, cx.monotonic()) === 0 && !lacksHost(state, each)) return false
    const ample = Math.max(AMPLE_OFFERS, each.group.pending.length)
    const count = fitting(each, ample)
    return count > 0 && count < ample
  })
  const spreads = spreading.length > 0
  const uncounted = offers.size > 0 ? waiters.filter(lacksPlaces) : []
  const avoids = offers.size > 0 && waiters.some((each) => avoidsHosts(state, each))
  if (!isContended && !spreads && !avoids && uncounted.length === 0) return false
  // An agent that has just joined may be the best place, but a role's limit can keep that agent out
  // of the offers. And storage makes the choice final. In these cases the survey must be at most
  // 1 s old.
  const isStrict = spreading.some(({ group, role }) => getsStorage(group) || isLimited(state, role))
  const freshMs = isStrict || hasNewAgent(state) ? RECENT_MS : FRESH_MS
  surveyor.keepFresh(freshMs)
  if (!surveyor.isFresh(spreads ? freshMs : OUTDATED_MS)) return true
  for (const each of uncounted) refreshPlaces(state, each)
  return false
}

/** Offers show no GPUs while all of them are in use, so only a survey can say that there are none. */
function mayHaveGpus({ knowsGpus, surveyor: { last } }: PlacementState): boolean {
  return knowsGpus || last === undefined || last.total.gpus > 0
}

/** Whether an agent has made an offer that the last survey does not know. */
function hasNewAgent(state: PlacementState): boolean {
  const isNew = ({ agent_id }: Offer) => hostOf(state, agent_id.value) === undefined
  return state.surveyor.last !== undefined && state.offers.values().some(isNew)
}

/**
 * Returns a function that counts the agents whose offers are large enough for a waiter's next task,
 * up to `most`. The offers are summed once, on the first call.
 */
function fittingCounter(offers: Iterable<Offer>): (waiter: Waiter, most: number) => number {
  let sizes: Amounts[] | undefined
  return ({ group }, most) => {
    sizes ??= Map.groupBy(offers, ({ agent_id }) => agent_id.value)
      .values()
      .map((own) => totalOf(own.map(({ resources = [] }) => amountsIn(resources, true))))
      .toArray()
    const needed = launchAmounts(nextTemplateOf(group))
    let count = 0
    for (const size of sizes) if (excessOf(needed, size) === undefined && ++count === most) break
    return count
  }
}

/**
 * Whether the waiter is in a *colocation*, a set of workloads that must share a host, and that host
 * is not chosen yet.
 */
function lacksHost({ data: { colocations } }: PlacementState, { group }: Waiter): boolean {
  const colocation = colocations.get(group.record)
  return colocation !== undefined && colocation.host === undefined
}

/**
 * Revives the role of a waiter that has fewer tasks than at the last call, if the waiter is a job
 * or if several roles wait.
 *
 * Otherwise the room of an ended task stays empty until the allocator's next run. With a run every
 * second, an array of tasks that take 0.5 s would idle half of the time, and its role would get
 * less than its share.
 */
function reviveAfterEnds(state: PlacementState, waiters: readonly Waiter[]): void {
  const isContended = waiters.some(({ role }) => role !== waiters[0]?.role)
  for (const { group, role, wait } of waiters) {
    const isUrgent = isContended || group.run !== undefined
    if (isUrgent && group.members.length < wait.running && state.agents.size <= QUICK_AGENTS_MAX)
      reviveSoon(state, role)
    wait.running = group.members.length
  }
}

/**
 * Revives the role, so that the allocator decides now and not at the end of its interval. Several
 * calls in one evaluation cause one revival. A role that wants no offers is not revived.
 */
function reviveSoon({ cx, driver, isRevived }: PlacementState, role: string): void {
  cx.after(`revive ${role}`, 0, () => {
    if (isRevived.get(role) === true) driver.revive([role])
  })
}

/**
 * Joins the offers for each agent and role, so that offers of 2 and of 3 cpus can run a task of 5.
 * The result maps each joined offer to the offers that it consists of.
 */
function joinOffers(offers: Iterable<Offer>): Map<Offer, readonly Offer[]> {
  const byPlace = Map.groupBy(
    offers,
    (each) => `${each.allocation_info?.role} ${each.agent_id.value}`,
  )
  return new Map(
    [...byPlace.values()].map((parts) => {
      const last = parts.at(-1) as Offer
      if (parts.length === 1) return [last, parts]
      const all = resources(parts.flatMap((part) => part.resources ?? []))
      return [{ ...last, resources: [...all] }, parts]
    }),
  )
}

/** Without this, a new scheduler would give the room that a job has reserved to the next one that fits. */
function storeReservations({ waiters, nowMs, monotonicMs }: DecisionInput, { entries }: Decision) {
  for (const { group, wait } of waiters) {
    const { reserving, sinceMs, inheritedMs } = entries.get(wait) as QueueEntry
    const began_ms = inheritedMs ?? Math.round(nowMs - (monotonicMs - sinceMs))
    group.storeReserved?.(reserving && { began_ms, awaits: reserving.awaits })
  }
}
