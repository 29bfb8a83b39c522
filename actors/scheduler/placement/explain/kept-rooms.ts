/**
 * Finds the *kept room*: room that the master keeps on an agent for a waiting task of the
 * scheduler, because smaller tasks of other frameworks keep overtaking that task. The master calls
 * this a nomination.
 *
 * Example: a task needs 8 cpus, and the master has kept 6 for it on host a so far. The user reads
 * "room is being kept for it on a (still missing: 2 cpus) until other tasks end".
 */
import { ExplainOffers, type OfferExplanation } from '../../../../protocol/operator/index.ts'
import { type Amounts, toAmounts } from '../../../../src/workloads/fit/amounts.ts'
import { readList } from '../../core/requests.ts'
import type { Topic } from './inquiry.ts'

/**
 * The master is asked only if some work has waited this long. Most work starts sooner, and then the
 * answer to the user needs no further request.
 */
export const KEPT_AFTER_MS = 1000
/** A user waits for the explanation, and should not wait long for a master that is down. */
const TIMEOUT_MS = 1000

export interface KeptRoom {
  readonly agentId: string
  readonly hostname: string
  /** By resource: how much is not free yet. */
  readonly missing: Readonly<Record<string, number | undefined>>
  /** The room is for this many tasks of this role and size. */
  readonly tasks: number
  readonly role: string
  readonly size: Amounts
}

export const KEPT_ROOMS: Topic<KeptRoom> = {
  freshMs: 500,
  outdatedMs: 5000,
  ask(cx, ownId, then) {
    const fields = { explain_offers: { framework_id: { value: ownId }, nominated: true } }
    readList(
      cx,
      ExplainOffers,
      () => then([]),
      ({ explain_offers }) => then(explain_offers.explanations.flatMap(roomsIn)),
      { fields, timeoutMs: TIMEOUT_MS },
    )
  },
}

function roomsIn({ role, agent_id, hostname, nomination }: OfferExplanation): KeptRoom[] {
  if (nomination === undefined) return []
  const { missing, tasks, resources } = nomination
  return [{ agentId: agent_id.value, hostname, missing, tasks, role, size: toAmounts(resources) }]
}
