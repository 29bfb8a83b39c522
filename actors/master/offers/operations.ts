/** Reads the operations of an ACCEPT before they are carried out. */
import type { ExecutorInfo, OfferOperation, TaskInfo } from '../../../protocol/v1/index.ts'
import {
  contains,
  type Resources,
  resources,
  withoutAllocation,
} from '../../../src/resources/index.ts'
import { hasExecutor } from '../books/executors.ts'
import type { Offer } from '../books/state.ts'

export function tasksOf({ launch, launch_group }: OfferOperation): readonly TaskInfo[] {
  return launch?.task_infos ?? launch_group?.task_group.tasks ?? []
}

export function isLaunch({ type }: OfferOperation): boolean {
  return type === 'LAUNCH' || type === 'LAUNCH_GROUP'
}

/**
 * The part of the offered resources that the operations need. Reservations, volumes and launches
 * that exceed the offers need all of them, so that they are checked like any other ACCEPT.
 */
export function neededBy(
  operations: readonly OfferOperation[],
  offered: Resources,
  { agent, framework }: Pick<Offer, 'agent' | 'framework'>,
): Resources {
  if (!operations.every(isLaunch)) return offered
  const tasks = operations.flatMap(tasksOf)
  const executors = new Map<string, ExecutorInfo>()
  for (const { executor } of [...tasks, ...operations.flatMap((each) => each.launch_group ?? [])]) {
    if (executor === undefined || hasExecutor(agent, framework.id, executor.executor_id.value))
      continue
    executors.set(executor.executor_id.value, executor)
  }
  const lists = [...tasks, ...executors.values()].map((each) => each.resources ?? [])
  const needed = resources(lists.flat().map(withoutAllocation))
  return contains(offered, needed) ? needed : offered
}
