/** Wraps a service (reconciler.ts) as a workload, applies documents to it, and begins its updates. */
import { isDeepStrictEqual } from 'node:util'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { type ServiceDocument, type Template, templateFields } from '../../../src/workloads/spec.ts'
import type { TaskGroup } from '../placement/groups.ts'
import { priorityOf } from '../placement/victims.ts'
import type { SchedulerState } from '../state.ts'
import { backoffMs, type TaskRecord } from '../task-records.ts'
import type { EvaluationContext, Plan, Workload } from '../workload.ts'
import {
  decide,
  hasStorage,
  isAvailable,
  isReady,
  type Service,
  settle,
  type Version,
} from './reconciler.ts'
import type { VolumeBinding } from './storage.ts'

const VERSIONS_MAX = 10
/** An instance that ran for this long did work, so its failures are counted from 1 again. */
const PROVEN_MS = 600_000

export const servicePrefix = 'service/'

export class ServiceWorkload implements Workload {
  readonly record: string
  document: Service
  /** Whether a service has an available instance; undefined if it does not exist. */
  readonly #isServed: (name: string) => boolean | undefined

  constructor(service: Service, isServed: (name: string) => boolean | undefined) {
    this.record = servicePrefix + service.name
    this.document = service
    this.#isServed = isServed
  }

  settle(nowMs: number): boolean {
    return settle(this.document, nowMs)
  }

  decide(context: EvaluationContext): Plan {
    const { pending, kills, nextEvaluationMs } = decide(this.document, context)
    const isBlocked = this.awaited().length > 0
    // Nothing tells it when the service that it waits for is available.
    const soonMs = isBlocked && pending.length > 0 ? context.nowMs + 1000 : nextEvaluationMs
    return {
      groups: [this.#group(isBlocked ? [] : pending)],
      kills,
      nextEvaluationMs: Math.min(nextEvaluationMs, soonMs),
    }
  }

  /** Services in `after` that are not available yet. */
  awaited(): string[] {
    return this.document.document.after.filter((name) => this.#isServed(name) !== true)
  }

  members(): Iterable<TaskRecord> {
    return this.document.members
  }

  ended(task: TaskRecord, status: TaskStatus, nowMs: number): void {
    const { members, failures, homes = {} } = this.document
    members.splice(members.indexOf(task), 1)
    const binding = homes[task.index]
    // Unless the task never arrived, it may have written data.
    if (binding !== undefined && !['TASK_DROPPED', 'TASK_ERROR'].includes(status.state))
      binding.used = true
    const reason = failureOf(task, status, this.templateOf(task))
    if (reason === undefined) return
    const before = failures[task.index]
    const isProven = nowMs - (task.running_ms ?? nowMs) >= PROVEN_MS
    const count = before?.version === task.version && !isProven ? before.count + 1 : 1
    const until_ms = nowMs + backoffMs(count)
    failures[task.index] = { version: task.version, count, until_ms, reason }
  }

  onBound({ index }: TaskRecord, binding: VolumeBinding): void {
    this.document.homes = { ...this.document.homes, [index]: binding }
  }

  drainMs(task: TaskRecord): number {
    const { route } = this.document.document
    return route !== undefined && isReady(this.document, task) ? route.drain * 1000 : 0
  }

  get rank(): number {
    return priorityOf(this.document.document)
  }

  templateOf({ version }: TaskRecord): Template {
    return this.document.versions.find(({ number }) => number === version)?.template as Template
  }

  #group(pending: TaskGroup['pending']): TaskGroup {
    const { name, members, versions, document } = this.document
    const version = (wanted: number) => versions.find(({ number }) => number === wanted) as Version
    return {
      record: this.record,
      name,
      owner: this.document.owner,
      pending,
      members,
      place: document.place,
      killGrace: document.kill_grace,
      // Without a replacement elsewhere, waiting is no use.
      ...(!hasStorage(this.document) && { drainDelay: document.update.deadline }),
      together: false,
      template: (number) => version(number).template,
      isFresh: (number) => version(number).fresh === true,
      variables: ({ index, version }) => ({
        MESETA_SERVICE: name,
        MESETA_INDEX: String(index),
        MESETA_VERSION: String(version),
      }),
    }
  }
}

/** Undefined if the end was requested, or not the fault of the service. */
function failureOf(
  { ending }: TaskRecord,
  { state, message, reason }: TaskStatus,
  template: Template,
): string | undefined {
  if (ending === true || reason === 'REASON_AGENT_DRAINING') return undefined
  if (state === 'TASK_FINISHED') return 'it ended by itself'
  if (reason === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED')
    return `its health check failed${checkText(template)}`
  return state === 'TASK_FAILED' || state === 'TASK_ERROR' ? (message ?? state) : undefined
}

/** Shown to users, because a typo in a health check looks like a broken program. */
export function checkText({ health }: Template): string {
  if (health?.http !== undefined) return ` (GET ${health.http})`
  return health?.tcp === undefined ? '' : ` (port ${health.tcp})`
}

export interface Applied {
  readonly service: Service
  readonly change: 'create' | 'replace' | 'change' | 'none'
  /** Names of those that differ. */
  readonly fields: readonly string[]
}

/** Returns a changed copy of the service. */
export function applyDocument(
  name: string,
  document: ServiceDocument,
  present: Service | undefined,
  nowMs: number,
): Applied {
  const template = Object.fromEntries(
    templateFields.flatMap((field) =>
      document[field] === undefined ? [] : [[field, document[field]]],
    ),
  ) as unknown as Template
  if (present === undefined) {
    const service: Service = {
      name,
      created_ms: nowMs,
      document,
      count: within(document.scale, document.count ?? 1),
      versions: [{ number: 1, created_ms: nowMs, template }],
      target: 1,
      failures: {},
      members: [],
    }
    return { service, change: 'create', fields: [] }
  }
  // A service that scales with its load keeps its current count.
  const wanted = document.scale === undefined ? document.count : undefined
  const count = within(document.scale, wanted ?? present.count)
  const before = documentOf(present)
  const after: ServiceDocument = { ...document, count }
  const fields = differences(before, after)
  const service: Service = { ...present, document, count }
  const same = present.versions.filter((version) => isDeepStrictEqual(version.template, template))
  if (same.some(({ number }) => number === present.target)) {
    return { service, change: fields.length > 0 ? 'change' : 'none', fields }
  }
  beginUpdate(service, same.at(-1)?.number ?? addVersion(service, template, nowMs), nowMs)
  return { service, change: 'replace', fields }
}

/** Replaces all instances by new ones with the same template. */
export function restart(service: Service, nowMs: number): void {
  const { template } = versionOf(service) as Version
  beginUpdate(service, addVersion(service, template, nowMs, template.image !== undefined), nowMs)
}

/** Returns its number. */
function addVersion(
  service: Service,
  template: Template,
  nowMs: number,
  // An agent may still have the image from before a restart.
  fresh = versionOf(service)?.fresh === true &&
    versionOf(service)?.template.image === template.image,
): number {
  const number = Math.max(...service.versions.map((version) => version.number)) + 1
  const version = { number, created_ms: nowMs, template, ...(fresh && { fresh }) }
  service.versions = [...service.versions, version]
  return number
}

/** The wanted version. */
export function versionOf({ versions, target }: Service): Version | undefined {
  return versions.find(({ number }) => number === target)
}

/** The version that a revert returns to; by default the last one that worked. */
export function revertTarget(service: Service, version: number | undefined): Version | undefined {
  const { update, versions, target } = service
  const wanted = version ?? update?.from
  if (wanted !== undefined) return versions.find(({ number }) => number === wanted)
  const template = versionOf(service)?.template
  // Skip versions that only restarted the same template.
  return versions.findLast(
    (each) => each.number < target && !isDeepStrictEqual(each.template, template),
  )
}

function within(scale: ServiceDocument['scale'], count: number): number {
  return scale === undefined ? count : Math.min(scale.max, Math.max(scale.min, count))
}

/** Names of the fields that differ, sorted. */
export function differences<T extends object>(before: T, after: T): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]) as Set<string & keyof T>
  return [...names].filter((name) => !isDeepStrictEqual(before[name], after[name])).sort()
}

