/**
 * Tells from an entity's answer whether a node with other code may give a better answer. During an
 * update of a service, old and new nodes run side by side, and caller.ts uses these functions to
 * send a request again to a node that can take it.
 *
 * The request `INSPECT` reads an entity without a turn. It succeeds even if the state cannot be
 * read, and then has a `problem`.
 */
import { INSPECT } from '../../../protocol/entities/index.ts'
import type { Details } from '../../../protocol/errors.ts'
import type { Outcome } from '../../../src/runtime/index.ts'
import type { Inspection } from '../host/inspection/inspection.ts'

/**
 * The version that the stored state or the message needs. Example: a node of version 1 cannot read
 * a state that version 3 has stored, so the result is 3. The result 0 means that the answer names
 * no version, and so rules out no node.
 */
export function versionNeeded(message: string, outcome: Outcome<unknown>): number {
  if (outcome.ok) return isUnreadable(message, outcome) ? (outcome.value as Inspection).version : 0
  const details = outcome.error.details as Details | undefined
  return Number((isUnreadable(message, outcome) ? details?.version : details?.needs_version) ?? 0)
}

/**
 * Whether the node could not read the entity's stored state. An entity that is *set aside*, because
 * its code has crashed a node, has a `problem` too, but does not count as unreadable.
 */
export function isUnreadable(message: string, outcome: Outcome<unknown>): boolean {
  if (!outcome.ok) return outcome.error.code === 'ENTITY_UNREADABLE'
  const seen = message === INSPECT ? (outcome.value as Inspection) : undefined
  return seen?.problem !== undefined && !seen.is_set_aside
}

/**
 * Whether the node's code does not know the message, or refuses this form of its body. Newer code
 * may accept the message even at the same version, as when an update only adds an event.
 */
export function isMisfit(outcome: Outcome<unknown>): boolean {
  return !outcome.ok && ['NOT_UNDERSTOOD', 'INVALID_MESSAGE'].includes(outcome.error.code)
}
