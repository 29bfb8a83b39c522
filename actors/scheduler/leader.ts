/**
 * What the elected scheduler does with its records (machine.ts). It subscribes with the id of its
 * predecessor, so that it gets the existing tasks. From then on everything happens in the SDK's
 * actor, whose callbacks (events.ts) update the parts.
 */

import { taskUser } from '../../protocol/agent/task-user.ts'
import { frameworkRecord } from '../../protocol/work/backups.ts'
import { schedulerFrameworkName, schedulerLabel } from '../../protocol/work/framework.ts'
import { roleOfName } from '../../protocol/work/names.ts'
import { type Driver, type SchedulerCallbacks, scheduler } from '../../src/framework/index.ts'
import type { ChildSpec, Context, Pid } from '../../src/runtime/index.ts'
import { Adoption } from './adoption/adoption.ts'
import { restoreIn } from './adoption/loading.ts'
import { expireJobs } from './api/calls/removal.ts'
import { serveCalls } from './api/serve.ts'
import { Books } from './core/books.ts'
import { Exclusive, whenAlone } from './core/exclusive.ts'
import { masterAcls } from './core/requests.ts'
import { FrameworkRoles } from './core/roles.ts'
import { addWorkload, type Core, scheduleEvaluation } from './core/state.ts'
import {
  latestTimeIn,
  RecordStore,
  type StoredRecord,
  storedAs,
  storedUnder,
} from './core/store.ts'
import { Surveyor } from './core/survey.ts'
import { jobPrefix, servicePrefix } from './core/workload.ts'
import { namedPrefix } from './data/mounts.ts'
import { removedTasksIn } from './data/removed-tasks.ts'
import { loadData, storagePrefix } from './data/state.ts'
import { evaluate } from './evaluate.ts'
import { callbacks, onStatusUpdate } from './events.ts'
import { JobWorkload } from './jobs/workload.ts'
import type { LoginMode } from './logins/list.ts'
import type { Defaults } from './migration/former-default.ts'
import { learnFormerTeams } from './migration/open-services.ts'
import { migrateJob, migrateService } from './migration/records.ts'
import { onSubscribed } from './placement/place.ts'
import { serveKeyReplacement } from './secrets/replacement.ts'
import { serviceContext } from './services/context.ts'
import { watchNodeProblems } from './services/node-problems.ts'
import { startAutoscaler } from './services/scaling/autoscaler.ts'
import { hasStorage, type Service } from './services/service.ts'
import { beginUpdates } from './services/updates/secrets.ts'
import { ServiceWorkload } from './services/workload.ts'
import { createParts, type SchedulerState } from './state.ts'
import { resumeTransfers } from './transfers/lifecycle.ts'
import { resumeRestores } from './transfers/snapshots.ts'

export interface LeaderArgs extends Pick<Core, 'isSingleHost'> {
  /** The state with the records. */
  readonly state: Pid
  /** The framework's. */
  readonly name: string
  readonly role: string
  readonly user: string
  /** The user of tasks that name none. Default: `taskUser`. */
  readonly defaultUser: string | undefined
  /** Ports that no team may route. */
  readonly reservedPorts: readonly number[]
  readonly logins: LoginMode
}

interface FrameworkRecord {
  readonly id: string
  /** The framework has never subscribed, because there was no work for it. */
  readonly isUnused?: boolean
  /** Ids from before it was torn down, the latest first. Their sandboxes may still exist. */
  readonly former?: readonly string[]
}
const FORMER_MAX = 10
/** Tasks survive a week without a scheduler. */
const FAILOVER_SECONDS = 7 * 86_400
/** Thousands of tasks may be starting, so ask about them less often than other frameworks do. */
const SILENCE_MS = 30_000

/** Revocable resources are for the class "spare". */
const capabilities = [
  'MULTI_ROLE',
  'PARTITION_AWARE',
  'RESERVATION_REFINEMENT',
  'REVOCABLE_RESOURCES',
  'SHARED_RESOURCES',
  'GPU_RESOURCES',
  'REGION_AWARE',
] as const

const workloadPrefixes = [servicePrefix, jobPrefix, storagePrefix, namedPrefix]

