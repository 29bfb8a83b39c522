/**
 * Publishes events to frameworks, and cluster events for any subscriber. All of them carry the
 * epoch. They are not validated, because the master created them.
 */

import { encode } from '../../../protocol/encoding/codec.ts'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { AnyEvent } from '../../../protocol/scheduler/index.ts'
import { seriesEncoder } from '../../../protocol/series/index.ts'
import { abridged, excessText } from '../../../protocol/sizes.ts'
import type { EventKind } from '../../../protocol/subjects.ts'
import type { OperationStatus, TaskStatus } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count, counterNames } from './counters.ts'
import { type Framework, isActive, type MasterState } from './state.ts'

const encodeEvent = seriesEncoder()
const encodeClusterEvent = seriesEncoder()
const sentCounter = counterNames((type) => `master/events_sent/${type}`)

/**
 * Sends an event to the current subscription of a framework. Without a subscription it is dropped,
 * never queued. If no subscriber received it, the broker reports that on the subject `reply`.
 */
export function sendEvent(
  state: MasterState,
  framework: Framework,
  event: AnyEvent,
  cx: Context,
  reply?: string,
): void {
  if (framework.phase !== 'connected' && framework.phase !== 'subscribing') return
  const whole = { ...event, epoch: state.epoch, stream_id: framework.streamId }
  let data = encodeEvent(whole, framework.format)
  if (data.length > cx.maxPayload) {
    const fields = { framework: framework.id, bytes: data.length, limit: cx.maxPayload }
    cx.log('warn', `the event ${event.type} is too large for the broker`, fields)
    // A part of an executor's message is of no use.
    if (event.type === 'MESSAGE') return
    const fits = (shorter: AnyEvent) => encode(shorter, framework.format).length <= cx.maxPayload
    data = encode(abridged<AnyEvent>(withNotice(whole, data.length, cx), fits), framework.format)
  }
  cx.publish(framework.eventSubject, data, { reply })
  count(state, sentCounter(event.type))
}

/** A status says that parts of it are missing. */
function withNotice(event: AnyEvent, size: number, { maxPayload }: Context): AnyEvent {
  if (event.type !== 'UPDATE') return event
  const { status } = event.update
  const notice = `(shortened: the status has ${excessText(size, maxPayload)})`
  const message = status.message === undefined ? notice : `${status.message} ${notice}`
  return { ...event, update: { status: { ...status, message } } }
}

/** Sends a status if the framework is connected. Returns whether it is. */
export function sendStatus(
  state: MasterState,
  framework: Framework,
  status: TaskStatus,
  cx: Context,
): boolean {
  if (!isActive(framework)) return false
  sendEvent(state, framework, { type: 'UPDATE', update: { status } }, cx)
  return true
}

/** Sends the status of an operation with an id to its framework. */
export function sendOperationStatus(
  state: MasterState,
  framework: Framework,
  status: OperationStatus,
  cx: Context,
): void {
  if (!isActive(framework)) return
  const event = { type: 'UPDATE_OPERATION_STATUS', update_operation_status: { status } } as const
  sendEvent(state, framework, event, cx)
}

/** Notifies all connected frameworks of the loss of an agent. */
export function sendAgentFailure(state: MasterState, agentId: string, cx: Context): void {
  const failure = { agent_id: { value: agentId } }
  for (const framework of state.frameworks.values()) {
    if (isActive(framework)) sendEvent(state, framework, { type: 'FAILURE', failure }, cx)
  }
}

/** An event without the fields that `announce` adds. */
type Unnumbered<Event> = Event extends unknown
  ? Omit<Event, 'epoch' | 'sequence' | 'timestamp'>
  : never

/** Publishes a cluster event, in JSON so that any subscriber can read it. */
export function announce(
  state: MasterState,
  kind: EventKind,
  id: string,
  event: Unnumbered<ClusterEvent>,
  cx: Context,
): void {
  const { epoch } = state
  const whole = { ...event, epoch, sequence: ++state.lastEvent, timestamp: cx.now() / 1000 }
  let data = encodeClusterEvent(whole, 'json')
  // Without it, subscribers would find a gap in the sequence.
  if (data.length > cx.maxPayload) {
    const fits = (shorter: object) => encode(shorter, 'json').length <= cx.maxPayload
    data = encode(abridged(whole, fits), 'json')
  }
  cx.publish(state.subjects.event(kind, id), data)
}

/** Prefix of the subjects on which the broker reports events without a subscriber. */
export function silencePrefix({ info, subjects }: MasterState): string {
  return `_INBOX.${subjects.cluster}.${info.id}`
}

/** Number in the subject of events that are not probes. */
export const NO_PROBE = 0

/**
 * The subject on which the broker reports that an event of the current subscription had no
 * subscriber (frameworks/liveness.ts). Framework ids need no escape, because they are valid tokens
 * (`frameworkIdProblem`).
 */
export function silenceSubject(state: MasterState, framework: Framework, probe = NO_PROBE): string {
  return `${silencePrefix(state)}.${framework.id}.${framework.streamId}.${probe}`
}
