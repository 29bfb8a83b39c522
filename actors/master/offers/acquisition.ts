/**
 * An ACCEPT of lent offers. Others may have been offered their resources, or may have used a part of
 * them, so the allocator must first give the framework what the operations need.
 */
import { AcquireResources, type Share } from '../../../protocol/allocator/index.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { OfferOperation } from '../../../protocol/v1/index.ts'
import { add, filter, none, type Resources, subtract } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { ACQUIRE_MS } from '../../allocator/index.ts'
import { count } from '../books/counters.ts'
import { fitsBesideTasks } from '../books/lending.ts'
import { acceptOffers, resourcesOf, returnShares } from '../books/offers.ts'
import { type Framework, isInService, type MasterState, type Offer } from '../books/state.ts'
import { neededBy } from './operations.ts'

/** The allocator runs in the same thread, so only a stalled process takes this long. */
const TIMEOUT_MS = 60_000

export interface LentAccept {
  /** All are for the same framework, role and agent. */
  readonly offers: readonly Offer[]
  readonly operations: readonly OfferOperation[]
  readonly refuseSeconds: number | undefined
  /** The wait counts from this time, so that the waits of queued calls do not add up. */
  readonly arrivedMs: number | undefined
}

/** Ends the offers. Calls `then` with the resources that the framework holds for the operations. */
export function acquire(
  state: MasterState,
  { offers, operations, refuseSeconds, arrivedMs }: LentAccept,
  cx: Context,
  then: (acquired: Result<Resources, Failure>) => void,
): void {
  const first = offers.find(({ share }) => share.lent)!
  const { framework, agent } = first
  const { streamId } = framework
  const owner = { framework_id: framework.id, role: first.share.role, agent_id: agent.id }
  const sharesOf = (resources: Resources, lent = false): Share[] =>
    resources.length === 0 ? [] : [{ ...owner, resources: [...resources], lent }]
  const exclusive = resourcesOf(offers.filter(({ share }) => !share.lent))
  // The allocator has already forgotten the offers that were taken.
  const accepted = resourcesOf(offers.filter(({ id, share }) => share.lent && state.offers.get(id)))
  const missing = subtract(neededBy(operations, resourcesOf(offers), first), exclusive)
  const nowMs = cx.monotonic()
  const takenMs = offers.reduce(
    (first, { id }) => Math.min(first, state.taken.get(id)?.takenMs ?? first),
    nowMs,
  )
  acceptOffers(state, offers, cx)
  const answer_ms = framework.answerMs

  const finish = (isAcquired: boolean) => {
    const held = add(exclusive, isAcquired ? missing : none)
    const lent = subtract(accepted, lentAgain(first))
    // The allocator frees everything of a removed agent or framework by itself.
    const isKnown =
      state.agents.get(agent.id) === agent && state.frameworks.get(framework.id) === framework
    const isCurrent = isKnown && isInService(state, agent) && framework.streamId === streamId
    if (isAcquired && isCurrent && fitsBesideTasks(agent, held)) {
      const declined = subtract(lent, missing)
      const answer = { answer_ms, launched: operations.length > 0 }
      returnShares(state, sharesOf(subtract(lent, declined), true), undefined, cx)
      returnShares(state, sharesOf(declined, true), refuseSeconds, cx, answer)
      return then(ok(held))
    }
    const unused = isKnown ? [...sharesOf(lent, true), ...sharesOf(held)] : []
    returnShares(state, unused, undefined, cx, { answer_ms, launched: true })
    count(state, 'master/accepts_conflicted')
    const reason = 'it was answered late, and its resources are no longer available'
    then(fail('OFFER_STALE', { offer_id: first.id, reason }))
  }

  const [share] = sharesOf(missing)
  if (share === undefined) return void finish(true)
  const waitedMs = arrivedMs === undefined ? 0 : nowMs - arrivedMs
  const wait_ms = fitsBesideTasks(agent, add(exclusive, missing)) ? ACQUIRE_MS - waitedMs : 0
  framework.acquiring = { agent, calls: [] }
  const question = { share, wait_ms, answer_ms, rescinded_ms: nowMs - takenMs }
  cx.ask(state.allocator, AcquireResources, question, { timeoutMs: TIMEOUT_MS }, (outcome) => {
    // Without the answer, the books of the master and the allocator may differ.
    if (!outcome.ok) throw new Error(`the allocator did not answer: ${outcome.error.message}`)
    finish(outcome.value.acquired)
    resumeCalls(framework)
  })
}

/**
 * The ports and other sets in the lent offers that the framework has of this offer's agent. While an ACCEPT
 * waits, a new offer may replace the accepted ones and be lent in turn. The allocator then has its ports
 * only once, and would offer them a second time if they were returned.
 */
function lentAgain({ framework, agent, share: { role } }: Offer): Resources {
  const own = [...agent.offers].filter(
    (each) => each.framework === framework && each.share.role === role && each.share.lent,
  )
  return filter(resourcesOf(own), ({ type }) => type !== 'SCALAR')
}

/** Serves the calls that have waited, up to the next one that has to acquire resources. */
function resumeCalls(framework: Framework): void {
  const { calls } = framework.acquiring!
  let served = 0
  framework.acquiring = undefined
  while (served < calls.length && !isAcquiring(framework)) calls[served++]!()
  if (served < calls.length) framework.acquiring!.calls = calls.slice(served)
}

function isAcquiring({ acquiring }: Framework): boolean {
  return acquiring !== undefined
}
