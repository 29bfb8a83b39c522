/** Which sites' pages may call the handler. Browsers add their users' cookies to the requests of any page. */
import { Problem } from './responses.ts'

/** @throws TypeError */
export function checkOrigins(origins: readonly string[]): void {
  for (const origin of origins)
    if (!URL.canParse(origin) || new URL(origin).origin !== origin)
      throw new TypeError(`origins must be a list like ['https://shop.example'], but has ${origin}`)
}

/** Stops cross-site request forgery. A program sends neither header, and has nobody else's cookies. */
export function requireKnownOrigin({ headers, url }: Request, origins: readonly string[]): void {
  const origin = headers.get('origin')
  const site = headers.get('sec-fetch-site')
  if (origin !== null && origins.includes(origin)) return
  // Over plain HTTP, browsers send only the origin.
  const isOwn =
    site === null
      ? origin === null || (URL.canParse(origin) && new URL(origin).host === new URL(url).host)
      : site === 'same-origin' || site === 'none'
  if (!isOwn)
    throw new Problem(403, 'DENIED', `${origin ?? 'this site'} is not in the server's origins`)
}

/** Adds the headers of CORS, if the request comes from one of the origins. */
export function withCors(
  response: Response,
  request: Request,
  origins: readonly string[],
): Response {
  if (origins.length === 0) return response
  const headers = new Headers(response.headers)
  const origin = request.headers.get('origin') ?? ''
  headers.append('vary', 'Origin')
  if (origins.includes(origin)) {
    headers.set('access-control-allow-origin', origin)
    headers.set('access-control-allow-credentials', 'true')
    headers.set('access-control-expose-headers', 'Retry-After')
    if (request.method === 'OPTIONS') {
      // Besides Idempotency-Key and Last-Event-ID, `authorize` may need any header.
      const wanted = request.headers.get('access-control-request-headers')
      headers.set('access-control-allow-headers', wanted ?? 'Content-Type, Idempotency-Key')
      headers.set('access-control-allow-methods', 'GET, PUT, POST')
      headers.set('access-control-max-age', '600')
    }
  }
  return new Response(response.body, { status: response.status, headers })
}
