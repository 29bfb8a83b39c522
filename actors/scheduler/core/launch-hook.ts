/** How a part gives tasks something at their launch. Placement calls a list of these, in its order. */
import type { Offer, TaskInfo } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { PendingTask, TaskGroup } from './groups.ts'
import type { TaskRecord } from './task-records.ts'

export interface LaunchHook {
  /** Why the pending tasks cannot have it now. They stay out of the queue meanwhile. */
  obstacleOf(group: TaskGroup): Reason | undefined
  /** Leaves out the placed tasks for which there is not enough. */
  select?<T extends GroupTask>(placed: readonly T[]): readonly T[]
  /** An estimate of what it adds to each task of an instance. */
  bytesOf?(placed: GroupTask): number
  /** Called for the main task, and for each init task and sidecar. It may add to the record. */
  addTo(info: TaskInfo, group: TaskGroup, task: TaskRecord, offer: Offer): TaskInfo
  /** Holds the launch back until what it has added works, or refuses the tasks for which it does not. */
  whenUsable?(
    tasks: readonly TaskRecord[],
    refuse: (tasks: readonly TaskRecord[]) => void,
    then: () => void,
  ): void
}

export interface GroupTask {
  readonly group: TaskGroup
  readonly pendingTask: PendingTask
}
