/**
 * The entry points of placement: `place` runs its steps once in each evaluation, and the other
 * exports apply events to its state.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import type { TaskGroup } from '../core/groups.ts'
import { roleOfTask, rolesOfName } from '../core/roles.ts'
import { type Core, maintenanceMs } from '../core/state.ts'
import { deletePlan } from '../core/tables.ts'
import { nextDemandMs, stateDemand } from './demand.ts'
import { admitDrivers } from './driver-admission.ts'
import { HELD_OFFERS } from './explain/held-offers.ts'
import { Inquiry } from './explain/inquiry.ts'
import { KEPT_ROOMS } from './explain/kept-rooms.ts'
import { FailingHosts } from './failing-hosts.ts'
import { checkFeasibility } from './feasibility.ts'
import { offersGpus } from './fit.ts'
import { launchAll } from './offers.ts'
import { NO_DECISION } from './queue/model.ts'
import { expireRestarts } from './restarts.ts'
import { nextSpreadingMs } from './spread.ts'
import type { PlacementState } from './state.ts'
import { waitersOf } from './waiters.ts'

/**
 * After a revival, offers are collected for this long before any is used. Otherwise all instances
 * of a new service would go to the agent whose offer arrives first.
 */
const COLLECT_MS = 100
/** How long the master keeps the room that a preemption has freed for the preempting role. */
const PROMISED_MS = 12_000

export function createPlacement(
  core: Core,
  given: Pick<PlacementState, 'data' | 'hooks' | 'isRouted'>,
): PlacementState {
  return {
    ...core,
    ...given,
    heldOffers: new Inquiry(core.cx, HELD_OFFERS),
    keptRooms: new Inquiry(core.cx, KEPT_ROOMS),
    failingHosts: new FailingHosts(core),
    offers: new Map(),
    agents: new Map(),
    isRevived: new Map(),
    collectUntilMs: 0,
    waits: new Map(),
    decision: NO_DECISION,
    decidedMs: Number.NEGATIVE_INFINITY,
    askedMs: new Map(),
    promisedAgents: new Map(),
    restarts: [],
    knowsGpus: false,
    excluded: new Map(),
    feasibility: { reasons: new Map(), nextCheckMs: 0 },
    servedMs: new Map(),
  }
}

/**
 * Launches what the plans want, as far as the offers allow. Returns the time until this must be
 * called again, ms. The steps are:
 * 1. Find the waiters, without the drivers whose executors would have no room.
 * 2. Revive the roles that need offers, and suppress the others.
 * 3. Ask the master which tasks fit nowhere.
 * 4. Let the queue decide, launch, preempt, and decline the other offers.
 * 5. Tell the master what still waits.
 * @param isNew a task is wanted that was not wanted before, so declined offers may be useful now
 */
export function place(state: PlacementState, isNew: boolean, nowMs: number): number {
  const all = waitersOf(state)
  const waiters = admitDrivers(state, all)
  const groups = waiters.map(({ group }) => group)
  const isRevived = reviveOrSuppress(state, rolesNeedingOffers(state, groups), isNew)
  checkFeasibility(state, all, isNew || isRevived)
  const restartMs = expireRestarts(state, waiters)
  const collectMs = waiters.length > 0 ? state.collectUntilMs - state.cx.monotonic() : 0
  const launchMs = collectMs > 0 ? collectMs : launchAll(state, waiters, nowMs)
  stateDemand(state, waiters)
  const spreadMs = nextSpreadingMs(waiters, state.cx.monotonic())
  return Math.min(launchMs, restartMs, spreadMs, nextDemandMs(state, waiters))
}

export function addOffer(state: PlacementState, offer: Offer): void {
  const { offers, agents } = state
  state.knowsGpus ||= offersGpus(offer)
  offers.set(offer.id.value, offer)
  agents.set(offer.agent_id.value, maintenanceMs(offer))
}

/**
 * Notes that the master preempts a task on the agent for `role`. Until the master stops keeping the
 * freed room, the queue books no room there for another role. With a task that must end in 30 s,
 * that is for 30 + 12 = 42 s.
 * @param inMs the time until the task must have ended
 */
export function promiseAgent(state: PlacementState, agentId: string, role: string, inMs = 0): void {
  const untilMs = state.cx.monotonic() + inMs + PROMISED_MS
  const known = state.promisedAgents.get(agentId)?.untilMs ?? untilMs
  state.promisedAgents.set(agentId, { role, untilMs: Math.max(untilMs, known) })
}

export function dropOffer({ offers }: PlacementState, offerId: string): void {
  offers.delete(offerId)
}

export function dropAgent({ agents }: PlacementState, agentId: string): void {
  agents.delete(agentId)
}

/**
 * Call this after each subscription to the master. A subscription ends the suppression of all
 * roles, and a new subscription also voids all offers.
 */
export function onSubscribed({ offers, isRevived }: PlacementState, isNew: boolean): void {
  if (isNew) offers.clear()
  isRevived.clear()
}

/**
 * Forgets what a workload wanted, and why those tasks did not fit. The tasks that the workload
 * wants next begin a new wait.
 */
export function forgetPlan(state: PlacementState, record: string): void {
  for (const { name } of state.plans.get(record)?.groups ?? []) {
    state.feasibility.reasons.delete(name)
    state.waits.delete(name)
  }
  deletePlan(state, record)
}

/**
 * The roles in which tasks wait. A task with storage needs the `storage` role, because resources of
 * the role `*` cannot be reserved.
 */
function rolesNeedingOffers(
  { roles, data: { colocations } }: PlacementState,
  groups: readonly TaskGroup[],
): Set<string> {
  const needed = new Set<string>()
  for (const { record, name, pending, template } of groups) {
    for (const version of new Set(pending.map((each) => each.version)))
      needed.add(roleOfTask(roles, name, template(version)))
    // The group shares its host with data. Only offers for the storage role show the volumes, and
    // so reveal if the agent with that data has come back under a new id.
    if (colocations.get(record)?.data.length) needed.add(rolesOfName(roles, name).storage)
  }
  return needed
}

/**
 * Revives the needed roles that are suppressed, or all needed roles if `isNew`, and suppresses the
 * other roles. Returns whether a role was revived.
 */
function reviveOrSuppress(
  state: PlacementState,
  needed: ReadonlySet<string>,
  isNew: boolean,
): boolean {
  const { cx, driver, roles, isRevived } = state
  for (const role of needed) roles.add(role)
  const revived = roles.subscribed.filter(
    (role) => needed.has(role) && (isNew || isRevived.get(role) !== true),
  )
  if (revived.length > 0) {
    driver.revive(revived)
    // A stream of new work must not postpone all launches. While there are offers, a new 100 ms of
    // collecting begins only 100 ms after the last has ended.
    if (state.collectUntilMs + COLLECT_MS <= cx.monotonic() || state.offers.size === 0)
      state.collectUntilMs = cx.monotonic() + COLLECT_MS
  }
  const suppressed = roles.subscribed.filter(
    (role) => !needed.has(role) && isRevived.get(role) !== false,
  )
  if (suppressed.length > 0) driver.suppress(suppressed)
  for (const role of roles.subscribed) isRevived.set(role, needed.has(role))
  return revived.length > 0
}
