/**
 * The elected scheduler. It reads the records, and subscribes with the id of its predecessor, so
 * that it gets the existing tasks. From then on everything happens in the SDK's actor, whose
 * callbacks update the scheduler's state.
 *
 * It is supervised together with its election: if one of them fails, both start again. If the
 * cluster has an unrelated scheduler, it may end, and its node with it (exclusive.ts).
 */

import { Elected } from '../../protocol/election.ts'
import { frameworkRecord, ReloadRecords, schedulerLeaderId } from '../../protocol/restore.ts'
import type { InverseOffer, Offer } from '../../protocol/v1/index.ts'
import { roleOfName } from '../../protocol/work/names.ts'
import { schedulerFrameworkName, schedulerLabel } from '../../src/client/work-scheduler.ts'
import { type Driver, type SchedulerCallbacks, scheduler } from '../../src/framework/index.ts'
import {
  type ChildSpec,
  type Context,
  child,
  describe,
  type Pid,
  type ReplyTo,
  table,
} from '../../src/runtime/index.ts'
import { masterAcls } from './api/access.ts'
import { storagePrefix } from './api/calls/storage.ts'
import { removalsIn } from './api/idempotency.ts'
import { serveCalls } from './api/serve.ts'
import { Exclusive, whenAlone } from './core/exclusive.ts'
import { FrameworkRoles } from './core/roles.ts'
import { loadRecords, RecordStore, type StoredRecord } from './core/store.ts'
import { latestTimeIn } from './core/stored-time.ts'
import type { TaskRecord } from './core/task-records.ts'
import { type NamedStorage, namedPrefix } from './data/named.ts'
import { recoverRemovedTasks, recoverRemovedWriters } from './data/removed-tasks.ts'
import type { VolumeBindings } from './data/volumes/bindings.ts'
import { followVolumes } from './data/volumes/moved.ts'
import { evaluate } from './evaluate.ts'
import { serveFiles } from './files/sent-files.ts'
import { jobFrom } from './jobs/records.ts'
import { JobWorkload, jobPrefix } from './jobs/workload.ts'
import { type LoginMode, Logins } from './logins/list.ts'
import { Names } from './names/table.ts'
import { onUnsatisfiable } from './placement/feasibility.ts'
import { usageByAgent } from './placement/hold.ts'
import { Surveyor } from './placement/survey.ts'
import { Adoption } from './restore/adoption.ts'
import { loadWhenComplete, restoreIn } from './restore/loading.ts'
import { Keys } from './secrets/keys.ts'
import { serveKeyReplacement } from './secrets/replacement.ts'
import { serviceContext } from './services/context.ts'
import { startAutoscaler } from './services/scaling/autoscaler.ts'
import { hasStorage, type Service } from './services/service.ts'
import { loadSecrets, onKeysAdded } from './services/updates/secrets.ts'
import { ServiceWorkload, servicePrefix } from './services/workload.ts'
import {
  addWorkload,
  createState,
  endNotice,
  maintenanceMs,
  onPreemption,
  onStatusUpdate,
  type SchedulerState,
  scheduleEvaluation,
} from './state.ts'
import { resumeTransfers } from './transfers/lifecycle.ts'

export interface LeaderArgs {
  /** The state with the records. */
  readonly state: Pid
  /** Of the framework. */
  readonly name: string
  readonly role: string
  /** Default user of tasks. */
  readonly user: string
  /** Ports that no team may route. */
  readonly reservedPorts?: readonly number[]
  /** Default: `none`. */
  readonly logins?: LoginMode
  readonly isSingleHost?: boolean
}

interface Leader extends LeaderArgs {
  isElected: boolean
  /** Counts the readings of the records. The results of an earlier one are ignored. */
  reading: number
  scheduler?: Pid | undefined
  /** Requests that wait until the scheduler has stopped. */
  readonly reloads: Array<ReplyTo | undefined>
}

interface FrameworkRecord {
  readonly id: string
  /** The framework has never subscribed, because there was no work for it. */
  readonly isUnused?: boolean
  /** Ids from before it was torn down, the latest first. Their sandboxes may still exist. */
  readonly former?: readonly string[]
}
const FORMER_MAX = 10
const TEAMS_AGAIN_MS = 5000
/** Tasks survive a week without a scheduler. */
const FAILOVER_SECONDS = 7 * 86_400

