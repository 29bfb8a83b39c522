/**
 * Distributes the traffic of a service among its instances (protocol/routes.ts). Pure.
 *
 * An instance gets traffic from the moment it is ready until it is to end.
 */
import type { Route, RouteTarget } from '../../../protocol/routes.ts'
import type { TaskRecord } from '../task-records.ts'
import { heldRoute, type RouteHolders } from './route-claims.ts'
import { isReady, type Service } from './service.ts'

/** Undefined: the service has no route, or others hold all of it. */
export function routeOf(
  service: Service,
  revision: number,
  holders: RouteHolders,
): Route | undefined {
  const { name, update, target } = service
  const route = heldRoute(service, holders)
  if (route === undefined) return undefined
  const { kind, listen, hosts, path, sticky, header } = route
  const isTested = update !== undefined && !update.promoted
  return {
    service: name,
    revision,
    kind,
    ...(listen !== undefined && { listen }),
    hosts: [...hosts],
    path,
    sticky,
    header: { ...header },
    ...(isTested && { tested: target }),
    targets: targetsOf(service),
  }
}

function targetsOf(service: Service): RouteTarget[] {
  const { members, document } = service
  const ready = members.filter((task) => isReady(service, task))
  // If nothing else is left, try unreachable ones: perhaps only the master cannot reach them.
  const serving = ready.length > 0 ? ready : members.filter(({ state }) => state === 'unreachable')
  const weights = weightsOf(serving, sharesOf(service))
  return serving.map((task) => {
    const { task_id, index, version, host, ports, address = host } = task
    const port = ports[document.route?.port ?? ''] ?? Object.values(ports)[0] ?? 0
    return { task_id, index, version, address, port, weight: weights.get(version) ?? 0 }
  })
}

/** Percentages by version, set by an operator or for canaries. */
function sharesOf({ shares, update, document, target }: Service): Readonly<Record<string, number>> {
  if (shares !== undefined) return shares
  const { traffic } = document.update
  return update === undefined || update.promoted || traffic === undefined
    ? {}
    : { [target]: traffic }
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
