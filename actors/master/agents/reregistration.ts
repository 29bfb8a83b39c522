/**
 * Handles returning agents: after a broken link, a restart or a failover, or after they were
 * unreachable.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  type OperationReference,
  type ReregisterAgent,
  type TaskReference,
  UpdateFrameworkInfo,
} from '../../../protocol/agent/index.ts'
import { failure } from '../../../protocol/errors.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import {
  type AgentInfo,
  frameworkIdProblem,
  isTerminal,
  type Task,
} from '../../../protocol/v1/index.ts'
import type { Context, Pid, ReplyTo } from '../../../src/runtime/index.ts'
import {
  addAgents,
  connectAgent,
  disconnectAgent,
  readdToAllocator,
  reregisterTimer,
} from '../books/agents.ts'
import { announce, sendStatus } from '../books/events.ts'
import { addExecutor, endExecutor, hasExecutor } from '../books/executors.ts'
import { recoverFramework } from '../books/frameworks.ts'
import { internReport } from '../books/interning.ts'
import { addOperation } from '../books/operations.ts'
import { storeTransition } from '../books/registry.ts'
import { adoptReport } from '../books/reports.ts'
import { type Agent, downProblem, isActive, isAwaited, type MasterState } from '../books/state.ts'
import { lastReportedState, masterStatus, referenceTo } from '../books/statuses.ts'
import { addTask, takeFormerTask } from '../books/tasks.ts'
import { awaitFailover, failoverMsOf } from '../frameworks/end.ts'
import { sendDrain } from '../operator/drain.ts'
import { inheritKill, repeatKills, shutDownFramework } from '../tasks/kill.ts'
import { missingOperations } from '../tasks/operations.ts'
import { isEndOfFormer, repeatAcknowledgement } from '../tasks/statuses.ts'
import { refuseOldCopy } from './disk-ages.ts'
import { startPings } from './health.ts'
import { leaveIfDown, refuseAgent, refuseOldRelease, registered } from './registration.ts'

type Return = Payload<typeof ReregisterAgent>

/**
 * REREGISTER_AGENT. Ignored while another change of the agent is being written, because agents
 * repeat it.
 */
export function reregisterAgent(state: MasterState, said: Return, cx: Context): void {
  if (refuseOldRelease(said, cx)) return
  const report = internReport(state.interned, said)
  const id = report.agent_info.id?.value
  if (id === undefined) {
    cx.refuse(failure('NOT_ACCEPTED', { reason: 'agent_info.id is missing' }))
    return
  }
  // Checked before the agent can be told to shut down. Otherwise it would restart as a new agent
  // with the data of the old copy.
  if (refuseOldCopy(state, id, report.disk_age, cx)) return
  const known = state.agents.get(id)
  const problem = reregistrationProblem(state, known, report.agent_info, id)
  if (problem !== undefined) {
    refuseAgent(state, problem, cx)
    return
  }
  if (state.transitions.has(id)) return
  const pid = cx.from
  const held = cx.hold()
  const recovered = isAwaited(state, id)
  const former = known?.info ?? state.registry.admitted.get(id)
  const operation = operationFor(former, report.agent_info)
  // Shares the document with the registrar if it has not changed.
  const same = operation === undefined && former !== undefined
  const back = same ? { ...report, agent_info: former } : report
  const then = () => {
    if (known !== undefined) readmit(state, known, back, pid, held, cx)
    else admit(state, back, pid, recovered, held, cx)
  }
  if (operation === undefined) {
    then()
    return
  }
  storeTransition(state, id, 'reregistering', operation, cx, (decision) => {
    if (decision.outcome === 'refused') return
    then()
    const agent = state.agents.get(id)
    if (agent !== undefined) leaveIfDown(state, agent, cx)
  })
}

function reregistrationProblem(
  state: MasterState,
  known: Agent | undefined,
  info: AgentInfo,
  id: string,
): string | undefined {
  if (state.registry.gone.has(id)) return 'the agent was marked as gone'
  if (known !== undefined && known.info.hostname !== info.hostname)
    return 'its hostname has changed'
  return downProblem(state, info)
}

