/** Waits for runs of jobs, shows their progress, and fetches their results. */

import { accessSync, constants, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { RunState, RunTask } from '../../protocol/work/index.ts'
import { shortName } from '../../protocol/work/names.ts'
import { codeOf, exitCodes, usage } from '../base/command-error.ts'
import { poll, realTime } from '../base/time.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreCodes } from '../cluster/refusals.ts'
import * as option from '../settings/option.ts'
import { oneLine, ownCodes } from '../terminal/plain-text.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { hasEnded } from '../workloads/run-result.ts'
import type { JobDocument } from '../workloads/spec.ts'
import { advisedName, describeJob, listJobs, unlessMissing } from './client.ts'
import { progressText, runSentence } from './job-listings.ts'
import { exactName } from './planning.ts'
import { fetchResults } from './results.ts'
import { type ResultsOwner, recordOwner, refuseOtherResults } from './results-folder.ts'
import { LOOK_MS, listRunTasks, passing, type RunId, watchRuns } from './runs.ts'

/** Between two lines of progress, unless they replace each other on a terminal. */
const REPORT_MS = 5000
const FAILURES_SHOWN = 10
export const timeIsUp = 'the time is up; the work goes on'

export const resultsSetting = {
  results: option.text(
    'wait, then copy the output and the new files of each task to DIR/INDEX',
    'DIR',
  ),
  overwrite: option.flag('let --results replace files that are not from this run'),
}

/** For commands that start a run. */
export const waitSettings = {
  wait: option.flag('show the progress until the run ends, and exit with its result'),
  ...resultsSetting,
}

export type Described = Awaited<ReturnType<typeof describeJob>>

export interface ResultsOptions {
  readonly results: string
  readonly overwrite?: boolean
}

interface WaitOptions extends ResultsOptions {
  /** 0: none. */
  readonly timeout_ms?: number
}

/**
 * Finds out before the work is done whether its results can be stored.
 * @param owner the run, if it is the only one
 * @throws CommandError USAGE or CONFLICT
 */
export function prepareResults({ results, overwrite }: ResultsOptions, owner?: ResultsOwner): void {
  if (results === '') return
  if (owner !== undefined && !overwrite) refuseOtherResults(results, owner)
  try {
    mkdirSync(results, { recursive: true })
    accessSync(results, constants.W_OK)
  } catch (error) {
    throw usage(`--results: ${(error as Error).message}`)
  }
}

/** Resolves with the last state of each run, and the exit code of the command. */
export async function waitForRuns(
  client: ClusterClient,
  ids: readonly RunId[],
  { results, overwrite = false, timeout_ms = 0 }: WaitOptions,
  terminal: Terminal,
): Promise<{ readonly runs: RunState[]; readonly code: number }> {
  const folderOf = ({ name, run }: RunId) =>
    ids.length === 1 ? results : join(results, `${shortName(name)}-${run}`)
  if (results !== '' && !overwrite) for (const id of ids) refuseOtherResults(folderOf(id), id)
  const progress = new Progress(terminal)
  const states = new Map<RunId, RunState>()
  const left = new Set(ids)
  const runs = () => ids.flatMap((id) => states.get(id) ?? [])
  let code: number = exitCodes.ok
  const ended: Array<readonly [RunId, readonly RunTask[]]> = []
  const endMs = deadlineOf(timeout_ms)
  for await (const seen of watchRuns(client, ids, { forMs: endMs - performance.now() })) {
    const isAnswered = seen.size === left.size
    for (const [id, run] of seen) {
      states.set(id, run)
      if (!hasEnded(run)) continue
      const tasks = await tasksOfEnded(client, id, run, results !== '', endMs)
      if (tasks === undefined) continue
      left.delete(id)
      ended.push([id, tasks])
      progress.clear()
      code = Math.max(code, report(advisedName(client, id.name), run, tasks, terminal))
    }
    const active = [...left].map((id) => ({ ...id, state: states.get(id) as RunState }))
    const shown = active.find(({ state }) => state?.state === 'running') ?? active[0]
    if (!isAnswered) progress.show('waiting for a scheduler')
    else if (shown !== undefined) progress.show(statusLine(shown.name, shown.state, left.size - 1))
  }
  if (left.size > 0) {
    progress.clear()
    terminal.note(timeIsUp)
    return { runs: runs(), code: exitCodes.timeout }
  }
  for (const [id, tasks] of results === '' ? [] : ended) {
    const run = { ...states.get(id), tasks }
    const to = { results: folderOf(id), overwrite }
    if (!(await copyResults(client, run, to, terminal))) code ||= exitCodes.failure
  }
  return { runs: runs(), code }
}

/** Resolves with whether nothing is missing. */
export async function copyResults(
  client: ClusterClient,
  { tasks, ...owner }: ResultsOwner & { readonly tasks: readonly RunTask[] },
  { results: directory, overwrite }: ResultsOptions,
  terminal: Terminal,
): Promise<boolean> {
  // Another command may have filled the folder during the wait.
  const indexes = tasks.map(({ index }) => index)
  if (!overwrite) refuseOtherResults(directory, owner, indexes)
  recordOwner(directory, owner)
  const { incomplete, notes } = await fetchResults(client, tasks, directory)
  for (const { index, problem } of incomplete.slice(0, FAILURES_SHOWN))
    terminal.note(`the results of task ${index} are incomplete: ${problem}`)
  const complete = tasks.length - incomplete.length
  const share = incomplete.length === 0 ? `${complete}` : `only ${complete} of ${tasks.length}`
  terminal.note(
    `the results of ${share} ${tasks.length === 1 ? 'task' : 'tasks'} are in ${directory}`,
  )
  for (const note of notes) terminal.note(note)
  return incomplete.length === 0
}

export function deadlineOf(timeoutMs: number): number {
  return timeoutMs > 0 ? performance.now() + timeoutMs : Number.POSITIVE_INFINITY
}

/**
 * While jobs that it follows are at work, waits until they start the job. Resolves with an exit code
 * if it has waited in vain.
 */
export async function waitForParents(
  client: ClusterClient,
  given: string,
  timeoutMs: number,
  terminal: Terminal,
): Promise<number | undefined> {
  const endMs = deadlineOf(timeoutMs)
  // Lists have full names, also for the members of a team, who give short ones.
  const { name } = (await describeJob(client, given)).job
  const ancestors = await ancestorsOf(client, name)
  if (ancestors.size === 0) return undefined
  const progress = new Progress(terminal)
  const end = (code?: number, why?: string) => {
    progress.clear()
    if (why !== undefined) terminal.note(why)
    return code
  }
  let before: number | undefined
  // A child starts a moment after its parent has ended, so one look at idle jobs proves nothing.
  for (let idle = 0, hasWaited = false; ; await pause(LOOK_MS)) {
    try {
      const jobs = await listJobs(client)
      const working = jobs
        .filter(({ running, waiting, stopping }) => running || waiting || stopping)
        .map((job) => job.name)
      const own = jobs.find((job) => job.name === name)
      const last = own?.last?.number ?? 0
      before ??= last
      if (last > before || own?.running || own?.waiting) return end()
      const awaited = working.filter((each) => ancestors.has(each))
      hasWaited ||= awaited.length > 0
      idle = awaited.length > 0 ? 0 : idle + 1
      if (idle === 0) progress.show(`${name} waits for ${awaited.join(', ')}`)
      else if (idle > 1 && !hasWaited) return end()
      else if (idle > 1)
        return end(
          exitCodes.failure,
          `${name} did not run: the jobs that it follows ended without starting it. To see how: meseta job ls`,
        )
    } catch (error) {
      if (!passing.includes(codeOf(error))) throw error
      idle = 0
      progress.show('waiting for a scheduler')
    }
    if (idle === 0 && performance.now() >= endMs) return end(exitCodes.timeout, timeIsUp)
  }
}

/**
 * The jobs that a job still follows, directly or not.
 * @param withFormer also the parents of jobs that have followed their one run
 */
export async function ancestorsOf(
  client: ClusterClient,
  job: string,
  { withFormer = false } = {},
): Promise<Map<string, Described>> {
  const names = new Set([job])
  const found = new Map<string, Described>()
  for (const name of names) {
    const described = await unlessMissing(describeJob(client, exactName(client, name)))
    if (described === undefined) continue
    found.set(name, described)
    if (described.job.has_followed && !withFormer) continue
    for (const parent of (described.document as JobDocument).after) names.add(parent.job)
  }
  found.delete(job)
  return found
}

/** Undefined if no scheduler has answered by `endMs`. */
async function tasksOfEnded(
  client: ClusterClient,
  id: RunId,
  run: RunState,
  wantsAll: boolean,
  endMs: number,
): Promise<RunTask[] | undefined> {
  if (!wantsAll && run.state === 'finished') return []
  return poll(realTime, { everyMs: LOOK_MS, forMs: endMs - performance.now() }, () =>
    listRunTasks(client, id, wantsAll ? {} : { state: 'failed' }).catch(ignoreCodes(...passing)),
  )
}

function statusLine(name: string, run: RunState, others: number): string {
  const isArray = run.state === 'running' && run.progress.count > 1
  const own = isArray
    ? `run ${run.number} of ${name}: ${progressText(run)}`
    : runSentence(name, run) + (run.stopping ? '; waiting for its tasks to end' : '')
  return others === 0 ? own : `${own} (and ${others} more ${others === 1 ? 'run' : 'runs'})`
}

/** Says how a run ended. Returns its exit code: the highest of its failed tasks. */
function report(name: string, run: RunState, tasks: readonly RunTask[], terminal: Terminal) {
  const isArray = run.progress.count > 1
  const failed = tasks.filter(({ state }) => state === 'failed')
  const isExplained =
    run.state === 'finished' ||
    (isArray && run.reasons?.some(({ code }) => code === 'TASKS_FAILED'))
  const ending = run.state === 'finished' || run.state === 'failed' ? run.state : `was ${run.state}`
  const details = [isArray && progressText(run), !isExplained && run.reason].filter(Boolean)
  terminal.note([`run ${run.number} of ${name} ${ending}`, ...details].join(': '))
  if (run.state === 'finished') return exitCodes.ok
  const id = `${name} ${run.number}`
  for (const { index, item, hostname, reason } of isArray ? failed.slice(0, FAILURES_SHOWN) : [])
    terminal.note(
      `  task ${index}${item === undefined ? '' : ` (${item})`} on ${hostname}: ${reason}`,
    )
  if (failed.length > FAILURES_SHOWN)
    terminal.note(`To list all: meseta job tasks ${id} --state failed`)
  if (failed[0] !== undefined)
    terminal.note(
      `To see why${isArray ? '' : ` it failed on ${failed[0].hostname}`}: meseta job logs ${id} ${failed[0].index} --stderr`,
    )
  const step = run.failed_step
  terminal.note(
    step === undefined
      ? `To repeat what did not finish: meseta job retry ${id}`
      : `Retry each step that did not finish, in order. The first: meseta job retry ${step}`,
  )
  return failed.reduce<number>(
    (code, task) => Math.max(code, task.exit_code ?? 0),
    exitCodes.failure,
  )
}

const clearLine = ownCodes('\r\x1b[K')

/** One line that is redrawn on a terminal, and an occasional line in a log. */
class Progress {
  readonly #terminal: Terminal
  #shown = ''
  #shownMs = Number.NEGATIVE_INFINITY

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  show(line: string): void {
    const terminal = this.#terminal
    if (line === this.#shown) return
    if (terminal.live) terminal.out(clearLine + oneLine(line).slice(0, terminal.columns() - 1))
    else if (performance.now() - this.#shownMs >= REPORT_MS) terminal.note(oneLine(line))
    else return
    this.#shown = line
    this.#shownMs = performance.now()
  }

  clear(): void {
    if (this.#terminal.live && this.#shown !== '') this.#terminal.out(clearLine)
    this.#shown = ''
  }
}
