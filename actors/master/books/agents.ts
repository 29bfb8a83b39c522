/** Transitions of agents: they are added, disconnected, reconnected and removed. */

import { isDeepStrictEqual } from 'node:util'
import type { RunningExecutor } from '../../../protocol/agent/index.ts'
import {
  ActivateAgent,
  AddAgents,
  DeactivateAgent,
  RemoveAgent,
  UpdateUnavailability,
} from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import {
  type AgentCapabilityType,
  isTerminal,
  type Operation,
  type Resource,
  type Task,
  type TaskStatusReason,
} from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Resources } from '../../../src/resources/index.ts'
import { type Context, nameOf, type Pid } from '../../../src/runtime/index.ts'
import { count } from './counters.ts'
import { agentDocument } from './documents.ts'
import { encodeAgentPart } from './encoding.ts'
import { announce, sendAgentFailure } from './events.ts'
import { addExecutor, endExecutor } from './executors.ts'
import type { Report } from './interning.ts'
import { rescindInverseOffers } from './inverse-offers.ts'
import { rescindOffers } from './offers.ts'
import { addOperation, loseOperations } from './operations.ts'
import { capabilitiesOf, totalOf } from './reports.ts'
import { agentShares, holdsResources } from './shares.ts'
import { type Agent, isInService, type MasterState, unavailabilityOf } from './state.ts'
import { stateForFramework } from './statuses.ts'
import { noEntries } from './tables.ts'
import { addTask, completeTask, declareTask, keepUnreachable } from './tasks.ts'
import { type OpenAgent, open } from './write.ts'

/** The data that an agent registers with. */
export interface AgentRegistration {
  /** Interned, with the agent's id. */
  readonly report: Report
  readonly pid: Pid
  readonly operations: readonly Operation[]
  /** Their frameworks must be in the books. */
  readonly tasks: readonly Task[]
  readonly executors: readonly RunningExecutor[]
  /** Whether it was registered before. */
  readonly returns: boolean
}

export function newAgentId(state: MasterState): string {
  return `${state.info.id}-S${open(state).nextAgent++}`
}

/** Whether another master may have assigned this agent id. */
export function isOfEarlierMaster(state: MasterState, id: string): boolean {
  return /.-S\d+$/.test(id) && !id.startsWith(`${state.info.id}-S`)
}

/**
 * Adds agents that are not in the books. The allocator gets all of them at once, with their used
 * resources. `arrivals` is resumed when the last yielded agent is in the books.
 */
export function addAgents(
  state: MasterState,
  arrivals: Iterable<AgentRegistration>,
  cx: Context,
): void {
  const agents: Agent[] = []
  for (const arrival of arrivals) agents.push(addAgent(state, arrival, cx))
  if (agents.length > 0) tellAllocator(state, agents, cx)
}

function addAgent(state: MasterState, arrival: AgentRegistration, cx: Context): Agent {
  const { report, pid } = arrival
  const { agent_info: info, version } = report
  const unavailability = unavailabilityOf(state, info)
  const agent: OpenAgent = {
    // Each offer reads these fields, so they are adjacent in memory.
    id: info.id!.value,
    slot: open(state).freeSlots.pop() ?? state.agentsBySlot.length,
    connected: true,
    encoded: encodeAgentPart(info, unavailability),
    executors: noEntries,

    info,
    version,
    pid,
    registeredMs: cx.now(),
    reregisteredMs: undefined,
    connectedMs: cx.monotonic(),
    total: state.interned.of(totalOf(report)),
    resourceVersion: report.resource_version ?? '',
    capabilities: capabilitiesOf(report),
    operations: noEntries,
    missedPings: 0,
    tasks: new Set(),
    offers: open(state).offers.newList(),
    unavailability,
    inverseAnswers: noEntries,
  }
  invariant(state.registry.admitted.has(agent.id), 'an agent enters the registry before the books')
  invariant(!state.agents.has(agent.id), 'an agent is in the books only once')
  open(state).agents.set(agent.id, agent)
  open(state).agentsBySlot[agent.slot] = agent
  setAddress(state, agent, pid)
  cx.link(pid)
  for (const task of arrival.tasks) {
    const framework = state.frameworks.get(task.framework_id.value)
    if (framework !== undefined) addTask(state, framework, agent, task, cx)
  }
  for (const { framework_id, executor_info } of arrival.executors) {
    addExecutor(agent, framework_id.value, executor_info)
  }
  for (const operation of arrival.operations) addOperation(state, agent, operation)
  count(state, 'master/agents_added')
  count(state, `master/slave_${arrival.returns ? 'reregistrations' : 'registrations'}`)
  const body = { agent: agentDocument(state, agent) }
  announce(state, 'agent', agent.id, { type: 'AGENT_ADDED', agent_added: body }, cx)
  if (arrival.returns) agent.reregisteredMs = cx.now()
  return agent
}