function operationFor(
  former: AgentInfo | undefined,
  agent_info: AgentInfo,
): RegistryOperation | undefined {
  if (former === undefined) return { type: 'MARK_REACHABLE', agent_info }
  return isDeepStrictEqual(former, agent_info) ? undefined : { type: 'UPDATE_AGENT', agent_info }
}

/** Adds an agent that is not in the books, with its tasks and executors. */
function admit(
  state: MasterState,
  back: Return,
  pid: Pid,
  recovered: boolean,
  held: ReplyTo | undefined,
  cx: Context,
): void {
  const id = back.agent_info.id!.value
  cx.answer(held, { ...registered(state, id), reconcile: [], is_added: true })
  learnFrameworks(state, back, cx)
  const tasks = back.tasks.filter((task) => isUnreported(state, task, id))
  // After a failover, the agents' unacknowledged updates report the states of their tasks.
  if (!recovered) for (const task of tasks) resurrect(state, task, cx)
  const executors = back.executors.filter((each) => state.frameworks.has(each.framework_id.value))
  const { operations = [] } = back
  addAgents(state, [{ report: back, pid, tasks, executors, operations, returns: true }], cx)
  const agent = state.agents.get(id)!
  startPings(state, agent, cx)
  greet(state, agent, back, cx)
  cx.log('info', 'agent re-registered', { agent: id, tasks: tasks.length, recovered })
}

/**
 * Adds frameworks that only this agent knows. They wait for their schedulers, which have at least as
 * long to return as agents do after a failover.
 */
function learnFrameworks(state: MasterState, { frameworks }: Return, cx: Context): void {
  for (const info of frameworks) {
    const id = info.id?.value
    if (id === undefined || frameworkIdProblem(id) !== undefined) continue
    if (state.frameworks.has(id) || state.completedFrameworks.has(id)) continue
    const framework = recoverFramework(state, info, cx)
    const leftMs = Math.max(failoverMsOf(framework), state.options.agent_reregister_timeout_ms)
    awaitFailover(state, framework, leftMs, cx)
  }
}

/**
 * Whether a reported task is missing in the books, while its framework exists and its id is not in
 * use.
 */
function isUnreported(state: MasterState, task: Task, agentId: string): boolean {
  const framework = state.frameworks.get(task.framework_id.value)
  if (framework === undefined || task.agent_id.value !== agentId) return false
  return !framework.tasks.has(task.task_id.value)
}

/** Makes an unreachable or unknown task active again. */
function resurrect(state: MasterState, task: Task, cx: Context): void {
  const framework = state.frameworks.get(task.framework_id.value)!
  const id = task.task_id.value
  inheritKill(state, task, takeFormerTask(framework, id))
  const told = lastReportedState(task)
  // The agent will report the end itself, after the preceding statuses.
  if (told === undefined) return
  const status = {
    ...masterStatus(id, told, cx),
    reason: 'REASON_AGENT_REREGISTERED',
    message: 'the agent is back',
    agent_id: task.agent_id,
    ...(task.executor_id !== undefined && { executor_id: task.executor_id }),
  } as const
  sendStatus(state, framework, status, cx)
}

/**
 * Tells a returning agent which tasks to kill, whether to drain, and which frameworks were removed
 * or are connected.
 */
function greet(state: MasterState, agent: Agent, back: Return, cx: Context): void {
  const { pid } = agent
  repeatKills(state, agent, cx)
  sendDrain(state, agent, cx)
  const ids = new Set(back.frameworks.map(({ id }) => id?.value ?? ''))
  for (const { framework_id } of [...back.tasks, ...back.executors]) ids.add(framework_id.value)
  for (const value of ids) {
    const framework = state.frameworks.get(value)
    const { epoch } = state
    const removed = state.completedFrameworks.get(value)
    if (removed !== undefined) shutDownFramework(state, agent, removed.info, cx)
    else if (framework !== undefined && isActive(framework)) {
      cx.send(pid, UpdateFrameworkInfo, { epoch, framework_info: framework.info })
    }
  }
}

