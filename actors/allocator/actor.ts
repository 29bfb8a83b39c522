/**
 * The allocator as an actor. Each handler applies one of the master's messages to the model of the
 * cluster, and requests a run if the change may allow new offers:
 * - `trigger` requests a general run, for example over an agent that has just been added.
 * - `serveWaiting` requests a run for the waiting clients, for example after REVIVE.
 * - `offerFreed` requests a run that passes freed resources on to the waiting clients.
 *
 * Other changes, such as a new weight, take effect with the next periodic run. The allocator is
 * supervised beside its master and stores nothing: after a restart, the master sends everything
 * again.
 */

import { failure } from '../../protocol/errors.ts'
import { type Handlers, statechart } from '../../src/runtime/index.ts'
import {
  addAgent,
  removeAgent,
  setAgentActive,
  setWhitelist,
  updateAgent,
} from './ledger/agents.ts'
import { lendAllocation, recoverAllocations, useAllocation } from './ledger/allocations.ts'
import { convertAvailable, convertHolding } from './ledger/conversions.ts'
import * as frameworks from './ledger/frameworks.ts'
import { endInverseOffers, planMaintenance } from './ledger/maintenance.ts'
import { acquire, retryAcquisitions } from './lending/acquisitions.ts'
import { lifecycle, messages } from './machine.ts'
import { reviewNominations } from './nominations/review.ts'
import { endNomination, endNominationsOn, keepFreed } from './nominations/rooms.ts'
import { setQuotas } from './quotas/charges.ts'
import { shortageOf } from './quotas/reservations.ts'
import { countAgents, expectAgents, recover } from './recovery.ts'
import { explain } from './reports/explain.ts'
import { measure } from './reports/metrics.ts'
import { unsatisfiable } from './requests/unsatisfiable.ts'
import {
  beginRun,
  offerFreed,
  offerNominated,
  reviewerOf,
  serveWaiting,
  trigger,
} from './runs/triggers.ts'
import type { AllocatorArgs, AllocatorState } from './state.ts'

