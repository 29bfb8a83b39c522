/** The users that tasks on an agent run, or ran, as, and their roles. */
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import { roleOfTaskId } from '../../../protocol/work/names.ts'
import { type Asker, allocatedRole } from '../../../src/security/acl/index.ts'
import { locateIn } from '../operator/files.ts'
import { completedTaskIn, executorOf, taskOf } from '../operator/find-container.ts'
import { launchedOf } from '../operator/launched/lifecycle.ts'
import type { AgentState, Executor } from '../state.ts'

/** Only operators reach an agent, because brokers keep frameworks away from it. */
export function askerOf(principal: string | undefined): Asker {
  return { principal, kind: 'operator' }
}

/** The user of a framework, even if it has ended. */
export function userOfFramework(state: AgentState, id: string | undefined): string | undefined {
  const { frameworks, completedFrameworks } = state
  const past = completedFrameworks.get(id ?? '')
  return (frameworks.get(id ?? '')?.info ?? past)?.user
}

/** The user of a container, even if it has ended; undefined if the agent does not know it. */
export function userOfContainer(state: AgentState, id: ContainerId): string | undefined {
  const { record } = launchedOf(state, id) ?? {}
  if (record !== undefined) return record.task.command?.user || record.framework.user
  const executor = executorOf(state, id)
  const task = executor && taskOf(executor, id)
  if (executor !== undefined && (id.parent === undefined || task !== undefined))
    return (task?.info.command ?? executor.info.command)?.user || executor.framework.info.user
  const past = completedTaskIn(state, id)
  if (past === undefined) return undefined
  const command = past.info.command ?? past.info.executor?.command
  return command?.user || userOfFramework(state, past.framework)
}

/** The user who owns the sandbox that a path leads to, after any `..` in it. */
export function userAt(state: AgentState, path: string): string | undefined {
  const { within = '' } = locateIn(state)(path) ?? {}
  for (const { record } of state.launched.containers.values())
    if (record.run.sandbox === within) return record.task.command?.user || record.framework.user
  const { framework, live, past } = executorAt(state, within)
  const command = live?.info.command ?? past?.info.executor?.command ?? past?.info.command
  return command?.user || userOfFramework(state, framework)
}

/** The role of a container's task; undefined if the agent does not know one. */
export function roleOfContainer(state: AgentState, id: ContainerId): string | undefined {
  const executor = executorOf(state, id)
  if (executor !== undefined) return roleOfExecutor(executor)
  return (
    allocatedRole(completedTaskIn(state, id)?.info) ??
    (id.parent && roleOfContainer(state, id.parent))
  )
}

/** The role of the task whose sandbox a path leads to. */
export function roleAt(state: AgentState, path: string): string | undefined {
  const [, name] = /^\/containers\/([^/]+)/.exec(path) ?? []
  const parent = state.launched.containers.get(name ?? '')?.record.id.parent
  if (parent !== undefined) return roleOfContainer(state, parent)
  const { executor, live, past } = executorAt(state, locateIn(state)(path)?.within ?? '')
  const known = (live && roleOfExecutor(live)) ?? allocatedRole(past?.info)
  // A sandbox outlives the agent's memory of its task.
  return known ?? roleOfTaskId(executor)
}

function roleOfExecutor({ info, tasks }: Executor): string | undefined {
  const [task] = tasks.values()
  return allocatedRole(task?.info) ?? allocatedRole(info)
}

/** @param runs the directory with the runs of an executor */
function executorAt(state: AgentState, runs: string) {
  const [, framework = '', executor = ''] =
    /\/frameworks\/([^/]+)\/executors\/([^/]+)\/runs$/.exec(runs) ?? []
  const live = state.frameworks.get(framework)?.executors.get(executor)
  const past = state.completedTasks.findLast(
    (task) => task.framework === framework && task.executor === executor,
  )
  return { framework, executor, live, past }
}
