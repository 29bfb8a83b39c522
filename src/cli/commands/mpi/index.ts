/** `meseta mpi`: runs a parallel program on the agents, without ssh. */

import { randomUUID } from 'node:crypto'
import { basename } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { GetTasks } from '../../../../protocol/operator/index.ts'
import { RemoveJob, type RunState, StartJob } from '../../../../protocol/work/index.ts'
import { codeOf, exitCodes, usage } from '../../../base/command-error.ts'
import { nextSignal } from '../../../base/signals.ts'
import { agentsOf } from '../../../cluster/agents.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { allTasks } from '../../../cluster/tasks.ts'
import { holderVariables } from '../../../containers/exec/input.ts'
import { type FirstTask, nextAttempt, type RunWatch } from '../../../engines/mpi/attempts.ts'
import { mpiLauncher } from '../../../engines/mpi/launcher.ts'
import { needsDirectory } from '../../../engines/mpi/script.ts'
import { shareOfRank } from '../../../engines/mpi/share.ts'
import { exitStatusOf } from '../../../sandbox/task.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { applyWork } from '../../../submit/applying.ts'
import { callScheduler, describeJob, roleSetting } from '../../../submit/client.ts'
import { passing } from '../../../submit/runs.ts'
import { directoryOf, fromSubmitter } from '../../../submit/submitter.ts'
import { followTask } from '../../../submit/task-output.ts'
import { documentSettings } from '../../../submit/tasks/document.ts'
import { variablesOf } from '../../../submit/variables.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { job as jobField } from '../../../workloads/spec.ts'
import { parseAge } from '../../options/ages.ts'
import { command } from '../../options/command.ts'

/** How often to check whether the run has started. */
const lookMs = 250
/** How often to check whether its hosts are reachable. */
const hostsLookMs = 2000

export const mpiCommand = command({
  name: 'mpi',
  operands: '<program> [arguments...]',
  passThrough: true,
  summary: 'Run an MPI program on the agents and show its output.',
  about:
    'All ranks start together or none. Open MPI or MPICH and the program must be installed on the agents; ssh is not needed. It prints the output of all ranks, and exits with the code of mpirun. On a cluster with fewer processors than ranks, they share them. Ctrl-C ends the program.',
  examples: [
    ['meseta mpi -n 16 ./solver input.dat', '16 ranks on any agents'],
    ['meseta mpi -n 16 --inherit-env python3 solve.py', 'a script here, with your variables'],
    ['meseta mpi -n 16 --cpus 0.5 ./solver', 'two ranks per cpu'],
    ['meseta mpi -n 16 --per-task 4 ./solver', 'in groups of four on one host'],
    [
      'meseta mpi -n 16 --detach --time-limit 8h ./solver',
      'in the background, for 8 hours at most',
    ],
    ['meseta mpi -n 16 --role lab ./solver', 'within the share of the role lab'],
  ],
  shared: {
    ...connectionSettings,
    role: {
      ...roleSetting.role,
      description: "role to run in (default: your team's, else the scheduler's)",
    },
  },
  own: {
    ranks: option.integer('number of ranks', 1, { minimum: 1, short: 'n' }),
    per_task: option.integer('number of ranks that run together on one host', 1, { minimum: 1 }),
    cpus: option.number(
      'processors for each rank; 0: one, or a part of one if the cluster has too few',
      0,
      { amount: 'cpus' },
    ),
    mem: option.number('memory for each rank, in MB', 128, { amount: 'mem' }),
    env: option.list('environment variable of the ranks; without a value, it has yours', 'K[=V]', {
      short: 'e',
    }),
    inherit_env: documentSettings.inherit_env,
    workdir: option.text(
      'directory of the ranks (default: the current one for a relative program or script, else their sandboxes)',
      'PATH',
    ),
    user: documentSettings.user,
    time_limit: option.text('end the program if it runs longer, as in 2h', 'DURATION'),
    detach: option.flag('print the id of its run and exit; "meseta job" then shows and ends it', {
      short: 'd',
    }),
  },
  run: ({ options, operands, terminal }) => {
    const words = operands[0] === '--' ? operands.slice(1) : operands
    const { ranks, mem, user } = options
    const limitMs = options.time_limit === '' ? 0 : parseAge(options.time_limit, '--time-limit')
    const { env } = fromSubmitter(options, terminal)
    // A relative path is relative to the caller's directory, as with mpirun.
    const workdir = options.workdir || (needsDirectory(words, '.') ? '.' : '')
    const perTask = Math.min(options.per_task, ranks)
    const tasks = Math.ceil(ranks / perTask)
    const id = randomUUID()
    const program = basename(words[0] ?? '')
      .replaceAll(/[^A-Za-z0-9]+/g, '-')
      .slice(0, 20)
    const name = `mpi-${program}-${id.slice(0, 8)}`.replaceAll('--', '-')
    const describe = (cpus: number) => {
      const read = jobField.read({
        command: ['perl', '-e', mpiLauncher, '--', ...words],
        cpus: cpus * perTask,
        mem: mem * perTask,
        count: tasks,
        ports: ['mpi'],
        together: true,
        retries: 0,
        ...(limitMs > 0 && { time_limit: limitMs / 1000 }),
        ...(user !== '' && { user }),
        env: {
          // Ranks that wait for a message would keep the others from their shared processor.
          ...(cpus < 1 && { OMPI_MCA_mpi_yield_when_idle: '1' }),
          ...(workdir !== '' && { MPI_DIRECTORY: directoryOf(workdir, terminal.env) }),
          ...holderVariables(variablesOf(env)),
          MPI_SECRET: id,
          MPI_RANKS: String(ranks),
          MPI_PER_TASK: String(perTask),
        },
      })
      if (read.ok) return read.value
      throw usage(read.error.map(({ path, problem }) => `--${path[0]} ${problem}`).join('\n'))
    }
    // Mistakes are reported before the cluster is asked.
    describe(options.cpus || 1)
    return withCluster(options, async (client) => {
      const cpus = options.cpus || shareOfRank(await agentsOf(client), { tasks, perTask })
      if (options.cpus === 0 && cpus < 1) {
        terminal.note(`The cluster is small: each rank gets ${cpus} of a processor.`)
      }
      await applyWork(client, { job: { [name]: describe(cpus) } })
      const start = () => callScheduler(client, StartJob, { start_job: { name, one_off: true } })
      if (options.detach) {
        const { id = name } = (await start()).start_job.run
        terminal.out(`${id}\n`)
        terminal.note(`To follow its output: meseta job logs --follow ${id}`)
        return exitCodes.ok
      }
      const interrupted = nextSignal().then(() => exitCodes.interrupted)
      try {
        await start()
        const endings = [follow(client, name, terminal), lossOfHost(client, name, terminal)]
        return await Promise.race([...endings, interrupted])
      } finally {
        await callScheduler(client, RemoveJob, { remove_job: { name } })
      }
    })
  },
})

