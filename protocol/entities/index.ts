/** Entities: the messages between their callers and the nodes that host them. Guide: docs/develop/entities.md. */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'

/** The group of all actors that host entities. */
export const HOSTS_GROUP = 'meseta/entities'

/** What every entity takes besides its own messages. The body `true` asks `INSPECT` for its promises too. */
export const INSPECT = '@inspect'
export const REMOVE = '@remove'
/** Removes it with the answers to its requests and with its mail. Its keys stay. */
export const ERASE = '@erase'
/** For operators: tries what has failed again at once. Discards the reminder or deferred message with an id. */
export const RETRY = '@retry'
export const DISCARD = '@discard'
/** Starts a plain machine. The body is its input. */
export const CREATE = '@create'
/** The body is a cursor or null. The `WatchAnswer` waits for news, for about `WATCH_HOLD_MS`. */
export const WATCH = '@watch'
export const WATCH_HOLD_MS = 5_000
/** This and `ListEntities` ask about a whole type. The id only picks a node. */
export const COUNT = '@count'

/** A request may be sent again for this long. */
export const TIMEOUT_MS_MAX = 300_000
/** Maximum number of entities on a page. */
export const LIST_LENGTH_MAX = 1_000

export const EntityAddress = Type.Object({
  /** The label of its type. */
  entity: Type.String({ pattern: '^[A-Za-z0-9_-]{1,48}$' }),
  id: Type.String({ minLength: 1, maxLength: 128 }),
})
export type EntityAddress = Static<typeof EntityAddress>

const Count = Type.Integer({ minimum: 0 })

/** The numbers of a caller's requests to one entity that have not ended: ranges, with both ends. */
export const OpenRequests = Type.Array(Type.Tuple([Count, Count]), { maxItems: 1024 })

export const AskEntity = message(
  'ASK_ENTITY',
  'Gives an entity a message. The answer is a value in the encoding of entities. After ENTITY_UNAVAILABLE, ask again.',
  Type.Object({
    to: EntityAddress,
    message: Type.String({ maxLength: 256 }),
    body: Bytes,
    key: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })),
    /** The version of the type that the caller knows, and the last version that changed this message. */
    version: Type.Optional(Count),
    version_min: Type.Optional(Count),
    /** These two are the same in each attempt. */
    caller: Type.String({ maxLength: 64 }),
    number: Count,
    /** Counts all attempts of the caller, so that the entity knows which `open` is the latest. */
    serial: Count,
    open: OpenRequests,
    is_repeated: Type.Boolean(),
    /** When the first attempt was made, and how much longer the caller waits. */
    sent_ms: Type.Number(),
    timeout_ms: Type.Number(),
  }),
  Bytes,
)

export const ListEntities = message(
  '@list',
  'A page of the entities of a type. It travels in ASK_ENTITY.',
  Type.Object({
    state: Type.Optional(Type.String()),
    prefix: Type.Optional(Type.String({ maxLength: 128 })),
    after: Type.Optional(Type.String({ maxLength: 150 })),
    limit: Type.Optional(Type.Integer({ minimum: 1, maximum: LIST_LENGTH_MAX })),
  }),
)

export interface EntityPage {
  /** In a list by state, `sinceMs` tells when each has entered that state. */
  readonly entities: ReadonlyArray<{ readonly id: string; readonly sinceMs?: number }>
  /** The `after` of the next page. Absent on the last one. */
  readonly next?: string
}

export interface WatchAnswer {
  readonly updates: readonly WireUpdate[]
  /** For the next poll. */
  readonly cursor: string
  readonly is_done: boolean
}

export interface WireUpdate {
  readonly cursor: string
  /** An encoded `Observation`. */
  readonly view: Uint8Array
  readonly emitted: readonly Uint8Array[]
  readonly has_missed: boolean
}

/** What watchers see of one commit. */
export interface Observation {
  readonly state: unknown
  readonly active: readonly string[]
  readonly isDone: boolean
}

export const PingCaller = message(
  'PING_ENTITY_CALLER',
  'Tells a host by its answer that a caller has received all earlier answers.',
  Type.Object({}),
  Type.Object({}),
)

export const DescribeHost = message(
  'DESCRIBE_ENTITY_HOST',
  'Which entities an actor hosts.',
  Type.Object({}),
  Type.Object({
    /** The name of its state. */
    service: Type.String(),
    types: Type.Array(
      Type.Object({
        label: Type.String(),
        version: Type.Integer(),
        /** Changes with its version and with the timers of its machine. */
        code: Type.String(),
        keeps_given_up: Type.Boolean(),
      }),
    ),
    /** Only while its instance has never been healthy: the types that it leaves to other hosts. */
    withheld: Type.Optional(
      Type.Array(Type.Object({ label: Type.String(), version: Type.Integer() })),
    ),
    /** Its node is not a task of a service. */
    is_by_hand: Type.Boolean(),
    /** The number of entities in its memory. */
    active: Count,
  }),
)

export const EntityChanged = message(
  'ENTITY_CHANGED',
  'Tells the host of an entity that another node has changed it.',
  EntityAddress,
)

export const MailStored = message(
  'ENTITY_MAIL_STORED',
  'Tells a host that the state has messages for its entities.',
  Type.Object({}),
)

export const stuckKinds = ['unreadable', 'set-aside', 'failing', 'old-mail', 'given-up'] as const
/** These are about a whole type, or about `ALL_TYPES`. */
export const noticeKinds = ['discarded', 'unhosted', 'unreadable-state'] as const
export const ALL_TYPES = '*'

export const Stuck = Type.Object({
  to: EntityAddress,
  kind: Type.Enum(stuckKinds),
  reason: Type.String(),
  since_ms: Type.Optional(Type.Number()),
  /** If it is about one message: the id of that message, and its variable if it has one of its own. */
  message: Type.Optional(Type.String()),
  variable: Type.Optional(Type.String()),
  /** The entity that has sent the message, unless `reason` names it. */
  from: Type.Optional(EntityAddress),
})
export type Stuck = Static<typeof Stuck>
export type Trouble = Omit<Stuck, 'to'>

export const ListStuck = message(
  'LIST_STUCK_ENTITIES',
  'A page of what is stuck among the entities of a host, except for given-up messages.',
  Type.Object({
    offset: Count,
    /** Only this entity. COMPAT(0.9.0): its hosts list all. */
    to: Type.Optional(EntityAddress),
  }),
  Type.Object({
    stuck: Type.Array(Stuck),
    more: Type.Boolean(),
    /** The host has not read all its entities yet, so it may find more. */
    is_checking: Type.Boolean(),
    /** It has found more than it can list. */
    is_cut: Type.Optional(Type.Boolean()),
  }),
)

export const RefreshStuck = message(
  'REFRESH_STUCK_ENTITIES',
  'Tells a host that an operator has resumed an entity, or has retried or discarded messages.',
  Type.Object({}),
  Type.Object({}),
)
