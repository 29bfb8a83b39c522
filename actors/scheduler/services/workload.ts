/** Wraps a service (reconciler.ts) as a workload. */

import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { defined } from '../../../src/base/defined.ts'
import { exitStatusOf, hasFailedByItself } from '../../../src/sandbox/task.ts'
import { dependencyName } from '../../../src/workloads/lifecycle.ts'
import { hasPrivatePort } from '../../../src/workloads/network.ts'
import { partsOf } from '../../../src/workloads/parts.ts'
import type { ServiceDocument, Template } from '../../../src/workloads/spec.ts'
import { routesOf } from '../../../src/workloads/traffic.ts'
import { secretsIn, sentAddresses } from '../../../src/workloads/uses.ts'
import type { TaskGroup, VolumeBinding } from '../core/groups.ts'
import type { Core } from '../core/state.ts'
import {
  backoffMs,
  causeOfFailure,
  isPreempted,
  type TaskRecord,
  withPreemption,
  withUserHint,
} from '../core/task-records.ts'
import {
  type EvaluationContext,
  type Plan,
  priorityOf,
  type Rollout,
  servicePrefix,
  type Wanted,
  type Workload,
  type WorkloadRecord,
} from '../core/workload.ts'
import { completes, givesUp, recordCompletion } from './completions.ts'
import type { Awaited } from './conditions.ts'
import { isGlobal } from './global.ts'
import {
  explainPreempted,
  preemptInstance,
  preemptionOf,
  settlePreempted,
  spareInstance,
} from './preemption.ts'
import { decide, settle } from './reconciler.ts'
import type { Estimate } from './scaling/autoscale-policy.ts'
import {
  activeVersions,
  hasStorage,
  hasWantedVersion,
  isReady,
  type Service,
  templateToLaunch,
  type Version,
  versionOf,
} from './service.ts'
import { stateVariables, usedHomes } from './state-replicas.ts'
import { entriesOf, hasNamedPort, namedInstances, servicePolicyOf } from './traffic/name-entries.ts'
import { peerVariables } from './traffic/peers.ts'
import { trackDeployments } from './updates/deployments.ts'
import { imageChoice } from './updates/digests.ts'
import { refusesEntities } from './updates/unreadable-entities.ts'
import { updateVariables } from './updates/update-variables.ts'
import { abandonUpdate } from './updates/updates.ts'
import { generationOf } from './updates/versions.ts'
import { noteWritten } from './updates/written-data.ts'

/** An instance that ran for this long did work, so its failures are counted from 1 again. */
export const PROVEN_MS = 600_000
/** A new instance without a place after this time does not fit beside the old one. */
const ROOM_MS = 5000
/** Nothing tells a service when an obstacle outside of it is gone. */
const POLL_MS = 1000
/** Enough to hear of a drain, and to change the routes. */
const NOTICE_SECONDS = 5
const FAILED_TASKS_MAX = 10

/** What a service needs from the rest of the scheduler. */
export interface ServiceContext {
  /** The entries of its `after` whose conditions do not hold. */
  awaitedBy(service: Service): Awaited[]
  /** Whether no agent could run a new instance, even if it were idle. */
  fitsNowhere(name: string): boolean
  /** Since when the scheduler has had a master. Undefined: it has none. */
  subscribedMs(): number | undefined
  /** Brings the hosts of a global service up to date. Returns whether they changed. */
  followHosts(workload: ServiceWorkload): boolean
  /** Whether its update must not complete yet, because none of its agents may answer. */
  awaitsSilentAgents(workload: ServiceWorkload): boolean
  /** Begins to scale it by demand, if its document says so. */
  followDemand(workload: ServiceWorkload): void
  /** Asks its engine to move the work off preempted instances. */
  retirePreempted(workload: ServiceWorkload): void
  find(name: string): Service | undefined
  /** Writes the record. Kills wait for that. */
  save(workload: ServiceWorkload): void
  /** A revert has replaced the document of the service. */
  onRestored(service: Service, before: ServiceDocument): void
}

/** What the scheduler knows of the demand for a service (demand.ts). It is not stored. */
export interface Demand {
  readonly estimates: Estimate[]
  /** The last answer. */
  wanted?: number
  /** Why the last round failed. */
  problem?: string | undefined
  /** The command `retire` runs. */
  isRetiring: boolean
}

export class ServiceWorkload implements Workload {
  readonly record: string
  readonly isLasting = true
  document: Service
  demand: Demand | undefined
  readonly #context: ServiceContext
  /** By instance: since when its replacement has waited for room beside it. */
  #waitingSinceMs = new Map<number, number>()
  #isUpdateHeld = false

