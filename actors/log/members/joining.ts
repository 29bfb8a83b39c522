/** A new replica catches up before it is added, in the same way as a member that has lost its disk. */
import { failure } from '../../../protocol/errors.ts'
import type { Ensemble, Invite } from '../../../protocol/log/index.ts'
import { type Handlers, parsePid } from '../../../src/runtime/index.ts'
import { whenDurable } from '../replica/journal.ts'
import { learnedTo } from '../replica/replica.ts'
import { membersOf, type ReplicaState, timing } from '../replica/state.ts'
import { waitFor } from '../replica/waiters.ts'
import { adopt, hearMembers } from './comparing.ts'
import { haveSameNames, isBlank, isSame } from './members.ts'

export const joining: Handlers<ReplicaState, readonly [typeof Invite]> = {
  INVITE(state, { ensemble, to }, cx) {
    const { replica, args } = state
    if (isBlank(replica) && !(state.invited && isKnown(state, ensemble))) {
      state.invited = true
      adopt(state, ensemble, cx)
    } else hearMembers(state, ensemble, { node: parsePid(cx.from).node }, cx)
    if (replica.status === 'REMOVED' || !isKnown(state, ensemble)) {
      const why = replica.status === 'REMOVED' ? 'was removed from the log' : 'holds another log'
      const problem = `the replica in ${args.path} on ${args.node} ${why}: start ${args.node} with --join on an empty directory`
      cx.refuse(failure('CONFLICT', { problem }))
      return
    }
    const held = cx.hold()
    const timer = `invitation ${cx.newId()}`
    let isAnswered = false
    const answer = () => {
      if (isAnswered) return
      isAnswered = true
      cx.cancel(timer)
      const { status, generations } = replica
      const generation = generations[args.node] ?? 0
      const progress = { status, learned: learnedTo(replica), generation }
      // A restart must not undo it: the second of two members has no quorum to catch up from.
      whenDurable(state, cx, () => cx.answer(held, progress))
    }
    cx.after(timer, timing.inviteMs, answer)
    if (replica.status === 'JOINING' && state.waiters.length === 0)
      waitFor(state, cx, to, 1, answer)
  },
}

/** Whether the replica has this ensemble, or a later one of the same log. */
function isKnown(state: ReplicaState, told: Ensemble): boolean {
  const own = membersOf(state)
  if (isSame(own, told)) return haveSameNames(own.replicas, told.replicas)
  return own.version > told.version && own.origin?.id === told.origin?.id
}