/** Calls `then` with the work in the records, unless another scheduler serves the cluster. */
export function prepare(
  args: LeaderArgs,
  loaded: readonly StoredRecord[],
  cx: Context,
  then: (work: Work) => void,
): void {
  const hasWork = loaded.some(({ name }) => workloadPrefixes.some((each) => name.startsWith(each)))
  whenAlone({ hasWork, isNew: loaded.length === 0 }, cx, () =>
    withFrameworkId(args, loaded, cx, (all) =>
      learnFormerTeams(cx, all, args.role, (isOutside) => then(workIn(all, args, isOutside))),
    ),
  )
}

/**
 * Callers learn the id before the first subscription tells it to the masters. So where there are logins,
 * it has the form that the masters reserve (`isIdOfTaskLogin`).
 */
function newFrameworkId(cx: Context, logins: LoginMode): string {
  const id = cx.newId()
  return logins === 'none' ? id : `${id.replaceAll('-', '').slice(-20)}-scheduler`
}

/** Writes the framework's id before it is used. */
function withFrameworkId(
  { state, logins }: LeaderArgs,
  loaded: readonly StoredRecord[],
  cx: Context,
  then: (all: readonly StoredRecord[]) => void,
): void {
  if (storedAs(loaded, frameworkRecord) !== undefined) return void then(loaded)
  const records = new RecordStore(cx, state, [])
  const record: FrameworkRecord = { id: newFrameworkId(cx, logins), isUnused: true }
  records.put(frameworkRecord, record, () => then([...loaded, records.stored(frameworkRecord)]))
}

/** The records that the scheduler needs before its actor starts. */
function workIn(
  loaded: readonly StoredRecord[],
  defaults: Defaults,
  isOutsideTeams: (name: string) => boolean,
) {
  const services = storedUnder<Service>(loaded, servicePrefix).map(([, service]) =>
    migrateService(service, { ...defaults, isOutsideTeams: isOutsideTeams(service.name) }),
  )
  const jobs = loaded
    .filter(({ name }) => name.startsWith(jobPrefix))
    .map((job) => migrateJob(job, defaults))
  const members = [...services, ...jobs.flatMap(({ runs }) => runs)].flatMap(
    ({ members }) => members,
  )
  // The last leader may have died before it sent the kill, so decide again.
  for (const task of members) delete task.ending
  const record = storedAs(loaded, frameworkRecord) as FrameworkRecord
  return { loaded, record, services, jobs, members, data: loadData(loaded, members) }
}

export type Work = ReturnType<typeof workIn>

function storageRoleOf({ role, name }: LeaderArgs): string {
  return role === '*' ? name.replaceAll(/[^\w-]/g, '-') : role
}

function frameworkOf(args: LeaderArgs, { record, services, data }: Work) {
  const named = [...data.namedStorage.values()].filter(({ binding }) => binding)
  const withStorage = [
    ...data.retainedVolumes.keys(),
    ...[...services.filter(hasStorage), ...named].map(({ name }) => name),
  ]
  // Only if needed, because access rules of the master may not allow this role.
  const needsStorageRole = withStorage.some((name) => roleOfName(name) === undefined)
  return {
    id: { value: record.id },
    name: args.name,
    user: args.user,
    roles: [...new Set([args.role, ...(needsStorageRole ? [storageRoleOf(args)] : [])])],
    ...(args.name !== schedulerFrameworkName && { labels: { labels: [{ key: schedulerLabel }] } }),
    failover_timeout: FAILOVER_SECONDS,
    checkpoint: true,
    capabilities: capabilities.map((type) => ({ type })),
  }
}

