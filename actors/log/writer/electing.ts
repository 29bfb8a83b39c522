/**
 * Elects a writer: it checks whether it could win, requests promises, completes the log on its
 * node, and then keeps extending its lease.
 */

import { type Failure, failure } from '../../../protocol/errors.ts'
import {
  CatchUp,
  CLOCK_DRIFT,
  Grant,
  type Lease,
  LeaseExtended,
  Positions,
  PromiseRequest,
} from '../../../protocol/log/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Context, ReplyTo } from '../../../src/runtime/index.ts'
import { type Answer, isVoter, Tally, type Verdict } from '../quorum.ts'
import { voteOf } from '../replica/catch-up.ts'
import { randomDuration, replicaOf, timing } from '../replica/state.ts'
import * as coordinators from './coordinator.ts'
import { preVote } from './pre-vote.ts'
import { heard } from './vote-reports.ts'
import { followMembers, refuseNonMember } from './writer-members.ts'
import { notWriter, stepDown, type WriterState, whyLost } from './writer-state.ts'

type Report = Reply<typeof Positions>

/** Number of times that a lease is renewed within its duration. */
const EXTENSIONS = 4
/** Number of times that the replicas are asked to confirm a term while they take up a new ensemble. */
const CONFIRMATIONS_MAX = 10

/** Starts an election for the owner. */
export function elect(state: WriterState, cx: Context): void {
  state.term++
  if (!state.coordinator.ensemble.replicas.includes(state.args.node)) refuseNonMember(state, cx)
  else if (state.lease === undefined) askLocal(state, cx)
  else preVote(state, state.lease, sameTerm(state), () => askLocal(state, cx), cx)
}

/** Returns a function that tells whether the current election or term is still in progress. */
function sameTerm(state: WriterState): () => boolean {
  const { term } = state
  return () => term === state.term
}

function askLocal(state: WriterState, cx: Context): void {
  const { args } = state
  const current = sameTerm(state)
  const local = replicaOf(args, args.node)
  const fail = (why: string) => stepDown(state, cx, `the replica on this node ${why}`)
  cx.ask(local, Positions, {}, { timeoutMs: timing.requestMs }, (outcome) => {
    if (outcome.ok) followMembers(state, outcome.value.ensemble, outcome.value.status, cx)
    if (!current()) return
    if (!outcome.ok) {
      const { code, message } = outcome.error
      fail(`${code === 'STORAGE_FAILED' ? 'cannot write' : 'does not answer'}: ${message}`)
    } else if (outcome.value.status !== 'VOTING') fail(`is ${outcome.value.status}`)
    else campaign(state, outcome.value.promised, cx)
  })
}

function campaign(state: WriterState, promised: number, cx: Context): void {
  const { args, coordinator, lease } = state
  const current = sameTerm(state)
  const proposal = coordinators.elect(coordinator, promised)
  const { replicas, version } = coordinator.ensemble
  const request = { proposal, version, ...(lease !== undefined && { lease }) }
  const askedMs = cx.monotonic()
  const options = { timeoutMs: timing.requestMs }
  let leased: Failure | undefined
  for (const node of replicas) {
    cx.ask(replicaOf(args, node), PromiseRequest, request, options, (outcome) => {
      const vote = voteOf(outcome)
      if (vote.type === 'ACCEPT') heard(state, cx, node, vote, { promised: proposal })
      if (!current()) return
      if (outcome.ok && outcome.value.type === 'LEASED') {
        const { holder = 'somebody', remaining_ms } = outcome.value
        leased = failure('LOG_LEASED', { log: args.id, holder, remaining_ms })
      }
      const election = coordinators.onPromise(coordinator, node, vote)
      if (election.type === 'FILL') complete(state, election.index, askedMs, cx)
      else if (election.type === 'LOST') stepDown(state, cx, whyLost(election.promised), leased)
    })
  }
}

/** Lets the local replica learn everything up to `index`, then starts writing. */
function complete(state: WriterState, index: number, askedMs: number, cx: Context): void {
  const { args, coordinator, lease } = state
  const epoch = coordinator.proposal
  // One higher, because these positions have just promised this proposal number to all writers.
  const body = { to: index, proposal: epoch + 1 }
  const current = sameTerm(state)
  const local = replicaOf(args, args.node)
  cx.ask(local, CatchUp, body, { timeoutMs: timing.electionCatchUpMs }, (outcome) => {
    if (!current()) return
    if (!outcome.ok) {
      stepDown(state, cx, `could not complete the log: ${outcome.error.message}`)
      return
    }
    const until_ms = lease && endOf(lease, coordinator.promises, askedMs)
    if (until_ms !== undefined && isPastGrace(until_ms, cx)) {
      stepDown(state, cx, 'completing the log took much longer than the lease')
      return
    }
    coordinators.lead(coordinator, index)
    cx.log('info', 'log writer elected', { epoch, position: index })
    const leased = until_ms !== undefined && {
      leased_until_ms: until_ms,
      replicas: coordinator.ensemble.replicas,
    }
    cx.answer(state.electing, { epoch, position: index, ...leased })
    state.electing = undefined
    if (until_ms !== undefined) {
      endAt(state, until_ms, cx)
      extend(state, cx)
    }
  })
}

/**
 * Has a quorum promise a higher proposal, like a candidate that then vanishes. Every later election
 * needs one of these replicas, and so has to exceed it.
 */
