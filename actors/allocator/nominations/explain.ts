/**
 * What nominations add to the answers of `meseta framework why`: for which tasks room is kept, what
 * that room still lacks, and why a waiting task gets no room. Kept room has the reason `CLAIMED`.
 */
import type { Explanation } from '../../../protocol/allocator/offer-reasons.ts'
import { formatScalar, fromMillis } from '../../../src/resources/index.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import { formatNeed } from '../requests/need.ts'
import { lackOf } from './part.ts'
import { isFull, isOnOffer, type NominatedRoom } from './state.ts'

type Verdict = Pick<Explanation, 'reason' | 'message' | 'nomination'>

/** The agent's rooms that are not on offer. An offered room is explained like any other offer. */
function keptRooms({ nominations }: Cluster, agent: Agent): NominatedRoom[] {
  return (nominations.rooms.get(agent) ?? []).filter((room) => !isOnOffer(room))
}

/**
 * Describes the room that is kept for the client on the agent; undefined if there is none. For a
 * task of 8 CPUs of which 3 are kept, `missing` is `{ cpus: 5 }`.
 */
export function explainOwnRoom(
  cluster: Cluster,
  client: Client,
  agent: Agent,
): Verdict | undefined {
  const room = keptRooms(cluster, agent).find((each) => each.nomination.demand.client === client)
  if (room === undefined) return undefined
  const { tasks, kept, nomination } = room
  const { need } = nomination.demand
  const missing = isFull(room) ? {} : lackOf(need, tasks, kept, cluster.names)
  const resources = Object.fromEntries(
    need.amounts.map((each) => [each.name, fromMillis(each.millis)]),
  )
  const what = `room is being kept here for ${tasks} of its tasks (${formatNeed(need)})`
  const message = `${what}; ${progressOf(cluster, room, missing)}`
  return { reason: 'CLAIMED', message, nomination: { tasks, resources, missing } }
}

function progressOf(
  cluster: Cluster,
  room: NominatedRoom,
  missing: Record<string, number>,
): string {
  if (room.nomination.rooms.every(isFull)) return 'it is complete, and will be offered'
  if (isFull(room)) return 'it is complete, but the gang lacks room on other agents'
  const amounts = Object.entries(missing).map(([name, each]) => `${name}:${formatScalar(each)}`)
  const where = cluster.nominations.limited.has(room) ? ' within the quotas' : ''
  const advice =
    cluster.preemption === undefined
      ? '. Preemption would be faster if they are of other roles'
      : ''
  return `it lacks ${amounts.join('; ')}${where} until smaller tasks end${advice}`
}

/** Tells another client for which role resources of the agent are kept; undefined if none are. */
export function explainKept(cluster: Cluster, agent: Agent): Verdict | undefined {
  const room = keptRooms(cluster, agent).find(({ kept }) => kept.resources.length > 0)
  if (room === undefined) return undefined
  const { role } = room.nomination.demand.client
  const message = `free resources are kept for a larger waiting task of role '${role}'`
  return { reason: 'CLAIMED', message }
}

/**
 * Says why a demand of the client has no nomination: it is paused because its last room was not
 * used, or clients with smaller shares have tasks in its way. Undefined if neither is the cause.
 */
export function explainNoRoom(
  { demands, nominations }: Cluster,
  client: Client,
  nowMs: number,
): string | undefined {
  for (const demand of demands.get(client)?.values() ?? []) {
    if (demand.count === 0 || nominations.byDemand.has(demand)) continue
    const none = `no room is kept for ${formatNeed(demand.need)}`
    const seconds = Math.ceil((demand.pausedUntilMs - nowMs) / 1000)
    if (seconds > 0) return `${none} for another ${seconds} s, because the last room was not used`
    if (demand.yieldsToShares)
      return `${none}, because frameworks with a smaller share have tasks in its way on some agents (a guarantee would overrule that)`
  }
  return undefined
}
