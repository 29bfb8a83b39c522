/**
 * State: named variables in a replicated log, changed by compare-and-swap. Every change gives a
 * variable a new version; the version '' means that the variable does not exist. All answers are
 * linearizable, even if other nodes use the log at the same time.
 */
import Type, { type Static } from 'typebox'
import { message } from './message.ts'
import { Bytes } from './schema.ts'

/** Maximum number of bytes in one value. Use several variables or a file for more. */
export const VALUE_BYTES_MAX = 4 * 1024 * 1024

const Name = Type.String({ minLength: 1, maxLength: 256 })
const Version = Type.String({ maxLength: 64 })

export const Variable = Type.Object({
  version: Version,
  /** Absent if the version is ''. */
  value: Type.Optional(Bytes),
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

export const ListVariables = message(
  'LIST_VARIABLES',
  'The names of all variables that begin with a prefix, sorted.',
  Type.Object({ prefix: Type.Optional(Type.String({ maxLength: 256 })) }),
  Type.Object({ names: Type.Array(Name) }),
)

/** Backups read the log itself, which gives one point in time and does not disturb the writer. */
export const LocateState = message(
  'LOCATE_STATE',
  'The id of the log that holds the variables.',
  Type.Object({}),
  Type.Object({ log: Type.String() }),
)

/** Messages that a state accepts. */
export const stateMessages = [FetchVariable, StoreVariable, ExpungeVariable, ListVariables] as const

/** Variables of an instance with `state_replicas`: the nodes that should have a replica, and all that may have one. */
export const STATE_REPLICAS = 'MESETA_STATE_REPLICAS'
export const STATE_NODES = 'MESETA_STATE_NODES'
