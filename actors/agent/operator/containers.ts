/** The containers of an agent and their resource usage, for operators. */
import type { Payload } from '../../../protocol/message.ts'
import type { GetContainers } from '../../../protocol/operator.ts'
import type { ContainerState } from '../../../protocol/v1/state.ts'
import {
  type Resources,
  resources,
  scalarMillis,
  unallocate,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { containerUsage as countedIn } from '../../containers/index.ts'
import { type ContainerPaths, nestedPaths } from '../../executor/index.ts'
import { runPaths } from '../disk/paths.ts'
import { isLive } from '../phases.ts'
import { type AgentState, type Executor, executorsOf } from '../state.ts'
import { idsOf } from '../tasks/executors.ts'
import { heldBy } from '../usage/held.ts'
import { type ProcessUsage, usageIn } from '../usage/processes.ts'
import type { LaunchedContainer } from './launched/state.ts'

const mebibyte = 2 ** 20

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
  const shown = [
    ...live.flatMap((executor) => [
      ofExecutor(state, executor),
      ...(show_nested && !executor.command ? ofTasks(state, executor) : []),
    ]),
    ...own.filter(isWanted).map(ofOperator),
  ]
  const usage = await usageIn(
    cx.ports.disk,
    shown.map(({ run }) => run.control),
  )
  // The counters of its control groups are more exact and complete.
  const counted = await Promise.all(shown.map(({ run }) => countedIn(run, cx.ports)))
  const timestamp = cx.ports.clock.now() / 1000
  return shown.map(({ run, document, held }, index) => ({
    container_status: { container_id: document.container_id },
    ...document,
    resource_statistics: {
      timestamp,
      cpus_limit: (scalarMillis(held, 'cpus') ?? 0) / 1000,
      mem_limit_bytes: Math.round(((scalarMillis(held, 'mem') ?? 0) / 1000) * mebibyte),
      ...statisticsOf(usage.get(run.control)),
      ...counted[index],
    },
  }))
}

function ofExecutor(state: AgentState, executor: Executor): ListedContainer {
  const { framework, info, container } = executor
  return {
    run: runPaths(state.options.work_dir, idsOf(state, executor)),
    document: {
      framework_id: { value: framework.id },
      executor_id: info.executor_id,
      ...(info.name === undefined ? {} : { executor_name: info.name }),
      container_id: { value: container },
    },
    held: heldBy(executor),
  }
}

/** Containers of the tasks in a group. */
function ofTasks(state: AgentState, executor: Executor): ListedContainer[] {
  const { run, document } = ofExecutor(state, executor)
  return [...executor.tasks.values()].filter(isLive).flatMap(({ info, statuses }) => {
    const container_status = statuses.at(-1)?.container_status
    const { container_id } = container_status ?? {}
    if (container_status === undefined || container_id?.parent === undefined) return []
    return {
      run: nestedPaths(run, container_id.value),
      document: { ...document, container_id, container_status },
      held: unallocate(resources(info.resources ?? [])),
    }
  })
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
