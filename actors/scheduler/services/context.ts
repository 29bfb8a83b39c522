/** Connects a service with the rest of the scheduler. */

import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { heldIndexes } from '../data/transfer.ts'
import { watchData } from '../data/watch.ts'
import type { SchedulerState } from '../state.ts'
import { awaitedBy } from './conditions.ts'
import { findDependencyCycle } from './dependencies.ts'
import { followHosts } from './global-hosts.ts'
import { followDemand, retirePreempted } from './scaling/demand.ts'
import type { Service } from './service.ts'
import { recordClaims } from './traffic/route-claims.ts'
import { reassignRoutes, servicesOf } from './traffic/routing.ts'
import { renumberInstances } from './updates/versions.ts'
import { type ServiceContext, ServiceWorkload, servicePrefix } from './workload.ts'

export function serviceContext(state: SchedulerState): ServiceContext {
  const find = (name: string) => {
    const workload = state.workloads.get(servicePrefix + name)
    return workload instanceof ServiceWorkload ? workload.document : undefined
  }
  return {
    awaitedBy: (service) => awaitedBy(service, find, state.cx.now()),
    fitsNowhere: (name) => state.feasibility.reasons.has(name),
    subscribedMs: () => state.subscribedMs,
    followHosts: ({ document, record }) => followHosts(state, document, record),
    followDemand: (workload) => followDemand(state, workload),
    retirePreempted: (workload) => retirePreempted(state, workload),
    heldIndexes: (name) => heldIndexes(state.transfers, name),
    watchData: () => watchData(state),
    save: ({ record, document }) => state.records.put(record, document),
    onRestored: (service, before) => onRestored(state, service, before),
  }
}

/** Other services may have changed since the restored version was in effect. */
export function onRestored(state: SchedulerState, service: Service, before: ServiceDocument): void {
  const { name, document } = service
  renumberInstances(service)
  // An automatic revert cannot be refused, so it keeps what it would otherwise wait for in vain.
  if (findDependencyCycle(state, { service: { [name]: document } }) !== undefined)
    service.document = { ...document, after: before.after }
  const present = servicesOf(state).set(name, { ...service, document: before })
  recordClaims([service], present, state.cx.now())
  reassignRoutes(state)
}
