/**
 * The tracing span of a request to the HTTP handler of entities, by OpenTelemetry's semantic
 * conventions. The span leaves out the query of the URL, because the query may hold a token.
 */
import type { Tracer } from '../../../src/runtime/index.ts'
import { traceIdOf } from '../../../src/runtime/tracing/spans.ts'
import { segmentsOf } from './requests.ts'
import type { Route } from './routes.ts'

/** Any other method is recorded as `_OTHER`, so that clients cannot invent names of spans. */
const METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS', 'PATCH'])

interface Paths {
  readonly basePath: string
  readonly routes: ReadonlyMap<string, Route>
}

/**
 * Runs `answer` inside a span with a name such as `POST /orders/{id}/PAY`. The span ends when the
 * headers of the response are ready, so a stream that stays open for an hour has a short span. Only
 * a status of 500 or above marks the span as failed: a 404 is the client's mistake.
 */
export async function traceRequest(
  tracer: Tracer,
  request: Request,
  paths: Paths,
  answer: () => Promise<Response>,
): Promise<Response> {
  const active = tracer.active()
  const given = tracer.extract(request.headers)
  // `active` is the span that this code runs in, and `given` is the parent that the headers name.
  // If `active` is in the request's trace, or the headers name no trace, an instrumented HTTP
  // server has made the server span already. The new span is then an internal child of `active`.
  const isInside = active !== undefined && traceIdOf(active) === traceIdOf(given ?? active)
  const { pathname, protocol } = new URL(request.url)
  const method = METHODS.has(request.method) ? request.method : undefined
  const route = templateOf(pathname, paths)
  const span = tracer.start(isInside ? active : given, {
    name: [method ?? 'HTTP', route ?? []].flat().join(' '),
    kind: isInside ? 'internal' : 'server',
    attributes: {
      'http.request.method': method ?? '_OTHER',
      'http.route': route,
      'url.path': pathname,
      'url.scheme': protocol.slice(0, -1),
    },
  })
  let status = 500
  try {
    const response = await span.run(answer)
    status = response.status
    return response
  } finally {
    span.end(status >= 500 ? String(status) : undefined, { 'http.response.status_code': status })
  }
}

/**
 * The path with a placeholder for the id, as in the OpenAPI document: `/orders/17/PAY` becomes
 * `/orders/{id}/PAY`. So the requests to all entities of a route share a few names. Undefined for a
 * path whose route or message is unknown.
 */
function templateOf(pathname: string, { basePath, routes }: Paths): string | undefined {
  let segments: string[]
  try {
    segments = segmentsOf(pathname, basePath)
  } catch {
    return undefined
  }
  const [first = '', id, name, ...rest] = segments
  if (id === undefined)
    return first === 'openapi.json' || first === 'watch' ? `${basePath}/${first}` : undefined
  const route = routes.get(first)
  if (route === undefined || rest.length > 0) return undefined
  if (name === undefined) return `${basePath}/${first}/{id}`
  const isHistory = name === 'history' && route.maySeeHistory !== undefined
  return isHistory || route.messages.has(name) ? `${basePath}/${first}/{id}/${name}` : undefined
}
