/**
 * The tracer port on `@opentelemetry/api`. The user's program may have another copy of that package, as in a bundled
 * module. All copies share the SDK through a global, but a copy finds only an SDK that was registered with its own minor
 * version or a later one. So package.json has version 1.9, under another name.
 */
import type * as Api from 'opentelemetry-api-1.9'
import type { Log, Span, SpanAttributes, TraceContext, Tracer } from '../../runtime/ports.ts'
import { flagsOf, isTraceContext, spanIdOf, traceIdOf } from '../../runtime/tracing/spans.ts'
import { version } from '../../version.ts'
import { loadOpenTelemetry } from '../on-demand.cjs'

/** A node of a service is killed 3 s after it is told to stop. */
const FLUSH_MS = 2000
const TRACEPARENT_LENGTH = 55
const TRACESTATE_LENGTH_MAX = 512

interface Options {
  /** Is told if the program has registered no SDK. */
  readonly log: Log
  /** False on a virtual clock, where nothing may wait for real time. */
  readonly flushes: boolean
}

export function openTelemetry({ log, flushes }: Options): Tracer {
  const api = loadOpenTelemetry() as typeof Api
  const contexts = new Contexts(api)
  const kinds = {
    internal: api.SpanKind.INTERNAL,
    client: api.SpanKind.CLIENT,
    server: api.SpanKind.SERVER,
    producer: api.SpanKind.PRODUCER,
    consumer: api.SpanKind.CONSUMER,
  }
  let tracer: Api.Tracer | undefined
  let provider: Api.TracerProvider | undefined
  let hasWarned = process.env.OTEL_SDK_DISABLED?.toLowerCase() === 'true'
  const active = () => contexts.textOf(api.trace.getSpanContext(api.context.active()))
  return {
    active,
    run: (context, code) => api.context.with(contexts.of(context), code),
    start(parent, { name, kind, attributes, links = [] }) {
      // The program may register its SDK after the node has started.
      const registered = api.trace.getTracerProvider()
      if (registered !== provider) tracer = registered.getTracer('meseta', version)
      provider = registered
      const around = parent === active() ? api.context.active() : contexts.of(parent)
      const linked = links.flatMap((link) => (link ? { context: contexts.parse(link) } : []))
      const span = tracer!.startSpan(name, { kind: kinds[kind], attributes, links: linked }, around)
      const context = contexts.textOf(span.spanContext())
      if ((context === undefined || context === parent) && !hasWarned) {
        hasWarned = true
        log.write(
          'warn',
          'tracing is on, but there are no spans: register an OpenTelemetry SDK that has an exporter, with @opentelemetry/api 1.9 or later',
        )
      }
      return new ApiSpan(api, span, around, context)
    },
    extract(headers) {
      const getter = {
        keys: () => [],
        get: (_: unknown, key: string) => headers.get(key) ?? undefined,
      }
      const found = api.propagation.extract(api.ROOT_CONTEXT, undefined, getter)
      return contexts.textOf(api.trace.getSpanContext(found))
    },
    flush: () => (flushes ? flush(api) : Promise.resolve()),
  }
}

/** The API has no such call, but the providers of the SDK have. */
function flush(api: typeof Api): Promise<void> {
  const registered = api.trace.getTracerProvider() as Partial<Api.ProxyTracerProvider>
  const provider = (registered.getDelegate?.() ?? registered) as { forceFlush?(): Promise<void> }
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, FLUSH_MS)
    const end = () => {
      clearTimeout(timer)
      resolve()
    }
    new Promise((flushed) => flushed(provider.forceFlush?.())).then(end, end)
  })
}

class ApiSpan implements Span {
  readonly context: TraceContext | undefined
  readonly #api: typeof Api
  readonly #span: Api.Span
  readonly #around: Api.Context

  constructor(api: typeof Api, span: Api.Span, around: Api.Context, context?: TraceContext) {
    this.#api = api
    this.#span = span
    this.#around = around
    this.context = context
  }

  run<T>(code: () => T): T {
    const { context, trace } = this.#api
    return context.with(trace.setSpan(this.#around, this.#span), code)
  }

  end(errorType?: string, attributes?: SpanAttributes): void {
    const span = this.#span
    if (!span.isRecording()) return
    if (attributes !== undefined) span.setAttributes(attributes)
    if (errorType !== undefined)
      span.setAttribute('error.type', errorType).setStatus({ code: this.#api.SpanStatusCode.ERROR })
    span.end()
  }
}

/** Converts between the API's contexts and their text. It remembers the last one, because a turn needs it again and again. */
class Contexts {
  readonly #api: typeof Api
  #text: TraceContext | undefined
  #spanContext: Api.SpanContext | undefined
  #context: Api.Context | undefined

  constructor(api: typeof Api) {
    this.#api = api
  }

  textOf(given: Api.SpanContext | undefined): TraceContext | undefined {
    if (given === undefined) return undefined
    if (given === this.#spanContext) return this.#text
    if (given.traceId === this.#api.INVALID_TRACEID) return undefined
    const flags = (given.traceFlags & 0xff).toString(16).padStart(2, '0')
    const parent = `00-${given.traceId}-${given.spanId}-${flags}`
    const state = given.traceState?.serialize()
    const isKept = state && state.length <= TRACESTATE_LENGTH_MAX
    this.#remember(
      isKept && isTraceContext(`${parent} ${state}`) ? `${parent} ${state}` : parent,
      given,
    )
    return this.#text
  }

  of(text: TraceContext | undefined): Api.Context {
    const { trace, ROOT_CONTEXT } = this.#api
    if (text === undefined) return ROOT_CONTEXT
    if (text !== this.#text) this.#remember(text, this.parse(text))
    this.#context ??= trace.setSpanContext(ROOT_CONTEXT, this.#spanContext!)
    return this.#context
  }

  parse(text: TraceContext): Api.SpanContext {
    const state = text.slice(TRACEPARENT_LENGTH + 1)
    return {
      traceId: traceIdOf(text),
      spanId: spanIdOf(text),
      traceFlags: flagsOf(text),
      isRemote: true,
      ...(state !== '' && { traceState: this.#api.createTraceState(state) }),
    }
  }

  #remember(text: TraceContext, spanContext: Api.SpanContext): void {
    this.#text = text
    this.#spanContext = spanContext
    this.#context = undefined
  }
}
