/**
 * The trace contexts of a frame's envelopes. They travel in one more envelope at the end of the frame, a `@down` of no
 * monitor, so that a frame without them pays nothing.
 *
 * Its body has the index and the context of each envelope whose context differs from the one before. In
 * `[2, A, 5, null]`, the envelopes 2 to 4 have the context A, and the others have none.
 */
import { DOWN } from '../actor/envelope.ts'
import type { TraceContext } from '../tracer-port.ts'
import { isTraceContext } from '../tracing/spans.ts'
import { writeValues } from './value-writer.ts'

const SENDER = '_trace'

export type FrameTraces = Array<number | TraceContext | null>

/** More than the envelope needs for itself, and for each context besides its text. */
export const TRACE_OVERHEAD_BYTES = 40

export function encodeTraces(traces: FrameTraces): Uint8Array {
  return writeValues([DOWN, SENDER, 0, 0, 0, traces])
}

/** Undefined if the frame has no contexts. */
export function tracesIn(envelopes: readonly unknown[]): TraceReader | undefined {
  const last = envelopes.at(-1)
  const isTraces = Array.isArray(last) && last[1] === SENDER && last[0] === DOWN
  return isTraces && Array.isArray(last[5]) ? new TraceReader(last[5]) : undefined
}

export class TraceReader {
  readonly #traces: readonly unknown[]
  #next = 0
  #context: TraceContext | undefined

  constructor(traces: readonly unknown[]) {
    this.#traces = traces
  }

  /** Must be called for each index, in order. */
  at(index: number): TraceContext | undefined {
    if (this.#traces[this.#next] !== index) return this.#context
    const given = this.#traces[this.#next + 1]
    this.#next += 2
    this.#context = isTraceContext(given) ? given : undefined
    return this.#context
  }
}
