/**
 * Handles an operator's request to add or remove a member. Each request checks the members afresh and takes
 * one step, so a change can be continued at any member, whoever began it.
 */
import { failure } from '../../../protocol/errors.ts'
import { type ChangeMembers, type Ensemble, Invite, Positions } from '../../../protocol/log.ts'
import type { Payload, Reply } from '../../../protocol/message.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { learnedTo } from '../replica/replica.ts'
import { membersOf, type ReplicaState, replicaOf, timing } from '../replica/state.ts'
import { chooseMembers } from './choosing-members.ts'
import { type Change, isSame, successor } from './members.ts'

/** The answers of the replicas that are up, by node. */
type Health = ReadonlyMap<string, Reply<typeof Positions>>

/** One request, and the ways to answer it. */
interface Step extends Payload<typeof ChangeMembers> {
  readonly state: ReplicaState
  readonly ensemble: Ensemble
  readonly health: Health
  readonly answer: (waiting?: string) => void
  readonly refuse: (reason: string) => void
}

export const changeHandlers: Handlers<ReplicaState, readonly [typeof ChangeMembers]> = {
  CHANGE_MEMBERS(state, { change, node }, cx) {
    const held = cx.hold()
    const ensemble = membersOf(state)
    const answer = (waiting?: string) =>
      cx.answer(held, { ensemble: membersOf(state), ...(waiting && { waiting }) })
    const refuse = (reason: string) => {
      const what = change === 'add' ? 'added to' : 'removed from'
      const problem = `${node} cannot be ${what} the log ${state.args.id}: ${reason}`
      cx.deny(held, failure('CONFLICT', { problem }))
    }
    if (!ensemble.replicas.includes(state.args.node)) {
      answer(`${state.args.node} is not a member`)
      return
    }
    examine(state, [...ensemble.replicas, node], cx, (health) => {
      if (ensemble !== membersOf(state)) answer('the members have just changed')
      else proceed({ change, node, state, ensemble, health, answer, refuse }, cx)
    })
  },
}

function examine(
  { args }: ReplicaState,
  nodes: readonly string[],
  cx: Context,
  then: (health: Health) => void,
): void {
  const health = new Map<string, Reply<typeof Positions>>()
  const outstanding = new Set(nodes)
  for (const node of [...outstanding]) {
    cx.ask(replicaOf(args, node), Positions, {}, { timeoutMs: timing.requestMs }, (outcome) => {
      if (outcome.ok) health.set(node, outcome.value)
      outstanding.delete(node)
      if (outstanding.size === 0) then(health)
    })
  }
}

function proceed(step: Step, cx: Context): void {
  const { change, node, ensemble, health, refuse } = step
  const { replicas } = ensemble
  const isOld = (name: string) => health.has(name) && health.get(name)?.ensemble === undefined
  const old = [...new Set([...replicas, node])].filter(isOld)
  if (replicas.includes(node) === (change === 'add')) finish(step, cx)
  else if (old.length > 0) {
    refuse(`the release on ${old.join(', ')} cannot change members; upgrade it first`)
  } else if (change === 'remove') {
    if (replicas.length === 1) refuse('it is the last member')
    else choose(step, { change, node }, cx)
  } else if (hasQuorum(step, ensemble, 'the log has no quorum')) {
    invite(step, cx, (generation) => choose(step, { change, node, generation }, cx))
  }
}

/** The change is made. It is complete once the members know it, so that the operator may stop a removed one. */
function finish(step: Step, cx: Context): void {
  const { change, node, ensemble, health, answer } = step
  const voters = ensemble.replicas.filter((name) => votes(step, name))
  if (change === 'add' && !votes(step, node)) {
    // A member that has lost its disk may not know the others.
    if (health.has(node)) invite(step, cx, () => answer(describe(step, node)))
    else answer(describe(step, node))
  } else if (voters.length >= ensemble.quorum) answer()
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
  if (!hasQuorum(step, ensemble, 'the log has no quorum')) return
  if (!hasQuorum(step, wanted, 'the log would lose its quorum')) return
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
function hasQuorum(step: Step, { replicas, quorum }: Ensemble, problem: string): boolean {
  const { ensemble, health } = step
  // The new replica is asked separately whether it has caught up.
  const isNew = (node: string) => node === step.node && !ensemble.replicas.includes(node)
  const lacking = replicas.filter((node) => !votes(step, node) && !isNew(node))
  if (replicas.length - lacking.length >= quorum) return true
  const reasons = lacking.map((node) => describe(step, node)).join(', ')
  // Members that answer will vote soon.
  if (replicas.filter((node) => health.has(node)).length >= quorum) step.answer(reasons)
  else step.refuse(`${problem}: it takes ${quorum} of ${replicas.join(', ')}, and ${reasons}`)
  return false
}

function votes({ health, ensemble }: Step, node: string): boolean {
  const answer = health.get(node)
  return answer?.status === 'VOTING' && isSame(ensemble, answer.ensemble)
}

function describe({ health }: Step, node: string): string {
  const status = health.get(node)?.status
  if (status === undefined) return `${node} does not answer`
  return status === 'VOTING' ? `${node} knows other members` : `${node} is ${status}`
}
