/** Finds the sandbox of a framework's task, also one that has ended before the agent's last start. */
import { posix } from 'node:path'
import { isTaskContainerId, type TaskPlace } from '../../../protocol/scheduler/task-files.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import { type Disk, DiskError } from '../../../src/runtime/index.ts'
import { containerStatusOf } from '../../../src/sandbox/task.ts'
import { nestedPaths } from '../../executor/index.ts'
import { latestPath, type RunIds, runPaths } from '../disk/paths.ts'
import { recordedPrincipal } from '../disk/principals.ts'
import { isLive } from '../phases.ts'
import { type AgentState, type AgentTask, agentId } from '../state.ts'

export interface WantedTask {
  readonly framework: string
  readonly task: string
  readonly place: TaskPlace
}

export interface TaskSandbox {
  readonly path: string
  /** The sandbox of its executor. No task can replace this directory. */
  readonly root: string
  readonly place: Required<TaskPlace>
  /** Of the framework that has launched the task. */
  readonly principal: string | undefined
}

/** Undefined if the task has ended, or if the id now belongs to a task in another container. */
export function liveTask(state: AgentState, wanted: WantedTask): AgentTask | undefined {
  const task = state.frameworks.get(wanted.framework)?.tasks.get(wanted.task)
  const run = runOf(wanted.place.container_id)
  const isSame = run === undefined || run === task?.executor.container
  return task !== undefined && isSame && isLive(task) ? task : undefined
}

/** Reads the agent's state at once. The result is undefined if there is no such directory. */
export function sandboxSearch(
  state: AgentState,
  wanted: WantedTask,
): (disk: Disk) => Promise<TaskSandbox | undefined> {
  const { work_dir } = state.options
  const { executor, container } = recorded(state, wanted)
  const ids = { agent: agentId(state), framework: wanted.framework, executor, container: '' }
  const isInGroup = liveTask(state, wanted)?.executor.info.type === 'DEFAULT'

  return async (disk) => {
    const run = runOf(container) ?? (await idBehind(disk, latestPath(work_dir, ids)))
    if (run === undefined) return undefined
    const paths = runPaths(work_dir, { ...ids, container: run } satisfies RunIds)
    const root = paths.sandbox
    const nested = container?.parent
      ? container.value
      : await idBehind(disk, `${root}/tasks/${wanted.task}`, '../containers/')
    if (nested === undefined && isInGroup) return undefined
    const path = nested === undefined ? root : nestedPaths(paths, nested).sandbox
    // The tasks of a group can replace the inner ones with links.
    for (const each of nested === undefined ? [root] : [root, posix.dirname(path), path])
      if ((await disk.stat(each))?.kind !== 'directory') return undefined
    const container_id = nested ? { value: nested, parent: { value: run } } : { value: run }
    const place = { agent_id: { value: ids.agent }, executor_id: { value: executor }, container_id }
    return { path, root, place, principal: await recordedPrincipal(disk, root) }
  }
}

interface Recorded {
  readonly executor: string
  readonly container: ContainerId | undefined
}

/** The caller's container wins, because the id of a task may have been used again. */
function recorded(state: AgentState, { framework, task, place }: WantedTask): Recorded {
  const { executor_id, container_id } = place
  if (executor_id && container_id) return { executor: executor_id.value, container: container_id }
  const isWanted = (id: ContainerId | undefined) =>
    container_id === undefined || runOf(id) === runOf(container_id)
  const held = state.frameworks.get(framework)?.tasks.get(task)?.executor
  if (held !== undefined && isWanted({ value: held.container })) {
    const container = container_id ?? { value: held.container }
    return { executor: held.info.executor_id.value, container }
  }
  const containerOf = (statuses: readonly AgentTask['statuses'][number][]) =>
    containerStatusOf({ statuses: [...statuses] })?.container_id
  const past = state.completedTasks.findLast(
    (each) =>
      each.framework === framework &&
      each.info.task_id.value === task &&
      isWanted(containerOf(each.statuses)),
  )
  if (past !== undefined)
    return { executor: past.executor, container: container_id ?? containerOf(past.statuses) }
  // The executor of a command has the id of its task.
  return { executor: executor_id?.value ?? task, container: container_id }
}

/** The id of the executor's container. */
function runOf(container: ContainerId | undefined): string | undefined {
  return (container?.parent ?? container)?.value
}

/** The id of the container that a link leads to. */
async function idBehind(disk: Disk, link: string, prefix = ''): Promise<string | undefined> {
  try {
    const target = await disk.readlink(link)
    const id = posix.basename(target)
    return target.startsWith(prefix) && isTaskContainerId(id) ? id : undefined
  } catch (error) {
    if (error instanceof DiskError) return undefined
    throw error
  }
}
