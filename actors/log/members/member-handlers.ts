/** Keeps the votes of different ensembles apart, and informs replicas that are behind. */
import { Members } from '../../../protocol/log/index.ts'
import { type Context, type Handlers, parsePid } from '../../../src/runtime/index.ts'
import { membersOf, type ReplicaState, replicaOf } from '../replica/state.ts'
import { hearMembers } from './comparing.ts'

export const memberHandlers: Handlers<ReplicaState, readonly [typeof Members]> = {
  MEMBERS(state, { ensemble }, cx) {
    hearMembers(state, ensemble, { node: parsePid(cx.from).node }, cx)
  },
}

/**
 * Whether the sender of the current request counts votes in this replica's ensemble. If its own is earlier,
 * the replica on its node is told.
 */
export function isCurrent(
  state: ReplicaState,
  { version = 0 }: { readonly version?: number },
  cx: Context,
): boolean {
  const ensemble = membersOf(state)
  if (version < ensemble.version) {
    const { status } = state.replica
    cx.send(replicaOf(state.args, parsePid(cx.from).node), Members, { ensemble, status })
  }
  return version === ensemble.version
}
