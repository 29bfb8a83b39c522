/**
 * Decides which service gets a port, or a host name and path, that several routes claim. The first
 * claim wins, and shadows the later ones. Pure.
 */
import type { ShadowedRoute } from '../../protocol/network/routes.ts'
import {
  claimsOf,
  hostClaim,
  portClaim,
  type RouteDocument,
  type Routed,
  routesOf,
} from './traffic.ts'

interface Claimant {
  readonly name: string
  readonly created_ms: number
  readonly document: Routed
  /** When it made each claim. Default: `created_ms`. */
  claimed_ms?: Readonly<Record<string, number>>
}

/** The name of the service that holds each claim. */
export type RouteHolders = ReadonlyMap<string, string>

export function claimsOfService(document: Routed | undefined): string[] {
  return routesOf(document).flatMap(claimsOf)
}

/** When the service made each of its claims. */
function claimTimes({ document, claimed_ms, created_ms }: Claimant): Array<[string, number]> {
  return claimsOfService(document).map((claim) => [claim, claimed_ms?.[claim] ?? created_ms])
}

export function holdersOf(services: Iterable<Claimant>): RouteHolders {
  const holders = new Map<string, string>()
  const times = new Map<string, number>()
  for (const service of services) {
    for (const [claim, ms] of claimTimes(service)) {
      const firstMs = times.get(claim) ?? Number.POSITIVE_INFINITY
      if (ms > firstMs || (ms === firstMs && service.name > (holders.get(claim) ?? ''))) continue
      holders.set(claim, service.name)
      times.set(claim, ms)
    }
  }
  return holders
}

/**
 * Records the time of each claim in changed services. A new claim comes after all that exist, even
 * if the clock was set back.
 * @param present the services before the change, by name
 */
export function recordClaims(
  changed: readonly Claimant[],
  present: ReadonlyMap<string, Claimant>,
  nowMs: number,
): void {
  const latest = new Map<string, number>()
  for (const [claim, ms] of [...present.values()].flatMap(claimTimes))
    latest.set(claim, Math.max(ms, latest.get(claim) ?? 0))
  for (const service of changed) {
    const before = present.get(service.name)
    const kept = new Map(before && claimTimes(before))
    const times = claimsOfService(service.document).map((claim) => {
      const ms = kept.get(claim) ?? Math.max(nowMs, (latest.get(claim) ?? 0) + 1)
      if (!kept.has(claim)) latest.set(claim, ms)
      return [claim, ms] as const
    })
    if (times.length > 0) service.claimed_ms = Object.fromEntries(times)
    else delete service.claimed_ms
  }
}

/** The claims of a service that other services hold. */
export function shadowedClaims(
  service: string,
  document: Routed,
  holders: RouteHolders,
): ShadowedRoute[] {
  return claimsOfService(document).flatMap((at) => {
    const by = holders.get(at) ?? service
    return by === service ? [] : { service, at, by }
  })
}

/** The part of a route that a service holds; undefined if there is none. */
export function heldRoute(
  name: string,
  route: RouteDocument,
  holders: RouteHolders,
): RouteDocument | undefined {
  const holds = (claim: string) => holders.get(claim) === name
  if (!claimsOf(route).some(holds)) return undefined
  const hosts = route.hosts.filter((host) => holds(hostClaim(host, route.path)))
  const isShared = route.hosts.length === 0 ? holds(hostClaim('*', route.path)) : hosts.length > 0
  const listen = route.listen && holds(portClaim(route)) ? route.listen : undefined
  // Without hosts, any other path would match all host names.
  return { ...route, listen, hosts, path: isShared ? route.path : '/' }
}