function tellAllocator(state: MasterState, agents: readonly Agent[], cx: Context): void {
  cx.send(state.allocator, AddAgents, { agents: agents.map((agent) => entryOf(state, agent)) })
}

function entryOf(state: MasterState, agent: Agent): Payload<typeof AddAgents>['agents'][number] {
  const { hostname, attributes = [], domain } = agent.info
  return {
    agent_id: agent.id,
    slot: agent.slot,
    hostname,
    attributes,
    ...(domain !== undefined && { domain }),
    // Frozen and identified by reference, so no copies.
    capabilities: agent.capabilities as AgentCapabilityType[],
    total: agent.total as Resources & Resource[],
    active: isInService(state, agent),
    ...(agent.unavailability !== undefined && { unavailability: agent.unavailability }),
    used: agentShares(agent),
  }
}

/** Adds the agent to the allocator again, because it uses resources that were never offered. */
export function readdToAllocator(state: MasterState, agent: Agent, cx: Context): void {
  rescindOffers(state, [...agent.offers], cx)
  cx.send(state.allocator, RemoveAgent, { agent_id: agent.id })
  tellAllocator(state, [agent], cx)
}

/** Ends the offers of an agent whose link is broken or that was taken out of service. */
export function suspendAgent(state: MasterState, agent: Agent, cx: Context): void {
  cx.send(state.allocator, DeactivateAgent, { agent_id: agent.id })
  rescindOffers(state, [...agent.offers], cx)
}

/** Resumes offers of the agent if it is connected and in service. */
export function resumeAgent(state: MasterState, agent: Agent, cx: Context): void {
  if (isInService(state, agent)) cx.send(state.allocator, ActivateAgent, { agent_id: agent.id })
}

/**
 * The link to an agent broke, and it has some time to return. Tasks of frameworks without
 * checkpointing end, because their executors die with the agent's process.
 */
export function disconnectAgent(state: MasterState, agent: Agent, cx: Context): void {
  if (!agent.connected) return
  open(agent).connected = false
  open(state).agentsByPid.delete(agent.pid)
  suspendAgent(state, agent, cx)
  for (const task of [...agent.tasks]) {
    const framework = state.frameworks.get(task.framework_id.value)
    if (framework === undefined || framework.info.checkpoint === true) continue
    if (!isTerminal(task.state)) declareTask(state, framework, task, LOST_WITH_PROCESS, cx)
    completeTask(state, framework, task)
  }
  for (const [frameworkId, executors] of [...agent.executors]) {
    if (state.frameworks.get(frameworkId)?.info.checkpoint === true) continue
    for (const id of [...executors.keys()]) endExecutor(state, agent, frameworkId, id, cx)
  }
  const agent_id = { value: agent.id }
  const event = { type: 'AGENT_DISCONNECTED', agent_disconnected: { agent_id } } as const
  announce(state, 'agent', agent.id, event, cx)
}

const LOST_WITH_PROCESS = {
  state: 'TASK_LOST',
  reason: 'REASON_AGENT_DISCONNECTED',
  message: 'the agent is disconnected and the framework does not checkpoint',
} as const

/** Reconnects a disconnected agent, which may have a new address. */
export function connectAgent(state: MasterState, agent: Agent, pid: Pid, cx: Context): void {
  forgetAddress(state, agent)
  const entry = open(agent)
  entry.pid = pid
  entry.connected = true
  entry.missedPings = 0
  entry.reregisteredMs = cx.now()
  entry.connectedMs = cx.monotonic()
  count(state, 'master/slave_reregistrations')
  setAddress(state, agent, pid)
  cx.link(pid)
  resumeAgent(state, agent, cx)
}

