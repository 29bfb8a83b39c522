/**
 * State: named variables in a replicated log, changed by compare-and-swap. Every change gives a
 * variable a new version; the version '' means that the variable does not exist. All answers are
 * linearizable, even if other nodes use the log at the same time.
 */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'

/** Maximum number of bytes in one value. Use several variables or a file for more. */
export const VALUE_BYTES_MAX = 4 * 1024 * 1024

/** Maximum size of the names and values in one commit. */
export const COMMIT_BYTES_MAX = 6 * 1024 * 1024
/** A good size for a commit of unrelated changes. Reading one of its values means reading all. */
export const BATCH_BYTES = 64 * 1024
/** Maximum number of names in one list of a request. */
export const NAMES_MAX = 4096

/** The variables with which singletons exclude each other. Lists and snapshots leave them out. */
export const LEASE_PREFIX = '@singleton/'
/** This variable exists while a state is restored, and so is incomplete. */
export const RESTORING = '@restoring'

const Name = Type.String({ minLength: 1, maxLength: 256 })
const Version = Type.String({ maxLength: 64 })

const Names = Type.Array(Name, { maxItems: NAMES_MAX })
const Bound = Type.Optional(Type.String({ maxLength: 256 }))
const NamedValue = Type.Object({ name: Name, value: Bytes })

export const Variable = Type.Object({
  version: Version,
  /** Absent if the version is '', and if it is unreadable. */
  value: Type.Optional(Bytes),
  is_unreadable: Type.Optional(Type.Boolean()),
})
export type Variable = Static<typeof Variable>

export const FetchVariable = message(
  'FETCH_VARIABLE',
  'The current version and value of a variable.',
  Type.Object({ name: Name }),
  Variable,
)

/**
 * The result of a change: whether it was made, and the current version of the variable. After an
 * error LOG_NOT_WRITER this is unknown; fetch the variable to find out.
 */
const Changed = Type.Object({ changed: Type.Boolean(), version: Version })

export const StoreVariable = message(
  'STORE_VARIABLE',
  'Sets a variable if it still has this version. After LOG_NOT_WRITER the result is unknown.',
  Type.Object({ name: Name, value: Bytes, version: Version }),
  Changed,
)

export const ExpungeVariable = message(
  'EXPUNGE_VARIABLE',
  'Removes a variable if it still has this version. After LOG_NOT_WRITER the result is unknown.',
  Type.Object({ name: Name, version: Version }),
  Changed,
)

/** What a state holds, and what its limit, its memory and its disk allow. */
export const Room = Type.Object({
  variables: Type.Number(),
  variables_max: Type.Number(),
  /** How many variables are given-up messages that never yield. COMPAT(0.9.0): its states do not tell. */
  kept: Type.Optional(Type.Number()),
  bytes: Type.Number(),
  bytes_max: Type.Number(),
})
export type Room = Static<typeof Room>

export const ListVariables = message(
  'LIST_VARIABLES',
  'The names of the variables that begin with a prefix, sorted.',
  Type.Object({
    prefix: Bound,
    /** Only the names between these two. For the next page, give the last name as `after`. */
    after: Bound,
    before: Bound,
    limit: Type.Optional(Type.Integer({ minimum: 1 })),
    /** Asks for the number of names with the prefix, in place of the names. */
    counts: Type.Optional(Type.Boolean()),
    /** With `counts`, also asks for `room`. */
    measures: Type.Optional(Type.Boolean()),
    /** Without `counts`, also asks for `restored`. */
    tells_restore: Type.Optional(Type.Boolean()),
  }),
  Type.Object({
    names: Type.Array(Name),
    more: Type.Optional(Type.Boolean()),
    count: Type.Optional(Type.Integer()),
    room: Type.Optional(Room),
    /** The position in the log at which the last restore has ended, or 0 if the server has seen none. */
    restored: Type.Optional(Type.Integer()),
  }),
)

export const FetchVariables = message(
  'FETCH_VARIABLES',
  'Several variables as of one moment, in the order of their names in the request. Beyond 2 MiB, only the first ones.',
  Type.Object({
    names: Names,
    /** Marks an unreadable variable with `is_unreadable`, instead of refusing all with LOG_POSITION. */
    allows_unreadable: Type.Optional(Type.Boolean()),
  }),
  Type.Object({ variables: Type.Array(Variable) }),
)

