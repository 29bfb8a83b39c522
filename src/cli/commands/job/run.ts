/** The commands that submit work: `job run` and `job start`. */
import { isDeepStrictEqual } from 'node:util'
import Type from 'typebox'
import { GetJob, type RunState, StartJob } from '../../../../protocol/work/index.ts'
import { roleOfName, shortName } from '../../../../protocol/work/names.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import type { SettingSchema } from '../../../settings/setting-types.ts'
import type { Values } from '../../../settings/settings.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import { applyWork, renderChanges } from '../../../submit/applying.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { runSentence } from '../../../submit/job-listings.ts'
import { packFiles, sendFiles } from '../../../submit/local-files.ts'
import { archiveOf, type FileToSend, fileToSend, sendFile } from '../../../submit/sending.ts'
import { documentHints, documentSettings, readOptions } from '../../../submit/tasks/document.ts'
import { variablesOf, wordsOf } from '../../../submit/variables.ts'
import { renderJson } from '../../../terminal/listing.ts'
import { type JobDocument, job as jobField } from '../../../workloads/spec.ts'
import { command } from '../../options/command.ts'
import { PLACEHOLDER, readList, withItem } from '../../workloads/each-line.ts'
import { prepareResults, type RunId, waitForRuns, waitSettings } from '../../workloads/job-wait.ts'
import { resolveWorkload } from '../../workloads/names.ts'
import { readWork } from '../../workloads/reading.ts'

const shared = { ...connectionSettings, ...outputSettings, ...roleSetting }

const inputSettings = {
  send: Type.Array(Type.String(), {
    description: 'local file or directory that each task finds in its sandbox',
    default: [],
    placeholder: 'PATH',
  }),
  each: Type.String({
    description: 'run a task for each line of this file (-: standard input), as {} or $MESETA_ITEM',
    default: '',
    placeholder: 'LIST',
  }),
  replace: Type.String({
    description: 'text in the command that stands for the line of --each; empty: none',
    default: PLACEHOLDER,
    placeholder: 'TEXT',
  }),
}

/** The fields of a job that is given on the command line. */
const jobSettings = {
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
  parallelism: Type.Integer({
    description: 'maximum number of tasks of a run at a time; 0: as many as fit',
    default: 0,
    minimum: 0,
  }),
  concurrency: Type.Integer({ description: 'number of runs at a time', default: 1, minimum: 1 }),
  retries: Type.Integer({ description: 'retries of each failed task', default: 2, minimum: 0 }),
  keep: Type.Integer({ description: 'number of ended runs to keep', default: 10, minimum: 1 }),
  time_limit: Type.String({
    description: 'end a run that takes longer, as in 2h',
    default: '',
    placeholder: 'DURATION',
  }),
  ...documentSettings,
}

export const runCommand = command({
  name: 'run',
  operands: '<file-or-name> [command...]',
  passThrough: 'name',
  summary: 'Create a job from a file or a command, and run it now or on schedule.',
  about:
    'A job that has no schedule and follows no other job runs now, and again with "start". While earlier runs go on, it waits in the queue. The next scheduled times are printed, so that you can check them.',
  examples: [
    ['meseta job run backup.toml', 'from a file'],
    [
      "meseta job run --schedule '0 3 * * *' --zone Europe/Berlin backup -- ./backup.sh",
      'every night at three',
    ],
    ['meseta job run --wait once -- /srv/migrate.sh', 'now, and exit with its result'],
    [
      'meseta job run --send fit.py --each samples.txt --results out fit -- python3 fit.py {}',
      'a local script, once for each line',
    ],
  ],
  shared,
  own: {
    ...jobSettings,
    ...inputSettings,
    ...waitSettings,
  },
  unknownOptionHint: { ...documentHints, '--timeout': 'The time limit of a run is --time-limit.' },
  run: ({ options, operands: [name = '', ...rest], terminal }) => {
    if (/^--?\w/.test(rest[0] ?? ''))
      throw usage(`put ${rest[0]} with the other options, before or after ${name}`)
    const words = wordsOf(rest)
    const isFile = words.length === 0 && options.image === ''
    const given = isFile ? jobsIn(name) : described(name, options, words)
    if (isFile && describesJob(options))
      terminal.note(
        `warning: ${name} describes the job, so options such as --count and --env are ignored`,
      )
    const starts = Object.keys(given).filter((each) => startsNow(given[each] as JobDocument))
    const waits = options.wait || options.results !== ''
    if (waits && starts.length === 0)
      throw usage('there is nothing to wait for, because no job starts now')
    if (options.each !== '' && Object.keys(given).length > 1)
      throw usage(`--each needs one job, but ${name} has several`)
    if (options.each !== '' && options.count > 1)
      throw usage('--each makes a task for each line: leave out --count')
    const { each, args, replace } = options
    if (each !== '' && args && replace !== '' && words.some((word) => word.includes(replace)))
      throw usage(
        `--args: ${replace} stands for the line only in a command; read $MESETA_ITEM instead`,
      )
    const inputs = inputsOf(options)
    const packed = packFiles({
      job: Object.fromEntries(
        Object.entries(given).map(([each, document]) => [each, inputs.addTo(document)]),
      ),
    })
    const { job } = packed.documents
    prepareResults(options)
    return withCluster(options, async (client) => {
      const byRole = new Map(Object.keys(job).map((each) => [roleOfName(each), each]))
      for (const each of byRole.values()) await inputs.send(client, each)
      await sendFiles(client, packed)
      const changes = await applyWork(client, { job })
      if (options.output !== 'json') terminal.out(renderChanges(changes, options.output, terminal))
      const started: RunId[] = []
      for (const name of starts) {
        // With its document, because somebody else may apply another one in between.
        const run = await startRun(client, { name, document: job[name] as JobDocument })
        checkAccepted(name, run)
        terminal.note(`started run ${run.number} of ${name}${run.reason ? `: ${run.reason}` : ''}`)
        started.push({ name, run: run.number })
      }
      if (options.output === 'json') {
        const withRuns = changes.map((change) => ({
          ...change,
          run: started.find(({ name }) => shortName(name) === shortName(change.name))?.run,
        }))
        terminal.out(renderChanges(withRuns, options.output, terminal))
      }
      return waits ? (await waitForRuns(client, started, options, terminal)).code : undefined
    })
  },
})

