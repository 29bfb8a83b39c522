/**
 * Brings the stored services and jobs of every release into today's form, when a leader loads them.
 * The next write of a record stores that form.
 */
import type { FailureCause } from '../../../protocol/work/index.ts'
import type { JobDocument } from '../../../src/workloads/spec.ts'
import type { StoredRecord } from '../core/store.ts'
import type { Element } from '../jobs/elements.ts'
import type { Job } from '../jobs/job.ts'
import { jobFrom, type StoredJob, type StoredRun } from '../jobs/records.ts'
import type { Service } from '../services/service.ts'
import { initDeployments } from '../services/updates/deployments.ts'
import { amendVersion } from '../services/updates/versions.ts'
import { keepDefaultsOfJob, keepDefaultsOfService } from './defaults.ts'
import type { Defaults } from './former-default.ts'

type Lacking<T, Keys extends keyof T> = Omit<T, Keys> & Partial<Pick<T, Keys>>

/** Release 0.2.0 stored none of the optional fields. */
interface EarlierJob extends Lacking<Omit<StoredJob, 'runs'>, 'links' | 'ready'> {
  readonly runs: readonly EarlierRun[]
}

interface EarlierRun
  extends Lacking<Omit<StoredRun, 'tasks'>, 'by_hand' | 'retried' | 'paged' | 'size'> {
  readonly tasks: ReadonlyArray<Lacking<Element, 'state' | 'failures'>>
  /** Up to release 0.9.0: the indices of the finished elements. */
  readonly done?: readonly number[]
  /** Up to release 0.9.0: no task of the run starts before this time. */
  readonly retry_ms?: number
}

/** Changes the service in place, and returns it. */
export function migrateService(service: Service, defaults: Defaults): Service {
  recoverOutcomes(service)
  keepDefaultsOfService(service, defaults)
  if (service.deployments === undefined) initDeployments(service)
  const { failures, failed_tasks } = service
  for (const [index, failure] of Object.entries(failures)) {
    const { missing_volume } = causeInText(failure.reason)
    if (missing_volume !== undefined) failures[index] = { missing_volume, ...failure }
  }
  if (failed_tasks !== undefined)
    service.failed_tasks = failed_tasks.map((each) => ({ ...causeInText(each.reason), ...each }))
  return service
}

export function migrateJob(record: StoredRecord, defaults: Defaults): Job {
  const head = record.document as EarlierJob
  const runs = head.runs.map((run) => migrateRun(run, head.document))
  const job = jobFrom({ ...record, document: { links: {}, ready: [], ...head, runs } })
  // Most elements are in pages, which only the loaded job has.
  for (const { elements } of job.runs) {
    for (const element of elements.values()) {
      const cause = causeInText(element.reason)
      if (Object.keys(cause).some((key) => !(key in element)))
        elements.set({ ...cause, ...element })
    }
  }
  keepDefaultsOfJob(job, defaults)
  return job
}

/** Release 0.2.0 recorded only the last version that worked, and the end of the last update. */
function recoverOutcomes(service: Service): void {
  const { stable, outcome: last } = service
  for (const { number, created_ms, outcome } of service.versions) {
    if (outcome !== undefined) continue
    const ended = last?.version === number ? last : undefined
    const ended_ms = ended?.ended_ms ?? created_ms
    if (number === stable) amendVersion(service, number, { outcome: { state: 'worked', ended_ms } })
    else if (ended !== undefined && ended.reason !== 'done')
      amendVersion(service, number, {
        outcome: { state: 'failed', ended_ms, reason: ended.reason },
      })
  }
}

/** @param document the job's. Release 0.2.0 gave a run no document of its own */
function migrateRun(run: EarlierRun, document: JobDocument): StoredRun {
  const { done: _, retry_ms: __, ...fields } = run
  return {
    ...(run.retried === undefined && earlierFields(run, document)),
    by_hand: run.cause === 'by hand',
    retried: 0,
    paged: false,
    ...fields,
    size: run.size ?? countOf(run, document),
    tasks: elementsOf(run, document),
  }
}

/** What a run of release 0.2.0 has under other names. */
function earlierFields(run: EarlierRun, { together }: JobDocument): Partial<StoredRun> {
  return {
    ...(run.state === 'running' && { turn_ms: run.begun_ms ?? run.due_ms }),
    ...(together && { resume_ms: run.retry_ms ?? 0 }),
  }
}

/** A run of release 0.2.0 may have had more elements than its job has now. */
function countOf(run: EarlierRun, { count }: JobDocument): number {
  const all = [...run.tasks, ...run.members]
  const had = all.reduce((most, { index }) => Math.max(most, index + 1), 0)
  return run.state === 'finished' ? had : Math.max(count, had)
}

/** Release 0.2.0 counted failures and paused for the whole run. Only its reason named the failed task. */
function elementsOf(run: EarlierRun, { count, together }: JobDocument): Element[] {
  const finished = new Set(run.done)
  const { reason, retry_ms = 0 } = run
  return run.tasks.map((task): Element => {
    if (task.state !== undefined) return task as Element
    const isDone = finished.has(task.index)
    const failures = count === 1 ? run.failures : isDone ? 0 : Math.min(run.failures, 1)
    if (isDone) return { ...task, state: 'finished', failures }
    const isCause = count === 1 || reason?.startsWith(`task ${task.index}:`)
    if (run.state === 'failed' && isCause) return { ...task, state: 'failed', failures }
    const isPaused = !together && run.retried === undefined
    return { ...task, state: 'waiting', failures, ...(isPaused && { retry_ms }) }
  })
}

/** Releases up to 0.4.0 stored the cause of a failure only as this text. */
function causeInText(reason = ''): FailureCause {
  const [, failed_part] = /^the (?:init task|sidecar) \S+\.([\w-]+) ended: /.exec(reason) ?? []
  const [, missing_volume] = /^the directory of the volume (\S+)/.exec(reason) ?? []
  return {
    ...(/^its health check failed|was unhealthy$/.test(reason) && { unhealthy: true }),
    ...(failed_part !== undefined && { failed_part }),
    ...(missing_volume !== undefined && { missing_volume }),
  }
}
