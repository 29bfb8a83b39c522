/** What the messages of a log are made of. */
import Type, { type Static } from 'typebox'
import { Bytes, mapOf, Uint64 } from '../schemas/schema.ts'

/** The content of a position. NOP fills a hole. TRUNCATE: all positions before `to` are removed. */
export const Body = Type.Union([
  Type.Object({ type: Type.Literal('NOP') }),
  Type.Object({ type: Type.Literal('APPEND'), data: Bytes }),
  Type.Object({ type: Type.Literal('TRUNCATE'), to: Uint64 }),
])
export type Body = Static<typeof Body>

/** A body at its position. */
export const Entry = Type.Object({ position: Uint64, body: Body })
export type Entry = Static<typeof Entry>

/**
 * The life of a replica. Only VOTING replicas take part in decisions. EMPTY: the replica knows
 * nothing. STARTING: first phase of initializing a new log. RECOVERING: the replica has lost its
 * state and catches up. RETURNING: it was VOTING when it ended, and asks the others whether it
 * still knows its last votes. CORRUPT: its disk cannot be trusted; like EMPTY, but never part of an
 * initialization. JOINING: it has caught up, and waits to become a member. REMOVED: it was a member,
 * and never votes again.
 */
export const Status = Type.Union([
  Type.Literal('EMPTY'),
  Type.Literal('STARTING'),
  Type.Literal('RECOVERING'),
  Type.Literal('RETURNING'),
  Type.Literal('VOTING'),
  Type.Literal('CORRUPT'),
  Type.Literal('JOINING'),
  Type.Literal('REMOVED'),
])
export type Status = Static<typeof Status>

/**
 * How often each node returned with a new disk, as far as the sender knows; absent = 0. An answer
 * from before the loss of a disk does not count if another answer reports the loss
 * (actors/log/quorum.ts).
 */
export const Generations = mapOf(Uint64)
export type Generations = Static<typeof Generations>

/**
 * How far a replica has voted since it got its disk, as far as others know: its highest promise for
 * all positions, and the highest position that it accepted. A replica that remembers less runs on
 * an older copy of its disk (actors/log/replica/stale-disk.ts).
 */
export const Voted = Type.Object({ generation: Uint64, promised: Uint64, end: Uint64 })
export type Voted = Static<typeof Voted>

/** By node. */
export const Votes = mapOf(Voted)
export type Votes = Static<typeof Votes>

/** The members of a log, and how many of them make a decision (docs/internals/members.md). */
export const Ensemble = Type.Object({
  /** Number of changes so far. -1: a replica that waits to be added, and knows no member yet. */
  version: Type.Integer({ minimum: -1 }),
  /** Nodes that hold a replica. */
  replicas: Type.Array(Type.String()),
  /** More than half of them. */
  quorum: Type.Integer({ minimum: 1 }),
  /** From version 1 on: a random id, which tells logs apart, and the members of version 0. */
  origin: Type.Optional(Type.Object({ id: Type.String(), replicas: Type.Array(Type.String()) })),
  /** The generation with which each member was added. An earlier one was another replica. */
  added: Type.Optional(Generations),
})
export type Ensemble = Static<typeof Ensemble>

/** A replica's part in choosing the next ensemble. */
export const Ballot = Type.Object({
  promised: Uint64,
  accepted: Type.Optional(Type.Object({ proposal: Uint64, ensemble: Ensemble })),
})
export type Ballot = Static<typeof Ballot>

/** The version of the ensemble whose votes the sender counts; absent = 0. */
export const version = Type.Optional(Type.Integer({ minimum: -1 }))

export const Reject = Type.Object({ type: Type.Literal('REJECT'), promised: Uint64 })
export const Ignored = Type.Object({
  type: Type.Literal('IGNORED'),
  /** The replica has learned a position of the write, so it will never accept it. */
  learned: Type.Optional(Type.Boolean()),
})

/**
 * A period in which a replica gives promises only to `holder`. The replica measures it from the
 * arrival of the request, the holder from before sending it.
 */
export const Lease = Type.Object({
  /** A node. It may get a new lease while it holds one, because each holder has only one. */
  holder: Type.String(),
  /** A replica whose limit is lower grants that much. */
  ms: Type.Number({ minimum: 1 }),
  /** COMPAT(0.9.0): without this, its replicas refuse a lease beyond their limit. */
  or_shorter: Type.Optional(Type.Boolean()),
})
export type Lease = Static<typeof Lease>

/**
 * How far two monotonic clocks may diverge, as a fraction of the measured time. A holder shortens
 * its lease by this fraction. A replica that has forgotten a lease waits longer by it.
 */
export const CLOCK_DRIFT = 0.05