export const startCommand = command({
  name: 'start',
  operands: '<name> [variables...]',
  summary: 'Run a job now, or after its earlier runs, with additional variables.',
  about: 'Files and a list apply to this run only.',
  examples: [
    ['meseta job start backup', 'in addition to its schedule'],
    ['meseta job start report MONTH=2026-03', 'with a variable for its tasks'],
    [
      'meseta job start convert --each films.txt --wait',
      'once for each line, until all have ended',
    ],
  ],
  shared,
  own: { ...inputSettings, ...waitSettings },
  run: ({ options, operands: [given = '', ...pairs], terminal }) => {
    const env = variablesOf(pairs)
    const inputs = inputsOf(options)
    prepareResults(options)
    return withCluster(options, async (client) => {
      const name = await resolveWorkload(client, 'job', given)
      const own = async () => {
        const { document } = (await callScheduler(client, GetJob, { get_job: { name } })).get_job
        await inputs.send(client, name)
        return { document: inputs.addTo(document as JobDocument) }
      }
      const run = await startRun(client, { name, env, ...(!inputs.isEmpty && (await own())) })
      if (options.output === 'json') terminal.out(renderJson(run))
      else if (options.output === 'name') terminal.out(`${run.number}\n`)
      else if (run.state !== 'skipped') terminal.out(`${runSentence(name, run)}\n`)
      checkAccepted(name, run)
      if (!options.wait && options.results === '') return
      return (await waitForRuns(client, [{ name, run: run.number }], options, terminal)).code
    })
  },
})

async function startRun(
  client: ClusterClient,
  start_job: { name: string; env?: Record<string, string>; document?: JobDocument },
): Promise<RunState> {
  return (await callScheduler(client, StartJob, { start_job })).start_job.run
}

function checkAccepted(name: string, run: RunState): void {
  if (run.state !== 'skipped') return
  const advice = 'Start it again later. A job with overlap = "wait" queues its runs instead.'
  throw new CommandError('CONFLICT', runSentence(name, run), advice)
}

function startsNow({ schedule, after }: JobDocument): boolean {
  return schedule === undefined && after.length === 0
}

function jobsIn(path: string): Readonly<Record<string, JobDocument>> {
  const { job } = readWork([path])
  if (Object.keys(job).length > 0) return job
  throw usage(`${path} has no jobs`, `For its services: meseta apply -f ${path}`)
}

type Described = Values<typeof jobSettings>

function describesJob(options: Described): boolean {
  return Object.entries(jobSettings).some(
    ([key, schema]) =>
      !isDeepStrictEqual(options[key as keyof Described], (schema as SettingSchema).default),
  )
}

function described(name: string, options: Described, words: readonly string[]) {
  const { schedule, zone, count, together, retries, time_limit } = options
  const { parallelism, concurrency, keep } = options
  const document = readOptions(['job', jobField], options, words, {
    ...{ zone, count, together, retries, keep },
    ...(schedule !== '' && { schedule }),
    ...(time_limit !== '' && { time_limit }),
    ...(parallelism > 0 && { parallelism }),
    ...(concurrency > 1 && { concurrency }),
  })
  return { [name]: document }
}

/** Reads `--send` and `--each`, so that mistakes are reported before the cluster is asked. */
function inputsOf(options: Values<typeof inputSettings> & { readonly results: string }) {
  const lines = options.each === '' ? undefined : readList(options.each)
  const list = lines && fileToSend(Buffer.from(`${lines.join('\n')}\n`), 'list.txt', '--each')
  const archive = options.send.length > 0 ? archiveOf(options.send, options.results) : undefined
  const files = [archive, list].filter((file): file is FileToSend => file !== undefined)
  return {
    isEmpty: files.length === 0,
    async send(client: ClusterClient, name: string): Promise<void> {
      for (const file of files) await sendFile(client, name, file)
    },
    addTo(document: JobDocument): JobDocument {
      const { fetch = [], each } = document
      // With an earlier list, the command already refers to the line. Any `{}` left in it is its own.
      const command =
        each === undefined ? withItem(document.command, options.replace) : document.command
      return {
        ...document,
        // Last, so that these files replace others of the same name.
        ...(archive && {
          fetch: [...fetch.filter((each) => each !== archive.address), archive.address],
        }),
        ...(lines && list && { each: list.address, count: lines.length, command }),
      }
    },
  }
}
