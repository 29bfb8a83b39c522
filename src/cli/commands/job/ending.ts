import {
  type JobState,
  RemoveJob,
  type RunState,
  StopRun,
} from '../../../../protocol/work/index.ts'
import { parseRunId } from '../../../../protocol/work/run-ids.ts'
import { CommandError, exitCodeFor, exitCodes, usage } from '../../../base/command-error.ts'
import { counted } from '../../../base/counted.ts'
import { forEachAtOnce } from '../../../cluster/at-once.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { agrees, namesIn } from '../../../cluster/ids.ts'
import { listed } from '../../../health/problems.ts'
import * as option from '../../../settings/option.ts'
import { yesSetting } from '../../../settings/shared-settings.ts'
import {
  callScheduler,
  describeJob,
  listJobs,
  roleSetting,
  unlessMissing,
} from '../../../submit/client.ts'
import { isActive } from '../../../submit/job-listings.ts'
import { knownNames, resolveWorkload } from '../../../submit/names.ts'
import { exactName } from '../../../submit/planning.ts'
import { idOfRun } from '../../../submit/runs.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { COUNT_MAX } from '../../../workloads/spec.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { warnOfFollowers } from './after.ts'
import { findJob, targetsOf } from './finding.ts'
import { loginsOf, Selection, selectSettings } from './selecting.ts'

/** Fewer than the removals whose answers the scheduler remembers for a team. */
const CALLS_AT_ONCE = 50

export const stopCommand = clusterCommand({
  name: 'stop',
  operands: '[names-or-ids...]',
  summary: 'End runs of jobs, or some tasks of an array.',
  about:
    'A name means the last run of that job, or the runs whose numbers follow it. Without names, --owner, --state and --older-than select among all runs that wait or run.',
  examples: [
    ['meseta job stop backup', 'the current run'],
    ['meseta job stop sweep --all', 'the queue, too'],
    ['meseta job stop sweep 3 --index 7,20-29', 'these tasks of run 3'],
    ['meseta job stop --owner ann --state waiting --yes', 'all that Ann has queued'],
  ],
  shared: roleSetting,
  own: {
    all: option.flag('all runs that wait or run'),
    index: option.list('only these tasks of an array, as in 7 or 20-29', 'INDEXES'),
    ...selectSettings,
    ...yesSetting,
  },
  async run({ client, options, operands, terminal }) {
    const selection = new Selection(options)
    const targets = targetsOf(operands)
    const indexes = indexesOf(options.index)
    checkChoice(targets.length, selection)
    if (options.all && targets.some(({ numbers }) => numbers.length > 0))
      throw usage('give a run or --all, not both')
    if (indexes.length > 0 && (targets.length !== 1 || options.all))
      throw usage('--index: needs one run')
    const stop = async (name: string, runs: readonly RunState[], mayHaveEnded: boolean) => {
      // The latest first, so that none gets its turn meanwhile.
      for (const run of runs) {
        const some = indexes.length > 0 ? { indexes } : undefined
        const call = callScheduler(client, StopRun, {
          stop_run: { ...idOfRun(name, run), ...some },
        })
        if (!(await (mayHaveEnded ? unlessMissing(call) : call))) continue
        const tasks = some ? `${counted(indexes.length, 'task')} of ` : ''
        terminal.out(`ending ${tasks}run ${run.number} of ${name}\n`)
      }
    }
    if (targets.length === 0) {
      const all = await selectedRuns(client, selection)
      const count = all.reduce((sum, { runs }) => sum + runs.length, 0)
      await confirm(`stop ${counted(count, 'run')} of`, all, options.yes, terminal)
      return forEach(all, ({ name, runs }) => stop(name, runs, true), terminal)
    }
    const hasNames = targets.some(({ given }) => parseRunId(given) === undefined)
    const known = hasNames && targets.length > 1 ? await knownNames(client, 'job') : undefined
    return forEach(
      targets,
      async ({ given, numbers }) => {
        const found = await findJob(client, given, numbers, { terminal, exact: true, known })
        const { name, runs, id } = found
        // A workflow tool cancels all that it has not yet seen end.
        if (id !== undefined && !isActive(found.one(runs)))
          return terminal.out(`${id} has already ended\n`)
        const active = runs.filter(isActive)
        const follows = found.document.after.length > 0 && !found.job.paused
        if (follows && active.length === 0 && numbers.length === 0 && !options.all)
          throw new CommandError(
            'NOT_FOUND',
            `${name} has no active run`,
            `The jobs that it follows can still start it. To prevent that: meseta job pause ${name}`,
          )
        const isMany = options.all || numbers.length > 1
        const meant = isMany ? found.all(active, 'active run') : [found.one(active, 'active run')]
        const other = meant.find((run) => found.isTeammates(run))
        const isUnsure = id === undefined && targets.length === 1 && !options.yes
        if (other !== undefined && isUnsure && terminal.ask !== undefined)
          await ask(`Stop the work of ${other.submitter}?`, terminal.ask)
        await stop(name, meant, options.all || id !== undefined)
      },
      terminal,
    )
  },
})

