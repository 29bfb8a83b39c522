/**
 * Appends entries. A batch forms when the writer has read its mailbox, so that appends that arrive together share
 * their messages and syncs. Several batches are in flight at a time, and are answered in the order of their positions.
 *
 * Only the quorum that was fastest with the last batch gets the next one at once. The others get it as soon as one of
 * those replicas fails or takes longer than usual, and the first to answer takes its place.
 */

import { failure } from '../../../protocol/errors.ts'
import { type Body, WriteRequest } from '../../../protocol/log/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { voteOf } from '../replica/catch-up.ts'
import { randomDuration, replicaOf, timing } from '../replica/state.ts'
import { BATCH_ENTRIES_MAX, batchBytesMax, bytesOf } from './batch-size.ts'
import * as coordinators from './coordinator.ts'
import * as outbox from './outbox.ts'
import { heard } from './vote-reports.ts'
import { notWriter, stepDown, type WriterState, whyLost, writes } from './writer-state.ts'

/** Maximum number of batches in flight. */
const BATCHES_MAX = 4
/** Maximum number of waiting and pending appends. Further ones are refused. */
const PENDING_MAX = 65_536
const PENDING_BYTES_MAX = 64 * 1024 * 1024
/** A batch is late after this multiple of the usual time. */
const LATE_FACTOR = 2
/** The weight of the latest batch in the usual time. */
const LATEST_WEIGHT = 1 / 8

/** Queues a body, or refuses the current request. */
export function enqueueAppend(state: WriterState, cx: Context, epoch: number, body: Body): void {
  if (!writes(state, epoch)) {
    cx.refuse(notWriter(state, epoch, 'it is not the epoch of the current writer'))
    return
  }
  const waiting = state.queue.length + state.held.length
  if (waiting >= PENDING_MAX || state.pendingBytes + sizeOf(body) > PENDING_BYTES_MAX) {
    cx.refuse(failure('LOG_BUSY', { log: state.args.id, limit: waiting, what: 'appends' }))
    return
  }
  state.queue.push({ body, held: cx.hold() })
  state.pendingBytes += sizeOf(body)
  gather(state, cx)
}

/**
 * Forms batches after the messages that have arrived by now. The end of an empty job takes its turn behind them,
 * without waiting for the clock, and later messages cannot put it off.
 */
function gather(state: WriterState, cx: Context): void {
  if (state.isGathering || state.queue.length === 0) return
  state.isGathering = true
  cx.job(
    () => Promise.resolve(),
    () => {
      state.isGathering = false
      formBatches(state, cx)
    },
  )
}

function formBatches(state: WriterState, cx: Context): void {
  const { coordinator } = state
  const bytesMax = batchBytesMax(cx)
  while (state.queue.length > 0 && coordinator.batches.length < BATCHES_MAX) {
    let bytes = 0
    let count = 0
    for (const { body } of state.queue) {
      bytes += bytesOf(body)
      if (count > 0 && (bytes > bytesMax || count >= BATCH_ENTRIES_MAX)) break
      count++
    }
    const taken = state.queue.splice(0, count)
    const batch = coordinators.propose(
      coordinator,
      taken.map(({ body }) => body),
    )
    state.held.push(...taken)
    send(state, cx, batch)
  }
}

export function send(state: WriterState, cx: Context, batch: coordinators.Batch): void {
  const { coordinator, args } = state
  invariant(coordinator.phase === 'ELECTED', 'a writer writes only while it is elected')
  const { proposal, ensemble } = coordinator
  const { tally } = batch
  // Frozen, so that the same value goes to all replicas without a copy.
  const request = Object.freeze({
    proposal,
    version: ensemble.version,
    entries: batch.entries as coordinators.Batch['entries'][0][],
  })
  const open = () => coordinator.batches.includes(batch) && batch.tally === tally
  const beginMs = cx.monotonic()
  watch(state, cx, batch, () => open() && !batch.chosen)
  const accepted: string[] = []
  const learned = new Set<string>()
  const write = (node: string) => {
    const options = { timeoutMs: timing.requestMs }
    cx.ask(replicaOf(args, node), WriteRequest, request, options, (outcome) => {
      const vote = voteOf(outcome)
      if (vote.type === 'ACCEPT') {
        heard(state, cx, node, vote, { end: batch.last })
        outbox.noteAsking(state, cx, node, vote.asks_writer === true)
      }
      if (!open()) return
      if (vote.type === 'IGNORED' && vote.learned && !batch.chosen) {
        // A rival has filled the position, without raising the promise for the whole log.
        if (learned.add(node).size > ensemble.replicas.length - ensemble.quorum)
          return stepDown(state, cx, 'another node has filled one of its positions')
      }
      if (vote.type === 'FAILED' || vote.type === 'IGNORED') {
        if (!batch.chosen && state.fastest.includes(node)) outbox.flush(state, cx)
        // The replica may vote again before the batch times out. Writing twice does no harm.
        const delayMs = randomDuration(timing.writeRetryMs, cx.random)
        cx.after(`write ${batch.first} ${node}`, delayMs, () => {
          if (open() && !batch.chosen) write(node)
        })
        return
      }
      if (vote.type === 'ACCEPT' && accepted.push(node) === ensemble.quorum) {
        state.fastest = [...accepted]
        const tookMs = Math.min(cx.monotonic() - beginMs, args.lingerMs)
        state.usualMs += LATEST_WEIGHT * (tookMs - state.usualMs)
      }
      const progress = coordinators.onWrite(coordinator, batch, node, vote)
      if (progress.type === 'CHOSEN') chosen(state, cx, progress.from, progress.to)
      else if (progress.type === 'LOST') stepDown(state, cx, whyLost(progress.promised))
      if (batch.chosen) cx.cancel(deadlineOf(batch))
    })
  }
  for (const node of ensemble.replicas) {
    const waiting = { batch, send: () => open() && write(node) }
    if (state.fastest.includes(node)) outbox.sendNow(state, cx, node, waiting)
    else outbox.sendSoon(state, node, waiting)
  }
}

/** Lets the other replicas vote if a batch is late, and ends the term if that does not help. */
function watch(
  state: WriterState,
  cx: Context,
  batch: coordinators.Batch,
  waits: () => boolean,
): void {
  const after = (delayMs: number, run: () => void) =>
    cx.after(deadlineOf(batch), delayMs, () => {
      if (waits()) run()
    })
  const giveUpLater = () =>
    after(timing.writeMs, () => stepDown(state, cx, 'no quorum of replicas answered in time'))
  const askOthers = () => {
    outbox.flush(state, cx)
    giveUpLater()
  }
  if (outbox.lingers(state.outbox)) after(Math.ceil(LATE_FACTOR * state.usualMs), askOthers)
  else giveUpLater()
}

/**
 * Notifies the replicas first, so that a client that gets an answer finds the entry learned on this
 * node.
 */
function chosen(state: WriterState, cx: Context, from: number, to: number): void {
  outbox.announce(state, cx)
  invariant(
    from + state.held.length === state.coordinator.next,
    'each position of a term is confirmed once, to the append that got it',
  )
  state.held.splice(0, to - from + 1).forEach(({ body, held }, i) => {
    state.pendingBytes -= sizeOf(body)
    cx.answer(held, { position: from + i })
  })
  gather(state, cx)
}

function deadlineOf({ first }: coordinators.Batch): string {
  return `deadline ${first}`
}

function sizeOf(body: Body): number {
  return body.type === 'APPEND' ? body.data.length : 0
}
