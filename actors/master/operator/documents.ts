/** Lists for operators. */

import type { ClusterSummary, MasterCall, MasterTasks } from '../../../protocol/operator/index.ts'
import { HELD_OFFER_MS } from '../../../protocol/operator/offers.ts'
import type {
  AgentInfo,
  AgentState,
  ExecutorState,
  FrameworkInfo,
  FrameworkState,
  Resource,
} from '../../../protocol/v1/index.ts'
import type { InverseOffer } from '../../../protocol/v1/offer.ts'
import { defined } from '../../../src/base/defined.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import { summaryOf } from '../../../src/health/summary.ts'
import { merge, none, type Resources } from '../../../src/resources/index.ts'
import { entries } from '../../../src/runtime/paging/index.ts'
import { allocatedRole, type May, seenAgent, seenInfo, seesFramework } from '../access/index.ts'
import { reservedRolesOf } from '../access/service-storage.ts'
import { agentDocument, frameworkDocument } from '../books/documents.ts'
import { offerDocument } from '../books/encoding.ts'
import { inverseOfferOf } from '../books/preemptions.ts'
import { addTimes, documents } from '../books/shares.ts'
import {
  type Agent,
  awaitedAgents,
  type CompletedFramework,
  type Framework,
  isInService,
  type MasterState,
  type Offer,
  type Operation,
  type Task,
  toTimeInfo,
} from '../books/state.ts'
import type { Tally, Usage } from '../books/surveys.ts'
import { inverseOfferDocument } from '../offers/inverse-offers.ts'

type AgentSelection = Omit<Extract<MasterCall, { type: 'GET_AGENTS' }>, 'type'>

/** GET_AGENTS, whole or in pages. */
export function agentsDocument(
  state: MasterState,
  may: May,
  { named, reserved, brief }: AgentSelection = {},
) {
  const isMeant = ({ id, hostname }: AgentInfo) =>
    named === undefined || hostname === named || id?.value.startsWith(named)
  const isSeenReservation = ({ reservations = [] }: Resource) =>
    reservations.length > 0 && reservations.every(({ role }) => may('view_roles', role))
  const agents = state.agents
    .values()
    .filter(({ info, total }) => isMeant(info) && (!reserved || total.some(isSeenReservation)))
  return {
    agents: entries(agents, (each) =>
      brief ? briefAgent(state, each) : seenAgent(agentDocument(state, each), may),
    ),
    recovered_agents: awaitedAgents(state)
      .filter(isMeant)
      .map((info) => seenInfo(info, may)),
  }
}

function briefAgent(state: MasterState, agent: Agent): AgentState {
  const { id, info, version } = agent
  const agent_info = { id: { value: id }, hostname: info.hostname }
  return { agent_info, active: isInService(state, agent), version }
}

/** GET_SUMMARY. It counts only what the caller may see. One step for each agent. */
export function summaryDocument(state: MasterState, may: May): Generator<void, ClusterSummary> {
  const agents = state.agents.values().map((each) => seenAgent(agentDocument(state, each), may))
  return summaryOf(agents, awaitedAgents(state).length, tasksDocument(state, may))
}

function completedDocument(completed: CompletedFramework): FrameworkState {
  const { info, registeredMs, unregisteredMs } = completed
  return {
    framework_info: info,
    active: false,
    connected: false,
    recovered: false,
    ...(registeredMs !== undefined && { registered_time: toTimeInfo(registeredMs) }),
    unregistered_time: toTimeInfo(unregisteredMs),
  }
}

/** Resources of a framework. */
type Holdings = Pick<FrameworkState, 'allocated_resources' | 'offered_resources'>

/**
 * GET_FRAMEWORKS, whole or in pages. Pages omit the offers, because there may be any number of
 * them; GET_OFFERS lists them. One step per list of resources.
 */
export function* frameworksDocument(
  state: MasterState,
  usage: Usage,
  paged: boolean,
  may: May,
  nowMs: number,
) {
  const sees = ({ info }: { readonly info: FrameworkInfo }) => seesFramework(may, info)
  const isSeen = (role: string | undefined) => may('use_role', role)
  const holdings = new Map<string, Holdings>()
  for (const [id, { used, offered }] of usage.frameworks) {
    // Before the sum, which has no roles. All resources of a task have the same one.
    const usedSeen = [...used].filter(([[first]]) => isSeen(first?.allocation_info?.role))
    const offeredSeen = [...offered].flatMap(([role, tally]) => (isSeen(role) ? tally : []))
    const allocated_resources = documents(yield* mergeAll([new Map(usedSeen)]))
    const offered_resources = documents(yield* mergeAll(offeredSeen))
    holdings.set(id, { allocated_resources, offered_resources })
  }
  const inverse = new Map<Framework, InverseOffer[]>()
  const addInverse = (framework: Framework, offer: InverseOffer | undefined) => {
    if (!inverse.has(framework)) inverse.set(framework, [])
    if (offer !== undefined) inverse.get(framework)!.push(offer)
  }
  for (const offer of state.inverseOffers.values())
    addInverse(offer.framework, inverseOfferDocument(offer))
  for (const notice of state.notices.values()) addInverse(notice.framework, inverseOfferOf(notice))
  return {
    frameworks: entries([...state.frameworks.values()].filter(sees), (framework) => ({
      ...frameworkDocument(framework),
      ...(holdings.get(framework.id) ?? NOTHING),
      ...heldOffers(state, seenOffers(framework.offers, may), nowMs),
      ...lendingOf(framework, may),
      ...failedOperationsOf(framework, may),
      ...droppedCallsOf(framework),
      ...(!paged && {
        offers: seenOffers(framework.offers, may).map(offerDocument),
        inverse_offers: inverse.get(framework) ?? [],
      }),
    })),
    completed_frameworks: entries(
      [...state.completedFrameworks.values()].reverse().filter(sees),
      completedDocument,
    ),
  }
}

