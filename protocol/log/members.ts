/** Changes of the members (docs/internals/members.md). */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { Uint64 } from '../schemas/schema.ts'
import { Ballot, Ensemble, Generations, Ignored, Reject, Status } from './values.ts'

/** Replica -> the other actors of its log, or a replica that is behind. Not answered. */
export const Members = message(
  'MEMBERS',
  'This ensemble has been chosen.',
  Type.Object({ ensemble: Ensemble, status: Status }),
)

/** A member -> a new replica. Answered when it has caught up, or after a second. */
export const Invite = message(
  'INVITE',
  'Asks a replica to learn the log of this ensemble up to a position, so that it can be added.',
  Type.Object({ ensemble: Ensemble, to: Type.Integer({ minimum: -1 }) }),
  Type.Object({ status: Status, learned: Type.Integer({ minimum: -1 }), generation: Uint64 }),
)

export const ProposeMembersReply = Type.Union([
  Type.Object({ type: Type.Literal('ACCEPT'), generations: Generations, ballot: Ballot }),
  Reject,
  Ignored,
])
export type ProposeMembersReply = Static<typeof ProposeMembersReply>

/** Member -> member: both phases of the Paxos round that chooses the next ensemble. */
export const ProposeMembers = message(
  'PROPOSE_MEMBERS',
  'Asks for a promise, or with `next`, to accept that ensemble as the successor of this version.',
  Type.Object({ version: Uint64, proposal: Uint64, next: Type.Optional(Ensemble) }),
  ProposeMembersReply,
)

/** Operator -> any member. Send it again until the answer has no `waiting`. */
export const ChangeMembers = message(
  'CHANGE_MEMBERS',
  'Takes the next step to add or remove one replica. CONFLICT if the change is not safe.',
  Type.Object({ change: Type.Enum(['add', 'remove']), node: Type.String({ minLength: 1 }) }),
  Type.Object({
    ensemble: Ensemble,
    /** What the change waits for. */
    waiting: Type.Optional(Type.String()),
  }),
)

/** In the details of a refusal of CHANGE_MEMBERS. */
export interface QuorumFault {
  /** `at_risk`: the log has a quorum, but would have none after the change. */
  readonly quorum: 'absent' | 'at_risk'
  /** Says which members cannot vote. */
  readonly reason: string
}