/** Prints the output of task 0, also after a preemption or a drain, and resolves with its exit code. */
async function follow(client: ClusterClient, name: string, terminal: Terminal): Promise<number> {
  let said: string | undefined
  let first: FirstTask | undefined
  let ended: RunState | undefined
  const watch: RunWatch = {
    async look() {
      const [run] = (await describeJob(client, name)).runs
      const isWaiting = first === undefined || (run?.ended === undefined && run?.failures === 0)
      if (isWaiting && run?.reason !== undefined && run.reason !== said)
        terminal.note(`${name}: ${run.reason}`)
      said = run?.reason
      return run
    },
    isLaunched: (id) =>
      allTasks(client).then(
        (tasks) => tasks.some(({ task_id }) => task_id.value === id),
        (error) =>
          [...passing, 'NO_RESPONDERS'].includes(codeOf(error)) ? false : Promise.reject(error),
      ),
    pause: () => sleep(lookMs),
  }
  while (ended === undefined) {
    const { run, task } = await nextAttempt(watch, first)
    if (task === undefined) ended = run
    else {
      if (first !== undefined) terminal.note(`${name} starts again from the beginning`)
      first = task
      const errors = { ...terminal, out: terminal.err }
      await Promise.all([
        followTask(client, task.task_id, { follow: true, stderr: false }, terminal),
        followTask(client, task.task_id, { follow: true, stderr: true }, errors),
      ])
    }
  }
  if (ended.state === 'finished') return exitCodes.ok
  terminal.note(`${name} ${ended.state}${ended.reason === undefined ? '' : `: ${ended.reason}`}`)
  const { get_tasks } = await client.master(GetTasks)
  const task = get_tasks.completed_tasks.find(({ task_id }) => task_id.value === first?.task_id)
  return exitStatusOf(task?.statuses?.at(-1)) || exitCodes.failure
}

/**
 * Resolves once a task has failed and the host of another is unreachable. The run would wait for
 * that host, perhaps for ever, although the program cannot go on.
 */
async function lossOfHost(
  client: ClusterClient,
  name: string,
  terminal: Terminal,
): Promise<number> {
  let said: string | undefined
  for (;;) {
    await sleep(hostsLookMs, undefined, { ref: false })
    // Whether the cluster answers is the concern of `follow`.
    const [job, listed] = await Promise.all([
      describeJob(client, name),
      client.master(GetTasks),
    ]).catch(() => [])
    const [run] = job?.runs ?? []
    const unreachable = new Set(listed?.get_tasks.unreachable_tasks.map((t) => t.task_id.value))
    const lost = run?.tasks.find(({ task_id }) => unreachable.has(task_id))?.hostname
    if (run === undefined || lost === undefined) continue
    if (run.failures > 0) {
      terminal.note(`${name} failed: the host ${lost} is unreachable`)
      return exitCodes.failure
    }
    if (lost !== said) terminal.note(`${name}: waiting for the host ${lost}, which is unreachable`)
    said = lost
  }
}
