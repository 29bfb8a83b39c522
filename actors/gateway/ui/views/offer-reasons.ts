/**
 * Why a framework is offered agents or not: thousands of the master's explanations, counted by
 * reason.
 */
import type { OfferExplanation } from '../../../../protocol/operator/index.ts'
import type { OfferReasons } from '../../../../src/ui/view-models.ts'
import { askMaster } from '../../cluster/ask-master.ts'
import { msOf, withoutUndefined } from '../rows.ts'
import type { ViewSources } from './sources.ts'

type Reason = OfferReasons['reasons'][number]

/** Rejects with CallRefused. */
export async function explainOffers(
  frameworkId: string,
  { context, now }: ViewSources,
): Promise<OfferReasons> {
  const explain_offers = { framework_id: { value: frameworkId } }
  const answer = await askMaster({ type: 'EXPLAIN_OFFERS', explain_offers }, context)
  const { explanations } = answer.explain_offers as { explanations: readonly OfferExplanation[] }
  return {
    at: now(),
    agents: new Set(explanations.map(({ agent_id }) => agent_id.value)).size,
    reasons: groupByReason(explanations),
  }
}

/** The most frequent reasons first. For a filter, includes when the first one ends. */
export function groupByReason(explanations: readonly OfferExplanation[]): Reason[] {
  const groups = new Map<string, Reason>()
  for (const { reason, role, message, hostname, until } of explanations) {
    const key = `${reason}\n${role}`
    const group = groups.get(key)
    const ends = msOf(until)
    const first = Math.min(
      group?.until ?? Number.POSITIVE_INFINITY,
      ends ?? Number.POSITIVE_INFINITY,
    )
    groups.set(key, {
      reason,
      role,
      agents: (group?.agents ?? 0) + 1,
      message: group?.message ?? message,
      host: group?.host ?? hostname,
      ...withoutUndefined({ until: Number.isFinite(first) ? first : undefined }),
    })
  }
  return [...groups.values()].sort((left, right) => right.agents - left.agents)
}
