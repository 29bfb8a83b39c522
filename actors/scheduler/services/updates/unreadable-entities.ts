/**
 * An update must not make entities unreadable (protocol/work/entity-versions.ts). The scheduler remembers how many were
 * unreadable before, because those must not block an update, and their nodes may be gone when it begins. Pure.
 */
import type { TaskStatus } from '../../../../protocol/v1/status.ts'
import { HAS_READ_ALL, UNREADABLE_MAX } from '../../../../protocol/work/entity-versions.ts'
import { type NodeProblems, totalProblems } from '../../../../protocol/work/problems.ts'
import { exitCodes } from '../../../../src/base/command-error.ts'
import { exitStatusOf } from '../../../../src/sandbox/task.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Service } from '../service.ts'
import { updateVariables } from './update-variables.ts'

/** Records the total of the instances' reports. Returns whether the service changed. */
export function noteUnreadable(service: Service, reports: readonly NodeProblems[]): boolean {
  if (service.update !== undefined) return false
  const { unreadable_entities: known = 0, count } = service
  const total = totalProblems(reports)['entities-unreadable'] ?? 0
  // A node that has just started, or has got another share, counts from 0 again.
  const isComplete = reports.length >= count && reports.every((report) => HAS_READ_ALL in report)
  if (total === known || (total < known && !isComplete)) return false
  service.unreadable_entities = total
  return true
}

/** Whether a task of the current update has ended because its code cannot use the stored data. */
export function refusesEntities(service: Service, task: TaskRecord, status: TaskStatus): boolean {
  const isChecked = UNREADABLE_MAX in updateVariables(service, task.version)
  return isChecked && exitStatusOf(status) === exitCodes.configuration
}
