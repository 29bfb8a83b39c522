/**
 * Schedules and executes runs. A periodic run over all agents starts after each allocation
 * interval. Events such as a decline or REVIVE request further runs. Only one run is in progress at
 * a time, and all requests that arrive before the next one starts are merged into it: 500 declines
 * cause one run over 500 agents.
 *
 * A long run is divided into slices of 6 ms, between which other messages are handled. The master
 * gets the offers in batches, and the run goes on when the master has answered.
 */

import Type from 'typebox'
import { Allocation, InverseAllocation } from '../../../protocol/allocator/index.ts'
import { message } from '../../../protocol/schemas/message.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Bundle } from '../bundles/bundle.ts'
import { requestInverseOffers } from '../ledger/maintenance.ts'
import { rescindReplaced, updateGrants, updateLending } from '../lending/update.ts'
import type { Agent, Client } from '../model.ts'
import { checkNominations, offerNominatedRooms, yieldToPreemption } from '../nominations/offers.ts'
import { planNominationReview, type Reviewer } from '../nominations/review.ts'
import { reviewPreemption } from '../preemption/review.ts'
import { offerPlannedRooms } from '../preemption/rooms.ts'
import type { AllocatorState, RunUnderWay } from '../state.ts'
import { FIRST_PORTION, PORTION_GROWTH } from '../tuning.ts'
import { LOOK_MS, OFFERS_PER_EVENT } from './decline-wait.ts'
import { pauseAfterRun } from './pacing.ts'
import { offersMax, pauseAfterPortion } from './portions.ts'
import { advanceRound, needsGeneralRun } from './precedence.ts'
import { Run } from './run.ts'

/**
 * The allocator sends this to itself. Requests that are already in its mailbox join the same run.
 */
export const RunAllocation = message('RUN_ALLOCATION', 'Starts the requested run.', Type.Object({}))

/** A slice ends after this time, or after `OFFERS_PER_SLICE` offers. */
const SLICE_MS = 6
/** Reading the clock is not free, so a slice checks its limits after this many served agents. */
const AGENTS_PER_LOOK = 4
const OFFERS_PER_SLICE = 8000
/**
 * Frameworks should not wait for their first offers until the last are made. So the master gets a
 * batch when it fills an event for each framework, or after this much work.
 */
const BATCH_MS = 60

/**
 * A run for quotas covers all agents. To bound its cost, it is delayed: by 500 ms for 10,000
 * agents.
 */
const QUOTA_RUN_MS_PER_AGENT = 0.05

/** Requests a general run over these agents, which serves all clients. */
export function trigger(state: AllocatorState, agents: Iterable<Agent> | 'all', cx: Context): void {
  state.isGeneral = true
  requestRun(state, agents, cx)
}

/**
 * Requests a run over all agents for the clients that wait.
 * @param asker the id of the framework that has asked for offers
 */
export function serveWaiting(state: AllocatorState, cx: Context, asker?: string): void {
  state.isGeneral ||= needsGeneralRun(state.cluster, asker)
  requestRun(state, 'all', cx)
}

/**
 * Requests a run that passes freed or declined resources on to the clients that wait. With the
 * setting `exclusiveOffers`, the resources wait for the periodic run, as in Mesos.
 */
export function offerFreed(state: AllocatorState, agents: Agent[] | 'all', cx: Context): void {
  const { cluster } = state
  const { settings, tree, quotas, waiting } = cluster
  if (settings.exclusiveOffers || tree.isEmpty) return
  requestRun(state, agents, cx)
  // A task of 2 CPUs that ends on one agent lets a role at its limit have 2 CPUs of any agent. So a
  // run over all agents follows, if quotas may have held back a waiting client.
  if (agents === 'all' || quotas.size === 0 || state.isQuotaRunPlanned) return
  if (![...waiting].some(({ quota }) => quotas.pending || quota !== undefined)) return
  state.isQuotaRunPlanned = true
  cx.after('quota run', QUOTA_RUN_MS_PER_AGENT * cluster.agents.size, () => {
    state.isQuotaRunPlanned = false
    serveWaiting(state, cx)
  })
}

