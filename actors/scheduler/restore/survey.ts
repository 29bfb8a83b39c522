/** Asks the master what runs where. */
import { decode, encode } from '../../../protocol/codec.ts'
import type { Reply } from '../../../protocol/message.ts'
import type { GetAgents, GetTasks } from '../../../protocol/operator/index.ts'
import { joinPages } from '../../../protocol/paging.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { isTerminal } from '../../../protocol/v1/status.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { isPartTaskId } from '../../../protocol/work/names.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type Origin, originOf } from '../core/labels.ts'

const TIMEOUT_MS = 10_000
const PAGE_SIZE = 1000

export interface RunningTask {
  readonly task: Task
  readonly agent: AgentInfo
  readonly origin: Origin
}

export interface Survey {
  readonly agents: readonly AgentState[]
  /** The framework's tasks, by id. */
  readonly tasks: ReadonlyMap<string, RunningTask>
  /** Host names of the agents that the master still expects, by id. */
  readonly awaited: ReadonlyMap<string, string>
}

/** Calls `then` with undefined if no master answers. */
export function survey(
  cx: Context,
  frameworkId: string,
  then: (found: Survey | undefined) => void,
): void {
  // Agents first: one that returns in between still counts as awaited, and is looked at again.
  readList<Reply<typeof GetAgents>>(cx, 'GET_AGENTS', (ofAgents) => {
    if (ofAgents === undefined) return then(undefined)
    const { agents, recovered_agents } = ofAgents.get_agents
    const infos = [...agents.map(({ agent_info }) => agent_info), ...recovered_agents]
    const byId = new Map(infos.map((info) => [info.id?.value, info]))
    readList<Reply<typeof GetTasks>>(cx, 'GET_TASKS', (ofTasks) => {
      if (ofTasks === undefined) return then(undefined)
      const tasks = new Map<string, RunningTask>()
      for (const task of ofTasks.get_tasks.tasks) {
        if (task.framework_id.value !== frameworkId || isTerminal(task.state)) continue
        // The main task stands for its instance.
        if (isPartTaskId(task.task_id.value)) continue
        const agent = byId.get(task.agent_id.value)
        // Its agent has joined in between.
        if (agent === undefined) return then(undefined)
        tasks.set(task.task_id.value, { task, agent, origin: originOf(task) })
      }
      const awaited = new Map(
        recovered_agents.map(({ id, hostname }) => [id?.value ?? '', hostname]),
      )
      then({ agents, tasks, awaited })
    })
  })
}

function readList<Answer extends object>(
  cx: Context,
  type: string,
  then: (answer: Answer | undefined) => void,
): void {
  type Page = Answer & { readonly next_page_token?: string }
  const pages: Page[] = []
  const ask = (paging: object) => {
    const call = encode({ type, page_size: PAGE_SIZE, ...paging })
    cx.request(subjects(cx.cluster).masterCall, call, { timeoutMs: TIMEOUT_MS }, (outcome) => {
      const decoded = outcome.ok ? decode(outcome.value) : undefined
      const page = decoded?.ok ? (decoded.value.value as Page) : undefined
      if (page === undefined || 'error' in page) return then(undefined)
      pages.push(page)
      if (page.next_page_token === undefined) then(joinPages(pages))
      else ask({ page_token: page.next_page_token })
    })
  }
  ask({})
}
