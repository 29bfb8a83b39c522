/**
 * `meseta run -it` for the member of a team, whose login cannot be a framework. A job holds the
 * resources, and the command runs in its task as with `meseta task exec`.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { GetRun, RemoveJob, type RunState, StartJob } from '../../../../protocol/work/index.ts'
import { CommandError, exitCodes, usage } from '../../../base/command-error.ts'
import { onStopSignals } from '../../../base/signals.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { execInTask } from '../../../cluster/exec.ts'
import { allTasks } from '../../../cluster/tasks.ts'
import { applyWork } from '../../../submit/applying.ts'
import { callScheduler } from '../../../submit/client.ts'
import { isActive } from '../../../submit/job-listings.ts'
import { readOptions } from '../../../submit/tasks/document.ts'
import { job as jobField } from '../../../workloads/spec.ts'
import { lineIn } from '../../../workloads/workdir.ts'
import { type FollowRun, uniqueName } from './specs.ts'

const LOOK_MS = 250
/** The exit code of a shell for a program that it cannot find. */
const NOT_FOUND = 127

/**
 * The task reads a pipe that the session holds open, so it ends even if this program is killed. The
 * first pause is for a session that never comes, and the second lets it report its exit code.
 */
const pipe = '"$MESOS_SANDBOX/.session"'
const holder = `mkfifo ${pipe} 2>/dev/null; { sleep 120; : >${pipe}; } & cat ${pipe}; sleep 10`
const session = `mkfifo ${pipe} 2>/dev/null; exec 9<>${pipe}; trap : INT QUIT; "$@" 9>&-`

type Given = Omit<FollowRun, 'work'>

/** Resolves with the exit code of the command. @throws CommandError */
export async function runAsJob(given: Given): Promise<number> {
  const { options, operands, terminal, timeoutMs } = given
  const client = { ...given.client, role: options.role === '*' ? '' : options.role }
  const [first, ...rest] = operands[0] === '--' ? operands.slice(1) : operands
  if (first === undefined || options.args)
    throw usage(
      'the command is missing',
      "A member cannot run an image's own command with -i or -t.",
    )
  if (options.ip !== '' || options.revocable)
    throw usage('--ip, --revocable: a member cannot use them')
  const words = options.shell ? ['/bin/sh', '-c', [first, ...rest].join(' ')] : [first, ...rest]
  const { workdir, image } = options
  const line = workdir === '' || image !== '' ? session : lineIn(workdir, session)
  const task = { ...options, shell: false, port: [], login: [] }
  const document = readOptions(['job', jobField], task, ['/bin/sh', '-c', holder], {
    description: `interactive: ${first}`,
    retries: 0,
    ...(timeoutMs !== undefined && { time_limit: timeoutMs / 1000 }),
  })
  const name = uniqueName(`run-${given.name.slice(0, 48)}`)
  const interruption = new AbortController()
  const forgetSignals = onStopSignals(() => interruption.abort())
  await applyWork(client, { job: { [name]: document } })
  try {
    await callScheduler(client, StartJob, { start_job: { name, one_off: true } })
    const running = await runningTask({ ...given, client, name }, interruption.signal)
    if (running === undefined) return exitCodes.interrupted
    const exec = { program: '/bin/sh', args: ['-c', line, 'sh', ...words] }
    const { interactive: input, tty } = options
    const end = await execInTask(client, running, { ...exec, input, tty }, terminal).catch(
      (error: Error) => error,
    )
    const run = await runOf(client, name).catch((error: unknown) => {
      // Without contact to the cluster, the session's own error says more.
      throw typeof end === 'number' ? error : end
    })
    const { state, reason, tasks, begun = 0, ended = 0 } = run
    if (end === NOT_FOUND) terminal.note(`Probably a program is missing on ${tasks[0]?.hostname}.`)
    if (state !== 'failed' && state !== 'stopped') {
      if (typeof end === 'number') return end
      throw end
    }
    terminal.note(`${name} has ended: ${reason}`)
    const isLate = timeoutMs !== undefined && Math.ceil((ended - begun) * 1000) >= timeoutMs
    return isLate ? exitCodes.timeout : exitCodes.failure
  } finally {
    forgetSignals()
    await callScheduler(client, RemoveJob, { remove_job: { name } }).catch(() => {})
  }
}

async function runOf(client: ClusterClient, name: string): Promise<RunState> {
  return (await callScheduler(client, GetRun, { get_run: { name, run: 1 } })).get_run.run
}

/** Says what it waits for. Undefined after a signal. */
async function runningTask({ client, name, terminal }: Given, signal: AbortSignal) {
  let said: string | undefined
  for (; !signal.aborted; await pause(LOOK_MS)) {
    const run = await runOf(client, name)
    const [own] = run.tasks
    if (!isActive(run))
      throw new CommandError(
        'START_FAILED',
        `the task did not start${own ? ` on ${own.hostname}` : ''}: ${run.reason}`,
      )
    const tasks = own === undefined ? [] : await allTasks(client)
    const task = tasks.find(({ task_id }) => task_id.value === own?.task_id)
    if (task?.state === 'TASK_RUNNING') return task
    // The free amounts in a message change with each task that starts or ends.
    const codes = run.reasons?.flatMap(({ code }) => (code === 'AWAITS_OFFER' ? [] : code)).join()
    if (codes && codes !== said) terminal.note(`${name}: ${run.reason}`)
    said = codes
  }
  return undefined
}
