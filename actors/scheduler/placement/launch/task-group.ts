/**
 * Builds the operation that launches one instance: a main task with its parts, which are the init
 * tasks and sidecars. An instance without parts is a plain LAUNCH. An instance with parts is a
 * LAUNCH_GROUP, a task group of Mesos with an executor of its own. The scheduler records only the
 * main task, which stands for the whole task group (actors/executor/group-order.ts).
 */

import type { OfferOperation, Resource, TaskInfo } from '../../../../protocol/v1/index.ts'
import { volumeOfMount } from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import { isPersistentVolume, isShared } from '../../../../src/resources/index.ts'
import { networkOf } from '../../../../src/workloads/network.ts'
import { type Amounts, EXECUTOR_AMOUNTS, partsOf } from '../../../../src/workloads/parts.ts'
import { networkInfo } from '../../../../src/workloads/port-info.ts'
import { namedMounts } from '../../../../src/workloads/storage.ts'
import type { VolumeBinding } from '../../core/groups.ts'
import { volumeId } from '../../data/volumes/bindings.ts'
import { NAMED_FOLDER } from '../../data/volumes/named.ts'
import type { PlacedTask } from './placed.ts'
import { taskInfoOf } from './task-info.ts'

/**
 * The operation for one instance. In a task group, the executor and each part take their amounts
 * from the placed resources, and the main task gets the rest, with the ports and volumes.
 *
 * Example: of 1.51 placed cpus, the executor takes 0.01 and a sidecar 0.5, which leaves 1 to the
 * main task.
 * @param peers variables with the addresses of the other instances
 * @param finish adds the last fields to each task
 */
export function launchOf(
  main: PlacedTask,
  peers: Readonly<Record<string, string>>,
  finish: (task: TaskInfo) => TaskInfo,
): OfferOperation {
  const { template, placed, group, taskId } = main
  const parts = partsOf(template)
  if (parts.length === 0)
    return { type: 'LAUNCH', launch: { task_infos: [finish(withMounts(main, peers))] } }
  const rest = [...placed.resources]
  const network = networkOf(template) && networkInfo(template, placed.ports)
  const executor = {
    type: 'DEFAULT' as const,
    // The executor has the id of the main task, as for a single task. So the task's id leads to its
    // sandbox and its usage.
    executor_id: { value: taskId },
    name: group.name,
    resources: takeFrom(rest, EXECUTOR_AMOUNTS),
    ...(network && { container: { type: 'MESOS' as const, network_infos: [network] } }),
  }
  const tasks = parts.map(({ name, kind, task }): TaskInfo => {
    const info = withMounts({ ...main, task, part: name }, peers)
    // A sidecar of a service must keep running like its main task, unless it restarts only on
    // failure. A sidecar of a job may finish.
    const restart = ('restart' in task && task.restart) || 'always'
    const may_finish = group.run !== undefined || restart !== 'always'
    const lifecycle: TaskInfo['lifecycle'] = {
      ...(kind === 'init' ? { type: 'INIT' } : { type: 'SIDECAR', may_finish }),
      ...(restart === 'never' && { may_fail: true }),
      ...(task.after_main && { after_main: true }),
    }
    return { ...info, resources: takeFrom(rest, task), lifecycle }
  })
  tasks.push({ ...withMounts(main, peers), resources: rest })
  return {
    type: 'LAUNCH_GROUP',
    launch_group: { executor, task_group: { tasks: tasks.map(finish) } },
  }
}

/**
 * Describes one task with its mounts of named storage. Each task mounts what it needs, but only the
 * main task has the volumes among its resources.
 */
function withMounts(placedTask: PlacedTask, peers: Readonly<Record<string, string>>): TaskInfo {
  const { task, group, placed } = placedTask
  const info = taskInfoOf(placedTask, peers)
  const mounts = namedMounts(task).map(([path, { name, subpath, read_only = false }]) => {
    const binding = placed.storage?.bindings.get(qualifyName(name, roleOfName(group.name)))
    const volume = volumeId(binding as VolumeBinding, NAMED_FOLDER)
    return volumeOfMount(path, { volume, subpath, readOnly: read_only })
  })
  if (mounts.length === 0) return info
  const volumes = [...(info.container?.volumes ?? []), ...mounts]
  return { ...info, container: { type: 'MESOS', ...info.container, volumes } }
}

/**
 * Joins the operations for one offer: all single tasks go into one LAUNCH, and each task group
 * remains an operation. Three single tasks and two task groups give three operations.
 */
export function joinLaunches(launches: readonly OfferOperation[]): OfferOperation[] {
  const task_infos = launches.flatMap(({ launch }) => launch?.task_infos ?? [])
  const groups = launches.filter(({ type }) => type === 'LAUNCH_GROUP')
  if (task_infos.length === 0) return groups
  // A task group gets a shared volume only if no earlier launch has taken that volume, so such
  // groups go first.
  const first = groups.filter(({ launch_group }) =>
    launch_group?.task_group.tasks?.some(({ resources }) => resources?.some(isShared)),
  )
  const rest = groups.filter((group) => !first.includes(group))
  return [...first, { type: 'LAUNCH', launch: { task_infos } }, ...rest]
}

/**
 * Removes the cpus, mem and disk of `amounts` from `resources`, and returns the removed pieces.
 * Taking 0.5 cpus from a resource of 2 leaves a resource of 1.5. A volume is never split. The sums
 * are in thousandths, so that they are exact.
 */
function takeFrom(resources: Resource[], amounts: Amounts): Resource[] {
  const thousandths = (value = 0) => Math.round(value * 1000)
  const taken: Resource[] = []
  for (const name of ['cpus', 'mem', 'disk'] as const) {
    let wanted = thousandths(amounts[name])
    for (const resource of resources.filter((each) => each.name === name)) {
      if (wanted === 0 || isPersistentVolume(resource)) continue
      const size = thousandths(resource.scalar?.value)
      const share = Math.min(wanted, size)
      const piece = (value: number) => ({ ...resource, scalar: { value: value / 1000 } })
      wanted -= share
      taken.push(piece(share))
      const left = share < size ? [piece(size - share)] : []
      resources.splice(resources.indexOf(resource), 1, ...left)
    }
  }
  return taken
}
