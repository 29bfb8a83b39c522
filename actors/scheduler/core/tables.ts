/** The changes that other parts may make to the tables of `Core`. They only read them directly. */
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Core } from './state.ts'
import type { TaskRecord } from './task-records.ts'
import type { Plan, Workload } from './workload.ts'

/** Has the next evaluation decide on a workload. A removed one is ignored, since nothing would unmark it. */
export function markDirty({ workloads, dirty }: Core, record: string): void {
  if (workloads.has(record)) dirty.add(record)
}

/** Ends the evaluation of a workload. */
export function setPlan({ plans, dirty }: Core, record: string, plan: Plan): void {
  plans.set(record, plan)
  dirty.delete(record)
}

export function deletePlan({ plans }: Core, record: string): void {
  plans.delete(record)
}

export function deleteWorkload({ workloads, dirty }: Core, record: string): void {
  workloads.delete(record)
  dirty.delete(record)
}

export function trackTask({ tasks, books }: Core, workload: Workload, task: TaskRecord): void {
  tasks.set(task.task_id, { workload, task })
  books.add(workload, task)
}

export function untrackTask({ tasks, books }: Core, taskId: string): void {
  tasks.delete(taskId)
  books.remove(taskId)
}

export function setContainer({ containers }: Core, task: TaskRecord, container: ContainerId): void {
  containers.set(task, container)
}

export function setMaintenance({ maintenance }: Core, agentId: string, beginMs: number): void {
  maintenance.set(agentId, beginMs)
}

/** Returns whether any was planned. */
export function clearMaintenance({ maintenance }: Core, agentId: string): boolean {
  return maintenance.delete(agentId)
}

export function updateMaster({ master }: Core, facts: Core['master']): void {
  Object.assign(master, facts)
}