export function skipEpochs(state: WriterState, to: number, cx: Context): void {
  const { args, coordinator, lease } = state
  const epoch = coordinator.proposal
  const proposal = Math.max(to, epoch + 1)
  coordinator.heard = Math.max(coordinator.heard, proposal)
  // The replicas would reject extensions of the lease, which would end the owner before its answer.
  state.term++
  cx.cancel('extend lease')
  const held = cx.hold()
  const { ensemble } = coordinator
  const request = { proposal, version: ensemble.version, ...(lease !== undefined && { lease }) }
  const tally = new Tally(ensemble)
  const options = { timeoutMs: timing.requestMs }
  for (const node of ensemble.replicas) {
    cx.ask(replicaOf(args, node), PromiseRequest, request, options, (outcome) => {
      if (tally.verdict !== 'OPEN') return
      tally.add(node, voteOf(outcome))
      const verdict = tally.verdict as Verdict
      if (verdict === 'ACCEPTED') cx.answer(held, {})
      else if (verdict !== 'OPEN') cx.deny(held, notWriter(state, epoch, whyLost(tally.promised)))
    })
  }
}

// ---- confirming the term

/**
 * Answers the request once a quorum has confirmed that it has made no promise above this epoch. Any
 * writer elected since then needed one of them.
 */
export function confirm(
  state: WriterState,
  held: ReplyTo | undefined,
  cx: Context,
  attempt = 1,
  current = sameTerm(state),
): void {
  const { args, coordinator } = state
  const { proposal, ensemble } = coordinator
  const tally = new Tally<Report>(ensemble)
  const isShared = (report: Report) => report.ensemble.version === ensemble.version
  const agrees = (report: Report) =>
    report.promised <= proposal && isShared(report) && isVoter(report)
  let isChanging = false
  let open = true
  for (const node of ensemble.replicas) {
    cx.ask(replicaOf(args, node), Positions, {}, { timeoutMs: timing.requestMs }, (outcome) => {
      const report = outcome.ok ? outcome.value : undefined
      tally.count(node, report, agrees)
      if (report !== undefined && report.promised <= proposal && !agrees(report))
        isChanging ||= !isShared(report) || ensemble.version > 0
      if (!open || (tally.verdict === 'OPEN' && current())) return
      if (tally.verdict === 'ACCEPTED' && current()) cx.answer(held, {})
      else if (isChanging && current() && attempt < CONFIRMATIONS_MAX) {
        const again = () => confirm(state, held, cx, attempt + 1, current)
        cx.after(`confirm ${cx.newId()}`, randomDuration(timing.writeRetryMs, cx.random), again)
      } else cx.deny(held, notWriter(state, proposal, 'no quorum of replicas confirmed it'))
      open = false
    })
  }
}

// ---- the lease

/** What a replica has granted. */
interface Granted extends Answer {
  readonly lease_ms?: number
}

/**
 * When the holder must consider a lease expired that was requested at `askedMs`. It lasts for as
 * long as a whole quorum keeps it.
 */
function endOf({ ms }: Lease, { accepts, quorum }: Tally<Granted>, askedMs: number): number {
  const lengths = accepts.map(({ lease_ms = ms }) => lease_ms).sort((a, b) => b - a)
  const grantedMs = lengths[quorum - 1]
  invariant(grantedMs !== undefined, 'a holder counts only on a lease that a quorum has granted')
  return askedMs + grantedMs * (1 - CLOCK_DRIFT)
}

/** Whether it is too late to extend a lease that ended at `untilMs`. */
function isPastGrace(untilMs: number, cx: Context): boolean {
  return untilMs + timing.leaseGraceMs <= cx.monotonic()
}

/** The end of a lease ends the term only if the lease is not extended after all. */
function endAt(state: WriterState, untilMs: number, cx: Context): void {
  state.leasedUntilMs = untilMs
  cx.after('lease end', untilMs + timing.leaseGraceMs - cx.monotonic(), () =>
    stepDown(state, cx, 'no quorum of replicas extended its lease'),
  )
}

/** Renews the lease periodically until the term ends. */
function extend(state: WriterState, cx: Context): void {
  const { args, coordinator, lease, owner } = state
  if (lease === undefined || owner === undefined) return
  const { proposal, chosen, ensemble } = coordinator
  const current = sameTerm(state)
  const tally = new Tally<Granted>(ensemble)
  const askedMs = cx.monotonic()
  const extendLater = () =>
    cx.after('extend lease', state.shortestMs / EXTENSIONS, () => extend(state, cx))
  const request = { proposal, lease, chosen, version: ensemble.version }
  const options = { timeoutMs: lease.ms }
  for (const node of ensemble.replicas) {
    cx.ask(replicaOf(args, node), Grant, request, options, (outcome) => {
      if (!current()) return
      const vote = voteOf(outcome)
      const granted = vote.type === 'ACCEPT' ? vote.lease_ms : undefined
      if (granted !== undefined && granted < state.shortestMs) {
        state.shortestMs = granted
        const fields = { replica: node, asked: lease.ms, granted }
        cx.log('warn', 'a replica grants a shorter lease: set the same lease_ms on all', fields)
        extendLater()
      }
      const wasOpen = tally.verdict === 'OPEN'
      tally.add(node, vote)
      const { verdict } = tally
      if (verdict === 'REJECTED' && wasOpen) stepDown(state, cx, whyLost(tally.promised))
      else if (verdict === 'ACCEPTED') {
        // A later answer may complete a quorum that grants more.
        const until_ms = endOf(lease, tally, askedMs)
        // A lease that was requested later may have been granted earlier.
        if (until_ms <= state.leasedUntilMs) return
        // After a freeze, this answer may overtake the overdue timer that ends the term.
        if (isPastGrace(state.leasedUntilMs, cx)) return
        endAt(state, until_ms, cx)
        cx.send(owner, LeaseExtended, { epoch: proposal, until_ms })
      }
    })
  }
  extendLater()
}
