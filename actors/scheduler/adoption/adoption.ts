/**
 * Brings records from a backup together with what runs. The lost scheduler went on after the backup,
 * so a task without a record is not a leftover, as it usually is, but newer work.
 *
 * The scheduler neither launches nor kills until the agents have returned. Then it adopts the tasks
 * of its services. It never kills the other tasks from before the restore, and lists them in the
 * record of the restore instead. That goes on for as long as the records exist, because an agent may
 * return at any time: each return holds the scheduler until it has surveyed that agent.
 */

import { isDeepStrictEqual } from 'node:util'
import type { Offer } from '../../../protocol/v1/index.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import {
  type NewerTask,
  type RestoreRecord,
  restoreRecord,
} from '../../../protocol/work/backups.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import { isLaunchedFrom } from '../core/labels.ts'
import { saveWorkload, scheduleEvaluation, whenSaved } from '../core/state.ts'
import { idOf } from '../core/survey.ts'
import { markDirty, trackTask } from '../core/tables.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Change, Plan, Workload } from '../core/workload.ts'
import { admit } from '../data/admit.ts'
import { claimsOn, wantedData } from '../data/claims.ts'
import { doubtAbout } from '../data/explain.ts'
import { bindingOf } from '../data/holders.ts'
import { saveNamed } from '../data/named.ts'
import { withAdmitted } from '../data/plans.ts'
import { consult, type DataState } from '../data/state.ts'
import { isSameHolder } from '../data/subjects.ts'
import { JobWorkload } from '../jobs/workload.ts'
import type { Logins } from '../logins/list.ts'
import { isGlobal } from '../services/global.ts'
import { includeIndex, indexesOf } from '../services/scaling/indexes.ts'
import { ServiceWorkload, serviceWorkloads } from '../services/workload.ts'
import {
  applyAndConfirm,
  checkSuccessor,
  checkTask,
  checkVersions,
  checkVolumes,
} from './documents.ts'
import {
  dataOf,
  isUnconfirmed,
  namedBindingsOf,
  ownBindingOf,
  recordOf,
  versionRunBy,
} from './instances.ts'
import { type RunningTask, type Survey, survey } from './survey.ts'
import { RestoredVolumes } from './volumes.ts'

/** Nobody awaits the agents that joined after the backup, so they get this time in any case. */
const WAIT_MS_MIN = 10_000
/** For the agents that the registry has. */
const WAIT_MS_MAX = 60_000
const LOOK_SOON_MS = 1000
/** While agents are awaited, or data is in doubt. Nobody reports agents or volumes to the scheduler. */
const LOOK_MS = 10_000
/** For the volumes of agents that nobody awaits, during the first week. */
const LOOK_SELDOM_MS = 60_000
const WEEK_MS = 7 * 24 * 3_600_000
/** Limit for each list in the record. */
const LISTED_MAX = 1000
const DOUBTS_MAX = 50
/** Tasks in one call. */
const RECONCILED_MAX = 1000

const idle: Plan = { groups: [], kills: [], nextEvaluationMs: Number.POSITIVE_INFINITY }

export class Adoption {
  readonly restoredMs: number
  readonly #state: DataState
  readonly #logins: Logins
  readonly #volumes: RestoredVolumes
  #record: RestoreRecord
  /** Tasks from before the restore that have no record, by id. */
  readonly #orphans = new Map<string, RunningTask>()
  /** Adopted instances whose version the service does not have, by id. */
  readonly #otherVersions = new Map<string, RunningTask>()
  /** Tasks that have ended since the last survey began, which may still list them. */
  readonly #ended = new Set<string>()
  /** Ids of the agents whose volumes were checked. Their later ones are this scheduler's work. */
  readonly #checked = new Set<string>()
  /** Ids of the agents that the last survey lacks, although they may have tasks from before the restore. */
  #away: ReadonlySet<string> = new Set()
  /** Recorded tasks from before the restore that their agents no longer have. */
  #stale: ReadonlySet<TaskRecord> = new Set()
  #awaited: Survey['awaited'] = new Map()
  /** Monotonic time of the first survey. */
  #sinceMs: number | undefined
  /** There may be tasks that the last survey lacks, and nothing may start in their place. */
  #isHeld = true
  /** An agent has returned since the last survey began. */
  #hasReturned = false
  #next: 'none' | 'soon' | 'now' | 'again' = 'none'

