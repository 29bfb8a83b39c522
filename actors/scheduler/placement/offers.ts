/** Answers the offers: finds a place for each wanted task, and declines what nobody holds. */

import type { Offer } from '../../../protocol/v1/index.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import { resources } from '../../../src/resources/index.ts'
import {
  type Amounts,
  addAmounts,
  excessOf,
  noAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import { nextTemplateOf } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { Assignment } from './assign.ts'
import { RemainingOffer } from './fit.ts'
import { FORECAST_MS, reviewHold, wantsHold } from './hold.ts'
import { portsToLeave } from './host-ports.ts'
import { Launcher } from './launch/launcher.ts'
import type { Launch } from './launch/placed.ts'
import { Pools } from './pools.ts'
import { getsStorage, isLimited, lacksPlaces, patienceOf, refreshPlaces } from './spread.ts'
import type { PlacementState, Waiter } from './state.ts'
import { FRESH_MS, OUTDATED_MS } from './survey.ts'
import { avoidsHosts } from './turn.ts'

const REFUSE_SECONDS = 5
/** Long enough for the allocator to offer it to another role. */
const LEND_SECONDS = 1
const QUICK_AGENTS_MAX = 100
/** With this many offers that fit, and one for each instance, a service has enough choice, and a survey would take long. */
const AMPLE_OFFERS = 100
const RECENT_MS = 1000

/** Launches what fits, and declines the offers that nobody holds. Returns when to call it again, ms. */
export function launchAll(
  state: PlacementState,
  waiters: readonly Waiter[],
  nowMs: number,
): number {
  const { cx, driver, offers, preemptedAgents } = state
  if (awaitsSurvey(state, waiters)) return Number.POSITIVE_INFINITY
  for (const [agent, { untilMs }] of preemptedAgents)
    if (untilMs <= cx.monotonic()) preemptedAgents.delete(agent)
  reviewHold(state, waiters)
  reviveAfterEnds(state, waiters)
  if (offers.size === 0) return state.hold === undefined ? Number.POSITIVE_INFINITY : FORECAST_MS

  const parts = joinOffers(offers.values())
  const toLeave = portsToLeave(state)
  const all = [...parts.keys()].map((offer) => new RemainingOffer(offer, toLeave))
  const pools = new Pools(state, all, nowMs)
  const assignment = new Assignment(state, pools)
  assignment.assign(waiters)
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
  for (const [offer, own] of groupBy(admitted, ({ placed }) => placed.offer)) {
    const role = offer.allocation_info?.role ?? ''
    launcher.launch(take(offer), own, () => {
      if (assignment.yielded.has(role)) reviveSoon(state, role)
    })
  }
  for (const [offer, role] of assignment.lent) {
    driver.decline(take(offer), { refuse_seconds: LEND_SECONDS })
    reviveSoon(state, role)
  }
  for (const offer of assignment.deferred) {
    driver.decline(take(offer), { refuse_seconds: 0 })
    reviveSoon(state, offer.allocation_info?.role ?? '')
  }
  for (const [{ group }, patienceMs] of assignment.spreading) {
    // It declines the worse offers below, and needs them back if no better one comes.
    cx.after(`spread ${group.name}`, patienceMs, () => {
      const { main, storage } = rolesOfName(state.roles, group.name)
      if (state.waits.has(group.name)) for (const role of [main, storage]) reviveSoon(state, role)
    })
  }
  if (assignment.isIncomplete) return 0
  const held = new Set(pools.held().map(({ offer }) => offer))
  const others = [...parts.keys()].filter((offer) => !held.has(offer))
  driver.decline(others.flatMap(take), { refuse_seconds: REFUSE_SECONDS })
  return state.hold === undefined ? Number.POSITIVE_INFINITY : FORECAST_MS
}

/** Meanwhile small tasks would pass a gang. The master's answer causes an evaluation. */
function awaitsSurvey(state: PlacementState, waiters: readonly Waiter[]): boolean {
  const { cx, offers, surveyor } = state
  const isContended = waiters.some(
    (each) => each.role !== waiters[0]?.role || wantsHold(each, cx.monotonic()),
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
  // An agent that has just joined may be the best place, and a limit keeps it out of the offers.
  const isStrict = spreading.some(({ group, role }) => getsStorage(group) || isLimited(state, role))
  const freshMs = isStrict ? RECENT_MS : FRESH_MS
  surveyor.keepFresh(freshMs)
  if (!surveyor.isFresh(spreads ? freshMs : OUTDATED_MS)) return true
  if (surveyor.last !== undefined) for (const each of uncounted) refreshPlaces(each, surveyor.last)
  return false
}

/** Counts the agents whose offers are large enough for the next task of a group, up to `most`. */
function fittingCounter(offers: Iterable<Offer>): (waiter: Waiter, most: number) => number {
  let sizes: Amounts[] | undefined
  return ({ group }, most) => {
    sizes ??= [...groupBy(offers, ({ agent_id }) => agent_id.value).values()].map((own) => {
      const sum = noAmounts()
      for (const { name, scalar } of own.flatMap((each) => each.resources ?? []))
        addAmounts(sum, { [name]: scalar?.value })
      return sum
    })
    const needed = launchAmounts(nextTemplateOf(group))
    let count = 0
    for (const size of sizes) if (excessOf(needed, size) === undefined && ++count === most) break
    return count
  }
}

function lacksHost({ data: { colocations } }: PlacementState, { group }: Waiter): boolean {
  const colocation = colocations.get(group.record)
  return colocation !== undefined && colocation.host === undefined
}

/**
 * Otherwise the place of a short task stays empty for the rest of the allocator's interval. That slows an array,
 * and costs a role a part of its share.
 */
function reviveAfterEnds(state: PlacementState, waiters: readonly Waiter[]): void {
  const isContended = waiters.some(({ role }) => role !== waiters[0]?.role)
  for (const { group, role, wait } of waiters) {
    const isUrgent = isContended || group.run !== undefined
    // Each revival offers what is left on all agents again.
    if (isUrgent && group.members.length < wait.running && state.agents.size <= QUICK_AGENTS_MAX)
      reviveSoon(state, role)
    wait.running = group.members.length
  }
}

/** Makes the allocator decide now, and not at the end of its interval. */
function reviveSoon({ cx, driver, isRevived }: PlacementState, role: string): void {
  cx.after(`revive ${role}`, 0, () => {
    if (isRevived.get(role) === true) driver.revive([role])
  })
}

/** One offer for each agent and role, and the offers that it consists of. */
function joinOffers(offers: Iterable<Offer>): Map<Offer, readonly Offer[]> {
  const byPlace = groupBy(offers, (each) => `${each.allocation_info?.role} ${each.agent_id.value}`)
  return new Map(
    [...byPlace.values()].map((parts) => {
      const last = parts.at(-1) as Offer
      if (parts.length === 1) return [last, parts]
      const all = resources(parts.flatMap((part) => part.resources ?? []))
      return [{ ...last, resources: [...all] }, parts]
    }),
  )
}
