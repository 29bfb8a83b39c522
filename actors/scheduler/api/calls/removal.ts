/** Removes services and jobs from all parts. */

import { teamOfRole } from '../../../../src/security/acl/index.ts'
import { routesOf } from '../../../../src/workloads/traffic.ts'
import { notFound } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import {
  killOf,
  type PendingRemoval,
  removeRecord,
  scheduleEvaluation,
  whenSaved,
} from '../../core/state.ts'
import { deleteWorkload, untrackTask } from '../../core/tables.ts'
import type { Workload } from '../../core/workload.ts'
import { dropUnplacedStorage } from '../../data/named.ts'
import { recordRemovedTasks } from '../../data/removed-tasks.ts'
import { retainNamedStorage, retainVolumes, secretsOfData } from '../../data/retained.ts'
import { idleJobs } from '../../jobs/expiry.ts'
import { isActive } from '../../jobs/job.ts'
import { JobWorkload, jobOf, jobWorkloads } from '../../jobs/workload.ts'
import { forgetPlan } from '../../placement/place.ts'
import { forgetRoute, reassignRoutes } from '../../services/traffic/routing.ts'
import { ServiceWorkload, serviceOf } from '../../services/workload.ts'
import type { SchedulerState } from '../../state.ts'
import { revertProvisional } from '../../transfers/provisional.ts'
import type { Handlers } from '../handlers.ts'
import { releaseRuns } from './submissions.ts'

/** How long the task of a removed service or job keeps its login at most, to stop in order. */
const STOPPING_MS = 60_000
const EXPIRY_MS = 15_000
/** In one turn, so that the scheduler extends its lease in time. */
const EXPIRED_MAX = 1000

export const removalCalls: Handlers<
  SchedulerState,
  'REMOVE_SERVICE' | 'REMOVE_JOB' | 'RELEASE_RUNS'
> = {
  REMOVE_SERVICE(state, { remove_service: { name } }, answer) {
    const workload = serviceOf(state, name)
    if (workload === undefined) return answer.refused(notFound('service', name))
    const { document: service, record } = workload
    const { whenRecorded, done } = answer.removing(record)
    removeWorkload(state, workload, {
      whenRecorded: (then) =>
        retainVolumes(
          state.data,
          service,
          service.document,
          secretsOfData(state.data, service),
          () => whenRecorded(then),
        ),
      done() {
        const restore = state.data.restores.get(name)
        if (restore) revertProvisional(state.data, restore, () => true, `${name} was removed`)
        removeUnneededSoon(state)
        done()
      },
    })
    forgetRoute(state.services, name)
    if (routesOf(service.document).length > 0) reassignRoutes(state.services)
  },

  REMOVE_JOB(state, { remove_job: { name } }, answer) {
    const workload = jobOf(state, name)
    if (workload === undefined) answer.refused(notFound('job', name))
    else removeWorkload(state, workload, answer.removing(workload.record))
  },

  RELEASE_RUNS(state, { release_runs }, answer) {
    releaseRuns(state.jobs, release_runs, answer)
    removeUnneededSoon(state)
  },
}

/** Removes the jobs whose owners have released their runs, or are gone. */
function removeUnneededSoon(state: SchedulerState): void {
  const removal = { whenRecorded: (then: () => void) => then(), done() {} }
  state.cx.after('remove unneeded jobs', 0, () => {
    for (const workload of state.jobs.submissions.unneeded().slice(0, EXPIRED_MAX))
      removeWorkload(state, workload, removal, 'its owner was gone')
  })
}

/** From now on, removes what has expired: keys, the jobs of owners, and one-off jobs after their team's `job_ttl`. */
export function expireJobs(state: SchedulerState): void {
  const { cx, rules, roles } = state
  cx.after('expire jobs', EXPIRY_MS, () => expireJobs(state))
  state.jobs.submissions.expireKeys()
  state.jobs.submissions.announceWaiting()
  if (state.jobs.submissions.size > 0) removeUnneededSoon(state)
  const jobs = () => jobWorkloads(state).map(({ document }) => document)
  if (!jobs().some(({ name, one_off }) => one_off && rolesOfName(roles, name).main !== '*')) return
  rules.read((acls) => {
    if (!acls.ok) return
    const expired = [...idleJobs(jobs())].filter(([{ name }, sinceMs]) => {
      const { job_ttl } = teamOfRole(acls.value, rolesOfName(roles, name).main) ?? {}
      return job_ttl && cx.now() - sinceMs >= job_ttl * 1000
    })
    for (const [{ name }] of expired.slice(0, EXPIRED_MAX))
      removeWorkload(state, jobOf(state, name) as JobWorkload, {
        whenRecorded: (then) => then(),
        done: () => cx.log('info', `the job ${name} has expired`),
      })
  })
}

/**
 * Removes a service or job, and kills its tasks.
 * @param reason what the keys of its active runs say from now on
 */
function removeWorkload(
  state: SchedulerState,
  workload: Workload,
  { whenRecorded, done }: PendingRemoval,
  reason = 'its job was removed',
): void {
  const { record } = workload
  const wasIdle = isIdleJob(state, workload)
  deleteWorkload(state, record)
  const keys =
    workload instanceof JobWorkload ? state.jobs.submissions.remove(workload, reason) : []
  forgetPlan(state.placement, record)
  state.names.remove(record)
  state.jobs.followers.set(record, [])
  const end = () => {
    // Only now: until the removal is written, the next scheduler would go on with the service.
    for (const task of workload.members()) {
      untrackTask(state, task.task_id)
      state.logins.end(task.task_id, STOPPING_MS)
      state.driver.kill(task.task_id, killOf(workload, task))
    }
    dropUnplacedStorage(state.data)
    if (workload instanceof JobWorkload) workload.wakeChildren()
    // Its group may have fallen apart. But an evaluation passes over all services and jobs, which
    // would slow down the removal of thousands that have ended.
    if (!wasIdle || state.dirty.size > 0) scheduleEvaluation(state)
    done()
  }
  const versions = workload instanceof ServiceWorkload ? workload.document.versions : []
  const history = versions.map(({ template }) => template)
  const storage = [
    ...recordRemovedTasks(state.data, workload),
    ...retainNamedStorage(state.data, workload, history),
  ]
  removeRecord(state, record, () => state.workloads.has(record), {
    whenRecorded: (then) => whenRecorded(() => whenSaved(state, [...storage, ...keys], then)),
    done: end,
  })
}

/** Whether it is a job that neither has nor wants tasks, and ties no other work to a host. */
function isIdleJob({ data }: SchedulerState, workload: Workload): boolean {
  return (
    workload instanceof JobWorkload &&
    workload.document.runs.every((run) => !isActive(run) && run.members.length === 0) &&
    data.colocations.get(workload.record) === undefined
  )
}
