/**
 * One subscription of an executor over HTTP: an actor that lives as long as the stream. When the
 * executor must subscribe again, because its agent restarted or is silent, the stream ends.
 */

import type { CallOf, Event } from '../../../protocol/agent/executor.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import type { ExecutorAddress } from '../../../protocol/subjects.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { type ChildSpec, type Context, child, table } from '../../../src/runtime/index.ts'
import { answerIn, documentIn } from '../cluster/answers.ts'
import { encodeRecord } from '../http/recordio.ts'
import type { ResponseStream } from '../http/response-stream.ts'
import type { CallRefused } from '../http/responses.ts'
import type { Wire } from '../v1/protobuf/index.ts'

/** As in Mesos. Heartbeats are so rare that some executors consider one an error. */
const heartbeatMs = 30 * 60_000
/** Number of missing heartbeats after which an agent is considered gone. */
const heartbeatsMissedMax = 3
/** Used until the agent's interval is known. */
const silenceMsMin = 60_000

export interface ExecutorStreamArgs {
  readonly call: CallOf<'SUBSCRIBE'>
  readonly wire: Wire
  readonly known: ExecutorSubscription
  readonly output: ResponseStream
  readonly timeoutMs: number
  readonly begun: () => void
  readonly refused: (error: CallRefused) => void
}

interface State extends ExecutorStreamArgs {
  /** Monotonic time of the agent's last heartbeat. */
  beatMs: number
  silenceMs: number
  /** The agent has answered SUBSCRIBE. */
  isAccepted: boolean
}

const behaviour = table<State, [], ExecutorStreamArgs>({
  label: 'executor-stream',
  messages: [],
  init(args, cx) {
    const { call, known, output, timeoutMs, begun, refused } = args
    const state = { ...args, beatMs: cx.monotonic(), silenceMs: silenceMsMin, isAccepted: false }
    const names = subjects(cx.cluster)
    cx.subscribe(names.executorEvent(known.address), ({ data }) => forward(state, data, cx))
    // Events may be lost. The next SUBSCRIBE says what the executor has.
    cx.whenReconnected(() => cx.stop())
    cx.request(names.executorCall(known.address), encode(call), { timeoutMs }, (outcome) => {
      const answer = answerIn(outcome)
      if (answer.ok) {
        state.isAccepted = true
        begun()
        awaitAgent(state, cx)
        sendHeartbeat(state, cx)
        return
      }
      refused(answer.error)
      cx.stop()
    })
    cx.job(
      () => output.disconnected,
      () => cx.stop(),
    )
    return state
  },
  handlers: {},
})

function sendHeartbeat(state: State, cx: Context): void {
  cx.after('beat', heartbeatMs, () => {
    state.output.write(encodeRecord(state.wire, 'executor.Event', { type: 'HEARTBEAT' }))
    sendHeartbeat(state, cx)
  })
}

function awaitAgent({ silenceMs }: State, cx: Context): void {
  cx.after('silence', silenceMs, () => cx.stop())
}

function forward(state: State, data: Uint8Array, cx: Context): void {
  const { known, output, wire } = state
  // A newer stream of the same executor has its own actor.
  if (!output.isOpen) {
    cx.stop()
    return
  }
  const received = documentIn<Event>(data)
  if (received === undefined) return
  const { mark, ...event } = received
  if (event.type === 'HEARTBEAT') {
    if (event.resubscribe) {
      // A request that has crossed the SUBSCRIBE is already answered by it.
      if (state.isAccepted) cx.stop()
      return
    }
    const nowMs = cx.monotonic()
    state.silenceMs = Math.max(silenceMsMin, (nowMs - state.beatMs) * heartbeatsMissedMax)
    state.beatMs = nowMs
  }
  awaitAgent(state, cx)
  known.mark = mark
  if (event.type === 'HEARTBEAT') return
  if (!output.write(encodeRecord(wire, 'executor.Event', event))) {
    cx.log('warn', 'cut the stream of an executor that does not read', { ...known.address })
    cx.stop()
  }
}

export function executorStream(id: string, args: ExecutorStreamArgs): ChildSpec {
  return child({ id: `executor-stream-${id}`, behaviour, args })
}

export interface ExecutorSubscription {
  readonly address: ExecutorAddress
  /** The open stream, if there is one. */
  output: ResponseStream | undefined
  /** Mark of the last forwarded event, which tells the agent what has arrived. */
  mark: string | undefined
}
