/** The writer follows the ensemble of its replica. Its term and its lease continue, unless it is removed. */
import { failure } from '../../../protocol/errors.ts'
import { type Ensemble, Members, type Status } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { haveSameNames, isSame } from '../members/members.ts'
import { send } from './appending.ts'
import * as coordinators from './coordinator.ts'
import { close } from './outbox.ts'
import { release, stepDown, type WriterState } from './writer-state.ts'

export function followMembers(
  state: WriterState,
  ensemble: Ensemble,
  status: Status,
  cx: Context,
): void {
  const { coordinator, lease, owner } = state
  const own = coordinator.ensemble
  if (isSame(own, ensemble) && haveSameNames(own.replicas, ensemble.replicas)) return
  const wasElected = coordinator.phase === 'ELECTED'
  // A replica that was set aside may have belonged to another log, and so did this term.
  if (status !== 'VOTING') {
    state.owesLease = status === 'REMOVED' && wasElected && lease !== undefined
    stepDown(state, cx, `the replica on this node is ${status}`)
  }
  close(state, cx)
  for (const batch of coordinators.changeEnsemble(coordinator, ensemble)) send(state, cx, batch)
  if (coordinator.phase === 'ELECTED' && lease !== undefined && owner !== undefined) {
    cx.send(owner, Members, { ensemble, status })
  }
}

/**
 * Refuses the current candidate. A removed leader returns its lease only now: its node asks again once
 * everything that acted under the lease has ended.
 */
export function refuseNonMember(state: WriterState, cx: Context): void {
  if (state.owesLease && state.lease !== undefined) {
    state.owesLease = false
    release(state, cx)
  }
  const { id, node } = state.args
  const reason = `${node} is not one of its members`
  stepDown(state, cx, reason, failure('LOG_NOT_ELECTED', { log: id, reason, member: false }))
}
