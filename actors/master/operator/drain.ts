/**
 * Takes agents out of service. Deactivated agents get no offers, and draining ones also end their
 * tasks. An agent is drained when it has no tasks and operations left, including unacknowledged
 * ones. The registry keeps these decisions while agents are disconnected and when masters change.
 */
import { DrainAgent } from '../../../protocol/agent/index.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { DrainConfig } from '../../../protocol/v1/index.ts'
import { type Change, decide, isMember } from '../../../src/registry/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { resumeAgent, suspendAgent } from '../books/agents.ts'
import { agentDocument } from '../books/documents.ts'
import { announce } from '../books/events.ts'
import { store, storeTransition } from '../books/registry.ts'
import type { Agent, MasterState } from '../books/state.ts'
import type { Answer, Body } from './answer.ts'
import { markGone } from './gone.ts'

/** About 285 years. The registry stores durations in 64 bits. */
const GRACE_NS_MAX = 9e18

/** DRAIN_AGENT. A repeated call replaces the previous one. */
export function drainAgent(
  state: MasterState,
  { agent_id, max_grace_period: grace, mark_gone }: Body<'DRAIN_AGENT'>,
  answer: Answer,
  cx: Context,
): undefined {
  const id = agent_id.value
  const problem = drainProblem(state, id)
  if (problem !== undefined) return answer(problem)
  const nanoseconds = grace && Math.min(grace.seconds * 1e9 + (grace.nanos ?? 0), GRACE_NS_MAX)
  const config: DrainConfig = {
    ...(nanoseconds !== undefined && { max_grace_period: { nanoseconds } }),
    mark_gone: mark_gone ?? false,
  }
  change(state, { type: 'DRAIN_AGENT', agent_id, config }, answer, cx, () => {
    announceDrain(state, id, cx)
    takeOutOfService(state, id, cx)
    cx.log('info', 'agent draining', { agent: id })
    const agent = state.agents.get(id)
    if (agent?.connected) sendDrain(state, agent, cx)
  })
}

function drainProblem(state: MasterState, id: string): Result<never, Failure> | undefined {
  if (!isMember(state.registry, id)) return fail('NOT_FOUND', { kind: 'agent', id })
  if (state.transitions.get(id) === 'marking gone') {
    return fail('CONFLICT', { problem: `the agent ${id} is being marked gone` })
  }
  const agent = state.agents.get(id)
  if (agent === undefined) return undefined
  if (agent.unavailability !== undefined) {
    const problem = `the machine ${agent.info.hostname} is in the maintenance schedule`
    return fail('CONFLICT', { problem })
  }
  if (agent.capabilities.includes('AGENT_DRAINING')) return undefined
  return fail('UNSUPPORTED_CALL', { type: 'DRAIN_AGENT', supported: 'DEACTIVATE_AGENT' })
}

/** DEACTIVATE_AGENT. Its tasks continue. */
export function deactivateAgent(
  state: MasterState,
  { agent_id }: Body<'DEACTIVATE_AGENT'>,
  answer: Answer,
  cx: Context,
): undefined {
  const id = agent_id.value
  if (!isMember(state.registry, id)) return answer(fail('NOT_FOUND', { kind: 'agent', id }))
  change(state, { type: 'DEACTIVATE_AGENT', agent_id }, answer, cx, () => {
    takeOutOfService(state, id, cx)
    announceUpdate(state, id, cx)
  })
}

/** REACTIVATE_AGENT, for a deactivated or drained agent. */
export function reactivateAgent(
  state: MasterState,
  { agent_id }: Body<'REACTIVATE_AGENT'>,
  answer: Answer,
  cx: Context,
): undefined {
  const id = agent_id.value
  if (!isMember(state.registry, id)) return answer(fail('NOT_FOUND', { kind: 'agent', id }))
  const operation = { type: 'REACTIVATE_AGENT', agent_id } as const
  const now = decide(state.registry, operation)
  if (now.outcome === 'refused') return answer(fail('CONFLICT', { problem: now.because }))
  change(state, operation, answer, cx, (changes) => {
    const wasDrained = changes.some(({ kind }) => kind === 'drains')
    const agent = state.agents.get(id)
    if (agent === undefined) return
    if (wasDrained && agent.connected) cx.send(agent.pid, DrainAgent, { epoch: state.epoch })
    resumeAgent(state, agent, cx)
    announceUpdate(state, id, cx)
  })
}

/**
 * Writes a decision about one agent. It may conflict with another one that was written just before.
 */
function change(
  state: MasterState,
  operation: Extract<RegistryOperation, { agent_id: { value: string } }>,
  answer: Answer,
  cx: Context,
  then: (changes: readonly Change[]) => void,
): undefined {
  store(state, [operation], cx, ([decision]) => {
    if (decision?.outcome === 'refused') {
      return answer(fail('CONFLICT', { problem: decision.because }))
    }
    if (decision?.outcome === 'changed') then(decision.changes)
    answer(ok({}))
  })
}

function takeOutOfService(state: MasterState, id: string, cx: Context): void {
  const agent = state.agents.get(id)
  if (agent !== undefined) suspendAgent(state, agent, cx)
}

/** Tells an agent to drain. Agents do not store this, so it is repeated whenever they return. */
export function sendDrain(state: MasterState, agent: Agent, cx: Context): void {
  const drain = state.registry.drains.get(agent.id)
  if (drain === undefined) return
  state.drainStarts.set(agent, cx.now())
  cx.send(agent.pid, DrainAgent, { epoch: state.epoch, config: drain.config })
}

/**
 * Runs at the end of each turn. Draining agents without remaining tasks become drained, or gone if
 * requested.
 */
export function settleDrains(state: MasterState, cx: Context): void {
  for (const [id, drain] of state.registry.drains) {
    if (drain.state !== 'DRAINING' || state.transitions.has(id)) continue
    const agent = state.agents.get(id)
    if (agent === undefined || agent.tasks.size + agent.operations.size > 0) continue
    if (drain.config.mark_gone) markGone(state, id, () => undefined, cx)
    else markDrained(state, id, cx)
  }
}

function markDrained(state: MasterState, id: string, cx: Context): void {
  const operation = { type: 'MARK_AGENT_DRAINED', agent_id: { value: id } } as const
  storeTransition(state, id, 'marking drained', operation, cx, ({ outcome }) => {
    if (outcome !== 'changed') return
    announceDrain(state, id, cx)
    cx.log('info', 'agent drained', { agent: id })
  })
}

function announceDrain(state: MasterState, id: string, cx: Context): void {
  const drain_info = state.registry.drains.get(id)
  if (drain_info === undefined) return
  const body = { agent_id: { value: id }, drain_info }
  announce(state, 'agent', id, { type: 'AGENT_DRAINING', agent_draining: body }, cx)
}

function announceUpdate(state: MasterState, id: string, cx: Context): void {
  const agent = state.agents.get(id)
  if (agent === undefined) return
  const body = { agent: agentDocument(state, agent) }
  announce(state, 'agent', id, { type: 'AGENT_UPDATED', agent_updated: body }, cx)
}