  constructor(state: DataState, logins: Logins, record: RestoreRecord) {
    this.#state = state
    this.#logins = logins
    this.restoredMs = state.restoredMs as number
    this.#record = record
    this.#volumes = new RestoredVolumes(state, this.restoredMs, {
      isAwaited: () => this.#isHeld,
      request: () => this.#lookSoon(),
      undeclaredWriter: (storage) => this.#undeclaredWriter(storage),
    })
    consult(state, this.#volumes)
    if (record.phase === 'written') this.#begin()
    else this.#look()
  }

  /** Tells the workloads that they have missed some time. */
  #begin(): void {
    const state = this.#state
    const { restoredMs } = this
    const savedMs = Math.min(this.#record.saved_ms, restoredMs)
    const workloads = [...state.workloads.values()]
    for (const workload of workloads) {
      if (workload instanceof JobWorkload) workload.restored({ savedMs, restoredMs })
      workload.document.from_backup = { ...workload.document.from_backup, applied: false }
      saveWorkload(state, workload)
    }
    whenSaved(state, workloads, () => {
      this.#write({ phase: 'adopting', restored_ms: restoredMs })
      this.#look()
    })
  }

  /** Call this after each subscription: a new master does not report the tasks that it learns. */
  subscribed(): void {
    this.#lookSoon()
  }

  /** Call this with every status. Returns whether it is about a task without a record. */
  onStatus({ task_id, agent_id, state }: TaskStatus): boolean {
    const id = task_id.value
    const isOver = isTerminal(state) || state === 'TASK_UNKNOWN'
    if (this.#away.has(agent_id?.value ?? '') && state !== 'TASK_UNREACHABLE') this.#hold()
    const known = this.#state.tasks.get(id)
    const isRecorded = known !== undefined
    if (isRecorded && known.task.launched_ms >= this.restoredMs)
      this.#volumes.noteUse(known.workload, known.task)
    const isListed = this.#orphans.has(id) || this.#otherVersions.has(id)
    if (isOver && (isListed || this.#next === 'now' || this.#next === 'again')) this.#ended.add(id)
    if (isOver ? isListed : !isRecorded && !isListed) this.#lookSoon()
    return !isRecorded
  }

  /** Call this before offers are used. The master reports nothing else of an agent that returns. */
  onOffers(offers: readonly Offer[]): void {
    const isBack = ({ agent_id: { value }, resources = [] }: Offer) =>
      this.#away.has(value) || (!this.#checked.has(value) && resources.some(isPersistentVolume))
    if (offers.some(isBack)) this.#hold()
  }

  /** The plan for a workload, given the function that makes its usual one. */
  plan(workload: Workload, decide: () => Plan): Plan {
    if (this.#isHeld) return idle
    if (workload instanceof ServiceWorkload && this.#adopt(workload)) this.#report()
    // A stale record would pass for the better instance, and its successor for a surplus one.
    const waits =
      workload instanceof ServiceWorkload &&
      (doubtAbout(workload) !== undefined ||
        workload.document.members.some((task) => this.#stale.has(task)))
    const wanted = waits ? workload.standStill(this.#state.cx.now()) : decide()
    this.#volumes.review(workload, wanted)
    const plan = withAdmitted(this.#state, workload, wanted)
    this.#reportDoubts()
    if (!(workload instanceof JobWorkload) || workload.document.document.overlap === 'allow')
      return plan
    return this.#orphansOf(workload).length > 0 ? { ...plan, groups: [] } : plan
  }

  /** Applies a document of an operator, which takes the place of the backup's. */
  apply(change: Change): void {
    applyAndConfirm(this.#state, change, this.#isHeld || this.#away.size > 0)
    this.#checkTasks()
  }

  #checkTasks(): void {
    for (const running of [...this.#orphans.values(), ...this.#otherVersions.values()]) {
      const workload = this.#state.workloads.get(running.origin.record ?? '')
      if (workload !== undefined && !this.#ended.has(running.task.task_id.value))
        checkTask(this.#state, workload, running)
    }
  }

  /** Such a task counts as the backup's version, so its record claims the wrong storage. */
  #undeclaredWriter(storage: string): RunningTask | undefined {
    return [...this.#otherVersions.values()].find((running) => {
      if (!namedBindingsOf(running).some(([name]) => name === storage)) return false
      const workload = this.#state.workloads.get(running.origin.record ?? '')
      return workload === undefined || !wantedData(workload).includes(storage)
    })
  }

  #hold(): void {
    this.#hasReturned = true
    this.#lookSoon()
    if (this.#isHeld) return
    this.#isHeld = true
    this.#evaluateAll()
  }

  #evaluateAll(): void {
    for (const record of this.#state.workloads.keys()) markDirty(this.#state, record)
    scheduleEvaluation(this.#state)
  }

  #lookSoon(): void {
    if (this.#record.phase === 'written') return
    if (this.#next === 'now') this.#next = 'again'
    if (this.#next !== 'none') return
    this.#next = 'soon'
    this.#state.cx.after('adoption', LOOK_SOON_MS, () => this.#look())
  }

  #look(): void {
    this.#next = 'now'
    this.#hasReturned = false
    this.#ended.clear()
    survey(this.#state, (found) => {
      const isOutdated = this.#next === 'again'
      this.#next = 'none'
      if (found === undefined || this.#waits(found)) return this.#lookSoon()
      this.#take(found)
      if (isOutdated) this.#lookSoon()
      else this.#lookLater()
    })
  }

  #lookLater(): void {
    const { cx } = this.#state
    const isOpen = this.#awaited.size + this.#stale.size + this.#volumes.doubts().length > 0
    if (this.#next === 'none' && (isOpen || cx.now() < this.restoredMs + WEEK_MS))
      cx.after('adoption', isOpen ? LOOK_MS : LOOK_SELDOM_MS, () => this.#look())
  }

  #waits({ awaited }: Survey): boolean {
    const nowMs = this.#state.cx.monotonic()
    this.#sinceMs ??= nowMs
    const limitMs = awaited.size > 0 ? WAIT_MS_MAX : WAIT_MS_MIN
    return this.#record.phase !== 'done' && nowMs - this.#sinceMs < limitMs
  }

  #take(found: Survey): void {
    const state = this.#state
    this.#awaited = found.awaited
    this.#orphans.clear()
    this.#otherVersions.clear()
    for (const [id, running] of found.tasks) {
      if (this.#ended.has(id)) continue
      const { restoredMs, template } = running.origin
      const known = state.tasks.get(id)
      if (restoredMs === this.restoredMs) {
        // This scheduler has launched it, and has since removed its service or job.
        if (known === undefined) state.driver.kill(id)
      } else if (known === undefined) this.#orphans.set(id, running)
      else if (
        template !== undefined &&
        !isLaunchedFrom(
          { template },
          known.workload.templateOf(known.task),
          known.workload.document,
        )
      )
        this.#otherVersions.set(id, running)
    }
    const isFirst = this.#record.phase !== 'done'
    this.#volumes.take(found, isFirst)
    this.#findStale(found)
    this.#checkTasks()
    for (const running of this.#orphans.values()) checkSuccessor(state, running, found)
    const unchecked = found.agents.filter((agent) => !this.#checked.has(idOf(agent)))
    checkVolumes(state, unchecked, (volume) => this.#volumes.hasSettled(volume))
    checkVersions(state, found, this.#record.saved_ms)
    for (const agent of unchecked) this.#checked.add(idOf(agent))
    for (const running of this.#orphans.values()) this.#adoptStorage(running)
    for (const workload of serviceWorkloads(state)) {
      if (isFirst) this.#resume(workload)
      this.#adopt(workload)
    }
    for (const id of found.tasks.keys()) {
      const known = state.tasks.get(id)
      if (known !== undefined) this.#volumes.noteUse(known.workload, known.task)
    }
    this.#reportDoubts()
    this.#isHeld = this.#hasReturned
    this.#evaluateAll()
    const { absent = [], adopted: before = 0 } = this.#record
    const awaited = new Set(found.awaited.values())
    const hasReturned = (host: string) => isFirst || (absent.includes(host) && !awaited.has(host))
    const adopted = [...found.tasks].filter(
      ([id, { agent }]) => state.tasks.has(id) && hasReturned(agent.hostname),
    ).length
    if (isFirst)
      whenSaved(state, [...state.workloads.values()], () =>
        this.#report({ phase: 'done', adopted }),
      )
    else this.#report({ adopted: before + adopted })
  }

  /** The SDK asks about them too, but its pauses grow to a minute while an agent is away. */
  #findStale({ agents, tasks, awaited }: Survey): void {
    const present = new Set(agents.map(idOf))
    const unlisted = [...this.#state.tasks.values()]
      .map(({ task }) => task)
      .filter(({ task_id, launched_ms }) => launched_ms < this.restoredMs && !tasks.has(task_id))
    const stale = unlisted.filter(({ agent_id }) => present.has(agent_id))
    const away = unlisted.map(({ agent_id }) => agent_id).filter((id) => !present.has(id))
    this.#stale = new Set(stale)
    this.#away = new Set([...awaited.keys(), ...away])
    this.#reconcile(stale)
  }

  #reconcile(all: readonly TaskRecord[]): void {
    const { driver } = this.#state
    const framework_id = { value: driver.frameworkId }
    for (let at = 0; at < all.length; at += RECONCILED_MAX) {
      const tasks = all.slice(at, at + RECONCILED_MAX).map(({ task_id, agent_id }) => ({
        task_id: { value: task_id },
        agent_id: { value: agent_id },
      }))
      driver.call({ type: 'RECONCILE', framework_id, reconcile: { tasks } })
    }
  }

  /** Otherwise two volumes may have changes that the other lacks, and the task stays an orphan. */
  #hasCurrentData(running: RunningTask): boolean {
    return dataOf(running).every(({ holder, binding }) => {
      if (admit(claimsOn(this.#state, [holder]), { to: 'run' })) return false
      if (bindingOf(this.#state, holder)?.id === binding.id) return true
      const isContested = [...this.#orphans.values()]
        .flatMap(dataOf)
        .some((other) => isSameHolder(other.holder, holder) && other.binding.id !== binding.id)
      return !isContested && this.#volumes.mayReplace({ holder, binding })
    })
  }

  /** Named storage may have been created or moved after the backup. */
  #adoptStorage(running: RunningTask): void {
    const state = this.#state
    if (!this.#hasCurrentData(running)) return
    for (const [name, binding] of namedBindingsOf(running)) {
      const present = state.namedStorage.get(name)
      this.#volumes.settle([present?.binding, binding])
      if (present?.binding?.id === binding.id) continue
      const { owner, volumes } = binding
      const size = Math.max(...Object.values(volumes))
      const created = { name, created_ms: state.cx.now(), size, ...(owner && { owner }) }
      saveNamed(state, Object.assign(present ?? created, { binding }))
    }
  }

  #resume(workload: ServiceWorkload): void {
    const { document: service } = workload
    // The time without a scheduler does not count against the deadline of an update.
    if (service.update !== undefined) service.update.progress_ms = this.#state.cx.now()
    // It was scaled up after the backup.
    for (const { origin } of this.#orphansOf(workload)) includeIndex(service, origin.index)
    saveWorkload(this.#state, workload)
  }

  #orphansOf({ record }: Workload): RunningTask[] {
    return [...this.#orphans.values()].filter(({ origin }) => origin.record === record)
  }

  /** Returns whether the service has taken over any task. */
  #adopt(workload: ServiceWorkload): boolean {
    const state = this.#state
    const { document: service } = workload
    const indexes = new Set(indexesOf(service))
    const orphans = this.#orphansOf(workload)
      .filter(({ origin: { index } }) =>
        isGlobal(service) ? !Number.isNaN(index) : indexes.has(index),
      )
      .filter((running) => this.#hasCurrentData(running))
    // They may have ended since the survey.
    this.#reconcile(orphans.map((running) => this.#addInstance(workload, running)))
    let hasChanged = orphans.length > 0
    // An operator may have applied the document that they were launched with.
    for (const member of this.#otherVersions.size > 0 ? service.members : []) {
      const running = this.#otherVersions.get(member.task_id)
      const version = running && versionRunBy(service, running)
      if (version === undefined) continue
      member.version = version
      this.#otherVersions.delete(member.task_id)
      hasChanged = true
    }
    if (hasChanged) saveWorkload(state, workload)
    return hasChanged
  }

  #addInstance(workload: ServiceWorkload, running: RunningTask): TaskRecord {
    const state = this.#state
    const { document: service } = workload
    const last = running.task.statuses?.at(-1)
    const task = recordOf(service, running, state.cx.now(), this.restoredMs)
    const isOtherVersion = versionRunBy(service, running) === undefined
    const former = service.homes?.[task.index]
    const binding = ownBindingOf(running)
    this.#adoptStorage(running)
    const works = last?.state === 'TASK_RUNNING' && last.healthy !== false
    const isNewer = isOtherVersion && isUnconfirmed(service) && works
    // Of two tasks for an instance, the service would keep the one that it has known for longer.
    for (const other of service.members.filter(({ index }) => index === task.index)) {
      if (this.#awaited.has(other.agent_id)) other.state = 'unreachable'
      const hasStaleData = other.agent_id !== task.agent_id && dataOf(running).length > 0
      if (hasStaleData || (isNewer && !this.#otherVersions.has(other.task_id)))
        service.ending = [...(service.ending ?? []), other.task_id]
    }
    service.members.push(task)
    trackTask(state, workload, task)
    this.#logins.add(task)
    if (binding !== undefined) {
      workload.bind(task.index, binding)
      this.#volumes.settle([former, binding])
    }
    this.#orphans.delete(task.task_id)
    if (isOtherVersion) this.#otherVersions.set(task.task_id, running)
    state.cx.log('info', 'adopted a task that started after the backup', { task: task.task_id })
    // They tell the images of its init tasks and sidecars.
    for (const status of running.partStatuses) state.report(status)
    if (last !== undefined && !isTerminal(last.state)) state.report(last)
    return task
  }

  #report(fields: Partial<RestoreRecord> = {}): void {
    const newer = [...this.#otherVersions, ...this.#orphans].map(
      ([task_id, running]): NewerTask => {
        const workload = running.origin.record
        const adopted = this.#otherVersions.has(task_id)
        return { task_id, hostname: running.agent.hostname, adopted, ...(workload && { workload }) }
      },
    )
    if (newer.length > (this.#record.newer_count ?? 0)) {
      const message =
        'tasks that the backup does not describe keep running: see meseta backup status'
      this.#state.cx.log('warn', message, { tasks: newer.length })
    }
    this.#write({
      absent: [...this.#awaited.values()].slice(0, LISTED_MAX),
      newer: newer.slice(0, LISTED_MAX),
      newer_count: newer.length,
      ...fields,
    })
  }

  #reportDoubts(): void {
    const doubts = this.#volumes.doubts().slice(0, DOUBTS_MAX)
    const { doubts: before = [] } = this.#record
    if (isDeepStrictEqual(doubts, before)) return
    for (const doubt of doubts) if (!before.includes(doubt)) this.#state.cx.log('warn', doubt)
    this.#write({ doubts })
    this.#lookLater()
  }

  #write(fields: Partial<RestoreRecord>): void {
    const record = { ...this.#record, ...fields }
    if (isDeepStrictEqual(record, this.#record)) return
    this.#record = record
    this.#state.records.put(restoreRecord, record)
  }
}
