/**
 * The elected scheduler. It reads the records, and subscribes with the id of its predecessor, so
 * that it gets the existing tasks. From then on everything happens in the SDK's actor, whose
 * callbacks call the desk.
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
import { serve } from './api/calls.ts'
import { removalsIn } from './api/idempotency.ts'
import { look } from './evaluate.ts'
import { Exclusive, whenAlone } from './exclusive.ts'
import type { Job } from './jobs/reconciler.ts'
import { JobWork, jobPrefix } from './jobs/workload.ts'
import { scaleAll } from './services/autoscaler.ts'
import { followVolumes } from './services/moved-volumes.ts'
import { hasStorage, type Service } from './services/reconciler.ts'
import type { Homes } from './services/storage.ts'
import { storagePrefix } from './services/storage-calls.ts'
import { isServed, ServiceWork, servicePrefix } from './services/workload.ts'
import { type Desk, enter, lookSoon, maintenanceMs, newDesk, updated } from './state.ts'
import { type Loaded, load, Records } from './store.ts'
import type { Member } from './task-records.ts'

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

const workPrefixes = [servicePrefix, jobPrefix, storagePrefix]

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
      load(cx, args.state, (loaded) => {
        const hasWork = loaded.some(({ name }) =>
          workPrefixes.some((each) => name.startsWith(each)),
        )
        whenAlone({ hasWork, isNew: loaded.length === 0 }, cx, () => identified(args, loaded, cx))
      })
    },
  },
  exited(_args, { pid, reason }, cx) {
    if (!reason.lasting) throw new Error(`${pid} ended: ${describe(reason)}`)
    cx.stop(undefined, reason)
  },
})

/** Writes the framework's id before it is used. */
function identified(args: LeaderArgs, loaded: readonly Loaded[], cx: Context): void {
  const known = loaded.find(({ name }) => name === frameworkRecord)
  if (known !== undefined) {
    subscribe(args, loaded, known.document as FrameworkRecord, cx)
    return
  }
  const record: FrameworkRecord = { id: cx.newId(), isUnused: true }
  new Records(cx, args.state, loaded).put(frameworkRecord, record, () =>
    load(cx, args.state, (all) => subscribe(args, all, record, cx)),
  )
}

/**
 * Without any work so far, it subscribes when the first comes. So clusters that do not use it never
 * list it.
 */
function subscribe(
  args: LeaderArgs,
  loaded: readonly Loaded[],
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
  for (const member of members) delete member.ending
  let desk: Desk | undefined
  const kept = loaded.filter(({ name }) => name.startsWith(storagePrefix))
  const storageRole = args.role === '*' ? args.name.replaceAll(/[^\w-]/g, '-') : args.role
  const roles = [args.role]
  // Only if needed, because access rules of the master may not allow this role.
  if (kept.length > 0 || services.some(hasStorage)) roles.push(storageRole)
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
  const tasks = members.map(({ task_id, agent_id }: Member) => ({
    taskId: task_id,
    agentId: agent_id,
  }))
  const options = {
    framework,
    tasks,
    callbacks: callbacks(() => desk as Desk),
    deferred: isUnused,
  }
  const begin = (driver: Driver, own: Context) => {
    const records = new Records(own, args.state, loaded)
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
    if (kept.length > 0) exclusive.working()
    const begin = () => {
      exclusive.working()
      if (!isDeferred) return
      isDeferred = false
      records.put(frameworkRecord, { id }, () => driver.subscribe())
    }
    const made = newDesk({ cx: own, driver, records, exclusive, look, roles, begin })
    desk = made
    made.removals = removalsIn(loaded)
    for (const { name, document } of kept) {
      made.kept.set(name.slice(storagePrefix.length), (document as { homes: Homes }).homes)
    }
    for (const service of services) enter(made, new ServiceWork(service, isServed(made)))
    for (const job of jobs) enter(made, new JobWork(job, made))
    serve(made, args.user)
    exclusive.check()
    scaleAll(made)
  }
  cx.spawn({ ...scheduler(options, begin), restart: 'temporary' })
}

function callbacks(desk: () => Desk): SchedulerCallbacks {
  return {
    subscribed({ masterInfo }) {
      desk().region = masterInfo?.domain?.fault_domain?.region.name
      // It may have been cut off while another scheduler started.
      desk().exclusive.check()
      desk().offers.clear()
      desk().asks.clear()
      lookSoon(desk())
    },
    offers(offers) {
      for (const offer of offers) {
        desk().offers.set(offer.id.value, offer)
        desk().agents.set(offer.agent_id.value, { offer, atMs: desk().cx.monotonic() })
        if (offer.unavailability === undefined) keepAgent(desk(), offer.agent_id.value)
      }
      followVolumes(desk(), offers)
      lookSoon(desk())
    },
    unsatisfiable: (all) => desk().prospects.told(all),
    rescinded: (offerId) => void desk().offers.delete(offerId),
    failure({ agentId = '', executorId }) {
      if (executorId === undefined) desk().agents.delete(agentId)
    },
    update: (status) => updated(desk(), status),
    inverseOffers(offers, driver) {
      driver.acceptInverse(offers)
      for (const { agent_id, unavailability } of offers) {
        if (agent_id !== undefined)
          leaveAgent(desk(), agent_id.value, maintenanceMs({ unavailability }))
      }
    },
    error(error) {
      if (error.code !== 'FRAMEWORK_REMOVED') throw error
      // Its tasks are gone, too. Start again as a new framework.
      desk().records.remove(frameworkRecord, () => {
        throw error
      })
    },
  }
}

function leaveAgent(desk: Desk, agentId: string, beginMs: number): void {
  desk.maintenance.set(agentId, beginMs)
  touch(desk, agentId)
  lookSoon(desk)
}

/** Its maintenance was cancelled, or its drain has ended, so tasks may stay. */
function keepAgent(desk: Desk, agentId: string): void {
  if (!desk.maintenance.delete(agentId)) return
  for (const { member } of desk.tasks.values()) {
    if (member.agent_id === agentId) delete member.leaving
  }
  touch(desk, agentId)
}

/** Has all services and jobs with tasks on the agent decide again. */
function touch(desk: Desk, agentId: string): void {
  for (const { work, member } of desk.tasks.values()) {
    if (member.agent_id === agentId) desk.touched.add(work.record)
  }
}
