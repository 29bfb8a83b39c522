/**
 * Keeps a mirror up to date while somebody reads it. It listens to events of the cluster, and reads
 * the whole state periodically, because events do not cover everything. If events were lost, it
 * reads at once. After a crash, readers are refused until its successor has read the state.
 */

import { encode } from '../../../protocol/encoding/codec.ts'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { MasterState } from '../../../protocol/operator/index.ts'
import { type Subjects, subjects } from '../../../protocol/subjects.ts'
import type { FrameworkState } from '../../../protocol/v1/index.ts'
import { type ChildSpec, type Context, type Pid, table } from '../../../src/runtime/index.ts'
import { answerIn, documentIn } from '../cluster/answers.ts'
import { redetectLeader } from '../cluster/redetect-leader.ts'
import { type CallRefused, refused } from '../http/responses.ts'
import { Contents } from './contents.ts'
import type { Mirror } from './index.ts'
import { type EventNumber, Sequence } from './sequence.ts'

/**
 * Maximum fraction of time spent on reading, so that a large cluster does not burden its master.
 */
const readingShareMax = 1 / 20
const pauseMsMin = 1000
const pauseMsMax = 60_000
/** Without readers for this long, it drops everything and pauses. */
const idleMs = 60_000
/** Readers that must see a recent change wait for a read of up to this duration. */
const quickMs = 100
/** After this long without a word from a master, listeners are told that they may have missed events. */
const silenceMs = 5000
/** Number of entries in a page. The master sends fewer if they do not fit. */
const pageSize = 10_000

export interface FeedArgs {
  readonly mirror: Mirror
  readonly timeoutMs: number
  readonly detector: Pid
}

interface State extends FeedArgs {
  readonly subjects: Subjects
  reading: Reading | undefined
  /** Whether it listens and reads; otherwise it waits for a reader. */
  isAwake: boolean
  /** Monotonic time of the last access by a reader. */
  usedMs: number
  /** Monotonic time of the first question since a master was last heard. */
  silentSinceMs: number | undefined
  pauses: number
  readonly sequence: Sequence
  /** How often events got lost, and how many of these losses the contents have made up for. */
  losses: number
  repaired: number
  /** It has already started a read early since the last pause. */
  hasHurried: boolean
}

interface Reading {
  readonly contents: Contents
  readonly begunMs: number
  /** Pages may be older than these. */
  readonly events: ClusterEvent[]
  /** Number of losses before this read started, which it makes up for. */
  readonly losses: number
}

const behaviour = table<State, [], FeedArgs>({
  label: 'mirror',
  messages: [],
  init(args, cx) {
    const state: State = {
      ...args,
      subjects: subjects(cx.cluster),
      reading: undefined,
      isAwake: false,
      usedMs: 0,
      silentSinceMs: undefined,
      pauses: 0,
      sequence: new Sequence(),
      losses: 0,
      repaired: 0,
      hasHurried: false,
    }
    cx.job(async (signal) =>
      signal.addEventListener('abort', () => args.mirror.fail(refused('CONNECTION_CLOSED'))),
    )
    if (args.mirror.hasFailed) {
      // Events were lost since its predecessor crashed.
      state.losses++
      state.usedMs = cx.monotonic()
      wakeAndRead(state, cx)
    } else readWhenWanted(state, cx)
    cx.whenReconnected(() => {
      if (state.isAwake) onEventsLost(state, cx)
    })
    return state
  },
  handlers: {},
})

function readWhenWanted(state: State, cx: Context): void {
  const pause = ++state.pauses
  cx.job(
    () => state.mirror.wanted(),
    () => {
      if (pause === state.pauses && state.reading === undefined) wakeAndRead(state, cx)
    },
  )
}

function wakeAndRead(state: State, cx: Context): void {
  if (!state.isAwake)
    cx.subscribe(state.subjects.events(), ({ data }) => onClusterEvent(state, data, cx))
  state.isAwake = true
  read(state, cx)
}

function onClusterEvent(state: State, data: Uint8Array, cx: Context): void {
  const heard = documentIn<ClusterEvent>(data)
  if (heard === undefined) return
  state.silentSinceMs = undefined
  const event = withActive(heard)
  if (state.sequence.skips(event)) onEventsLost(state, cx)
  if (event.type === 'LEADER_ELECTED') read(state, cx)
  else state.reading?.events.push(event)
  state.mirror.hear(event)
}

/** Events got lost, or may have been. */
function onEventsLost(state: State, cx: Context): void {
  state.losses++
  if (state.reading === undefined && !state.hasHurried) readEarly(state, cx)
}

