/** The commands that submit work: `job run` and `job start`. */
import { createHash, randomUUID } from 'node:crypto'
import type { Payload } from '../../../../protocol/schemas/message.ts'
import {
  type Dependency,
  KEY_LENGTH_MAX,
  type RunState,
  StartJob,
  type Submission,
} from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../../../protocol/work/names.ts'
import { parseRunId } from '../../../../protocol/work/run-ids.ts'
import { CommandError, codeOf, exitCodes, usage } from '../../../base/command-error.ts'
import { shellWord } from '../../../base/input/shell.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import * as option from '../../../settings/option.ts'
import type { Values } from '../../../settings/settings.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import { applyWork, noteWarnings, renderChanges } from '../../../submit/applying.ts'
import {
  callScheduler,
  describeJob,
  leaveStorageSetting,
  roleSetting,
  withConsent,
  withinLogin,
} from '../../../submit/client.ts'
import { runSentence } from '../../../submit/job-listings.ts'
import { prepareResults, waitForRuns, waitSettings } from '../../../submit/job-wait.ts'
import { type PackedWork, packFiles, sendFiles } from '../../../submit/local-files.ts'
import { exactWorkload } from '../../../submit/names.ts'
import { readWork } from '../../../submit/reading.ts'
import { idOfRun, type RunId, submitRun } from '../../../submit/runs.ts'
import {
  archiveOf,
  type FileToSend,
  fileToSend,
  sendFile,
  withArchive,
} from '../../../submit/sending.ts'
import { fromSubmitter, withOwnValues } from '../../../submit/submitter.ts'
import { documentHints } from '../../../submit/tasks/document.ts'
import { variablesOf, wordsOf } from '../../../submit/variables.ts'
import { renderJson } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import type { AnsweredChange } from '../../../workloads/changes.ts'
import { listOf, PLACEHOLDER, withList } from '../../../workloads/each-line.ts'
import type { JobDocument } from '../../../workloads/spec.ts'
import { command } from '../../options/command.ts'
import { checkDependencies, checkParents, dependenciesIn, followRuns } from './after.ts'
import { readList } from './each-line.ts'
import { described, jobSettings, refuseFieldsBeside } from './fields.ts'

const shared = { ...connectionSettings, ...outputSettings, ...roleSetting }

const inputSettings = {
  send: option.list('local file or directory that each task finds in its sandbox', 'PATH'),
  each: option.text(
    'run a task for each line of this file (-: standard input), as {} or $MESETA_ITEM',
    'LIST',
  ),
  replace: option.text(
    'text in the command that stands for the line of --each; empty: none',
    'TEXT',
    { default: PLACEHOLDER, onlyWith: 'each' },
  ),
}

const idSetting = {
  print_id: option.flag('print only the id of the run, which all commands about runs accept', {
    overrides: ['output'],
  }),
}

/** Leaves room for the suffix of `--generate-name`. */
const STEM_LENGTH_MAX = 55

