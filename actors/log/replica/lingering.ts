/**
 * A busy writer confirms entries before it tells the other replicas of them (writer/outbox.ts). Their readers must not
 * notice that, so a replica asks the writer for those entries before it answers.
 */
import { Flush } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type ReplicaState, timing } from './state.ts'

/** Takes note of the current CHOSEN. */
export function noteLingering(
  state: ReplicaState,
  cx: Context,
  lingerMs: number | undefined,
): void {
  state.lingering =
    lingerMs === undefined
      ? undefined
      : { writer: cx.from, untilMs: cx.monotonic() + lingerMs + timing.flushMs }
}

/**
 * Calls `then` when the writer has sent all entries that it has confirmed so far, or with false if it is lost. A writer
 * that has been silent for long is not asked, so that it delays no successor.
 */
export function whenFlushed(
  { lingering }: ReplicaState,
  cx: Context,
  then: (isFlushed: boolean) => void,
): void {
  const timeoutMs = Math.ceil((lingering?.untilMs ?? 0) - cx.monotonic())
  if (lingering === undefined) then(true)
  else if (timeoutMs <= 0) then(false)
  else cx.ask(lingering.writer, Flush, {}, { timeoutMs }, ({ ok }) => then(ok))
}
