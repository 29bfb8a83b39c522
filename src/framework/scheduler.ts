/**
 * The scheduler of a framework as an actor. It subscribes, and subscribes again after any failure (new leader,
 * lost broker, lost master). It acknowledges each status after its author has processed it, and reconciles
 * tasks whose updates may be lost. The author writes plain callbacks and calls the driver.
 *
 * It chooses its framework id itself, and listens before it subscribes, so that no event is lost.
 */

import { assign, setup } from 'xstate'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { schemaReader } from '../../protocol/encoding/schema-reader.ts'
import { advice, type ErrorReply } from '../../protocol/errors.ts'
import { ok, type Result } from '../../protocol/result.ts'
import type { AnyEvent, Call, SubscribeReply } from '../../protocol/scheduler/index.ts'
import { allSchedulerEvents } from '../../protocol/scheduler/index.ts'
import { validator } from '../../protocol/schemas/family.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import { backoff } from '../base/time.ts'
import {
  type AskError,
  type ChildSpec,
  type Context,
  child,
  type Outcome,
  statechart,
} from '../runtime/index.ts'
import type { SchedulerCallbacks, SchedulerOptions } from './callbacks.ts'
import { namesPartitionAware, withDefaults } from './defaults.ts'
import { CallError, Driver } from './driver.ts'
import { giveOffers, handle } from './events.ts'
import { KnownOperations } from './known-operations.ts'
import { KnownTasks } from './known-tasks.ts'
import { isMultiRole } from './login.ts'
import { OldTasks } from './old-tasks.ts'
import { ReportedTasks } from './reported-tasks.ts'
import type { SchedulerState } from './scheduler-state.ts'
import { takeStatus, tell } from './statuses.ts'
import { RECONCILE_FIRST_MS, startUpkeep } from './upkeep.ts'

export type { SchedulerCallbacks, SchedulerOptions }

/** Error codes after which subscribing again would not help. */
const FATAL = new Set([
  'FRAMEWORK_REMOVED',
  'FRAMEWORK_FAILED_OVER',
  'INVALID_FRAMEWORK',
  'INVALID_MESSAGE',
  'DENIED',
  'UNSUPPORTED_CALL',
])
const CALL_TIMEOUT_MS = 5000
const TEARDOWN_MS_MAX = 60_000
const EARLY_MAX = 256
/** Dropped calls count as this many failures, for a pause of a second or two. */
const THROTTLED_FAILURES = 4

export const SCHEDULER_ID = 'scheduler'

interface Args {
  readonly options: SchedulerOptions
  readonly started: ((driver: Driver, cx: Context) => void) | undefined
}

/**
 * A child spec, for programs that host a scheduler on their own node; others use `connectScheduler`. `started`
 * is called in its first turn. With the context, the author can do everything that actors can, in callbacks and
 * in separate turns: set timers, ask other actors, serve subjects.
 */
export function scheduler(
  options: SchedulerOptions,
  started?: (driver: Driver, cx: Context) => void,
): ChildSpec {
  const { lostAfterMs = 0 } = options
  if (typeof lostAfterMs !== 'number' || !(lostAfterMs >= 0))
    throw new TypeError(`lostAfterMs must be a number from 0 up or Infinity, not ${lostAfterMs}`)
  return child<Args>({
    id: SCHEDULER_ID,
    behaviour,
    args: { options, started },
    restart: 'transient',
  })
}

interface MachineContext {
  readonly cx: Context
  readonly state: SchedulerState
  readonly error: CallError | undefined
}

type MachineEvent =
  | { type: 'BEGIN' }
  | { type: 'SUBSCRIBED' }
  | { type: 'LOST'; reason: string }
  | { type: 'THROTTLED'; reason: string }
  | { type: 'RETRY' }
  | { type: 'LEADER' }
  | { type: 'FATAL'; error: CallError }
  | { type: 'TEARDOWN' }
  | { type: 'UNKNOWN' }
  | { type: 'TORN_DOWN' }

