/**
 * Jobs that run after others. A run that follows no other one begins a round, and passes it on to
 * the runs that follow it. A child starts when each parent has a result, and parents with a common
 * ancestor have theirs from the same run of it.
 *
 * The child records what it has seen, so that a result and the run that it causes are one write.
 */
import { cycleAmong } from '../../../src/workloads/cycles.ts'
import type { JobDocument } from '../../../src/workloads/spec.ts'
import {
  type FollowedRun,
  isStopping,
  type Job,
  type ParentResult,
  type Round,
  type Run,
  submitterOf,
} from './job.ts'
import { requestRun } from './runs.ts'

export type JobLookup = (name: string) => Job | undefined

/** Maximum number of results of incomplete rounds. The oldest are dropped. */
const READY_MAX = 5000

/** Takes the new results of the parents, and requests runs. Returns whether the job changed. */
export function followParents(job: Job, lookUp: JobLookup, nowMs: number): boolean {
  let isChanged = false
  const results: Array<readonly [Job, Run]> = []
  for (const name of parentsOf(job.document)) {
    const parent = lookUp(name)
    if (parent === undefined) continue
    if (job.links[name]?.created_ms !== parent.created_ms) {
      link(job, parent)
      isChanged = true
    }
    if (chooseNextRun(job, parent)) isChanged = true
    const fresh = unseenResults(job, parent).filter((run) => !isStopping(run))
    if (fresh.length === 0) continue
    isChanged = true
    const own = job.links[name]!
    const listed = new Set(parent.runs.map(resultId))
    own.seen = [...own.seen.filter((id) => listed.has(id)), ...fresh.map(resultId)]
    results.push(...fresh.filter(isFollowedBy(job, name)).map((run) => [parent, run] as const))
  }
  if (results.length === 0) return isChanged
  const rounds = new Rounds(job.document, lookUp)
  results.sort(([, a], [, b]) => (a.ended_ms ?? 0) - (b.ended_ms ?? 0))
  for (const [{ name }, { number, round, by_hand }] of results) {
    job.followed[name] = Math.max(job.followed[name] ?? 0, number)
    addResult(job, { job: name, number, by_hand, ...(round && { round }) }, rounds, nowMs)
  }
  return true
}

/** Treats the present results of the parents as followed. */
export function skipResults(job: Job, lookUp: JobLookup): void {
  for (const parent of parentsOf(job.document).flatMap((name) => lookUp(name) ?? [])) {
    if (job.links[parent.name]?.created_ms !== parent.created_ms) link(job, parent)
    job.links[parent.name]?.seen.push(...unseenResults(job, parent).map(resultId))
  }
}

export function parentsOf({ after }: JobDocument): string[] {
  return [...new Set(after.map(({ job }) => job))]
}

/** Whether a run of the parent counts. A teammate may only have chosen the same name. */
export function isMeantBy({ only_own }: Job, parent: string): (run: Run) => boolean {
  if (!only_own?.parents.includes(parent)) return () => true
  return (run) => (submitterOf(run) ?? only_own.login) === only_own.login
}

export function isFollowedBy(job: Job, parent: string): (run: Run) => boolean {
  const only = followedRunOf(job, parent)
  if (only === undefined) return isMeantBy(job, parent)
  if (only.is_next) return (run) => run.number >= only.number && isMeantBy(job, parent)(run)
  return ({ number }) => number === only.number
}

function followedRunOf({ one_off, once }: Job, parent: string): FollowedRun | undefined {
  return one_off ? once?.parents[parent] : undefined
}

/** For a job that follows only the next run of a parent. Returns whether that run has come. */
function chooseNextRun(job: Job, { name, runs }: Job): boolean {
  const only = followedRunOf(job, name)
  if (!only?.is_next) return false
  const next = runs.filter(isFollowedBy(job, name)).find(({ state }) => state !== 'skipped')
  if (next === undefined) return false
  only.number = next.number
  delete only.is_next
  return true
}

/** A run that is retried has a new result. */
export function resultId({ number, retried }: Run): string {
  return `${number}.${retried}`
}

function link(job: Job, { name, created_ms, number, runs }: Job): void {
  const only = followedRunOf(job, name)
  // Its parent was removed, and the new one uses the same numbers.
  if (only !== undefined) only.number = 0
  // A parent with fewer runs than were followed is not the same one.
  if (Object.hasOwn(job.links, name) || (job.followed[name] ?? 0) > number) job.followed[name] = 0
  const earlier = runs.filter((run) => run.number <= (job.followed[name] ?? 0))
  job.links[name] = { created_ms, seen: earlier.map(resultId) }
  job.ready = job.ready.filter((result) => result.job !== name)
}

