/** Trace contexts, and spans as OpenTelemetry's semantic conventions for RPC and messaging describe them. */
import type { Span, SpanAttributes, SpanOptions, TraceContext, Tracer } from '../tracer-port.ts'

const CONTEXT = /^00-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}(?: [ -~]{1,512})?$/
const SYSTEM = 'meseta'

export function isTraceContext(value: unknown): value is TraceContext {
  return typeof value === 'string' && CONTEXT.test(value)
}

export function traceIdOf(context: TraceContext): string {
  return context.slice(3, 35)
}

export function spanIdOf(context: TraceContext): string {
  return context.slice(36, 52)
}

export function flagsOf(context: TraceContext): number {
  return Number.parseInt(context.slice(53, 55), 16)
}

export function isSampled(context: TraceContext | undefined): context is TraceContext {
  return context !== undefined && '13579bdf'.includes(context.charAt(54))
}

/** The fields by which log stores find the trace of a line. */
export function logFieldsOf(context: TraceContext | undefined): object | undefined {
  return context === undefined
    ? undefined
    : { trace_id: traceIdOf(context), span_id: spanIdOf(context) }
}

/** A trace that is not sampled only passes its context on, so it costs neither a description nor a call of the SDK. */
export function startSpan(
  tracer: Tracer,
  parent: TraceContext | undefined,
  describe: () => SpanOptions,
): Span {
  return parent === undefined || isSampled(parent)
    ? tracer.start(parent, describe())
    : new UnsampledSpan(tracer, parent)
}

class UnsampledSpan implements Span {
  readonly context: TraceContext
  readonly #tracer: Tracer

  constructor(tracer: Tracer, context: TraceContext) {
    this.#tracer = tracer
    this.context = context
  }

  run<T>(code: () => T): T {
    return this.#tracer.run(this.context, code)
  }

  end(): void {}
}

/** `rpc.system` and `messaging.system` are the former names, by which many backends still know such spans. */
export function rpcSpan(
  kind: 'client' | 'server',
  method: string,
  own: SpanAttributes,
): SpanOptions {
  const attributes = { 'rpc.system.name': SYSTEM, 'rpc.system': SYSTEM, 'rpc.method': method }
  return { name: method, kind, attributes: { ...attributes, ...own } }
}

/** @param code of the refusal */
export function endRpc(span: Span, code: string | undefined): void {
  span.end(code, { 'rpc.status_code': code ?? 'OK' })
}

/** @param sent the context of the message. A span that processes it links to that */
export function messagingSpan(
  operation: 'send' | 'process',
  destination: string,
  own: SpanAttributes,
  sent?: TraceContext,
): SpanOptions {
  return {
    name: `${operation} ${destination}`,
    kind: operation === 'send' ? 'producer' : 'consumer',
    attributes: {
      'messaging.system.name': SYSTEM,
      'messaging.system': SYSTEM,
      'messaging.operation.name': operation,
      'messaging.operation.type': operation,
      'messaging.destination.name': destination,
      ...own,
    },
    links: [sent],
  }
}

/**
 * The `error.type` of what a program has thrown: its class. An error inherits its `name` from a base
 * class, so that counts only if it is the name of none, as for an AbortError.
 */
export function errorTypeOf(error: unknown): string {
  const classes: string[] = []
  let prototype = typeof error === 'object' && error !== null && Object.getPrototypeOf(error)
  for (; prototype; prototype = Object.getPrototypeOf(prototype)) {
    const name = prototype.constructor?.name
    if (name && name !== 'Object') classes.push(name)
  }
  const name = error instanceof Error && error.name
  return name && !classes.includes(name) ? name : (classes[0] ?? '_OTHER')
}
