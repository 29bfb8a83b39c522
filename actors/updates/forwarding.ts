/** Stores statuses and acknowledgements, and forwards the first status of each stream. */

import {
  AcknowledgementIgnored,
  type agentToUpdates,
  ForwardUpdate,
  StreamAcknowledged,
  StreamsRecovered,
  UpdateStored,
} from '../../protocol/agent/updates.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import { backoff } from '../../src/base/time.ts'
import { hex } from '../../src/base/uuid.ts'
import type { Context, Pid, Store, StoreOperation } from '../../src/runtime/index.ts'
import * as streams from './streams.ts'

export interface UpdatesArgs {
  /** Receives notices of stored, forwarded and acknowledged statuses. */
  readonly owner: Pid
  readonly store: Store
  /** Shortest and longest wait before a status is sent again, ms. */
  readonly retryMinMs: number
  readonly retryMaxMs: number
  /** Other keys to delete in the same write when a task's terminal status is acknowledged. */
  readonly forget: (framework: string, task: string) => readonly StoreOperation[]
}

export interface UpdatesState {
  readonly args: UpdatesArgs
  readonly streams: Map<string, streams.Stream>
  /** Whether the statechart is in the state `running`. */
  forwarding: boolean
}

/** Reads the streams from disk, and reports them. */
export function recover(state: UpdatesState, cx: Context): void {
  const { owner, store } = state.args
  cx.job(
    () => store.range(streams.range.from, streams.range.to),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const found = streams.recover(outcome.value)
      for (const [key, { stream }] of found) state.streams.set(key, stream)
      const body = [...found.values()].map(({ stream, statuses }) => ({
        framework_id: { value: stream.framework },
        task_id: { value: stream.task },
        statuses,
        pending: stream.pending.length,
      }))
      cx.send(owner, StreamsRecovered, { streams: body })
      cx.raise({ type: 'RECOVERED' })
    },
  )
}

export function store(
  state: UpdatesState,
  { framework_id, status }: Payload<(typeof agentToUpdates)[0]>,
  cx: Context,
): void {
  const key = streams.streamKey(framework_id.value, status.task_id.value)
  let stream = state.streams.get(key)
  if (stream === undefined) {
    stream = streams.newStream(framework_id.value, status.task_id.value)
    state.streams.set(key, stream)
  }
  const uuid = streams.uuidOf(status)
  const { task_id, source = 'SOURCE_AGENT' } = status
  const stored = { framework_id, task_id, uuid, source }
  if (stream.received.has(hex(uuid))) {
    // The status may still be being written: an empty commit resolves after that write.
    commit(state, [], () => cx.send(state.args.owner, UpdateStored, stored), cx)
    return
  }
  const { entry, operation } = streams.append(stream, status)
  commit(
    state,
    [operation],
    () => {
      stream.pending.push(entry)
      cx.send(state.args.owner, UpdateStored, stored)
      if (stream.pending.length === 1) forwardFirst(state, stream, cx)
    },
    cx,
  )
}

export function acknowledge(
  state: UpdatesState,
  { framework_id, task_id, uuid }: Payload<(typeof agentToUpdates)[1]>,
  cx: Context,
): void {
  const key = streams.streamKey(framework_id.value, task_id.value)
  const stream = state.streams.get(key)
  const entry = stream && streams.acknowledgedBy(stream, uuid)
  if (stream === undefined || entry === undefined) {
    cx.log('debug', 'ignored an acknowledgement', { key })
    cx.send(state.args.owner, AcknowledgementIgnored, { framework_id, task_id })
    return
  }
  stream.acknowledging = true
  const { state: taskState } = entry.status
  const closed = isTerminal(taskState)
  const { framework, task } = stream
  const operations = streams.acknowledgement(stream, entry)
  if (closed) operations.push(...state.args.forget(framework, task))
  const done = () => {
    stream.acknowledging = false
    stream.pending.shift()
    if (closed) {
      cx.cancel(timerId(stream))
      state.streams.delete(key)
    } else forwardFirst(state, stream, cx)
    cx.send(state.args.owner, StreamAcknowledged, {
      framework_id,
      task_id,
      state: taskState,
      closed,
    })
  }
  commit(state, operations, done, cx)
}

/** Sends the first status of each stream again; without a framework, of all. */
export function resend(state: UpdatesState, framework: string | undefined, cx: Context): void {
  for (const stream of state.streams.values()) {
    if (framework === undefined || stream.framework === framework) forwardFirst(state, stream, cx)
  }
}

export function cleanUp(state: UpdatesState, framework: string, cx: Context): void {
  const gone = [...state.streams].filter(([, stream]) => stream.framework === framework)
  for (const [key, stream] of gone) {
    cx.cancel(timerId(stream))
    state.streams.delete(key)
  }
  const operations = gone.flatMap(([, stream]) => streams.removal(stream))
  if (operations.length > 0) commit(state, operations, () => undefined, cx)
}

/** Sends the first status of a stream and restarts its back-off. */
function forwardFirst(state: UpdatesState, stream: streams.Stream, cx: Context): void {
  stream.intervalMs = state.args.retryMinMs
  forward(state, stream, cx)
}

function forward(state: UpdatesState, stream: streams.Stream, cx: Context): void {
  const first = stream.pending[0]
  // A stream may have been cleaned up while one of its writes was under way.
  if (first === undefined || state.streams.get(timerId(stream)) !== stream) {
    cx.cancel(timerId(stream))
    return
  }
  if (!state.forwarding) return
  const framework_id = { value: stream.framework }
  cx.send(state.args.owner, ForwardUpdate, { framework_id, status: first.status })
  cx.after(timerId(stream), stream.intervalMs, () => {
    stream.intervalMs = backoff(stream.intervalMs, state.args.retryMaxMs)
    forward(state, stream, cx)
  })
}

function timerId(stream: streams.Stream): string {
  return streams.streamKey(stream.framework, stream.task)
}

/** Commits take effect in the order issued, and so do their `done`s. */
function commit(
  state: UpdatesState,
  operations: readonly StoreOperation[],
  done: () => void,
  cx: Context,
): void {
  cx.job(
    () => state.args.store.commit(operations),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      done()
    },
  )
}
