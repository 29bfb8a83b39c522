/** Has the affected services and jobs decide, and does what they want. */

import { hungryGroups, launchAll } from './placement/launch.ts'
import { makeRoom } from './placement/preempt.ts'
import { tellRoute } from './services/routing.ts'
import { type Desk, LEAVE_MS, type Todo, type Work } from './state.ts'
import type { Member } from './task-records.ts'

/** Look at least this often, because somebody may set the clock. */
const LOOK_MS_MAX = 60_000
/** For one service or job in one look. */
const STEPS_MAX = 10
/** Offers arrive within this time after REVIVE. */
const GATHER_MS = 100

export function look(desk: Desk): void {
  const nowMs = desk.cx.now()
  const isNew = decideAll(desk, nowMs)
  const hungry = hungryRoles(desk)
  const isHungry = hungry.size > 0
  askFor(desk, hungry, isNew)
  desk.prospects.look(desk, hungryGroups(desk), isNew)
  const gatherMs = isHungry ? desk.gatherMs - desk.cx.monotonic() : 0
  const gangMs = gatherMs > 0 ? gatherMs : launchAll(desk, nowMs)
  const roomMs = makeRoomForAll(desk)
  let waitMs = desk.touched.size > 0 ? 0 : Math.min(gangMs, roomMs, LOOK_MS_MAX)
  for (const { lookMs } of desk.todo.values()) waitMs = Math.min(waitMs, lookMs - nowMs)
  desk.cx.after('look', Math.max(0, waitMs), () => look(desk))
}

/** Returns how long until room may be made for the next group, ms. */
function makeRoomForAll(desk: Desk): number {
  const hungry = hungryGroups(desk)
  const names = new Set(hungry.map(({ name }) => name))
  for (const name of desk.waiting.keys()) if (!names.has(name)) desk.waiting.delete(name)
  let waitMs = Number.POSITIVE_INFINITY
  for (const group of hungry) {
    const rank = desk.work.get(group.record)?.rank ?? 0
    if (rank > 0) waitMs = Math.min(waitMs, makeRoom(desk, group, rank))
  }
  return waitMs
}

/** The roles that need offers. */
function hungryRoles({ todo, roles }: Desk): Set<string> {
  const hungry = new Set<string>()
  for (const { groups } of todo.values()) {
    for (const { wants, template } of groups) {
      for (const { version } of wants)
        hungry.add(template(version).storage === undefined ? roles.main : roles.storage)
    }
  }
  return hungry
}

/** @param isNew something else is wanted, so declined offers may be useful now */
function askFor(desk: Desk, hungry: ReadonlySet<string>, isNew: boolean): void {
  const { driver, roles, asks } = desk
  if (hungry.has(roles.storage)) roles.add(roles.storage)
  const revived = [...hungry].filter((role) => isNew || asks.get(role) !== true)
  if (revived.length > 0) {
    driver.revive(revived)
    desk.gatherMs = desk.cx.monotonic() + GATHER_MS
  }
  const known = new Set([roles.main, ...asks.keys()])
  const suppressed = [...known].filter((role) => !hungry.has(role) && asks.get(role) !== false)
  if (suppressed.length > 0) driver.suppress(suppressed)
  for (const role of known) asks.set(role, false)
  for (const role of hungry) asks.set(role, true)
}

/** Returns whether anything is wanted that was not wanted before. */
function decideAll(desk: Desk, nowMs: number): boolean {
  const leaving = new Set(
    [...desk.maintenance].filter(([, beginMs]) => beginMs - nowMs <= LEAVE_MS).map(([id]) => id),
  )
  let isNew = false
  for (const [record, work] of desk.work) {
    const before = desk.todo.get(record)
    if (!desk.touched.has(record) && before !== undefined && before.lookMs > nowMs) continue
    // One change can lead to the next: reverting a failed update may complete it at once.
    let steps = 0
    while (steps < STEPS_MAX && work.settle(nowMs)) steps++
    if (steps > 0) desk.records.put(record, work.document)
    const todo = work.decide({ nowMs, leaving })
    desk.todo.set(record, todo)
    desk.touched.delete(record)
    isNew ||= isMore(todo, before)
    for (const member of todo.kills) end(desk, work, member)
    tellRoute(desk, work)
  }
  return isNew
}

/** Kills a task when it has had time to finish its requests. */
function end({ cx, driver, tasks }: Desk, work: Work, member: Member): void {
  const { task_id, agent_id } = member
  const drainMs = work.drainMs?.(member) ?? 0
  member.ending = true
  const kill = () => {
    if (tasks.has(task_id)) driver.kill(task_id, { agentId: agent_id })
  }
  if (drainMs === 0) kill()
  else cx.after(`end ${task_id}`, drainMs, kill)
}

function isMore(todo: Todo, before: Todo | undefined): boolean {
  const keys = ({ groups }: Todo) =>
    groups.flatMap(({ name, wants }) =>
      wants.map(({ index, version }) => `${name} ${index} ${version}`),
    )
  const known = new Set(before === undefined ? [] : keys(before))
  return keys(todo).some((key) => !known.has(key))
}
