/**
 * What preemption adds to the answers of `meseta framework why`: which of a framework's tasks will
 * be killed, which room is being made for the framework, or why nothing is preempted for it.
 */

import type { Explanation } from '../../../protocol/allocator/offer-reasons.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import { waitingTasks } from '../requests/demands.ts'
import type { PlannedRoom, Preemption } from './state.ts'

/** The reason for one agent and role. */
export type Verdict = Pick<Explanation, 'reason' | 'message' | 'seconds'>

/**
 * The client's part in the plans on the agent: `PREEMPTED` if it has victims there, or else
 * `PREEMPTING` if room is made for it. `seconds` is the time until the deadline of the oldest such
 * room. Undefined if the client has no part.
 */
export function explainPlans(
  preemption: Preemption,
  client: Client,
  agent: Agent,
  nowMs: number,
): Verdict | undefined {
  const rooms = preemption.rooms.get(agent) ?? []
  const secondsOf = (some: readonly PlannedRoom[]) => {
    const first = [...preemption.plans].find((plan) => plan.rooms.includes(some[0]!))
    return Math.max(0, first!.deadlineMs - nowMs) / 1000
  }
  const against = rooms.filter(({ victims }) => victims.some((each) => each.client === client))
  if (against.length > 0) {
    const names = against
      .flatMap(({ victims }) => victims.filter((each) => each.client === client))
      .flatMap(({ units }) => units)
      .flatMap(({ taskIds, executorId }) => (taskIds.length > 0 ? taskIds : [executorId!]))
    const message = `the framework is asked to give resources back to ${rolesOf(against)}; otherwise ${listOf(names)} will be killed`
    return { reason: 'PREEMPTED', message, seconds: secondsOf(against) }
  }
  const own = rooms.filter(({ demand }) => demand.client === client)
  if (own.length === 0) return undefined
  const tasks = own.reduce((sum, room) => sum + room.tasks, 0)
  const making = `room is being made for ${tasks} of its tasks`
  const victims = own.flatMap((room) => room.victims)
  if (victims.length === 0)
    return { reason: 'PREEMPTING', message: `${making}: other tasks or offers have yet to end` }
  const roles = listOf(victims.map((each) => `role '${each.client.role}'`))
  const message = `${making}: ${roles} must give resources back`
  const seconds = secondsOf(own.filter((room) => room.victims.length > 0))
  return { reason: 'PREEMPTING', message, seconds }
}

/**
 * For a client that would be offered the agent, if plans did not need the agent's free resources.
 */
export function explainWithheld({ rooms }: Preemption, agent: Agent): Verdict {
  const message = `the free resources are kept for waiting tasks of ${rolesOf(rooms.get(agent) ?? [])}`
  return { reason: 'CLAIMED', message }
}

/**
 * Why no room is made for the client on this agent; undefined if no review has found a reason yet.
 */
export function explainWaiting(
  { demands }: Cluster,
  { plans }: Preemption,
  client: Client,
): string | undefined {
  for (const { demand } of plans)
    if (demand.client === client) return 'room is being made for it on other agents'
  const waiting = [...(demands.get(client)?.values() ?? [])].filter(
    (each) => waitingTasks(each) > 0,
  )
  const why =
    waiting.length === 0
      ? 'it has requested no tasks'
      : waiting.find(({ obstacle }) => obstacle !== undefined)?.obstacle
  return why && `nothing is preempted for it: ${why}`
}

function rolesOf(rooms: readonly PlannedRoom[]): string {
  return listOf(rooms.map(({ demand }) => `role '${demand.client.role}'`))
}

const NAMES_MAX = 3

/** Names at most three: `a, b, c and 2 more`. */
function listOf(names: readonly string[]): string {
  const distinct = [...new Set(names)]
  const more = distinct.length - NAMES_MAX
  return distinct.slice(0, NAMES_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}
