/**
 * Why a framework is offered agents or not: thousands of the master's explanations, counted by
 * reason.
 */

import type { OfferExplanation } from '../../../../protocol/operator/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { OfferReasons } from '../../../../src/ui/view-models/index.ts'
import { askMaster } from '../../cluster/ask-master.ts'
import { msOf } from '../rows.ts'
import type { ViewSources } from './sources.ts'

type Reason = OfferReasons['reasons'][number]

/** Rejects with CallRefused. */
export async function explainOffers(
  frameworkId: string,
  { context }: ViewSources,
): Promise<OfferReasons> {
  const explain_offers = { framework_id: { value: frameworkId } }
  const answer = await askMaster({ type: 'EXPLAIN_OFFERS', explain_offers }, context)
  const { explanations } = answer.explain_offers as { explanations: readonly OfferExplanation[] }
  return {
    agents: new Set(explanations.map(({ agent_id }) => agent_id.value)).size,
    reasons: groupByReason(explanations),
  }
}

/** The most frequent reasons first. For a filter, includes when the first one ends. */
export function groupByReason(explanations: readonly OfferExplanation[]): Reason[] {
  const groups = Map.groupBy(explanations, ({ reason, role }) => `${reason}\n${role}`)
  return [...groups.values()]
    .map((same): Reason => {
      const { reason, role, message, hostname: host } = same[0]!
      const [until] = same.flatMap((each) => msOf(each.until) ?? []).sort((a, b) => a - b)
      return { reason, role, agents: same.length, message, host, ...defined({ until }) }
    })
    .sort((left, right) => right.agents - left.agents)
}
