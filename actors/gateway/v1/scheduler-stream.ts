/**
 * One subscription of a scheduler over HTTP: an actor that lives as long as the stream. It is never
 * restarted. When the stream ends, the client subscribes again. That is how a client learns of
 * everything that may have lost an event: a new leader, a disconnected broker, a stopped gateway, a gap
 * in compact offers.
 */

import { encode } from '../../../protocol/encoding/codec.ts'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { CallOf, Event, EventOf, SubscribeReply } from '../../../protocol/scheduler/index.ts'
import { newFramework, type Subjects, subjects } from '../../../protocol/subjects.ts'
import { type ChildSpec, type Context, child, table } from '../../../src/runtime/index.ts'
import type { AgentAddresses } from '../cluster/addresses.ts'
import { answerIn, documentIn } from '../cluster/answers.ts'
import { encodeRecord } from '../http/recordio.ts'
import type { ResponseStream } from '../http/response-stream.ts'
import type { CallRefused } from '../http/responses.ts'
import type { MasterAddress } from './documents.ts'
import { OfferRecords } from './offer-records.ts'
import type { Wire } from './protobuf/index.ts'
import { schedulerEvent } from './scheduler-events.ts'

/** After this many missing heartbeats the master no longer uses this stream. */
const heartbeatsMissedMax = 3

export interface SchedulerStreamArgs {
  readonly call: CallOf<'SUBSCRIBE'>
  readonly wire: Wire
  readonly timeoutMs: number
  readonly output: ResponseStream
  readonly master: MasterAddress
  readonly agents: AgentAddresses
  readonly offerIds: { prefix?: string }
  /** Subscribed, with this stream id. */
  readonly begun: (streamId: string) => void
  readonly refused: (error: CallRefused) => void
}

interface State extends SchedulerStreamArgs {
  readonly subjects: Subjects
  readonly offers: OfferRecords
  /** Events that arrived before the answer to SUBSCRIBE. */
  early: Uint8Array[]
  stream: SubscribeReply | undefined
  /** Monotonic time of the last event. */
  heardMs: number
  /** The master knows that the client listens, and no longer repeats SUBSCRIBED. */
  heard: boolean
}

const behaviour = table<State, [], SchedulerStreamArgs>({
  label: 'scheduler-stream',
  messages: [],
  init(args, cx) {
    const state: State = {
      ...args,
      subjects: subjects(cx.cluster),
      offers: new OfferRecords(args.wire, args.agents),
      early: [],
      stream: undefined,
      heardMs: 0,
      heard: false,
    }
    const { framework_id } = args.call
    if (framework_id !== undefined) listen(state, framework_id.value, cx)
    const subject = state.subjects.frameworkCall(framework_id?.value ?? newFramework)
    const call = { ...args.call, subscribe: { ...args.call.subscribe, compact_offers: {} } }
    cx.request(subject, encode(call), { timeoutMs: args.timeoutMs }, (outcome) => {
      const answer = answerIn<Subscribed>(outcome)
      if (answer.ok) return onSubscribed(state, answer.value, cx)
      args.refused(answer.error)
      cx.stop()
    })
    cx.job(
      () => args.output.disconnected,
      () => onDisconnect(state, cx),
    )
    return state
  },
  handlers: {},
})

function listen(state: State, framework: string, cx: Context): void {
  cx.subscribe(state.subjects.frameworkEvent(framework), ({ data }) => {
    if (state.stream === undefined) state.early.push(Uint8Array.from(data))
    else forward(state, state.stream, data, cx)
  })
  cx.whenReconnected(() => cx.stop())
  cx.subscribe(state.subjects.event('framework', framework), ({ data }) => {
    if (state.stream !== undefined && documentIn<ClusterEvent>(data)?.type === 'FRAMEWORK_REMOVED')
      cx.stop()
  })
}

type Subscribed = EventOf<'SUBSCRIBED'> & SubscribeReply

function onSubscribed(state: State, answer: Subscribed, cx: Context): void {
  const { framework_id, stream_id = '', epoch = 0, type, subscribed } = answer
  state.stream = answer
  if (state.call.framework_id === undefined) listen(state, framework_id.value, cx)
  cx.subscribe(state.subjects.events('leader'), ({ data }) => {
    if ((documentIn<ClusterEvent>(data)?.epoch ?? 0) > epoch) cx.stop()
  })
  state.heardMs = cx.monotonic()
  stopAfterSilence(
    state,
    (subscribed.heartbeat_interval_seconds ?? 15) * 1000 * heartbeatsMissedMax,
    cx,
  )
  state.begun(stream_id)
  write(state, recordOf(state, { type, subscribed }), cx)
  for (const early of state.early) forward(state, answer, early, cx)
  state.early = []
}

function forward(state: State, stream: SubscribeReply, data: Uint8Array, cx: Context): void {
  const event = documentIn<Event>(data)
  if (event === undefined) return
  const { epoch = 0, stream_id } = event
  if (epoch > (stream.epoch ?? 0)) {
    cx.stop()
    return
  }
  if (stream_id !== stream.stream_id) return
  if (event.type === 'SUBSCRIBED') {
    // If it arrives again later, the master found nobody listening for a while.
    if (state.heard) cx.stop()
    return
  }
  state.heard = true
  state.heardMs = cx.monotonic()
  const compact = event.type === 'OFFERS' ? event.offers.compact : undefined
  if (compact === undefined) write(state, recordOf(state, event), cx)
  else {
    state.offerIds.prefix = compact.id_prefix
    const record = state.offers.read(stream.framework_id, compact)
    if (record === undefined) cx.stop()
    else if (record.length > 0) write(state, record, cx)
  }
  if (event.type === 'ERROR') cx.stop()
}

function recordOf({ wire, master, agents }: State, event: Event): Uint8Array {
  return encodeRecord(wire, 'scheduler.Event', schedulerEvent(event, master, agents))
}

function write(state: State, record: Uint8Array, cx: Context): void {
  if (state.output.write(record)) return
  cx.log('warn', 'cut the stream of a scheduler that does not read', {
    framework: state.stream?.framework_id.value,
  })
  cx.stop()
}

function stopAfterSilence(state: State, silenceMs: number, cx: Context): void {
  const leftMs = state.heardMs + silenceMs - cx.monotonic()
  if (leftMs <= 0) cx.stop()
  else cx.after('silence', Math.ceil(leftMs), () => stopAfterSilence(state, silenceMs, cx))
}

/**
 * As in Mesos, the failover time-out starts when the connection ends. The master would find out at its next heartbeat.
 * If another instance has taken over, the stream's id makes the master refuse this.
 */
function onDisconnect({ stream, subjects }: State, cx: Context): void {
  if (stream !== undefined) {
    const { framework_id, stream_id } = stream
    const disconnect = { type: 'DISCONNECT', framework_id, stream_id }
    cx.publish(subjects.frameworkCall(framework_id.value), encode(disconnect))
  }
  cx.stop()
}

export function schedulerStream(id: string, args: SchedulerStreamArgs): ChildSpec {
  return child({ id: `scheduler-stream-${id}`, behaviour, args })
}
