/**
 * Stores trace contexts with an entity, so that a trace goes on after a crash or on another node. A
 * *trace context* is the text that names a trace and a parent span.
 *
 * A stored message or timer has its context inside its encoded *event*. data.ts encodes an event as
 * the MessagePack list `[value]` or `[value, details]`. With a context, the list is `[value,
 * details, context, number of added bytes]`. The number at the end lets this file find the context
 * without decoding the value.
 *
 * An invocation has no stored event. Its context is in the field `run_traces` of the entity's
 * record.
 */
import type { TraceContext } from '../../../src/runtime/index.ts'
import { isTraceContext } from '../../../src/runtime/tracing/spans.ts'
import type { EntityRecord } from './record.ts'

/**
 * The first bytes of MessagePack's lists of 0, 1 and 4 items, of a string, and of a 16-bit number.
 */
const ARRAY_0 = 0x90
const ARRAY_1 = 0x91
const ARRAY_4 = 0x94
const STRING_16 = 0xda
const UINT_16 = 0xcd
/** The byte `STRING_16` or `UINT_16`, and the 16-bit length or number that follows it. */
const HEAD_BYTES = 3

/**
 * A copy of the event with a context. Example: an event `[value]` of 20 bytes and a context of 55
 * characters give 82 bytes. The 62 added bytes are 1 for the empty details, 3 + 55 for the context,
 * and 3 for the number 62.
 * @param event must not have a context yet
 */
export function withTrace(event: Uint8Array, context: TraceContext): Uint8Array {
  const details = event[0] === ARRAY_1 ? 1 : 0
  const added = details + context.length + 2 * HEAD_BYTES
  const traced = Buffer.alloc(event.length + added)
  traced.set(event)
  traced[0] = ARRAY_4
  let at = event.length
  if (details > 0) traced[at++] = ARRAY_0
  traced[at++] = STRING_16
  at = traced.writeUInt16BE(context.length, at)
  at += traced.write(context, at, 'latin1')
  traced[at++] = UINT_16
  traced.writeUInt16BE(added, at)
  return traced
}

/** The context in an event. Undefined if the event has none, or if the context is not valid. */
export function traceOf(event: Uint8Array): TraceContext | undefined {
  if (event[0] !== ARRAY_4) return undefined
  // The offset at which the added bytes begin.
  const added = untracedLength(event)
  const start = added + (event[added] === ARRAY_0 ? 1 : 0) + HEAD_BYTES
  const bytes = Buffer.from(event.buffer, event.byteOffset, event.length)
  const context = bytes.toString('latin1', start, event.length - HEAD_BYTES)
  return isTraceContext(context) ? context : undefined
}

/**
 * The size that the event would have without its context. Only this size counts toward limits, so
 * that turning tracing on never makes a turn fail.
 */
export function untracedLength(event: Uint8Array): number {
  const { length } = event
  return event[0] === ARRAY_4 ? length - ((event[length - 2]! << 8) | event[length - 1]!) : length
}

/** The context of the turn that has started the invocation with the id `run`. */
export function traceOfRun({ run_traces }: EntityRecord, run: string): TraceContext | undefined {
  const context = run_traces?.find(([each]) => each === run)?.[1]
  return isTraceContext(context) ? context : undefined
}

/**
 * Updates `run_traces` after a turn. Example: A and B ran before the turn, and B and C run after
 * it. A is forgotten, B keeps its context, and C gets the context of this turn.
 * @param record its `running` must still be as it was before the turn
 * @param running the ids of the invocations after the turn
 */
export function keepRunTraces(
  record: EntityRecord,
  running: readonly string[],
  context: TraceContext | undefined,
): void {
  if (running.length === 0 && record.run_traces === undefined) return
  const known = new Map(record.run_traces)
  const former = new Set(record.running)
  const traces = running.flatMap((run): Array<[string, TraceContext]> => {
    const own = former.has(run) ? known.get(run) : context
    return own === undefined ? [] : [[run, own]]
  })
  if (traces.length > 0) record.run_traces = traces
  else delete record.run_traces
}