export const rmCommand = clusterCommand({
  name: 'rm',
  operands: '[names-or-ids...]',
  summary: 'Remove jobs and end their runs.',
  about:
    'A job with a run that waits or runs needs a confirmation. Without names, --owner, --state and --older-than select among the jobs that have no schedule. The id of a run removes its job only if that has no other run.',
  examples: [
    ['meseta job rm backup', 'including its history'],
    ['meseta job rm --state ended --older-than 7d --yes', 'all that ended more than a week ago'],
  ],
  shared: roleSetting,
  own: { ...selectSettings, ...yesSetting },
  async run({ client, options, operands, terminal }) {
    const selection = new Selection(options)
    const given = namesIn(operands)
    checkChoice(given.length, selection)
    const removed = new Set<string>()
    const remove = async (name: string, exact = name) => {
      await callScheduler(client, RemoveJob, { remove_job: { name } })
      removed.add(exact)
      terminal.out(`${name} is removed\n`)
    }
    if (given.length === 0) {
      const all = await selectedJobs(client, selection, terminal)
      await confirm(`remove ${counted(all.length, 'job')}:`, all, options.yes, terminal)
      const code = await forEach(all, ({ name }) => unlessMissing(remove(name)), terminal)
      await warnOfFollowers(client, removed, terminal)
      return code
    }
    const known = given.length > 1 ? await knownNames(client, 'job') : undefined
    // Several removals run at once, so they cannot ask.
    const caution = { yes: options.yes, terminal: given.length === 1 ? terminal : {}, strict: true }
    const nameOf = (each: string) =>
      parseRunId(each) === undefined
        ? resolveWorkload(client, 'job', each, caution, known)
        : jobOfOnlyRun(client, each, terminal)
    const code = await forEach(
      given,
      async (each) => {
        const name = await nameOf(each)
        const { job, runs, caller } = await describeJob(client, name)
        const others = caller === undefined ? [] : loginsOf(job).filter((login) => login !== caller)
        const active = runs.filter(isActive).length
        const stakes = [
          ...(active > 0 ? [counted(active, 'active run')] : []),
          ...(others.length > 0 ? [`the work of ${listed(others)}`] : []),
        ]
        const has = `${name} has ${stakes.join(' and ')}`
        if (stakes.length > 0 && given.length === 1 && !options.yes && terminal.ask !== undefined)
          await ask(`${has}. Remove it?`, terminal.ask)
        else if (active > 0 && !options.yes)
          throw new CommandError('CONFLICT', `${has}. To remove it anyway, add --yes`, '')
        else if (others.length > 0) terminal.note(`warning: ${has}`)
        await remove(name, exactName(client, job.name))
      },
      terminal,
    )
    await warnOfFollowers(client, removed, terminal)
    return code
  },
})

function checkChoice(names: number, { isEmpty }: Selection): void {
  if (names === 0 && isEmpty)
    throw usage('give a name or an id, or --owner, --state or --older-than')
  if (names > 0 && !isEmpty)
    throw usage('give names, or --owner, --state and --older-than, not both')
}

