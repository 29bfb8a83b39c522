/** The state of a writer, and the end of its term. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import { type Body, Demoted, type Lease, Release } from '../../../protocol/log/index.ts'
import type { Context, Pid, ReplyTo } from '../../../src/runtime/index.ts'
import { type LogArgs, replicaOf } from '../replica/state.ts'
import * as coordinators from './coordinator.ts'
import { close, newOutbox, type Outbox } from './outbox.ts'
import type { VoteReporter } from './vote-reports.ts'

/** A request that waits for an append. */
interface Pending {
  readonly body: Body
  readonly held: ReplyTo | undefined
}

export interface WriterState extends VoteReporter {
  /** Counts elections. Results of earlier ones are ignored. */
  term: number
  owner: Pid | undefined
  monitor: number | undefined
  /** The owner's ELECT call, until it is answered. */
  electing: ReplyTo | undefined
  /** The lease that the owner requested with it. */
  lease: Lease | undefined
  /** By the monotonic clock. */
  leasedUntilMs: number
  /** The shortest lease that a replica has granted to the owner. It sets the pace of extensions. */
  shortestMs: number
  /** Appends without a position. */
  queue: Pending[]
  /** Batches will be formed soon. */
  isGathering: boolean
  /** Appends with a position, in that order. The first has the one after the last confirmed position. */
  held: Pending[]
  pendingBytes: number
  readonly outbox: Outbox
  /** The quorum that was first to accept the latest batch. */
  fastest: readonly string[]
  /** How long the latest batches took to be chosen, on average. */
  usualMs: number
  /** It was removed while it held a lease, which it has not returned yet. */
  owesLease: boolean
}

export function newWriter(args: LogArgs): WriterState {
  return {
    args,
    coordinator: coordinators.newCoordinator(args.configured),
    term: 0,
    owner: undefined,
    monitor: undefined,
    electing: undefined,
    lease: undefined,
    leasedUntilMs: 0,
    shortestMs: 0,
    queue: [],
    isGathering: false,
    held: [],
    pendingBytes: 0,
    outbox: newOutbox(),
    fastest: [],
    usualMs: 0,
    votes: {},
    telling: false,
    owesLease: false,
  }
}

export function writes({ coordinator }: WriterState, epoch: number): boolean {
  return coordinator.phase === 'ELECTED' && coordinator.proposal === epoch
}

export function notWriter(state: WriterState, epoch: number, reason: string) {
  return failure('LOG_NOT_WRITER', { log: state.args.id, epoch, reason })
}

export function whyLost(promised: number): string {
  return promised > 0 ? `proposal ${promised} took precedence` : 'no quorum of replicas is voting'
}

/**
 * Ends the term of this writer. Waiting requests fail, and the owner is notified unless it has
 * resigned.
 * @param error the refusal for a pending ELECT, if not LOG_NOT_ELECTED
 */
export function stepDown(
  state: WriterState,
  cx: Context,
  reason: string,
  error: Failure = failure('LOG_NOT_ELECTED', { log: state.args.id, reason }),
): void {
  const { coordinator, owner, electing } = state
  const led = coordinator.phase === 'ELECTED' || state.queue.length + state.held.length > 0
  // Releases replicas that have leased themselves to a lost election.
  if (coordinator.phase === 'ELECTING' || coordinator.phase === 'FILLING') release(state, cx)
  const epoch = coordinator.proposal
  close(state, cx)
  state.term++
  coordinators.resign(coordinator)
  cx.cancel('lease end')
  cx.cancel('extend lease')
  if (state.monitor !== undefined) cx.demonitor(state.monitor)
  cx.deny(electing, error)
  const lost = notWriter(state, epoch, reason)
  for (const { held } of [...state.held, ...state.queue]) cx.deny(held, lost)
  state.held = []
  Object.assign(state, { owner: undefined, monitor: undefined, electing: undefined })
  Object.assign(state, { lease: undefined, leasedUntilMs: 0, queue: [], pendingBytes: 0 })
  if (led && owner !== undefined) cx.send(owner, Demoted, { epoch, reason })
}

/** Returns the lease of the current proposal. Only for writers that do nothing more under it. */
export function release({ lease, args, coordinator }: WriterState, cx: Context): void {
  if (lease === undefined) return
  const { proposal } = coordinator
  for (const node of coordinator.ensemble.replicas)
    cx.send(replicaOf(args, node), Release, { proposal })
}