export const runCommand = command({
  name: 'run',
  operands: '<file-or-name> [command...]',
  passThrough: 'name',
  summary: 'Create a job from a file or a command, and run it now or on schedule.',
  about:
    'A job that has no schedule and follows no other job runs now, and again with "start". While earlier runs go on, it waits in the queue. The next scheduled times are printed, so that you can check them.',
  common: [
    '--schedule',
    '--after',
    '--cpus',
    '--mem',
    '--image',
    '--send',
    '--each',
    '--wait',
    '--results',
  ],
  examples: [
    ['meseta job run --wait who -- id', 'now, and exit with its result'],
    [
      'meseta job run --send fit.py --each samples.txt --results out fit -- python3 fit.py {}',
      'a local script, once for each line',
    ],
    [
      "meseta job run --schedule '0 3 * * *' --zone Europe/Berlin backup -- /srv/backup.sh",
      'every night at three',
    ],
    ['meseta job run backup.toml', 'from a file'],
    [
      'meseta job run --after prepare --send fit.sh fit -- ./fit.sh',
      'when the job prepare has succeeded',
    ],
    [
      'meseta job run --print-id --generate-name --send fit.sh fit -- ./fit.sh',
      'from a script, as with sbatch',
    ],
    [
      'meseta job run --key invoices-2026-03 --wait bill -- /srv/bill.sh 2026-03',
      'once, however often this line is repeated',
    ],
    [
      'meseta job run --workdir . --inherit-env fit -- python3 fit.py',
      'in this directory of a shared home, with your variables',
    ],
  ],
  shared,
  own: {
    ...jobSettings,
    ...inputSettings,
    ...waitSettings,
    ...idSetting,
    overwrite: option.flag(
      'also replace a job that comes from a document, has a schedule or storage, or waits for its --after, and let --results replace files that are not from this run',
    ),
    ...leaveStorageSetting,
    generate_name: option.flag(
      'add a random suffix to the name, so that the submission is a job of its own',
    ),
    key: option.text('submit once: a repetition with this key gets the same run', 'KEY'),
  },
  unknownOptionHint: {
    ...documentHints,
    '--timeout': 'Use --time-limit for a run, or --task-time-limit for each task.',
  },
  run: async ({ options, operands: [stem = '', ...rest], terminal, sources }) => {
    if (/^--?\w/.test(rest[0] ?? ''))
      throw usage(`put ${rest[0]} with the other options: all before ${stem}, or all after it`)
    const words = wordsOf(rest)
    const isFile = words.length === 0 && options.image === ''
    if (isFile && options.generate_name)
      throw usage('--generate-name: needs a command, because a file names its jobs itself')
    const { key } = options
    // An empty variable in a script must not turn the key off.
    if ((key === '' && sources.flags.has('--key')) || key.length > KEY_LENGTH_MAX)
      throw usage(`--key: must have 1 to ${KEY_LENGTH_MAX} characters`)
    const name = options.generate_name ? generatedName(stem, key) : stem
    const dependencies = isFile ? [] : dependenciesIn(options.after)
    if (dependencies.length > 0 && options.schedule !== '')
      throw usage('--after: a job with a schedule cannot wait for a run')
    const after = dependencies.length > 0 ? [] : options.after
    const given = isFile
      ? jobsIn(name, terminal)
      : described(name, withGangPort(fromSubmitter({ ...options, after }, terminal)), words)
    if (isFile) refuseFieldsBeside(name, sources)
    const starts = Object.keys(given).filter((each) => startsNow(given[each] as JobDocument))
    const waits = options.wait || options.results !== ''
    const follows = !isFile && after.length > 0
    if (waits && starts.length === 0 && !follows)
      throw usage('there is nothing to wait for, because no job starts now')
    if (options.print_id && starts.length === 0 && !follows)
      throw usage('--print-id: there is no run, because no job starts now')
    const isOneRun = starts.length === 1 && Object.keys(given).length === 1
    if (key !== '' && !isOneRun)
      throw usage(
        '--key: needs one job that starts now',
        'Give each job its own submission and key. To wait for another run, give its id to --after.',
      )
    if (options.each !== '' && Object.keys(given).length > 1)
      throw usage(`--each needs one job, but ${name} has several`)
    if (options.each !== '' && options.count > 1)
      throw usage('--each makes a task for each line: leave out --count')
    const { each, args, replace } = options
    if (each !== '' && args && replace !== '' && words.some((word) => word.includes(replace)))
      throw usage(
        `--args: ${replace} stands for the line only in a command; read $MESETA_ITEM instead`,
      )
    const inputs = inputsOf(options, terminal, { isReproducible: key !== '' })
    const packed = await packFiles({
      job: Object.fromEntries(
        Object.entries(given).map(([each, document]) => [each, inputs.addTo(document)]),
      ),
    })
    const { job } = packed.documents
    prepareResults(options, starts.length > 1 ? undefined : { key })
    return withCluster(options, async (connected) => {
      const client = withinLogin(connected, options)
      if (follows) await checkParents(client, name, job[name] as JobDocument, terminal)
      const awaited = await checkDependencies(client, dependencies, terminal)
      const { overwrite, leave_storage } = options
      const work = { packed, inputs, starts, after: awaited, isFile, overwrite, leave_storage }
      const { changes, runs, isUnlisted } = await (isOneRun
        ? submitOne(client, work, key)
        : applyAll(client, work))
      if (options.print_id) noteWarnings(changes, terminal)
      else if (options.output !== 'json' && !isUnlisted)
        terminal.out(renderChanges(changes, options.output, terminal))
      const started: RunId[] = []
      const ids = new Map<string, string | undefined>()
      const onId = (name: string, id: string | undefined) => {
        ids.set(shortName(name), id)
        if (options.print_id) terminal.out(`${id}\n`)
      }
      let unlisted: Submission | undefined
      for await (const { name, submission, isRepeated } of runs) {
        const { id, run, state } = submission
        if (run !== undefined) checkAccepted(name, run)
        if (id === undefined)
          throw new CommandError('CONFLICT', `the key ${key} was released, so nothing ran`)
        if (run === undefined)
          terminal.note(
            `this key was already submitted: run ${id} is ${state}, and no longer listed`,
          )
        else if (isRepeated)
          terminal.note(`this key was already submitted: ${runSentence(name, run)}`)
        else
          terminal.note(
            `started run ${run.number} of ${name}${run.reason ? `: ${run.reason}` : ''}`,
          )
        onId(name, id)
        if (run === undefined) unlisted = submission
        else started.push(idOfRun(name, run))
      }
      const keeps_id = options.print_id || options.output === 'json'
      const followed = follows
        ? await followRuns(client, name, { waits, keeps_id }, (id) => onId(name, id), terminal)
        : undefined
      if (typeof followed === 'object') started.push(followed)
      if (options.output === 'json' && !options.print_id) {
        const withRuns = changes.map((change) => ({
          ...change,
          run:
            started.find(({ name }) => shortName(name) === shortName(change.name))?.run ??
            parseRunId(unlisted?.id ?? '')?.number,
          id: ids.get(shortName(change.name)),
        }))
        terminal.out(renderChanges(withRuns, options.output, terminal))
      }
      if (typeof followed === 'number') return followed
      if (waits && unlisted !== undefined) return exitCodeOfUnlisted(unlisted, options.results)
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
  own: { ...inputSettings, ...waitSettings, ...idSetting },
  run: ({ options, operands: [given = '', ...pairs], terminal }) => {
    const env = variablesOf(withOwnValues(pairs, terminal.env))
    const inputs = inputsOf(options, terminal)
    prepareResults(options, {})
    return withCluster(options, async (client) => {
      const name = await exactWorkload(client, 'job', given)
      const { job, document, caller } = await describeJob(client, name)
      const { author = job.owner } = job
      const isTeammates = caller !== undefined && author !== undefined && author !== caller
      if (isTeammates) terminal.note(`${name} has the document of ${author}.`)
      await inputs.send(client, name)
      const own = !inputs.isEmpty && { document: inputs.addTo(document as JobDocument) }
      const run = await startRun(client, { name, env, ...own }).catch((error) => {
        if (!isTeammates || codeOf(error) !== 'DENIED') throw error
        const advice = 'To run a command of your own: meseta job run NAME -- COMMAND'
        throw new CommandError('DENIED', error.message, advice, { details: error.details })
      })
      if (options.print_id) terminal.out(`${run.id}\n`)
      else if (options.output === 'json') terminal.out(renderJson(run))
      else if (options.output === 'name') terminal.out(`${run.number}\n`)
      else if (run.state !== 'skipped') terminal.out(`${runSentence(name, run)}\n`)
      checkAccepted(name, run)
      if (!options.wait && options.results === '') return
      return (await waitForRuns(client, [idOfRun(name, run)], options, terminal)).code
    })
  },
})

interface Work {
  readonly packed: PackedWork<{ readonly job: Readonly<Record<string, JobDocument>> }>
  readonly inputs: ReturnType<typeof inputsOf>
  /** The names of the jobs that run now. */
  readonly starts: readonly string[]
  readonly after: readonly Dependency[]
  readonly isFile: boolean
  readonly overwrite: boolean
  readonly leave_storage: boolean
}

interface Started {
  readonly name: string
  readonly submission: Submission
  readonly isRepeated: boolean
}

interface Submitted {
  readonly changes: readonly AnsweredChange[]
  readonly runs: Iterable<Started> | AsyncIterable<Started>
  /** Only the key of the run is left, so its job may be gone. */
  readonly isUnlisted?: boolean
}

async function submitOne(client: ClusterClient, work: Work, key: string): Promise<Submitted> {
  const {
    packed,
    inputs,
    starts: [name = ''],
    after,
    isFile,
    overwrite,
    leave_storage,
  } = work
  const request = {
    name,
    document: packed.documents.job[name] as JobDocument,
    from_file: isFile,
    overwrite,
    leave_storage,
    ...(key !== '' && { key }),
    ...(after.length > 0 && { after: [...after] }),
  }
  const files = [...inputs.files, ...packed.files.map(([, file]) => file)]
  const { submission, isRepeated, changes } = await submitRun(client, request, files)
  const unchanged: AnsweredChange = {
    kind: 'job',
    name: parseRunId(submission.id ?? '')?.name ?? name,
    change: 'none',
    fields: [],
  }
  return {
    changes: isRepeated ? [unchanged] : changes,
    runs: [{ name, submission, isRepeated }],
    isUnlisted: submission.run === undefined,
  }
}

/** Stores several jobs, or one that runs later. Each run starts when the caller asks for it. */
async function applyAll(client: ClusterClient, work: Work): Promise<Submitted> {
  const { packed, inputs, starts, isFile, overwrite, leave_storage } = work
  const { job } = packed.documents
  const byRole = new Map(Object.keys(job).map((each) => [roleOfName(each), each]))
  for (const each of byRole.values()) await inputs.send(client, each)
  await sendFiles(client, packed)
  const consent = { from_command: !isFile, overwrite, leave_storage }
  const changes = await applyWork(withConsent(client, consent), { job })
  async function* start(): AsyncGenerator<Started> {
    for (const name of starts) {
      // With its document, because somebody else may apply another one in between.
      const run = await startRun(client, { name, document: job[name] as JobDocument })
      yield { name, submission: { id: run.id, state: run.state, run }, isRepeated: false }
    }
  }
  return { changes, runs: start() }
}

/** @throws CommandError NOT_FOUND if its results are wanted */
function exitCodeOfUnlisted({ id, state }: Submission, results: string): number {
  if (results !== '')
    throw new CommandError(
      'NOT_FOUND',
      `the results of ${id} cannot be found, because it is no longer listed`,
      'To run it again, give another key.',
    )
  return state === 'finished' ? exitCodes.ok : exitCodes.failure
}

async function startRun(
  client: ClusterClient,
  start_job: Payload<typeof StartJob>['start_job'],
): Promise<RunState> {
  return (await callScheduler(client, StartJob, { start_job })).start_job.run
}

/** Workflow tools name a job after its rule, which may be long or begin with an underscore. */
function generatedName(given: string, key: string): string {
  // A repeated submission must have the same name.
  const suffix = key === '' ? randomUUID() : createHash('sha256').update(key).digest('hex')
  const stem =
    shortName(given)
      .replaceAll(/[^\w-]+/g, '-')
      .replace(/^[-_]+/, '') || 'job'
  return qualifyName(`${stem.slice(0, STEM_LENGTH_MAX)}-${suffix.slice(0, 8)}`, roleOfName(given))
}

function checkAccepted(name: string, run: RunState): void {
  if (run.state !== 'skipped') return
  const advice = 'Start it again later. A job with overlap = "wait" queues its runs instead.'
  throw new CommandError('CONFLICT', runSentence(name, run), advice)
}

function startsNow({ schedule, after }: JobDocument): boolean {
  return schedule === undefined && after.length === 0
}

/** The tasks of a gang meet at the first port of task 0, which is in `MESETA_MASTER`. */
function withGangPort(options: Values<typeof jobSettings>): Values<typeof jobSettings> {
  const { together, port, publish, net } = options
  const lacksPort = together && port.length + publish.length === 0 && net !== 'none'
  return lacksPort ? { ...options, port: ['rendezvous'] } : options
}

function jobsIn(path: string, terminal: Terminal): Readonly<Record<string, JobDocument>> {
  const { job, service } = readWork([path])
  const advice = `For its services: meseta apply -f ${path}`
  if (Object.keys(job).length === 0) throw usage(`${path} has no jobs`, advice)
  if (Object.keys(service).length > 0)
    terminal.note(`warning: this submits only the jobs of ${path}. ${advice}`)
  return job
}

/** Reads `--send` and `--each`, so that mistakes are reported before the cluster is asked. */
function inputsOf(
  options: Values<typeof inputSettings> & { readonly results: string },
  terminal: Terminal,
  manner = { isReproducible: false },
) {
  const lines = options.each === '' ? undefined : readList(options.each)
  if (/\.[ct]sv$/i.test(options.each))
    terminal.note(
      `warning: --each reads lines, not a table. A title row, a row of empty cells and each line of a quoted cell become tasks too. To choose the lines, pipe them in: tail -n +2 ${shellWord(options.each)} | meseta job ... --each -`,
    )
  const list = lines && listOf(lines)
  const archive =
    options.send.length > 0 ? archiveOf(options.send, options.results, manner) : undefined
  const files = [archive, list && fileToSend(list.data, 'list.txt', '--each')].filter(
    (file): file is FileToSend => file !== undefined,
  )
  return {
    files,
    isEmpty: files.length === 0,
    async send(client: ClusterClient, name: string): Promise<void> {
      for (const file of files) await sendFile(client, name, file)
    },
    addTo(document: JobDocument): JobDocument {
      const withFiles = withArchive(document, archive)
      return list === undefined ? withFiles : withList(withFiles, list, options.replace)
    },
  }
}
