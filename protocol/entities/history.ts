/** What an entity has done, and what it waits for. Guide: docs/develop/entity-history.md. */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { EntityAddress } from './index.ts'

/** The highest value of the option `history`. */
export const HISTORY_LENGTH_MAX = 1_000

export const historyCauses = ['request', 'message', 'timer', 'promise'] as const

export const HistoryEntry = Type.Object({
  /** Pass it as `after` to get the later entries. */
  cursor: Type.String(),
  time_ms: Type.Number(),
  cause: Type.Enum(historyCauses),
  event: Type.String(),
  /** The sender of a message, and the key of a request. */
  from: Type.Optional(EntityAddress),
  key: Type.Optional(Type.String()),
  /** The paths of the innermost active states. */
  before: Type.Array(Type.String()),
  after: Type.Array(Type.String()),
  /** The first messages that the turn has sent, each to an entity or to the pid of another actor. */
  sent: Type.Array(
    Type.Object({ event: Type.String(), to: Type.Union([EntityAddress, Type.String()]) }),
  ),
  /** The number of all messages, if `sent` lacks some. */
  sent_count: Type.Optional(Type.Integer()),
  /** Absent if the entity has taken the event. */
  outcome: Type.Optional(Type.Enum(['deferred', 'failed', 'given-up', 'discarded'])),
  error: Type.Optional(Type.String()),
  /** The number of failed attempts, and the time of the first one if there were several and that is known. */
  failures: Type.Optional(Type.Integer()),
  first_ms: Type.Optional(Type.Number()),
  /** The id of the run of a job that was submitted, or has ended. */
  job_run: Type.Optional(Type.String()),
  /** Only with `historyBodies`. A body that is too large leaves only its size. */
  body: Type.Optional(Type.Unknown()),
  body_bytes: Type.Optional(Type.Integer()),
  /** The entity was written in format 8 or lower before this entry, so turns may be missing. */
  follows_gap: Type.Optional(Type.Boolean()),
})
export type HistoryEntry = Static<typeof HistoryEntry>

export const EntityHistory = Type.Object({
  /** Oldest first. */
  entries: Type.Array(HistoryEntry),
  /** The `after` of the next call. */
  cursor: Type.String(),
  /** Some turns before these are no longer kept. With `after`, only turns since that cursor count. */
  has_missed: Type.Boolean(),
  /** The entity was written in format 8 or lower since the last entry. */
  ends_with_gap: Type.Optional(Type.Boolean()),
})
export type EntityHistory = Static<typeof EntityHistory>

export const ReadHistory = message(
  '@history',
  'The history of one entity. It travels in ASK_ENTITY, whose id only picks a node.',
  Type.Object({ id: Type.String(), after: Type.Optional(Type.String()) }),
)

/** A promise, job, callback or observable that an entity waits for. */
export const AwaitedPromise = Type.Object({
  id: Type.String(),
  /** From `setup({ actors })`, or else its id. */
  name: Type.String(),
  input: Type.Optional(Type.Unknown()),
  /** `queued`: it waits for a limit of `invokes`. `pausing`: it has failed, and starts again at `next_ms`. */
  status: Type.Enum(['running', 'queued', 'pausing', 'given-up']),
  /** The number of attempts that have failed, and the error of the last one. */
  failures: Type.Integer(),
  error: Type.Optional(Type.String()),
  /** In the last attempt, the promise has succeeded. `error` is from the turn that took its result. */
  has_succeeded: Type.Optional(Type.Boolean()),
  next_ms: Type.Optional(Type.Number()),
  /** It is from `fromJob`. `job_run` is the id of its present run, or else of the one that failed last. */
  is_job: Type.Optional(Type.Boolean()),
  job_run: Type.Optional(Type.String()),
  /** Why its node cannot submit the job or get the result, or why its run cannot start. Both keep trying. */
  obstacle: Type.Optional(Type.String()),
})
export type AwaitedPromise = Static<typeof AwaitedPromise>

/** A message from an entity that its receiver has not handled. */
export const SentMessage = Type.Object({
  to: EntityAddress,
  event: Type.String(),
  kind: Type.Enum(['waiting', 'deferred', 'failing', 'old-mail', 'given-up']),
  reason: Type.String(),
  /** Its id in `meseta entity stuck`. */
  message: Type.String(),
  since_ms: Type.Optional(Type.Number()),
  failures: Type.Optional(Type.Integer()),
  next_ms: Type.Optional(Type.Number()),
})
export type SentMessage = Static<typeof SentMessage>

export const SENT_LISTED_MAX = 1_000

export const FindSent = message(
  'FIND_SENT_MESSAGES',
  'The messages that an entity has sent, and that are not handled yet. Any host answers.',
  Type.Object({
    from: EntityAddress,
    /** How long it may read each of the mailboxes, the records and the given-up messages. */
    search_ms: Type.Number({ minimum: 0, maximum: 60_000 }),
  }),
  Type.Object({
    sent: Type.Array(SentMessage),
    /** Why the list may be incomplete. */
    gaps: Type.Array(Type.String()),
  }),
)

export const ListHolders = message(
  'LIST_MESSAGE_HOLDERS',
  'The entities of a host whose records hold deferred or failing messages, and why some mail waits there.',
  Type.Object({ mail: Type.Array(Type.String(), { maxItems: SENT_LISTED_MAX }) }),
  Type.Object({
    holders: Type.Array(Type.String()),
    /** For each of the variables in `mail` that the host knows a reason for. */
    reasons: Type.Array(Type.Tuple([Type.String(), Type.String()])),
    /** The host has not read all its entities yet, or has more holders than it remembers. */
    is_incomplete: Type.Boolean(),
  }),
)

/**
 * Says that an entity does not exist. A message whose turn would have created it may keep failing.
 * Then the sender and the list of what is stuck name this entity, so the text gives the cause.
 * @param timers the entity's timers, which hold the messages that wait for another attempt
 */
export function absenceOf(
  name: string,
  timers: ReadonlyArray<{ readonly error?: string }> = [],
): string {
  const failing = timers.filter(({ error }) => error !== undefined)
  if (failing.length === 0) return `${name} does not exist`
  const what =
    failing.length === 1 ? 'a message to it fails' : `${failing.length} messages to it fail`
  return `${name} does not exist yet, and ${what}: ${failing[0]!.error}`
}
