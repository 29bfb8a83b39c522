/**
 * The routes of services. A service has at most one, with all its rules. Proxies read all routes with GET_ROUTES
 * (protocol/work/index.ts), and receive each change on `workEvent` (subjects.ts). Changes are published
 * at most once, so a proxy also reads all routes periodically.
 */
import Type, { type Static } from 'typebox'
import { type AnyOf, member, validator } from '../schemas/family.ts'
import { Double, mapOf, named, Uint32 } from '../schemas/schema.ts'

/** How many addresses of its host a proxy may report. */
export const PROXY_ADDRESSES_MAX = 32

const target = Type.Object({
  task_id: Type.String(),
  /** Number of the instance, and the version that it runs. */
  index: Uint32,
  version: Uint32,
  address: Type.String(),
  port: Uint32,
  /** Share of the service's traffic, in percent. */
  weight: Double,
})
/** An instance that receives traffic. */
export interface RouteTarget extends Static<typeof target> {}
export const RouteTarget = named<RouteTarget>('Work.RouteTarget', target)

const routeTls = Type.Object({
  /** Name of the secret with the certificate and its key, in the role of the service. */
  secret: Type.String(),
  /** Absent if the secret is missing or cannot be used. */
  certificate: Type.Optional(
    Type.Object({
      /** Of the chain, without the key. It changes with each renewal. */
      sha256: Type.String(),
      /** The period in which it is valid, in seconds since the Unix epoch. */
      not_before: Double,
      not_after: Double,
    }),
  ),
  /** What is wrong with the secret, whatever the date. */
  problems: Type.Optional(Type.Array(Type.String())),
})
/** The public facts about the certificate of a route. */
export interface RouteTls extends Static<typeof routeTls> {}
export const RouteTls = named<RouteTls>('Work.RouteTls', routeTls)

const rule = Type.Object({
  kind: Type.Enum(['http', 'tcp', 'udp']),
  /** The port on which proxies serve only this service. */
  listen: Type.Optional(Uint32),
  /** The addresses on which that port is open. Default: each proxy's address. */
  addresses: Type.Optional(Type.Array(Type.String())),
  /** Host names that lead to the service on the shared port. Empty: all host names. */
  hosts: Type.Array(Type.String()),
  /** Only requests whose path has this prefix. */
  path: Type.String(),
  /** A client stays with one instance while that instance receives traffic. */
  sticky: Type.Boolean(),
  /**
   * Patterns by header name. Requests that match one of them go to instances of the version
   * `tested`.
   */
  header: mapOf(Type.String()),
  /** Clients use TLS, which the proxy ends. */
  tls: Type.Optional(RouteTls),
  /** The same with a certificate that Traefik gets from this resolver. */
  cert_resolver: Type.Optional(Type.String()),
  /** The instances speak HTTP/2 without TLS. */
  protocol: Type.Optional(Type.Enum(['h2c'])),
  /** Excludes instances that are about to end. */
  targets: Type.Array(RouteTarget),
})
/** One way to reach a service. */
export interface RouteRule extends Static<typeof rule> {}
export const RouteRule = named<RouteRule>('Work.RouteRule', rule)

const route = Type.Object({
  service: Type.String(),
  /** Increases with each change. The route with the highest revision is valid. */
  revision: Double,
  ...rule.properties,
  tested: Type.Optional(Uint32),
  /** Further ways to reach the service. */
  others: Type.Optional(Type.Array(RouteRule)),
})
/** How a service is reached, and how its traffic is distributed. */
export interface Route extends Static<typeof route> {}
export const Route = named<Route>('Work.Route', route)

/** A route for each of its rules. */
export function splitRoute(route: Route): Route[] {
  if (route.others === undefined) return [route]
  const { others, ...first } = route
  const { service, revision, tested } = route
  const common = { service, revision, ...(tested !== undefined && { tested }) }
  return [first, ...others.map((other) => ({ ...common, ...other }))]
}

const shadowedRoute = Type.Object({
  service: Type.String(),
  /** `port 8080`, or a host name and path: `shop.example.com/cart`. */
  at: Type.String(),
  /** The service that claimed it first, and gets the traffic. */
  by: Type.String(),
})
/** A part of a route that another service holds. It is left out of the service's `Route`. */
export interface ShadowedRoute extends Static<typeof shadowedRoute> {}
export const ShadowedRoute = named<ShadowedRoute>('Work.ShadowedRoute', shadowedRoute)

/** How many ports a proxy may report, and the length of their texts. */
export const UNSERVED_MAX = 200
export const UNSERVED_TEXT_MAX = 320

const shortText = Type.String({ maxLength: UNSERVED_TEXT_MAX })
const unservedPort = Type.Object({
  service: shortText,
  port: Uint32,
  protocol: Type.Enum(['tcp', 'udp']),
  /** The host of the proxy. */
  hostname: shortText,
  /** As in `another program has that port`. */
  reason: shortText,
})
/** A port of a route that a proxy could not open. It keeps trying. */
export interface UnservedPort extends Static<typeof unservedPort> {}
export const UnservedPort = named<UnservedPort>('Work.UnservedPort', unservedPort)

/** The end of a sentence that begins with the service. */
export function unservedText({ port, protocol, hostname, reason }: UnservedPort): string {
  const noun = protocol === 'udp' ? 'UDP port' : 'port'
  return `gets no traffic at ${noun} ${port} of ${hostname}: ${reason}`
}

const RouteChanged = member('ROUTE_CHANGED', 'The route of a service has changed.', {
  route_changed: Type.Object({ route: Route }),
})

const RouteRemoved = member('ROUTE_REMOVED', 'The route of a service was removed.', {
  route_removed: Type.Object({ service: Type.String(), revision: Double }),
})

export const workEvents = [RouteChanged, RouteRemoved] as const
export type WorkEvent = AnyOf<typeof workEvents>

/** Validates a decoded value of either format as an event about services. */
export const validateWorkEvent = validator(workEvents, { noun: 'event' })
