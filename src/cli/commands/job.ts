/** `meseta job`: commands that run on a schedule, after other jobs or on request, and then end. */
import Type from 'typebox'
import {
  GetJob,
  GetJobs,
  type JobState,
  PauseJob,
  RemoveJob,
  type RunState,
  StartJob,
  StopRun,
} from '../../../protocol/work.ts'
import { job as jobField } from '../../workloads/spec.ts'
import { clusterCommand } from '../cluster/cluster-command.ts'
import { type ClusterClient, withCluster } from '../cluster/connection.ts'
import { notFound, resolveId, resolveToEnd } from '../cluster/ids.ts'
import { usage } from '../errors.ts'
import { command, noun } from '../options/command.ts'
import {
  connectionSettings,
  outputSettings,
  watchSettings,
  yesSetting,
} from '../options/shared-settings.ts'
import {
  type Listing,
  printOrWatch,
  renderFacts,
  renderJson,
  renderListing,
} from '../output/listing.ts'
import { age, timestamp, timestampWithZone } from '../output/times.ts'
import { applyWork, readWork, renderChanges } from '../workloads/applying.ts'
import { callScheduler } from '../workloads/client.ts'
import { followSettings, followTask } from '../workloads/output.ts'
import { commandFields, variableSettings, variablesOf, wordsOf } from '../workloads/variables.ts'

const shared = { ...connectionSettings, ...outputSettings }

async function candidates(client: ClusterClient) {
  const { get_jobs } = await callScheduler(client, GetJobs, {})
  return get_jobs.jobs.map((job) => ({ id: job.name, ...job }))
}

/** Finds a job by its name or a unique prefix of it. */
async function nameOf(client: ClusterClient, given: string): Promise<string> {
  return resolveId('job', given, await candidates(client)).name
}

async function jobOf(client: ClusterClient, name: string) {
  return (await callScheduler(client, GetJob, { get_job: { name } })).get_job
}

const run = command({
  name: 'run',
  operands: '<file-or-name> [command...]',
  passThrough: 'name',
  summary: 'Create a job from a file or a command, and run it on schedule.',
  about:
    'Without a schedule it runs now, and again with "start". The next scheduled times are printed, so that you can check them.',
  examples: [
    ['meseta job run backup.toml', 'from a file'],
    [
      "meseta job run --schedule '0 3 * * *' --zone Europe/Berlin backup -- ./backup.sh",
      'every night at three',
    ],
    ['meseta job run once -- ./migrate.sh', 'now'],
  ],
  shared,
  own: {
    schedule: Type.String({
      description: 'cron, "every 15m", or R/START/PERIOD (default: run now)',
      default: '',
      placeholder: 'SCHEDULE',
    }),
    zone: Type.String({ description: 'time zone of the schedule', default: 'UTC' }),
    count: Type.Integer({
      description: 'number of tasks in a run',
      default: 1,
      minimum: 1,
      short: 'n',
    }),
    together: Type.Boolean({ description: 'start all tasks together or none', default: false }),
    cpus: Type.Number({ description: 'cpus for each task', default: 0.1, amount: 'cpus' }),
    mem: Type.Number({ description: 'memory for each task, in MB', default: 32, amount: 'mem' }),
    gpus: Type.Integer({ description: 'GPUs for each task', default: 0, minimum: 0 }),
    ...variableSettings('tasks'),
  },
  run: ({ options, operands, terminal }) => {
    const [name = '', ...given] = operands
    const words = wordsOf(given)
    const documents =
      words.length === 0 ? readWork([name]) : { job: { [name]: described(options, words) } }
    return withCluster(options, async (client) => {
      const changes = await applyWork(client, { job: documents.job })
      terminal.out(renderChanges(changes, options.output, terminal))
      if (words.length === 0 || options.schedule !== '') return
      const { start_job } = await callScheduler(client, StartJob, { start_job: { name } })
      terminal.note(`started run ${start_job.run.number} of ${name}`)
    })
  },
})

interface Described {
  readonly schedule: string
  readonly zone: string
  readonly count: number
  readonly together: boolean
  readonly cpus: number
  readonly mem: number
  readonly gpus: number
  readonly user: string
  readonly env: readonly string[]
  readonly secret: readonly string[]
}

function described(options: Described, words: readonly string[]) {
  const { schedule, zone, count, together, cpus, mem, gpus } = options
  const read = jobField.read({
    ...commandFields(words, options),
    ...(schedule !== '' && { schedule }),
    ...{ zone, count, together, cpus, mem },
    ...(gpus > 0 && { gpus }),
  })
  if (read.ok) return read.value
  throw usage(read.error.map(({ path, problem }) => `--${path[0]} ${problem}`).join('\n'))
}

const ls = command({
  name: 'ls',
  summary: 'List the jobs, their next times and their last results.',
  examples: [['meseta job ls', 'a table']],
  shared: { ...shared, ...watchSettings },
  run: ({ options, terminal }) =>
    withCluster(options, (client) =>
      printOrWatch(options, terminal, async () => {
        const { get_jobs } = await callScheduler(client, GetJobs, {})
        return renderListing(listing, get_jobs.jobs, options.output, terminal)
      }),
    ),
})

const info = command({
  name: 'info',
  operands: '<name>',
  summary: 'Show one job, its next times and its last runs.',
  examples: [['meseta job info backup', 'including the reasons of failures']],
  shared: { ...shared, ...watchSettings },
  run: ({ options, operands, terminal }) =>
    withCluster(options, async (client) => {
      const name = await nameOf(client, operands[0]!)
      await printOrWatch(options, terminal, async () => {
        const answer = await jobOf(client, name)
        if (options.output === 'json') return renderJson(answer)
        const { job, next, runs } = answer
        const facts = [
          ['job', name],
          ['runs', `${job.trigger ?? 'when it is started'}${job.paused ? ', but is paused' : ''}`],
          ['next', next.map((at) => timestampWithZone(at * 1000)).join('\n') || '-'],
        ] as const
        const table = renderListing(runListing, runs, options.output, terminal)
        return options.output === 'name' ? table : `${renderFacts(facts, terminal)}\n${table}`
      })
    }),
})

