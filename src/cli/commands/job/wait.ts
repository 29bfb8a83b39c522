import type { RunState } from '../../../../protocol/work/index.ts'
import { CommandError, exitCodes } from '../../../base/command-error.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { roleSetting } from '../../../submit/client.ts'
import { isActive, runListing } from '../../../submit/job-listings.ts'
import {
  prepareResults,
  resultsSetting,
  waitForParents,
  waitForRuns,
} from '../../../submit/job-wait.ts'
import { oneOffService, waitForService } from '../../../submit/one-off-service.ts'
import { idOfRun, type RunId } from '../../../submit/runs.ts'
import { renderListing } from '../../../terminal/listing.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { howToFollowAll, missedRound, parentStates } from './after.ts'
import { type FoundJob, findJob, targetsOf } from './finding.ts'

export const waitCommand = clusterCommand({
  name: 'wait',
  operands: '<name> [runs...]',
  summary: 'Show the progress of runs until they end, and exit with their result.',
  about:
    'Takes a name with the numbers of runs, or any ids of runs. Without numbers, waits for all runs that have not ended, or for the run that its running parents will start, or reports the one that ended last. Exits with 0 if all finished, else with the highest exit code of a failed task or 1, and with 124 after a time-out. Ctrl-C leaves the runs alone.',
  examples: [
    ['meseta job wait fit', 'until it has nothing left to do'],
    ['meseta job wait fit 3 --results out', 'for run 3, and fetch its files'],
    ['meseta job wait "$first" "$second"', 'for two runs, by the ids from --print-id'],
  ],
  shared: { ...outputSettings, ...roleSetting },
  own: {
    ...resultsSetting,
    timeout_ms: option.integer('maximum time to wait; 0: no limit', 0, {
      minimum: 0,
      flag: 'timeout',
      placeholder: 'DURATION',
    }),
  },
  async run({ client, options, operands, terminal }) {
    prepareResults(options)
    const service = await oneOffService(client, operands[0] ?? '')
    if (service !== undefined) return waitForService(client, service, options, terminal)
    const endMs = performance.now() + options.timeout_ms
    const leftMs = () => options.timeout_ms && Math.max(1, endMs - performance.now())
    const ids = new Map<string, RunId>()
    for (const { given, numbers } of targetsOf(operands)) {
      let found = await findJob(client, given, numbers, { terminal })
      if (mayFollow(found)) {
        const failed = await waitForParents(client, found.name, leftMs(), terminal)
        if (failed !== undefined) return failed
        found = await findJob(client, found.id ?? found.name, [], { terminal })
      }
      const { name, job, runs, document } = found
      const parents = runs.length === 0 ? await parentStates(client, document) : []
      if (parents.length > 0)
        throw new CommandError(
          'NOT_FOUND',
          `${name} has no run, because it follows other jobs: ${parents.join('; ')}`,
          job.follows_once
            ? `Retry a run that has failed, and wait again. ${howToFollowAll}.`
            : 'Start or retry those, and wait again.',
        )
      if (await missedRound(client, found, terminal)) return exitCodes.failure
      for (const run of awaitedRuns(found)) ids.set(`${name} ${run.number}`, idOfRun(name, run))
    }
    const timed = { ...options, timeout_ms: leftMs() }
    const { runs, code } = await waitForRuns(client, [...ids.values()], timed, terminal)
    if (options.output === 'json' || options.output === 'name')
      terminal.out(renderListing(runListing, runs, options.output, terminal))
    return code
  },
})

export const statusCommand = clusterCommand({
  name: 'status',
  operands: '<name> [runs...]',
  summary: 'Print one word for each run: running, success or failed.',
  about:
    'For scripts and workflow tools. It takes the same operands as "wait", and exits with 0 whatever the result. A run that waits counts as running, and one that was stopped as failed. So does a job that the last runs of its parents did not start.',
  examples: [['meseta job status "$id"', 'by the id from --print-id']],
  shared: roleSetting,
  async run({ client, operands, terminal }) {
    const quiet = { ...terminal, live: false, note() {} }
    for (const { given, numbers } of targetsOf(operands)) {
      let found = await findJob(client, given, numbers, { terminal })
      if (mayFollow(found)) {
        if ((await waitForParents(client, found.name, 1, quiet)) === exitCodes.timeout) {
          terminal.out('running\n')
          continue
        }
        found = await findJob(client, found.id ?? found.name, [], { terminal })
      }
      const { job, isAwaited } = found
      const isStranded = mayFollow(found) && job.follows_once && !job.has_followed
      const didNotRun = isAwaited || isStranded || (await missedRound(client, found, terminal))
      const words = didNotRun ? ['failed'] : awaitedRuns(found).map(wordFor)
      terminal.out(`${words.join('\n')}\n`)
    }
  },
})

function wordFor(run: RunState): string {
  if (isActive(run) || run.stopping) return 'running'
  return run.state === 'finished' ? 'success' : 'failed'
}

/** Whether the run that the user means may be one that its parents have yet to start. */
function mayFollow({ numbers, isAwaited, document }: FoundJob): boolean {
  return isAwaited || (numbers.length === 0 && document.after.length > 0)
}

function awaitedRuns(found: FoundJob): RunState[] {
  const { runs, numbers } = found
  if (numbers.length > 0) return found.all(runs)
  const active = runs.filter(isActive).reverse()
  if (found.has(active)) return found.all(active)
  const lastEnded = (run: RunState) => run.ended ?? Number.MAX_SAFE_INTEGER
  return [found.one(runs.toSorted((a, b) => lastEnded(b) - lastEnded(a)))]
}
