/** The stored record of a service, and what can be read from it. */

import type { FailureCause } from '../../../protocol/work/index.ts'
import type { Digests } from '../../../src/workloads/images.ts'
import { healthOf } from '../../../src/workloads/module.ts'
import { sharesFiles } from '../../../src/workloads/shared-files.ts'
import type { ServiceDocument, Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { Preemptions, TaskRecord } from '../core/task-records.ts'
import type { WorkloadRecord } from '../core/workload.ts'

/** The fields of a document that change without a restart. */
export type Settings = Omit<ServiceDocument, keyof Template>

/** The stored format that a new version has. */
export const VERSION_FORMAT = 10

/** A whole document: its template and its settings. */
export interface Version {
  /** Absent only before the migration, which gives the document the defaults of its release. */
  readonly format?: number
  readonly number: number
  readonly created_ms: number
  readonly author?: string
  /** The secret whose new value has caused it. */
  readonly secret?: string
  readonly template: Template
  /** The oldest stored versions lack them. Such a version runs with the present ones. */
  readonly settings?: Settings
  /** Versions of one generation share their instances. Default: its own number. */
  readonly generation?: number
  /** Each is known once an instance has had the image, and then stays (digests.ts). */
  readonly images?: Digests
  /** Agents ask the registry for the images that have no digest yet. */
  readonly fresh?: boolean
  /** The versions of its types of entities, by label. Known once an instance has reported them. */
  readonly entity_versions?: Readonly<Record<string, number>>
  /** Absent until its update has ended, and if a newer one came first. */
  readonly outcome?: VersionOutcome
}

export interface VersionOutcome {
  /** `reverted`: an operator went back from it. */
  readonly state: 'worked' | 'failed' | 'reverted'
  readonly ended_ms: number
  readonly reason?: string
}

export interface Update {
  /** The version to fall back to; absent if none has worked yet. */
  readonly from?: number
  readonly started_ms: number
  /** False while only canaries have the new version. */
  promoted: boolean
  /** When `available` last grew, or the update last waited for something else. */
  progress_ms: number
  available: number
  /** It reverts to `from`, and has no deadline. */
  readonly reverts?: boolean
  /** The instances whose data a newer version than `from` has run on (written-data.ts). */
  written?: readonly number[]
  /** Why it waits for somebody to revert or update. */
  paused?: string
}

/** A change of the version or the count (deployments.ts). */
export interface Deployment {
  readonly number: number
  readonly version: number
  readonly count: number
  readonly started_ms: number
  /** Absent while it is in progress. `replaced`: a newer one came first. */
  readonly outcome?: 'done' | 'failed' | 'replaced' | 'cancelled'
  readonly reason?: string
}

/** An agent that a global service has an instance on, or should have. */
export interface GlobalHost {
  /** The index of its instance. */
  readonly index: number
  readonly agent_id: string
  readonly host: string
  /** It gets no tasks now, and does not count. Its instance stays. */
  readonly away?: boolean
  /** The wanted version does not fit there, even in place of its instance. */
  readonly unfit?: {
    readonly reason: string
    readonly since_ms: number
    readonly is_lasting: boolean
  }
}

export interface Service extends WorkloadRecord {
  /** The last login that applied a document with `scale.demand`. The commands run with its rights. */
  scaled_by?: string
  /** That login was in a team. The masters may forget this, and take the name for an operator's. */
  scaled_by_member?: boolean
  /** Has the settings in effect. The count and the template may have changed since. */
  document: ServiceDocument
  count: number
  /** Indexes below the highest that have no instance, in ascending order (indexes.ts). */
  gaps?: readonly number[]
  /** The hosts of a global service, once the master has listed the agents (global-hosts.ts). */
  hosts?: readonly GlobalHost[]
  /** Oldest first. */
  versions: Version[]
  /** The version that all instances should have. */
  target: number
  /** The last version that worked for all instances. */
  stable?: number
  update?: Update
  /** The instance with storage that the update has ended last (turns.ts). */
  turn?: { readonly index: number; readonly task_id: string; readonly started_ms: number }
  /** How many entities the last version that worked cannot read (unreadable-entities.ts). */
  unreadable_entities?: number
  /** How the last update ended. */
  outcome?: { readonly version: number; readonly ended_ms: number; readonly reason: string }
  /** The last ones, oldest first. */
  deployments?: readonly Deployment[]
  /** By instance. */
  failures: Record<string, Failures>
  /** The last ones of all instances and versions, oldest first. */
  failed_tasks?: readonly FailedTask[]
  /** Instances that have exited and stay ended, oldest first (completions.ts). */
  completed?: readonly Completion[]
  members: TaskRecord[]
  /** Ids of those that are to end. They may have their SIGTERM, so a new leader keeps the decision. */
  ending?: readonly string[]
  /** Instances that end or have ended for another role or a higher class, until they are replaced (preemption.ts). */
  preempted?: readonly PreemptedInstance[]
  preemptions?: Preemptions

  /** How many of its first instances may be members of its replicated state (state-replicas.ts). */
  state_holders?: number

  /** Percentages of the traffic by version, set by an operator. The next update resets them. */
  shares?: Readonly<Record<string, number>>
  /** When it claimed each part of its route (route-claims.ts). Default: `created_ms`. */
  claimed_ms?: Readonly<Record<string, number>>
}

export interface PreemptedInstance {
  readonly task_id: string
  readonly index: number
  /** The service or job of a higher class that it ends for. Absent: it ends for another role. */
  readonly outranked_by?: string
  readonly noticed_ms: number
  /** When it begins to drain. Until then, its engine may retire it. */
  end_ms: number
}

/** Failures in a row. */
export interface Failures extends Pick<FailureCause, 'missing_volume'> {
  readonly version: number
  readonly count: number
  /** How often the program itself has failed in this version, in a row or not. Default: 0. */
  readonly exits?: number
  readonly until_ms: number
  readonly reason: string
}

export interface FailedTask
  extends Readonly<Pick<TaskRecord, 'task_id' | 'index' | 'version' | 'agent_id' | 'host'>>,
    FailureCause {
  readonly ended_ms: number
  readonly reason: string
  readonly exit_code?: number
}

export interface Completion
  extends Readonly<Pick<TaskRecord, 'task_id' | 'index' | 'version' | 'agent_id' | 'host'>> {
  /** The generation of its version, which the history may have dropped. */
  readonly generation: number
  readonly ended_ms: number
  /** It has a health check, and never passed it. */
  readonly never_healthy?: boolean
  /** Why it has failed. Absent if it has exited with 0. */
  readonly failure?: string
}

/** By default, the wanted one. */
export function versionOf(service: Service, wanted = service.target): Version | undefined {
  return service.versions.find(({ number }) => number === wanted)
}

export function hasStorage(service: Service): boolean {
  return ownStorage(versionOf(service)?.template ?? {}) !== undefined
}

/** Whether it has no instances only because nothing demands any. */
export function isScaledToZero({ count, document }: Service): boolean {
  return count === 0 && document.scale?.demand !== undefined && document.scale.max > 0
}

/** Whether it can serve requests. */
export function isReady(service: Service, task: TaskRecord): boolean {
  if (task.state !== 'running' || task.ending === true) return false
  return task.healthy ?? healthOf(versionOf(service, task.version)?.template ?? {}) === undefined
}

/** Whether it is ready, and has proved that it works. */
export function isAvailable(service: Service, task: TaskRecord, nowMs: number): boolean {
  return (
    isReady(service, task) && (task.was_available === true || nowMs >= availableMs(service, task))
  )
}

/** When an instance that stays ready becomes available. */
export function availableMs({ document }: Service, { healthy_ms, running_ms }: TaskRecord): number {
  const readyMs = healthy_ms ?? running_ms ?? Number.POSITIVE_INFINITY
  return readyMs + document.update.healthy_after * 1000
}

export function availableCount(service: Service, nowMs: number): number {
  return service.members.filter((task) => isAvailable(service, task, nowMs)).length
}

/** While canaries are on trial, or an update is paused, missing instances get the old version. */
export function versionToLaunch({ update, target }: Service): number {
  const isHeld = update !== undefined && (update.paused !== undefined || !update.promoted)
  return (isHeld ? update.from : undefined) ?? target
}

/** A paused update starts no old version on data that the new one may have written. */
export function versionOfInstance(service: Service, index: number): number {
  const { paused, written = [] } = service.update ?? {}
  if (paused === undefined || written.length === 0) return versionToLaunch(service)
  const isWritten = written.includes(index) || sharesFiles((versionOf(service) as Version).template)
  return isWritten ? service.target : versionToLaunch(service)
}

/** Whether an instance may keep its version. A paused update replaces nothing. */
export function hasWantedVersion(service: Service, { version }: TaskRecord): boolean {
  const isPaused = service.update?.paused !== undefined
  return version === versionToLaunch(service) || (isPaused && version === service.target)
}

export function failureText([index, { count, reason }]: [string, Failures]): string {
  return `instance ${index} failed ${count === 1 ? 'once' : `${count} times`}: ${reason}`
}

/** The versions whose instances run, or may be launched without a further request. */
export function activeVersions({ target, update, members }: Service): number[] {
  return [...new Set([target, update?.from ?? target, ...members.map(({ version }) => version)])]
}

/** The template that a missing instance would get now. */
export function templateToLaunch(service: Service): Template {
  return (versionOf(service, versionToLaunch(service)) as Version).template
}
