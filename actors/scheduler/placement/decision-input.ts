/**
 * Collects from the scheduler's state all that a decision of the queue depends on. The decision
 * (queue/decision.ts) reads only this input, so a test can run it without a scheduler or a clock.
 * The input is not a copy: `books`, `surveyor` and `isClosed` read the live state, which does not
 * change during a decision.
 *
 * Claims and reservations need a survey that is at most 60 s old, because an older one may show
 * room that is gone. Without one, waiters only take offers.
 *
 * - `books` has the sums of the scheduler's tasks, and `servedMs` when each role last started one.
 * - `restarts` is the room of crashed instances that are about to start again.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import { type Amounts, amountsIn } from '../../../src/workloads/fit/amounts.ts'
import { VACATE_MS } from '../core/state.ts'
import { OUTDATED_MS } from '../core/survey.ts'
import { bindingIdOf } from '../data/volumes/bindings.ts'
import { capacityOf } from './queue/capacity.ts'
import type { DecisionInput } from './queue/model.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

/**
 * How long a single task or a service may reserve, if the master does not report its
 * `--nomination-timeout-ms`. That option limits how long the master itself keeps room for a waiting
 * task, by default to a day. A gang, whose tasks must start together, reserves without a limit.
 */
const TIMEOUT_MS = 24 * 3_600_000

/** @param offers the unanswered offers, joined into one for each agent and role */
export function decisionInputOf(
  state: PlacementState,
  waiters: readonly Waiter[],
  offers: readonly Offer[],
  nowMs: number,
): DecisionInput {
  const { cx, books, roles, surveyor, servedMs, master, decision } = state
  const survey = surveyor.isFresh(OUTDATED_MS) ? surveyor.last : undefined
  return {
    waiters,
    books,
    roles,
    surveyor,
    servedMs,
    capacity: survey && capacityOf(survey),
    offered: offeredIn(survey === undefined ? [] : offers),
    restarts: state.restarts,
    isClosed: (waiter, agentId) => isClosed(state, waiter, agentId, nowMs),
    timeoutMs: master.nominationTimeoutMs ?? TIMEOUT_MS,
    nowMs,
    monotonicMs: cx.monotonic(),
    random: cx.random.next(),
    last: decision,
  }
}

/**
 * The amounts on offer by agent and role, without the resources that belong to an instance with
 * storage.
 */
function offeredIn(offers: readonly Offer[]): DecisionInput['offered'] {
  const offered = new Map<string, Map<string, Amounts>>()
  for (const { agent_id, allocation_info, resources = [] } of offers) {
    const shared = resources.filter((each) => bindingIdOf(each) === undefined)
    const byRole = offered.get(agent_id.value) ?? new Map<string, Amounts>()
    offered.set(agent_id.value, byRole.set(allocation_info?.role ?? '*', amountsIn(shared)))
  }
  return offered
}

/**
 * Whether the waiter may neither claim nor reserve on the agent. The room would be booked in vain,
 * or against a preemption that has already killed tasks. That is so if:
 * - the scheduler is not subscribed to the waiter's role, or the waiter fits nowhere;
 * - the agent's maintenance begins within an hour: at 12:00, by 13:00;
 * - the master preempts tasks there for another role.
 */
function isClosed(state: PlacementState, waiter: Waiter, agentId: string, nowMs: number): boolean {
  const { roles, feasibility, agents, maintenance, promisedAgents } = state
  if (!roles.has(waiter.role) || feasibility.reasons.has(waiter.group.name)) return true
  const beginMs = maintenance.get(agentId) ?? agents.get(agentId) ?? Number.POSITIVE_INFINITY
  if (beginMs - nowMs <= VACATE_MS) return true
  return (promisedAgents.get(agentId)?.role ?? waiter.role) !== waiter.role
}
