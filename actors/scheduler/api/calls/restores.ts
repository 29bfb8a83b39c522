/** Calls that replace the data of a service, and keep what it had. */
import type { Payload } from '../../../../protocol/schemas/message.ts'
import type { ContinueRestore } from '../../../../protocol/work/index.ts'
import { conflict, invalid, notFound } from '../../core/reasons.ts'
import type { OpenRestore, Restore } from '../../data/restore.ts'
import { restoreNameOf, restorePrefix } from '../../data/restore.ts'
import { describeReplaced, isOnFormerVolumes } from '../../data/restores.ts'
import type { DataState } from '../../data/state.ts'
import { revertProvisional, startProvisional } from '../../transfers/provisional.ts'
import {
  commit,
  discardReplaced,
  restoreOf,
  restoreState,
  revert,
  saveRestore,
  startRestore,
} from '../../transfers/restore.ts'
import { follow } from '../../transfers/snapshots.ts'
import { stopProblem } from '../file-owners.ts'
import type { Handlers } from '../handlers.ts'

type Types =
  | 'START_RESTORE'
  | 'CONTINUE_RESTORE'
  | 'DISCARD_REPLACED_DATA'
  | 'START_PROVISIONAL_VOLUMES'
  | 'CONTINUE_PROVISIONAL_VOLUMES'

export const restoreCalls: Handlers<DataState, Types> = {
  START_RESTORE(state, { start_restore: request, request_id }, answer, caller) {
    if (request.named_storage && request.source !== 'replaced')
      return answer.refused(invalid('named_storage: needs the source replaced'))
    const stop_problem = stopProblem(state, [{ service: request.name, index: 0 }])
    const started = startRestore(state, request, {
      request_id,
      by: caller?.principal,
      stop_problem,
    })
    if (!started.ok) return answer.refused(started.error)
    const restore = started.value
    const shown = restoreState(restore, (restore.record.open as OpenRestore).id)
    saveRestore(state, restore, [], () => answer.done({ start_restore: { restore: shown } }))
    follow(state, restore)
  },

  CONTINUE_RESTORE(state, { continue_restore: call }, answer, caller) {
    const name = restoreNameOf(call)
    const restore = state.restores.get(name)
    const { open, last } = restore?.record ?? {}
    const found = [open, last].find((each) => each?.id === call.id)
    // Only the rights of its own login were checked.
    if (restore === undefined || found === undefined || found.by !== caller?.principal)
      return answer.refused(notFound('restore', call.id))
    if (found === open) advance(state, restore, open, call)
    // The caller acts on the answer, so the next leader must know it too.
    const shown = restoreState(restore, call.id)
    state.records.whenWritten(restorePrefix + name, () =>
      answer.done({ continue_restore: { restore: shown } }),
    )
  },

  DISCARD_REPLACED_DATA(state, { discard_replaced_data: call }, answer) {
    const name = restoreNameOf(call)
    const restore = state.restores.get(name)
    const done = (discarded: object[]) => answer.done({ discard_replaced_data: { discarded } })
    if (restore === undefined) return done([])
    const { open, reverts, replaced } = restore.record
    if (open?.source === 'replaced' || (reverts.length > 0 && !restore.isWaiting))
      return answer.refused(conflict(`a restore of ${name} is under way`))
    const meant = replaced.filter(
      (data) => data.number === (call.number ?? data.number) && !isOnFormerVolumes(state, data),
    )
    for (const data of meant) discardReplaced(restore, data)
    saveRestore(state, restore, [], () =>
      done(meant.flatMap((data) => describeReplaced(state, data))),
    )
    follow(state, restore)
  },

  START_PROVISIONAL_VOLUMES(state, { start_provisional_volumes: request }, answer) {
    const refusal = startProvisional(state, request, (restore) => {
      follow(state, restore)
      answer.done()
    })
    if (refusal !== undefined) answer.refused(refusal)
  },

  CONTINUE_PROVISIONAL_VOLUMES(state, { continue_provisional_volumes: call }, answer) {
    const { name, revert: ids = [] } = call
    const restore = restoreOf(state, name)
    restore.keptMs = state.cx.monotonic()
    revertProvisional(state, restore, ({ binding }) => ids.includes(binding.id), 'it was cancelled')
    const reverts = [
      ...(restore.record.lost ?? []).flatMap(({ binding: { id }, failure }) =>
        failure === undefined ? [] : { id, phase: 'reverting', failure },
      ),
      ...Array.from(restore.returned, ([id, failure]) => ({ id, phase: 'reverted', failure })),
    ]
    state.records.whenWritten(restorePrefix + name, () =>
      answer.done({ continue_provisional_volumes: { reverts } }),
    )
  },
}

/** A step that does not fit the phase is a repetition, or comes too early. */
function advance(
  state: DataState,
  restore: Restore,
  open: OpenRestore,
  { step, discard = false, check_room }: Payload<typeof ContinueRestore>['continue_restore'],
): void {
  restore.heardMs = state.cx.monotonic()
  const { phase } = open
  if (step === 'revert') revert(state, restore, 'it was cancelled')
  else if (step === 'commit' && (phase === 'switched' || phase === 'loading')) {
    if (!check_room) commit(state, restore, discard)
    else if (restore.wantsCommit?.id !== open.id)
      restore.wantsCommit = { id: open.id, discard, sinceMs: restore.heardMs }
  } else if (
    (step === 'switch' && phase === 'preparing') ||
    (step === 'load' && phase === 'switched')
  ) {
    open.phase = step === 'switch' ? 'checking' : 'loading'
    saveRestore(state, restore, [], () => {})
  }
}