function setAddress(state: MasterState, agent: Agent, pid: Pid): void {
  open(state).agentsByPid.set(pid, agent)
  open(state).agentsByName.set(nameOf(pid), agent)
}

function forgetAddress(state: MasterState, agent: Agent): void {
  const name = nameOf(agent.pid)
  open(state).agentsByPid.delete(agent.pid)
  if (state.agentsByName.get(name) === agent) open(state).agentsByName.delete(name)
}

/** The timer for the return of a disconnected agent. */
export function reregisterTimer({ id }: Agent): string {
  return `reregister ${id}`
}

/** The reason for removing an agent, which determines the states of its tasks. */
export interface RemovalReason {
  readonly reason: TaskStatusReason
  readonly message: string
  /**
   * Time since when it has not answered. Its tasks are kept as unreachable. If absent, they are
   * lost.
   */
  readonly unreachableMs?: number
  /** An operator marked the agent as gone, together with its tasks. */
  readonly gone?: boolean
  /** A new agent registered at its address. */
  readonly replaced?: boolean
}

/** Removes an agent from the books. The registry must have been changed before. */
export function removeAgent(
  state: MasterState,
  agent: Agent,
  removal: RemovalReason,
  cx: Context,
): void {
  invariant(!state.registry.admitted.has(agent.id), 'an agent leaves the registry before the books')
  invariant(state.agents.get(agent.id) === agent, 'an agent is removed only once')
  const isUnreachable = removal.unreachableMs !== undefined
  state.pings.delete(agent)
  cx.cancel(reregisterTimer(agent))
  if (agent.connected) cx.unlink(agent.pid)
  open(state).agents.delete(agent.id)
  open(state).agentsBySlot[agent.slot] = undefined
  open(state).freeSlots.push(agent.slot)
  forgetAddress(state, agent)
  if (isUnreachable) open(state).silent.set(agent.pid, agent.id)
  cx.send(state.allocator, RemoveAgent, { agent_id: agent.id })
  rescindOffers(state, [...agent.offers], cx)
  rescindInverseOffers(state, (offer) => offer.agent === agent, cx)
  for (const task of [...agent.tasks]) loseTask(state, task, removal, cx)
  const outcome = isUnreachable ? 'OPERATION_UNREACHABLE' : 'OPERATION_GONE_BY_OPERATOR'
  loseOperations(state, agent, outcome, cx)
  sendAgentFailure(state, agent.id, cx)
  count(state, 'master/agents_removed')
  count(state, 'master/slave_removals')
  const left = removal.replaced === true ? 'registered' : 'unregistered'
  const reason = isUnreachable ? 'unhealthy' : left
  count(state, `master/slave_removals/reason_${reason}`)
}

function loseTask(state: MasterState, task: Task, removal: RemovalReason, cx: Context): void {
  const framework = state.frameworks.get(task.framework_id.value)
  if (framework === undefined) return
  const { unreachableMs, gone = false } = removal
  const isUnreachable = unreachableMs !== undefined && holdsResources(task)
  const aware =
    unreachableMs !== undefined ? 'TASK_UNREACHABLE' : gone ? 'TASK_GONE_BY_OPERATOR' : 'TASK_LOST'
  const outcome = { ...removal, state: stateForFramework(framework, aware) }
  if (!isTerminal(task.state)) declareTask(state, framework, task, outcome, cx)
  if (isUnreachable) keepUnreachable(state, framework, task)
  else completeTask(state, framework, task)
}

/**
 * Applies a change of the maintenance schedule, which voids offers and inverse offers based on the
 * previous one.
 */
export function followSchedule(state: MasterState, cx: Context): void {
  const changed = [...state.agents.values()].filter(
    ({ info, unavailability }) => !isDeepStrictEqual(unavailability, unavailabilityOf(state, info)),
  )
  for (const agent of changed) {
    const entry = open(agent)
    entry.unavailability = unavailabilityOf(state, agent.info)
    entry.encoded = encodeAgentPart(agent.info, agent.unavailability)
    entry.inverseAnswers = noEntries
    rescindInverseOffers(state, (offer) => offer.agent === agent, cx)
    rescindOffers(state, [...agent.offers], cx)
  }
  if (changed.length === 0) return
  const agents = changed.map(({ id, unavailability }) => defined({ agent_id: id, unavailability }))
  cx.send(state.allocator, UpdateUnavailability, { agents })
}
