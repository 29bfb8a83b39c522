/** Registers new agents, and removes agents that leave for good. */
import { Ping, type RegisterAgent, ShutdownAgent } from '../../../protocol/agent/index.ts'
import { failure } from '../../../protocol/errors.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { type Context, deepFreeze, nameOf, type Pid } from '../../../src/runtime/index.ts'
import { releaseProblem } from '../../../src/version.ts'
import { type AgentRegistration, addAgents, newAgentId, removeAgent } from '../books/agents.ts'
import { announce } from '../books/events.ts'
import { internReport, type Report } from '../books/interning.ts'
import { beginTransition, endTransition, store, storeTransition } from '../books/registry.ts'
import { adoptReport } from '../books/reports.ts'
import { type Admission, type Agent, downProblem, type MasterState } from '../books/state.ts'
import { nextBatch } from './admission.ts'
import { startPings } from './health.ts'

/** The fields that the answers to REGISTER_AGENT and REREGISTER_AGENT have in common. */
export function registered(state: MasterState, id: string) {
  const { agent_ping_timeout_ms, max_agent_ping_timeouts } = state.options
  return {
    agent_id: { value: id },
    epoch: state.epoch,
    total_ping_timeout_ms: agent_ping_timeout_ms * max_agent_ping_timeouts,
    policy: state.policy,
  }
}

/**
 * REGISTER_AGENT: answered once the agent is in the registry. A repeated request gets the same
 * answer.
 */
export function registerAgent(
  state: MasterState,
  said: Payload<typeof RegisterAgent>,
  cx: Context,
): void {
  if (refuseOldRelease(said, cx)) return
  const pid = cx.from
  const report = internReport(state.interned, said)
  const pending = state.admissions.pending.get(pid)
  if (pending !== undefined) {
    // An agent whose link broke in the meantime repeats the request, and its new report replaces
    // the old one.
    pending.report = report
    pending.held.push(cx.hold())
    return
  }
  const known = state.agentsByPid.get(pid)
  if (known?.connected && isAnswerEnough(known, report.resource_version)) {
    if (known.resourceVersion !== report.resource_version) {
      adoptReport(state, known, { ...report, agent_info: known.info }, cx)
    }
    cx.reply(registered(state, known.id))
    return
  }
  const problem = downProblem(state, report.agent_info)
  if (problem !== undefined) {
    refuseAgent(state, problem, cx)
    return
  }
  const silent = state.silent.get(pid)
  if (silent !== undefined && state.registry.unreachable.has(silent)) {
    // This request, or the answer to it, was delayed. Its sender has become unreachable since. It
    // gets its id, and the ping makes it re-register with its tasks.
    cx.reply(registered(state, silent))
    cx.send(pid, Ping, { epoch: state.epoch, connected: false })
    return
  }
  const original = originalOf(state, said, cx)
  if (original !== undefined) {
    // It keeps asking, and is admitted when the other one is gone.
    const reason = `${report.agent_info.hostname} seems to be a copy of ${original.hostname}, whose agent has the same name. Wipe a copy, as with "meseta host leave". If it replaces that host: meseta agent gone ${original.id} --yes`
    cx.refuse(failure('NOT_ACCEPTED', { reason }))
    return
  }
  admit(state, report, cx)
}

/**
 * The agent of another host whose place a new one would take. Hosts notice by themselves that they
 * are copies, but not if their files have no record of their machine.
 */
function originalOf(
  state: MasterState,
  { agent_info: info, former_hostnames = [], total_resources = [] }: Payload<typeof RegisterAgent>,
  cx: Context,
): { readonly id: string; readonly hostname: string } | undefined {
  const isOther = (hostname: string) => ![info.hostname, ...former_hostnames].includes(hostname)
  const name = nameOf(cx.from)
  const namesake = state.agentsByName.get(name)
  if (namesake !== undefined) {
    const { hostname, ip } = namesake.info
    return isOther(hostname) && ip !== info.ip ? { id: namesake.id, hostname } : undefined
  }
  // An empty host may succeed an unreachable one. One with volumes would bring old data back.
  if (!total_resources.some(({ disk }) => disk?.persistence !== undefined)) return undefined
  for (const [pid, id] of state.silent) {
    const { hostname = '' } = state.registry.unreachable.get(id) ?? {}
    if (nameOf(pid as Pid) === name && hostname !== '' && isOther(hostname)) return { id, hostname }
  }
  return undefined
}

