/** How a replica gets its vote, and the entries that it lacks. */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { Uint64 } from '../schemas/schema.ts'
import { Ballot, Ensemble, Entry, Generations, Status, Votes } from './values.ts'

export const RecoverReply = Type.Object({
  status: Status,
  /** How far all replicas have voted, including the sender, as other replicas reported. */
  votes: Votes,
  /** From a VOTING replica only: its first position that is not truncated, and its highest one in use. */
  begin: Type.Optional(Uint64),
  end: Type.Optional(Uint64),
  /** Its promise for all positions, if it is VOTING or RETURNING. */
  promised: Type.Optional(Uint64),
  ballot: Type.Optional(Ballot),
  generations: Generations,
  ensemble: Ensemble,
})
export type RecoverReply = Static<typeof RecoverReply>

/** Replica -> replica. Refused if the two are configured differently. */
export const Recover = message(
  'RECOVER',
  "Asks for the replica's status. A generation other than 0 means that the sender has a new disk.",
  Type.Object({
    node: Type.String(),
    generation: Uint64,
    replicas: Type.Integer({ minimum: 1 }),
    quorum: Type.Integer({ minimum: 1 }),
    ensemble: Ensemble,
    /** A quorum of that ensemble was voting a moment ago. */
    quorate: Type.Optional(Type.Boolean()),
  }),
  RecoverReply,
)

/** Writer -> replica, periodically. Not answered. */
export const Heard = message(
  'HEARD',
  'How far these replicas have voted.',
  Type.Object({ votes: Votes }),
)

/** Replica -> replica: requests a part of the log that the other has learned. */
export const Fetch = message(
  'FETCH',
  'Returns learned bodies of these positions (`to` included), as many as fit.',
  Type.Object({ from: Uint64, to: Uint64 }),
  Type.Object({ begin: Uint64, entries: Type.Array(Entry) }),
)

/** Writer or reader -> its own replica. Answered when every position up to `to` is learned. */
export const CatchUp = message(
  'CATCH_UP',
  'Learns all positions up to this one, or without a position, everything that a reachable replica has learned.',
  Type.Object({ to: Type.Optional(Uint64), proposal: Type.Optional(Uint64) }),
  /** -1: the log is empty. */
  Type.Object({ to: Type.Integer({ minimum: -1 }) }),
)

/** Operator -> an EMPTY replica, if the log does not initialize itself. */
export const Initialize = message(
  'INITIALIZE',
  'Lets the replica vote with an empty log. Only for all replicas of a new log, never after the loss of a disk.',
  Type.Object({}),
  Type.Object({ status: Status }),
)

/** The replica's catch-up process -> the replica. */
export const CaughtUp = message(
  'CAUGHT_UP',
  'The catch-up is complete: everything was sent as LEARN.',
  Type.Object({}),
)
