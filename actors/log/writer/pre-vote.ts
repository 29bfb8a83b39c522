/**
 * Lets a candidate check whether it could win before it raises any proposal number, so that a
 * candidate that cannot win does not disturb the leader. If the last lease expired without being
 * returned, its holder may be alive but short of CPU time. It gets some time to extend the lease,
 * unless the broker reports that it is gone.
 */
import { failure } from '../../../protocol/errors.ts'
import { Canvass, type Lease } from '../../../protocol/log/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { Context, Outcome } from '../../../src/runtime/index.ts'
import { isVoter, Tally } from '../quorum.ts'
import { replicaOf, timing } from '../replica/state.ts'
import { stepDown, type WriterState, whyLost } from './writer-state.ts'

type Answer = Reply<typeof Canvass>

/** Time within which the broker reports that a node is gone, ms. */
const ABSENCE_MS = 300
/** Error codes for a node that is gone or has no replica yet. */
const GONE = new Set(['DISCONNECTED', 'NO_ACTOR'])

/**
 * Calls `free` if a quorum would promise. Otherwise refuses the owner, with the time to wait if
 * known.
 */
export function preVote(
  state: WriterState,
  { holder, ms }: Lease,
  isCurrent: () => boolean,
  free: () => void,
  cx: Context,
): void {
  const { id, node: self } = state.args
  const { ensemble } = state.coordinator
  const { replicas, version } = ensemble
  const voting = new Tally<Answer>(ensemble)
  const willing = new Tally<Answer>(ensemble)
  const outcomes = new Map<string, Outcome<Answer>>()
  /** The last leader, and the end of its grace period on this node's clock. */
  let former = { holder: self, untilMs: 0 }
  let open = true

  const end = (then: () => void) => {
    open = false
    cx.cancel('patience')
    then()
  }
  const wait = (whose = 'somebody', remaining_ms = 0) => {
    const leased = failure('LOG_LEASED', { log: id, holder: whose, remaining_ms })
    end(() => stepDown(state, cx, 'another writer holds the lease', leased))
  }
  const consider = () => {
    if (!open || !isCurrent()) return
    if (willing.verdict === 'ACCEPTED') {
      const isRival = former.holder !== self && replicas.includes(former.holder)
      const spareMs = isRival ? former.untilMs - cx.monotonic() : 0
      const liveness = livenessOf(former.holder, outcomes.get(former.holder))
      if (spareMs <= 0 || liveness === 'GONE') end(free)
      else if (liveness === 'ALIVE') wait(former.holder, spareMs)
      else cx.after('patience', Math.min(spareMs, ABSENCE_MS), () => wait(former.holder, spareMs))
    } else if (willing.verdict !== 'OPEN') {
      const votes = voting.accepts
      const waits = votes.map(({ remaining_ms }) => remaining_ms).sort((a, b) => a - b)
      const whose = votes.find((vote) => vote.holder !== undefined)?.holder
      if (voting.verdict === 'ACCEPTED') wait(whose, waits[ensemble.quorum - 1])
      // With an even number of members, or one down, a single lease decides before a quorum has answered.
      else if (whose !== undefined && voting.verdict === 'OPEN') wait(whose, waits.at(-1))
      else end(() => stepDown(state, cx, whyLost(0)))
    }
  }

  const options = { timeoutMs: ms }
  for (const node of replicas) {
    cx.ask(replicaOf(state.args, node), Canvass, { holder, version }, options, (outcome) => {
      outcomes.set(node, outcome)
      const answer = outcome.ok ? outcome.value : undefined
      voting.count(node, answer, isVoter)
      willing.count(node, answer, (each) => isVoter(each) && each.remaining_ms === 0)
      const told = answer?.former
      if (told !== undefined) {
        const untilMs = cx.monotonic() - told.ended_ms + timing.leaseGraceMs
        if (untilMs > former.untilMs) former = { holder: told.holder, untilMs }
      }
      consider()
    })
  }
}

/**
 * The state of a lease holder, according to its own replica. A restarted replica has forgotten the
 * lease.
 */
function livenessOf(
  holder: string,
  outcome: Outcome<Answer> | undefined,
): 'GONE' | 'ALIVE' | 'UNKNOWN' {
  if (outcome === undefined) return 'UNKNOWN'
  if (!outcome.ok) return GONE.has(outcome.error.code) ? 'GONE' : 'UNKNOWN'
  const { holder: present, former } = outcome.value
  return holder === (present ?? former?.holder) ? 'ALIVE' : 'GONE'
}
