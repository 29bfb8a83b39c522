/** The ports that proxies share or could not open. Proxies repeat them with each request for the routes. */
import { type UnservedPort, unservedText } from '../../../../protocol/network/routes.ts'
import { routesOf } from '../../../../src/workloads/traffic.ts'
import type { Service } from '../service.ts'
import type { ProxyReport, ServicesState } from '../state.ts'

/** A proxy that has missed three requests is gone. */
const FORGET_MS = 35_000
const PROXIES_MAX = 1000
/** A user's own proxy may get its routes from a script that runs every few minutes. */
const SLOW_READER_MS = 600_000

/** Notes a request for the routes. A reader that does not give its purpose may be a user's own proxy. */
export function hearReader(state: ServicesState, isForProxy: boolean | undefined): void {
  if (isForProxy === false) return
  // Where Meseta's proxy has run, one look at the routes must not hide its outage for long.
  const mayBeSlow = isForProxy === undefined && state.proxyReports.size === 0
  state.proxies.heardMs = state.cx.monotonic() + (mayBeSlow ? SLOW_READER_MS : 0)
}

export function hearProxy(
  state: ServicesState,
  node: string,
  ports: readonly UnservedPort[],
  shared: readonly number[] = [],
): void {
  const heardMs = state.cx.monotonic()
  const all = state.proxyReports
  for (const [other, report] of all)
    if (other === node || heardMs - report.heardMs > FORGET_MS) all.delete(other)
  if (all.size < PROXIES_MAX) all.set(node, { ports, shared, heardMs })
}

/** The ports on which proxies route by host name. */
export function sharedPorts(state: ServicesState): number[] {
  return [...state.proxyReports.values()].flatMap(({ shared }) => shared)
}

function recentReports({ cx, proxyReports }: ServicesState): ProxyReport[] {
  return [...proxyReports.values()].filter(({ heardMs }) => cx.monotonic() - heardMs <= FORGET_MS)
}

/** How many proxies have reported lately. */
export function proxyCount(state: ServicesState): number {
  return recentReports(state).length
}

/** The field `without_proxy` of GET_SERVICES. */
export function withoutProxy(state: ServicesState, services: readonly Service[]) {
  if (state.cx.monotonic() - state.proxies.heardMs <= FORGET_MS) return {}
  const routed = services.filter(
    ({ document, count }) => routesOf(document).length > 0 && (count > 0 || document.scale),
  )
  return routed.length === 0 ? {} : { without_proxy: routed.slice(0, 100).map(({ name }) => name) }
}

export function unservedPorts(state: ServicesState, { name, document }: Service): UnservedPort[] {
  // A report may be older than the route.
  const isWanted = ({ service, port }: UnservedPort) =>
    service === name && routesOf(document).some(({ listen = port }) => listen === port)
  return recentReports(state).flatMap(({ ports }) => ports.filter(isWanted))
}

export function explainUnserved(state: ServicesState, service: Service): string | undefined {
  const [first, ...others] = unservedPorts(state, service)
  if (first === undefined) return undefined
  const more = others.length === 0 ? '' : ` (and ${others.length} more: see meseta service routes)`
  return unservedText(first) + more
}
