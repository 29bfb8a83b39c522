/** `meseta job`: commands that run on a schedule, after other jobs or on request, and then end. */

import Type from 'typebox'
import {
  GetJobs,
  GetRunTasks,
  PauseJob,
  RemoveJob,
  type RunState,
  StopRun,
  taskStates,
} from '../../../../protocol/work/index.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { CommandError, codeOf, usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { outputSettings, watchSettings, yesSetting } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import {
  isActive,
  jobListing,
  runListing,
  settingsText,
  taskListing,
  timeLimitsText,
  withoutTasks,
} from '../../../submit/job-listings.ts'
import {
  prepareResults,
  resultsSetting,
  waitForParents,
  waitForRuns,
} from '../../../submit/job-wait.ts'
import { resolveWorkload } from '../../../submit/names.ts'
import { printOrWatch, renderFacts, renderJson, renderListing } from '../../../terminal/listing.ts'
import { oversizeText } from '../../../terminal/task-usage.ts'
import { timestampWithZone } from '../../../terminal/times.ts'
import type { JobDocument } from '../../../workloads/spec.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { parentStates } from './after.ts'
import { jobExport } from './export.ts'
import { findJob, jobOf, runAmong } from './finding.ts'
import { jobLogs } from './logs.ts'
import { runCommand, startCommand } from './run.ts'
import { retryCommand, updateCommand } from './update.ts'

const shared = { ...outputSettings, ...roleSetting }
const watched = { ...shared, ...watchSettings }

const ls = clusterCommand({
  name: 'ls',
  summary: 'List the jobs, their next times and their last results.',
  examples: [['meseta job ls', 'a table']],
  shared: watched,
  run: ({ client, options, terminal }) =>
    printOrWatch(options, terminal, async () => {
      const { get_jobs } = await callScheduler(client, GetJobs, {})
      return renderListing(jobListing, get_jobs.jobs, options.output, terminal)
    }),
})

const info = clusterCommand({
  name: 'info',
  operands: '<name>',
  summary: 'Show one job, its next times and its last runs.',
  examples: [['meseta job info backup', 'including the reasons of failures']],
  shared: watched,
  async run({ client, options, operands: [given = ''], terminal }) {
    const name = await resolveWorkload(client, 'job', given)
    await printOrWatch(options, terminal, async () => {
      const answer = await jobOf(client, name)
      if (options.output === 'json') return renderJson(answer)
      const { job, next, runs } = answer
      const document = answer.document as JobDocument
      const { count, mem, parallelism } = document
      const limits = timeLimitsText(document)
      const parents = await parentStates(client, document)
      const facts = [
        ['job', job.name],
        ['role', roleOfName(job.name) ?? '-'],
        ['owner', job.owner ?? '-'],
        ['runs', `${job.trigger ?? 'when it is started'}${job.paused ? ', but is paused' : ''}`],
        ['next', next.map((at) => timestampWithZone(at * 1000)).join('\n') || '-'],
        ...(parents.length > 0 ? [['parents', parents.join('\n')] as const] : []),
        ...(job.waits_for ? [['waits for', job.waits_for.join(', ')] as const] : []),
        ['tasks', `${count}, with ${settingsText({ mem, ...(parallelism && { parallelism }) })}`],
        ...(limits === '' ? [] : [['time limit', limits] as const]),
        ...runs.flatMap(({ number, settings }) =>
          settings ? [[`run ${number}`, settingsText(settings)] as const] : [],
        ),
      ] as const
      const table = renderListing(runListing, runs, options.output, terminal)
      return options.output === 'name' ? table : `${renderFacts(facts, terminal)}\n${table}`
    })
  },
})

const tasks = clusterCommand({
  name: 'tasks',
  operands: '<name> [run]',
  summary: 'List the tasks of a run that have started, how they ended, and what they used.',
  examples: [
    ['meseta job tasks fit', 'those of the last run that has started'],
    ['meseta job tasks fit 3 --state failed', 'the failed ones of run 3'],
  ],
  shared: watched,
  own: {
    state: Type.Enum(['any', ...taskStates], { description: 'only these tasks', default: 'any' }),
  },
  async run({ client, options, operands: [given = '', number], terminal }) {
    const { name, runs } = await findJob(client, given)
    const started = [...runs.filter(({ begun }) => begun !== undefined), ...runs]
    const run = runAmong(started, 'run', name, number).number
    const get_run_tasks = { name, run, ...(options.state !== 'any' && { state: options.state }) }
    await printOrWatch(options, terminal, async () => {
      const answer = await callScheduler(client, GetRunTasks, { get_run_tasks })
      const { tasks } = answer.get_run_tasks
      const empty = tasks.length === 0 && (await whyEmpty(client, name, run))
      const listing = { ...taskListing, ...(empty && { empty }) }
      const table = renderListing(listing, tasks, options.output, terminal)
      // Tasks that are left out may have needed the request.
      return options.state === 'any' ? table + oversizeText(tasks, options.output) : table
    })
  },
})

