/**
 * Explains room that is set aside: to the work that will get the room, and to the work that must
 * leave the room alone. There are two kinds:
 * - A *reservation* is made by the scheduler's queue, against the scheduler's own tasks.
 * - *Kept room* is set aside by the master, against other frameworks (kept-rooms.ts).
 *
 * Example: a gang of 4 tasks has a reservation. Its reason is "is next, and holds free resources
 * until all 4 tasks fit". A job that is blocked by the reservation "waits behind" the gang.
 */
import type { Reason } from '../../../../protocol/work/index.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { excessOf, toAmounts } from '../../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import { quantityText } from '../../../../src/workloads/fit/obstacles.ts'
import { launchAmounts } from '../../../../src/workloads/parts.ts'
import type { BookedTask } from '../../core/books.ts'
import { nextTemplateOf, type TaskGroup } from '../../core/groups.ts'
import { because } from '../../core/reasons.ts'
import { roleOfTask } from '../../core/roles.ts'
import { tieOf } from '../../data/ties.ts'
import { hostOf } from '../queue/capacity.ts'
import { reservationOf } from '../queue/findings.ts'
import type { QueueEntry, Reservation } from '../queue/model.ts'
import type { PlacementState } from '../state.ts'
import type { Wait } from '../waiter.ts'
import type { KeptRoom } from './kept-rooms.ts'

const LISTED_MAX = 3

type Room = Pick<KeptRoom, 'agentId' | 'hostname' | 'missing'>

/**
 * The reason for a group that has a reservation, or undefined. A reservation without agents waits
 * for the role's limit. For a gang the reason says so, and for other work the result is undefined,
 * because the quota explains that wait.
 */
export function explainReservation(state: PlacementState, group: TaskGroup): Reason | undefined {
  const wait = state.waits.get(group.name)
  const reservation = wait && reservationOf(state.decision, wait)
  if (reservation === undefined) return undefined
  const { places, missing } = reservation
  if (group.together) {
    const message =
      places.size === 0
        ? 'is next, when its role is far enough below its quota'
        : `is next, and holds free resources until all ${group.pending.length} tasks fit`
    return because('HOLDS_RESOURCES', message)
  }
  const rooms = [...places.keys()].flatMap((id) => {
    const hostname = hostOf(state, id)?.agent.offer.hostname
    return hostname === undefined ? [] : { agentId: id, hostname, missing: missing.get(id) ?? {} }
  })
  return explainRooms(state, group, rooms)
}

/** With 5 rooms, the message names 3 hosts and "2 more". Undefined without rooms. */
function explainRooms(state: PlacementState, group: TaskGroup, rooms: Room[]): Reason | undefined {
  if (rooms[0] === undefined) return undefined
  const listed = rooms.slice(0, LISTED_MAX).map(roomText)
  if (rooms.length > LISTED_MAX) listed.push(`${rooms.length - LISTED_MAX} more`)
  const couldHelp = couldMastersHelp(state, group, rooms)
  const advice = couldHelp ? ' (preemption would be faster if they are of other roles)' : ''
  const message = `room is being kept for it on ${listed.join(', ')} until other tasks end${advice}`
  return because('HOLDS_RESOURCES', message, { host: rooms[0].hostname })
}

function roomText({ hostname, missing }: Room): string {
  const texts = Object.entries(missing).flatMap(([name, amount = 0]) =>
    Number(amount.toFixed(3)) === 0 ? [] : quantityText(name, amount),
  )
  return `${hostname} (${texts.length > 0 ? `still missing: ${texts.join(' and ')}` : 'complete'})`
}

/** Whether the masters do not preempt, although other roles may run in these rooms. */
function couldMastersHelp(state: PlacementState, group: TaskGroup, rooms: readonly Room[]) {
  const { master, surveyor, books } = state
  if (master.isPreempting || surveyor.last === undefined) return !master.isPreempting
  const isOther = (each: BookedTask) => !isOfRole(each, group)
  return rooms.some(
    ({ agentId }) =>
      hostOf(state, agentId)?.foreign.cpus ||
      books.byAgent.get(agentId)?.tasks.values().some(isOther),
  )
}

/**
 * The reason for a group that will preempt a lower class, with the time in seconds since the Unix
 * epoch, or for one that waits for its victims. Undefined for any other group.
 */
