/** Checks the resources of tasks, executors and task groups. */
import { err, ok } from '../../protocol/result.ts'
import type { Resource, ValueScalar } from '../../protocol/v1/resources.ts'
import {
  checkAllocationRole,
  checkOverlap,
  checkPersistenceIds,
  checkResources,
  checkRevocableMix,
} from './checks.ts'
import {
  add,
  contains,
  distinct,
  filter,
  merge,
  none,
  type Resources,
  subtract,
  sum,
} from './collection.ts'
import { type Checked, type Fault, fault } from './fault.ts'
import { scalarMillis, wholeMegabytes } from './quantities.ts'
import { isShared } from './resource.ts'
import { toMillis } from './scalar.ts'
import { formatResources } from './text.ts'

/** Recommended minimum for an executor, in thousandths of cpus and MB. */
const EXECUTOR_CPU_MILLIS_MIN = 10
const EXECUTOR_MEMORY_MB_MIN = 32

/** `task.resources` as a collection, which must not be empty and must be allocated to one role. */
export function checkTaskResources(
  list: readonly Resource[],
  place = 'resources',
): Checked<Resources> {
  if (list.length === 0) return err(fault('TASK', place, 'must not be empty'))
  return checkConsumer(list, place)
}

/** `executor.resources` as a collection; may be empty. `mayShare` is false for LAUNCH. */
export function checkExecutorResources(
  list: readonly Resource[],
  mayShare: boolean,
  place = 'executor.resources',
): Checked<Resources> {
  const collection = checkConsumer(list, place)
  if (!collection.ok || mayShare || !collection.value.some(isShared)) return collection
  return err(fault('EXECUTOR', place, 'must not contain shared resources'))
}

/** The resources claimed by a LAUNCH of one task, or by a LAUNCH_GROUP. */
export interface Claim {
  readonly tasks: readonly Resources[]
  /** The custom executor of the task or of its group. */
  readonly executor?: Resources
  /** A running executor has its resources already. */
  readonly executorRunning: boolean
}

/**
 * Whether the parts are compatible and fit into `available`. For LAUNCH, `available` is the result
 * of `availableToLaunch`; for LAUNCH_GROUP it is the rest of the offers.
 */
export function checkClaim(claim: Claim, available: Resources, place: string): Fault | undefined {
  const { tasks, executor } = claim
  const parts = executor === undefined ? tasks : [...tasks, executor]
  const total = parts.reduce(add, none)
  const problem =
    checkOverlap(parts, place) ??
    checkPersistenceIds(distinct(total), place) ??
    checkRevocableMix(total, place)
  if (problem !== undefined) return problem
  const needed = claim.executorRunning ? sum(tasks) : total
  if (contains(available, needed)) return undefined
  const message = `needs ${formatResources(needed)}, but only ${formatResources(available)} is offered`
  return fault('CLAIM', place, message)
}

/**
 * Whether an executor has less than the recommended minimum. An error in a task group, a warning
 * for a custom executor in LAUNCH. `mustHaveDisk` is true in a task group.
 */
export function executorMinimumFault(
  executor: Resources,
  mustHaveDisk: boolean,
  place = 'executor.resources',
): Fault | undefined {
  if ((scalarMillis(executor, 'cpus') ?? 0) < EXECUTOR_CPU_MILLIS_MIN) {
    return fault('EXECUTOR', place, 'must have at least 0.01 cpus')
  }
  if ((wholeMegabytes(executor, 'mem') ?? 0) < EXECUTOR_MEMORY_MB_MIN) {
    return fault('EXECUTOR', place, `must have at least ${EXECUTOR_MEMORY_MB_MIN} MB of mem`)
  }
  if (mustHaveDisk && scalarMillis(executor, 'disk') === undefined) {
    return fault('EXECUTOR', place, 'must have disk')
  }
  return undefined
}

/** Where `task.limits` must be enforced. */
export interface LimitsContext {
  /** The agent has TASK_RESOURCE_LIMITS. */
  readonly supported: boolean
  /** The task is a member of a group and uses the executor's cgroups. */
  readonly sharesCgroups: boolean
}

/**
 * `task.limits`: cpus, mem and disk, each requested and not below the request, and pids. Infinity
 * is allowed. Mesos has only the first two.
 */
export function checkLimits(
  limits: Readonly<Record<string, ValueScalar>>,
  requested: Resources,
  context: LimitsContext,
): Fault | undefined {
  const names = Object.keys(limits)
  if (names.length === 0) return undefined
  // An agent without cgroups keeps the promise of no limit, and can measure a sandbox.
  const isLimited = names.some(
    (name) => name !== 'disk' && Number(limits[name]!.value) !== Number.POSITIVE_INFINITY,
  )
  if (isLimited && !context.supported) {
    return fault('LIMITS', 'limits', 'needs an agent with the capability TASK_RESOURCE_LIMITS')
  }
  if (context.sharesCgroups) {
    return fault('LIMITS', 'limits', 'needs share_cgroups to be false for a task of a group')
  }
  for (const name of names) {
    const place = `limits.${name}`
    if (name === 'pids') {
      if (limits[name]!.value >= 1) continue
      return fault('LIMITS', place, 'must be 1 or more')
    }
    if (!['cpus', 'mem', 'disk'].includes(name))
      return fault('LIMITS', place, 'must be cpus, mem, disk or pids')
    const request = scalarMillis(requested, name)
    if (request === undefined) return fault('LIMITS', place, `requires a request for ${name}`)
    // A limit that is not a number is below every request.
    if (!(toMillis(limits[name]!.value) >= request)) {
      return fault('LIMITS', place, 'must not be below the request')
    }
  }
  return undefined
}

/**
 * The resources that a LAUNCH may use: the rest of the offers, and every shared volume as often as
 * there were copies, because earlier tasks of the same ACCEPT do not consume a shared volume.
 */
export function availableToLaunch(remaining: Resources, offered: Resources): Resources {
  return add(
    filter(remaining, (resource) => !isShared(resource)),
    filter(offered, isShared),
  )
}

/** Additional copies of shared volumes that `claimed` needs; allocated on demand. */
export function additionalCopies(remaining: Resources, claimed: Resources): Resources {
  return subtract(filter(claimed, isShared), filter(remaining, isShared))
}

function checkConsumer(list: readonly Resource[], place: string): Checked<Resources> {
  const canonical = checkResources(list, place)
  if (!canonical.ok) return canonical
  const collection = merge(canonical.value)
  const problem =
    checkPersistenceIds(distinct(collection), place) ??
    checkAllocationRole(canonical.value, place) ??
    checkRevocableMix(canonical.value, place)
  return problem === undefined ? ok(collection) : err(problem)
}