  constructor(service: Service, context: ServiceContext) {
    this.record = servicePrefix + service.name
    this.document = service
    this.#context = context
  }

  settle(nowMs: number): boolean {
    const service = this.document
    const before = service.document
    // Without a master, no instance can start.
    restartDeadline(service, this.#context.subscribedMs() ?? nowMs)
    const hasChanged =
      this.#context.followHosts(this) ||
      settlePreempted(service, nowMs) ||
      this.#followSetups(nowMs) ||
      settle(service, nowMs, this.#isBlocked(), () => this.#holdsUpdate())
    if (service.document !== before) this.#context.onRestored(service, before)
    return trackDeployments(service, nowMs) || hasChanged
  }

  decide(context: EvaluationContext): Plan {
    const { nowMs } = context
    this.#context.followDemand(this)
    const isBlocked = this.#isBlocked()
    const crowded = new Set(this.crowded(nowMs))
    const decision = decide(this.document, { ...context, isBlocked, crowded })
    const { pending, replacing, kills } = decision
    const waiting = isBlocked ? [] : replacing
    this.#waitingSinceMs = new Map(
      waiting.map((index) => [index, this.#waitingSinceMs.get(index) ?? nowMs]),
    )
    const times = [...this.#waitingSinceMs.values()].map((sinceMs) => sinceMs + ROOM_MS)
    times.push(...(this.document.preempted ?? []).map(({ end_ms }) => end_ms))
    if (isBlocked || this.#isUpdateHeld || isGlobal(this.document)) times.push(nowMs + POLL_MS)
    // An instance that exits because it is being retired must not be replaced.
    const waits = this.awaited().length > 0 || this.demand?.isRetiring === true
    return {
      groups: [this.#group(waits ? [] : pending)],
      kills,
      nextEvaluationMs: Math.min(decision.nextEvaluationMs, ...times.filter((ms) => ms > nowMs)),
    }
  }

  /** In place of `settle` and `decide`: nothing starts or ends. */
  standStill(nowMs: number): Plan {
    restartDeadline(this.document, nowMs)
    return { groups: [this.#group([])], kills: [], nextEvaluationMs: nowMs + POLL_MS }
  }

  /** They may get their SIGTERM, so the next leader must keep the decision. */
  willKill(tasks: readonly TaskRecord[]): void {
    const ending = [...this.document.members.filter((task) => task.ending), ...tasks]
    this.document.ending = ending.map(({ task_id }) => task_id)
    this.#context.save(this)
  }

  /** An update lasts as long as the services that must complete first, and fails with them. */
  #followSetups(nowMs: number): boolean {
    const { update } = this.document
    if (update === undefined) return false
    const awaited = this.awaited()
    if (awaited.some(({ isWorking }) => isWorking)) update.progress_ms = nowMs
    const [failure] = awaited.flatMap(({ failure }) => failure ?? [])
    return failure !== undefined && abandonUpdate(this.document, failure, nowMs)
  }

  #holdsUpdate(): boolean {
    this.#isUpdateHeld = this.#context.awaitsSilentAgents(this)
    return this.#isUpdateHeld
  }

  #isBlocked(): boolean {
    if (this.demand?.isRetiring) return true
    return this.awaited().length > 0 || this.#context.fitsNowhere(this.document.name)
  }

  awaited(): Awaited[] {
    return this.#context.awaitedBy(this.document)
  }

  /** Instances whose replacement has found no room beside them. */
  crowded(nowMs: number): number[] {
    return [...this.#waitingSinceMs].flatMap(([index, ms]) => (nowMs >= ms + ROOM_MS ? index : []))
  }

  members(): Iterable<TaskRecord> {
    return this.document.members
  }

  ended(task: TaskRecord, status: TaskStatus, nowMs: number): void {
    const { members, failures, preemptions, homes = {} } = this.document
    members.splice(members.indexOf(task), 1)
    if (task.ending && task.version !== this.document.target) restartDeadline(this.document, nowMs)
    const binding = homes[task.index]
    // Unless the task never arrived, it may have written data.
    if (binding !== undefined && !['TASK_DROPPED', 'TASK_ERROR'].includes(status.state))
      binding.used = true
    if (task.running_ms !== undefined || causeOfFailure(status).failed_part !== undefined)
      noteWritten(this.document, task)
    if (status.state === 'TASK_FINISHED' && completes(this.document, task)) {
      recordCompletion(this.document, task, nowMs)
      return
    }
    if (task.outranked_by !== undefined) return
    if (isPreempted(status)) preemptInstance(this.document, task, nowMs)
    if (preemptionOf(this.document, task.task_id) !== undefined) {
      this.document.preemptions = withPreemption(preemptions, task.preempted_for, nowMs)
      return
    }
    const reason = failureOf(task, status, this.templateOf(task))
    if (reason === undefined) return
    const before = failures[task.index]
    const isProven = nowMs - (task.running_ms ?? nowMs) >= PROVEN_MS
    const count = before?.version === task.version && !isProven ? before.count + 1 : 1
    const until_ms = nowMs + backoffMs(count)
    const cause = causeOfFailure(status)
    const { task_id, index, version, agent_id, host } = task
    const { missing_volume } = cause
    // A sidecar that fails takes the main task with it, which is not that task's own exit.
    const isOfSidecar = Object.hasOwn(this.templateOf(task).sidecar ?? {}, cause.failed_part ?? '')
    const isOwn = hasFailedByItself(status) && !isOfSidecar
    const exits = (before?.version === version ? (before.exits ?? 0) : 0) + Number(isOwn)
    failures[index] = defined({ version, count, exits, until_ms, reason, missing_volume })
    if (isOwn && givesUp(this.document, task, exits))
      recordCompletion(this.document, task, nowMs, reason)
    const ended = { task_id, index, version, agent_id, host, ended_ms: nowMs }
    const failed = defined({ ...ended, reason, ...cause, exit_code: exitStatusOf(status) })
    const { failed_tasks = [] } = this.document
    this.document.failed_tasks = [...failed_tasks, failed].slice(-FAILED_TASKS_MAX)
    // Another attempt would find the same data, and would only keep the instance down for longer.
    if (refusesEntities(this.document, task, status))
      abandonUpdate(this.document, `instance ${index} cannot read its stored data`, nowMs)
  }

  isOutdated(task: TaskRecord): boolean {
    return !hasWantedVersion(this.document, task)
  }

  giveBack(task: TaskRecord, nowMs: number, deadlineMs: number): void {
    const retires = this.document.document.scale?.retire !== undefined && task.state === 'running'
    const latestMs = deadlineMs - this.drainMs(task) - NOTICE_SECONDS * 1000
    preemptInstance(this.document, task, nowMs, retires ? latestMs : nowMs)
    if (retires) this.#context.retirePreempted(this)
  }

  giveWay(task: TaskRecord, nowMs: number): void {
    preemptInstance(this.document, task, nowMs)
  }

  keep(task: TaskRecord, nowMs: number): void {
    spareInstance(this.document, task, nowMs)
  }

  wanted(document: WorkloadRecord = this.document): [Wanted] {
    const service = document as Service
    const count = Math.max(0, service.count - (service.completed?.length ?? 0))
    return [
      { template: (versionOf(service) as Version).template, place: service.document.place, count },
    ]
  }

  templateToLaunch(): Template {
    return templateToLaunch(this.document)
  }

  templates(which: 'running' | 'all'): Template[] {
    const service = this.document
    const numbers = new Set(
      which === 'all' ? activeVersions(service) : service.members.map(({ version }) => version),
    )
    return service.versions.flatMap(({ number, template }) => (numbers.has(number) ? template : []))
  }

  bind(index: number, binding: VolumeBinding, hasOtherData = false): void {
    const { homes } = this.document
    // The data still depends on the secrets that a removed service has had with it.
    const secrets = homes?.[index]?.secrets
    this.document.homes = { ...homes, [index]: secrets ? { ...binding, secrets } : binding }
    if (hasOtherData) delete this.document.failures[index]
  }

  rollout(): Rollout {
    const service = this.document
    const { members, count, target, stable, update, document } = service
    const isStopping = ({ ending }: TaskRecord) => count === 0 && ending === true
    const after = () => document.after.map((each) => servicePrefix + dependencyName(each))
    return {
      isSteady: update === undefined && stable !== undefined,
      isComplete: stable === target && members.length >= count,
      outgoing: () => members.filter((task) => isStopping(task) || task.version !== target),
      isStopping,
      isOutdated: (task) => !hasWantedVersion(service, task),
      awaited: () => (this.awaited().length > 0 ? after() : []),
    }
  }

  secrets(): string[] {
    const certificates = routesOf(this.document.document).flatMap(({ tls }) => tls ?? [])
    return [...this.templates('all').flatMap(secretsIn), ...certificates]
  }

  /** A revert may return to any version. */
  sentFiles(): string[] {
    return this.document.versions.flatMap(({ template }) => sentAddresses(template))
  }

  hasPrivatePort(): boolean {
    return this.document.versions.some(({ template }) => hasPrivatePort(template))
  }

  isNamed = () => hasNamedPort(this.document)
  namedInstances = () => namedInstances(this.document)
  hasPolicy = (team: string | undefined) =>
    servicePolicyOf(this.document, team !== undefined) !== undefined
  nameEntries = (team: string | undefined) => entriesOf(this.document, team)
  isReady = (task: TaskRecord) => isReady(this.document, task)

  drainMs(task: TaskRecord): number {
    const drains = routesOf(this.document.document).map(({ drain }) => drain * 1000)
    return isReady(this.document, task) ? Math.max(0, ...drains) : 0
  }

  killGrace(task: TaskRecord): number | undefined {
    // The grace period of a kill would have to cover all tasks of a group together.
    const isGroup = partsOf(this.templateOf(task)).length > 0
    return isGroup ? undefined : this.document.document.kill_grace
  }

  get rank(): number {
    return priorityOf(this.document.document)
  }

  templateOf({ version }: TaskRecord): Template {
    return (versionOf(this.document, version) as Version).template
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
      access: document,
      killGrace: document.kill_grace,
      ...drainingOf(this.document),
      together: false,
      replacesUnreachable: !isGlobal(this.document) && !hasStorage(this.document),
      agentsToAvoid: ({ index }) => agentsToAvoid(this.document, index),
      preempted: explainPreempted(this.document),
      replicas: versionOf(this.document)?.template.state_replicas,
      template: (number) => version(number).template,
      homes: () => usedHomes(this.document),
      imageChoice: (number, image) => imageChoice(this.document, number, image),
      generationOf: (number) => generationOf(this.document, number),
      newPeers: () => peerVariables(this.document, this.#context.find),
      variables: ({ index, version }) => ({
        MESETA_SERVICE: name,
        MESETA_INDEX: String(index),
        MESETA_VERSION: String(version),
        ...stateVariables(this.document, version, index),
        ...updateVariables(this.document, version),
      }),
    }
  }
}

function restartDeadline({ update }: Service, fromMs: number): void {
  if (update !== undefined) update.progress_ms = Math.max(update.progress_ms, fromMs)
}

/** A broken host has the fewest instances, so spreading alone would choose it for every attempt. */
function agentsToAvoid({ failures, failed_tasks = [] }: Service, index: number): string[] {
  const count = failures[index]?.count ?? 0
  if (count < 2) return []
  const own = failed_tasks.filter((task) => task.index === index)
  return own.slice(-count).map(({ agent_id }) => agent_id)
}

/** What a draining agent waits for before it ends an instance. */
function drainingOf(service: Service): Pick<TaskGroup, 'drainDelay' | 'drainsLast'> {
  const { document } = service
  // Without a replacement elsewhere, waiting is no use.
  if (!isGlobal(service)) return hasStorage(service) ? {} : { drainDelay: document.update.deadline }
  const drains = routesOf(document).map(({ drain }) => drain + NOTICE_SECONDS)
  return { drainsLast: true, ...(drains.length > 0 && { drainDelay: Math.max(...drains) }) }
}

/** Undefined if the end was requested, or not the fault of the service. */
function failureOf(
  { ending }: TaskRecord,
  status: TaskStatus,
  template: Template,
): string | undefined {
  const { state, message, reason } = status
  if (ending === true || reason === 'REASON_AGENT_DRAINING') return undefined
  if (state === 'TASK_FINISHED') return 'it ended by itself'
  if (reason === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED')
    return `its health check failed${checkText(template)}`
  return state === 'TASK_FAILED' || state === 'TASK_ERROR'
    ? withUserHint(message ?? state, template, status)
    : undefined
}

/** Shown to users, because a typo in a health check looks like a broken program. */
export function checkText({ health }: Template): string {
  if (health?.http !== undefined) return ` (GET ${health.http})`
  return health?.tcp === undefined ? '' : ` (port ${health.tcp})`
}

export function serviceOf({ workloads }: Core, name: string): ServiceWorkload | undefined {
  return workloads.get(servicePrefix + name) as ServiceWorkload | undefined
}

export function serviceWorkloads({ workloads }: Core): ServiceWorkload[] {
  return [...workloads.values()].filter((each) => each instanceof ServiceWorkload)
}

/** All services, by name. */
export function servicesOf(state: Core): Map<string, Service> {
  return new Map(serviceWorkloads(state).map(({ document }) => [document.name, document]))
}
