/** Asks the master what runs where. */

import { GetTasks, type MasterTasks } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { isPartTaskId, splitTaskId } from '../../../protocol/work/names.ts'
import { type Origin, originOf } from '../core/labels.ts'
import { readList } from '../core/requests.ts'
import type { Core } from '../core/state.ts'
import type { ClusterSurvey, SurveyedAgent } from '../core/survey.ts'

const TIMEOUT_MS = 10_000
export interface RunningTask {
  readonly task: Task
  readonly agent: AgentInfo
  readonly origin: Origin
  /** The last status of each of its init tasks and sidecars that the master still lists. */
  readonly partStatuses: readonly TaskStatus[]
}

export interface Survey {
  /** It shows all that happened before this time (monotonic). */
  readonly askedMs: number
  readonly agents: readonly SurveyedAgent[]
  /** The framework's tasks, by id. */
  readonly tasks: ReadonlyMap<string, RunningTask>
  /** Those that have ended, as far as the master remembers them and knows their agents. */
  readonly ended: readonly RunningTask[]
  /** Host names of the agents that the master still expects, by id. */
  readonly awaited: ReadonlyMap<string, string>
}

/** Calls `then` with undefined if no master answers. */
export function survey(
  { cx, surveyor, driver }: Core,
  then: (found: Survey | undefined) => void,
): void {
  const askedMs = cx.monotonic()
  const failed = () => then(undefined)
  // An earlier survey may lack an agent that has returned with newer data. Agents come before tasks:
  // one that returns in between still counts as awaited, and is looked at again.
  surveyor.read({ notBeforeMs: askedMs }, (cluster) => {
    if (!cluster.ok) return failed()
    const take = ({ get_tasks }: Reply<typeof GetTasks>) =>
      then(surveyOf(cluster.value, get_tasks, driver.frameworkId, askedMs))
    readList(cx, GetTasks, failed, take, { timeoutMs: TIMEOUT_MS })
  })
}

function surveyOf(
  { registered: agents, awaited }: ClusterSurvey,
  { tasks: live, completed_tasks }: MasterTasks,
  frameworkId: string,
  askedMs: number,
): Survey | undefined {
  const infos = [...agents.map(({ agent_info }) => agent_info), ...awaited]
  const byId = new Map(infos.map((info) => [info.id?.value, info]))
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
      if (agent !== undefined) ended.push({ task, agent, origin: originOf(task), partStatuses: [] })
      continue
    }
    // Its agent has joined in between.
    if (agent === undefined) return undefined
    const id = task.task_id.value
    const partStatuses = (parts.get(id) ?? []).flatMap(({ statuses }) => statuses?.at(-1) ?? [])
    tasks.set(id, { task, agent, origin: originOf(task), partStatuses })
  }
  const hostnames = new Map(awaited.map(({ id, hostname }) => [id?.value ?? '', hostname]))
  return { askedMs, agents, tasks, ended, awaited: hostnames }
}

/** When its agent first or last reported on it. */
export function reportedMs({ task }: RunningTask, which: 'first' | 'last'): number | undefined {
  const seconds = task.statuses?.at(which === 'first' ? 0 : -1)?.timestamp
  return seconds === undefined ? undefined : seconds * 1000
}
