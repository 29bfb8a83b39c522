/** Reads the operations of an ACCEPT before they are carried out. */
import type { ExecutorInfo, OfferOperation, TaskInfo } from '../../../protocol/v1/index.ts'
import {
  add,
  type Conversion,
  contains,
  conversionsOf,
  distinct,
  filter,
  isShared,
  merge,
  none,
  type Resources,
  resources,
  subtract,
  unallocatedOperation,
  withoutAllocation,
} from '../../../src/resources/index.ts'
import { hasExecutor } from '../books/executors.ts'
import type { Offer } from '../books/state.ts'

/** Maximum number of operations on resources in one ACCEPT, which is processed in one turn. */
export const OPERATIONS_PER_ACCEPT_MAX = 100

export function tasksOf({ launch, launch_group }: OfferOperation): readonly TaskInfo[] {
  return launch?.task_infos ?? launch_group?.task_group.tasks ?? []
}

export function isLaunch({ type }: OfferOperation): boolean {
  return type === 'LAUNCH' || type === 'LAUNCH_GROUP'
}

/**
 * The part of the offered resources that the operations consume. An operation first uses what earlier
 * ones have made, as a task uses a new volume. Operations that exceed the offers need all of them, so
 * that they fail as in any other ACCEPT.
 */
export function neededBy(
  operations: readonly OfferOperation[],
  offered: Resources,
  holder: Holder,
): Resources {
  if (operations.filter((each) => !isLaunch(each)).length > OPERATIONS_PER_ACCEPT_MAX)
    return offered
  const executors = new Set<string>()
  let needed = none
  let made = none
  for (const operation of operations) {
    const steps = isLaunch(operation)
      ? [launchStep(operation, holder, executors)]
      : conversionSteps(operation)
    for (const { consumed, converted } of steps) {
      needed = add(needed, subtract(consumed, made))
      if (!contains(offered, needed)) return offered
      made = add(subtract(made, consumed), converted)
    }
  }
  return needed
}

type Holder = Pick<Offer, 'agent' | 'framework'>

/** An invalid operation consumes nothing. */
function conversionSteps(operation: OfferOperation): readonly Conversion[] {
  const conversions = conversionsOf(unallocatedOperation(operation))
  return conversions.ok ? conversions.value : []
}

/**
 * A launch consumes the resources of its tasks and new executors. Shared volumes stay available.
 * @param counted ids of the executors of earlier launches; this adds to it
 */
function launchStep(
  operation: OfferOperation,
  { agent, framework }: Holder,
  counted: Set<string>,
): Conversion {
  const tasks = tasksOf(operation)
  const users: Array<TaskInfo | ExecutorInfo> = [...tasks]
  for (const executor of [operation.launch_group, ...tasks].map((each) => each?.executor)) {
    if (executor === undefined) continue
    const id = executor.executor_id.value
    if (!counted.has(id) && !hasExecutor(agent, framework.id, id)) users.push(executor)
    counted.add(id)
  }
  const all = resources(users.flatMap((each) => each.resources ?? []).map(withoutAllocation))
  const consumed = merge(distinct(all))
  return { consumed, converted: filter(consumed, isShared) }
}
