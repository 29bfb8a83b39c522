/**
 * Handles an operator's request to add or remove a member. Each request checks the members afresh and takes
 * one step, so a change can be continued at any member, whoever began it.
 */

import { failure } from '../../../protocol/errors.ts'
import {
  type ChangeMembers,
  type Ensemble,
  Invite,
  type Positions,
} from '../../../protocol/log/index.ts'
import type { QuorumFault } from '../../../protocol/log/members.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { askPositions } from '../ability.ts'
import { isVoter, type Tally, tallyOf } from '../quorum.ts'
import { learnedTo } from '../replica/replica.ts'
import { membersOf, type ReplicaState, replicaOf, timing } from '../replica/state.ts'
import { chooseMembers } from './choosing-members.ts'
import { type Change, isSame, successor } from './members.ts'

/** The answers of the replicas that are up, by node. */
type Health = ReadonlyMap<string, Report>
type Report = Reply<typeof Positions>

/** One request, and the ways to answer it. */
interface Step extends Payload<typeof ChangeMembers> {
  readonly state: ReplicaState
  readonly ensemble: Ensemble
  readonly health: Health
  readonly answer: (waiting?: string) => void
  readonly refuse: (reason: string, fault?: QuorumFault) => void
}

export const changeHandlers: Handlers<ReplicaState, readonly [typeof ChangeMembers]> = {
  CHANGE_MEMBERS(state, { change, node }, cx) {
    const held = cx.hold()
    const ensemble = membersOf(state)
    const answer = (waiting?: string) =>
      cx.answer(held, { ensemble: membersOf(state), ...(waiting && { waiting }) })
    const refuse = (reason: string, fault?: QuorumFault) => {
      const what = change === 'add' ? 'added to' : 'removed from'
      const problem = `${node} cannot be ${what} the log ${state.args.id}: ${reason}`
      cx.deny(held, failure('CONFLICT', { problem, ...fault }))
    }
    if (!ensemble.replicas.includes(state.args.node)) {
      answer(`${state.args.node} is not a member`)
      return
    }
    const nodes = [...ensemble.replicas, node]
    askPositions(state.args.id, nodes, { report_disk: true }, cx, (outcomes) => {
      const health = new Map<string, Report>()
      for (const [name, outcome] of outcomes) if (outcome.ok) health.set(name, outcome.value)
      if (ensemble !== membersOf(state)) answer('the members have just changed')
      else proceed({ change, node, state, ensemble, health, answer, refuse }, cx)
    })
  },
}

function proceed(step: Step, cx: Context): void {
  const { change, node, ensemble, refuse } = step
  const { replicas } = ensemble
  if (replicas.includes(node) === (change === 'add')) finish(step, cx)
  else if (change === 'remove') {
    if (replicas.length === 1) refuse('it is the last member')
    else choose(step, { change, node }, cx)
  } else if (hasQuorum(step, ensemble, 'the log has no quorum', 'absent')) {
    invite(step, cx, (generation) => choose(step, { change, node, generation }, cx))
  }
}

/** The change is made. It is complete once the members know it, so that the operator may stop a removed one. */
function finish(step: Step, cx: Context): void {
  const { change, node, ensemble, health, answer } = step
  if (change === 'add' && !votes(ensemble, health.get(node))) {
    // A member that has lost its disk may not know the others.
    if (health.has(node)) invite(step, cx, () => answer(describe(step, node)))
    else answer(describe(step, node))
  } else if (votersAmong(step, ensemble).verdict === 'ACCEPTED') answer()
  else answer('the members take up the change')
}

/** Calls `then` if the new replica has caught up. Otherwise answers the request. */
function invite(step: Step, cx: Context, then: (generation: number) => void): void {
  const { state, node, ensemble, answer, refuse } = step
  const to = learnedTo(state.replica)
  const options = { timeoutMs: timing.requestMs }
  cx.ask(replicaOf(state.args, node), Invite, { ensemble, to }, options, (outcome) => {
    if (!outcome.ok) {
      if (outcome.error.code === 'CONFLICT') refuse(outcome.error.message)
      else answer(`${node} does not answer`)
      return
    }
    const { status, learned, generation } = outcome.value
    if (status === 'JOINING' && learned >= to) then(generation)
    else answer(`${node} catches up: ${learned + 1} of ${to + 1} positions`)
  })
}

function choose(step: Step, change: Change, cx: Context): void {
  const { state, ensemble, answer } = step
  const wanted = successor(ensemble, change, cx.newId())
  if (ensemble !== membersOf(state)) {
    answer('the members have just changed')
    return
  }
  if (!hasQuorum(step, ensemble, 'the log has no quorum', 'absent')) return
  if (!hasQuorum(step, wanted, 'the log would lose its quorum', 'at_risk')) return
  const propose = (unfinished: Ensemble | undefined) => {
    if (unfinished === undefined) return wanted
    const problem = `an interrupted change to ${unfinished.replicas.join(', ')} must be repeated first`
    return hasQuorum(step, unfinished, problem) ? unfinished : undefined
  }
  const done = (isChosen: boolean) =>
    answer(isChosen ? 'the members take up the change' : 'the members settle their last change')
  chooseMembers(state, { propose, done }, cx)
}

/** Whether a quorum of these members could vote now. If not, answers the request. */
function hasQuorum(
  step: Step,
  members: Ensemble,
  problem: string,
  fault?: QuorumFault['quorum'],
): boolean {
  const { ensemble, health, node } = step
  const { replicas, quorum } = members
  const voters = votersAmong(step, members)
  // The new replica is asked separately whether it has caught up.
  if (!ensemble.replicas.includes(node)) voters.add(node, { type: 'ACCEPT' })
  if (voters.verdict === 'ACCEPTED') return true
  const lacking = replicas.filter((name) => !voters.decided(name))
  const reasons = lacking.map((name) => describe(step, name)).join(', ')
  // Members that answer will vote soon, unless they cannot write.
  const able = tallyOf(members, health, ({ disk_error }) => disk_error === undefined)
  const reason = `it takes ${quorum} of ${replicas.join(', ')}, and ${reasons}`
  if (able.verdict === 'ACCEPTED') step.answer(reasons)
  else step.refuse(`${problem}: ${reason}`, fault && { quorum: fault, reason })
  return false
}

/** The `members` that vote in the present ensemble. */
function votersAmong({ health, ensemble }: Step, members: Ensemble): Tally {
  return tallyOf(members, health, (report) => votes(ensemble, report))
}

function votes(ensemble: Ensemble, report: Report | undefined): boolean {
  return report !== undefined && isVoter(report) && isSame(ensemble, report.ensemble)
}

function describe({ health }: Step, node: string): string {
  const { status, disk_error } = health.get(node) ?? {}
  if (status === undefined) return `${node} does not answer`
  if (disk_error !== undefined) return `${node} cannot use its disk (${disk_error.message})`
  return status === 'VOTING' ? `${node} knows other members` : `${node} is ${status}`
}
