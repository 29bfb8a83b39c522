/**
 * The state of a replica's actor besides the replica itself, and the time limits of all actors of a
 * log.
 */

import type { Ensemble, Generations } from '../../../protocol/log/index.ts'
import type { ChecksummedStore } from '../../../src/adapters/storage/checksummed-store.ts'
import type { DiskError, Pid } from '../../../src/runtime/index.ts'
import { pid } from '../../../src/runtime/index.ts'
import { type HeldLease, noLease } from './lease.ts'
import { emptyReplica, type Replica } from './replica.ts'

/** In milliseconds; most values match Mesos. For a pair, a random value in between is used. */
export const timing = {
  /** Time-out of one request to one replica. */
  requestMs: 3_000,
  /** Time until another replica is asked for learned positions if one does not answer. */
  fetchTimeoutMs: 200,
  /** How long a reader waits for a writer that lingers, beyond its `lingerMs`. */
  flushMs: 200,
  /** How long a read waits for the entries that a lost writer may have delayed. */
  findDelayedMs: 4_500,
  fillRetryMs: [100, 200],
  recoverAttemptMs: 10_000,
  recoverRetryMs: [500, 1_000],
  /** Time until a returning voter repeats unanswered requests. */
  returnAttemptMs: 1_000,
  /** How often replicas are told how far the others have voted, if that has changed. */
  tellMs: 1_000,
  /** Time until the writer gives up a batch that no quorum has accepted. */
  writeMs: 20_000,
  writeRetryMs: [100, 200],
  electionCatchUpMs: 30_000,
  /**
   * How long a writer whose lease has expired may still have it extended, while other candidates wait. A busy
   * machine may delay a process, and a new writer causes more work than the old one.
   */
  leaseGraceMs: 3_000,
  /** How long chosen positions may be missing before a voter fetches them. */
  lagMs: 1_000,
  /** How often a reader checks whether a writer has announced its entries. */
  writerLookMs: 50,
  /** Maximum time until learned positions are recorded on disk. */
  markMs: 50,
  reopenMs: 100,
  /** Time between two attempts to open a store on a disk that is full or fails. */
  diskRetryMs: 1_000,
  /** How often members compare their ensembles, once the first one has changed. */
  compareMs: 1_000,
  /** How long a new replica may catch up before it reports its progress. */
  inviteMs: 1_000,
} as const

export interface LogArgs {
  /** Id of the replica's actor on every node. Ids of the log's other actors start with it. */
  readonly id: string
  readonly node: string
  /** Directory of the store; absolute. */
  readonly path: string
  /** The ensemble of the settings, which applies until the replica has stored another. */
  readonly configured: Ensemble
  readonly autoInitialize: boolean
  /** The longest lease that is granted, ms; 0 = no leases. */
  readonly leaseMs: number
  readonly lingerMs: number
}

/** A request that waits until all positions up to `to` are learned. */
interface Waiter {
  readonly to: number
  readonly done: () => void
}

/** What a quorum reported after it had taken up an ensemble. Earlier ensembles can add nothing to it. */
export interface Inherited {
  readonly promised: number
  readonly end: number
  readonly generations: Generations
  /** When the last lease of an earlier ensemble ends, by the monotonic clock. */
  readonly leasedUntilMs: number
}

/** A writer that may have confirmed more entries than it has announced. */
export interface Lingering {
  readonly writer: Pid
  /** Without another announcement, the writer counts as lost after this time of the monotonic clock. */
  readonly untilMs: number
}

export interface ReplicaState {
  readonly args: LogArgs
  replica: Replica
  lease: HeldLease
  /** Open from the end of state `loading` on. */
  store: ChecksummedStore | undefined
  /** Why the store cannot be opened, in state `waitingForDisk`. */
  diskError: DiskError | undefined
  /** Lowest position that may have a record on disk; those before `replica.begin` are being removed. */
  first: number
  /** Functions to call when all changes so far are durable, in order. See journal.ts. */
  waiting: Array<() => void>
  /** When the commit under way began, by the monotonic clock. */
  committingSinceMs: number | undefined
  /** Counts reads, and those that still wait for the disk although they are late. See reading-elsewhere.ts. */
  reads: number
  lateReads: number
  /** A commit that only records learned positions is about to start. */
  marking: boolean
  /** Counts surveys. Answers to earlier ones are ignored. */
  surveys: number
  /**
   * While RECOVERING: the position up to which it must learn before it votes. Undefined until a
   * quorum has answered.
   */
  recoverTo: number | undefined
  /** Counts readers' checks for positions that a writer may still announce. */
  looks: number
  lingering: Lingering | undefined
  /** Limited to WAITERS_MAX. */
  waiters: Waiter[]
  /** Counts the catch-up actors. */
  catchUps: number
  catchingUp: boolean
  /** A chosen entry is missing. Checked again after `timing.lagMs`. */
  lagWatched: boolean
  /** A member has asked this replica to catch up, in order to add it. */
  invited: boolean
  /** A quorum was voting when the members last compared their ensembles. */
  quorate: boolean
  /** Both start afresh with each ensemble. See settling.ts. */
  inherited: Inherited | undefined
  settlement: 'OPEN' | 'LEARNING' | 'SETTLED'
  /** The highest proposal for a next ensemble that it has made or met. */
  membersProposal: number
}

/** Maximum number of waiting requests to catch up. */
export const WAITERS_MAX = 1_000

export function newState(args: LogArgs): ReplicaState {
  return {
    args,
    replica: emptyReplica(args.node),
    lease: noLease,
    store: undefined,
    diskError: undefined,
    first: 0,
    waiting: [],
    committingSinceMs: undefined,
    reads: 0,
    lateReads: 0,
    marking: false,
    surveys: 0,
    recoverTo: undefined,
    looks: 0,
    lingering: undefined,
    waiters: [],
    catchUps: 0,
    catchingUp: false,
    lagWatched: false,
    invited: false,
    quorate: false,
    inherited: undefined,
    settlement: 'OPEN',
    membersProposal: 0,
  }
}

/** The latest ensemble that the replica knows. */
export function membersOf({ replica, args }: ReplicaState): Ensemble {
  return replica.ensemble ?? args.configured
}

export function isMember(state: ReplicaState): boolean {
  return membersOf(state).replicas.includes(state.args.node)
}

export function otherMembers(state: ReplicaState): string[] {
  return membersOf(state).replicas.filter((node) => node !== state.args.node)
}

/** The replica of a node, in any incarnation. */
export function replicaOf({ id }: Pick<LogArgs, 'id'>, node: string): Pid {
  return pid(id, node)
}

export function writerId({ id }: Pick<LogArgs, 'id'>): string {
  return `${id}-writer`
}

/** A duration from the range. */
export function randomDuration(
  [low, high]: readonly [number, number],
  random: { int(bound: number): number },
): number {
  return low + random.int(high - low)
}