/** Handles the return of an agent that is still in the books, and compares both views. */
function readmit(
  state: MasterState,
  agent: Agent,
  back: Return,
  pid: Pid,
  held: ReplyTo | undefined,
  cx: Context,
): void {
  // It restarted before the master noticed its broken link.
  if (agent.pid !== pid) {
    if (agent.connected) cx.unlink(agent.pid)
    disconnectAgent(state, agent, cx)
  }
  const { operations = [], resource_version } = back
  const reconcile = missingAt(state, agent, back)
  // Before the answer, so that the agent does not mistake a former task for the missing one.
  for (const { framework_id, task_id } of reconcile) {
    const framework = state.frameworks.get(framework_id.value)
    if (framework) repeatAcknowledgement(state, framework, { id: agent.id, pid }, task_id.value, cx)
  }
  const reconcile_operations: OperationReference[] = []
  // A repeated request does not contain operations that were sent after the first one.
  if (
    !agent.connected ||
    resource_version === undefined ||
    agent.resourceVersion !== resource_version
  ) {
    adoptReport(state, agent, back, cx)
    for (const operation of operations) addOperation(state, agent, operation)
    reconcile_operations.push(...missingOperations(state, agent, operations))
  }
  cx.answer(held, { ...registered(state, agent.id), reconcile, reconcile_operations })
  learnFrameworks(state, back, cx)
  forgetExecutors(state, agent, back, cx)
  learnWork(state, agent, back, cx)
  if (!agent.connected) {
    cx.cancel(reregisterTimer(agent))
    connectAgent(state, agent, pid, cx)
    const body = { agent_info: agent.info }
    announce(state, 'agent', agent.id, { type: 'AGENT_REREGISTERED', agent_reregistered: body }, cx)
  }
  greet(state, agent, back, cx)
  cx.log('info', 'agent re-registered', { agent: agent.id })
}

/** Tasks that the agent did not list. It must report their states. */
function missingAt(state: MasterState, agent: Agent, back: Return): TaskReference[] {
  const key = ({ framework_id, task_id }: TaskReference) =>
    JSON.stringify([framework_id.value, task_id.value])
  const isFormer = ({ framework_id, statuses }: Task) => {
    const framework = state.frameworks.get(framework_id.value)
    const last = statuses?.at(-1)
    return framework !== undefined && last !== undefined && isEndOfFormer(framework, agent, last)
  }
  const listed = new Set(back.tasks.filter((task) => !isFormer(task)).map(key))
  return [...agent.tasks]
    .filter((task) => !listed.has(key(task)))
    .map((task) => referenceTo(state, task))
}

function forgetExecutors(state: MasterState, agent: Agent, back: Return, cx: Context): void {
  const alive = new Set(
    back.executors.map(({ framework_id, executor_info }) =>
      JSON.stringify([framework_id.value, executor_info.executor_id.value]),
    ),
  )
  for (const [frameworkId, executors] of [...agent.executors]) {
    for (const executorId of [...executors.keys()]) {
      if (alive.has(JSON.stringify([frameworkId, executorId]))) continue
      endExecutor(state, agent, frameworkId, executorId, cx)
    }
  }
}

/**
 * Adds tasks and executors of the agent that are missing in the books, such as tasks that were
 * declared lost too early.
 */
function learnWork(state: MasterState, agent: Agent, back: Return, cx: Context): void {
  let learnt = false
  for (const task of back.tasks) {
    if (isTerminal(task.state) || !isUnreported(state, task, agent.id)) continue
    resurrect(state, task, cx)
    addTask(state, state.frameworks.get(task.framework_id.value)!, agent, task, cx)
    learnt = true
  }
  for (const { framework_id, executor_info } of back.executors) {
    if (!state.frameworks.has(framework_id.value)) continue
    if (hasExecutor(agent, framework_id.value, executor_info.executor_id.value)) continue
    addExecutor(agent, framework_id.value, executor_info)
    learnt = true
  }
  if (learnt) readdToAllocator(state, agent, cx)
}
