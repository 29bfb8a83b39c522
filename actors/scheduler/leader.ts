/**
 * The elected scheduler. It reads the records, and subscribes with the id of its predecessor, so
 * that it gets the existing tasks. From then on everything happens in the SDK's actor, whose
 * callbacks update the scheduler's state.
 *
 * It is supervised together with its election: if one of them fails, both start again. If the
 * cluster has an unrelated scheduler, it may end, and its node with it (exclusive.ts).
 */
import { Elected } from '../../protocol/election.ts'
import { type Driver, type SchedulerCallbacks, scheduler } from '../../src/framework/index.ts'
import {
  type ChildSpec,
  type Context,
  child,
  describe,
  type Pid,
  table,
} from '../../src/runtime/index.ts'
import { serveCalls } from './api/calls.ts'
import { removalsIn } from './api/idempotency.ts'
import { evaluate } from './evaluate.ts'
import { Exclusive, whenAlone } from './exclusive.ts'
import type { Job } from './jobs/reconciler.ts'
import { JobWorkload, jobPrefix } from './jobs/workload.ts'
import { onUnsatisfiable } from './placement/feasibility.ts'
import { startAutoscaler } from './services/autoscaler.ts'
import { followVolumes } from './services/moved-volumes.ts'
import { hasStorage, type Service } from './services/reconciler.ts'
import type { VolumeBindings } from './services/storage.ts'
import { storagePrefix } from './services/storage-calls.ts'
import { isServed, ServiceWorkload, servicePrefix } from './services/workload.ts'
import {
  addWorkload,
  createState,
  maintenanceMs,
  onStatusUpdate,
  type SchedulerState,
  scheduleEvaluation,
} from './state.ts'
import { loadRecords, RecordStore, type StoredRecord } from './store.ts'
import type { TaskRecord } from './task-records.ts'

export interface LeaderArgs {
  /** The state with the records. */
  readonly state: Pid
  /** Of the framework. */
  readonly name: string
  readonly role: string
  /** Default user of tasks. */
  readonly user: string
}

/** The variable with the framework's id. */
const frameworkRecord = 'framework'
interface FrameworkRecord {
  readonly id: string
  /** The framework has never subscribed, because there was no work for it. */
  readonly isUnused?: boolean
}
/** Tasks survive a week without a scheduler. */
const FAILOVER_SECONDS = 7 * 86_400

const workloadPrefixes = [servicePrefix, jobPrefix, storagePrefix]

export const LEADER_ID = 'scheduler-leader'

export function leader(args: LeaderArgs): ChildSpec {
  return child({ id: LEADER_ID, behaviour, args, restart: 'transient', significant: true })
}

const behaviour = table<LeaderArgs, readonly [typeof Elected], LeaderArgs>({
  label: 'scheduler leader',
  messages: [Elected],
  init: (args) => args,
  handlers: {
    ELECTED(args, _elected, cx) {
      cx.log('info', 'became the leading scheduler')
      loadRecords(cx, args.state, (loaded) => {
        const hasWork = loaded.some(({ name }) =>
          workloadPrefixes.some((each) => name.startsWith(each)),
        )
        whenAlone({ hasWork, isNew: loaded.length === 0 }, cx, () =>
          ensureFrameworkId(args, loaded, cx),
        )
      })
    },
  },
  exited(_args, { pid, reason }, cx) {
    if (!reason.lasting) throw new Error(`${pid} ended: ${describe(reason)}`)
    cx.stop(undefined, reason)
  },
})

/** Writes the framework's id before it is used. */
function ensureFrameworkId(args: LeaderArgs, loaded: readonly StoredRecord[], cx: Context): void {
  const known = loaded.find(({ name }) => name === frameworkRecord)
  if (known !== undefined) {
    subscribe(args, loaded, known.document as FrameworkRecord, cx)
    return
  }
  const record: FrameworkRecord = { id: cx.newId(), isUnused: true }
  new RecordStore(cx, args.state, loaded).put(frameworkRecord, record, () =>
    loadRecords(cx, args.state, (all) => subscribe(args, all, record, cx)),
  )
}

/**
 * Without any work so far, it subscribes when the first comes. So clusters that do not use it never
 * list it.
 */
