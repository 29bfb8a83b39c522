/**
 * Schedules runs. Triggers that arrive together share one run. A run over all agents follows after
 * each allocation interval. A long run is divided into slices, between which other messages are
 * handled.
 */

import Type from 'typebox'
import { Allocation, InverseAllocation } from '../../protocol/allocator.ts'
import { message } from '../../protocol/message.ts'
import type { Context } from '../../src/runtime/index.ts'
import { shuffle } from './draw.ts'
import { requestInverseOffers } from './maintenance.ts'
import type { Agent } from './model.ts'
import { startReview } from './preemption/review.ts'
import { grantRooms } from './preemption/rooms.ts'
import { Run } from './run.ts'
import type { AllocatorState, RunUnderWay } from './state.ts'

/** Sent to itself. One run covers everything that was triggered before the message is handled. */
export const RunAllocation = message('RUN_ALLOCATION', 'Starts the requested run.', Type.Object({}))

/**
 * Limits of one slice: duration in ms, the number of agents that are not skipped between checks of
 * the clock, and the number of shares.
 */
const SLICE_MS = 6
const AGENTS_PER_LOOK = 4
const SHARES_PER_SLICE = 8000
/**
 * Frameworks should not wait for the first offers until the last are made. But an event and its answer
 * cost as much as dozens of offers. So the master gets the shares when there are this many for each
 * framework, or after this much work, ms.
 */
const SHARES_PER_EVENT = 80
const GATHER_MS = 30

/** Requests a run over these agents. Ignored during the pause after a failover. */
export function trigger(state: AllocatorState, agents: Iterable<Agent> | 'all', cx: Context): void {
  if (state.awaited !== undefined) return
  if (agents === 'all') state.candidates = 'all'
  else if (state.candidates !== 'all') for (const agent of agents) state.candidates.add(agent)
  if (state.queuedMs !== undefined) return
  state.queuedMs = cx.monotonic()
  if (state.current === undefined) cx.send(cx.self, RunAllocation, {})
}

/**
 * Schedules the next run over all agents, one interval after the last one was due. If the run took
 * longer than that, the next one starts at once. Other messages are handled during a run, so no
 * pause is needed.
 */
export function awaitInterval(state: AllocatorState, cx: Context): void {
  const nowMs = cx.monotonic()
  state.dueMs = Math.max(state.dueMs + state.cluster.settings.allocationIntervalMs, nowMs)
  cx.after('allocation interval', state.dueMs - nowMs, () => {
    state.intervalDue = true
    if (state.awaited === undefined) trigger(state, 'all', cx)
    else awaitInterval(state, cx)
  })
}

/** Starts the requested run. If one is in progress, the new one starts at its end. */
export function beginRun(state: AllocatorState, cx: Context): void {
  const { queuedMs, candidates, cluster } = state
  const beganMs = cx.monotonic()
  if (queuedMs === undefined || state.current !== undefined) return
  const agents = [...(candidates === 'all' ? cluster.agents.values() : candidates)]
  shuffle(agents, cx.random)
  const run = new Run(cluster, queuedMs)
  if (cluster.preemption !== undefined)
    grantRooms(cluster, cluster.preemption, beganMs, run.grant.bind(run))
  const stage = run.guarantees ? 'guarantees' : 'shares'
  state.current = { run, agents, stage, done: 0, ms: 0, sentMs: 0, ofInterval: state.intervalDue }
  state.timings.latency.add(beganMs - queuedMs)
  state.candidates = new Set()
  state.queuedMs = undefined
  state.intervalDue = false
  runSlice(state, beganMs, cx)
}

function runSlice(state: AllocatorState, beganMs: number, cx: Context): void {
  const current = state.current!
  const { run } = current
  const over = runUntil(current, beganMs + SLICE_MS, cx)
  current.ms += cx.monotonic() - beganMs
  const enough = Math.min(SHARES_PER_SLICE, SHARES_PER_EVENT * (state.cluster.frameworks.size - 1))
  const isDue = over || run.made >= enough || current.ms - current.sentMs >= GATHER_MS
  const shares = isDue ? run.take() : []
  if (isDue) current.sentMs = current.ms
  const goOn = () => {
    if (over) endRun(state, current, cx)
    else runSlice(state, cx.monotonic(), cx)
  }
  if (shares.length > 0) {
    // Making offers takes the master longer than it takes the allocator. Waiting for its answer
    // prevents a backlog in its mailbox, which would delay all requests. The message is frozen and
    // therefore not copied: the receiver owns the shares, and their resources are deeply frozen.
    cx.ask(state.master, Allocation, Object.freeze({ shares }), {}, goOn)
  } else if (over) endRun(state, current, cx)
  // Uses a timer, because a message to itself would be handled within the same turn.
  else cx.after('slice', 0, goOn)
}

/** Continues until the deadline. Returns whether the run is complete. */
function runUntil(current: RunUnderWay, deadlineMs: number, cx: Context): boolean {
  const { run, agents } = current
  for (let walked = 0; ; ) {
    while (current.done < agents.length) {
      const agent = agents[current.done++]!
      if (run.skips(agent)) continue
      if (current.stage === 'guarantees') run.guarantee(agent)
      else run.allocate(agent)
      if (++walked % AGENTS_PER_LOOK > 0) continue
      if (run.made >= SHARES_PER_SLICE || cx.monotonic() >= deadlineMs) return false
    }
    if (current.stage === 'shares') return true
    current.stage = 'shares'
    current.done = 0
    shuffle(agents, cx.random)
  }
}

function endRun(state: AllocatorState, current: RunUnderWay, cx: Context): void {
  const { agents, ofInterval, ms } = current
  state.current = undefined
  state.timings.run.add(ms)
  const inverse_offers = requestInverseOffers(state.cluster, agents, cx.monotonic())
  if (inverse_offers.length > 0) cx.send(state.master, InverseAllocation, { inverse_offers })
  if (ofInterval) {
    awaitInterval(state, cx)
    startReview(state, cx)
  }
  if (state.queuedMs !== undefined) cx.send(cx.self, RunAllocation, {})
}