const workloadPrefixes = [servicePrefix, jobPrefix, storagePrefix, namedPrefix]

export function leader(args: LeaderArgs): ChildSpec {
  return child({ id: schedulerLeaderId, behaviour, args, restart: 'transient', significant: true })
}

const messages = [Elected, ReloadRecords] as const

const behaviour = table<Leader, typeof messages, LeaderArgs>({
  label: 'scheduler leader',
  messages,
  init: (args) => ({ ...args, isElected: false, reading: 0, reloads: [] }),
  handlers: {
    ELECTED(leader, _elected, cx) {
      cx.log('info', 'became the leading scheduler')
      leader.isElected = true
      load(leader, cx)
    },

    RELOAD_RECORDS(leader, _body, cx) {
      if (leader.scheduler !== undefined) {
        leader.reloads.push(cx.hold())
        cx.stop(leader.scheduler)
        return
      }
      if (leader.isElected) load(leader, cx)
      cx.reply({ leading: leader.isElected })
    },
  },
  exited(leader, { pid, reason }, cx) {
    if (leader.reloads.length > 0) {
      leader.scheduler = undefined
      for (const held of leader.reloads.splice(0)) cx.answer(held, { leading: true })
      load(leader, cx)
    } else if (reason.lasting) cx.stop(undefined, reason)
    else throw new Error(`${pid} ended: ${describe(reason)}`)
  },
})

/** Reads the records, and starts the scheduler with them. */
function load(leader: Leader, cx: Context): void {
  const reading = ++leader.reading
  const isCurrent = () => reading === leader.reading
  loadWhenComplete(cx, leader.state, (loaded) => {
    const hasWork = loaded.some(({ name }) =>
      workloadPrefixes.some((each) => name.startsWith(each)),
    )
    whenAlone({ hasWork, isNew: loaded.length === 0 }, cx, () => {
      if (!isCurrent()) return
      withFrameworkId(leader, loaded, cx, (all, framework) => {
        if (isCurrent()) subscribe(leader, all, framework, cx)
      })
    })
  })
}

/**
 * Callers learn the id before the first subscription tells it to the masters. So where there are logins,
 * it has the form that the masters reserve (`isIdOfTaskLogin`).
 */
function newFrameworkId(cx: Context, logins: LoginMode = 'none'): string {
  const id = cx.newId()
  return logins === 'none' ? id : `${id.replaceAll('-', '').slice(-20)}-scheduler`
}

/** Writes the framework's id before it is used. */
function withFrameworkId(
  { state, logins }: LeaderArgs,
  loaded: readonly StoredRecord[],
  cx: Context,
  then: (all: readonly StoredRecord[], framework: FrameworkRecord) => void,
): void {
  const known = loaded.find(({ name }) => name === frameworkRecord)
  if (known !== undefined) {
    then(loaded, known.document as FrameworkRecord)
    return
  }
  const record: FrameworkRecord = { id: newFrameworkId(cx, logins), isUnused: true }
  new RecordStore(cx, state, loaded).put(frameworkRecord, record, () =>
    loadRecords(cx, state, (all) => then(all, record)),
  )
}

/**
 * Without any work so far, it subscribes when the first comes. So clusters that do not use it never
 * list it.
 */
