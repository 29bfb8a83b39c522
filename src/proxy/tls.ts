/** Chooses the certificate for a client on the shared port, and sends HTTP clients there. */
import type { ServerResponse } from 'node:http'
import { escapeBytes } from '../base/input/url-path.ts'
import { refuse } from './attempt.ts'
import { type Certificate, isValidFor } from './certificate.ts'
import type { Resource } from './headers.ts'
import type { ProxiedService } from './service.ts'
import { hostName, rankFor } from './table.ts'

/**
 * The certificate for a name that a client asks for (SNI). Several routes may match the name. A
 * certificate that the client can accept wins, then the most specific host, then the latest expiry.
 */
export function certificateFor(
  serverName: string,
  services: Iterable<ProxiedService>,
): Certificate | undefined {
  const name = hostName(serverName)
  const candidates = [...services].flatMap(({ route, certificate, clock }) => {
    const rank = certificate === undefined ? -1 : rankFor(route.hosts, name, '')
    if (certificate === undefined || rank < 0) return []
    return { certificate, rank, valid: Number(isValidFor(certificate, name, clock.now())) }
  })
  candidates.sort(
    (a, b) =>
      b.valid - a.valid || b.rank - a.rank || b.certificate.not_after - a.certificate.not_after,
  )
  return candidates[0]?.certificate
}

/**
 * Answers a request without TLS for a route that needs it. 308 keeps the method and the body.
 * @param port undefined if it is not open
 */
export function redirectToTls(
  { route, certificate, clock }: ProxiedService,
  { host, path }: Resource,
  response: ServerResponse,
  port: number | undefined,
): void {
  const name = hostName(host)
  if (!/^[\w.-]+$/.test(name)) refuse(response, 400, 'The Host header is not a host name.', clock)
  else if (certificate === undefined)
    refuse(
      response,
      503,
      `${route.service} has no certificate: see "meseta service routes".`,
      clock,
    )
  else if (port === undefined)
    refuse(response, 503, 'The port for HTTPS is not open: see the log of the proxy.', clock)
  else {
    const origin = `https://${name}${port === 443 ? '' : `:${port}`}`
    const location = origin + (path.startsWith('/') ? escapeBytes(path) : '/')
    refuse(response.setHeader('location', location), 308, `See ${location}`, clock)
  }
}
