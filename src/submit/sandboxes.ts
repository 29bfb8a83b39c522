/** The sandboxes of the tasks of services and jobs, whether or not the master remembers them. */
import { GetAgents, ListFiles } from '../../protocol/operator/index.ts'
import { GetScheduler } from '../../protocol/work/identity.ts'
import { type FailureCause, GetRunTasks, type RunState } from '../../protocol/work/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { followCall } from '../cluster/sandbox.ts'
import {
  idOf,
  lastLines,
  type RecordedTask,
  type Sandbox,
  searchSandbox,
} from '../sandbox/task-files.ts'
import { callScheduler } from './client.ts'

/** Asked once for all tasks of a command. */
const knownFrameworks = new WeakMap<ClusterClient, Promise<readonly string[]>>()

/** @throws CommandError NOT_FOUND with the reason */
export async function findSandbox(client: ClusterClient, task: RecordedTask): Promise<Sandbox> {
  const task_id = idOf(task)
  const hostname = task.hostname
  const sandbox = await lookForSandbox(client, task).catch(async (error) => {
    const isSilent = ['NO_RESPONDERS', 'TIMEOUT'].includes(codeOf(error))
    if (isSilent && (await hasOtherAgent(client, task).catch(() => false)))
      throw new CommandError(
        'NOT_FOUND',
        `the files of ${task_id} are on ${hostname}, whose agent now has another id and does not serve them. An admin may find them in its work directory, under slaves/${task.agent_id}`,
        'A host gets a new agent id when it returns after "meseta agent gone".',
      )
    if (codeOf(error) !== 'NO_RESPONDERS') throw error
    throw new CommandError(
      'NOT_FOUND',
      `the files of ${task_id} are on ${hostname}, whose agent is not connected`,
      'Try again when the agent is back. To see the agents: meseta agent ls',
    )
  })
  if (sandbox !== undefined) return sandbox
  throw new CommandError(
    'NOT_FOUND',
    `${task_id} has no sandbox on ${hostname}: it has not started, or its sandbox was removed`,
    'Agents remove sandboxes after --gc-delay-ms, or earlier if their disk fills up.',
  )
}

async function hasOtherAgent(client: ClusterClient, { agent_id, hostname }: RecordedTask) {
  const onHost = (await agentsOf(client)).filter((agent) => agent.hostname === hostname)
  return (
    agent_id !== undefined && onHost.length > 0 && onHost.every(({ id }) => id?.value !== agent_id)
  )
}

async function agentsOf(client: ClusterClient) {
  const { agents, recovered_agents } = (await client.master(GetAgents)).get_agents
  return [...agents.map(({ agent_info }) => agent_info), ...recovered_agents]
}

/**
 * Undefined if it does not exist, or not yet.
 * @throws CommandError if the agent does not answer
 */
export function lookForSandbox(
  client: ClusterClient,
  task: RecordedTask,
): Promise<Sandbox | undefined> {
  return searchSandbox(task, {
    frameworks() {
      const ids = knownFrameworks.get(client) ?? frameworksOf(client)
      knownFrameworks.set(client, ids)
      ids.catch(() => knownFrameworks.delete(client))
      return ids
    },
    agents: () => agentsOf(client),
    list: ({ agentId, path }) => client.agent(agentId, ListFiles, { list_files: { path } }),
  })
}

/** The ids that the scheduler's framework has had. */
export async function frameworksOf(client: ClusterClient): Promise<readonly string[]> {
  return (await callScheduler(client, GetScheduler, {})).get_scheduler.framework_ids
}

/** The last task of each index of a run. The filter may be ignored. */
export async function tasksOfRun(
  client: ClusterClient,
  name: string,
  run: RunState,
  filter: { readonly index?: number; readonly state?: 'running' },
): Promise<RunState['tasks']> {
  // Only the full list tells why a task has failed.
  if (run.tasks_omitted !== true && run.failures === 0) return run.tasks
  const get_run_tasks = { name, run: run.number, ...filter }
  return (await callScheduler(client, GetRunTasks, { get_run_tasks })).get_run_tasks.tasks
}

/** The last lines of both streams of the task that has failed; undefined if they cannot be read. */
export async function lastOutput(
  client: ClusterClient,
  task: RecordedTask & FailureCause,
  count: number,
): Promise<{ readonly stdout: string[]; readonly stderr: string[] } | undefined> {
  try {
    const { agentId, path } = await findSandbox(client, { ...task, part: task.failed_part })
    const read = (name: string) =>
      lastLines(followCall({ client, agentId }), `${path}/${name}`, count)
    const [stdout, stderr] = await Promise.all([read('stdout'), read('stderr')])
    return { stdout, stderr }
  } catch (error) {
    return ignoreRefusal(error)
  }
}
