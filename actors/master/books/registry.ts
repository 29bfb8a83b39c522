/**
 * Changes of the registry. The registrar decides and writes. Once the change is durable, the master
 * makes the same decision on its own contents, and only then are others notified. A failed write
 * ends the master.
 */

import { ApplyRegistry, type RegistryOperation } from '../../../protocol/master/registrar.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { apply, type Contents, type Decision } from '../../../src/registry/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { MasterState, Transition } from './state.ts'
import { open } from './write.ts'

/** Sets the initial contents of a new leader. */
export function adoptRegistry(state: MasterState, contents: Contents): void {
  open(state).registry = contents
  open(state).epoch = contents.epoch
}

/** Longer than the log waits for a quorum, because the log knows why there is none. */
export const REGISTRY_STORE_TIMEOUT_MS = 20_000

/**
 * Makes operations durable and applies them to `state.registry`, then calls `then` with the
 * decisions. Answers come in the order of the requests, so the contents are the same as the
 * registrar's.
 */
export function store(
  state: MasterState,
  operations: RegistryOperation[],
  cx: Context,
  then: (decisions: readonly Decision[]) => void,
): void {
  const options = { timeoutMs: REGISTRY_STORE_TIMEOUT_MS }
  const begunMs = cx.monotonic()
  cx.ask(state.registrar, ApplyRegistry, { operations }, options, (outcome) => {
    if (!outcome.ok) throw new Error(`could not write the registry: ${outcome.error.message}`)
    state.registryWrites.add(cx.monotonic() - begunMs)
    const decisions = operations.map((operation) => apply(state.registry, operation))
    const { applied } = outcome.value
    invariant(
      decisions.every((each, i) => (each.outcome === 'changed') === applied[i]),
      'the master decides as the registrar does',
    )
    then(decisions)
  })
}

/** The same for a change of one agent. Only one such change runs at a time. */
export function storeTransition(
  state: MasterState,
  id: string,
  transition: Transition,
  operation: RegistryOperation,
  cx: Context,
  then: (decision: Decision) => void,
): void {
  beginTransition(state, id, transition)
  store(state, [operation], cx, ([decision]) => {
    endTransition(state, id)
    then(decision!)
  })
}

export function beginTransition(state: MasterState, id: string, transition: Transition): void {
  invariant(!state.transitions.has(id), 'only one change of an agent runs at a time')
  open(state).transitions.set(id, transition)
}

export function endTransition(state: MasterState, id: string): void {
  open(state).transitions.delete(id)
}
