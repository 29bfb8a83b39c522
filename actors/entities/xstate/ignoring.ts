/** A machine that has finished runs no transition. Its definition can still say that an event does not matter. */
import type { AnyMachineSnapshot } from 'xstate'
import { type Event, isBuiltIn, transitionsFor } from './internals.ts'

const COMMENTS = /\/\*.*?\*\/|\/\/[^\n]*/gs
/** The text of a function that does nothing, without its blanks. */
const EMPTY_FUNCTION = /^[^()=]*(\([^()=]*\))?(=>)?(\{\}|undefined|void0|null)$/

/**
 * Whether a finished machine ignores an event, as with `{ actions: () => {} }`. An event whose transition would have
 * done something is not ignored, because its loss may matter.
 */
export function ignoresLate(snapshot: AnyMachineSnapshot, event: Event): boolean {
  if (snapshot.status !== 'done') return false
  const named = snapshot.machine.implementations.actions
  const codeOf = (action: unknown): unknown => {
    if (typeof action === 'function') return action
    return named[typeof action === 'string' ? action : (action as Event).type]
  }
  const transitions = transitionsOrNone(snapshot, event)
  return (
    transitions.length > 0 &&
    transitions.every(
      ({ target, actions }) =>
        target === undefined && actions.length > 0 && actions.map(codeOf).every(doesNothing),
    )
  )
}

/** A guard that throws now would throw for ever, since the machine no longer changes. */
function transitionsOrNone(snapshot: AnyMachineSnapshot, event: Event) {
  try {
    return transitionsFor(snapshot, event)
  } catch {
    return []
  }
}

/** XState skips a name that has no code. */
function doesNothing(code: unknown): boolean {
  if (typeof code !== 'function') return code === undefined
  return (
    !isBuiltIn(code) && EMPTY_FUNCTION.test(String(code).replace(COMMENTS, '').replace(/\s/g, ''))
  )
}
