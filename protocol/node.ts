/**
 * How a node describes itself. It registers as a NATS micro service (ADR-32, so `nats micro ls`
 * shows it) with one endpoint that lists its actors.
 */
import Type, { type Static } from 'typebox'
import { message } from './schemas/message.ts'
import { mapOf, named } from './schemas/schema.ts'

/** Name of the micro service of every node. */
export const nodeServiceName = 'meseta'
/** Version of this interface, not of the program. */
export const nodeServiceVersion = '1.0.0'

/**
 * A node's answer to `$SRV.PING` has a key in its metadata for each credential that ends: this
 * prefix and its kind, such as `expires.login`. The value is a time in ISO 8601.
 */
export const expiryPrefix = 'expires.'

/**
 * The annotation of a node's first actor that has the public key of the login with which the node has
 * started. It tells two hosts of one name apart.
 */
export const loginKeyAnnotation = 'login_key'

const actorInfo = Type.Object({
  /** Unique among the live actors of the node. */
  id: Type.String(),
  /** Exact address. */
  pid: Type.String(),
  /** Kind of the actor: `master`, `supervisor`, ... */
  label: Type.String(),
  /** Id of its parent; absent for the root. */
  parent: Type.Optional(Type.String()),
  phase: Type.Enum(['active', 'stopping', 'dead']),
  /** State of its statechart, as a path such as `leading` or `a.b`; absent for a handler table. */
  state: Type.Optional(Type.String()),
  /** Number of waiting messages, and its limit. */
  mailbox: Type.Integer(),
  mailbox_max: Type.Integer(),
  /** Messages handled since it started. */
  handled: Type.Integer(),
  /** Recent number of handled messages a second. */
  rate: Type.Number(),
  /** Recent share of time spent handling messages, from 0 to 1. */
  busy: Type.Number(),
  /** How often its supervisor has restarted it. */
  restarts: Type.Integer(),
  timers: Type.Integer(),
  subscriptions: Type.Integer(),
  links: Type.Integer(),
  /** Seconds since it started. */
  age_seconds: Type.Number(),
  /** The annotations in its child spec. */
  annotations: Type.Optional(mapOf(Type.String())),
})
/** One actor. */
export interface ActorInfo extends Static<typeof actorInfo> {}
export const ActorInfo = named<ActorInfo>('ActorInfo', actorInfo)

/** The messages that full mailboxes have refused: their number, and the time and receiver of the last. */
export const Overflow = Type.Object({
  count: Type.Integer(),
  time_ms: Type.Number(),
  to: Type.String(),
})
export type Overflow = Static<typeof Overflow>

/** Beside the ready file of a node, with its `Overflow` in JSON. It is for those whose login does not reach the node. */
export const overflowSuffix = '.overflow'

const nodeInfo = Type.Object({
  node: Type.String(),
  cluster: Type.String(),
  incarnation: Type.String(),
  age_seconds: Type.Number(),
  /** The name of its module, or `program`. A node that is too old to join may lack this and the next two. */
  kind: Type.Optional(Type.String()),
  host: Type.Optional(Type.String()),
  /** Of Meseta. */
  version: Type.Optional(Type.String()),
  /** The id and the resident memory of its process, which may host other nodes too. */
  pid: Type.Optional(Type.Integer()),
  memory_bytes: Type.Optional(Type.Integer()),
  /** Number of messages waiting in all mailboxes. */
  backlog: Type.Integer(),
  dead_letters: Type.Object({
    count: Type.Integer(),
    last: Type.Array(
      Type.Object({
        type: Type.String(),
        from: Type.String(),
        to: Type.String(),
        why: Type.String(),
      }),
    ),
  }),
  overflow: Type.Optional(Overflow),
  /** Lost frames from other nodes, broken connections between nodes, and invalid frames. */
  gaps: Type.Integer(),
  breaks: Type.Integer(),
  malformed: Type.Integer(),
  /** Parents before their children. */
  actors: Type.Array(ActorInfo),
  /** Number of actors that the bounded list leaves out. */
  truncated: Type.Integer(),
  /** The `after` of the next page; absent on the last one. */
  next: Type.Optional(Type.Integer()),
})
/** The request on `<c>.node.<node>.actors`. */
export interface ActorsQuery {
  readonly actors_max?: number
  /** The `next` of the page before. */
  readonly after?: number
  /** Only actors with this text in their id or label, in any case, and their ancestors. */
  readonly matching?: string
}

/** A node and its actors: the answer to an `ActorsQuery`. */
export interface NodeInfo extends Static<typeof nodeInfo> {}
export const NodeInfo = named<NodeInfo>('NodeInfo', nodeInfo)

const LogLevel = Type.Enum(['trace', 'debug', 'info', 'warn', 'error', 'fatal'])

/** Maximum time that a node waits for a new line, ms. */
export const readLogWaitMsMax = 30_000

/** Requested on `<c>.node.<node>.log`. */
export const ReadLog = message(
  'READ_LOG',
  "Returns the last lines of a node's log. Can also set the level of later lines.",
  Type.Object({
    /** Only lines after this number. */
    after: Type.Optional(Type.Integer({ minimum: 0 })),
    /** Maximum number of lines, counted from the end; default 100. */
    lines: Type.Optional(Type.Integer({ minimum: 0, maximum: 1000 })),
    /** How long to wait if there are no new lines; default 0. */
    wait_ms: Type.Optional(Type.Integer({ minimum: 0, maximum: readLogWaitMsMax })),
    level: Type.Optional(LogLevel),
    /** Time after which the previous level returns; default: never. */
    level_for_ms: Type.Optional(Type.Integer({ minimum: 1, maximum: 2 ** 31 - 1 })),
  }),
  Type.Object({
    node: Type.String(),
    level: LogLevel,
    lines: Type.Array(
      Type.Object({
        number: Type.Integer(),
        /** Milliseconds since the Unix epoch. */
        time: Type.Number(),
        level: LogLevel,
        message: Type.String(),
        /** The other fields of the line, as JSON. */
        fields: Type.String(),
      }),
    ),
  }),
)
