/** Finds out what a document changes. */
import type { WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { applyJob, JobWorkload, jobOf, nextDueTimes, scheduleOf } from '../jobs/workload.ts'
import { serviceChanges } from '../services/changes.ts'
import type { SchedulerState } from '../state.ts'
import { type Change, warned } from './change.ts'

export { findDependencyCycle } from '../services/dependencies.ts'

type Owned = { readonly owner?: string }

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
  return [
    ...serviceChanges(state, service, owned, owner ?? author),
    ...jobChanges(state, job, owned),
  ]
}

/** Enough due times to spot most mistakes in a schedule. */
const NEXT_SHOWN = 5

function jobChanges(state: SchedulerState, jobs: WorkloadDocuments['job'], owned: Owned): Change[] {
  return Object.entries(jobs).map(([name, document]) => {
    const present = jobOf(state, name)
    const others = (other: string) => jobOf(state, other)?.document
    const nowMs = state.cx.now()
    const { job, change, fields } = applyJob(name, document, present?.document, others, nowMs)
    const workload = present ?? new JobWorkload(Object.assign(job, owned), state)
    const next = nextDueTimes(scheduleOf(document, job.anchor_ms), nowMs, NEXT_SHOWN)
    const warnings = document.after
      .filter((other) => !Object.hasOwn(jobs, other.job) && others(other.job) === undefined)
      .map((other) => `runs after the job ${other.job}, which does not exist`)
    if (document.schedule !== undefined && next.length === 0)
      warnings.push('never runs by itself: all times of its schedule are over')
    const fixed = { kind: 'job' as const, name, change, fields: [...fields] }
    return {
      summary: { ...fixed, ...(next.length > 0 && { next }), ...warned(warnings) },
      workload,
      document: job,
      apply() {
        if (change === 'none') return
        workload.document = job
        addWorkload(state, workload)
        saveWorkload(state, workload)
      },
    }
  })
}
