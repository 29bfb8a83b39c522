/**
 * Answers from memory are correct only if no other node has written since. A quorum of replicas confirms that
 * it knows of no higher epoch. Requests that arrive during such a round wait for the next one, because the
 * confirmation must be newer than the request.
 */
import { Confirm } from '../../protocol/log/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import { close, enqueue, failureOf, inTerm, type Operation, type StateActor } from './state.ts'

/**
 * Runs the request once a quorum has confirmed, after this call, that the state knows all changes.
 */
export function whenConfirmed(state: StateActor, operation: Operation, cx: Context): void {
  if (enqueue(state, state.nextToConfirm, operation) && state.confirming === undefined) {
    confirm(state, cx)
  }
}

function confirm(state: StateActor, cx: Context): void {
  const current = inTerm(state)
  state.confirming = state.nextToConfirm
  state.nextToConfirm = []
  cx.ask(state.writer, Confirm, { epoch: state.epoch }, {}, (outcome) => {
    if (!current()) return
    if (!outcome.ok) {
      close(state, failureOf(outcome.error), cx)
      return
    }
    state.heardMs = cx.monotonic()
    const confirmed = state.confirming ?? []
    state.confirming = undefined
    for (const { run } of confirmed) run()
    // One of those requests may have begun the next round already.
    if (state.confirming === undefined && state.nextToConfirm.length > 0) confirm(state, cx)
  })
}
