/** What the master tells the scheduler, and which parts learn of it. */

import type { InverseOffer, Offer } from '../../protocol/v1/index.ts'
import { isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import { isPartTaskId, roleOfName } from '../../protocol/work/names.ts'
import type { Preemption, SchedulerCallbacks } from '../../src/framework/index.ts'
import { askAgent } from './core/requests.ts'
import { maintenanceMs, saveWorkload, scheduleEvaluation } from './core/state.ts'
import {
  clearMaintenance,
  markDirty,
  setContainer,
  setMaintenance,
  untrackTask,
  updateMaster,
} from './core/tables.ts'
import { applyStatus } from './core/task-records.ts'
import { noteStorageUse } from './data/named.ts'
import { followRemovedTask } from './data/removed-tasks.ts'
import { noteReturnedData } from './data/unrestored.ts'
import { followVolumes } from './data/volumes/moved.ts'
import { onUnsatisfiable } from './placement/feasibility.ts'
import { addOffer, dropAgent, dropOffer, onSubscribed, promiseAgent } from './placement/place.ts'
import { claimForRestart } from './placement/restarts.ts'
import { followImages } from './services/images.ts'
import { learnEntityVersions } from './services/updates/entity-versions.ts'
import { ServiceWorkload } from './services/workload.ts'
import type { SchedulerState } from './state.ts'

const TEAMS_AGAIN_MS = 5000

/** @param state exists once the scheduler's actor has started */
export function callbacks(state: () => SchedulerState): SchedulerCallbacks {
  return {
    subscribed: (subscription) => onMaster(state(), subscription),
    disconnected() {
      updateMaster(state(), { subscribedMs: undefined })
    },
    offers(offers) {
      state().adoption?.onOffers(offers)
      for (const offer of offers) addOffer(state().placement, offer)
      keepAgents(state(), offers)
      followVolumes(state().data, offers)
      scheduleEvaluation(state())
    },
    unsatisfiable: (all) => onUnsatisfiable(state().placement, all),
    rescinded: (offerId) => dropOffer(state().placement, offerId),
    failure({ agentId = '', executorId }) {
      if (executorId === undefined) dropAgent(state().placement, agentId)
    },
    update: (status) => onStatusUpdate(state(), status),
    preemption: (preemption) => onPreemption(state(), preemption),
    inverseOfferRescinded: (id) => endNotice(state(), id),
    inverseOffers(offers, driver) {
      driver.acceptInverse(offers)
      vacateAgents(state(), offers)
    },
  }
}

type Subscription = Parameters<NonNullable<SchedulerCallbacks['subscribed']>>[0]

function onMaster(state: SchedulerState, subscription: Subscription): void {
  const { masterInfo: info, preempts, nominationTimeoutMs } = subscription
  updateMaster(state, {
    subscribedMs: state.cx.now(),
    region: info?.domain?.fault_domain?.region.name,
    isPreempting: preempts,
    nominationTimeoutMs,
  })
  // It may have been cut off while another scheduler started.
  state.exclusive.check()
  state.adoption?.subscribed()
  onSubscribed(state.placement, true)
  // The master repeats those that still hold.
  for (const id of state.notices.keys()) endNotice(state, id)
  state.roles.subscribeToNext()
  learnTeams(state)
  scheduleEvaluation(state)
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
    setMaintenance(state, agent_id.value, maintenanceMs({ unavailability }))
  }
  for (const { workload } of tasksOn(state, ids)) markDirty(state, workload.record)
  scheduleEvaluation(state)
}

/** If the maintenance of an agent was cancelled, or its drain has ended, its tasks may stay. */
function keepAgents(state: SchedulerState, offers: readonly Offer[]): void {
  const ids = new Set<string>()
  for (const { agent_id, unavailability } of offers) {
    if (unavailability === undefined && clearMaintenance(state, agent_id.value))
      ids.add(agent_id.value)
  }
  for (const { workload, task } of tasksOn(state, ids)) {
    delete task.leaving
    markDirty(state, workload.record)
  }
}

function tasksOn({ tasks }: SchedulerState, agentIds: ReadonlySet<string>) {
  if (agentIds.size === 0) return []
  return [...tasks.values()].filter(({ task }) => agentIds.has(task.agent_id))
}

