/** Removes services and jobs from all parts. */
import { notFound } from '../../core/reasons.ts'
import {
  killOf,
  type PendingRemoval,
  removeRecord,
  scheduleEvaluation,
  whenSaved,
} from '../../core/state.ts'
import type { Workload } from '../../core/workload.ts'
import { dropUnplacedStorage } from '../../data/named.ts'
import { recordRemovedTasks } from '../../data/removed-tasks.ts'
import { retainVolumes } from '../../data/retained.ts'
import { jobOf } from '../../jobs/workload.ts'
import { forgetPlan } from '../../placement/place.ts'
import { forgetRoute, reassignRoutes } from '../../services/traffic/routing.ts'
import { serviceOf } from '../../services/workload.ts'
import type { SchedulerState } from '../../state.ts'
import type { Handlers } from '../handlers.ts'

/** How long the task of a removed service or job keeps its login at most, to stop in order. */
const STOPPING_MS = 60_000

export const removalCalls: Handlers<SchedulerState, 'REMOVE_SERVICE' | 'REMOVE_JOB'> = {
  REMOVE_SERVICE(state, { remove_service: { name } }, answer) {
    const workload = serviceOf(state, name)
    if (workload === undefined) return answer.refused(notFound('service', name))
    const { document: service, record } = workload
    const { whenRecorded, done } = answer.removing(record)
    removeWorkload(state, workload, {
      whenRecorded: (then) =>
        retainVolumes(state.data, service, service.document, () => whenRecorded(then)),
      done,
    })
    forgetRoute(state.services, name)
    reassignRoutes(state.services)
  },

  REMOVE_JOB(state, { remove_job: { name } }, answer) {
    const workload = jobOf(state, name)
    if (workload === undefined) answer.refused(notFound('job', name))
    else removeWorkload(state, workload, answer.removing(workload.record))
  },
}

/** Removes a service or job, and kills its tasks. */
function removeWorkload(
  state: SchedulerState,
  workload: Workload,
  { whenRecorded, done }: PendingRemoval,
): void {
  const { record } = workload
  state.workloads.delete(record)
  state.dirty.delete(record)
  forgetPlan(state.placement, record)
  state.names.remove(record)
  const end = () => {
    // Only now: until the removal is written, the next scheduler would go on with the service.
    for (const task of workload.members()) {
      state.tasks.delete(task.task_id)
      state.logins.end(task.task_id, STOPPING_MS)
      state.driver.kill(task.task_id, killOf(workload, task))
    }
    dropUnplacedStorage(state.data)
    // Its group may have fallen apart.
    scheduleEvaluation(state)
    done()
  }
  const storage = recordRemovedTasks(state.data, workload).map((record) => ({ record }))
  removeRecord(state, record, () => state.workloads.has(record), {
    whenRecorded: (then) => whenRecorded(() => whenSaved(state, storage, then)),
    done: end,
  })
}
