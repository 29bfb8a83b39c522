/** Ends tasks of lower classes when one of a higher class has waited too long. */
import type { Offer } from '../../../protocol/v1/index.ts'
import type { Desk } from '../state.ts'
import { Counts, Rules } from './constraints.ts'
import type { Group } from './groups.ts'
import { victimsFor } from './preemption.ts'

/** How long a task waits for a free place first. */
const PATIENCE_MS = 180_000
/** Enough for tasks to end and their resources to be offered. */
const AGAIN_MS = 60_000
/**
 * An agent without an offer for this long is full, because free resources keep being offered while a
 * task waits.
 */
const FRESH_MS = 15_000

/**
 * For a group whose tasks did not fit into the current offers. Returns when to call this again, ms.
 */
export function makeRoom(desk: Desk, group: Group, rank: number): number {
  const { waiting, cx } = desk
  const nowMs = cx.monotonic()
  const sinceMs = waiting.get(group.name) ?? nowMs
  waiting.set(group.name, sinceMs)
  const leftMs = sinceMs + PATIENCE_MS - nowMs
  if (leftMs > 0) return leftMs
  waiting.set(group.name, nowMs - PATIENCE_MS + AGAIN_MS)
  const [want] = group.wants
  if (want === undefined) return AGAIN_MS
  const lower = [...desk.tasks.values()].flatMap(({ work, member }) => {
    const template = work.templateOf(member)
    const isLower = work.rank < rank && member.ending !== true && member.state !== 'unreachable'
    // Others cannot use revocable resources, and data cannot move.
    return isLower && member.borrowed !== true && template.storage === undefined
      ? { member, template, rank: work.rank, work }
      : []
  })
  if (lower.length === 0) return AGAIN_MS
  const request = {
    template: group.template(want.version),
    rules: new Rules(group.place, desk.region),
    counts: new Counts(group.members.filter(({ ending }) => ending !== true)),
    luck: 0,
    home: want.home,
    newHome: '',
  }
  const victims = victimsFor(request, agentsNow(desk), lower) ?? []
  for (const { member } of victims) {
    cx.log('info', `${member.task_id} ends for ${group.name}, which is of a higher class`)
    member.ending = true
    desk.driver.kill(member.task_id, { agentId: member.agent_id })
    desk.cleared.set(member.agent_id, { rank, untilMs: nowMs + AGAIN_MS })
  }
  for (const { work } of lower.filter((each) => victims.includes(each)))
    desk.touched.add(work.record)
  return AGAIN_MS
}

/** The current offers, with an empty one for each agent that is full. */
function agentsNow({ agents, tasks, cx }: Desk): Offer[] {
  const all = new Map<string, Offer>()
  for (const { member } of tasks.values()) {
    const { agent_id: id, host: hostname } = member
    const unknown = { id: { value: '' }, framework_id: { value: '' }, agent_id: { value: id } }
    all.set(id, { ...unknown, hostname })
  }
  for (const [id, { offer, atMs }] of agents) {
    all.set(id, cx.monotonic() - atMs < FRESH_MS ? offer : { ...offer, resources: [] })
  }
  return [...all.values()]
}