/** Without any work so far, it subscribes when the first comes. So clusters that do not use it never list it. */
export function schedulerOf(args: LeaderArgs, work: Work): ChildSpec {
  const { loaded, record } = work
  const framework = frameworkOf(args, work)
  let state: SchedulerState
  const options = {
    framework,
    tasks: [...work.members, ...removedTasksIn(work.data)].map(({ task_id, agent_id }) => ({
      taskId: task_id,
      agentId: agent_id,
    })),
    callbacks: {
      ...callbacks(() => state),
      error(error) {
        if (error.code !== 'FRAMEWORK_REMOVED') throw error
        // Its tasks are gone, too. Start again as a new framework.
        const former = state.frameworkIds.slice(0, FORMER_MAX)
        const next = { id: newFrameworkId(state.cx, args.logins), isUnused: true, former }
        state.records.put(frameworkRecord, next, () => {
          throw error
        })
      },
    } satisfies SchedulerCallbacks,
    deferred: record.isUnused ?? false,
    silenceMs: SILENCE_MS,
  }
  const begin = (driver: Driver, cx: Context) => {
    driver.useRawStatuses()
    state = createState(args, work, framework, driver, cx)
    start(state, work)
    serveCalls(state, loaded, args.reservedPorts)
    state.exclusive.check()
    startAutoscaler(state)
    watchNodeProblems(state.services)
    expireJobs(state)
  }
  const steadyClock = { notBeforeMs: latestTimeIn(loaded) }
  return { ...scheduler(options, begin), restart: 'temporary', steadyClock }
}

function createState(
  args: LeaderArgs,
  { loaded, data, record: { id, isUnused = false, former = [] } }: Work,
  framework: ReturnType<typeof frameworkOf>,
  driver: Driver,
  cx: Context,
): SchedulerState {
  const records = new RecordStore(cx, args.state, loaded)
  const defaults = { main: args.role, storage: storageRoleOf(args) }
  const roles = new FrameworkRoles(defaults, framework, driver, cx, {
    names: () => [...state.workloads.values()].map(({ document }) => document.name),
    onAdded() {
      onSubscribed(state.placement, false)
      scheduleEvaluation(state)
    },
  })
  const restore = restoreIn(loaded)
  const restoredMs = restore && (restore.restored_ms ?? Math.floor(cx.now()))
  const exclusive = new Exclusive(cx, restoredMs)
  const books = new Books(roles)
  let isDeferred = isUnused
  const core: Core = {
    cx,
    driver,
    records,
    roles,
    restoredMs,
    rules: masterAcls(cx),
    frameworkUser: args.user,
    defaultUser: args.defaultUser ?? taskUser.name,
    isSingleHost: args.isSingleHost,
    master: {},
    workloads: new Map(),
    dirty: new Set(),
    plans: new Map(),
    tasks: new Map(),
    books,
    surveyor: new Surveyor(cx, books, () => scheduleEvaluation(state)),
    containers: new WeakMap(),
    maintenance: new Map(),
    begin() {
      exclusive.working()
      if (isDeferred) records.put(frameworkRecord, { id, former }, () => driver.subscribe())
      isDeferred = false
    },
    evaluate: () => evaluate(state),
    report: (status) => void onStatusUpdate(state, status),
  }
  const parts = createParts(core, loaded, data, args.logins)
  const own = { exclusive, frameworkIds: [id, ...former], notices: new Map() }
  const state: SchedulerState = { ...core, ...parts, ...own }
  return state
}

/** Adds the stored workloads, and goes on with what the last leader has begun. */
function start(state: SchedulerState, { loaded, services, jobs, members }: Work): void {
  const { data, logins, secrets, driver } = state
  if (data.retainedVolumes.size + data.namedStorage.size > 0) state.exclusive.working()
  for (const each of services)
    addWorkload(state, new ServiceWorkload(each, serviceContext(state.services)))
  for (const each of jobs) {
    const workload = new JobWorkload(each, state.jobs)
    addWorkload(state, workload)
    for (const run of each.runs) state.jobs.submissions.add(workload, run)
  }
  for (const task of members) logins.add(task)
  for (const [name, { is_new, author }] of secrets.stored)
    if (is_new) beginUpdates(state.services, name, author)
  serveKeyReplacement(secrets, loaded)
  state.names.serve(state.workloads.values())
  logins.serve((outdated) => {
    // They can never log in again, and their successors get new logins.
    for (const { task_id, agent_id } of outdated) driver.kill(task_id, { agentId: agent_id })
    scheduleEvaluation(state)
  })
  const restore = restoreIn(loaded)
  if (restore !== undefined) state.adoption = new Adoption(data, logins, restore)
  resumeRestores(data, loaded)
  resumeTransfers(data, loaded)
}
