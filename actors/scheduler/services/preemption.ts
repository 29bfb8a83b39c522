/**
 * Instances that are preempted for another role or a higher class. Such an instance ends like any
 * other, but outside the budget, and is on record until it has been replaced. Pure.
 */

import { defined } from '../../../src/base/defined.ts'
import { outrankedText, preemptionText, type TaskRecord } from '../core/task-records.ts'
import { completedInstances } from './completions.ts'
import { awaitedIndexes, isGlobal } from './global.ts'
import { indexesOf } from './scaling/indexes.ts'
import { isAvailable, type PreemptedInstance, type Service } from './service.ts'

/** Records that an instance is to end at `endMs`. A second notice can only bring that forward. */
export function preemptInstance(
  service: Service,
  { task_id, index, outranked_by }: TaskRecord,
  nowMs: number,
  endMs = nowMs,
): void {
  const known = preemptionOf(service, task_id)
  if (known !== undefined) known.end_ms = Math.min(known.end_ms, endMs)
  else {
    const instance = defined({ task_id, index, outranked_by, noticed_ms: nowMs, end_ms: endMs })
    service.preempted = [...(service.preempted ?? []), instance]
  }
}

/** Lets an instance stay, unless its end has begun. */
export function spareInstance(service: Service, { task_id }: TaskRecord, nowMs: number): void {
  const left = service.preempted?.filter((each) => each.task_id !== task_id || each.end_ms <= nowMs)
  if (left?.length) service.preempted = left
  else delete service.preempted
}

export function preemptionOf(service: Service, taskId: string): PreemptedInstance | undefined {
  return service.preempted?.find(({ task_id }) => task_id === taskId)
}

/** Ends those whose time has come, and forgets those that were replaced. Returns whether it did either. */
export function settlePreempted(service: Service, nowMs: number): boolean {
  const { preempted, members, target, update, ending = [] } = service
  if (preempted === undefined) return false
  if (update !== undefined) {
    // The lack of room says nothing about the new version.
    const works = (task: TaskRecord) => task.version === target && isAvailable(service, task, nowMs)
    update.progress_ms = nowMs
    update.available = Math.min(update.available, members.filter(works).length)
  }
  const live = new Set(members.map(({ task_id }) => task_id))
  const due = preempted
    .filter(({ task_id, end_ms }) => live.has(task_id) && end_ms <= nowMs)
    .flatMap(({ task_id }) => (ending.includes(task_id) ? [] : task_id))
  if (due.length > 0) service.ending = [...ending, ...due]

  const wanted = new Set(isGlobal(service) ? awaitedIndexes(service) : indexesOf(service))
  const completed = completedInstances(service)
  const isReplaced = ({ index, noticed_ms }: PreemptedInstance) =>
    completed.has(index) ||
    members.some(
      (task) =>
        task.index === index &&
        task.ending !== true &&
        (task.version === target || task.launched_ms >= noticed_ms),
    )
  const left = preempted.filter(
    (each) => live.has(each.task_id) || (wanted.has(each.index) && !isReplaced(each)),
  )
  if (left.length > 0) service.preempted = left
  else delete service.preempted
  return due.length > 0 || left.length < preempted.length
}

/** As in `2 instances were preempted for the role shop`. Undefined once all have been replaced. */
export function explainPreempted({
  preempted = [],
  preemptions,
  members,
}: Service): string | undefined {
  const [first] = preempted
  if (first === undefined) return undefined
  const count = new Set(preempted.map(({ index }) => index)).size
  const who = count === 1 ? `instance ${first.index} was` : `${count} instances were`
  if (first.outranked_by !== undefined) return `${who} ${outrankedText(first.outranked_by)}`
  const live = members.find(({ task_id }) => task_id === first.task_id)
  return `${who} ${preemptionText(live?.preempted_for ?? preemptions?.role)}`
}