/** Requests a run that offers the nominations whose room is complete, if there are any. */
export function offerNominated(state: AllocatorState, cx: Context): void {
  if (state.cluster.nominations.ready.size > 0) requestRun(state, [], cx)
}

export function reviewerOf(state: AllocatorState, cx: Context): Reviewer {
  return { cluster: state.cluster, master: state.master, changed: () => offerNominated(state, cx) }
}

/**
 * Adds the agents to the next run, and starts that run unless a run or a pause is in progress. A
 * general run ends the pause between runs. During the pause after a failover, nothing is requested.
 */
function requestRun(state: AllocatorState, agents: Iterable<Agent> | 'all', cx: Context): void {
  if (state.awaited !== undefined) return
  const { coverage } = state
  if (agents === 'all') coverage.isAll = true
  else if (!coverage.isAll || !state.isGeneral)
    for (const agent of agents) coverage.named.add(agent)
  if (state.isPausing && state.isGeneral) resume(state, cx)
  if (state.queuedMs !== undefined) return
  state.queuedMs = cx.monotonic()
  if (state.current === undefined && !state.isPausing) cx.send(cx.self, RunAllocation, {})
}

/** Ends the pause between two runs. */
function resume(state: AllocatorState, cx: Context): void {
  state.isPausing = false
  cx.cancel('pause')
  if (state.queuedMs !== undefined) cx.send(cx.self, RunAllocation, {})
}

/**
 * Schedules the next periodic run, one interval after the last one was due. With an interval of
 * 1 s, a run of 300 ms is followed by 700 ms without one, and a run of 1.2 s by the next run at
 * once. Other messages are handled during a run, so no pause is needed.
 */
export function awaitInterval(state: AllocatorState, cx: Context): void {
  const nowMs = cx.monotonic()
  state.dueMs = Math.max(state.dueMs + state.cluster.settings.allocationIntervalMs, nowMs)
  const look = () => {
    if (state.declineWait.waits(state.cluster, state.dueMs, cx.monotonic()))
      return cx.after('allocation interval', LOOK_MS, look)
    state.intervalDue = true
    if (state.awaited === undefined) trigger(state, 'all', cx)
    else awaitInterval(state, cx)
  }
  cx.after('allocation interval', state.dueMs - nowMs, look)
}

/**
 * Starts the requested run, unless a run is in progress, whose end then starts it. Room that
 * preemption and nominations have made is offered first, before any stage can give it to others.
 */
export function beginRun(state: AllocatorState, cx: Context): void {
  const { queuedMs, coverage, cluster } = state
  const beganMs = cx.monotonic()
  if (queuedMs === undefined || state.current !== undefined) return
  const { isGeneral, intervalDue: ofInterval } = state
  if (ofInterval) {
    advanceRound(cluster, beganMs)
    checkNominations(cluster, beganMs)
    updateLending(cluster, state.master, cx)
  } else updateGrants(cluster, beganMs)
  const run = new Run(cluster, queuedMs, isGeneral)
  const give = (agent: Agent, client: Client, room: Bundle, exclusiveMs?: number) => {
    rescindReplaced(agent, client, state.master, cx)
    run.offerRoom(agent, client, room, exclusiveMs)
  }
  if (cluster.preemption !== undefined) {
    yieldToPreemption(cluster, beganMs)
    offerPlannedRooms(cluster, cluster.preemption, { nowMs: beganMs, isPeriodic: ofInterval }, give)
  }
  if (cluster.nominations.ready.size > 0) offerNominatedRooms(cluster, beganMs, give)
  state.current = {
    run,
    coverage,
    stages: run.stages(coverage),
    portion: offersMax(cluster, run, state.portion),
    offered: 0,
    isPartial: false,
    ms: 0,
    sentMs: 0,
    backlogMs: 0,
    ofInterval,
  }
  state.timings.latency.add(beganMs - queuedMs)
  state.coverage = { isAll: false, named: new Set() }
  state.queuedMs = undefined
  state.isGeneral = false
  state.portion = FIRST_PORTION
  state.intervalDue = false
  runSlice(state, beganMs, cx)
}

