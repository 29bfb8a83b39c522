/** The output and the files of a task that only the scheduler of services and jobs remembers. */

import { ListFiles } from '../../../protocol/operator/index.ts'
import { GetScheduler } from '../../../protocol/work/identity.ts'
import { splitTaskId } from '../../../protocol/work/names.ts'
import {
  idOf,
  type RecordedTask,
  type Sandbox,
  searchSandbox,
} from '../../../src/sandbox/task-files.ts'
import { link } from '../../../src/ui/address.ts'
import type { MissingView, SandboxView, TaskView } from '../../../src/ui/view-models/index.ts'
import { agentCaller } from '../cluster/ask-agent.ts'
import { askScheduler } from '../cluster/ask-scheduler.ts'
import { ignoring } from '../http/responses.ts'
import type { Page } from './views/sources.ts'
import { taskView } from './views/tasks.ts'

/** In an address, for a record without the id of its agent. */
const anyAgent = '-'

/** The address of a task's output, which works for as long as its sandbox exists. */
export function outputLink(task: RecordedTask): string {
  return link('sandboxes', `${task.agent_id ?? anyAgent}@${task.hostname}`, idOf(task), 'output')
}

/** Undefined if the sandbox does not exist, or cannot be reached. */
export function sandboxOf(
  task: RecordedTask,
  { contents, context }: Page,
): Promise<Sandbox | undefined> {
  const { agents, frameworks } = contents
  return searchSandbox(task, {
    async frameworks() {
      const answer = await askScheduler(GetScheduler, {}, context).catch(ignoring())
      // Without an answer, any framework may be the scheduler's.
      return answer?.get_scheduler.framework_ids ?? [...frameworks.keys()]
    },
    agents: async () => [...agents.values()].map(({ agent_info }) => agent_info),
    list: ({ agentId, path }) => agentCaller(agentId, context)(ListFiles, { list_files: { path } }),
  }).catch(ignoring())
}

/** `/sandboxes/AGENT@HOST/TASK`: the page of the task if the master knows it, else only its files. */
export async function sandboxView(page: Page): Promise<SandboxView | TaskView | MissingView> {
  const { path, contents } = page
  const [, place = '', id = ''] = path
  const [, agent = anyAgent, hostname = ''] = /^([\w.-]+)@(.*)$/s.exec(place) ?? []
  for (const row of contents.tasks) {
    if (row.id === id && row.agent === agent)
      return taskView({ ...page, path: ['tasks', row.framework, id] })
  }
  const task = { ...splitTaskId(id), agent_id: agent === anyAgent ? undefined : agent, hostname }
  const sandbox = await sandboxOf(task, page)
  if (sandbox === undefined) {
    return {
      page: 'missing',
      title: 'The files of this task are not available',
      text: `The sandbox of ${id} has been removed, or the agent on ${hostname} does not answer.`,
    }
  }
  return { page: 'sandbox', id, agent: sandbox.agentId, host: hostname, sandbox: sandbox.path }
}
