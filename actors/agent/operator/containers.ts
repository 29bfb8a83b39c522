/** The containers of an agent and their resource usage, for operators. */

import type { GetContainers } from '../../../protocol/operator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { ContainerState } from '../../../protocol/v1/state.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import {
  type Resources,
  resources,
  scalarMillis,
  unallocate,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type ContainerPaths, containerUsage as countedIn } from '../../containers/index.ts'
import { nestedPaths } from '../../executor/index.ts'
import { runOf } from '../disk/paths.ts'
import { isLive } from '../phases.ts'
import { type AgentState, type Executor, executorsOf } from '../state.ts'
import { type Counters, GroupUsage } from '../usage/groups.ts'
import { heldBy } from '../usage/held.ts'
import { type ProcessUsage, usageIn } from '../usage/processes.ts'
import type { LaunchedContainer } from './launched/state.ts'

const groups = new WeakMap<Executor, GroupUsage>()

interface ListedContainer {
  readonly run: ContainerPaths
  readonly document: Pick<ContainerState, 'container_id'> & Partial<ContainerState>
  readonly held: Resources
}

/** Optional additions to the containers of executors. */
type ListOptions = NonNullable<Payload<typeof GetContainers>['get_containers']>

export async function containersOf(
  state: AgentState,
  { show_nested = false, show_standalone = false }: ListOptions,
  cx: Context,
): Promise<ContainerState[]> {
  const live = executorsOf(state).filter(({ pid }) => pid !== undefined)
  const own = [...state.launched.containers.values()].filter(({ pid }) => pid !== undefined)
  const isWanted = ({ record: { id } }: LaunchedContainer) =>
    id.parent === undefined ? show_standalone : show_nested
  const executors = live.map((executor) => ({ executor, ...ofExecutor(state, executor) }))
  const launched = own.filter(isWanted).map(ofOperator)
  const countersOf = await measure(
    [...executors.flatMap(({ parent, tasks }) => [parent, ...tasks]), ...launched],
    cx,
  )
  const timestamp = cx.ports.clock.now() / 1000
  const stateOf = (container: ListedContainer, counters = countersOf(container)) => ({
    container_status: { container_id: container.document.container_id },
    ...container.document,
    resource_statistics: { timestamp, ...counters },
  })
  return [
    ...executors.flatMap(({ executor, parent, tasks }) => {
      if (executor.command) return stateOf(parent)
      const group = groups.get(executor) ?? new GroupUsage()
      groups.set(executor, group)
      const parts = new Map(
        tasks.map((task) => [task.document.container_id.value, countersOf(task)]),
      )
      const total = stateOf(parent, group.total(countersOf(parent), parts))
      return [total, ...(show_nested ? tasks.map((task) => stateOf(task)) : [])]
    }),
    ...launched.map((container) => stateOf(container)),
  ]
}

/** The result tells the usage of each of the containers, without those nested in it. */
async function measure(
  containers: readonly ListedContainer[],
  { ports }: Context,
): Promise<(container: ListedContainer) => Counters> {
  const usage = await usageIn(
    ports.disk,
    containers.map(({ run }) => run.control),
  )
  // The counters of its control groups are more exact and complete.
  const counted = new Map(
    await Promise.all(
      containers.map(async ({ run }) => [run, await countedIn(run, ports)] as const),
    ),
  )
  return ({ run, held }) => ({
    cpus_limit: (scalarMillis(held, 'cpus') ?? 0) / 1000,
    mem_limit_bytes: Math.round(((scalarMillis(held, 'mem') ?? 0) / 1000) * mebibyte),
    ...statisticsOf(usage.get(run.control)),
    ...counted.get(run),
  })
}

/** The container of an executor, and the containers of the tasks in its groups. */
function ofExecutor(
  state: AgentState,
  executor: Executor,
): { readonly parent: ListedContainer; readonly tasks: readonly ListedContainer[] } {
  const { framework, info, container } = executor
  const run = runOf(state, executor)
  const document = {
    framework_id: { value: framework.id },
    executor_id: info.executor_id,
    ...(info.name === undefined ? {} : { executor_name: info.name }),
    container_id: { value: container },
  }
  const tasks: ListedContainer[] = []
  const others = new Map(executor.tasks)
  for (const [id, task] of executor.command ? [] : executor.tasks) {
    const { container_status } = task.statuses.findLast((each) => each.container_status) ?? {}
    const { container_id } = container_status ?? {}
    if (!isLive(task) || container_status === undefined || !container_id?.parent) continue
    others.delete(id)
    tasks.push({
      run: nestedPaths(run, container_id.value),
      document: { ...document, container_id, container_status },
      held: unallocate(resources(task.info.resources ?? [])),
    })
  }
  return { parent: { run, document, held: heldBy({ ...executor, tasks: others }) }, tasks }
}

function ofOperator({ record: { id, run, task }, status }: LaunchedContainer): ListedContainer {
  const { container_status } = status ?? {}
  return {
    run,
    document: { container_id: id, container_status: { ...container_status, container_id: id } },
    held: resources(task.resources ?? []),
  }
}

function statisticsOf(usage: ProcessUsage | undefined) {
  if (usage === undefined) return {}
  return {
    processes: usage.processes,
    threads: usage.threads,
    cpus_user_time_secs: usage.userSeconds,
    cpus_system_time_secs: usage.systemSeconds,
    mem_rss_bytes: usage.memoryBytes,
  }
}
