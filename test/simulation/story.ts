/** Runs a script against a simulated cluster, and checks the cluster's rules all the while. */

import { forgetPids } from '../../src/runtime/pid.ts'
import { watchAssertions } from './assertions.ts'
import { buildCluster, type Cluster } from './cluster.ts'
import { failureOf } from './history.ts'
import type { Failure, Outcome, RunOptions } from './outcome.ts'
import type { Plan } from './plan.ts'
import { checkStep, scan } from './rules.ts'
import { watch } from './watchers.ts'

const scanMs = 2000
const storyMsMax = 6_000_000

/** `story` starts the hosts, and rejects with a `Violation` if one of its own rules is broken. */
export async function runStory(
  plan: Plan,
  { until = Number.POSITIVE_INFINITY, print, instant }: RunOptions,
  story: (cluster: Cluster) => Promise<void>,
): Promise<Outcome> {
  forgetPids()
  const cluster = buildCluster(instant ? { ...plan, ioMs: 0 } : plan, print)
  const { clock, trace, situations } = cluster
  watch(cluster)
  const unwatch = watchAssertions(cluster)
  let isOver = false
  story(cluster).then(
    () => {
      isOver = true
    },
    (error) => {
      cluster.trouble ??= error
    },
  )
  let nextScanMs = 0
  let failure: Failure | undefined
  try {
    await clock.advanceUntil(() => {
      if (cluster.trouble !== undefined) throw cluster.trouble
      checkStep(cluster)
      if (clock.monotonic() >= nextScanMs) {
        nextScanMs = clock.monotonic() + scanMs
        scan(cluster)
      }
      return isOver || clock.monotonic() >= until * 1000
    }, storyMsMax)
  } catch (error) {
    failure = failureOf(error, clock.monotonic(), 'run')
  } finally {
    unwatch()
  }
  return {
    failure,
    hash: trace.hash,
    simulatedMs: clock.monotonic(),
    faults: situations.get('fault') ?? 0,
    situations,
    lines: trace.lines,
  }
}