export const lifecycle = setup({
  types: {} as {
    context: MachineContext
    events: MachineEvent
    input: { cx: Context; args: Args }
  },
  actions: {
    listen: ({ context: { cx, state } }) => listen(state, cx),
    subscribe: ({ context: { cx, state } }) => subscribe(state, cx),
    retryLater: ({ context: { cx, state } }) => retryLater(state, cx),
    slowDown: ({ context: { cx, state } }, { reason }: { reason: string }) => {
      cx.log('warn', 'subscribing again', { reason })
      state.driver.streamId = undefined
      state.failures += THROTTLED_FAILURES
    },
    tearDown: ({ context: { cx, state } }) => tearDown(state, cx),
    limitTeardown: ({ context: { cx } }) =>
      cx.after('teardown', TEARDOWN_MS_MAX, () => {
        const message = 'no master has confirmed the teardown, so the tasks may still run'
        const next = 'When a master leads, end the framework with "meseta framework teardown".'
        cx.raise({ type: 'FATAL', error: new CallError('NO_LEADER', message, next) })
      }),
    forgetLimit: ({ context: { cx } }) => cx.cancel('teardown'),
    settleIn: ({ context: { cx, state } }) => startUpkeep(state, cx),
    tellDisconnected: ({ context: { state } }, params: { reason: string }) =>
      state.options.callbacks.disconnected?.(params.reason, state.driver),
    tellError: ({ context: { cx, state, error } }) => {
      // No callback follows a teardown.
      const isTold = !state.driver.ended
      state.driver.end(error)
      if (error !== undefined && isTold) state.options.callbacks.error?.(error, state.driver)
      cx.log('error', `framework ${state.frameworkId} ended`, {
        code: error?.code,
        reason: error?.message,
      })
    },
    forgetTimers: ({ context: { cx, state } }) => {
      state.oldTasks?.pause()
      for (const id of ['heartbeat', 'reconcile', 'silence', 'ask about all']) cx.cancel(id)
    },
    // The master considers a listening framework connected, and would send offers that nobody
    // answers.
    fallSilent: ({ context: { cx, state } }) =>
      cx.unsubscribe(subjects(cx.cluster).frameworkEvent(state.frameworkId)),
    tellTornDown: ({ context: { state } }) => state.driver.end(undefined),
  },
}).createMachine({
  id: 'scheduler',
  context: ({ input: { cx, args } }) => ({ cx, state: newState(args, cx), error: undefined }),
  entry: 'listen',
  initial: 'deferred',
  on: {
    FATAL: { target: '.failed', actions: assign({ error: ({ event }) => event.error }) },
    TEARDOWN: '.leaving',
  },
  states: {
    deferred: {
      always: {
        guard: ({ context: { state } }) => state.options.deferred !== true,
        target: 'subscribing',
      },
      on: { BEGIN: 'subscribing' },
    },
    subscribing: {
      entry: 'subscribe',
      on: {
        SUBSCRIBED: 'subscribed',
        LOST: 'waiting',
        LEADER: { target: 'subscribing', reenter: true },
      },
    },
    waiting: { entry: 'retryLater', on: { RETRY: 'subscribing', LEADER: 'subscribing' } },
    subscribed: {
      entry: 'settleIn',
      exit: 'forgetTimers',
      on: {
        LOST: {
          target: 'subscribing',
          actions: { type: 'tellDisconnected', params: ({ event }) => ({ reason: event.reason }) },
        },
        THROTTLED: {
          target: 'waiting',
          actions: [
            { type: 'slowDown', params: ({ event }) => ({ reason: event.reason }) },
            { type: 'tellDisconnected', params: ({ event }) => ({ reason: event.reason }) },
          ],
        },
        LEADER: {
          target: 'subscribing',
          actions: { type: 'tellDisconnected', params: { reason: 'another master leads' } },
        },
      },
    },
    leaving: {
      entry: ['limitTeardown', 'tearDown'],
      exit: 'forgetLimit',
      on: {
        UNKNOWN: { actions: 'subscribe' },
        SUBSCRIBED: { actions: 'tearDown' },
        LOST: { actions: 'retryLater' },
        RETRY: { actions: 'tearDown' },
        LEADER: { actions: 'tearDown' },
        TORN_DOWN: 'ended',
        FATAL: { guard: ({ event }) => event.error.code === 'FRAMEWORK_REMOVED', target: 'ended' },
      },
    },
    failed: { entry: ['fallSilent', 'tellError'] },
    ended: { entry: ['fallSilent', 'tellTornDown'] },
  },
})

const behaviour = statechart<SchedulerState, readonly [], Args>({
  label: 'scheduler',
  messages: [],
  machine: lifecycle,
  handlers: {},
})

