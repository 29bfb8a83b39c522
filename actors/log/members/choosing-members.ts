/** The Paxos round in which the members choose their successors. Any member may lead it. */
import {
  type Ensemble,
  Members,
  ProposeMembers,
  type ProposeMembersReply,
} from '../../../protocol/log/index.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { Tally } from '../quorum.ts'
import { voteOf } from '../replica/catch-up.ts'
import { whenDurable } from '../replica/journal.ts'
import { membersOf, type ReplicaState, replicaOf, timing } from '../replica/state.ts'
import { compareMembers, hearMembers } from './comparing.ts'
import { isCurrent } from './member-handlers.ts'
import { latestBallot, voteOnMembers } from './members.ts'
import { settle } from './settling.ts'

type Accept = Extract<ProposeMembersReply, { type: 'ACCEPT' }>

export const choosingMembers: Handlers<ReplicaState, readonly [typeof ProposeMembers]> = {
  PROPOSE_MEMBERS(state, request, cx) {
    const { replica } = state
    const held = cx.hold()
    const votes = isCurrent(state, request, cx) && replica.status === 'VOTING' && settle(state, cx)
    const reply = votes ? voteOnMembers(replica, request) : ({ type: 'IGNORED' } as const)
    whenDurable(state, cx, () => cx.answer(held, reply))
    // It must find out what was chosen, even if the proposer dies.
    if (votes && request.next !== undefined) compareMembers(state, cx)
  },
}

export interface Round {
  /** The ensemble to propose, given the one that an earlier round may have chosen; undefined to give up. */
  readonly propose: (unfinished: Ensemble | undefined) => Ensemble | undefined
  /** Not called after giving up. */
  readonly done: (isChosen: boolean) => void
}

/** One attempt to choose the successor of the present ensemble. */
export function chooseMembers(state: ReplicaState, { propose, done }: Round, cx: Context): void {
  const { args, replica } = state
  const ensemble = membersOf(state)
  const proposal = Math.max(state.membersProposal, replica.ballot?.promised ?? 0) + 1
  state.membersProposal = proposal
  const ask = (next: Ensemble | undefined, then: (accepts: Accept[]) => void) => {
    const tally = new Tally<Accept>(ensemble)
    const request = { version: ensemble.version, proposal, ...(next && { next }) }
    const options = { timeoutMs: timing.requestMs }
    let isOpen = true
    for (const node of ensemble.replicas) {
      cx.ask(replicaOf(args, node), ProposeMembers, request, options, (outcome) => {
        tally.add(node, voteOf(outcome))
        state.membersProposal = Math.max(state.membersProposal, tally.promised)
        if (!isOpen || tally.verdict === 'OPEN') return
        isOpen = false
        if (tally.verdict === 'ACCEPTED') then(tally.accepts)
        else done(false)
      })
    }
  }
  ask(undefined, (promises) => {
    const next = propose(latestBallot(promises.map(({ ballot }) => ballot)).accepted?.ensemble)
    if (next === undefined) return
    ask(next, () => {
      hearMembers(state, next, args, cx)
      // At once, and also a removed member, with which nobody compares any more.
      const body = { ensemble: next, status: replica.status }
      for (const node of new Set([...ensemble.replicas, ...next.replicas])) {
        if (node !== args.node) cx.send(replicaOf(args, node), Members, body)
      }
      done(true)
    })
  })
}