/** The runs of a parent that the job has yet to follow. */
export function unseenResults({ document, links }: Job, { name, runs }: Job): Run[] {
  const conditions = document.after.filter(({ job }) => job === name)
  if (conditions.length === 0) return []
  const seen = new Set(links[name]?.seen)
  const counts = ({ state }: Run) =>
    conditions.every(
      ({ on }) =>
        (state === 'finished' && on !== 'failure') || (state === 'failed' && on !== 'success'),
    )
  return runs.filter((run) => counts(run) && !seen.has(resultId(run)))
}

function addResult(job: Job, result: ParentResult, rounds: Rounds, nowMs: number): void {
  let ready = job.ready.filter((each) => !rounds.replaces(result, each))
  const all = rounds.complete(result, ready)
  if (all === undefined) {
    job.ready = [...ready, result].slice(-READY_MAX)
    return
  }
  // Older results that could have taken their places are out of date now.
  for (let used: typeof all | undefined = all; used; used = rounds.complete(result, ready)) {
    const before = ready.length
    ready = ready.filter((each) => !used?.includes(each))
    if (ready.length === before) break
  }
  job.ready = ready
  if (job.paused) return
  const causes = parentsOf(job.document).map(
    (name) => `${name} ${all.find((each) => each.job === name)?.number}`,
  )
  const known = all.flatMap(({ round }) => (round === undefined ? [] : [round]))
  const request = {
    cause: `after ${causes.join(', ')}`,
    by_hand: all.some(({ by_hand }) => by_hand),
    round: known.length < all.length ? null : Object.fromEntries(known.flatMap(Object.entries)),
  }
  requestRun(job, request, nowMs)
}

/** The parents that the latest incomplete round waits for. */
export function missingParents({ document, ready }: Job, lookUp: JobLookup): string[] {
  const last = ready.at(-1)
  if (last === undefined) return []
  const rounds = new Rounds(document, lookUp)
  const has = (name: string) => ready.some((each) => each.job === name && rounds.match(each, last))
  return parentsOf(document).filter((name) => name !== last.job && !has(name))
}

/** Starting a job by hand after it has failed in a round takes the place of that run. */
export function roundToRepair({ document, runs }: Job): Round | undefined {
  const last = runs.at(-1)
  const hasFailed = last !== undefined && ['failed', 'stopped', 'missed'].includes(last.state)
  return document.after.length > 0 && hasFailed ? last.round : undefined
}

/** Compares the results of one job's parents. */
class Rounds {
  /** By parent: itself, and the jobs that it follows directly or indirectly. */
  readonly #ancestors = new Map<string, ReadonlySet<string>>()

  constructor(document: JobDocument, lookUp: JobLookup) {
    for (const parent of parentsOf(document)) {
      const found = new Set([parent])
      for (const name of found)
        for (const { job } of lookUp(name)?.document.after ?? []) found.add(job)
      this.#ancestors.set(parent, found)
    }
  }

  /** Whether the results of two parents belong to the same round. */
  match(a: ParentResult, b: ParentResult): boolean {
    const isCommon = (name: string) => this.#follows(a.job, name) && this.#follows(b.job, name)
    return agree(a.round, b.round, isCommon)
  }

  /** Whether the other parents cannot tell two results apart, so that only the later one counts. */
  replaces(later: ParentResult, earlier: ParentResult): boolean {
    if (later.job !== earlier.job) return false
    const others = [...this.#ancestors.keys()].filter((parent) => parent !== later.job)
    const isShared = (name: string) => others.some((parent) => this.#follows(parent, name))
    return agree(later.round, earlier.round, isShared)
  }

  /** The latest results that complete a round together with this one. */
  complete(result: ParentResult, ready: readonly ParentResult[]): ParentResult[] | undefined {
    const search = (
      chosen: ParentResult,
      candidates: ParentResult[][],
    ): ParentResult[] | undefined => {
      const left = candidates.map((each) => each.filter((other) => this.match(chosen, other)))
      const [first, ...rest] = left.sort((a, b) => a.length - b.length)
      if (first === undefined) return [chosen]
      for (const next of first) {
        const found = search(next, rest)
        if (found !== undefined) return [chosen, ...found]
      }
      return undefined
    }
    const others = [...this.#ancestors.keys()].filter((parent) => parent !== result.job)
    return search(
      result,
      others.map((parent) => ready.filter(({ job }) => job === parent).reverse()),
    )
  }

  #follows(parent: string, ancestor: string): boolean {
    return this.#ancestors.get(parent)?.has(ancestor) === true
  }
}

function agree(a: Round | undefined, b: Round | undefined, counts: (job: string) => boolean) {
  if (a === undefined || b === undefined) return true
  return Object.keys({ ...a, ...b }).every((job) => a[job] === b[job] || !counts(job))
}

/** Jobs that would follow each other for ever. */
export function findCycle(
  names: Iterable<string>,
  documentOf: (name: string) => JobDocument | undefined,
): string | undefined {
  return cycleAmong(names, (name) => documentOf(name)?.after.map(({ job }) => job) ?? [])
}
