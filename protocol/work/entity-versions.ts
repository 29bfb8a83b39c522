/**
 * The versions of the types of entities that a program hosts. Its node keeps them in a file in its sandbox, as it
 * does its problems (problems.ts). The scheduler remembers them for each version of the service, so that a revert can
 * tell whether the older program reads what a newer one has stored.
 */
import { mapOf, Uint32 } from '../schemas/schema.ts'

/** By the label of the type. */
export const EntityVersions = mapOf(Uint32)
export type EntityVersions = Readonly<Record<string, number>>

/** The file in the sandbox of a node, with its `EntityVersions` in JSON. */
export const ENTITY_VERSIONS_FILE = '.entity-versions'

/**
 * A node whose entities wait for the end of its update says so under this key, beside its problems. When no automatic
 * revert can follow any more, the scheduler creates the file in its sandbox.
 */
export const AWAITS_UPDATE = 'awaits-update'
export const UPDATED_FILE = '.updated'

/**
 * Variables of a node that an update starts. With the first, other instances can host its entities until it is healthy.
 * Its agent then creates the directory in its sandbox. With the second, the update changes what the node runs.
 */
export const ON_TRIAL = 'MESETA_ON_TRIAL'
export const HEALTHY_MARK = '.healthy'
export const HAS_NEW_PROGRAM = 'MESETA_HAS_NEW_PROGRAM'

/**
 * A variable of a node whose update must not make entities unreadable. It has the number of entities that were
 * unreadable before. A node that finds more exits with 78, and the update fails.
 */
export const UNREADABLE_MAX = 'MESETA_UNREADABLE_MAX'
/** A node says under this key, beside its problems, that its count of unreadable entities is complete. */
export const HAS_READ_ALL = 'has-read-all'