function newState({ options, started }: Args, cx: Context): SchedulerState {
  const frameworkId = options.framework.id?.value ?? cx.newId()
  const callSubject = subjects(cx.cluster).frameworkCall(frameworkId)
  const info = withDefaults(options.framework, cx.host.env())
  const tasks = new KnownTasks()
  const reported = new ReportedTasks(namesPartitionAware(options.framework), options.lostAfterMs)
  for (const { taskId, agentId } of options.tasks ?? []) {
    tasks.launched(taskId, agentId, cx.monotonic())
    reported.launched(taskId, false)
  }
  const operations = new KnownOperations()
  const { role = '*', roles = [] } = info
  const ownRoles = isMultiRole(info) ? roles : [role]
  const driver = new Driver(cx, frameworkId, callSubject, tasks, operations, reported, ownRoles)
  const { oldTasksMs = 30_000, callbacks } = options
  if (options.needs !== undefined) driver.request(options.needs)
  driver.onUnsatisfiable = (all) => callbacks.unsatisfiable?.(all, driver)
  const isReturning = options.framework.id !== undefined || (options.tasks ?? []).length > 0
  const offer = (offers: readonly Offer[]) => giveOffers(callbacks, offers, driver)
  const state: SchedulerState = {
    options,
    info,
    oldTasks:
      isReturning && oldTasksMs > 0 ? new OldTasks(driver, cx, oldTasksMs, offer) : undefined,
    frameworkId,
    callSubject,
    tasks,
    reported,
    unprocessed: new Map(),
    operations,
    driver,
    epoch: 0,
    early: [],
    begunStream: undefined,
    heartbeatMs: 15_000,
    heardMs: 0,
    attempt: 0,
    failures: 0,
    reconcileMs: RECONCILE_FIRST_MS,
  }
  driver.onRefusal = (status, isKnown) =>
    isKnown ? takeStatus(state, status, cx) : tell(state, status, cx)
  started?.(driver, cx)
  return state
}

function listen(state: SchedulerState, cx: Context): void {
  const names = subjects(cx.cluster)
  const events = names.frameworkEvent(state.frameworkId)
  cx.subscribe(events, ({ data }) => receive(state, data, cx))
  cx.whenRefused(events, (error) => refused(state, error, cx))
  cx.whenRefused(state.callSubject, (error) => {
    // A refused SUBSCRIBE is answered with the reason.
    if (state.driver.streamId !== undefined) refused(state, error, cx)
  })
  cx.whenReconnected(() => {
    if (state.driver.streamId !== undefined && !state.driver.ended)
      cx.raise({ type: 'LOST', reason: 'the connection to the broker was interrupted' })
  })
  cx.subscribe(names.events('leader'), ({ data }) => {
    const decoded = decode(data)
    const epoch = decoded.ok
      ? (decoded.value.value as { epoch?: unknown } | null)?.epoch
      : undefined
    // The new leader does not know its frameworks yet, so subscribe at once.
    if (typeof epoch === 'number' && epoch > state.epoch) {
      cx.raise({ type: 'LEADER' })
    }
  })
}

/**
 * The broker's permissions may be wrong temporarily, as may its logins. A scheduler that has had
 * contact with a master tries again. One that has not fails, because otherwise it might wait
 * forever.
 */
function refused(state: SchedulerState, { code, message }: AskError, cx: Context): void {
  if (state.driver.ended) return
  if (state.epoch > 0) cx.raise({ type: 'LOST', reason: message })
  else cx.raise({ type: 'FATAL', error: new CallError(code, message, advice(code)) })
}

function subscribe(state: SchedulerState, cx: Context): void {
  const attempt = ++state.attempt
  state.driver.streamId = undefined
  state.early = []
  state.offerCache = undefined
  const { offerCacheSize: cache_size } = state.options
  const id = { value: state.frameworkId }
  const { requests, hasRawStatuses } = state.driver
  const wantsReports = state.options.callbacks.callDropped !== undefined || !hasRawStatuses
  const call: Call = {
    type: 'SUBSCRIBE',
    framework_id: id,
    subscribe: {
      framework_info: { ...state.info, id },
      suppressed_roles: state.driver.idleRoles ?? [...(state.options.suppressedRoles ?? [])],
      ...(requests.length > 0 && { requests }),
      ...(cache_size !== 0 && { compact_offers: cache_size === undefined ? {} : { cache_size } }),
      ...(wantsReports && { report_dropped_calls: true }),
      // Later, it would undo a teardown by an operator.
      ...(state.options.reuseId === true && state.epoch === 0 && { reuse_id: true }),
    },
  }
  const options = { timeoutMs: CALL_TIMEOUT_MS }
  cx.request(state.callSubject, encode(call), options, (outcome) => {
    // After a change of the leader, waiting for this answer may be pointless.
    if (attempt !== state.attempt) return
    const reply = outcome.ok ? readReply(outcome.value) : outcome
    if (reply.ok) {
      state.failures = 0
      state.driver.streamId = reply.value.stream_id
      cx.raise({ type: 'SUBSCRIBED' })
      for (const event of state.early.splice(0)) take(state, event, cx)
      return
    }
    if (!outcome.ok && reply.error.code === 'DENIED') refused(state, reply.error, cx)
    else failOrRetry(call, reply.error, cx)
  })
}