/**
 * Starts a read early, at most once between two pauses: a gateway that keeps losing events must not
 * overload the master.
 */
function readEarly(state: State, cx: Context): void {
  state.hasHurried = true
  read(state, cx)
}

/** A newly subscribed framework becomes active a moment later, without an event. */
function withActive(event: ClusterEvent): ClusterEvent {
  const active = ({ framework }: { framework: FrameworkState }) => ({
    framework: { ...framework, active: framework.connected },
  })
  switch (event.type) {
    case 'FRAMEWORK_ADDED':
      return { ...event, framework_added: active(event.framework_added) }
    case 'FRAMEWORK_UPDATED':
      return { ...event, framework_updated: active(event.framework_updated) }
    default:
      return event
  }
}

/** Starts to read everything again, and abandons a read in progress. */
function read(state: State, cx: Context): void {
  const { losses } = state
  const reading = { contents: new Contents(), begunMs: cx.monotonic(), events: [], losses }
  state.reading = reading
  cx.cancel('read')
  cx.cancel('probe')
  readPage(state, reading, undefined, cx)
}

type Page = { get_state: MasterState; last_event: EventNumber; next_page_token?: string }

function readPage(
  state: State,
  reading: Reading,
  page_token: string | undefined,
  cx: Context,
): void {
  const { timeoutMs } = state
  const call = encode({ type: 'GET_STATE', page_size: pageSize, page_token })
  state.silentSinceMs ??= cx.monotonic()
  cx.request(state.subjects.masterCall, call, { timeoutMs }, (outcome) => {
    if (state.reading !== reading) return
    if (!outcome.ok) redetectLeader(state.detector, outcome.error, cx)
    const answer = answerIn<Page>(outcome)
    if (!answer.ok) return fail(state, answer.error, cx)
    state.silentSinceMs = undefined
    const { get_state, last_event, next_page_token } = answer.value
    state.sequence.read(last_event)
    reading.contents.add(get_state, state.mirror.contents)
    if (next_page_token === undefined) finish(state, reading, cx)
    else readPage(state, reading, next_page_token, cx)
  })
}

function finish(state: State, reading: Reading, cx: Context): void {
  const { contents, begunMs, events, losses } = reading
  for (const event of events) contents.apply(event)
  const tookMs = cx.monotonic() - begunMs
  state.mirror.show(contents, tookMs < quickMs)
  if (losses > state.repaired) state.mirror.missedEvents()
  state.repaired = losses
  if (state.losses > losses && !state.hasHurried) readEarly(state, cx)
  else pause(state, Math.min(Math.max(pauseMsMin, tookMs / readingShareMax), pauseMsMax), cx)
}

function fail(state: State, problem: CallRefused, cx: Context): void {
  // Pages expire when the leader changes, or when others read many lists.
  if (problem.code === 'PAGE_EXPIRED') state.silentSinceMs = undefined
  else state.mirror.fail(problem)
  const nowMs = cx.monotonic()
  if (nowMs - (state.silentSinceMs ?? nowMs) >= silenceMs) state.mirror.missedEvents()
  pause(state, pauseMsMin, cx)
}

/** A large cluster is read too rarely to notice that its master is out of reach. */
function probeLeader(state: State, cx: Context): void {
  cx.after('probe', silenceMs, () => {
    const { pauses, subjects } = state
    state.silentSinceMs ??= cx.monotonic()
    cx.request(subjects.leader, encode({}), { timeoutMs: silenceMs }, (outcome) => {
      if (pauses !== state.pauses || state.reading !== undefined) return
      const answer = answerIn(outcome)
      if (!answer.ok) return fail(state, answer.error, cx)
      state.silentSinceMs = undefined
      probeLeader(state, cx)
    })
  })
}

function pause(state: State, pauseMs: number, cx: Context): void {
  const { mirror } = state
  state.reading = undefined
  const nowMs = cx.monotonic()
  if (mirror.wasUsed()) state.usedMs = nowMs
  if (nowMs - state.usedMs < idleMs) {
    cx.after('read', pauseMs, () => {
      state.hasHurried = false
      if (state.sequence.lacks()) state.losses++
      read(state, cx)
    })
    if (pauseMs > 2 * silenceMs) probeLeader(state, cx)
  } else {
    state.silentSinceMs = undefined
    cx.unsubscribe(state.subjects.events())
    state.sequence.end()
    state.isAwake = false
    mirror.forget()
  }
  readWhenWanted(state, cx)
}

export function mirrorFeed(args: FeedArgs): ChildSpec<FeedArgs> {
  return { id: 'mirror', behaviour, args }
}
