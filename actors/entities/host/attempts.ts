/** How often and when a failed invocation starts again. */
import type { Random } from '../../../src/runtime/index.ts'
import type { EntityRecord, FailingRun } from '../store/record.ts'

/** How long a turn that threw waits for its next attempt. */
export function backoffMs(failures: number): number {
  return Math.min(500 * 2 ** failures, 300_000)
}

/** Up to half as long, so that calls which have failed together do not return together. */
export function pauseMs(failures: number, random: Random): number {
  return Math.ceil(backoffMs(failures) * (1 - random.next() / 2))
}

export function failureOf({ failing }: EntityRecord, run: string): FailingRun | undefined {
  return failing?.find((each) => each.run === run)
}

export function isGivenUp(record: EntityRecord, run: string): boolean {
  return failureOf(record, run)?.is_given_up === true
}

/** Adds a failure to the record, and forgets the failures of invocations that have ended. */
export function keepFailing(record: EntityRecord, latest?: FailingRun): void {
  const others = (record.failing ?? []).filter(
    ({ run }) => run !== latest?.run && record.running.includes(run),
  )
  record.failing = latest ? [...others, latest] : others
  if (record.failing.length === 0) delete record.failing
}

/** Ends the pauses after these failures, but none after a later one. The counts stay. */
export function endPauses(record: EntityRecord, failures: readonly FailingRun[]): void {
  if (record.failing === undefined) return
  record.failing = record.failing.map((each) => {
    const { again_ms, ...unpaused } = each
    const isEnded = failures.some((one) => one.run === each.run && one.again_ms === again_ms)
    return isEnded ? unpaused : each
  })
}

/** The invocations that a node must run. */
export function wantedRuns(record: EntityRecord): readonly string[] {
  return record.failing ? record.running.filter((run) => !isGivenUp(record, run)) : record.running
}
