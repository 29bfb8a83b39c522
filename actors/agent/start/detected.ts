/**
 * Resources that are not configured are measured at each start, and may change with the machine.
 * This does not make a new agent. Held resources are kept in full: reservations and volumes
 * permanently, and tasks' resources until the start after their end.
 */
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  filter,
  isRevocable,
  merge,
  needsCheckpoint,
  quantitiesOf,
  resources,
} from '../../../src/resources/index.ts'
import type { Checkpoints } from '../disk/checkpoints.ts'

/** Raises the measured amounts to those that are held. */
export function withHeld(
  info: AgentInfo,
  measured: ReadonlySet<string>,
  held: readonly Resource[],
): AgentInfo {
  const needed = quantitiesOf(merge(held))
  const raised = (info.resources ?? []).map((resource) => {
    const { name, scalar } = resource
    if (!measured.has(name) || scalar === undefined) return resource
    return {
      ...resource,
      scalar: { value: Math.max(scalar.value, (needed.get(name) ?? 0) / 1000) },
    }
  })
  return { ...info, resources: raised }
}

/** Unreserved resources used by tasks and executors from before the restart. */
export function usedBy({ executors, tasks }: Checkpoints): Resource[] {
  return [...executors, ...tasks].flatMap(({ info }) => [
    ...filter(
      resources(info.resources ?? []),
      (each) => !needsCheckpoint(each) && !isRevocable(each),
    ),
  ])
}

/**
 * The measured names, with two exceptions for GPUs. An agent cannot lose all of them while some are
 * held. And it can always gain its first, because an old checkpoint lacks those that are only counted.
 */
export function freeToChange(
  measured: ReadonlySet<string>,
  before: AgentInfo,
  now: AgentInfo,
  held: readonly Resource[],
): ReadonlySet<string> {
  const hasGpus = (list: readonly Resource[] = []) => list.some(({ name }) => name === 'gpus')
  const names = new Set(measured)
  if (!hasGpus(before.resources)) names.add('gpus')
  if (hasGpus(held) && !hasGpus(now.resources)) names.delete('gpus')
  return names
}
