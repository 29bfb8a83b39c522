/** Finds out what documents change in services. */

import type { Finding, Reason } from '../../../../protocol/work/index.ts'
import { dependencyName } from '../../../../src/workloads/lifecycle.ts'
import {
  holdersOf,
  type RouteHolders,
  recordClaims,
  shadowedClaims,
} from '../../../../src/workloads/route-claims.ts'
import { serviceToRunIn } from '../../../../src/workloads/scale.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../../src/workloads/spec.ts'
import { ownStorage } from '../../../../src/workloads/storage.ts'
import { routesOf } from '../../../../src/workloads/traffic.ts'
import { pathsOf, storageOf } from '../../../../src/workloads/uses.ts'
import { because, maybe, refusalAbout } from '../../core/reasons.ts'
import { addWorkload, saveWorkload } from '../../core/state.ts'
import type { Change } from '../../core/workload.ts'
import { adoptRetainedVolumes, forgetRetainedVolumes } from '../../data/retained.ts'
import type { DataState } from '../../data/state.ts'
import { serviceContext } from '../context.ts'
import { conditionRefusals } from '../dependencies.ts'
import { type Service, versionOf } from '../service.ts'
import type { ServicesState } from '../state.ts'
import { problemOfCount } from '../state-replicas.ts'
import { reassignRoutes } from '../traffic/routing.ts'
import { ServiceWorkload, serviceOf, servicesOf } from '../workload.ts'
import { initDeployments, trackDeployments } from './deployments.ts'
import { applyDocument } from './updates.ts'
import { renumberInstances } from './versions.ts'

export function serviceRefusals(
  state: ServicesState,
  services: WorkloadDocuments['service'],
): Finding[] {
  const all = servicesOf(state)
  const ofCounts = Object.entries(services).flatMap(([name, document]) => {
    const { count = 1, state_holders } = all.get(name) ?? {}
    const problem = problemOfCount(document, document.count ?? count, state_holders)
    return refusalAbout({ kind: 'service', name }, maybe('INVALID_FIELD', problem), 'count')
  })
  return [...ofCounts, ...conditionRefusals(all, services)]
}

export function serviceChanges(
  state: ServicesState,
  services: WorkloadDocuments['service'],
  owned: Pick<Service, 'owner'>,
  author: string | undefined,
  isMember: boolean,
): Change[] {
  const nowMs = state.cx.now()
  const all = servicesOf(state)
  const applied = Object.entries(services).map(([name, document]) =>
    applyDocument(name, document, all.get(name), nowMs, author),
  )
  recordClaims(
    applied.map(({ service }) => service),
    all,
    nowMs,
  )
  for (const { service } of applied) all.set(service.name, service)
  const holders = holdersOf(all.values())
  return applied.map(({ service, change, fields }) => {
    const { name, document } = service
    const present = serviceOf(state, name)
    if (present === undefined) initDeployments(service)
    const workload =
      present ?? new ServiceWorkload(Object.assign(service, owned), serviceContext(state))
    return {
      summary: { kind: 'service', name, change, fields: [...fields] },
      warnings: [
        ...serviceWarnings(service, all, holders),
        ...(present ? ownerWarnings(state.data, present.document, document) : []),
      ],
      workload,
      document: service,
      apply() {
        const scaledBy = document.scale?.demand === undefined ? undefined : owned.owner
        const rights = { scaled_by: scaledBy, scaled_by_member: isMember }
        if (change === 'none') {
          const { scaled_by, scaled_by_member = false } = workload.document
          if (scaledBy === undefined || (scaledBy === scaled_by && isMember === scaled_by_member))
            return
          // The login that applied it before may have lost its rights.
          Object.assign(workload.document, rights)
          saveWorkload(state, workload)
          return
        }
        workload.document = service
        if (scaledBy !== undefined) Object.assign(service, rights)
        renumberInstances(service)
        trackDeployments(service, nowMs)
        if (present === undefined) adoptRetainedVolumes(state.data, workload)
        addWorkload(state, workload)
        const isRerouted =
          present === undefined
            ? routesOf(document).length > 0
            : fields.includes('route') || fields.includes('routes')
        if (isRerouted) reassignRoutes(state)
        saveWorkload(state, workload, () => forgetRetainedVolumes(state.data, name))
      },
    }
  })
}

/** @param all the services as they will be */
function serviceWarnings(
  { name, document }: Service,
  all: ReadonlyMap<string, Service>,
  holders: RouteHolders,
): Reason[] {
  const warnings: Reason[] = []
  const needs = (service: string, how: string) => {
    const message = `${how} the service ${service}, which does not exist`
    if (!all.has(service)) warnings.push(because('DEPENDENCY_MISSING', message, { service }))
  }
  for (const entry of document.after) needs(dependencyName(entry), 'waits for')
  const runsIn = serviceToRunIn(name, document.scale)
  needs(runsIn, 'runs its demand in')
  const ownDemand = 'runs its demand in its own instances, so it cannot return from 0'
  if (runsIn === name && document.scale?.min === 0)
    warnings.push(because('NEVER_STARTS', ownDemand))
  for (const { at, by } of shadowedClaims(name, document, holders)) {
    const message = `gets no traffic at ${at}: it is shadowed by the service ${by}, which had that route first`
    warnings.push(because('ROUTE_SHADOWED', message, { service: by }))
  }
  return warnings
}

function ownerWarnings(
  { colocations }: DataState,
  present: Service,
  document: ServiceDocument,
): Reason[] {
  const before = versionOf(present)?.template
  if (document.user === before?.user || document.user === 'root') return []
  const hasOwnData = Object.values(present.homes ?? {}).some(({ used }) => used)
  const own = ownStorage(document) ?? {}
  const keepsData =
    (hasOwnData &&
      Object.keys(ownStorage(before ?? {}) ?? {}).some((each) => Object.hasOwn(own, each))) ||
    storageOf(present.name, before ?? {}).some(
      ([name]) =>
        colocations.bindingOf(name)?.used && new Map(storageOf(present.name, document)).has(name),
    )
  const [path] = pathsOf(document).filter((each) => before && pathsOf(before).includes(each))
  if (!keepsData && path === undefined) return []
  const handOver = keepsData
    ? `"meseta service chown ${present.name} ${document.user ?? 'USER'}"`
    : 'chown on its host'
  const back = before?.user === undefined ? '' : `, or set user to ${before.user}`
  const remedy = `, so it may fail to write. Hand them over with ${handOver}${back}`
  return [
    because(
      'STORAGE_KEPT',
      `changes its user, but the files in ${keepsData ? 'its storage' : path} keep their owner${remedy}`,
    ),
  ]
}
