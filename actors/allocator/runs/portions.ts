/**
 * A framework that revives its offers does not say how much it needs. It usually takes a few agents
 * and then suppresses offers. Offering it all 10,000 agents would waste the master's time, and keep
 * the agents from other frameworks. So a run for such a client stops after a portion of 32 offers.
 * If a client still waits after a short pause, the next portions have 128, 512 and so on. General
 * runs have no limit.
 *
 * A slow client gets one portion, and the other agents with the next general run. After the master
 * has stalled, all clients count as slow, and lending each of them the whole cluster for every job
 * would keep them slow.
 */
import type { Cluster } from '../cluster.ts'
import { isSlow, type RunInfo } from '../model.ts'
import { PAUSE_MS_MAX, PORTION_PAUSE_MS } from '../tuning.ts'

/**
 * The number of offers after which each pass of the run over its agents stops. Infinity unless a
 * client without requests waits, because requests already bound the offers.
 */
export function offersMax({ waiting }: Cluster, run: RunInfo, portion: number): number {
  let most = Number.POSITIVE_INFINITY
  if (run.isGeneral) return most
  for (const client of waiting) {
    const { requests, askedRun, declinesLeft } = client
    if (requests !== undefined || (isSlow(client) && askedRun !== run.number)) continue
    // A client that has 8 declines left would become idle by declining a portion of 32, before it
    // has seen the other agents. So this run has no limit.
    if (declinesLeft <= portion) return Number.POSITIVE_INFINITY
    most = portion
  }
  return most
}

/**
 * Long enough for the quickest waiting client to answer: 25 ms plus twice the time of its last
 * answer, and at most 250 ms. A client that answered in 10 ms gives 45 ms.
 */
export function pauseAfterPortion({ waiting }: Cluster): number {
  let pauseMs = PAUSE_MS_MAX
  for (const { answerMs } of waiting) pauseMs = Math.min(pauseMs, PORTION_PAUSE_MS + 2 * answerMs)
  return pauseMs
}
