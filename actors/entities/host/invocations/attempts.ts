/**
 * When failed work of an entity is tried again, and how the entity's record keeps the failures of
 * invocations.
 *
 * `record.running` lists the runs, and `record.failing` has the last failure of each run that has
 * failed. After a failure, a run either pauses until `again_ms`, or is given up, and then waits for
 * an operator to retry it.
 */
import type { Random } from '../../../../src/runtime/index.ts'
import type { EntityRecord, FailingRun } from '../../store/record.ts'

/**
 * How long a turn that threw waits for its next attempt. The wait doubles, so that a lasting fault
 * costs little: 1 s after 1 failure, 2 s after 2, 256 s after 9, and 5 minutes after 10 or more.
 */
export function backoffMs(failures: number): number {
  return Math.min(500 * 2 ** failures, 300_000)
}

/**
 * How long a failed invocation pauses: a random time between half of `backoffMs` and all of it, so
 * that invocations which have failed together do not return together. After 3 failures, the pause
 * is between 2 s and 4 s.
 */
export function pauseMs(failures: number, random: Random): number {
  return Math.ceil(backoffMs(failures) * (1 - random.next() / 2))
}

/** The last failure of a run, or undefined if the record has none. */
export function failureOf({ failing }: EntityRecord, run: string): FailingRun | undefined {
  return failing?.find((each) => each.run === run)
}

/** Whether the run gets no further attempt until an operator retries it. */
export function isGivenUp(record: EntityRecord, run: string): boolean {
  return failureOf(record, run)?.is_given_up === true
}

/**
 * Puts `latest` into the record, in place of the earlier failure of the same run. Also forgets the
 * failures of runs that have ended, so that the list cannot grow for ever. Example: runs A and B
 * have failed once, and B has since ended. After A's second failure, the list has only that
 * failure.
 */
export function keepFailing(record: EntityRecord, latest?: FailingRun): void {
  const others = (record.failing ?? []).filter(
    ({ run }) => run !== latest?.run && record.running.includes(run),
  )
  record.failing = latest ? [...others, latest] : others
  if (record.failing.length === 0) delete record.failing
}

/**
 * Ends the pauses that followed `failures`, so that their runs start again now. A run that has
 * failed again meanwhile has another `again_ms`, and keeps its new pause. The counts of failures
 * stay. Example: `failures` names a pause until 12:00:08. If the record still says 12:00:08, the
 * pause ends. If the record says 12:00:20, nothing changes.
 */
export function endPauses(record: EntityRecord, failures: readonly FailingRun[]): void {
  if (record.failing === undefined) return
  record.failing = record.failing.map((each) => {
    const { again_ms, ...unpaused } = each
    const isEnded = failures.some((one) => one.run === each.run && one.again_ms === again_ms)
    return isEnded ? unpaused : each
  })
}

/** The runs that a node must run, now or after a pause: all that are not given up. */
export function wantedRuns(record: EntityRecord): readonly string[] {
  return record.failing ? record.running.filter((run) => !isGivenUp(record, run)) : record.running
}

/**
 * Forgets the failures for an update to a higher version, which may contain the fix. A job keeps its
 * failed attempts, because an update must not run it again.
 */
export function forgetFailures(record: EntityRecord): void {
  const kept = record.failing?.filter(({ failed_jobs }) => failed_jobs !== undefined) ?? []
  if (kept.length > 0) record.failing = kept
  else delete record.failing
}

/** The failure of an attempt that has exceeded its `timeoutMs`. */
export function timeoutError(what: string, timeoutMs: number): Error {
  const error = new Error(`${what} has not ended within ${timeoutMs} ms`)
  return Object.assign(error, { name: 'TimeoutError', code: 'TIMEOUT' })
}
