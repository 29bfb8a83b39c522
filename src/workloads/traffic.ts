/** How clients reach a service. */
import { isIpAddress } from '../base/input/ip-address.ts'
import { compilePattern, programSizeOf } from '../base/input/regex.ts'
import { normalizedPath } from '../base/input/url-path.ts'
import {
  duration,
  flag,
  integer,
  list,
  mapOf,
  oneOf,
  optional,
  type Read,
  table,
  text,
  withDefault,
  withRule,
  withShortForm,
} from './fields.ts'
import { isTable } from './literal.ts'
import { type Ports, protocolOf } from './network.ts'

/** Text, or an RE2 pattern that must match the whole value. */
export const pattern = withRule(text('a text or a pattern'), (source) => {
  const compiled = compilePattern(source)
  return compiled.ok ? undefined : `is not a pattern: ${compiled.error}`
})

/** Of one table. Masters, schedulers and proxies that all teams share compile and try its patterns. */
export const RULES_MAX = 100
const INSTRUCTIONS_MAX = 5000

/** Patterns by name. */
export function patterns(names: Parameters<typeof mapOf>[1] = {}) {
  return withRule(mapOf(pattern, { ...names, most: RULES_MAX }), (all) => {
    const size = Object.values(all).reduce((sum, source) => sum + programSizeOf(source), 0)
    return size > INSTRUCTIONS_MAX
      ? `has patterns of ${size} instructions together; the limit is ${INSTRUCTIONS_MAX}`
      : undefined
  })
}

const host = text(
  'a host name, as in shop.example.com',
  /^(?:\*\.)?[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/,
)

const address = withRule(text('an IP address, as in 127.0.0.1'), (given) =>
  isIpAddress(given) ? undefined : `must be an IP address, as in 127.0.0.1, not ${given}`,
)

const routeFields = table({
  kind: withDefault(oneOf('http', 'tcp', 'udp'), 'http'),
  /** Name of the instances' port; default: the first one of the route's protocol. */
  port: optional(text('the name of a port')),
  /** Port on which proxies serve only this service. */
  listen: optional(integer(1, 65_535)),
  /** Where that port is open, instead of on the address of each proxy. */
  address: optional(withRule(list(address), (all) => (all.length > 0 ? undefined : 'is empty'))),
  /** Host names of the service on the shared port. */
  hosts: withDefault(list(host), []),
  /** Prefix of the paths that belong to the service. */
  path: withDefault(text('a path, as in /shop', /^\//), '/'),
  sticky: withDefault(flag(), false),
  /** Requests with one of these headers go to the canaries. */
  header: withDefault(patterns({ takes: 'the name of a header', key: /^[\w!#$&'*+.^`|~-]+$/ }), {}),
  /** Time between the last new request for an instance that must end, and its SIGTERM. */
  drain: withDefault(duration(), 5),
  /** The secret with the certificate chain and its key. Without a slash, so it is in the same role. */
  tls: optional(
    text('the name of a secret with a certificate and its key', /^(?!true$|false$)\w[\w.-]*$/),
  ),
  /** The resolver with which Traefik gets a certificate for the hosts. */
  cert_resolver: optional(text("the name of a resolver in Traefik's configuration", /^[\w-]+$/)),
  /** What Traefik speaks to the instances. Default: HTTP/1.1. */
  protocol: optional(oneOf('http', 'h2c')),
})
export type RouteDocument = Read<typeof routeFields>

/** A port number or host name alone is a complete route, and `host` is the singular of `hosts`. */
function fullRoute(value: unknown): unknown {
  if (typeof value === 'number') return { listen: value }
  if (typeof value === 'string') return /^\d+$/.test(value) ? { listen: value } : { hosts: [value] }
  if (!isTable(value) || !('host' in value) || 'hosts' in value) return value
  const { host: hosts, ...others } = value
  return { hosts, ...others }
}

function validateRoute(route: RouteDocument): string | undefined {
  const { kind, listen, hosts, path, header, tls, cert_resolver, protocol } = route
  if (kind !== 'http' && listen === undefined) return `of kind ${kind} needs listen`
  if (listen === undefined && hosts.length === 0 && path === '/')
    return 'needs listen, hosts or path'
  if (route.address !== undefined && (hosts.length > 0 || path !== '/'))
    return 'has an address, which applies only to listen: give hosts and path a route of their own'
  if (kind !== 'http' && (hosts.length > 0 || path !== '/' || Object.keys(header).length > 0))
    return `of kind ${kind} has no hosts, path and header`
  if (kind !== 'http' && (cert_resolver ?? protocol) !== undefined)
    return `of kind ${kind} has no cert_resolver and protocol`
  if (kind === 'udp' && tls !== undefined) return 'of kind udp has no tls'
  if (tls !== undefined && cert_resolver !== undefined)
    return 'has two sources of certificates: leave out tls or cert_resolver'
  if (hosts.length > 0) return undefined
  if (cert_resolver !== undefined) return 'needs hosts, for which cert_resolver gets a certificate'
  return tls !== undefined && path !== '/'
    ? 'needs hosts, by which proxies choose the certificate'
    : undefined
}

export const route = withRule(withShortForm(routeFields, fullRoute), validateRoute)

/** For a service that is reached in several ways. */
export const routes = list(route)

/** The fields of a service that have routes. */
export interface Routed {
  readonly route?: RouteDocument | undefined
  readonly routes?: readonly RouteDocument[] | undefined
}

export function routesOf({ route, routes = [] }: Routed = {}): readonly RouteDocument[] {
  return route === undefined ? routes : [route, ...routes]
}

/** The name of the instances' port that a route leads to. */
export function portOfRoute({ kind, port }: RouteDocument, ports: Ports): string | undefined {
  const protocol = kind === 'udp' ? 'udp' : 'tcp'
  return port ?? Object.keys(ports).find((name) => protocolOf(ports[name]) === protocol)
}

/** Checks the routes of a service against its ports and each other. The end of a sentence. */
export function validateRoutes(service: Routed & { readonly ports: Ports }): string | undefined {
  const { ports } = service
  const names = Object.keys(ports)
  const taken = new Set<string>()
  for (const route of routesOf(service)) {
    const protocol = route.kind === 'udp' ? 'udp' : 'tcp'
    const port = portOfRoute(route, ports)
    if (names.length === 0) return 'has a route, but no ports'
    if (port !== undefined && !names.includes(port))
      return `has a route to the port ${port}; its ports are ${names.join(', ')}`
    if (port === undefined || protocolOf(ports[port]) !== protocol)
      return `has a route of kind ${route.kind}, which needs a port with protocol = "${protocol}"`
    for (const claim of claimsOf(route)) {
      if (taken.has(claim)) return `has two routes for ${claim}`
      taken.add(claim)
    }
  }
  return undefined
}

export function portClaim({ kind, listen }: Pick<RouteDocument, 'kind' | 'listen'>): string {
  return `${kind === 'udp' ? 'UDP ' : ''}port ${listen}`
}

/** The same for all spellings that a proxy treats alike. The host `*` stands for any. */
export function hostClaim(host: string, path: string): string {
  return host.toLowerCase() + normalizedPath(path)
}

/** What only one route can have: `port 8080`, `shop.example.com/cart`. */
export function claimsOf(route: RouteDocument): string[] {
  const { listen, hosts, path } = route
  const names = hosts.length === 0 && path !== '/' ? ['*'] : hosts
  const shared = new Set(names.map((host) => hostClaim(host, path)))
  return [...(listen === undefined ? [] : [portClaim(route)]), ...shared]
}