/** @param nowMs monotonic */
function heldOffers(
  { options }: MasterState,
  offers: readonly Offer[],
  nowMs: number,
): Pick<FrameworkState, 'held_offers'> {
  const held = offers.filter(({ createdMs }) => nowMs - createdMs >= HELD_OFFER_MS)
  if (held.length === 0) return {}
  const oldestMs = held.reduce((most, { createdMs }) => Math.max(most, nowMs - createdMs), 0)
  const blocking = held.filter(
    ({ share: { lent, exclusive_ms = 0 } }) =>
      options.exclusive_offers || (!lent && exclusive_ms >= HELD_OFFER_MS),
  )
  return {
    held_offers: { count: held.length, seconds: oldestMs / 1000, blocking: blocking.length },
  }
}

function lendingOf(framework: Framework, may: May): Pick<FrameworkState, 'lending'> {
  const offers_lent = seenOffers(framework.offers, may).filter(({ share }) => share.lent).length
  if (offers_lent === 0 && framework.offersTaken === 0) return {}
  const taken = framework.losses
    .filter(({ share }) => may('use_role', share.role))
    .map(({ share, hostname, timeMs, by }) => ({
      agent_id: { value: share.agent_id },
      hostname,
      role: share.role,
      resources: documents(merge(share.resources)),
      time: toTimeInfo(timeMs),
      ...(by?.id && seesFramework(may, by) && { by: { framework_id: by.id, name: by.name } }),
    }))
  return { lending: { offers_lent, offers_taken: framework.offersTaken, taken } }
}

/** A message may name resources of any of the framework's roles. */
function failedOperationsOf(
  { failedOperations, roles }: Framework,
  may: May,
): Pick<FrameworkState, 'failed_operations'> {
  if (failedOperations.length === 0 || !roles.every((role) => may('use_role', role))) return {}
  const failed_operations = failedOperations.map(({ type, message, timeMs }) => ({
    type,
    message,
    time: toTimeInfo(timeMs),
  }))
  return { failed_operations }
}

function droppedCallsOf({ drops }: Framework): Pick<FrameworkState, 'dropped_calls'> {
  const { count, latest } = drops
  return count === 0 ? {} : { dropped_calls: { count, latest: [...latest.values()] } }
}

const NOTHING: Holdings = { allocated_resources: [], offered_resources: [] }

function* mergeAll(tallies: Iterable<Tally>): Generator<void, Resources> {
  let all = none
  for (const tally of tallies) {
    for (const [list, times] of tally) {
      all = addTimes(all, list, times)
      yield
    }
  }
  return all
}

export function tasksDocument(
  state: MasterState,
  may: May,
  { id_prefix = '', on_agent }: { readonly id_prefix?: string; readonly on_agent?: string } = {},
): MasterTasks {
  const isMeant = ({ task_id, agent_id }: Task) =>
    task_id.value.startsWith(id_prefix) && (on_agent === undefined || agent_id.value === on_agent)
  const seen = (tasks: readonly Task[]) =>
    tasks.filter(
      (task) =>
        isMeant(task) && may('view_tasks', task.user) && may('use_role', allocatedRole(task)),
    )
  const frameworks = [...state.frameworks.values()]
  const ended = [...state.completedFrameworks.values()].reverse()
  return {
    tasks: seen(frameworks.flatMap(({ tasks }) => [...tasks.values()])),
    unreachable_tasks: seen(
      frameworks.flatMap(({ unreachable }) => [...unreachable.values()].reverse()),
    ),
    completed_tasks: seen([
      ...ended.flatMap(({ tasks }) => tasks),
      ...frameworks.flatMap(({ completed }) => [...completed.values()]),
    ]),
  }
}

/** GET_TASKS with `brief`. */
export function briefTasks({ tasks, unreachable_tasks, completed_tasks }: MasterTasks): object {
  const brief = ({ name, task_id, framework_id, agent_id, state, statuses = [] }: Task): Task => ({
    name,
    task_id,
    framework_id,
    agent_id,
    state,
    statuses: statuses.map(({ state, timestamp, first_timestamp, labels }) => ({
      task_id,
      state,
      ...defined({ timestamp, first_timestamp, labels }),
    })),
  })
  return mapValues({ tasks, unreachable_tasks, completed_tasks }, (all) => entries(all, brief))
}

export function executorsDocument(state: MasterState, may: May): ExecutorState[] {
  return [...state.agents.values()].flatMap(({ id, executors }) =>
    [...executors].flatMap(([framework, ofFramework]) =>
      [...ofFramework.values()].flatMap((executor_info) => {
        const user = executor_info.command?.user || state.frameworks.get(framework)?.info.user
        const isSeen = may('view_executors', user) && may('use_role', allocatedRole(executor_info))
        return isSeen ? [{ executor_info, agent_id: { value: id } }] : []
      }),
    ),
  )
}

export function seenOffers(offers: Iterable<Offer>, may: May): Offer[] {
  return [...offers].filter(({ share }) => may('use_role', share.role))
}

export function operationsDocument(state: MasterState, may: May): Operation[] {
  return [...state.agents.values()]
    .flatMap(({ operations }) => [...operations.values()])
    .filter(({ info }) => reservedRolesOf(info).every((role) => may('use_role', role)))
}
