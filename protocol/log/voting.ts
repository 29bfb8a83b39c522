/** Between proposers and replicas: promises, leases, writes and their results. */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { Uint64 } from '../schemas/schema.ts'
import { Body, Entry, Generations, Ignored, Lease, Reject, Status, version } from './values.ts'

/** The length of the granted lease, if it is shorter than the requested one. */
const lease_ms = Type.Optional(Type.Number({ minimum: 0 }))

const Promised = Type.Object({
  type: Type.Literal('ACCEPT'),
  generations: Generations,
  lease_ms,
  /**
   * In the answer to a promise for all positions: the highest position that this replica has any
   * record of.
   */
  end: Type.Optional(Uint64),
  /**
   * In the answer to a promise for one position: all positions before this one are truncated,
   * including the requested one.
   */
  begin: Type.Optional(Uint64),
  /**
   * In the answer to a promise for one position: its content, and the proposal under which it was
   * written.
   */
  performed: Type.Optional(Uint64),
  body: Type.Optional(Body),
  /** The body has been chosen; nothing is left to propose. */
  learned: Type.Optional(Type.Boolean()),
})

/** Another node holds this replica's lease, or may hold one that the replica has forgotten. */
const Leased = Type.Object({
  type: Type.Literal('LEASED'),
  holder: Type.Optional(Type.String()),
  /** Time left by the replica's clock, ms. */
  remaining_ms: Type.Number({ minimum: 0 }),
})

export const PromiseReply = Type.Union([Promised, Reject, Ignored, Leased])
export type PromiseReply = Static<typeof PromiseReply>

/** Proposer -> replica. Only a promise for all positions is answered with LEASED. */
export const PromiseRequest = message(
  'PROMISE',
  'Asks for a promise to reject lower proposals, at one position or at all positions beyond the end.',
  Type.Object({
    proposal: Uint64,
    position: Type.Optional(Uint64),
    lease: Type.Optional(Lease),
    version,
  }),
  PromiseReply,
)

export const GrantReply = Type.Union([
  Type.Object({ type: Type.Literal('ACCEPT'), generations: Generations, lease_ms }),
  Reject,
  Ignored,
  Leased,
])
export type GrantReply = Static<typeof GrantReply>

/** The writer's owner -> replica, periodically. */
export const Grant = message(
  'GRANT',
  'Extends the lease of the writer that was elected with this proposal.',
  Type.Object({
    proposal: Uint64,
    lease: Lease,
    /**
     * All positions up to this one are chosen. A replica that missed the last CHOSEN need not wait
     * for the next write.
     */
    chosen: Uint64,
    version,
  }),
  GrantReply,
)

/** The node that was promised a lease -> replica. Not answered. */
export const Release = message(
  'RELEASE',
  'Returns the lease of this proposal.',
  Type.Object({ proposal: Uint64 }),
)

/**
 * Candidate -> replica. Has no effect. It prevents a candidate that cannot win from disturbing the
 * leader.
 */
export const Canvass = message(
  'CANVASS',
  'Asks whether the replica would promise all positions to this holder.',
  Type.Object({ holder: Type.String(), version }),
  Type.Object({
    status: Status,
    generations: Generations,
    /** The holder of the lease, if there is one and it is known. */
    holder: Type.Optional(Type.String()),
    /** 0: the replica would grant it; otherwise the time until the other lease ends, ms. */
    remaining_ms: Type.Number({ minimum: 0 }),
    /**
     * The last leader whose lease expired without being returned, and how long ago that was, ms.
     */
    former: Type.Optional(
      Type.Object({ holder: Type.String(), ended_ms: Type.Number({ minimum: 0 }) }),
    ),
  }),
)

export const WriteReply = Type.Union([
  Type.Object({
    type: Type.Literal('ACCEPT'),
    generations: Generations,
    /** It sends FLUSH for its readers. COMPAT(0.9.0): its replicas do not, so they get everything at once. */
    asks_writer: Type.Optional(Type.Boolean()),
  }),
  Reject,
  Ignored,
])
export type WriteReply = Static<typeof WriteReply>

/** Proposer -> replica. Accepted as a whole or not at all. */
export const WriteRequest = message(
  'WRITE',
  'Asks the replica to accept these bodies under this proposal.',
  Type.Object({ proposal: Uint64, entries: Type.Array(Entry, { minItems: 1 }), version }),
  WriteReply,
)

/** Proposer -> replica; not answered. */
export const Chosen = message(
  'CHOSEN',
  'The bodies written under this proposal at these positions (`to` included) are chosen.',
  Type.Object({
    proposal: Uint64,
    from: Uint64,
    to: Uint64,
    /** The writer may confirm further entries, and tell of them this much later. Its next CHOSEN is due by then. */
    linger_ms: Type.Optional(Type.Number({ minimum: 0 })),
  }),
)

/** Replica -> a writer that lingers. The answer follows the messages that waited. */
export const Flush = message(
  'FLUSH',
  'Asks the writer to send at once what it has delayed for this replica.',
  Type.Object({}),
  Type.Object({}),
)

const Known = Type.Object({ entries: Type.Array(Entry), begin: Type.Optional(Uint64) })

/** Any node that knows the bodies -> replica. Not answered. */
export const Learned = message(
  'LEARNED',
  'These bodies are chosen, and all positions before `begin` are truncated.',
  Known,
)

/** The replica's catch-up process -> the replica. */
export const Learn = message(
  'LEARN',
  'Like LEARNED, but answered once it is durable, so that the catch-up does not outrun the disk.',
  Known,
  Type.Object({}),
)
