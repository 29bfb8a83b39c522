/**
 * Learns one position reliably by a full Paxos round. A body that a quorum may have chosen is
 * proposed again under a higher number. If there is none, a NOP is proposed. No I/O.
 */
import type { Body } from '../../../protocol/log/index.ts'
import { type Ensemble, type Promised, Tally, type Vote, type Written } from '../quorum.ts'

export interface Fill {
  readonly ensemble: Ensemble
  readonly position: number
  proposal: number
  phase: 'PROMISE' | 'WRITE'
  promises: Tally<Promised>
  writes: Tally<Written>
  /** The proposed body, in phase WRITE. */
  body: Body
}

/** The next step after an answer. */
export type FillStep =
  | { readonly type: 'WAIT' }
  /** Send the fill's WRITE to all replicas. */
  | { readonly type: 'WRITE' }
  /** Start again after a pause with `proposal`, which was raised if necessary. */
  | { readonly type: 'RETRY' }
  | { readonly type: 'CHOSEN'; readonly body: Body }
  | { readonly type: 'TRUNCATED'; readonly begin: number }

export function newFill(ensemble: Ensemble, position: number, proposal: number): Fill {
  return {
    ensemble,
    position,
    proposal,
    phase: 'PROMISE',
    promises: new Tally(ensemble),
    writes: new Tally(ensemble),
    body: { type: 'NOP' },
  }
}

/** Handles an answer to PROMISE for the current proposal. */
export function onPromise(fill: Fill, node: string, vote: Vote<Promised>): FillStep {
  if (vote.type === 'ACCEPT') {
    if (vote.begin !== undefined) return { type: 'TRUNCATED', begin: vote.begin }
    if (vote.learned && vote.body !== undefined) return { type: 'CHOSEN', body: vote.body }
  }
  // The first quorum determines the proposed body. A proposal never has two bodies.
  if (fill.phase === 'WRITE') return { type: 'WAIT' }
  fill.promises.add(node, vote)
  switch (fill.promises.verdict) {
    case 'OPEN':
      return { type: 'WAIT' }
    case 'ACCEPTED':
      fill.body = bodyToPropose(fill.promises.accepts)
      fill.phase = 'WRITE'
      return { type: 'WRITE' }
    default:
      return retry(fill, fill.promises.promised)
  }
}

/** Handles an answer to WRITE for the current proposal. */
export function onWrite(fill: Fill, node: string, vote: Vote<Written>): FillStep {
  fill.writes.add(node, vote)
  switch (fill.writes.verdict) {
    case 'OPEN':
      return { type: 'WAIT' }
    case 'ACCEPTED':
      return { type: 'CHOSEN', body: fill.body }
    default:
      return retry(fill, fill.writes.promised)
  }
}

/**
 * The body written under the highest proposal. Promises without a body do not count. All replicas
 * have the same body for the same proposal, so ties do not matter.
 */
function bodyToPropose(accepts: readonly Promised[]): Body {
  let best: Promised | undefined
  for (const accept of accepts) {
    if (accept.body === undefined) continue
    if (best === undefined || (accept.performed ?? 0) > (best.performed ?? 0)) best = accept
  }
  return best?.body ?? { type: 'NOP' }
}

/**
 * Always takes a new number: some replicas may have promised the old one, and would reject it. (The
 * specification keeps the number if a quorum ignored it. Nobody promised it in that case, so a new number does
 * no harm.)
 */
function retry(fill: Fill, promised: number): FillStep {
  fill.proposal = Math.max(fill.proposal, promised) + 1
  fill.phase = 'PROMISE'
  fill.promises = new Tally(fill.ensemble)
  fill.writes = new Tally(fill.ensemble)
  return { type: 'RETRY' }
}
