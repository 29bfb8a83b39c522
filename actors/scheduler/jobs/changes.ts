/** What calls change about jobs. */
import type { WorkCall } from '../../../protocol/work.ts'
import type { JobDocument, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import type { SchedulerState } from '../state.ts'

export function problemOfJobs(
  _state: SchedulerState,
  _jobs: WorkloadDocuments['job'],
): string | undefined {
  return undefined
}

export function otherDocumentOf(_state: SchedulerState, _call: WorkCall): JobDocument | undefined {
  return undefined
}
