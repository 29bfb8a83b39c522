/**
 * The intakes receive the calls for a leading master. There are two, one for frameworks and one for
 * operators, each with its own connection to the broker. Operators' calls are urgent: they overtake
 * frameworks' calls and all other work of the master.
 *
 * An intake delays frameworks that exceed their rate, queues calls fairly among senders, and sends
 * the master one small batch at a time. So a flood of calls fills the queue here, never the mailbox
 * for agents and allocations. If an intake crashes, the master ends with it.
 *
 * Calls are not decoded here. If there is no room, a call is refused with RATE_LIMITED if its
 * sender expects an answer, and otherwise reported to the master. Calls are counted by principal
 * (tally.ts).
 */

import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { loginTags } from '../../../protocol/access/teams.ts'
import { Measure } from '../../../protocol/allocator/index.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import { errorReply, failure } from '../../../protocol/errors.ts'
import { type Subjects, subjects } from '../../../protocol/subjects.ts'
import type { Metric } from '../../../protocol/v1/index.ts'
import type { RateLimits } from '../../../protocol/v1/rate-limits.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  type Context,
  type Delivery,
  nameOf,
  type Pid,
  pid,
  table,
} from '../../../src/runtime/index.ts'
import { type FairQueue, fairQueue, push, take } from './fair-queue.ts'
import { Calls, CallsDropped, NoteFramework, type RawCall } from './messages.ts'
import {
  admit,
  type Limiter,
  type Limiters,
  limiterOf,
  limitersOf,
  takeTurns,
} from './rate-limits.ts'
import { join, leave, metricsOf, noTallies, type Tallies, type Tally } from './tally.ts'

/** A call and the tally that counts it. */
interface Arrival {
  readonly call: RawCall
  readonly tally: Tally | undefined
  /** When it joined the queue, after any rate limit. */
  queuedMs: number
}

/** The connection for calls of operators, queries for the leader, and their answers. */
export const CONTROL = 'control'

interface IntakeArgs {
  readonly master: Pid
  /** The senders that it serves. */
  readonly from: 'frameworks' | 'operators'
  /** Maximum number of waiting calls per sender. */
  readonly perSenderMax: number
  readonly rates: RateLimits
}

interface State {
  readonly master: Pid
  readonly subjects: Subjects
  /** Only for urgent calls. */
  readonly lane: string | undefined
  readonly queue: FairQueue<Arrival>
  readonly limiters: Limiters<Arrival>
  /** Rate limits by subject, only for subscribed frameworks. */
  readonly limited: Map<string, Limiter<Arrival>>
  readonly tallies: Tallies
  /**
   * Unreported drops, by subject. `capacity`: the capacity of the rate limit, if it was exceeded.
   */
  readonly dropped: Map<string, { count: number; capacity: number | undefined }>
  /** Whether the master is processing a batch. */
  busy: boolean
}

const FRAMEWORKS_INTAKE = 'intake-frameworks'
const OPERATORS_INTAKE = 'intake-operators'

/** Maximum number of senders with waiting calls. */
const SENDERS_MAX = 20_000
/** Maximum size of all waiting calls, in bytes. */
const BYTES_MAX = { frameworks: 224 * 1024 * 1024, operators: 32 * 1024 * 1024 }
/** Limits of a batch, which the master processes in one turn of a few milliseconds. */
const BATCH_CALLS_MAX = 32
const BATCH_BYTES_MAX = 4 * 1024
/** How long to wait for the master before the next batch. */
const BATCH_TIMEOUT_MS = 10_000
/** Drops are reported together, so that a flood of calls does not cause a flood of reports. */
const DROPPED_MS = 500

const PROBE = new TextEncoder().encode('{}')

const messages = [NoteFramework, Measure] as const