function subscribe(
  args: Leader,
  loaded: readonly StoredRecord[],
  { id, isUnused = false, former = [] }: FrameworkRecord,
  cx: Context,
): void {
  const services = loaded
    .filter(({ name }) => name.startsWith(servicePrefix))
    .map(({ document }) => document as Service)
  const jobs = loaded.filter(({ name }) => name.startsWith(jobPrefix)).map(jobFrom)
  const runs = jobs.flatMap(({ runs }) => runs)
  const members = [...services, ...runs].flatMap(({ members }) => members)
  // The last leader may have died before it sent the kill, so decide again.
  for (const task of members) delete task.ending
  let state: SchedulerState | undefined
  const retainedVolumes = loaded.filter(({ name }) => name.startsWith(storagePrefix))
  const named = loaded
    .filter(({ name }) => name.startsWith(namedPrefix))
    .map(({ document }) => document as NamedStorage)
  const storageRole = args.role === '*' ? args.name.replaceAll(/[^\w-]/g, '-') : args.role
  const roles = [args.role]
  // Only if needed, because access rules of the master may not allow this role.
  const withStorage = [
    ...retainedVolumes.map(({ name }) => name.slice(storagePrefix.length)),
    ...[...services.filter(hasStorage), ...named.filter(({ binding }) => binding)].map(
      ({ name }) => name,
    ),
  ]
  if (withStorage.some((name) => roleOfName(name) === undefined)) roles.push(storageRole)
  const framework = {
    id: { value: id },
    name: args.name,
    user: args.user,
    roles: [...new Set(roles)],
    ...(args.name !== schedulerFrameworkName && { labels: { labels: [{ key: schedulerLabel }] } }),
    failover_timeout: FAILOVER_SECONDS,
    checkpoint: true,
    capabilities: [
      { type: 'MULTI_ROLE' as const },
      { type: 'PARTITION_AWARE' as const },
      { type: 'RESERVATION_REFINEMENT' as const },
      // For the class "spare".
      { type: 'REVOCABLE_RESOURCES' as const },
      { type: 'SHARED_RESOURCES' as const },
      { type: 'GPU_RESOURCES' as const },
      { type: 'REGION_AWARE' as const },
    ],
  }
  const removedWriters = recoverRemovedWriters(loaded, members)
  const writers = Object.values(removedWriters).map(({ task }) => task)
  const tasks = [...members, ...writers, ...recoverRemovedTasks(named, members)].map(
    ({ task_id, agent_id }: TaskRecord) => ({
      taskId: task_id,
      agentId: agent_id,
    }),
  )
  const options = {
    framework,
    tasks,
    callbacks: callbacks(() => state as SchedulerState),
    deferred: isUnused,
  }
  const begin = (driver: Driver, own: Context) => {
    const records = new RecordStore(own, args.state, loaded)
    const defaults = { main: args.role, storage: storageRole }
    const roles = new FrameworkRoles(defaults, framework, driver, own, {
      names: () => [...created.workloads.values()].map(({ document }) => document.name),
      onAdded() {
        // The update has ended the suppression of all roles.
        created.isRevived.clear()
        scheduleEvaluation(created)
      },
    })
    const surveyor = new Surveyor(
      own,
      () => usageByAgent(created),
      () => scheduleEvaluation(created),
    )
    const rules = masterAcls(own)
    let isDeferred = isUnused
    const exclusive = new Exclusive(own, () => created.adoption?.restoredMs)
    if (retainedVolumes.length + named.length > 0) exclusive.working()
    const begin = () => {
      exclusive.working()
      if (!isDeferred) return
      isDeferred = false
      records.put(frameworkRecord, { id, former }, () => driver.subscribe())
    }
    const created: SchedulerState = createState({
      cx: own,
      driver,
      records,
      exclusive,
      evaluate,
      roles,
      surveyor,
      rules,
      secrets: { stored: new Map(), keys: new Keys(own, () => onKeysAdded(created)) },
      begin,
      logins: new Logins(own, args.logins ?? 'none', args.user),
      names: new Names(own, records, rules, [args.role, storageRole]),
    })
    state = created
    created.frameworkIds = [id, ...former]
    created.isSingleHost = args.isSingleHost ?? false
    created.removedWriters = removedWriters
    created.removals = removalsIn(loaded)
    for (const { name, document } of retainedVolumes) {
      created.retainedVolumes.set(
        name.slice(storagePrefix.length),
        (document as { homes: VolumeBindings }).homes,
      )
    }
    for (const storage of named) created.namedStorage.set(storage.name, storage)
    for (const service of services)
      addWorkload(created, new ServiceWorkload(service, serviceContext(created)))
    for (const job of jobs) addWorkload(created, new JobWorkload(job, created))
    serveFiles(created, loaded)
    loadSecrets(created, loaded)
    serveKeyReplacement(created, loaded)
    created.names.serve(created.workloads.values())
    created.logins.serve((outdated) => {
      // They can never log in again, and their successors get new logins.
      for (const { task_id, agent_id } of outdated) driver.kill(task_id, { agentId: agent_id })
      scheduleEvaluation(created)
    })
    const restore = restoreIn(loaded)
    if (restore !== undefined) created.adoption = new Adoption(created, restore)
    resumeTransfers(created, loaded, args.user)
    serveCalls(created, args.user, args.reservedPorts)
    exclusive.check()
    startAutoscaler(created)
  }
  const steadyClock = { notBeforeMs: latestTimeIn(loaded) }
  args.scheduler = cx.spawn({ ...scheduler(options, begin), restart: 'temporary', steadyClock })
}

