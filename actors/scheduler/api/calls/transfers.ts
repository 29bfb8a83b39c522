/** Calls that save, restore and move data. */

import { failure } from '../../../../protocol/errors.ts'
import type { WorkTransfer } from '../../../../protocol/work/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import { invalid, notFound } from '../../core/reasons.ts'
import type { DataState } from '../../data/state.ts'
import { nameOf } from '../../data/subjects.ts'
import { partsOf, subjectOf, type Transfer } from '../../data/transfer.ts'
import { continueTransfer, startTransfer } from '../../transfers/lifecycle.ts'
import { holdersOfRequest } from '../../transfers/parts.ts'
import { may } from '../access.ts'
import { stopProblem } from '../file-owners.ts'
import type { Caller, Handlers } from '../handlers.ts'

export const transferCalls: Handlers<DataState, 'START_TRANSFER' | 'CONTINUE_TRANSFER'> = {
  START_TRANSFER(state, { start_transfer, request_id }, answer, caller) {
    const asker = { request_id, by: caller?.principal, ...rightsOf(caller) }
    if (start_transfer.kind === 'chown' && !asker.isTrusted) {
      const action = 'hand storage to another user, which only an admin can'
      return answer.refused(failure('DENIED', { principal: asker.by ?? '', action }))
    }
    if (start_transfer.kind === 'save' && start_transfer.unattended) {
      const problem = stopProblem(state, holdersOfRequest(state, start_transfer))
      if (problem !== undefined) return answer.refused(invalid(problem))
    }
    const started = startTransfer(state, start_transfer, asker)
    if (started.ok) answer.done({ start_transfer: { transfer: transferState(started.value) } })
    else answer.refused(started.error)
  },

  CONTINUE_TRANSFER(state, { continue_transfer: call }, answer, caller) {
    const transfer = state.transfers.get(call.id)
    const { kind, by } = transfer?.record ?? {}
    // The data is only for the login whose rights were checked.
    const isForeign = kind !== 'move' && by !== caller?.principal
    if (transfer === undefined || nameOf(subjectOf(transfer.record)) !== call.name || isForeign)
      return answer.refused(notFound('transfer', call.id))
    continueTransfer(state, transfer, call, (result) =>
      answer.done({ continue_transfer: { transfer: transferState(transfer), ...result } }),
    )
  },
}

function rightsOf(caller: Caller | undefined) {
  const isMember = caller?.acls.teams.has(caller.principal) === true
  return { isTrusted: !isMember && may(caller, ['run_tasks', 'root']), isMember }
}

function transferState({ record, bytes, total }: Transfer): WorkTransfer {
  const { id, index, phase, failure, stopped_seconds, notes } = record
  const { source, target } = partsOf(record).find((part) => part.source ?? part.target) ?? {}
  const from = source?.host
  const to = target?.host
  return defined({ id, index, phase, bytes, total, notes, from, to, failure, stopped_seconds })
}
