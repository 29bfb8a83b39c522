/** Finds out what a document changes. */
import type { WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { jobChanges } from '../jobs/changes.ts'
import { secretWarnings } from '../secrets/calls.ts'
import { serviceChanges } from '../services/updates/changes.ts'
import type { SchedulerState } from '../state.ts'
import { type Change, warned } from './change.ts'

export { findDependencyCycle } from '../services/dependencies.ts'

/**
 * @param owner of the services and jobs that do not exist yet
 * @param author of new versions, if the caller has no login
 */
export function changesOf(
  state: SchedulerState,
  { service, job }: WorkloadDocuments,
  owner?: string,
  author?: string,
): Change[] {
  const owned = owner === undefined ? {} : { owner }
  const changes = [
    ...serviceChanges(state, service, owned, owner ?? author),
    ...jobChanges(state, job, owned),
  ]
  return changes.map((change) => {
    const { kind, name, warnings = [] } = change.summary
    const document = { service, job }[kind][name]
    const missing = document === undefined ? [] : secretWarnings(state, name, document)
    return { ...change, summary: { ...change.summary, ...warned([...warnings, ...missing]) } }
  })
}
