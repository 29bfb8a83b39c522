/**
 * MARK_AGENT_GONE: an operator reports that an agent will never return. Its id is refused from then
 * on.
 */
import { ShutdownAgent } from '../../../protocol/agent/index.ts'
import { ExpectAgents } from '../../../protocol/allocator/index.ts'
import { fail } from '../../../protocol/errors.ts'
import { ok } from '../../../protocol/result.ts'
import { isMember } from '../../../src/registry/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { removeAgent } from '../books/agents.ts'
import { announce, sendAgentFailure } from '../books/events.ts'
import { storeTransition } from '../books/registry.ts'
import { type MasterState, toTimeInfo } from '../books/state.ts'
import { loseUnreachableTasks } from '../books/tasks.ts'
import type { Answer } from './answer.ts'

export function markGone(state: MasterState, id: string, answer: Answer, cx: Context): undefined {
  if (state.registry.gone.has(id)) return answer(ok({}))
  const transition = state.transitions.get(id)
  if (transition !== undefined) {
    const problem = `the agent ${id} is already being changed (${transition})`
    return answer(fail('CONFLICT', { problem }))
  }
  if (!isMember(state.registry, id)) return answer(fail('NOT_FOUND', { kind: 'agent', id }))
  const agent_id = { value: id }
  const timestamp = toTimeInfo(cx.now())
  const wasUnreachable = state.registry.unreachable.has(id)
  const operation = { type: 'MARK_GONE', agent_id, timestamp } as const
  storeTransition(state, id, 'marking gone', operation, cx, (decision) => {
    if (decision.outcome === 'refused') {
      return answer(fail('CONFLICT', { problem: decision.because }))
    }
    expel(state, id, wasUnreachable, cx)
    if (state.registry.quotas.size > 0)
      cx.send(state.allocator, ExpectAgents, { agents: state.registry.admitted.size })
    announce(state, 'agent', id, { type: 'AGENT_GONE', agent_gone: { agent_id } }, cx)
    cx.log('info', 'agent gone', { agent: id })
    answer(ok({}))
  })
}

function expel(state: MasterState, id: string, wasUnreachable: boolean, cx: Context): void {
  const agent = state.agents.get(id)
  const reason = 'REASON_AGENT_REMOVED_BY_OPERATOR'
  if (agent !== undefined) {
    const message = `an operator marked the agent ${agent.info.hostname} as gone`
    if (agent.connected) cx.send(agent.pid, ShutdownAgent, { epoch: state.epoch, message })
    removeAgent(state, agent, { reason, message, gone: true }, cx)
  } else if (wasUnreachable) {
    const message = 'an operator marked the agent as gone'
    loseUnreachableTasks(state, id, { reason, message }, cx)
  } else sendAgentFailure(state, id, cx)
}
