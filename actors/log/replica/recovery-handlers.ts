/**
 * The exchange of states between replicas, and how a replica that is not voting becomes a voter. The decisions
 * are in recovery.ts.
 */
import { failure } from '../../../protocol/errors.ts'
import type { Initialize, Recover, RecoverReply } from '../../../protocol/log/index.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { askOthers, hearMembers } from '../members/comparing.ts'
import { isSame } from '../members/members.ts'
import { whenDurable } from './journal.ts'
import { waitForForgotten } from './lease-handlers.ts'
import { type Decision, decide } from './recovery.ts'
import { noteGeneration, rejoin, setStatus } from './replica.ts'
import { hear, heardOf } from './stale-disk.ts'
import {
  isMember,
  membersOf,
  otherMembers,
  type ReplicaState,
  randomDuration,
  timing,
} from './state.ts'
import { waitFor } from './waiters.ts'

export const recoveryHandlers: Handlers<
  ReplicaState,
  readonly [typeof Recover, typeof Initialize]
> = {
  RECOVER(state, { node, generation, replicas, quorum, ensemble: theirs, quorate }, cx) {
    hearMembers(state, theirs, { node, quorate }, cx)
    const ensemble = membersOf(state)
    const isShared = isSame(ensemble, theirs)
    const isJoining = !theirs.replicas.includes(node)
    const isOne = isJoining || ensemble.replicas.includes(node)
    const fits = isOne && replicas === ensemble.replicas.length && quorum === ensemble.quorum
    if (isShared && !fits) {
      cx.refuse(failure('LOG_ENSEMBLE', { node, replicas, quorum }))
      return
    }
    const { replica } = state
    const voting = replica.status === 'VOTING'
    if (voting && isShared) noteGeneration(replica, node, generation)
    const { status, begin, end, promised, generations, ballot } = replica
    const known = voting && { begin, end, ...(ballot && { ballot }) }
    const promise = (voting || status === 'RETURNING') && { promised }
    const votes = { ...replica.votes, [node]: heardOf(replica, node) }
    const reply = { status, votes, generations, ensemble, ...known, ...promise }
    const held = cx.hold()
    whenDurable(state, cx, () => cx.answer(held, reply))
  },

  INITIALIZE(state, _body, cx) {
    if (membersOf(state).version !== 0 || !isMember(state)) {
      const problem = `${state.args.node} waits to join an existing log, and cannot start a new one`
      cx.refuse(failure('CONFLICT', { problem }))
      return
    }
    const held = cx.hold()
    turn(state, cx, 'VOTING', () => cx.answer(held, { status: 'VOTING' }))
  },
}

/** Entry without a vote: tries repeatedly to become a voter. */
export function recover(state: ReplicaState, cx: Context): void {
  if (state.replica.status === 'REMOVED') return
  if (state.recoverTo === undefined) survey(state, cx)
  else
    waitFor(state, cx, state.recoverTo, 1, () => {
      if (state.replica.status !== 'RECOVERING') return
      cx.log('info', 'log replica caught up', { end: state.recoverTo })
      state.recoverTo = undefined
      if (isMember(state)) waitForForgotten(state, cx)
      turn(state, cx, isMember(state) ? 'VOTING' : 'JOINING')
    })
}

function survey(state: ReplicaState, cx: Context): void {
  const { args, replica } = state
  const { node } = args
  const { status } = replica
  const ensemble = membersOf(state)
  const number = ++state.surveys
  cx.cancel('survey')
  if (!isMember(state) && !state.invited && status !== 'RECOVERING') return
  // A replica that was told of an ensemble knows that the log exists.
  const autoInitialize = args.autoInitialize && replica.ensemble === undefined
  const generation = replica.generations[node] ?? 0
  const answers = new Map<string, RecoverReply>()
  const consider = (outstanding: number) => {
    if (number !== state.surveys) return
    const decision = decide({ ensemble, node, status, generation, autoInitialize, answers })
    if (decision.type !== 'WAIT') {
      state.surveys++
      act(state, cx, decision)
    } else if (outstanding === 0) {
      cx.after('survey', randomDuration(timing.recoverRetryMs, cx.random), () => survey(state, cx))
    }
  }
  askOthers(state, cx, timing.recoverAttemptMs, (other, answer, outstanding) => {
    if (answer !== undefined) answers.set(other, answer)
    consider(outstanding)
  })
  if (otherMembers(state).length === 0) consider(0)
}

function act(state: ReplicaState, cx: Context, decision: Decision): void {
  const { replica, args, surveys } = state
  switch (decision.type) {
    case 'WAIT':
      return
    case 'ANNOUNCE':
      noteGeneration(replica, args.node, decision.generation)
      whenDurable(state, cx, () => {
        // Unless a change of the ensemble has started another survey.
        if (surveys === state.surveys) survey(state, cx)
      })
      return
    case 'START':
      turn(state, cx, 'STARTING')
      return
    case 'VOTE':
      turn(state, cx, 'VOTING')
      return
    case 'CATCH_UP':
      state.recoverTo = decision.end
      rejoin(replica, decision)
      replica.ballot = decision.ballot
      hear(replica, decision.votes)
      whenDurable(state, cx, () => cx.raise({ type: 'RECOVERING' }))
  }
}

function turn(
  state: ReplicaState,
  cx: Context,
  status: 'STARTING' | 'VOTING' | 'JOINING',
  then: () => void = () => undefined,
): void {
  state.surveys++
  cx.cancel('survey')
  // From now on, answers as a voter are sent only after this status is committed.
  const before = state.replica.status
  setStatus(state.replica, status)
  const { replica } = state
  whenDurable(state, cx, () => {
    cx.log('info', `log replica is ${status}`, { before, end: replica.end })
    cx.raise({ type: status })
    then()
  })
}