const start = command({
  name: 'start',
  operands: '<name> [variables...]',
  summary: 'Run a job now, with additional variables.',
  examples: [
    ['meseta job start backup', 'in addition to its schedule'],
    ['meseta job start report MONTH=2026-03', 'with a variable for its tasks'],
  ],
  shared,
  run: ({ options, operands: [given = '', ...pairs], terminal }) => {
    const env = variablesOf(pairs)
    return withCluster(options, async (client) => {
      const name = await nameOf(client, given)
      const { run } = (await callScheduler(client, StartJob, { start_job: { name, env } }))
        .start_job
      if (options.output === 'json') terminal.out(renderJson(run))
      else if (options.output === 'name') terminal.out(`${run.number}\n`)
      else
        terminal.out(
          `run ${run.number} of ${name} is ${run.state}${run.reason ? `: ${run.reason}` : ''}\n`,
        )
    })
  },
})

const logs = clusterCommand({
  name: 'logs',
  operands: '<name> [run] [index]',
  summary: 'Print the output of a run.',
  examples: [
    ['meseta job logs backup', 'the last run'],
    ['meseta job logs backup 17 --stderr', 'standard error of run 17'],
  ],
  own: followSettings,
  async run({ client, options, operands: [given = '', number, index = '0'], terminal }) {
    const name = await nameOf(client, given)
    const runs = (await jobOf(client, name)).runs.filter(({ tasks }) => tasks.length > 0)
    const run = runs.find((each) => number === undefined || String(each.number) === number)
    const known = runs.map((each) => ({ id: String(each.number) }))
    if (run === undefined) throw notFound('run with output', number ?? name, known)
    const task = run.tasks.find((each) => String(each.index) === index)
    if (task === undefined)
      throw notFound(
        'task',
        index,
        run.tasks.map((each) => ({ id: String(each.index) })),
      )
    await followTask(client, task.task_id, options, terminal)
  },
})

/** Implements `pause` and `resume`. */
function pausing(name: string, paused: boolean, summary: string, done: string) {
  return clusterCommand({
    name,
    section: `job_${name}`,
    operands: '<name>',
    summary,
    examples: [[`meseta job ${name} backup`, done]],
    async run({ client, operands, terminal }) {
      const job = await nameOf(client, operands[0]!)
      await callScheduler(client, PauseJob, { pause_job: { name: job, paused } })
      terminal.out(`${job} ${done}\n`)
    },
  })
}

const stop = clusterCommand({
  name: 'stop',
  operands: '<name> [run]',
  summary: 'End a run of a job: the last one, or the one with the given number.',
  examples: [['meseta job stop backup', 'the current run']],
  async run({ client, operands: [given = '', number], terminal }) {
    const name = await nameOf(client, given)
    const active = (await jobOf(client, name)).runs.filter(({ state }) =>
      ['waiting', 'running'].includes(state),
    )
    const run = active.find((each) => number === undefined || String(each.number) === number)
    if (run === undefined) {
      throw notFound(
        'active run',
        number ?? name,
        active.map((each) => ({ id: String(each.number) })),
      )
    }
    await callScheduler(client, StopRun, { stop_run: { name, run: run.number } })
    terminal.out(`ending run ${run.number} of ${name}\n`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a job and end its runs.',
  examples: [['meseta job rm backup', 'including its history']],
  own: yesSetting,
  async run({ client, options, operands, terminal }) {
    const caution = { yes: options.yes, terminal, strict: true }
    const { name } = await resolveToEnd('job', operands[0]!, await candidates(client), caution)
    await callScheduler(client, RemoveJob, { remove_job: { name } })
    terminal.out(`${name} is removed\n`)
  },
})

export const jobCommand = noun('job', 'Manage jobs, which run on a schedule or on request.', [
  run,
  ls,
  info,
  start,
  logs,
  pausing('pause', true, 'Suspend the schedule of a job.', 'is paused'),
  pausing('resume', false, 'Resume the schedule of a job.', 'runs on schedule again'),
  stop,
  rm,
])

const listing: Listing<JobState> = {
  empty: 'There are no jobs. Create one with "meseta job run" or "meseta apply".',
  name: ({ name }) => name,
  document: (job) => job,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'RUNS', value: ({ trigger }) => trigger ?? 'on request' },
    {
      title: 'NEXT',
      value: ({ paused, next }) => (paused ? 'paused' : timestamp(next && next * 1000)),
    },
    { title: 'LAST', value: ({ last }) => last?.state ?? '-' },
    { title: 'REASON', value: ({ last }) => last?.reason ?? '-' },
  ],
}

const runListing: Listing<RunState> = {
  empty: 'It has not run yet.',
  name: ({ number }) => String(number),
  document: (run) => run,
  columns: [
    { title: 'RUN', value: ({ number }) => String(number), right: true },
    { title: 'DUE', value: ({ due }) => timestamp(due * 1000) },
    { title: 'CAUSE', value: ({ cause }) => cause },
    { title: 'STATE', value: ({ state }) => state },
    {
      title: 'TOOK',
      value: ({ begun, ended }) => (begun ? age(begun * 1000, ended && ended * 1000) : '-'),
      right: true,
    },
    { title: 'FAILURES', value: ({ failures }) => String(failures), right: true },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}