/** Begins a rolling update to a version. */
export function beginUpdate(service: Service, version: number, nowMs: number): void {
  const from = service.stable === version ? undefined : service.stable
  service.target = version
  service.failures = {}
  delete service.outcome
  delete service.shares
  const progress = { started_ms: nowMs, progress_ms: nowMs, available: 0 }
  const hasCanaries = service.document.update.canary > 0 && from !== undefined
  service.update = { ...(from !== undefined && { from }), promoted: !hasCanaries, ...progress }
  const used = new Set([version, from, ...service.members.map((task) => task.version)])
  // Restarts repeat a template, and must not displace versions that can be restored.
  const isLast = ({ number, template }: Version) =>
    !service.versions.some(
      (other) => other.number > number && isDeepStrictEqual(other.template, template),
    )
  const recent = service.versions.filter(isLast).slice(-VERSIONS_MAX)
  service.versions = service.versions.filter(
    (each) => recent.includes(each) || used.has(each.number),
  )
}

/** The document as it is in effect, also after a revert or a change of the count. */
export function documentOf(service: Service): ServiceDocument {
  const { document, count } = service
  const template = versionOf(service)?.template
  const rest = Object.entries(document).filter(([field]) => !isOfTemplate(field))
  return { ...(Object.fromEntries(rest) as unknown as ServiceDocument), ...template, count }
}

function isOfTemplate(field: string): boolean {
  return (templateFields as readonly string[]).includes(field)
}

export function availableCount(service: Service, nowMs: number): number {
  return service.members.filter((task) => isAvailable(service, task, nowMs)).length
}

/** Returns whether a service has an available instance; undefined if it does not exist. */
export function isServed(state: SchedulerState): (name: string) => boolean | undefined {
  return (name) => {
    const workload = state.workloads.get(servicePrefix + name)
    return workload instanceof ServiceWorkload
      ? availableCount(workload.document, state.cx.now()) > 0
      : undefined
  }
}
