/**
 * The decisions of a writer. It is elected by a promise for all positions, then writes under that
 * proposal. Several batches are in flight, and are answered in the order of positions. No I/O.
 *
 *     IDLE --elect--> ELECTING --quorum of promises--> FILLING --local log complete--> ELECTED
 *       ^------ a lost round, another's higher proposal, resignation: from any state ------'
 *
 * A refused proposal is never used again. After a loss, only a new election helps.
 */

import type { Body, Entry } from '../../../protocol/log/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { type Ensemble, type Promised, Tally, type Vote, type Written } from '../quorum.ts'

/** Consecutive positions that are written with one message. */
export interface Batch {
  readonly entries: readonly Entry[]
  readonly first: number
  readonly last: number
  tally: Tally<Written>
  chosen: boolean
}

export interface Coordinator {
  ensemble: Ensemble
  phase: 'IDLE' | 'ELECTING' | 'FILLING' | 'ELECTED'
  /** The last used proposal. While ELECTED, all writes carry it. */
  proposal: number
  /** The highest proposal of any other writer seen so far. */
  heard: number
  promises: Tally<Promised>
  /** First position of this term. */
  first: number
  /** Next position to write. */
  next: number
  /** All positions of this term up to this one are chosen. Initially `first - 1`. */
  chosen: number
  /** Batches that are not chosen yet, or that follow such a batch, in the order of positions. */
  batches: Batch[]
}

export function newCoordinator(ensemble: Ensemble): Coordinator {
  return {
    ensemble,
    phase: 'IDLE',
    proposal: 0,
    heard: 0,
    promises: new Tally(ensemble),
    first: 0,
    next: 0,
    chosen: -1,
    batches: [],
  }
}

/**
 * Starts an election. The caller must send PROMISE for all positions with the returned proposal.
 * @param promised the local replica's promise, so that no proposal is reused after a restart
 */
export function elect(coordinator: Coordinator, promised: number): number {
  resign(coordinator)
  coordinator.phase = 'ELECTING'
  coordinator.proposal = Math.max(coordinator.proposal, coordinator.heard, promised) + 1
  coordinator.promises = new Tally(coordinator.ensemble)
  return coordinator.proposal
}

export type Election =
  | { readonly type: 'WAIT' }
  /**
   * `index`: the highest position in use among a quorum. All positions up to it must be learned
   * before `lead`.
   */
  | { readonly type: 'FILL'; readonly index: number }
  | { readonly type: 'LOST'; readonly promised: number }

export function onPromise(coordinator: Coordinator, node: string, vote: Vote<Promised>): Election {
  if (coordinator.phase !== 'ELECTING') return { type: 'WAIT' }
  const { promises } = coordinator
  promises.add(node, vote)
  switch (promises.verdict) {
    case 'OPEN':
      return { type: 'WAIT' }
    case 'ACCEPTED':
      coordinator.phase = 'FILLING'
      return { type: 'FILL', index: Math.max(...promises.accepts.map(({ end }) => end ?? 0)) }
    default:
      resign(coordinator)
      coordinator.heard = Math.max(coordinator.heard, promises.promised)
      return { type: 'LOST', promised: promises.promised }
  }
}

/** The local replica has learned everything up to `index`, and appends start after it. */
export function lead(coordinator: Coordinator, index: number): void {
  invariant(coordinator.phase === 'FILLING', 'a writer leads only with the promises of a quorum')
  coordinator.phase = 'ELECTED'
  coordinator.first = index + 1
  coordinator.next = index + 1
  coordinator.chosen = index
}

/** Assigns positions to the bodies. The caller must send the batch to all replicas. */
export function propose(coordinator: Coordinator, bodies: readonly Body[]): Batch {
  const first = coordinator.next
  const entries = bodies.map((body, i) => ({ position: first + i, body }))
  coordinator.next += entries.length
  const batch: Batch = {
    entries,
    first,
    last: coordinator.next - 1,
    tally: new Tally(coordinator.ensemble),
    chosen: false,
  }
  coordinator.batches.push(batch)
  return batch
}

export type Progress =
  | { readonly type: 'WAIT' }
  /** These positions and all earlier ones are now chosen. */
  | { readonly type: 'CHOSEN'; readonly from: number; readonly to: number }
  /** Entries in flight may or may not be chosen, which only another election can determine. */
  | { readonly type: 'LOST'; readonly promised: number }

/** An answer to the WRITE of a batch. */
export function onWrite(
  coordinator: Coordinator,
  batch: Batch,
  node: string,
  vote: Vote<Written>,
): Progress {
  if (!coordinator.batches.includes(batch)) return { type: 'WAIT' }
  batch.tally.add(node, vote)
  switch (batch.tally.verdict) {
    case 'OPEN':
      return { type: 'WAIT' }
    case 'ACCEPTED':
      batch.chosen = true
      return advance(coordinator)
    default:
      resign(coordinator)
      coordinator.heard = Math.max(coordinator.heard, batch.tally.promised)
      return { type: 'LOST', promised: batch.tally.promised }
  }
}

/**
 * Continues with other members. The votes of two ensembles never add up, so the caller must send the
 * returned batches again.
 */
export function changeEnsemble(coordinator: Coordinator, ensemble: Ensemble): Batch[] {
  coordinator.ensemble = ensemble
  const open = coordinator.batches.filter(({ chosen }) => !chosen)
  for (const batch of open) batch.tally = new Tally(ensemble)
  return open
}

/** Stops writing under this proposal. */
export function resign(coordinator: Coordinator): void {
  coordinator.phase = 'IDLE'
  coordinator.batches = []
}

function advance(coordinator: Coordinator): Progress {
  const from = coordinator.chosen + 1
  while (coordinator.batches[0]?.chosen) {
    const { first, last } = coordinator.batches.shift() as Batch
    invariant(first === coordinator.chosen + 1, 'positions are confirmed in order, without a gap')
    coordinator.chosen = last
  }
  return coordinator.chosen < from
    ? { type: 'WAIT' }
    : { type: 'CHOSEN', from, to: coordinator.chosen }
}
