/**
 * Which ended runs a job still lists. It keeps the last `keep`. Beyond those, a run that somebody has
 * requested is spare: it stays for a week, so that its results can be fetched. Pure.
 */
import { KEEP_DEFAULT } from '../../../src/workloads/spec.ts'
import { isActive, type Job, type Run, submitterOf } from './job.ts'
import { countRuns, lastSuccessMs } from './runs.ts'

const SPARE_MS = 7 * 86_400_000
/** Spare runs go while a job has more ended runs than this, or while they have more tasks. */
const ENDED_MAX = 1000
const SPARE_TASKS_MAX = 1_000_000

/** Not those whose tasks are still ending. */
function endedRuns({ runs }: Job): Run[] {
  return runs.filter((run) => !isActive(run) && run.members.length === 0)
}

/** The ended runs beyond `keep`, the latest first. */
export function runsBeyondKeep(job: Job): Run[] {
  const ended = endedRuns(job)
  if (ended.length <= job.document.keep) return []
  ended.sort((a, b) => (a.ended_ms ?? 0) - (b.ended_ms ?? 0)).reverse()
  // One member's submissions must not push out another member's.
  const byOwner = Map.groupBy(ended, (run) => (job.one_off ? submitterOf(run) : undefined))
  const beyond = new Set([...byOwner.values()].flatMap((own) => own.slice(job.document.keep)))
  return ended.filter((run) => beyond.has(run))
}

function spareUntilMs({ document }: Job, { by_hand, ended_ms = 0 }: Run): number {
  // A lower `keep` asks for a short list.
  return by_hand && document.keep >= KEEP_DEFAULT ? ended_ms + SPARE_MS : 0
}

/** When the week of the next run is over. */
export function nextExpiryMs(job: Job, nowMs: number): number {
  const times = endedRuns(job).map((run) => spareUntilMs(job, run))
  return Math.min(...times.filter((ms) => ms > nowMs))
}

/** Forgets the runs that are neither kept, spare nor needed. Returns whether there were any. */
export function pruneRuns(job: Job, nowMs: number, isNeeded: (run: Run) => boolean): boolean {
  const beyond = runsBeyondKeep(job)
  let runsLeft = ENDED_MAX - (endedRuns(job).length - beyond.length)
  let tasksLeft = SPARE_TASKS_MAX
  const old = new Set<Run>()
  for (const run of beyond) {
    const isSpare =
      nowMs < spareUntilMs(job, run) && runsLeft > 0 && tasksLeft >= run.elements.count
    if (isSpare) {
      runsLeft--
      tasksLeft -= run.elements.count
    } else if (!isNeeded(run)) old.add(run)
  }
  if (old.size === 0) return false
  job.forgotten = countRuns(job, old)
  const succeededMs = lastSuccessMs(job, old)
  if (succeededMs !== undefined) job.succeeded_ms = succeededMs
  job.runs = job.runs.filter((run) => !old.has(run))
  return true
}
