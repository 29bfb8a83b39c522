/** Connects a service with the rest of the scheduler. */

import { recordClaims } from '../../../src/workloads/route-claims.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { awaitedBy } from './conditions.ts'
import { findDependencyCycle } from './dependencies.ts'
import { followHosts } from './global-hosts.ts'
import { followDemand, retirePreempted } from './scaling/demand.ts'
import type { Service } from './service.ts'
import { awaitsSilentAgents } from './silent-update.ts'
import type { ServicesState } from './state.ts'
import { reassignRoutes } from './traffic/routing.ts'
import { renumberInstances } from './updates/versions.ts'
import { type ServiceContext, serviceOf, servicesOf } from './workload.ts'

export function serviceContext(state: ServicesState): ServiceContext {
  const find = (name: string) => serviceOf(state, name)?.document
  return {
    awaitedBy: (service) => awaitedBy(service, find, state.cx.now()),
    fitsNowhere: (name) => state.placement.feasibility.reasons.has(name),
    subscribedMs: () => state.master.subscribedMs,
    followHosts: ({ document, record }) => followHosts(state, document, record),
    awaitsSilentAgents: ({ document, record }) => awaitsSilentAgents(state, document, record),
    followDemand: (workload) => followDemand(state, workload),
    retirePreempted: (workload) => retirePreempted(state, workload),
    find,
    save: ({ record, document }) => state.records.put(record, document),
    onRestored: (service, before) => onRestored(state, service, before),
  }
}

/** Other services may have changed since the restored version was in effect. */
export function onRestored(state: ServicesState, service: Service, before: ServiceDocument): void {
  const { name, document } = service
  renumberInstances(service)
  // An automatic revert cannot be refused, so it keeps what it would otherwise wait for in vain.
  if (findDependencyCycle(state, { [name]: document }) !== undefined)
    service.document = { ...document, after: before.after }
  const present = servicesOf(state).set(name, { ...service, document: before })
  recordClaims([service], present, state.cx.now())
  reassignRoutes(state)
}
