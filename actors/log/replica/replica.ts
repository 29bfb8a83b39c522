/**
 * The decisions of a replica, which is an acceptor and learner of Multi-Paxos. No I/O: each
 * function changes the state in memory, adds to `changes` what must be durable before the answer is
 * sent, and returns the answer. The caller ensures that order (`journal.ts`).
 *
 * Learned entries are final and stored only on disk. Memory contains their ranges, and the records
 * of open positions.
 */

import type {
  Ballot,
  Body,
  Ensemble,
  Entry,
  Generations,
  PromiseReply,
  Status,
  Votes,
  WriteReply,
} from '../../../protocol/log/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { latestGenerations } from '../quorum.ts'
import { Intervals, type Range } from './intervals.ts'

/** A position with a record that is not (known to be) chosen. */
export interface OpenRecord {
  /** Lower proposals are rejected here. Never less than `performed`. */
  readonly promised: number
  /** Proposal under which the body was written; absent if there was only a promise. */
  readonly performed?: number
  readonly body?: Body
}

/** Changes that must be durable before the answer to the message that caused them. */
type Change =
  | { readonly type: 'METADATA' }
  | { readonly type: 'RECORD'; readonly position: number; readonly record: OpenRecord }
  | { readonly type: 'LEARNED'; readonly entry: Entry }
  /** The log has a new start. */
  | { readonly type: 'PROGRESS' }

export interface Replica {
  readonly node: string
  status: Status
  /** Lower proposals are rejected at all positions beyond `end`; 0 = none. Never decreases. */
  promised: number
  /** See quorum.ts. Includes this replica's own generation. */
  generations: Generations
  /** How far all replicas have voted, as far as known. */
  votes: Votes
  /** Undefined while the configured ensemble applies. */
  ensemble?: Ensemble | undefined
  /** Undefined until it takes part in choosing the next ensemble. */
  ballot?: Ballot | undefined
  /** First position that has not been truncated. */
  begin: number
  /** Highest position with any record; 0 in a new log, whose position 0 is a hole. */
  end: number
  /** Never contains a position before `begin`. */
  readonly learned: Intervals
  /** Open positions; none of them is learned. Bodies are limited to OPEN_BYTES_MAX in total. */
  open: Map<number, OpenRecord>
  openBytes: number
  /** Highest position known to be chosen. */
  known: number
  /** Changes for the caller to remove and make durable, in order. */
  changes: Change[]
  /**
   * Positions are known to be chosen, but not yet marked so on disk. No answer depends on it, so it may wait
   * for the next commit. Until then, a restart only forgets what it can ask for again.
   */
  unmarked: boolean
}

/** Maximum size of bodies in open records. Beyond it, writes are ignored until some are learned. */
const OPEN_BYTES_MAX = 256 * 1024 * 1024

export function emptyReplica(node: string, status: Status = 'EMPTY'): Replica {
  return {
    node,
    status,
    promised: 0,
    generations: {},
    votes: {},
    begin: 0,
    end: 0,
    learned: new Intervals(),
    open: new Map(),
    openBytes: 0,
    known: -1,
    changes: [],
    unmarked: false,
  }
}

/** Highest position of the learned run at the beginning; `begin - 1` if there is none. */
export function learnedTo(replica: Replica): number {
  return replica.learned.runFrom(replica.begin)
}

/** The ranges up to `to` whose chosen bodies are unknown here. */
export function missing(replica: Replica, to: number): Range[] {
  return replica.learned.gaps(replica.begin, to)
}

/** The result of a promise: an answer, or a learned body on disk with which to answer. */
export type PromiseOutcome =
  | { readonly type: 'ANSWER'; readonly reply: PromiseReply }
  | { readonly type: 'LEARNED_BODY'; readonly position: number }

/**
 * A learned position needs no promise: the proposer gets the chosen body and has nothing to propose. For a
 * truncated position it gets the beginning of the log.
 */
export function promise(
  replica: Replica,
  request: { readonly proposal: number; readonly position?: number },
): PromiseOutcome {
  const { proposal, position } = request
  const answer = (reply: PromiseReply): PromiseOutcome => ({ type: 'ANSWER', reply })
  if (replica.status !== 'VOTING') return answer({ type: 'IGNORED' })
  const { generations } = replica
  if (position === undefined) {
    if (proposal <= replica.promised) return answer({ type: 'REJECT', promised: replica.promised })
    replica.promised = proposal
    replica.changes.push({ type: 'METADATA' })
    return answer({ type: 'ACCEPT', generations, end: replica.end })
  }
  if (position < replica.begin) {
    return answer({ type: 'ACCEPT', generations, begin: replica.begin })
  }
  if (replica.learned.has(position)) return { type: 'LEARNED_BODY', position }
  const record = replica.open.get(position)
  // A record's own promise decides, not the one for all.
  const promised = record?.promised ?? replica.promised
  if (proposal <= promised) return answer({ type: 'REJECT', promised })
  keep(replica, position, { ...record, promised: proposal })
  if (record?.performed === undefined || record.body === undefined) {
    return answer({ type: 'ACCEPT', generations })
  }
  const { performed, body } = record
  return answer({ type: 'ACCEPT', generations, performed, body })
}

/**
 * Accepts all entries or none. Accepting raises the position's promise to the accepted proposal.
 * Otherwise a delayed write of a lower proposal could replace a chosen body.
 */
