/** `meseta job`: commands that run on a schedule, after other jobs or on request, and then end. */

import Type from 'typebox'
import { GetRunTasks, PauseJob, taskStates } from '../../../../protocol/work/index.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { outputSettings, watchSettings } from '../../../settings/shared-settings.ts'
import { callScheduler, describeJob, listJobs, roleSetting } from '../../../submit/client.ts'
import {
  failedFirst,
  jobListing,
  runListing,
  settingsText,
  taskListing,
  timeLimitsText,
  withoutTasks,
} from '../../../submit/job-listings.ts'
import { exactWorkload } from '../../../submit/names.ts'
import { idOfRun } from '../../../submit/runs.ts'
import { printOrWatch, renderFacts, renderJson, renderListing } from '../../../terminal/listing.ts'
import { oversizeText } from '../../../terminal/task-usage.ts'
import { timestampWithZone } from '../../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { parentStates } from './after.ts'
import { rmCommand, stopCommand } from './ending.ts'
import { jobExport } from './export.ts'
import { findJob } from './finding.ts'
import { jobLogs } from './logs.ts'
import { poolCommand } from './pool.ts'
import { runCommand, startCommand } from './run.ts'
import { Selection, selectSettings } from './selecting.ts'
import { retryCommand, updateCommand } from './update.ts'
import { statusCommand, waitCommand } from './wait.ts'

const shared = { ...outputSettings, ...roleSetting }

const ls = viewCommand({
  name: 'ls',
  summary: 'List the jobs, their next times and their last results.',
  examples: [
    ['meseta job ls', 'a table'],
    ['meseta job ls --owner ann --state running,waiting', 'what Ann has at work'],
  ],
  shared,
  own: selectSettings,
  async render({ client, options, terminal }) {
    const selection = new Selection(options)
    const jobs = await listJobs(client)
    const listing = { ...jobListing, ...(jobs.length > 0 && { empty: 'No job matches.' }) }
    const shown = jobs.filter((job) => selection.hasJob(job))
    return renderListing(listing, shown, options.output, terminal)
  },
})

const info = viewCommand({
  name: 'info',
  operands: '<name>',
  summary: 'Show one job, its next times and its last runs.',
  about: 'With the id of a run, it lists only that run.',
  examples: [['meseta job info backup', 'including the reasons of failures']],
  shared,
  async render({ client, options, operands: [given = ''], terminal }) {
    const found = await findJob(client, given, [], { terminal })
    const { job, document, next } = found
    const runs = found.id === undefined ? found.runs : found.isAwaited ? [] : found.all(found.runs)
    if (options.output === 'json') return renderJson({ job, document, next, runs })
    const { count, mem, parallelism } = document
    const limits = timeLimitsText(document)
    const parents = await parentStates(client, document)
    const facts = [
      ['job', job.name],
      ['role', roleOfName(job.name) ?? '-'],
      ['owner', job.owner ?? '-'],
      ...(job.author ? [['changed by', job.author] as const] : []),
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
  },
})

const tasks = clusterCommand({
  name: 'tasks',
  operands: '<name> [run]',
  summary: 'List the tasks of a run that have started, how they ended, and what they used.',
  examples: [
    ['meseta job tasks fit', 'the tasks of the last run that has started'],
    ['meseta job tasks fit 3 --state failed', 'the failed ones of run 3'],
  ],
  shared: { ...shared, ...watchSettings },
  own: {
    state: Type.Enum(['any', ...taskStates], { description: 'only these tasks', default: 'any' }),
  },
  async run({ client, options, operands: [given = '', number], terminal }) {
    const found = await findJob(client, given, [number], { terminal })
    const { name, runs } = found
    const begun = runs.filter((run) => run.begun !== undefined)
    const id = idOfRun(name, found.one([...begun, ...runs]))
    const get_run_tasks = { ...id, ...(options.state !== 'any' && { state: options.state }) }
    const isTable = options.output === 'table' || options.output === 'wide'
    await printOrWatch(options, terminal, async () => {
      const answer = await callScheduler(client, GetRunTasks, { get_run_tasks })
      const { tasks } = answer.get_run_tasks
      const empty = tasks.length === 0 && (await whyEmpty(client, name, id.run))
      const listing = { ...taskListing, ...(empty && { empty }) }
      const rows = isTable ? failedFirst(tasks) : tasks
      const table = renderListing(listing, rows, options.output, terminal)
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
  const run = (await describeJob(client, name)).runs.find((each) => each.number === number)
  if (run === undefined || run.tasks.length > 0) return undefined
  const { problem, advice } = withoutTasks(name, run)
  return `${problem}\n${advice}`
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
      const job = await exactWorkload(client, 'job', given)
      await callScheduler(client, PauseJob, { pause_job: { name: job, paused } })
      terminal.out(`${job} ${done}\n`)
    },
  })
}

export const jobCommand = noun('job', 'Manage jobs, which run on a schedule or on request.', [
  runCommand,
  ls,
  info,
  startCommand,
  waitCommand,
  statusCommand,
  tasks,
  jobLogs,
  jobExport,
  retryCommand,
  updateCommand,
  pausing('pause', true, 'Suspend the schedule of a job.', 'is paused'),
  pausing('resume', false, 'Resume the schedule of a job.', 'runs on schedule again'),
  stopCommand,
  rmCommand,
  poolCommand,
])
