/**
 * Surveys determine the total, used and offered resources of the whole cluster. A survey processes
 * one agent after the other, in slices, and records the state of each at that moment.
 *
 * Calls that arrive during a survey share the next one. So an answer is never older than its
 * request, and only one survey runs at a time, regardless of the number of calls.
 */

import { type Failure, fail } from '../../../protocol/errors.ts'
import type { Result } from '../../../protocol/result.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { count, holdsResources } from '../books/shares.ts'
import { type Agent, isInService, type MasterState } from '../books/state.ts'
import type { FrameworkUsage, SurveyHandler, Usage } from '../books/surveys.ts'

/** Maximum number of calls waiting for the next survey. */
const WAITING_MAX = 1000

/** Runs a survey for `ask`, possibly within this turn. */
export function survey(state: MasterState, ask: SurveyHandler, cx: Context): void {
  const { surveys } = state
  surveys.waiting.push(ask)
  if (!surveys.underWay) begin(state, cx)
}

/** Why a call that needs a survey is refused: too many are waiting. */
export function surveyProblem({ surveys }: MasterState): Result<never, Failure> | undefined {
  if (surveys.waiting.length < WAITING_MAX) return undefined
  return fail('RATE_LIMITED', { sender: 'operators', limit: WAITING_MAX })
}

function begin(state: MasterState, cx: Context): void {
  const { surveys } = state
  const askers = surveys.waiting.splice(0)
  surveys.underWay = askers.length > 0
  if (surveys.underWay) inSlices(serve(state, askers), cx, () => begin(state, cx))
}

function* serve(state: MasterState, askers: readonly SurveyHandler[]): Generator<void, void> {
  const usage = yield* measureUsage(state)
  for (const ask of askers) {
    yield
    const steps = ask(usage)
    while (!steps.next().done) yield
  }
}

/** One step per agent. */
export function* measureUsage(state: MasterState): Generator<void, Usage> {
  const usage: Usage = {
    totals: new Map(),
    frameworks: new Map(),
    tasks: new Map(),
    agents: 0,
    connectedAgents: 0,
    activeAgents: 0,
  }
  for (const agent of state.agents.values()) {
    if (isInService(state, agent)) usage.activeAgents++
    lookAt(agent, usage)
    yield
  }
  return usage
}

function lookAt(agent: Agent, usage: Usage): void {
  usage.agents++
  if (agent.connected) usage.connectedAgents++
  count(usage.totals, agent.total)
  for (const task of agent.tasks) {
    const { state, framework_id, resources } = task
    usage.tasks.set(state, (usage.tasks.get(state) ?? 0) + 1)
    if (holdsResources(task)) count(ofFramework(usage, framework_id.value).used, resources)
  }
  for (const [frameworkId, executors] of agent.executors) {
    const { used } = ofFramework(usage, frameworkId)
    for (const { resources } of executors.values()) count(used, resources)
  }
  for (const { framework, share } of agent.offers) {
    const { offered } = ofFramework(usage, framework.id)
    let tally = offered.get(share.role)
    if (tally === undefined) {
      tally = new Map()
      offered.set(share.role, tally)
    }
    count(tally, share.resources)
  }
}

function ofFramework({ frameworks }: Usage, id: string): FrameworkUsage {
  let found = frameworks.get(id)
  if (found === undefined) {
    found = { used: new Map(), offered: new Map() }
    frameworks.set(id, found)
  }
  return found
}
