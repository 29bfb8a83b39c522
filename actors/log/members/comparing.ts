/**
 * How a replica learns of a new ensemble and takes it up. Every RECOVER carries the ensembles of both sides,
 * and the members of a log that has changed keep sending it. The decisions are in members.ts.
 */
import { type Ensemble, Members, Recover, type RecoverReply } from '../../../protocol/log/index.ts'
import { type Context, pid } from '../../../src/runtime/index.ts'
import { isVoter, Tally } from '../quorum.ts'
import { catchUpId } from '../replica/catch-up.ts'
import { markCorrupt, whenDurable } from '../replica/journal.ts'
import {
  membersOf,
  otherMembers,
  type ReplicaState,
  replicaOf,
  timing,
  writerId,
} from '../replica/state.ts'
import { isBlank, isSame, judge, type Source, statusUnder } from './members.ts'
import { inherit } from './settling.ts'

/**
 * Sends RECOVER to all other members. `then` is called for each, without an answer if there was none in
 * time, or if it was about another ensemble.
 */
export function askOthers(
  state: ReplicaState,
  cx: Context,
  timeoutMs: number,
  then: (other: string, answer: RecoverReply | undefined, outstanding: number) => void,
): void {
  const { args, replica, quorate } = state
  const { node } = args
  const ensemble = membersOf(state)
  const { replicas, quorum } = ensemble
  const generation = replica.generations[node] ?? 0
  const body = { node, generation, replicas: replicas.length, quorum, ensemble, quorate }
  const others = otherMembers(state)
  let outstanding = others.length
  for (const other of others) {
    cx.ask(replicaOf(args, other), Recover, body, { timeoutMs }, (outcome) => {
      outstanding--
      if (!outcome.ok && outcome.error.code === 'LOG_ENSEMBLE') {
        cx.log('error', 'the replicas of the log have different settings', {
          other,
          why: outcome.error.message,
        })
      }
      const answer = outcome.ok ? outcome.value : undefined
      if (answer !== undefined) hearMembers(state, answer.ensemble, { node: other }, cx)
      then(other, answer && isSame(ensemble, answer.ensemble) ? answer : undefined, outstanding)
    })
  }
}

export function hearMembers(state: ReplicaState, told: Ensemble, from: Source, cx: Context): void {
  const verdict = judge(state.replica, membersOf(state), told, from)
  if (verdict === 'ADOPT') adopt(state, told, cx)
  else if (verdict === 'REFILL') {
    state.replica.ensemble = told
    const members = told.replicas.join(', ')
    markCorrupt(state, cx, `the disk is not that of the member of ${members} that has this name`)
  }
}

/** Takes up a chosen ensemble. From now on, the replica votes in no earlier one. */
export function adopt(state: ReplicaState, ensemble: Ensemble, cx: Context): void {
  const { replica, args } = state
  const before = replica.status
  const status = statusUnder(replica, membersOf(state), ensemble)
  Object.assign(replica, { ensemble, status, ballot: undefined })
  Object.assign(state, { quorate: false, inherited: undefined, settlement: 'OPEN' })
  // A blank disk stays usable for a new log. The ensemble is stored once the replica starts to catch up.
  if (!isBlank(replica)) replica.changes.push({ type: 'METADATA' })
  const { version, replicas } = ensemble
  cx.log('info', 'the members of the log have changed', { version, replicas: replicas.join(',') })
  if (status === 'REMOVED') {
    cx.log('warn', 'this replica was removed from its log, and never votes again')
    state.waiters = []
  }
  if (state.catchingUp) {
    cx.send(pid(catchUpId(args, state.catchUps), args.node), Members, { ensemble, status })
  }
  state.surveys++
  cx.cancel('survey')
  if (status !== before) whenDurable(state, cx, () => cx.raise({ type: status }))
  else if (status !== 'VOTING' && status !== 'JOINING' && state.recoverTo === undefined) {
    cx.raise({ type: 'MEMBERS' })
  }
  compareMembers(state, cx)
}

/**
 * Keeps the writer and the other members informed, periodically. A log whose members were never asked to
 * change needs none of this.
 */
export function compareMembers(state: ReplicaState, cx: Context): void {
  const { replica, args } = state
  if (replica.ensemble === undefined && replica.ballot === undefined) return
  cx.after('compare members', timing.compareMs, () => compareMembers(state, cx), { upkeep: true })
  const { status } = replica
  const ensemble = membersOf(state)
  cx.send(pid(writerId(args), args.node), Members, { ensemble, status })
  // A removed replica may be the only one that knows of its removal.
  if (status !== 'VOTING' && (status !== 'REMOVED' || state.quorate)) return
  whenDurable(state, cx, () => {
    if (ensemble !== membersOf(state)) return
    const tally = new Tally<RecoverReply>(ensemble)
    const count = (node: string, answer: RecoverReply | undefined, outstanding: number) => {
      if (ensemble !== membersOf(state)) return
      tally.count(node, answer, isVoter)
      const isQuorum = tally.verdict === 'ACCEPTED'
      if (isQuorum || outstanding === 0) state.quorate = isQuorum
      if (isQuorum && status === 'VOTING') inherit(state, tally.accepts, cx)
    }
    askOthers(state, cx, timing.requestMs, count)
    const { votes, generations } = replica
    count(args.node, { status, votes, generations, ensemble }, otherMembers(state).length)
  })
}
