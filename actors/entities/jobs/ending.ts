/** What `onDone` or `onError` gets for a run that has ended. */
import { FollowFile, ListFiles } from '../../../protocol/operator/index.ts'
import { GetScheduler } from '../../../protocol/work/identity.ts'
import { GetRunTasks, type RunTask, type Submission } from '../../../protocol/work/index.ts'
import { parseRunId } from '../../../protocol/work/run-ids.ts'
import { CallError } from '../../../src/runtime/index.ts'
import type { FollowCall } from '../../../src/sandbox/sandbox-file.ts'
import { lastLines, searchSandbox } from '../../../src/sandbox/task-files.ts'
import {
  causeFilter,
  ERROR_LINES,
  type LastOutput,
  RunError,
  resultOf,
} from '../../../src/workloads/run-result.ts'
import type { Ending } from '../xstate/exchange.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * @param submission undefined if the scheduler does not know the key
 * @param id of the run, as the entity has stored it
 * @throws Obstacle
 */
export async function endingOf(
  scheduler: Scheduler,
  submission: Submission | undefined,
  id = submission?.id,
): Promise<Ending> {
  if (submission?.id === undefined) {
    const advice = 'Check whether it has done its work before you run it again.'
    const message = `the scheduler no longer knows how ${id ? `run ${id}` : 'the run'} has ended, as after a restore from a backup`
    return { error: new CallError('NOT_FOUND', message, advice) }
  }
  const { state, reason } = submission
  const number = parseRunId(submission.id)?.number ?? 1
  const run = submission.run ?? { id: submission.id, number, state, ...(reason && { reason }) }
  if (state === 'finished') return { output: resultOf(run) }
  const task = await unfinishedTask(scheduler, submission).catch(ignoreRefusal)
  const output = task && (await lastOutput(scheduler, task).catch(ignoreRefusal))
  return { error: new RunError(run, task, output) }
}

async function unfinishedTask(
  scheduler: Scheduler,
  { name, run }: Submission,
): Promise<RunTask | undefined> {
  if (name === undefined || run === undefined) return undefined
  const get_run_tasks = { name, run: run.number, id: run.id, ...causeFilter(run) }
  const { tasks } = (await scheduler.once(GetRunTasks, { get_run_tasks })).get_run_tasks
  return tasks[0]
}

async function lastOutput(scheduler: Scheduler, task: RunTask): Promise<LastOutput | undefined> {
  const sandbox = await searchSandbox(
    { ...task, part: task.failed_part },
    {
      frameworks: async () => (await scheduler.once(GetScheduler, {})).get_scheduler.framework_ids,
      // Only tasks from before there were keys lack the id of their agent.
      agents: async () => [],
      list: ({ agentId, path }) => scheduler.askAgent(agentId, ListFiles, { list_files: { path } }),
    },
  )
  if (sandbox === undefined) return undefined
  const follow: FollowCall = async (request) => {
    const follow_file = { ...request, across_rotations: true }
    return (await scheduler.askAgent(sandbox.agentId, FollowFile, { follow_file })).follow_file
  }
  const read = (name: string) => lastLines(follow, `${sandbox.path}/${name}`, ERROR_LINES)
  const [stdout, stderr] = await Promise.all([read('stdout'), read('stderr')])
  return { stdout, stderr }
}

/** The machine must learn of the failure even if the task's host is gone. */
function ignoreRefusal(error: unknown): undefined {
  if (error instanceof CallError) return undefined
  throw error
}