export function explainPreemption(
  state: PlacementState,
  wait: Wait,
): { readonly reason: Reason; readonly at?: number } | undefined {
  const { decision, cx } = state
  const { holds = [], isPossible = false, dueMs = 0 } = decision.preemptions.get(wait) ?? {}
  if (holds.length > 0)
    return { reason: because('PREEMPTS', 'has preempted a lower class, and waits for its room') }
  if (!isPossible) return explainSpared(state, wait)
  const at = Math.round((cx.now() + dueMs - cx.monotonic()) / 1000)
  return { reason: because('PREEMPTS', 'will preempt a lower class unless room comes free'), at }
}

/** Undefined unless a reservation keeps the group from a suitable agent with a lower class of its role. */
function explainSpared(state: PlacementState, wait: Wait): { readonly reason: Reason } | undefined {
  const { decision, books, workloads } = state
  const { group } = wait
  if (!decision.preemptions.has(wait)) return undefined
  const rank = workloads.get(group.record)?.rank ?? 0
  const isLower = (each: BookedTask) => each.workload.rank < rank && isOfRole(each, group)
  const agentId = (decision.entries.get(wait)?.barriers ?? [])
    .flatMap(({ places }) => [...places.keys()])
    .find((id) => books.byAgent.get(id)?.tasks.values().some(isLower) && suits(state, group, id))
  const host = agentId && hostOf(state, agentId)?.agent.offer.hostname
  if (!host) return undefined
  const message = `may not preempt on ${host}, which is reserved for other work`
  return { reason: because('QUEUED_BEHIND', message) }
}

function isOfRole({ workload }: BookedTask, group: TaskGroup): boolean {
  return roleOfName(workload.document.name) === roleOfName(group.name)
}

/**
 * The reason for a group that may not use the room of another group's reservation.
 * @param name the name of the blocked group
 */
export function explainBarrier({ want, startMs }: Reservation, name: string): Reason {
  const { group, workload } = want.waiter
  const run = group.run === undefined ? '' : `run ${group.run} of `
  // The reader may belong to another team, so only work of the same role is named.
  const isNamed = roleOfName(group.name) === roleOfName(name)
  const reserver = isNamed ? `${run}${workload.document.name}` : 'work of another role'
  const way = Number.isFinite(startMs)
    ? '; a job passes only if its time_limit ends before that work can start'
    : ''
  return because('QUEUED_BEHIND', `waits behind ${reserver}${way}`)
}

/**
 * The reason for a group for which the master keeps room, or undefined. The master knows only the
 * role and size of a task, so the room goes to the first such group in the queue. If two equal jobs
 * wait and one room is kept, only the first job gets this reason.
 */
export function explainKeptRoom(state: PlacementState, group: TaskGroup): Reason | undefined {
  const position = entryOf(state, group)?.position ?? 0
  let rooms = state.waits.has(group.name) ? keptRoomsFor(state, group) : []
  for (const [other, entry] of rooms.length > 0 ? state.decision.entries : []) {
    if (entry.position >= position) continue
    const taken = keptRoomsFor(state, other.group)
    rooms = rooms.filter(({ agentId }) => !taken.some((each) => each.agentId === agentId))
    if (rooms.length === 0) break
  }
  return explainRooms(state, group, rooms)
}

/**
 * The kept rooms that the group's next task could use: for its role and size, on an agent that its
 * data and its rules allow.
 */
function keptRoomsFor(state: PlacementState, group: TaskGroup): KeptRoom[] {
  if (group.pending.length === 0) return []
  const template = nextTemplateOf(group)
  const own = roleOfTask(state.roles, group.name, template)
  // Disk is not compared, because the request to the master also includes the disk of new volumes.
  const wanted = { ...toAmounts(launchAmounts(template)), disk: 0 }
  return state.keptRooms.found.filter(({ role, size, agentId }) => {
    const kept = { ...size, disk: 0 }
    const isSame = role === own && !excessOf(kept, wanted) && !excessOf(wanted, kept)
    return isSame && suits(state, group, agentId)
  })
}

function suits(state: PlacementState, group: TaskGroup, agentId: string): boolean {
  const [task] = group.pending
  if (task === undefined) return false
  const only = task.binding?.used
    ? task.binding.agent_id
    : tieOf(state.data, group, task)?.host?.agent_id
  if ((only ?? agentId) !== agentId) return false
  const agent = hostOf(state, agentId)?.agent
  const constraints = new Constraints(group.place, state.master.region)
  return !(agent && constraints.broken(agent, new SpreadCounts([])))
}

/** What the last decision has noted about the group, if the group waits. */
export function entryOf(state: PlacementState, { name }: TaskGroup): QueueEntry | undefined {
  const wait = state.waits.get(name)
  return wait && state.decision.entries.get(wait)
}
