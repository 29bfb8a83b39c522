/** Asks the master what runs where. */
import type { Message, Reply } from '../../../protocol/message.ts'
import { GetAgents, GetTasks } from '../../../protocol/operator/index.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { isPartTaskId, splitTaskId } from '../../../protocol/work/names.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type Origin, originOf } from '../core/labels.ts'
import { readList } from '../core/requests.ts'

const TIMEOUT_MS = 10_000
export interface RunningTask {
  readonly task: Task
  readonly agent: AgentInfo
  readonly origin: Origin
  /** The last status of each of its init tasks and sidecars that the master still lists. */
  readonly partStatuses: readonly TaskStatus[]
}

export interface Survey {
  readonly agents: readonly AgentState[]
  /** The framework's tasks, by id. */
  readonly tasks: ReadonlyMap<string, RunningTask>
  /** Those that have ended, as far as the master remembers them and knows their agents. */
  readonly ended: readonly RunningTask[]
  /** Host names of the agents that the master still expects, by id. */
  readonly awaited: ReadonlyMap<string, string>
}

/** Calls `then` with undefined if no master answers. */
export function survey(
  cx: Context,
  frameworkId: string,
  then: (found: Survey | undefined) => void,
): void {
  const read = <M extends Message>(list: M, next: (whole: Reply<M>) => void) =>
    readList(cx, list, () => then(undefined), next, { timeoutMs: TIMEOUT_MS })
  // Agents first: one that returns in between still counts as awaited, and is looked at again.
  read(GetAgents, ({ get_agents: { agents, recovered_agents } }) => {
    const infos = [...agents.map(({ agent_info }) => agent_info), ...recovered_agents]
    const byId = new Map(infos.map((info) => [info.id?.value, info]))
    read(GetTasks, (ofTasks) => {
      const { tasks: live, completed_tasks } = ofTasks.get_tasks
      const own = [...completed_tasks, ...live].filter(
        ({ framework_id }) => framework_id.value === frameworkId,
      )
      const parts = Map.groupBy(
        own.filter(({ task_id }) => isPartTaskId(task_id.value)),
        ({ task_id }) => splitTaskId(task_id.value).task_id,
      )
      const tasks = new Map<string, RunningTask>()
      const ended: RunningTask[] = []
      for (const task of own) {
        // The main task stands for its instance.
        if (isPartTaskId(task.task_id.value)) continue
        const agent = byId.get(task.agent_id.value)
        if (isTerminal(task.state)) {
          if (agent !== undefined)
            ended.push({ task, agent, origin: originOf(task), partStatuses: [] })
          continue
        }
        // Its agent has joined in between.
        if (agent === undefined) return then(undefined)
        const id = task.task_id.value
        const partStatuses = (parts.get(id) ?? []).flatMap(({ statuses }) => statuses?.at(-1) ?? [])
        tasks.set(id, { task, agent, origin: originOf(task), partStatuses })
      }
      const awaited = new Map(
        recovered_agents.map(({ id, hostname }) => [id?.value ?? '', hostname]),
      )
      then({ agents, tasks, ended, awaited })
    })
  })
}

/** When its agent first or last reported on it. */
export function reportedMs({ task }: RunningTask, which: 'first' | 'last'): number | undefined {
  const seconds = task.statuses?.at(which === 'first' ? 0 : -1)?.timestamp
  return seconds === undefined ? undefined : seconds * 1000
}
