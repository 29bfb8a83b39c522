/** What preemption ends as a whole. */
import type { ExecutorInfo } from '../../../protocol/v1/index.ts'
import { holdsResources } from '../books/shares.ts'
import type { Agent, Task } from '../books/state.ts'

/** A command task, or an executor with its tasks. */
export interface Unit {
  readonly frameworkId: string
  readonly executor: ExecutorInfo | undefined
  readonly tasks: Task[]
}

export function unitsOn(agent: Agent): Unit[] {
  const byExecutor = new Map<ExecutorInfo, Unit>()
  for (const [frameworkId, executors] of agent.executors) {
    for (const executor of executors.values())
      byExecutor.set(executor, { frameworkId, executor, tasks: [] })
  }
  const commands: Unit[] = []
  for (const task of agent.tasks) {
    if (!holdsResources(task)) continue
    const frameworkId = task.framework_id.value
    const executor = agent.executors.get(frameworkId)?.get(task.executor_id?.value ?? '')
    if (executor !== undefined) byExecutor.get(executor)!.tasks.push(task)
    else commands.push({ frameworkId, executor, tasks: [task] })
  }
  // Of tasks that started at the same time, the one that was launched last is the youngest.
  return [...commands.reverse(), ...byExecutor.values()]
}