function runSlice(state: AllocatorState, beganMs: number, cx: Context): void {
  const current = state.current!
  const { run } = current
  run.resume()
  const over = runUntil(current, beganMs + SLICE_MS, cx)
  current.ms += cx.monotonic() - beganMs
  const { agents, frameworks } = state.cluster
  const enough = OFFERS_PER_EVENT * (frameworks.size - 1)
  // With 11 frameworks, 800 offers are enough for a batch. But with fewer than 1,600 agents, the
  // second batch would be small, so all offers go in one batch.
  const isFull = run.made >= enough && agents.size >= 2 * enough
  const isDue = over || isFull || current.ms - current.sentMs >= BATCH_MS
  const shares = isDue ? run.take() : []
  if (isDue) current.sentMs = current.ms
  const goOn = () => {
    if (over) endRun(state, current, cx)
    else runSlice(state, cx.monotonic(), cx)
  }
  if (shares.length > 0) {
    // Making offers takes the master longer than it takes the allocator. Waiting for the master's
    // answer prevents a backlog in its mailbox, which would delay all calls. The message is frozen
    // and therefore not copied: the master owns the list, and the resources are deeply frozen.
    cx.ask(state.master, Allocation, Object.freeze({ shares }), {}, (outcome) => {
      if (outcome.ok) current.backlogMs = outcome.value.backlog_ms ?? 0
      goOn()
    })
  } else if (over) endRun(state, current, cx)
  // A timer lets other work in. A message to the allocator itself would be handled in the same
  // turn.
  else cx.after('slice', 0, goOn)
}

/** Serves agents until the deadline. Returns whether the run is complete. */
function runUntil(current: RunUnderWay, deadlineMs: number, cx: Context): boolean {
  const { run, stages } = current
  const madeMax = run.made + OFFERS_PER_SLICE
  for (let walked = 0; stages.length > 0; stages.shift()) {
    const stage = stages[0]!
    for (let next = stage.agents.next(); !next.done; next = stage.agents.next()) {
      const { made } = run
      if (!stage.serve(next.value)) continue
      if (stage.isComplete?.()) break
      current.offered += run.made - made
      if (current.offered >= current.portion) {
        current.isPartial = true
        break
      }
      if (++walked % AGENTS_PER_LOOK > 0) continue
      if (run.made >= madeMax || cx.monotonic() >= deadlineMs) return false
    }
    current.offered = 0
  }
  return true
}

/**
 * Sends inverse offers for maintenance, and plans what follows: the reviews after a periodic run,
 * the next portion after a partial run, and a pause before the next run for waiting clients.
 */
function endRun(state: AllocatorState, current: RunUnderWay, cx: Context): void {
  const { coverage, ofInterval, ms } = current
  const agents = coverage.isAll ? state.cluster.inMaintenance : coverage.named
  state.current = undefined
  state.timings.run.add(ms)
  const inverse_offers = requestInverseOffers(state.cluster, agents, cx.monotonic())
  if (inverse_offers.length > 0) cx.send(state.master, InverseAllocation, { inverse_offers })
  if (ofInterval) {
    awaitInterval(state, cx)
    reviewPreemption(state, cx)
    planNominationReview(reviewerOf(state, cx), cx)
  }
  if (current.isPartial) {
    cx.after('next portion', pauseAfterPortion(state.cluster), () => {
      if (state.cluster.waiting.size === 0) return
      state.portion = PORTION_GROWTH * current.portion
      serveWaiting(state, cx)
    })
  }
  const pauseMs =
    state.isGeneral || current.run.isGeneral ? 0 : pauseAfterRun(ms, current.backlogMs)
  if (pauseMs === 0) return void resume(state, cx)
  state.isPausing = true
  cx.after('pause', pauseMs, () => resume(state, cx))
}
