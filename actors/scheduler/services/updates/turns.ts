/**
 * Replaces instances with storage one at a time. Pure.
 *
 * Health alone cannot tell whose turn it is: the members of a database often check the whole group,
 * so all of them fail their checks while one restarts. The turn is therefore recorded.
 */

import { minimumAvailable } from '../../../../src/workloads/budget.ts'
import { healthOf } from '../../../../src/workloads/module.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { completedInstances } from '../completions.ts'
import { indexesOf } from '../scaling/indexes.ts'
import { hasStorage, hasWantedVersion, isAvailable, type Service, versionOf } from '../service.ts'

/** Chooses the next instance to end, if the last one is back. Returns whether it did. */
export function advanceTurn(service: Service, nowMs: number): boolean {
  const { turn, count, document } = service
  if (service.update === undefined || !hasStorage(service)) return false
  const members = service.members.filter(({ state }) => state !== 'unreachable')
  const ending = new Set([turn?.task_id, ...(service.ending ?? [])])
  const indexes = new Set(indexesOf(service))
  if (members.some(({ task_id, index }) => ending.has(task_id) || !indexes.has(index))) return false
  const available = (task: TaskRecord) => isAvailable(service, task, nowMs)
  // Those that are of the least use go first.
  const use = (task: TaskRecord) =>
    available(task) ? 3 : task.was_available ? 2 : task.index === turn?.index ? 0 : 1
  const [next] = members
    .filter((task) => task.ending !== true && !hasWantedVersion(service, task))
    .sort((a, b) => use(a) - use(b) || a.index - b.index)
  if (next === undefined) return false

  // Members that have never worked may need each other's new version, so they wait only to start.
  const hasStarted = (task: TaskRecord) =>
    next.was_available !== true && nowMs >= startedMs(service, task)
  const isUp = (task: TaskRecord) =>
    task.state === 'running' && task.ending !== true && (task.was_available || hasStarted(task))
  const others = members.filter((task) => task !== next)
  const completed = completedInstances(service)
  const minimum = minimumAvailable(document.update, count, 0) - completed.size
  const isInBudget = others.filter(available(next) ? available : isUp).length >= minimum
  const last = others.find(({ index }) => index === turn?.index)
  const isLastBack =
    turn === undefined ||
    turn.index === next.index ||
    !indexes.has(turn.index) ||
    completed.has(turn.index) ||
    (last !== undefined && isUp(last) && (available(last) || hasStarted(last))) ||
    // Its host may be lost. From now on, only the budget counts.
    nowMs >= turn.started_ms + document.update.deadline * 1000
  // A replacement that never worked can always be replaced again.
  if (use(next) > 0 && !(isInBudget && isLastBack)) return false
  service.turn = { index: next.index, task_id: next.task_id, started_ms: nowMs }
  return true
}

/** The times at which the next turn may begin although nothing else happens. */
export function turnTimes(service: Service): number[] {
  const { turn, update, members, document } = service
  if (update === undefined || !hasStorage(service)) return []
  const times = members.map((task) => startedMs(service, task))
  return turn === undefined ? times : [...times, turn.started_ms + document.update.deadline * 1000]
}

/** When an instance has had all the time that its document gives it to become available. */
function startedMs(service: Service, { version, running_ms }: TaskRecord): number {
  const grace = healthOf(versionOf(service, version)?.template ?? {})?.grace ?? 0
  const seconds = grace + service.document.update.healthy_after
  return (running_ms ?? Number.POSITIVE_INFINITY) + seconds * 1000
}
