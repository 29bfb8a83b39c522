/** Chooses the tasks of a service whose health checks are worth a question to their agents. */
import type { ServiceFailure, WorkTask } from '../../protocol/work/index.ts'
import type { RecordedTask } from '../sandbox/task-files.ts'
import { healthOf } from './module.ts'
import { partsOf } from './parts.ts'
import type { ServiceDocument } from './spec.ts'

export interface SuspectTask extends RecordedTask {
  readonly index: number
  /** It was killed as unhealthy. */
  readonly killed: boolean
}

/** Instances of one service mostly fail in the same way. */
const INSTANCES_MAX = 3

/** Instances that have not passed their checks, also in the grace period, and the last one killed for that. */
export function suspectTasks(
  document: ServiceDocument,
  instances: readonly WorkTask[],
  failures: readonly ServiceFailure[],
): SuspectTask[] {
  const sidecars = partsOf(document).flatMap(({ name, task }) => (task.health ? name : []))
  const isChecked = healthOf(document) !== undefined
  const live = instances
    .filter(({ state }) => state === 'starting' || state === 'running')
    .sort((a, b) => Number(b.healthy === false) - Number(a.healthy === false))
    .map(({ task_id, agent_id, hostname, index, state, healthy }): SuspectTask[] => {
      const task = { task_id, agent_id, hostname, index, killed: false }
      // The main task starts when its sidecars are healthy.
      if (state === 'starting') return sidecars.map((part) => ({ ...task, part }))
      return (healthy ?? !isChecked) ? [] : [task]
    })
    .filter((tasks) => tasks.length > 0)
  const last = failures.findLast((each) => each.unhealthy)
  const ended = last === undefined ? [] : [{ ...last, part: last.failed_part, killed: true }]
  return [...live.slice(0, INSTANCES_MAX).flat(), ...ended]
}
