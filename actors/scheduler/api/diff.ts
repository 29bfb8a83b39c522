/** Finds out what a document changes. */
import type { WorkChange } from '../../../protocol/work.ts'
import type { Work as Documents } from '../../../src/workloads/spec.ts'
import { applyJob, JobWork, jobOf, nextOf, scheduleOf } from '../jobs/workload.ts'
import type { Service } from '../services/reconciler.ts'
import { homesReturned, returnHomes } from '../services/storage-calls.ts'
import { applyDocument, isServed, ServiceWork, servicePrefix } from '../services/workload.ts'
import { changed, type Desk, enter, type Work } from '../state.ts'

type Owned = Pick<Service, 'owner'>

export interface Change {
  readonly told: WorkChange
  readonly work: Work
  readonly document: Work['document']
  readonly make: () => void
}

/** @param owner of the services and jobs that do not exist yet */
export function changesOf(desk: Desk, { service, job }: Documents, owner?: string): Change[] {
  const owned = owner === undefined ? {} : { owner }
  return [...serviceChanges(desk, service, owned), ...jobChanges(desk, job, owned)]
}

/** Services that would wait for each other for ever, as `a, b, a`. */
export function circleIn(desk: Desk, { service }: Documents): string | undefined {
  const after = (name: string): readonly string[] => {
    const present = desk.work.get(servicePrefix + name) as ServiceWork | undefined
    return (service[name] ?? present?.document.document)?.after ?? []
  }
  const done = new Set<string>()
  const walk = (name: string, way: readonly string[]): string | undefined => {
    const from = way.indexOf(name)
    if (from >= 0) return [...way.slice(from), name].join(', ')
    if (done.has(name)) return undefined
    done.add(name)
    for (const other of after(name)) {
      const circle = walk(other, [...way, name])
      if (circle !== undefined) return circle
    }
    return undefined
  }
  for (const name of Object.keys(service)) {
    const circle = walk(name, [])
    if (circle !== undefined) return circle
  }
  return undefined
}

function serviceChanges(desk: Desk, services: Documents['service'], owned: Owned): Change[] {
  return Object.entries(services).map(([name, document]) => {
    const present = desk.work.get(servicePrefix + name) as ServiceWork | undefined
    const { service, change, fields } = applyDocument(
      name,
      document,
      present?.document,
      desk.cx.now(),
    )
    const work = present ?? new ServiceWork(Object.assign(service, owned), isServed(desk))
    const missing = document.after.filter(
      (other) => !Object.hasOwn(services, other) && !desk.work.has(servicePrefix + other),
    )
    const warnings = missing.map((other) => `waits for the service ${other}, which does not exist`)
    return {
      told: { kind: 'service', name, change, fields: [...fields], ...warned(warnings) },
      work,
      document: service,
      make() {
        if (change === 'none') return
        work.document = service
        if (present === undefined) returnHomes(desk, work)
        enter(desk, work)
        changed(desk, work, () => homesReturned(desk, name))
      },
    }
  })
}

function warned(warnings: string[]): Pick<WorkChange, 'warnings'> {
  return warnings.length > 0 ? { warnings } : {}
}

/** Enough due times to spot most mistakes in a schedule. */
const NEXT_SHOWN = 5

function jobChanges(desk: Desk, jobs: Documents['job'], owned: Owned): Change[] {
  return Object.entries(jobs).map(([name, document]) => {
    const present = jobOf(desk, name)
    const others = (other: string) => jobOf(desk, other)?.document
    const nowMs = desk.cx.now()
    const { job, change, fields } = applyJob(name, document, present?.document, others, nowMs)
    const work = present ?? new JobWork(Object.assign(job, owned), desk)
    const next = nextOf(scheduleOf(document, job.anchor_ms), nowMs, NEXT_SHOWN)
    const warnings = document.after
      .filter((other) => !Object.hasOwn(jobs, other.job) && others(other.job) === undefined)
      .map((other) => `runs after the job ${other.job}, which does not exist`)
    if (document.schedule !== undefined && next.length === 0)
      warnings.push('never runs by itself: all times of its schedule are over')
    const fixed = { kind: 'job' as const, name, change, fields: [...fields] }
    return {
      told: { ...fixed, ...(next.length > 0 && { next }), ...warned(warnings) },
      work,
      document: job,
      make() {
        if (change === 'none') return
        work.document = job
        enter(desk, work)
        changed(desk, work)
      },
    }
  })
}
