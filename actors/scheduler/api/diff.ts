/** Finds out what a document changes. */
import type { WorkChange } from '../../../protocol/work.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { applyJob, JobWorkload, jobOf, nextDueTimes, scheduleOf } from '../jobs/workload.ts'
import type { Service } from '../services/reconciler.ts'
import { holdersOf, recordClaims, shadowedClaims } from '../services/route-claims.ts'
import { reassignRoutes, servicesOf } from '../services/routing.ts'
import { adoptRetainedVolumes, forgetRetainedVolumes } from '../services/storage-calls.ts'
import {
  applyDocument,
  isServed,
  ServiceWorkload,
  servicePrefix,
  versionOf,
} from '../services/workload.ts'
import { addWorkload, type SchedulerState, saveWorkload } from '../state.ts'
import type { Workload } from '../workload.ts'

type Owned = Pick<Service, 'owner'>

export interface Change {
  readonly summary: WorkChange
  readonly workload: Workload
  readonly document: Workload['document']
  readonly apply: () => void
}

/** @param owner of the services and jobs that do not exist yet */
export function changesOf(
  state: SchedulerState,
  { service, job }: WorkloadDocuments,
  owner?: string,
): Change[] {
  const owned = owner === undefined ? {} : { owner }
  return [...serviceChanges(state, service, owned), ...jobChanges(state, job, owned)]
}

/** Services that would wait for each other for ever, as `a, b, a`. */
export function findDependencyCycle(
  state: SchedulerState,
  { service }: WorkloadDocuments,
): string | undefined {
  const after = (name: string): readonly string[] => {
    const present = state.workloads.get(servicePrefix + name) as ServiceWorkload | undefined
    return (service[name] ?? present?.document.document)?.after ?? []
  }
  const done = new Set<string>()
  const walk = (name: string, path: readonly string[]): string | undefined => {
    const from = path.indexOf(name)
    if (from >= 0) return [...path.slice(from), name].join(', ')
    if (done.has(name)) return undefined
    done.add(name)
    for (const other of after(name)) {
      const cycle = walk(other, [...path, name])
      if (cycle !== undefined) return cycle
    }
    return undefined
  }
  for (const name of Object.keys(service)) {
    const cycle = walk(name, [])
    if (cycle !== undefined) return cycle
  }
  return undefined
}

function serviceChanges(
  state: SchedulerState,
  services: WorkloadDocuments['service'],
  owned: Owned,
): Change[] {
  const nowMs = state.cx.now()
  const all = servicesOf(state)
  const applied = Object.entries(services).map(([name, document]) =>
    applyDocument(name, document, all.get(name), nowMs),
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
    const present = state.workloads.get(servicePrefix + name) as ServiceWorkload | undefined
    const workload = present ?? new ServiceWorkload(Object.assign(service, owned), isServed(state))
    const missing = document.after.filter(
      (other) => !Object.hasOwn(services, other) && !state.workloads.has(servicePrefix + other),
    )
    const warnings = missing.map((other) => `waits for the service ${other}, which does not exist`)
    for (const { at, by } of shadowedClaims(name, document.route, holders))
      warnings.push(
        `gets no traffic at ${at}: it is shadowed by the service ${by}, which had that route first`,
      )
    if (present !== undefined) warnings.push(...storageWarnings(present.document, document))
    return {
      summary: { kind: 'service', name, change, fields: [...fields], ...warned(warnings) },
      workload,
      document: service,
      apply() {
        if (change === 'none') return
        workload.document = service
        if (present === undefined) adoptRetainedVolumes(state, workload)
        addWorkload(state, workload)
        if (present === undefined ? document.route : fields.includes('route')) reassignRoutes(state)
        saveWorkload(state, workload, () => forgetRetainedVolumes(state, name))
      },
    }
  })
}

/** Changes after which the instances cannot use their data. */
function storageWarnings(present: Service, { storage = {}, user }: ServiceDocument): string[] {
  const before = versionOf(present)?.template
  if (!Object.values(present.homes ?? {}).some(({ used }) => used)) return []
  const folders = Object.keys(before?.storage ?? {})
  const warnings = folders
    .filter((folder) => !Object.hasOwn(storage, folder))
    .map(
      (folder) =>
        `no longer gets its storage '${folder}'; the data stays on the agents under that name`,
    )
  if (
    user !== before?.user &&
    user !== 'root' &&
    folders.some((folder) => Object.hasOwn(storage, folder))
  )
    warnings.push('changes its user, but the files in its storage keep their owner')
  return warnings
}

function warned(warnings: string[]): Pick<WorkChange, 'warnings'> {
  return warnings.length > 0 ? { warnings } : {}
}

/** Enough due times to spot most mistakes in a schedule. */
const NEXT_SHOWN = 5

function jobChanges(state: SchedulerState, jobs: WorkloadDocuments['job'], owned: Owned): Change[] {
  return Object.entries(jobs).map(([name, document]) => {
    const present = jobOf(state, name)
    const others = (other: string) => jobOf(state, other)?.document
    const nowMs = state.cx.now()
    const { job, change, fields } = applyJob(name, document, present?.document, others, nowMs)
    const workload = present ?? new JobWorkload(Object.assign(job, owned), state)
    const next = nextDueTimes(scheduleOf(document, job.anchor_ms), nowMs, NEXT_SHOWN)
    const warnings = document.after
      .filter((other) => !Object.hasOwn(jobs, other.job) && others(other.job) === undefined)
      .map((other) => `runs after the job ${other.job}, which does not exist`)
    if (document.schedule !== undefined && next.length === 0)
      warnings.push('never runs by itself: all times of its schedule are over')
    const fixed = { kind: 'job' as const, name, change, fields: [...fields] }
    return {
      summary: { ...fixed, ...(next.length > 0 && { next }), ...warned(warnings) },
      workload,
      document: job,
      apply() {
        if (change === 'none') return
        workload.document = job
        addWorkload(state, workload)
        saveWorkload(state, workload)
      },
    }
  })
}
