/**
 * Distributes the traffic of a service among its instances (protocol/network/routes.ts). Pure.
 *
 * An instance gets traffic from the moment it is ready until it is to end.
 */
import type {
  Route,
  RouteRule,
  RouteTarget,
  RouteTls,
} from '../../../../protocol/network/routes.ts'
import { defined } from '../../../../src/base/defined.ts'
import { heldRoute, type RouteHolders } from '../../../../src/workloads/route-claims.ts'
import { portOfRoute, type RouteDocument, routesOf } from '../../../../src/workloads/traffic.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { isReady, type Service } from '../service.ts'

/** Undefined: the service has no routes, or others hold all of them. */
export function routeOf(
  service: Service,
  revision: number,
  holders: RouteHolders,
  tlsOf: (route: RouteDocument) => RouteTls | undefined,
): Route | undefined {
  const { name, document, update, target } = service
  const [first, ...others] = routesOf(document)
    .flatMap((route) => heldRoute(name, route, holders) ?? [])
    .map((route) => ruleOf(service, route, tlsOf(route)))
  if (first === undefined) return undefined
  const isTested = update !== undefined && !update.promoted
  return {
    service: name,
    revision,
    ...first,
    ...(isTested && { tested: target }),
    ...(others.length > 0 && { others }),
  }
}

function ruleOf(service: Service, route: RouteDocument, tls: RouteTls | undefined): RouteRule {
  const { kind, listen, address, hosts, path, sticky, header, cert_resolver, protocol } = route
  return {
    kind,
    ...(listen !== undefined && { listen }),
    ...(address !== undefined && { addresses: [...new Set(address)] }),
    hosts: [...hosts],
    path,
    sticky,
    header: { ...header },
    ...defined({ tls, cert_resolver }),
    ...(protocol === 'h2c' && { protocol }),
    targets: targetsOf(service, route),
  }
}

function targetsOf(service: Service, route: RouteDocument): RouteTarget[] {
  const { document, versions } = service
  const members = service.members.filter(({ restoring }) => restoring === undefined)
  const ready = members.filter((task) => isReady(service, task))
  // If nothing else is left, try unreachable ones: perhaps only the master cannot reach them.
  const serving = ready.length > 0 ? ready : members.filter(({ state }) => state === 'unreachable')
  const portOf = ({ version, ports }: TaskRecord): number | undefined => {
    const { template = document } = versions.find(({ number }) => number === version) ?? {}
    const named = ports[portOfRoute(route, template.ports) ?? '']
    // An old instance may lack the port. With a single route, assume that it was renamed.
    return named ?? (routesOf(document).length > 1 ? undefined : Object.values(ports)[0])
  }
  const reached = serving.filter((task) => portOf(task) !== undefined)
  const weights = weightsOf(reached, sharesOf(service) ?? {})
  return reached.map((task) => {
    const { task_id, index, version, host, address = host } = task
    const port = portOf(task) ?? 0
    return { task_id, index, version, address, port, weight: weights.get(version) ?? 0 }
  })
}

/** Percentages by version, set by an operator or for canaries. */
export function sharesOf({ shares, update, document, target }: Service): Service['shares'] {
  const { traffic } = document.update
  const isTested = update?.promoted === false && traffic !== undefined
  return shares ?? (isTested ? { [target]: traffic } : undefined)
}

/**
 * The percentage of each instance, by version. Versions without a share split the rest evenly among
 * their instances, and so does the share of a version that has none.
 */
export function weightsOf(
  serving: ReadonlyArray<Pick<TaskRecord, 'version'>>,
  shares: Readonly<Record<string, number>>,
): Map<number, number> {
  const counts = new Map<number, number>()
  for (const { version } of serving) counts.set(version, (counts.get(version) ?? 0) + 1)
  const given = [...counts.keys()].filter((version) => shares[version] !== undefined)
  const others = [...counts.keys()].filter((version) => shares[version] === undefined)
  const sum = given.reduce((total, version) => total + (shares[version] ?? 0), 0)
  const rest = others.reduce((total, version) => total + (counts.get(version) ?? 0), 0)
  const left = Math.max(0, 100 - sum)
  // Scaled to 100 if they are more, or if there is no other version. If all are 0, everyone gets the
  // same.
  const scale = rest === 0 || sum > 100 ? 100 / sum : 1
  return new Map(
    [...counts].map(([version, count]) => {
      const share = shares[version]
      if (sum === 0 && rest === 0) return [version, rounded(100 / serving.length)]
      return [version, rounded(share === undefined ? left / rest : (share * scale) / count)]
    }),
  )
}

function rounded(percent: number): number {
  return Math.round(percent * 1000) / 1000
}