export function write(
  replica: Replica,
  request: { readonly proposal: number; readonly entries: readonly Entry[] },
): WriteReply {
  const { proposal, entries } = request
  if (replica.status !== 'VOTING') return { type: 'IGNORED' }
  let bytes = 0
  for (const { position, body } of entries) {
    // A learned position accepts nothing. A replaced writer is told so, to keep it from retrying endlessly.
    if (position < replica.begin || replica.learned.has(position)) {
      const { promised } = replica
      return proposal < promised ? { type: 'REJECT', promised } : { type: 'IGNORED', learned: true }
    }
    const promised = replica.open.get(position)?.promised ?? replica.promised
    if (proposal < promised) return { type: 'REJECT', promised }
    bytes += sizeOf(body)
  }
  if (replica.openBytes + bytes > OPEN_BYTES_MAX) return { type: 'IGNORED' }
  for (const { position, body } of entries) {
    const promised = Math.max(proposal, replica.promised, replica.open.get(position)?.promised ?? 0)
    keep(replica, position, { promised, performed: proposal, body })
  }
  return { type: 'ACCEPT', generations: replica.generations }
}

/**
 * Records that a body is chosen, whatever was there before. A replica without votes that has not joined a
 * quorum yet does not collect entries: it will get them again, and its disk must be empty until then.
 */
export function learn(replica: Replica, { position, body }: Entry): void {
  if (!collects(replica)) return
  replica.known = Math.max(replica.known, position)
  if (position < replica.begin || replica.learned.has(position)) return
  replica.changes.push({ type: 'LEARNED', entry: { position, body } })
  replica.end = Math.max(replica.end, position)
  settle(replica, position, body)
}

/**
 * Everything that this replica wrote under the proposal at positions up to `to` is chosen.
 * Positions written under another proposal stay open, because they may have a different body.
 */
export function chosen(
  replica: Replica,
  { proposal, from, to }: { readonly proposal: number; readonly from: number; readonly to: number },
): void {
  replica.known = Math.max(replica.known, to)
  for (const [position, record] of replica.open) {
    if (position < from || position > to || position < replica.begin) continue
    if (record.performed === proposal && record.body !== undefined) {
      replica.unmarked = true
      settle(replica, position, record.body)
    }
  }
  // The discarded tables of a long-lived map would keep the bodies alive until the next full collection.
  replica.open = new Map(replica.open)
}

/** Another replica has learned that all positions before `begin` are truncated. */
export function truncated(replica: Replica, begin: number): void {
  if (begin <= replica.begin || !collects(replica)) return
  replica.begin = begin
  // Positions before `begin` count as used: a coordinator must not write there again.
  replica.end = Math.max(replica.end, begin - 1)
  replica.known = Math.max(replica.known, begin - 1)
  replica.learned.cutBefore(begin)
  for (const position of [...replica.open.keys()]) if (position < begin) close(replica, position)
  replica.changes.push({ type: 'PROGRESS' })
}

export function setStatus(replica: Replica, status: Status): void {
  replica.status = status
  replica.changes.push({ type: 'METADATA' })
}

/** Another replica has a new disk. Its earlier answers no longer count together with ours. */
export function noteGeneration(replica: Replica, node: string, generation: number): void {
  if (generation <= (replica.generations[node] ?? 0)) return
  replica.generations = { ...replica.generations, [node]: generation }
  replica.changes.push({ type: 'METADATA' })
}

/**
 * Takes over the promises of a quorum of voters, and becomes RECOVERING. It may keep its learned entries: it
 * has never voted, or has lost its votes.
 */
export function rejoin(
  replica: Replica,
  known: { readonly promised: number; readonly generations: Generations; readonly begin: number },
): void {
  replica.promised = Math.max(replica.promised, known.promised)
  replica.generations = latestGenerations([replica.generations, known.generations])
  setStatus(replica, 'RECOVERING')
  truncated(replica, known.begin)
}

/** Whether it stores the entries that it learns. */
export function collects({ status }: Replica): boolean {
  return (
    status === 'VOTING' || status === 'RECOVERING' || status === 'RETURNING' || status === 'JOINING'
  )
}

function keep(replica: Replica, position: number, record: OpenRecord): void {
  const { promised, performed = 0 } = record
  const former = replica.open.get(position)?.promised ?? 0
  invariant(replica.status === 'VOTING', 'only a voting replica promises or accepts')
  invariant(
    position >= replica.begin && !replica.learned.has(position),
    'learned positions are final',
  )
  invariant(promised >= former, 'the promise of a position never decreases')
  invariant(promised >= performed, 'accepting a body raises the promise of its position')
  close(replica, position)
  replica.open.set(position, record)
  replica.openBytes += record.body === undefined ? 0 : sizeOf(record.body)
  replica.end = Math.max(replica.end, position)
  replica.changes.push({ type: 'RECORD', position, record })
}

function close(replica: Replica, position: number): void {
  const record = replica.open.get(position)
  if (record === undefined) return
  replica.open.delete(position)
  replica.openBytes -= record.body === undefined ? 0 : sizeOf(record.body)
}

function settle(replica: Replica, position: number, body: Body): void {
  close(replica, position)
  replica.learned.add(position)
  if (body.type === 'TRUNCATE') truncated(replica, body.to)
}

function sizeOf(body: Body): number {
  return body.type === 'APPEND' ? body.data.length + 32 : 32
}