export const CommitVariables = message(
  'COMMIT_VARIABLES',
  'Sets and removes several variables at once, if the expected versions all hold. After LOG_NOT_WRITER the result is unknown.',
  Type.Object({
    expect: Type.Optional(
      Type.Array(Type.Object({ name: Name, version: Version }), { maxItems: NAMES_MAX }),
    ),
    store: Type.Optional(Type.Array(NamedValue, { maxItems: NAMES_MAX })),
    expunge: Type.Optional(Names),
    /** A request that is delayed beyond this time changes nothing. */
    until_ms: Type.Optional(Type.Number()),
    /** The share by which it may exceed `variablesMax`, for a change that leads to fewer variables. Default 0. Below 0, it leaves that share free. */
    excess: Type.Optional(Type.Number({ minimum: -1, maximum: 2 })),
  }),
  Type.Object({
    /** The variables that have another version. If there are any, nothing was changed. */
    conflicts: Type.Array(Name),
    /** The new version of each stored variable. */
    version: Version,
  }),
)

export const SnapshotVariables = message(
  'SNAPSHOT_VARIABLES',
  'A page of all variables as of one moment. Without `snapshot`, that moment is now.',
  Type.Object({
    snapshot: Type.Optional(Type.String({ maxLength: 64 })),
    /** The number of variables on the earlier pages. */
    offset: Type.Optional(Type.Integer({ minimum: 0 })),
  }),
  Type.Object({
    snapshot: Type.String(),
    count: Type.Integer(),
    variables: Type.Array(NamedValue),
  }),
)

/**
 * The variables whose values the log lacks, with the first names. They keep their versions until somebody sets or
 * removes them. Fetching one fails with LOG_POSITION, whose detail `variable` has its name.
 */
export const Unreadable = Type.Object({ count: Type.Integer(), names: Type.Array(Type.String()) })
export type Unreadable = Static<typeof Unreadable>

/** Backups read the log itself, which gives one point in time and does not disturb the writer. */
export const LocateState = message(
  'LOCATE_STATE',
  'The id of the log that holds the variables.',
  Type.Object({ confirms_server: Type.Optional(Type.Boolean()) }),
  Type.Object({
    log: Type.String(),
    /** Only from a replicated state. It is the same on all nodes that share the state. */
    name: Type.Optional(Type.String()),
    /** Only from a replicated state: the nodes that are or should be its replicas. COMPAT(0.9.0): its nodes omit it. */
    replicas: Type.Optional(Type.Array(Type.String())),
    /** This node still reads the log, and would serve a request only after that. */
    is_behind: Type.Optional(Type.Boolean()),
    /** Only from a node that reads along: the number of variables, as a fraction of their limit. */
    usage: Type.Optional(Type.Number()),
    /** Only from a node that reads along: how often it has become the writer since it started. */
    elections: Type.Optional(Type.Integer()),
    /** Only from a node that reads along: the first position that it has not read. COMPAT(0.9.0): its nodes omit it. */
    position: Type.Optional(Type.Integer()),
    /** With `confirms_server`: the node that serves a replicated state, if it has just answered this one. */
    server: Type.Optional(Type.String()),
    unreadable: Type.Optional(Unreadable),
    /** Why the state cannot read its log to the end, and so serves nothing. */
    fault: Type.Optional(Type.String()),
  }),
)

/** Messages that a state accepts. */
export const stateMessages = [
  FetchVariable,
  StoreVariable,
  ExpungeVariable,
  ListVariables,
  FetchVariables,
  CommitVariables,
  SnapshotVariables,
] as const

/** Variables of an instance with `state_replicas`: the nodes that should have a replica, and all that may have one. */
export const STATE_REPLICAS = 'MESETA_STATE_REPLICAS'
export const STATE_NODES = 'MESETA_STATE_NODES'
/** The size of the volume of such an instance. */
export const STATE_STORAGE_MB = 'MESETA_STATE_STORAGE_MB'