const behaviour = table<State, typeof messages, IntakeArgs>({
  label: 'intake',
  messages,
  init({ master, from, perSenderMax, rates }, cx) {
    const names = subjects(cx.cluster)
    const lane = from === 'operators' ? CONTROL : undefined
    const state: State = {
      master,
      subjects: names,
      lane,
      queue: fairQueue({
        perSenderMax,
        sendersMax: SENDERS_MAX,
        bytesMax: BYTES_MAX[from],
        bytesOf: ({ call }) => call.data.length,
      }),
      limiters: limitersOf(rates, perSenderMax),
      limited: new Map(),
      tallies: noTallies(),
      dropped: new Map(),
      busy: false,
    }
    const subject = from === 'operators' ? names.masterCall : names.frameworkCalls
    const urgent = lane !== undefined
    cx.subscribe(subject, (delivery) => receive(state, delivery, cx), { lane, urgent })
    return state
  },
  handlers: {
    NOTE_FRAMEWORK(state, { framework_id, subscribed, principal }) {
      const subject = state.subjects.frameworkCall(framework_id)
      const limiter = subscribed ? limiterOf(state.limiters, principal) : undefined
      if (limiter === undefined) state.limited.delete(subject)
      else state.limited.set(subject, limiter)
      if (subscribed) join(state.tallies, subject, principal)
      else leave(state.tallies, subject)
    },
    MEASURE({ tallies }, _body, cx) {
      cx.reply({ metrics: metricsOf(tallies) })
    },
  },
})

/** Starts the intakes of a leading master. */
export function openIntakes(perSenderMax: number, rates: RateLimits, cx: Context): void {
  const args = { master: cx.self, perSenderMax, rates }
  cx.spawn({ id: FRAMEWORKS_INTAKE, behaviour, args: { ...args, from: 'frameworks' } })
  cx.spawn({ id: OPERATORS_INTAKE, behaviour, args: { ...args, from: 'operators' } })
}

/** Whether the actor is an intake of this node. */
export function isIntake(actor: Pid, { node }: Context): boolean {
  return [FRAMEWORKS_INTAKE, OPERATORS_INTAKE].some((id) => nameOf(actor) === pid(id, node))
}

/** The connection for a call and its answer. */
export function laneOf({ masterCall }: Subjects, { subject }: RawCall): string | undefined {
  return subject === masterCall ? CONTROL : undefined
}

/**
 * Tells the intake that a framework has subscribed or ended, so that its calls count for its
 * principal.
 */
export function noteFramework(
  { id, info }: { readonly id: string; readonly info: { readonly principal?: string } },
  subscribed: boolean,
  cx: Context,
): void {
  const body = defined({ framework_id: id, subscribed, principal: info.principal })
  cx.send(pid(FRAMEWORKS_INTAKE, cx.node), NoteFramework, body)
}

/** Metrics of calls by principal; none if the intake does not answer in time. */
export function measureCalls(
  timeoutMs: number,
  cx: Context,
  then: (metrics: Metric[]) => void,
): void {
  cx.ask(pid(FRAMEWORKS_INTAKE, cx.node), Measure, {}, { timeoutMs }, (outcome) =>
    then(outcome.ok ? outcome.value.metrics : []),
  )
}

function isLimiting(tag: string): boolean {
  return tag === loginTags.member || tag === loginTags.restricted
}

/** With `{}`, a framework asks whether its broker reaches the leader. That is not a call, so no limit counts it. */
function isProbe(data: Uint8Array): boolean {
  return data.length === PROBE.length && PROBE.every((byte, at) => data[at] === byte)
}

function receive(state: State, delivery: Delivery, cx: Context): void {
  const { subject, data, reply, caller, callerTags } = delivery
  if (reply !== undefined && subject !== state.subjects.masterCall && isProbe(data)) {
    cx.publish(reply, PROBE)
    return
  }
  const call: RawCall = {
    subject,
    data,
    ...(reply !== undefined && { reply }),
    ...(caller !== undefined && { caller }),
    ...(callerTags?.some(isLimiting) && { caller_tags: [...callerTags] }),
  }
  const tally = state.tallies.bySubject.get(subject)
  if (tally !== undefined) tally.received++
  const arrival = { call, tally, queuedMs: 0 }
  const limiter = state.limited.get(subject)
  if (limiter === undefined) enqueue(state, arrival, cx)
  else throttle(state, limiter, arrival, cx)
}