function subscribe(
  args: LeaderArgs,
  loaded: readonly StoredRecord[],
  { id, isUnused = false }: FrameworkRecord,
  cx: Context,
): void {
  const services = loaded
    .filter(({ name }) => name.startsWith(servicePrefix))
    .map(({ document }) => document as Service)
  const jobs = loaded
    .filter(({ name }) => name.startsWith(jobPrefix))
    .map(({ document }) => document as Job)
  const runs = jobs.flatMap(({ runs }) => runs)
  const members = [...services, ...runs].flatMap(({ members }) => members)
  // The last leader may have died before it sent the kill, so decide again.
  for (const task of members) delete task.ending
  let state: SchedulerState | undefined
  const retainedVolumes = loaded.filter(({ name }) => name.startsWith(storagePrefix))
  const storageRole = args.role === '*' ? args.name.replaceAll(/[^\w-]/g, '-') : args.role
  const roles = [args.role]
  // Only if needed, because access rules of the master may not allow this role.
  if (retainedVolumes.length > 0 || services.some(hasStorage)) roles.push(storageRole)
  const framework = {
    id: { value: id },
    name: args.name,
    user: args.user,
    roles: [...new Set(roles)],
    failover_timeout: FAILOVER_SECONDS,
    checkpoint: true,
    capabilities: [
      { type: 'MULTI_ROLE' as const },
      { type: 'PARTITION_AWARE' as const },
      { type: 'RESERVATION_REFINEMENT' as const },
      // For the class "spare".
      { type: 'REVOCABLE_RESOURCES' as const },
      { type: 'GPU_RESOURCES' as const },
      { type: 'REGION_AWARE' as const },
    ],
  }
  const tasks = members.map(({ task_id, agent_id }: TaskRecord) => ({
    taskId: task_id,
    agentId: agent_id,
  }))
  const options = {
    framework,
    tasks,
    callbacks: callbacks(() => state as SchedulerState),
    deferred: isUnused,
  }
  const begin = (driver: Driver, own: Context) => {
    const records = new RecordStore(own, args.state, loaded)
    const add = (role: string) => {
      if (framework.roles.includes(role)) return
      // For later subscriptions.
      framework.roles.push(role)
      driver.call({
        type: 'UPDATE_FRAMEWORK',
        framework_id: framework.id,
        update_framework: { framework_info: framework },
      })
    }
    const roles = { main: args.role, storage: storageRole, add }
    let isDeferred = isUnused
    const exclusive = new Exclusive(own)
    if (retainedVolumes.length > 0) exclusive.working()
    const begin = () => {
      exclusive.working()
      if (!isDeferred) return
      isDeferred = false
      records.put(frameworkRecord, { id }, () => driver.subscribe())
    }
    const created = createState({ cx: own, driver, records, exclusive, evaluate, roles, begin })
    state = created
    created.removals = removalsIn(loaded)
    for (const { name, document } of retainedVolumes) {
      created.retainedVolumes.set(
        name.slice(storagePrefix.length),
        (document as { homes: VolumeBindings }).homes,
      )
    }
    for (const service of services)
      addWorkload(created, new ServiceWorkload(service, isServed(created)))
    for (const job of jobs) addWorkload(created, new JobWorkload(job, created))
    serveCalls(created, args.user)
    exclusive.check()
    startAutoscaler(created)
  }
  cx.spawn({ ...scheduler(options, begin), restart: 'temporary' })
}

function callbacks(state: () => SchedulerState): SchedulerCallbacks {
  return {
    subscribed({ masterInfo }) {
      state().region = masterInfo?.domain?.fault_domain?.region.name
      // It may have been cut off while another scheduler started.
      state().exclusive.check()
      state().offers.clear()
      state().isRevived.clear()
      scheduleEvaluation(state())
    },
    offers(offers) {
      for (const offer of offers) {
        state().offers.set(offer.id.value, offer)
        state().agents.set(offer.agent_id.value, { offer, atMs: state().cx.monotonic() })
        if (offer.unavailability === undefined) keepAgent(state(), offer.agent_id.value)
      }
      followVolumes(state(), offers)
      scheduleEvaluation(state())
    },
    unsatisfiable: (all) => onUnsatisfiable(state(), all),
    rescinded: (offerId) => void state().offers.delete(offerId),
    failure({ agentId = '', executorId }) {
      if (executorId === undefined) state().agents.delete(agentId)
    },
    update: (status) => onStatusUpdate(state(), status),
    inverseOffers(offers, driver) {
      driver.acceptInverse(offers)
      for (const { agent_id, unavailability } of offers) {
        if (agent_id !== undefined)
          vacateAgent(state(), agent_id.value, maintenanceMs({ unavailability }))
      }
    },
    error(error) {
      if (error.code !== 'FRAMEWORK_REMOVED') throw error
      // Its tasks are gone, too. Start again as a new framework.
      state().records.remove(frameworkRecord, () => {
        throw error
      })
    },
  }
}

function vacateAgent(state: SchedulerState, agentId: string, beginMs: number): void {
  state.maintenance.set(agentId, beginMs)
  markAgentDirty(state, agentId)
  scheduleEvaluation(state)
}

/** Its maintenance was cancelled, or its drain has ended, so tasks may stay. */
function keepAgent(state: SchedulerState, agentId: string): void {
  if (!state.maintenance.delete(agentId)) return
  for (const { task } of state.tasks.values()) {
    if (task.agent_id === agentId) delete task.leaving
  }
  markAgentDirty(state, agentId)
}

/** Marks the workloads with tasks on the agent for evaluation. */
function markAgentDirty(state: SchedulerState, agentId: string): void {
  for (const { workload, task } of state.tasks.values()) {
    if (task.agent_id === agentId) state.dirty.add(workload.record)
  }
}
