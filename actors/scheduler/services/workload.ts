/** Connects services (service.ts) with the desk, and applies documents to them. */
import { isDeepStrictEqual } from 'node:util'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { type ServiceDocument, type Template, templateFields } from '../../../src/workloads/spec.ts'
import type { Group } from '../placement/groups.ts'
import { rankOf } from '../placement/preemption.ts'
import type { Desk, Todo, Work } from '../state.ts'
import { type Member, pauseAfter } from '../task-records.ts'
import {
  decide,
  hasStorage,
  isAvailable,
  isReady,
  type Service,
  type Surroundings,
  settle,
  type Version,
} from './reconciler.ts'
import type { Home } from './storage.ts'

const VERSIONS_MAX = 10
/** An instance that ran for this long did work, so its failures are counted from 1 again. */
const PROVEN_MS = 600_000

export const servicePrefix = 'service/'

export class ServiceWork implements Work {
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

  decide(surroundings: Surroundings): Todo {
    const { wants, kills, lookMs } = decide(this.document, surroundings)
    const isBlocked = this.awaited().length > 0
    // Nothing tells it when the service that it waits for is available.
    const soonMs = isBlocked && wants.length > 0 ? surroundings.nowMs + 1000 : lookMs
    return {
      groups: [this.#group(isBlocked ? [] : wants)],
      kills,
      lookMs: Math.min(lookMs, soonMs),
    }
  }

  /** Services in `after` that are not available yet. */
  awaited(): string[] {
    return this.document.document.after.filter((name) => this.#isServed(name) !== true)
  }

  members(): Iterable<Member> {
    return this.document.members
  }

  ended(member: Member, status: TaskStatus, nowMs: number): void {
    const { members, failures, homes = {} } = this.document
    members.splice(members.indexOf(member), 1)
    const home = homes[member.index]
    // Unless the task never arrived, it may have written data.
    if (home !== undefined && !['TASK_DROPPED', 'TASK_ERROR'].includes(status.state))
      home.used = true
    const reason = failureOf(member, status, this.templateOf(member))
    if (reason === undefined) return
    const before = failures[member.index]
    const isProven = nowMs - (member.running_ms ?? nowMs) >= PROVEN_MS
    const count = before?.version === member.version && !isProven ? before.count + 1 : 1
    const until_ms = nowMs + pauseAfter(count)
    failures[member.index] = { version: member.version, count, until_ms, reason }
  }

  housed({ index }: Member, home: Home): void {
    this.document.homes = { ...this.document.homes, [index]: home }
  }

  drainMs(member: Member): number {
    const { route } = this.document.document
    return route !== undefined && isReady(this.document, member) ? route.drain * 1000 : 0
  }

  get rank(): number {
    return rankOf(this.document.document)
  }

  templateOf({ version }: Member): Template {
    return this.document.versions.find(({ number }) => number === version)?.template as Template
  }

  #group(wants: Group['wants']): Group {
    const { name, members, versions, document } = this.document
    const version = (wanted: number) => versions.find(({ number }) => number === wanted) as Version
    return {
      record: this.record,
      name,
      wants,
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
  { ending }: Member,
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
  begin(service, same.at(-1)?.number ?? addVersion(service, template, nowMs), nowMs)
  return { service, change: 'replace', fields }
}

/** Replaces all instances by new ones with the same template. */
export function restart(service: Service, nowMs: number): void {
  const { template } = versionOf(service) as Version
  begin(service, addVersion(service, template, nowMs, template.image !== undefined), nowMs)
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
  // A restart is nothing to return from.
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

/** Starts to move all instances to a version. */
export function begin(service: Service, version: number, nowMs: number): void {
  const from = service.stable === version ? undefined : service.stable
  service.target = version
  service.failures = {}
  delete service.outcome
  delete service.shares
  const progress = { started_ms: nowMs, progress_ms: nowMs, available: 0 }
  const isTried = service.document.update.canary > 0 && from !== undefined
  service.update = { ...(from !== undefined && { from }), promoted: !isTried, ...progress }
  const used = new Set([version, from, ...service.members.map((member) => member.version)])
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
  return service.members.filter((member) => isAvailable(service, member, nowMs)).length
}

/** Returns whether a service has an available instance; undefined if it does not exist. */
export function isServed(desk: Desk): (name: string) => boolean | undefined {
  return (name) => {
    const work = desk.work.get(servicePrefix + name)
    return work instanceof ServiceWork
      ? availableCount(work.document, desk.cx.now()) > 0
      : undefined
  }
}
