/**
 * EXPLAIN_OFFERS: the allocator's explanations, with additions that only the master knows: pending
 * offers, and why an agent is out of service.
 */

import { Explain, type FrameworkOptions } from '../../../protocol/allocator/index.ts'
import type { Explanation } from '../../../protocol/allocator/offer-reasons.ts'
import { fail } from '../../../protocol/errors.ts'
import type { OfferExplanation } from '../../../protocol/operator/index.ts'
import { ok } from '../../../protocol/result.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { entries } from '../../../src/runtime/paging/index.ts'
import type { MasterState } from '../books/state.ts'
import { rolesOf, subscriptionProblem } from '../frameworks/validation.ts'
import { type Answer, type Body, invalid } from './answer.ts'

type Question = Body<'EXPLAIN_OFFERS'>

export function explainOffers(
  state: MasterState,
  { framework_id, framework_info, agent_id, nominated }: Question,
  answer: Answer,
  cx: Context,
): undefined {
  if ((framework_id === undefined) === (framework_info === undefined)) {
    return answer(invalid('explain_offers: must have either framework_id or framework_info'))
  }
  const id = framework_id?.value ?? cx.newId()
  const problem = framework_info && subscriptionProblem({ framework_info })
  if (problem !== undefined) return answer(fail('INVALID_FRAMEWORK', { problem }))
  if (framework_id !== undefined && !state.frameworks.has(id)) {
    return answer(fail('NOT_FOUND', { kind: 'framework', id }))
  }
  const framework = framework_info && optionsOf(id, framework_info)
  if (agent_id !== undefined && !state.agents.has(agent_id.value)) {
    return answer(fail('NOT_FOUND', { kind: 'agent', id: agent_id.value }))
  }
  const told: Explanation[] = []
  // The allocator answers in parts, so that other requests do not wait long.
  const ask = (offset: number) => {
    const question = defined({
      framework_id: id,
      offset,
      framework,
      agent_id: agent_id?.value,
      nominated,
    })
    cx.ask(state.allocator, Explain, question, {}, (outcome) => {
      if (!outcome.ok) return answer(fail('INTERNAL', { reason: outcome.error.message }))
      const { explanations, next } = outcome.value
      told.push(...explanations)
      if (next !== undefined) return ask(next)
      const nowMs = cx.now()
      const documents = entries(told, (each) => document(state, id, each, nowMs))
      answer(ok({ explain_offers: { explanations: documents } }))
    })
  }
  ask(0)
}

/** The allocator's options for a hypothetical framework. */
function optionsOf(framework_id: string, info: FrameworkInfo): FrameworkOptions {
  const { capabilities = [], offer_filters } = info
  return {
    framework_id,
    roles: [...rolesOf(info)],
    suppressed_roles: [],
    capabilities: capabilities.map(({ type = 'UNKNOWN' }) => type),
    ...(offer_filters && { offer_filters }),
  }
}

function document(
  state: MasterState,
  frameworkId: string,
  { agent_id, role, reason, message, seconds, nomination }: Explanation,
  nowMs: number,
): OfferExplanation {
  const agent = state.agents.get(agent_id)
  const offers = [...(agent?.offers ?? [])].filter(
    ({ framework, share }) => framework.id === frameworkId && share.role === role,
  )
  return {
    agent_id: { value: agent_id },
    hostname: agent?.info.hostname ?? '',
    role,
    reason,
    message: reason === 'AGENT_INACTIVE' ? inactivity(state, agent_id) : message,
    ...(seconds !== undefined && { until: { nanoseconds: (nowMs + seconds * 1000) * 1e6 } }),
    ...(offers.length > 0 && { offer_ids: offers.map(({ id }) => ({ value: id })) }),
    ...(nomination !== undefined && { nomination }),
  }
}

function inactivity({ agents, registry }: MasterState, id: string): string {
  const drain = registry.drains.get(id)
  if (drain?.state === 'DRAINED') return 'it is drained'
  if (drain !== undefined) return 'it is draining: its tasks are being killed'
  if (registry.deactivated.has(id)) return 'an operator deactivated it'
  return agents.get(id)?.connected ? 'it will be offered again shortly' : 'it is disconnected'
}
