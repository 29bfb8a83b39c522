/** The real OpenTelemetry SDK of this process, with its spans in memory. */
import { context, propagation, trace } from '@opentelemetry/api'
import { NodeSDK } from '@opentelemetry/sdk-node'
import { ParentBasedSampler, SamplingDecision } from '@opentelemetry/sdk-trace'

export const kinds = ['internal', 'server', 'client', 'producer', 'consumer']

/** Registers it for the time of a suite, because suites share their process. The sampler follows the parent, and records a new trace while `isSampling` is true. */
export function recordSpans(test) {
  const spans = []
  const { RECORD_AND_SAMPLED, NOT_RECORD } = SamplingDecision
  const root = {
    shouldSample: () => ({ decision: recorder.isSampling ? RECORD_AND_SAMPLED : NOT_RECORD }),
  }
  const onEnd = (span) =>
    spans.push({
      name: span.name,
      kind: kinds[span.kind],
      trace: span.spanContext().traceId,
      id: span.spanContext().spanId,
      state: span.spanContext().traceState?.serialize(),
      parent: span.parentSpanContext?.spanId,
      links: span.links.map(({ context }) => context.spanId),
      attributes: span.attributes,
      status: span.status,
      events: span.events,
    })
  const sdk = new NodeSDK({
    autoDetectResources: false,
    metricReaders: [],
    logRecordProcessors: [],
    sampler: new ParentBasedSampler({ root }),
    spanProcessors: [{ onStart() {}, onEnd, async forceFlush() {}, async shutdown() {} }],
  })
  test.before(() => sdk.start())
  test.after(() => {
    for (const api of [trace, context, propagation]) api.disable()
  })
  const recorder = {
    spans,
    isSampling: true,
    clear() {
      spans.length = 0
      recorder.isSampling = true
    },
    named: (name: string) => spans.filter((span) => span.name === name),
    /** A span of the user's own, as an instrumented library makes it. */
    inSpan: (name: string, run = (_span) => undefined) =>
      trace.getTracer('test').startActiveSpan(name, (span) => {
        const result = run(span)
        span.end()
        return result
      }),
  }
  return recorder
}

/** One line for each span, indented below its parent, with the names of siblings in order. */
export function outline(spans): string[] {
  const ids = new Set(spans.map(({ id }) => id))
  const lineOf = ({ name, kind, attributes }) =>
    [name, kind === 'internal' ? [] : `(${kind})`, attributes['error.type'] ?? []].flat().join(' ')
  const linesOf = (siblings, indent: string) =>
    siblings
      .map((span) => [
        indent + lineOf(span),
        ...linesOf(
          spans.filter(({ parent }) => parent === span.id),
          `${indent}  `,
        ),
      ])
      .sort((a, b) => (a.join('\n') < b.join('\n') ? -1 : 1))
      .flat()
  return linesOf(
    spans.filter(({ parent }) => !ids.has(parent)),
    '',
  )
}