function throttle(state: State, limiter: Limiter<Arrival>, arrival: Arrival, cx: Context): void {
  const verdict = admit(limiter, arrival, cx.monotonic())
  if (verdict === 'turn') enqueue(state, arrival, cx)
  else if (verdict === 'full') drop(state, arrival.call, limiter, cx)
  // The first waiting call sets the timer for all others.
  else if (limiter.waiting.length === 1) awaitTurn(state, limiter, cx)
}

function awaitTurn(state: State, limiter: Limiter<Arrival>, cx: Context): void {
  cx.after(limiter.name, Math.max(0, limiter.nextMs - cx.monotonic()), () => {
    for (const arrival of takeTurns(limiter, cx.monotonic())) enqueue(state, arrival, cx)
    if (limiter.waiting.length > 0) awaitTurn(state, limiter, cx)
  })
}

function enqueue(state: State, arrival: Arrival, cx: Context): void {
  const { call } = arrival
  arrival.queuedMs = cx.monotonic()
  if (!push(state.queue, senderOf(state, call), arrival)) drop(state, call, undefined, cx)
  else if (!state.busy) serve(state, cx)
}

/**
 * Who takes turns. All operators call on one subject, and the login of a team may use any number of
 * frameworks, so these count by their login.
 */
function senderOf({ subjects: names }: State, { subject, caller, caller_tags }: RawCall): string {
  const isByLogin =
    subject === names.masterCall ||
    caller_tags !== undefined ||
    taskOfPrincipal(caller) !== undefined
  return caller !== undefined && isByLogin ? `login ${caller}` : subject
}

/** Handles a call for which there is no room at the rate limit or in the queue. */
function drop(
  state: State,
  { subject, reply }: RawCall,
  limiter: Limiter<Arrival> | undefined,
  cx: Context,
): void {
  if (reply === undefined) {
    noteDrop(state, subject, limiter?.capacity, cx)
    return
  }
  const limit = limiter?.capacity ?? state.queue.perSenderMax
  const refusal = failure('RATE_LIMITED', { sender: subject, limit })
  cx.publish(reply, encode(errorReply(refusal), 'json'), { lane: state.lane })
}

function noteDrop(
  { master, dropped }: State,
  subject: string,
  capacity: number | undefined,
  cx: Context,
): void {
  if (dropped.size === 0) {
    cx.after('dropped', DROPPED_MS, () => {
      const senders = [...dropped].map(([subject, drops]) => defined({ subject, ...drops }))
      dropped.clear()
      cx.send(master, CallsDropped, { senders })
    })
  }
  const known = dropped.get(subject)
  if (known === undefined && dropped.size >= SENDERS_MAX) return
  dropped.set(subject, { count: (known?.count ?? 0) + 1, capacity: known?.capacity ?? capacity })
}

function serve(state: State, cx: Context): void {
  const arrivals = take(state.queue, BATCH_CALLS_MAX, BATCH_BYTES_MAX)
  state.busy = arrivals.length > 0
  if (!state.busy) return
  const calls = arrivals.map(({ call }) => call)
  const waited_ms = cx.monotonic() - Math.min(...arrivals.map(({ queuedMs }) => queuedMs))
  const options = { timeoutMs: BATCH_TIMEOUT_MS, urgent: state.lane !== undefined }
  // Frozen, so that the calls are not copied.
  cx.ask(state.master, Calls, Object.freeze({ calls, waited_ms }), options, (outcome) => {
    for (const { tally } of arrivals) if (outcome.ok && tally !== undefined) tally.processed++
    serve(state, cx)
  })
}
