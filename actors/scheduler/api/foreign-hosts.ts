/** A route with a longer path or a more exact host name would take requests away from another team. */
import type { WorkCall } from '../../../protocol/work.ts'
import { type Routed, routesOf } from '../../../src/workloads/traffic.ts'
import { servicesOf } from '../services/routing.ts'
import type { Service } from '../services/service.ts'
import { revertTarget } from '../services/versions.ts'
import type { SchedulerState } from '../state.ts'
import { documentsOf } from './names.ts'

/** The first host name that the call adds to a route, and that a service of others already has. */
export function foreignHostIn(
  state: SchedulerState,
  call: WorkCall,
  isOwn: (name: string) => boolean,
): string | undefined {
  if (call.type !== 'APPLY_WORK' && call.type !== 'REVERT_SERVICE') return undefined
  const services = servicesOf(state)
  const theirs = [...services.values()]
    .filter(({ name }) => !isOwn(name))
    .flatMap(({ document }) => hostsOf(document))
  const wanted =
    call.type === 'APPLY_WORK' ? documentsOf(call).service : reverted(services, call.revert_service)
  return Object.entries<Routed | undefined>(wanted)
    .flatMap(([name, document]) => {
      const before = hostsOf(services.get(name)?.document)
      return hostsOf(document).filter((host) => !before.includes(host))
    })
    .find((host) => theirs.some((pattern) => covers(pattern, host)))
}

function reverted(
  services: ReadonlyMap<string, Service>,
  { name, version }: { readonly name: string; readonly version?: number },
) {
  const service = services.get(name)
  return { [name]: service && revertTarget(service, version)?.settings }
}

function covers(pattern: string, host: string): boolean {
  return pattern === host || (pattern.startsWith('*.') && host.endsWith(pattern.slice(1)))
}

/** A route with only a path is for all hosts. */
function hostsOf(document: Routed | undefined): string[] {
  return routesOf(document).flatMap(({ hosts, path }) =>
    hosts.length === 0 && path !== '/' ? ['*'] : hosts.map((host) => host.toLowerCase()),
  )
}
