/**
 * The routes of services. A service has at most one. Proxies read all routes with GET_ROUTES
 * (protocol/work.ts), and receive each change on `workEvent` (subjects.ts). Changes are published
 * at most once, so a proxy also reads all routes periodically.
 */
import Type, { type Static } from 'typebox'
import { type AnyOf, member, validator } from './family.ts'
import { Double, mapOf, named, Uint32 } from './schema.ts'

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

const route = Type.Object({
  service: Type.String(),
  /** Increases with each change. The route with the highest revision is valid. */
  revision: Double,
  kind: Type.Enum(['http', 'tcp']),
  /** The port on which proxies serve only this service. */
  listen: Type.Optional(Uint32),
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
  tested: Type.Optional(Uint32),
  /** Excludes instances that are about to end. */
  targets: Type.Array(RouteTarget),
})
/** How a service is reached, and how its traffic is distributed. */
export interface Route extends Static<typeof route> {}
export const Route = named<Route>('Work.Route', route)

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
