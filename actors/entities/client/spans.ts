/**
 * The tracing spans of a caller's requests to entities. A node makes spans only if it has the
 * option `tracing`. Guide: docs/develop/tracing.md.
 */
import { type EntityAddress, WATCH } from '../../../protocol/entities/index.ts'
import type {
  Context,
  Span,
  SpanAttributes,
  TraceContext,
  Tracer,
} from '../../../src/runtime/index.ts'
import { tracingOf } from '../../../src/runtime/tracing/actor-tracing.ts'
import { rpcSpan, startSpan } from '../../../src/runtime/tracing/spans.ts'

/**
 * A client of entities keeps its node's tracer under this key. The HTTP handler gets only clients
 * from the application, and finds the tracer for its own spans there.
 */
export const TRACER: unique symbol = Symbol.for('meseta.tracer')

export interface MayTrace {
  readonly [TRACER]?: Tracer
}

export function attributesOf({ entity, id }: EntityAddress): SpanAttributes {
  return { 'meseta.entity.type': entity, 'meseta.entity.id': id }
}

/**
 * Starts the span of one request, with a name such as `order/PAY`. The one span covers all attempts
 * to send the request. Undefined if the node does not trace, or the request needs no span.
 */
export function startRequest(
  cx: Context,
  to: EntityAddress,
  message: string,
  body: unknown,
): Span | undefined {
  const tracer = tracingOf(cx)?.tracer
  if (tracer === undefined) return undefined
  const parent = tracer.active()
  // A watcher polls at least every 5 s, which would make 720 spans in an idle hour. So only a poll
  // without a cursor (`body` is null), which is the first, gets a span, and only inside a trace.
  if (message === WATCH && (parent === undefined || body !== null)) return undefined
  return startSpan(tracer, parent, () =>
    rpcSpan('client', `${to.entity}/${message}`, attributesOf(to)),
  )
}

/** Runs `send`, so that the messages which it sends carry the trace context, if there is one. */
export function sendIn(trace: TraceContext | undefined, cx: Context, send: () => void): void {
  if (trace === undefined) send()
  else tracingOf(cx)!.carry(trace, send)
}