/** `7` and `20-29`. @throws CommandError USAGE */
function indexesOf(given: readonly string[]): number[] {
  const all = namesIn(given).flatMap((text) => {
    const [, from, to = from] = /^\s*(\d+)(?:\s*-\s*(\d+))?\s*$/.exec(text) ?? []
    const first = Number(from)
    const last = Number(to)
    if (last >= COUNT_MAX)
      throw usage(`--index: no array has a task ${last}; the highest index is ${COUNT_MAX - 1}`)
    if (!(first <= last))
      throw usage(
        `--index: must be the index of a task, or a range such as 20-29, not ${JSON.stringify(text)}`,
      )
    return Array.from({ length: last - first + 1 }, (_, at) => first + at)
  })
  // Otherwise an empty variable in a script would stop the whole run.
  if (given.length > 0 && all.length === 0) throw usage('--index: is empty')
  return [...new Set(all)]
}

async function selectedRuns(client: ClusterClient, selection: Selection) {
  const jobs = await listJobs(client)
  const all: Array<{ name: string; runs: RunState[] }> = []
  for (const job of jobs.filter(({ running, waiting }) => running || waiting)) {
    const name = exactName(client, job.name)
    const { last, running = 0, waiting = 0 } = job
    const isOnlyLast = last !== undefined && isActive(last) && running + waiting === 1
    const known = isOnlyLast
      ? [last]
      : ((await unlessMissing(describeJob(client, name)))?.runs ?? [])
    const runs = known.filter((run) => isActive(run) && selection.hasRun(job, run))
    if (runs.length > 0) all.push({ name, runs })
  }
  return all
}

async function selectedJobs(client: ClusterClient, selection: Selection, terminal: Terminal) {
  const jobs = await listJobs(client)
  const all = jobs.filter((job) => selection.hasJob(job) && !job.scheduled)
  const nameOf = ({ name }: JobState) => exactName(client, name)
  const shared = all.filter((job) => selection.isShared(job)).map(nameOf)
  if (shared.length > 0)
    terminal.note(`These stay, because others have submitted them too: ${listed(shared)}`)
  return all.filter((job) => !selection.isShared(job)).map((job) => ({ name: nameOf(job) }))
}

/** An id stands for one submission, so it must not remove others. */
async function jobOfOnlyRun(client: ClusterClient, id: string, terminal: Terminal) {
  const { name, job, caller, runs, numbers, isAwaited } = await findJob(client, id, [], {
    terminal,
  })
  if (runs.length === (isAwaited ? 0 : 1) && runs.every(({ number }) => `${number}` === numbers[0]))
    return name
  const others = job.submitters?.filter((login) => login !== caller) ?? []
  throw new CommandError(
    'CONFLICT',
    `${name} has other runs than ${id}${others.length > 0 ? `, also of ${listed(others)}` : ''}`,
    `To remove them all: meseta job rm ${name}`,
  )
}

/** @throws CommandError USAGE */
async function confirm(
  action: string,
  jobs: ReadonlyArray<{ readonly name: string }>,
  yes: boolean,
  terminal: Terminal,
): Promise<void> {
  if (jobs.length === 0) return terminal.note('Nothing matches.')
  if (yes) return
  const effect = `would ${action} ${listed(jobs.map(({ name }) => name))}`
  if (terminal.ask === undefined) throw usage(`this ${effect}`, 'To confirm, add --yes.')
  await ask(`This ${effect}. Continue?`, terminal.ask)
}

async function ask(question: string, read: NonNullable<Terminal['ask']>): Promise<void> {
  if (!(await agrees(read, question))) throw usage('not confirmed', 'Nothing was changed.')
}

/** One of several that is missing or refused does not hold up the others. Resolves with the exit code. */
async function forEach<T>(
  items: readonly T[],
  act: (item: T) => Promise<unknown>,
  terminal: Terminal,
): Promise<number> {
  let code: number = exitCodes.ok
  await forEachAtOnce(items, CALLS_AT_ONCE, (item) =>
    act(item).catch((error) => {
      const isOwn = ['NOT_FOUND', 'DENIED', 'CONFLICT'].includes(error?.code)
      if (items.length === 1 || !isOwn) throw error
      terminal.note(`error: ${error.code}: ${error.message}`)
      code ||= exitCodeFor(error.code)
    }),
  )
  return code
}
