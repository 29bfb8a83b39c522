/** The commands that change a run after its submission: `job update` and `job retry`. */
import { setTimeout as pause } from 'node:timers/promises'
import {
  type RunSettings,
  type RunState,
  runSettingNames,
  UpdateRun,
} from '../../../../protocol/work/index.ts'
import { usage } from '../../../base/command-error.ts'
import { counted } from '../../../base/counted.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import * as option from '../../../settings/option.ts'
import type { Values } from '../../../settings/settings.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { isActive, progressText, settingsText } from '../../../submit/job-listings.ts'
import { prepareResults, waitForRuns, waitSettings } from '../../../submit/job-wait.ts'
import { describeRun, idOfRun, type RunId, retryRun } from '../../../submit/runs.ts'
import { renderJson } from '../../../terminal/listing.ts'
import { runSettingFields } from '../../../workloads/job-input.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { checkTaskTimeLimit } from './fields.ts'
import { findJob } from './finding.ts'

const LOOK_MS = 200
const LOOKS_MAX = 10

const shared = { ...outputSettings, ...roleSetting }

/** Their keys differ from the keys of `job run`, whose defaults in a config file must not apply. */
const runSettings = {
  new_mem: option.text('memory of each task that starts from now on, as in 8GB', 'SIZE', {
    flag: 'mem',
  }),
  new_task_time_limit: option.text(
    'time limit of each task that starts from now on; 0: none',
    'DURATION',
    { flag: 'task-time-limit' },
  ),
  new_time_limit: option.text('time limit of a run that does not run; 0: none', 'DURATION', {
    flag: 'time-limit',
  }),
  new_parallelism: option.text('maximum number of tasks at a time; 0: as many as fit', 'N', {
    flag: 'parallelism',
  }),
}

/** Undefined if none is given. @throws CommandError USAGE */
function settingsOf(options: Values<typeof runSettings>): RunSettings | undefined {
  const read = (name: keyof RunSettings) => {
    const given = options[`new_${name}`]
    if (given === '') return []
    const value = runSettingFields[name].read(given)
    if (!value.ok) throw usage(`--${name.replaceAll('_', '-')} ${value.error[0]?.problem}`)
    return [[name, value.value] as const]
  }
  checkTaskTimeLimit(options.new_task_time_limit)
  const all = runSettingNames.flatMap(read)
  return all.length === 0 ? undefined : Object.fromEntries(all)
}

export const updateCommand = clusterCommand({
  name: 'update',
  operands: '<name> [run]',
  summary: 'Change the parallelism, the memory or the time limits of runs that have not ended.',
  about:
    'Without a number, it changes all such runs. Tasks that run go on as they are. The job stays as it is, and so do its later runs.',
  examples: [
    ['meseta job update fit --parallelism 20', 'let 20 tasks of an array run at a time'],
    ['meseta job update fit 3 --mem 8GB', 'for the tasks of run 3 that have yet to start'],
  ],
  shared,
  own: runSettings,
  async run({ client, options, operands: [given = '', number], terminal }) {
    const settings = settingsOf(options)
    if (settings === undefined)
      throw usage('give --parallelism, --mem, --task-time-limit or --time-limit')
    const found = await findJob(client, given, [number], { terminal, exact: true })
    const { name } = found
    const active = found.runs.filter(isActive).reverse()
    const changed: RunState[] = []
    for (const each of found.has(active)
      ? found.all(active, 'active run')
      : [found.one(active, 'active run')]) {
      const run = each.number
      const answer = await callScheduler(client, UpdateRun, {
        update_run: { ...idOfRun(name, each), settings },
      })
      changed.push(answer.update_run.run)
      if (options.output === 'name') terminal.out(`${run}\n`)
      else if (options.output !== 'json')
        terminal.out(`run ${run} of ${name} now has ${settingsText(settings)}\n`)
      const running = answer.update_run.run.progress.running
      const fixed = (['task_time_limit', 'mem'] as const).filter((key) => key in settings)
      if (running > 0 && fixed.length > 0)
        terminal.note(
          `warning: ${counted(running, 'running task')} will keep the old ${fixed.join(' and ')}. To start again with the new values: meseta job stop ${name} ${run}, then meseta job retry ${name} ${run}`,
        )
    }
    if (options.output === 'json') terminal.out(renderJson(changed))
  },
})

export const retryCommand = clusterCommand({
  name: 'retry',
  operands: '<name> [run]',
  summary: 'Repeat the tasks of a run that failed or never finished.',
  about:
    'The run keeps its number, its files and its document, except for what the options change. Tasks that finished do not run again, unless they must start together.',
  examples: [
    ['meseta job retry fit', 'the last run that has such tasks'],
    ['meseta job retry fit 3 --wait', 'run 3, until it ends again'],
    ['meseta job retry fit --mem 8GB --task-time-limit 4h', 'with more memory and time'],
  ],
  shared,
  own: { ...runSettings, ...waitSettings },
  async run({ client, options, operands: [given = '', number], terminal }) {
    const settings = settingsOf(options)
    const found = await findJob(client, given, [number], { terminal, exact: true })
    const { name, runs } = found
    const hasFailures = ({ state, progress }: RunState) =>
      state === 'failed' || state === 'stopped' || Boolean(progress.failed || progress.stopped)
    const isNamed = found.numbers.length > 0
    const meant = isNamed ? found.one(runs) : found.one(runs.filter(hasFailures), 'failed run')
    const id = idOfRun(name, meant)
    const { run } = id
    prepareResults(options, id)
    const retried = await retryRun(client, id, settings)
    // Also those that were not given, for somebody who has changed the job and expects its values.
    const own = settingsText({ ...retried.settings, ...settings })
    if (options.output === 'json') terminal.out(renderJson(retried))
    else if (options.output === 'name') terminal.out(`${run}\n`)
    else
      terminal.out(
        `retrying run ${run} of ${name}${own && ` with ${own}`}: ${progressText(retried)}\n`,
      )
    if (retried.has_sent_files)
      terminal.note(
        `The retry uses the files that were sent for run ${run}. If you have changed them, submit a new run.`,
      )
    if (options.wait || options.results !== '')
      return (await waitForRuns(client, [id], options, terminal)).code
    const obstacle = settings?.mem && (await lastingObstacle(client, id))
    if (obstacle) terminal.note(`warning: run ${run} of ${name} ${obstacle}`)
    return undefined
  },
})

/** The scheduler learns from the masters, a moment after a change, that no agent is large enough. */
async function lastingObstacle(client: ClusterClient, id: RunId): Promise<string | undefined> {
  for (let looks = 0; looks < LOOKS_MAX; looks++) {
    await pause(LOOK_MS)
    const run = await describeRun(client, id)
    const obstacle = run.reasons?.find(({ code }) => code === 'FITS_NOWHERE')?.message
    if (obstacle !== undefined || !isActive(run) || run.progress.running) return obstacle
  }
  return undefined
}