/** Undefined if the run has tasks, so that only the filter has left them out. */
async function whyEmpty(
  client: ClusterClient,
  name: string,
  number: number,
): Promise<string | undefined> {
  const run = (await jobOf(client, name)).runs.find((each) => each.number === number)
  if (run === undefined || run.tasks.length > 0) return undefined
  const { problem, advice } = withoutTasks(name, run)
  return `${problem}\n${advice}`
}

const wait = clusterCommand({
  name: 'wait',
  operands: '<name> [runs...]',
  summary: 'Show the progress of runs until they end, and exit with their result.',
  about:
    'Without numbers, waits for all runs that have not ended, or for the run that its running parents will start, or reports the one that ended last. Exits with 0 if all finished, else with the highest exit code of a failed task or 1, and with 124 after a time-out. Ctrl-C leaves the runs alone.',
  examples: [
    ['meseta job wait fit', 'until it has nothing left to do'],
    ['meseta job wait fit 3 --results out', 'for run 3, and fetch its files'],
  ],
  shared,
  own: {
    ...resultsSetting,
    timeout_ms: Type.Integer({
      description: 'maximum time to wait; 0: no limit',
      default: 0,
      minimum: 0,
      flag: 'timeout',
      placeholder: 'DURATION',
    }),
  },
  async run({ client, options, operands: [given = '', ...numbers], terminal }) {
    prepareResults(options)
    const beginMs = performance.now()
    const name = await resolveWorkload(client, 'job', given)
    if (numbers.length === 0) {
      const failed = await waitForParents(client, name, options.timeout_ms, terminal)
      if (failed !== undefined) return failed
    }
    const { runs, document } = await jobOf(client, name)
    const parents = runs.length === 0 ? await parentStates(client, document as JobDocument) : []
    if (parents.length > 0)
      throw new CommandError(
        'NOT_FOUND',
        `${name} has no run, because it follows other jobs: ${parents.join('; ')}`,
        'Start or retry those, and wait again.',
      )
    const chosen = [...new Set(numbers)].map((number) => runAmong(runs, 'run', name, number))
    if (chosen.length === 0) chosen.push(...runs.filter(isActive).reverse())
    if (chosen.length === 0) chosen.push(runAmong(byEnd(runs), 'run', name))
    const timeout_ms =
      options.timeout_ms && Math.max(1, beginMs + options.timeout_ms - performance.now())
    const ids = chosen.map(({ number }) => ({ name, run: number }))
    const { runs: ended, code } = await waitForRuns(
      client,
      ids,
      { ...options, timeout_ms },
      terminal,
    )
    if (options.output === 'json' || options.output === 'name')
      terminal.out(renderListing(runListing, ended, options.output, terminal))
    return code
  },
})

/** The one that ended last comes first. */
function byEnd(runs: readonly RunState[]): RunState[] {
  return runs.toSorted((a, b) => (b.ended ?? 0) - (a.ended ?? 0))
}

/** Implements `pause` and `resume`. */
function pausing(name: string, paused: boolean, summary: string, done: string) {
  return clusterCommand({
    name,
    operands: '<name>',
    summary,
    examples: [[`meseta job ${name} backup`, done]],
    shared: roleSetting,
    async run({ client, operands: [given = ''], terminal }) {
      const job = await resolveWorkload(client, 'job', given)
      await callScheduler(client, PauseJob, { pause_job: { name: job, paused } })
      terminal.out(`${job} ${done}\n`)
    },
  })
}

const stop = clusterCommand({
  name: 'stop',
  operands: '<name> [run]',
  summary: 'End a run of a job: the last one, or the one with the given number.',
  examples: [
    ['meseta job stop backup', 'the current run'],
    ['meseta job stop sweep --all', 'the queue, too'],
  ],
  shared: roleSetting,
  own: { all: Type.Boolean({ description: 'all runs that wait or run', default: false }) },
  async run({ client, options, operands: [given = '', number], terminal }) {
    if (options.all && number !== undefined) throw usage('give a run or --all, not both')
    const { name, runs } = await findJob(client, given)
    const active = runs.filter(isActive)
    // The latest first, so that none gets its turn meanwhile.
    for (const run of options.all ? active : [runAmong(active, 'active run', name, number)]) {
      try {
        await callScheduler(client, StopRun, { stop_run: { name, run: run.number } })
        terminal.out(`ending run ${run.number} of ${name}\n`)
      } catch (error) {
        if (!options.all || codeOf(error) !== 'NOT_FOUND') throw error
      }
    }
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a job and end its runs.',
  examples: [['meseta job rm backup', 'including its history']],
  shared: roleSetting,
  own: yesSetting,
  async run({ client, options, operands: [given = ''], terminal }) {
    const caution = { yes: options.yes, terminal, strict: true }
    const name = await resolveWorkload(client, 'job', given, caution)
    await callScheduler(client, RemoveJob, { remove_job: { name } })
    terminal.out(`${name} is removed\n`)
  },
})

export const jobCommand = noun('job', 'Manage jobs, which run on a schedule or on request.', [
  runCommand,
  ls,
  info,
  startCommand,
  wait,
  tasks,
  jobLogs,
  jobExport,
  retryCommand,
  updateCommand,
  pausing('pause', true, 'Suspend the schedule of a job.', 'is paused'),
  pausing('resume', false, 'Resume the schedule of a job.', 'runs on schedule again'),
  stop,
  rm,
])
