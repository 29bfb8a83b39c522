/** The users that tasks on an agent run, or ran, as. */
import type { Asker } from '../../../src/security/acl/index.ts'
import { locateIn } from '../operator/files.ts'
import type { AgentState } from '../state.ts'

/** Only operators reach an agent, because brokers keep frameworks away from it. */
export function askerOf(principal: string | undefined): Asker {
  return { principal, kind: 'operator' }
}

/** The user of a framework, even if it has ended. */
export function userOfFramework(state: AgentState, id: string | undefined): string | undefined {
  const { frameworks, completedFrameworks } = state
  const past = completedFrameworks.findLast((info) => info.id?.value === id)
  return (frameworks.get(id ?? '')?.info ?? past)?.user
}

/** The user who owns the sandbox that a path leads to, after any `..` in it. */
export function userAt(state: AgentState, path: string): string | undefined {
  const { within = '' } = locateIn(state)(path) ?? {}
  for (const { record } of state.launched.containers.values())
    if (record.run.sandbox === within) return record.task.command?.user || record.framework.user
  const [, framework, executor] =
    /\/frameworks\/([^/]+)\/executors\/([^/]+)\/runs$/.exec(within) ?? []
  const live = state.frameworks.get(framework ?? '')?.executors.get(executor ?? '')
  const past = state.completedTasks.findLast(
    (task) => task.framework === framework && task.executor === executor,
  )
  const command = live?.info.command ?? past?.info.executor?.command ?? past?.info.command
  return command?.user || userOfFramework(state, framework)
}
