/**
 * The daemon repeats the checks of its host, and tells the leading master of those that keep failing.
 * It does so through a server, because the agent may be what has failed. A host that works says nothing.
 */
import { type FailedCheck, failedChecksMax } from '../../../protocol/hosts/checks.ts'
import { hasFailed, type Outcome } from '../../../src/host/checks/checks.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { sendNotice } from '../../../src/host/files/notices.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { periodic, releaseAtEnd } from '../periodic.ts'

const intervalMs = 10_000
const noticeMs = 8000
/** A busy host, a restart or an update fails a check for a shorter time. */
const failuresMin = 3

/** Returns a function that takes the outcomes of each round, and gives those that have failed for long enough. */
export function lastingFailures(): (outcomes: readonly Outcome[]) => FailedCheck[] {
  const keyOf = ({ check, target }: Outcome) => `${check} ${target}`
  let counts = new Map<string, number>()
  return (outcomes) => {
    const failed = outcomes.filter(hasFailed)
    counts = new Map(failed.map((each) => [keyOf(each), (counts.get(keyOf(each)) ?? 0) + 1]))
    return failed
      .filter((each) => counts.get(keyOf(each))! >= failuresMin)
      .slice(0, failedChecksMax)
  }
}

export function reportChecks({ host, log, ports }: Daemon): ChildSpec {
  return periodic('checks', intervalMs, (cx) => {
    const checks = ports.checks()
    const lasting = lastingFailures()
    let isReported = false
    releaseAtEnd(cx, () => checks.close())
    return async () => {
      try {
        const failed_checks = lasting(await checks.run())
        const { login } = host
        if (login === undefined || (failed_checks.length === 0 && !isReported)) return intervalMs
        isReported = failed_checks.length > 0
        await sendNotice(host, login.file, { event: 'checked', moves: 0, failed_checks }, noticeMs)
      } catch (error) {
        log.write('debug', `cannot report the checks of this host: ${(error as Error).message}`)
      }
      return intervalMs
    }
  })
}
