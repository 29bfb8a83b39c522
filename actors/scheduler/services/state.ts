/** The part that runs services. Each has its own record (service.ts). This is what they share. */

import type { Route, UnservedPort } from '../../../protocol/network/routes.ts'
import type { NodeProblems } from '../../../protocol/work/problems.ts'
import type { RouteHolders } from '../../../src/workloads/route-claims.ts'
import type { Core } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { DataState } from '../data/state.ts'
import { UnusedVolumes } from '../data/volumes/unused.ts'
import type { Names } from '../names/table.ts'
import type { PlacementState } from '../placement/state.ts'
import type { SecretsState } from '../secrets/store.ts'
import { EntityTotals } from './entity-metrics.ts'
import { SilentAgents } from './silent-agents.ts'

export interface ServicesState extends Core {
  readonly data: DataState
  readonly names: Names
  readonly secrets: SecretsState
  readonly placement: PlacementState
  /** As last published, by service. */
  readonly routes: Map<string, Route>
  /** The service that holds each port, and each host name and path. Undefined: not computed yet. */
  routeHolders: RouteHolders | undefined
  /** By node. Nothing is stored, because a new leader soon hears the proxies again. */
  readonly proxyReports: Map<string, ProxyReport>
  /** When any kind of proxy last asked for the routes, or else when this leader began (monotonic). */
  readonly proxies: { heardMs: number }
  readonly silentAgents: SilentAgents
  readonly unusedVolumes: UnusedVolumes
  /** The last report of each instance that has a replicated state. */
  readonly nodeProblems: WeakMap<TaskRecord, NodeProblems>
  readonly entityTotals: EntityTotals
  /** How many images agents are looking up, by the top of the role. */
  readonly lookups: Map<string, number>
}

export interface ProxyReport {
  readonly ports: readonly UnservedPort[]
  readonly shared: readonly number[]
  readonly heardMs: number
}

export function createServices(
  core: Core,
  given: Pick<ServicesState, 'data' | 'names' | 'secrets' | 'placement'>,
): ServicesState {
  const traffic = { routes: new Map(), routeHolders: undefined, proxyReports: new Map() }
  return {
    ...core,
    ...given,
    ...traffic,
    proxies: { heardMs: core.cx.monotonic() },
    nodeProblems: new WeakMap(),
    entityTotals: new EntityTotals(core.cx.now()),
    lookups: new Map(),
    silentAgents: new SilentAgents(core),
    unusedVolumes: new UnusedVolumes(given.data),
  }
}