function tearDown(state: SchedulerState, cx: Context): void {
  const attempt = ++state.attempt
  const { streamId: stream_id } = state.driver
  const framework_id = { value: state.frameworkId }
  const call: Call = { type: 'TEARDOWN', framework_id, ...(stream_id && { stream_id }) }
  // Without an event, a new framework has had no offer, so it has no task to wait for.
  const isUnused = state.options.framework.id === undefined && state.epoch === 0
  cx.request(state.callSubject, encode(call), { timeoutMs: CALL_TIMEOUT_MS }, (outcome) => {
    if (attempt !== state.attempt) return
    const reply = outcome.ok ? readReply(outcome.value) : outcome
    if (reply.ok || isUnused) cx.raise({ type: 'TORN_DOWN' })
    // A new leader takes the call only from a framework that has subscribed.
    else if (['NOT_SUBSCRIBED', 'UNKNOWN_FRAMEWORK'].includes(reply.error.code))
      cx.raise({ type: 'UNKNOWN' })
    else failOrRetry(call, reply.error, cx)
  })
}

function failOrRetry({ type }: Call, { code, message }: AskError, cx: Context): void {
  if (FATAL.has(code))
    cx.raise({ type: 'FATAL', error: new CallError(code, message, advice(code)) })
  else {
    cx.log('debug', `${type} failed`, { code, reason: message })
    cx.raise({ type: 'LOST', reason: message })
  }
}

function readReply(data: Uint8Array): Outcome<SubscribeReply> {
  const decoded = decode(data)
  if (!decoded.ok) return { ok: false, error: { code: 'INVALID_REPLY', message: decoded.error } }
  const reply = decoded.value.value as SubscribeReply & Partial<ErrorReply>
  return reply.error === undefined ? { ok: true, value: reply } : { ok: false, error: reply.error }
}

function retryLater(state: SchedulerState, cx: Context): void {
  const { retryMs = 100, retryMsMax = 5000 } = state.options
  const ceiling = backoff(retryMs, retryMsMax, Math.min(state.failures++, 16))
  // Random, so that a thousand frameworks do not return at the same moment.
  cx.after('retry', ceiling / 2 + (cx.random.next() * ceiling) / 2, () =>
    cx.raise({ type: 'RETRY' }),
  )
}

const readUsualEvent = schemaReader(allSchedulerEvents)
const validateEvent = validator(allSchedulerEvents, { noun: 'event' })

function readEvent(data: Uint8Array): Result<AnyEvent, unknown> {
  const usual = readUsualEvent(data)
  if (usual !== undefined) return ok(usual)
  const decoded = decode(data)
  return decoded.ok ? validateEvent(decoded.value.value) : decoded
}

function receive(state: SchedulerState, data: Uint8Array, cx: Context): void {
  const event = readEvent(data)
  if (!event.ok) {
    cx.log('warn', 'dropped a malformed event', { reason: event.error })
    return
  }
  if (state.driver.streamId === undefined) {
    if (state.early.length < EARLY_MAX) state.early.push(event.value)
  } else take(state, event.value, cx)
}

/** Handles an event of this subscription, unless it comes from a deposed master. */
function take(state: SchedulerState, event: AnyEvent, cx: Context): void {
  const { driver } = state
  const { epoch = state.epoch, stream_id } = event
  if (driver.ended || epoch < state.epoch || stream_id !== driver.streamId) return
  state.epoch = epoch
  state.heardMs = cx.monotonic()
  driver.asTurn(() => handle(state, event, cx))
}
