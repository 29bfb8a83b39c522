/**
 * Records on whose data an update has run its new version. That version may have migrated the data
 * before it failed, and the old one would then misread it, or write to it in the former way.
 */
import { sharesFiles } from '../../../../src/workloads/shared-files.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { hasStorage, type Service, type Version, versionOf } from '../service.ts'

/** Call this with a task that has run. Returns whether the service changed. */
export function noteWritten(service: Service, { index, version }: TaskRecord): boolean {
  const { update, target } = service
  if (update?.from === undefined || update.reverts || version !== target) return false
  const { template } = versionOf(service) as Version
  // Entities carry their version, so an old module refuses those that it cannot read.
  if (template.module !== undefined || update.written?.includes(index)) return false
  if (!hasStorage(service) && !sharesFiles(template)) return false
  update.written = [...(update.written ?? []), index]
  return true
}
