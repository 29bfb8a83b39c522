/**
 * Determines whether frameworks are connected, which means that they listen to their events. There
 * is no connection between a framework and the master. Instead the master publishes events with a
 * separate reply subject, and the broker answers there if the event had no subscriber.
 *
 * A new subscription gets SUBSCRIBED repeatedly until it is received, because a framework that has
 * just received its id may not be listening yet. Only then is it connected and gets offers. Each of
 * these events is followed by a marker to the reply subject. The broker keeps the order of one
 * publisher, so if the marker arrives first, the event was received.
 *
 * Heartbeats and offers have the reply subject, too. If one of them had no subscriber, the
 * framework's offers end at once and it gets SUBSCRIBED again. The same happens to all frameworks
 * after an interruption of the master's connection to the broker, because offers and answers to
 * them may be lost. A repeated SUBSCRIBED tells a scheduler to subscribe again, with everything
 * that its lost calls contained.
 */

import { backoff } from '../../../src/base/time.ts'
import { type Context, type Delivery, inSlices } from '../../../src/runtime/index.ts'
import { NOMINATION_TIMEOUT_MS } from '../../allocator/index.ts'
import { NO_PROBE, sendEvent, silencePrefix, silenceSubject } from '../books/events.ts'
import { connectFramework, markSuspect } from '../books/frameworks.ts'
import type { Framework, MasterState, Probe } from '../books/state.ts'
import { disconnectFramework } from './end.ts'
import { heartbeatTimer, stopTimers } from './timers.ts'

const PROBE_MS_MIN = 20
const PROBE_MS_MAX = 1000
/** How long a framework may miss events before it counts as disconnected. */
const SILENCE_MS_MAX = 3000

export function listenForSilence(state: MasterState, cx: Context): void {
  cx.subscribe(`${silencePrefix(state)}.*.*.*`, (delivery) => onProbeReply(state, delivery, cx))
}

/** Makes every framework prove that it listens. */
export function suspectAllFrameworks(state: MasterState, cx: Context): void {
  inSlices(suspectEach(state, cx), cx)
}

function* suspectEach(state: MasterState, cx: Context): Generator<void, void> {
  for (const framework of state.frameworks.values()) {
    if (framework.phase === 'connected') suspect(state, framework, cx)
    else if (framework.phase === 'subscribing') {
      stopTimers(framework, cx)
      awaitListener(state, framework, cx)
    }
    yield
  }
}

/** Probes a new subscription until it listens, for at most one heartbeat interval. */
export function awaitListener(state: MasterState, framework: Framework, cx: Context): void {
  const deadlineMs = cx.monotonic() + state.options.heartbeat_interval_ms
  probe(state, framework, { number: 1, waitMs: PROBE_MS_MIN, deadlineMs }, cx)
}

/** The body of the event SUBSCRIBED. */
export function subscribedOf({ options, info }: MasterState, framework: Framework) {
  const { heartbeat_interval_ms, preemption = 'off' } = options
  const { nomination_timeout_ms = NOMINATION_TIMEOUT_MS } = options
  return {
    framework_id: { value: framework.id },
    heartbeat_interval_seconds: heartbeat_interval_ms / 1000,
    master_info: info,
    ...(nomination_timeout_ms !== NOMINATION_TIMEOUT_MS && { nomination_timeout_ms }),
    // COMPAT(0.9.0): without `preemption_optional`, its scheduler asks for no room for work that must not preempt.
    ...(preemption !== 'off' && { preemption, preemption_optional: true }),
  }
}

function probe(state: MasterState, framework: Framework, next: Probe, cx: Context): void {
  framework.probe = next
  const subject = silenceSubject(state, framework, next.number)
  const subscribed = subscribedOf(state, framework)
  sendEvent(state, framework, { type: 'SUBSCRIBED', subscribed }, cx, subject)
  cx.publish(subject, new Uint8Array(0))
}

function onProbeReply(state: MasterState, { subject, noResponders }: Delivery, cx: Context): void {
  const [id, streamId, number] = subject.slice(silencePrefix(state).length + 1).split('.')
  const framework = state.frameworks.get(id!)
  if (framework === undefined || framework.streamId !== streamId) return
  if (Number(number) === NO_PROBE) {
    if (noResponders && framework.phase === 'connected') suspect(state, framework, cx)
    return
  }
  if (framework.probe?.number !== Number(number)) return
  if (noResponders) probeLater(state, framework, framework.probe, cx)
  else connect(state, framework, cx)
}

function probeLater(
  state: MasterState,
  framework: Framework,
  { number, waitMs, deadlineMs }: Probe,
  cx: Context,
): void {
  framework.probe = undefined
  if (cx.monotonic() + waitMs > deadlineMs) {
    disconnectFramework(state, framework, 'nothing is subscribed to its events', cx)
    return
  }
  const next = { number: number + 1, waitMs: backoff(waitMs, PROBE_MS_MAX), deadlineMs }
  cx.after(heartbeatTimer(framework), waitMs, () => probe(state, framework, next, cx))
}

/** An event had no subscriber, so the framework must prove that it listens. */
function suspect(state: MasterState, framework: Framework, cx: Context): void {
  stopTimers(framework, cx)
  markSuspect(state, framework, cx)
  const deadlineMs = cx.monotonic() + SILENCE_MS_MAX
  probe(state, framework, { number: 1, waitMs: PROBE_MS_MIN, deadlineMs }, cx)
}

function connect(state: MasterState, framework: Framework, cx: Context): void {
  framework.probe = undefined
  connectFramework(state, framework, cx)
  heartbeat(state, framework, cx)
}

function heartbeat(state: MasterState, framework: Framework, cx: Context): void {
  sendEvent(state, framework, { type: 'HEARTBEAT' }, cx, silenceSubject(state, framework))
  cx.after(heartbeatTimer(framework), state.options.heartbeat_interval_ms, () =>
    heartbeat(state, framework, cx),
  )
}