const handlers: Handlers<AllocatorState, typeof messages> = {
  ADD_FRAMEWORK(state, { framework, active, used }, cx) {
    frameworks.addFramework(state.cluster, framework, active, used)
    if (active) trigger(state, 'all', cx)
  },
  UPDATE_FRAMEWORK_OPTIONS(state, { framework }, cx) {
    frameworks.updateFramework(state.cluster, framework, cx.monotonic())
  },
  REMOVE_FRAMEWORK(state, { framework_id }, cx) {
    frameworks.removeFramework(state.cluster, framework_id)
    offerFreed(state, 'all', cx)
  },
  ACTIVATE_FRAMEWORK(state, { framework_id }, cx) {
    frameworks.activateFramework(state.cluster, framework_id, cx.monotonic())
    serveWaiting(state, cx)
  },
  DEACTIVATE_FRAMEWORK(state, { framework_id }, cx) {
    frameworks.deactivateFramework(state.cluster, framework_id)
    offerFreed(state, 'all', cx)
  },
  ADD_AGENTS(state, { agents }, cx) {
    const added = agents.map((agent) => addAgent(state.cluster, agent))
    // A nomination that waits for room elsewhere may move here, before a run offers the agent.
    for (const agent of added) keepFreed(state.cluster, agent, cx.monotonic())
    trigger(state, added, cx)
    countAgents(state, cx)
  },
  REMOVE_AGENT(state, { agent_id }) {
    removeAgent(state.cluster, agent_id)
  },
  ACTIVATE_AGENT(state, { agent_id }) {
    setAgentActive(state.cluster, agent_id, true)
  },
  DEACTIVATE_AGENT(state, { agent_id }) {
    setAgentActive(state.cluster, agent_id, false)
  },
  UPDATE_AGENT(state, update, cx) {
    const changed = updateAgent(state.cluster, update)
    if (changed !== undefined) trigger(state, [changed], cx)
  },
  UPDATE_UNAVAILABILITY(state, { agents }, cx) {
    const { cluster } = state
    const known = agents.flatMap(({ agent_id, unavailability }) => {
      const agent = cluster.agents.get(agent_id)
      if (agent !== undefined) planMaintenance(cluster, agent, unavailability)
      return agent ?? []
    })
    trigger(state, known, cx)
  },
  UPDATE_INVERSE_OFFER(state, answer, cx) {
    endInverseOffers(state.cluster, answer, cx.monotonic())
  },
  UPDATE_WHITELIST(state, { hostnames }) {
    setWhitelist(state.cluster, hostnames)
  },
  RECOVER_RESOURCES(state, recovery, cx) {
    const wanted = recoverAllocations(state.cluster, recovery, cx.monotonic())
    // A framework whose ACCEPT of a lent offer waits for these resources comes before the next run.
    retryAcquisitions(state.cluster)
    if (wanted.length > 0) offerFreed(state, wanted, cx)
    offerNominated(state, cx)
  },
  // A launch changes no share, because offered resources count like resources in use.
  USE_RESOURCES(state, { shares, answer_ms }, cx) {
    for (const share of shares) {
      const wanted = useAllocation(state.cluster, share, cx.monotonic(), answer_ms)
      if (wanted !== undefined) offerFreed(state, [wanted], cx)
    }
  },
  LEND_RESOURCES(state, { shares }, cx) {
    for (const share of shares) lendAllocation(state.cluster, share, cx.monotonic())
    retryAcquisitions(state.cluster)
    offerFreed(state, 'all', cx)
  },
  ACQUIRE_RESOURCES(state, acquisition, cx) {
    acquire(state.cluster, acquisition, state.master, cx)
  },
  UPDATE_ALLOCATION(state, update) {
    convertHolding(state.cluster, update)
  },
  UPDATE_AVAILABLE(state, { agent_id, conversions, within_quota }, cx) {
    // During the pause after a failover, many agents are missing, and so is their use of quotas.
    if (within_quota && state.awaited !== undefined) {
      const problem = 'Quotas cannot be checked until the agents have returned to the new master.'
      return cx.refuse(failure('CONFLICT', { problem }))
    }
    // An operator's reservation comes before waiting tasks, so the agent's kept room is freed.
    endNominationsOn(state.cluster, agent_id, cx.monotonic())
    const shortage = within_quota ? shortageOf(state.cluster, conversions) : undefined
    if (shortage !== undefined) {
      const problem = `Quotas leave too little ${shortage.name} while it is offered.`
      return cx.refuse(failure('NOT_AVAILABLE', { problem, shortage }))
    }
    const converted = convertAvailable(state.cluster, agent_id, conversions)
    if (!converted.ok) return cx.refuse(converted.error)
    cx.reply({})
    trigger(state, [converted.value], cx)
  },
  SUPPRESS_OFFERS(state, { framework_id, roles }) {
    frameworks.suppressOffers(state.cluster, framework_id, roles)
  },
  REVIVE_OFFERS(state, { framework_id, roles }, cx) {
    frameworks.reviveOffers(state.cluster, framework_id, roles, cx.monotonic())
    serveWaiting(state, cx, framework_id)
  },
  REQUEST_RESOURCES(state, { framework_id, requests, dry_run, waiting }, cx) {
    const hopeless = unsatisfiable(state.cluster, framework_id, requests)
    // A dry run only checks the requests. With `waiting: true`, it also announces the tasks as
    // waiting, without restricting the framework's offers. With `waiting: false`, requests restrict
    // the offers, but no room is made for their tasks.
    const waits = waiting === false ? [] : requests
    if (waiting === true || !dry_run)
      frameworks.setWaiting(state.cluster, framework_id, waits, hopeless, cx.monotonic())
    if (
      !dry_run &&
      frameworks.requestResources(state.cluster, framework_id, requests, cx.monotonic())
    )
      serveWaiting(state, cx, framework_id)
    cx.reply({ unsatisfiable: hopeless })
    // A request with a priority, such as a service, does not wait for the next periodic run.
    if (state.awaited === undefined && waits.some(({ priority }) => priority))
      reviewNominations(reviewerOf(state, cx), cx)
  },
  UPDATE_WEIGHTS(state, { weights }) {
    for (const [role, weight] of Object.entries(weights)) {
      state.cluster.roles.setWeight(role, weight)
    }
  },
  UPDATE_QUOTA(state, { quota_configs }, cx) {
    // The room that nominations have kept may exceed the new quotas. Later reviews nominate again.
    for (const each of state.cluster.nominations.all)
      endNomination(state.cluster, each, cx.monotonic())
    setQuotas(state.cluster, quota_configs)
  },
  RECOVER: recover,
  EXPECT_AGENTS(state, { agents }, cx) {
    expectAgents(state, agents, cx)
  },
  EXPLAIN(state, question, cx) {
    const answer = explain(state, question, cx.monotonic())
    if (answer.ok) cx.reply(answer.value)
    else cx.refuse(answer.error)
  },
  MEASURE(state, _question, cx) {
    cx.reply({ metrics: measure(state.cluster, state.timings) })
  },
  RUN_ALLOCATION(state, _body, cx) {
    beginRun(state, cx)
  },
}

export const allocatorBehaviour = statechart<AllocatorState, typeof messages, AllocatorArgs>({
  label: 'allocator',
  messages,
  machine: lifecycle,
  handlers,
})