function admit(state: MasterState, report: Report, cx: Context): void {
  const pid = cx.from
  // An earlier run of the same actor. It would have re-registered under its id if it could.
  const namesake = state.agentsByName.get(nameOf(pid))
  const former = namesake && !state.transitions.has(namesake.id) ? namesake : undefined
  if (former !== undefined) beginTransition(state, former.id, 'removing')
  // Frozen, so that the registrar can share it.
  const info = deepFreeze({ ...report.agent_info, id: { value: newAgentId(state) } })
  const admission = { pid, report, info, former, held: [cx.hold()] }
  state.admissions.pending.set(pid, admission)
  state.admissions.waiting.push(admission)
  writeAdmissions(state, cx)
}

/** Writes waiting admissions, up to the limit of concurrent writes. */
function writeAdmissions(state: MasterState, cx: Context): void {
  const { admissions } = state
  for (;;) {
    const batch = nextBatch(admissions)
    if (batch.length === 0) return
    admissions.writes++
    store(state, operationsFor(batch), cx, (decisions) => {
      admissions.writes--
      const admitted = decisions.slice(-batch.length).map(({ outcome }) => outcome === 'changed')
      addAgents(state, arrivals(state, batch, admitted, cx), cx)
      writeAdmissions(state, cx)
    })
  }
}

/** The admissions come last, in their order. */
function operationsFor(batch: readonly Admission[]): RegistryOperation[] {
  const removals = batch.flatMap(({ former }): RegistryOperation[] =>
    former === undefined ? [] : [{ type: 'REMOVE_AGENT', agent_id: { value: former.id } }],
  )
  return [
    ...removals,
    ...batch.map(({ info }) => ({ type: 'ADMIT_AGENT' as const, agent_info: info })),
  ]
}

/** The registry has written a batch. Answers its agents and adds them to the books. */
function* arrivals(
  state: MasterState,
  batch: readonly Admission[],
  admitted: readonly boolean[],
  cx: Context,
): Generator<AgentRegistration, void> {
  for (const [index, { pid, report, info, former, held }] of batch.entries()) {
    state.admissions.pending.delete(pid)
    if (former !== undefined) {
      endTransition(state, former.id)
      leave(state, former, 'a new agent registered at its address', cx, true)
    }
    if (!admitted[index]) continue
    const { value: id } = info.id!
    for (const each of held) cx.answer(each, registered(state, id))
    const whole = { ...report, agent_info: info }
    yield { report: whole, pid, tasks: [], executors: [], operations: [], returns: false }
    const agent = state.agents.get(id)!
    startPings(state, agent, cx)
    cx.log('info', 'agent registered', { agent: id, hostname: info.hostname })
    leaveIfDown(state, agent, cx)
  }
}

/**
 * Whether an agent that registers twice can keep its entry. If its link broke, it never received
 * its id. Tasks and operations that were sent to that id are lost, and so is the entry.
 */
function isAnswerEnough(known: Agent, resourceVersion: string | undefined): boolean {
  return known.resourceVersion === resourceVersion || known.tasks.size + known.operations.size === 0
}

/** Whether the agent is too old. It is not shut down, so its tasks outlive its upgrade. */
export function refuseOldRelease(
  { agent_info, version }: Pick<Payload<typeof RegisterAgent>, 'agent_info' | 'version'>,
  cx: Context,
): boolean {
  const reason = releaseProblem(`the agent on ${agent_info.hostname}`, version)
  if (reason === undefined) return false
  cx.log('warn', reason)
  cx.refuse(failure('NOT_ACCEPTED', { reason }))
  return true
}

/** Refuses an agent and shuts it down, because a retry would not help. */
export function refuseAgent(state: MasterState, message: string, cx: Context): void {
  cx.refuse(failure('NOT_ACCEPTED', { reason: message }))
  cx.send(cx.from, ShutdownAgent, { epoch: state.epoch, message })
}

/**
 * Shuts down an agent whose machine is down for maintenance. It is removed with its tasks, even if
 * it was registering when the maintenance started.
 */
export function leaveIfDown(state: MasterState, agent: Agent, cx: Context): void {
  if (downProblem(state, agent.info) === undefined) return
  const message = 'its machine is in maintenance'
  if (agent.connected) cx.send(agent.pid, ShutdownAgent, { epoch: state.epoch, message })
  if (state.transitions.has(agent.id)) return
  const operation = { type: 'REMOVE_AGENT', agent_id: { value: agent.id } } as const
  storeTransition(state, agent.id, 'removing', operation, cx, () =>
    leave(state, agent, message, cx),
  )
}

function leave(state: MasterState, agent: Agent, why: string, cx: Context, replaced = false): void {
  const message = `the agent ${agent.info.hostname} is gone: ${why}`
  removeAgent(state, agent, { reason: 'REASON_AGENT_REMOVED', message, replaced }, cx)
  const agent_id = { value: agent.id }
  announce(state, 'agent', agent.id, { type: 'AGENT_REMOVED', agent_removed: { agent_id } }, cx)
  cx.log('info', 'agent removed', { agent: agent.id, why })
}
