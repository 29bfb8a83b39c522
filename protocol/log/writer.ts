/** Between a writer and its owner. */
import Type from 'typebox'
import { message } from '../schemas/message.ts'
import { Bytes, Uint64 } from '../schemas/schema.ts'
import { Members } from './members.ts'
import { Lease } from './values.ts'
import { Flush } from './voting.ts'

/**
 * Client -> writer of its node. The last client to ask owns the writer; the previous owner is
 * DEMOTED.
 */
export const Elect = message(
  'ELECT',
  'Makes the sender the only client that can append. LOG_NOT_ELECTED if another candidate wins or no quorum answers, LOG_LEASED if another node holds the lease.',
  Type.Object({
    /** Replicas grant it with their promises, and the writer extends it until its end. */
    lease: Type.Optional(Lease),
  }),
  Type.Object({
    /** Increases with each election. Every append carries it. */
    epoch: Uint64,
    /** Last position of the log. The local replica has learned everything up to it. */
    position: Uint64,
    /** End of the lease by the monotonic clock of this node. */
    leased_until_ms: Type.Optional(Type.Number()),
    /** The members. The holder of a lease gets MEMBERS when they change. */
    replicas: Type.Optional(Type.Array(Type.String())),
  }),
)

/**
 * Owner -> writer. Answered once the entry is chosen. After LOG_NOT_WRITER it may or may not be in
 * the log.
 */
export const Append = message(
  'APPEND',
  'Appends an entry.',
  Type.Object({ epoch: Uint64, data: Bytes }),
  Type.Object({ position: Uint64 }),
)

/** Owner -> writer. */
export const Truncate = message(
  'TRUNCATE',
  'Removes all positions before `to`.',
  Type.Object({ epoch: Uint64, to: Uint64 }),
  Type.Object({ position: Uint64 }),
)

/**
 * Owner -> writer. Answered if nobody else was elected before the request, otherwise
 * LOG_NOT_WRITER.
 */
export const Confirm = message(
  'CONFIRM',
  'Asks a quorum whether this epoch is still the highest. If so, everything read under it is up to date.',
  Type.Object({ epoch: Uint64 }),
  Type.Object({}),
)

/** Owner -> writer: hand over. Ends the lease at once. */
export const Resign = message(
  'RESIGN',
  'Resigns as the writer of this epoch.',
  Type.Object({ epoch: Uint64 }),
  Type.Object({}),
)

/**
 * Owner -> writer, for a log that replaces a lost one. Answered once a quorum has promised it. The
 * owner can write nothing more, and should resign.
 */
export const SkipEpochs = message(
  'SKIP_EPOCHS',
  'Gives every later writer an epoch above `to`.',
  Type.Object({ epoch: Uint64, to: Uint64 }),
  Type.Object({}),
)

/** Messages that a writer accepts. */
export const writerMessages = [
  Elect,
  Append,
  Truncate,
  Confirm,
  Resign,
  SkipEpochs,
  Flush,
  Members,
] as const

/** Writer -> its owner. Nobody else is elected before this time on this node's monotonic clock. */
export const LeaseExtended = message(
  'LEASE_EXTENDED',
  'The lease of this epoch was extended.',
  Type.Object({ epoch: Uint64, until_ms: Type.Number() }),
)

/** Writer -> its owner, once. Nothing more is appended under this epoch. */
export const Demoted = message(
  'DEMOTED',
  'The receiver is no longer the writer. Unanswered appends may or may not be in the log.',
  Type.Object({ epoch: Uint64, reason: Type.String() }),
)