/** Resolves when the consequences are written, so that the status can be acknowledged. */
export function onStatusUpdate(
  state: SchedulerState,
  status: TaskStatus,
): Promise<void> | undefined {
  const taskId = status.task_id.value
  followImages(state.services, status)
  // The main task tells what becomes of its init tasks and sidecars.
  if (isPartTaskId(taskId)) return undefined
  const known = state.tasks.get(taskId)
  const nowMs = state.cx.now()
  // TASK_UNKNOWN: the master no longer knows the agent.
  const isOver = isTerminal(status.state) || status.state === 'TASK_UNKNOWN'
  const isRemoved = followRemovedTask(state.data, status, isOver)
  if (isRemoved) scheduleEvaluation(state)
  if (state.adoption?.onStatus(status) && !isRemoved) return undefined
  if (isOver) state.logins.end(taskId)
  if (known === undefined) {
    // Its service was removed while the agent was unreachable.
    // Without that agent's id, the master would call the task unknown, which counts as its end.
    if (!isOver && status.state !== 'TASK_UNREACHABLE')
      state.driver.kill(taskId, { ...(status.agent_id && { agentId: status.agent_id.value }) })
    return undefined
  }
  const { workload, task } = known
  noteStorageUse(state.data, known, status)
  if (status.state === 'TASK_RUNNING') noteReturnedData(state.data, workload, task)
  const container = status.container_status?.container_id
  if (container !== undefined) setContainer(state, task, container)
  const [network] = status.container_status?.network_infos ?? []
  const address = network?.ip_addresses?.[0]?.ip_address
  const field = task.mapped ? 'inner_address' : 'address'
  // Until a task has its own network, the agent reports the address of the host.
  const isOwn = !task.mapped || network?.name !== undefined
  const isPlaced = isOwn && address !== undefined && address !== task[field]
  if (isPlaced) task[field] = address
  if (!isOver) {
    const mayHaveMoved = status.reason === 'REASON_AGENT_REREGISTERED'
    if (task.mapped && (task.address === undefined || mayHaveMoved)) {
      // Other hosts cannot reach its own address. Until its agent reports the host's, they use its name.
      askAgent(state.cx, task.agent_id, (info) => {
        if (!info?.ip || info.ip === task.address) return
        task.address = info.ip
        saveWorkload(state, workload)
      })
    }
    if (applyStatus(task, status, nowMs) || isPlaced) {
      if (task.leaving) setMaintenance(state, task.agent_id, nowMs)
      if (task.healthy && workload instanceof ServiceWorkload)
        learnEntityVersions(state, workload, task)
      saveWorkload(state, workload)
    }
    return undefined
  }
  if (task.preempted_for !== undefined)
    promiseAgent(state.placement, task.agent_id, task.preempted_for)
  claimForRestart(state.placement, workload, task)
  untrackTask(state, taskId)
  workload.ended(task, status, nowMs)
  return new Promise((resolve) => saveWorkload(state, workload, resolve))
}

/** Unlike maintenance, it concerns only the named tasks, and others may start on their agent. */
function onPreemption(state: SchedulerState, preemption: Preemption): void {
  const { id, role, taskIds, deadlineMs } = preemption
  state.notices.set(id, taskIds)
  for (const { workload, task } of taskIds.flatMap((id) => state.tasks.get(id) ?? [])) {
    if (task.ending === true) continue
    state.cx.log('info', `the master wants ${task.task_id} back for the role ${role}`)
    task.preempted_for = role
    promiseAgent(state.placement, task.agent_id, role, Math.max(0, deadlineMs - state.cx.now()))
    workload.giveBack(task, state.cx.now(), deadlineMs)
    saveWorkload(state, workload)
  }
}

/** The preemption is over, or no longer needed. */
function endNotice(state: SchedulerState, id: string): void {
  const taskIds = state.notices.get(id) ?? []
  state.notices.delete(id)
  for (const { workload, task } of taskIds.flatMap((each) => state.tasks.get(each) ?? [])) {
    if (workload.keep === undefined) continue
    workload.keep(task, state.cx.now())
    saveWorkload(state, workload)
  }
}