function callbacks(state: () => SchedulerState): SchedulerCallbacks {
  return {
    subscribed({ masterInfo, preempts }) {
      state().subscribedMs = state().cx.now()
      state().isMasterPreempting = preempts
      state().logins.isMasterReady = !/^0\.[0-3]\./.test(masterInfo?.version ?? '0.0.0')
      state().region = masterInfo?.domain?.fault_domain?.region.name
      // It may have been cut off while another scheduler started.
      state().exclusive.check()
      state().adoption?.subscribed()
      state().offers.clear()
      // The master repeats those that still hold.
      for (const id of state().notices.keys()) endNotice(state(), id)
      state().isRevived.clear()
      state().roles.subscribeToNext()
      learnTeams(state())
      scheduleEvaluation(state())
    },
    disconnected() {
      state().subscribedMs = undefined
    },
    offers(offers) {
      for (const offer of offers) {
        state().offers.set(offer.id.value, offer)
        state().agents.set(offer.agent_id.value, { offer, atMs: state().cx.monotonic() })
      }
      keepAgents(state(), offers)
      followVolumes(state(), offers)
      scheduleEvaluation(state())
    },
    unsatisfiable: (all) => onUnsatisfiable(state(), all),
    rescinded: (offerId) => void state().offers.delete(offerId),
    failure({ agentId = '', executorId }) {
      if (executorId === undefined) state().agents.delete(agentId)
    },
    update: (status) => onStatusUpdate(state(), status),
    preemption: (preemption) => onPreemption(state(), preemption),
    inverseOfferRescinded: (id) => endNotice(state(), id),
    inverseOffers(offers, driver) {
      driver.acceptInverse(offers)
      vacateAgents(state(), offers)
    },
    error(error) {
      if (error.code !== 'FRAMEWORK_REMOVED') throw error
      // Its tasks are gone, too. Start again as a new framework.
      const { cx, records, frameworkIds, logins } = state()
      const id = newFrameworkId(cx, logins.mode)
      const next = { id, isUnused: true, former: frameworkIds.slice(0, FORMER_MAX) }
      records.put(frameworkRecord, next, () => {
        throw error
      })
    },
  }
}

/** Shares also limit what starts without a call, so a new leader cannot wait for the first one. */
function learnTeams(state: SchedulerState): void {
  const { rules, workloads, cx } = state
  const hasRoles = [...workloads.values()].some(({ document }) => roleOfName(document.name))
  if (!hasRoles || rules.known !== undefined) return
  rules.read(({ ok }) => {
    if (!ok) cx.after('learn teams', TEAMS_AGAIN_MS, () => learnTeams(state))
  })
}

function vacateAgents(state: SchedulerState, offers: readonly InverseOffer[]): void {
  const ids = new Set<string>()
  for (const { agent_id, unavailability } of offers) {
    if (agent_id === undefined) continue
    ids.add(agent_id.value)
    state.maintenance.set(agent_id.value, maintenanceMs({ unavailability }))
  }
  for (const { workload } of tasksOn(state, ids)) state.dirty.add(workload.record)
  scheduleEvaluation(state)
}

/** If the maintenance of an agent was cancelled, or its drain has ended, its tasks may stay. */
function keepAgents(state: SchedulerState, offers: readonly Offer[]): void {
  const ids = new Set<string>()
  for (const { agent_id, unavailability } of offers) {
    if (unavailability === undefined && state.maintenance.delete(agent_id.value))
      ids.add(agent_id.value)
  }
  for (const { workload, task } of tasksOn(state, ids)) {
    delete task.leaving
    state.dirty.add(workload.record)
  }
}

function tasksOn({ tasks }: SchedulerState, agentIds: ReadonlySet<string>) {
  if (agentIds.size === 0) return []
  return [...tasks.values()].filter(({ task }) => agentIds.has(task.agent_id))
}
