/**
 * Kills tasks. The master repeats a kill whenever the agent of the task returns, until the task has
 * ended.
 */
import { KillTask, ShutdownExecutor, ShutdownFramework } from '../../../protocol/agent/index.ts'
import { defaultKillGraceMs } from '../../../protocol/master/preemption.ts'
import type { OverdueVictim } from '../../../protocol/operator/index.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import {
  type ExecutorInfo,
  type FrameworkInfo,
  isTerminal,
  type KillPolicy,
} from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { isRoleOfTeam, rolesOfFramework } from '../../../src/security/acl/index.ts'
import { reportDrop } from '../books/dropped-calls.ts'
import type { Agent, Framework, MasterState, Task } from '../books/state.ts'
import { referenceTo } from '../books/statuses.ts'
import { dropped } from '../faults/fields.ts'
import { reconcileTask } from './reconcile.ts'
import { type Unit, unitsOn } from './units.ts'

/** What an agent gets to report the end of a victim, before that counts as overdue. */
const REPORT_MS = 10_000
const OVERDUE_LISTED_MAX = 100

/** KILL of a scheduler. For an inactive task, the answer is the same as to RECONCILE. */
export function kill(
  state: MasterState,
  framework: Framework,
  { kill: { task_id, agent_id, kill_policy } }: CallOf<'KILL'>,
  cx: Context,
): undefined {
  const active = framework.tasks.get(task_id.value)
  const task = active ?? framework.unreachable.get(task_id.value)
  if (task !== undefined && (agent_id === undefined || agent_id.value === task.agent_id.value)) {
    killTask(state, task, kill_policy, cx)
  } else if (task !== undefined) {
    const problem = 'must be the agent of the task, or absent'
    reportDrop(state, framework, dropped('KILL', 'kill.agent_id', problem), cx)
  }
  if (active === undefined) reconcileTask(state, framework, task_id.value, agent_id, cx)
}

/** Kills a task now if its agent is connected, otherwise when the agent returns. */
export function killTask(
  state: MasterState,
  task: Task,
  policy: KillPolicy | undefined,
  cx: Context,
): void {
  const { kill_policy: _, ...order } = state.kills.get(task) ?? {}
  state.kills.set(task, policy === undefined ? order : { ...order, kill_policy: policy })
  const agent = state.agents.get(task.agent_id.value)
  if (agent?.connected) sendKill(state, agent, task, cx)
}

/** The longest time that a victim has to end, ms. */
export function killGraceMs({ options }: MasterState): number {
  return options.preemption_kill_grace_ms ?? defaultKillGraceMs
}

/** Ends a command task, or an executor with its tasks, for a waiting role. */
export function evict(
  state: MasterState,
  agent: Agent,
  { frameworkId, executor, tasks }: Unit,
  role: string,
  cx: Context,
): void {
  const { kills, victims } = state
  const dueMs = cx.monotonic() + killGraceMs(state)
  for (const each of executor === undefined ? tasks : [executor, ...tasks])
    if (!victims.has(each)) victims.set(each, { role, dueMs })
  for (const task of tasks) {
    // A kill that is under way keeps its reason.
    if (!kills.has(task)) kills.set(task, { preempted_for: role })
    if (agent.connected) sendKill(state, agent, task, cx)
  }
  if (executor !== undefined) sendShutdown(state, agent, frameworkId, executor, cx)
}

/** Repeats kills that a returning agent may have missed. */
export function repeatKills(state: MasterState, agent: Agent, cx: Context): void {
  for (const task of agent.tasks) {
    if (!isTerminal(task.state) && state.kills.has(task)) sendKill(state, agent, task, cx)
  }
  for (const [frameworkId, executors] of agent.executors) {
    for (const executor of executors.values()) {
      if (state.victims.has(executor)) sendShutdown(state, agent, frameworkId, executor, cx)
    }
  }
}

/** If the previous entry of a returning task was to be killed, so is the new one. */
export function inheritKill(state: MasterState, task: Task, former: Task | undefined): void {
  const order = former && state.kills.get(former)
  if (order !== undefined) state.kills.set(task, order)
  const eviction = former && state.victims.get(former)
  if (eviction !== undefined) state.victims.set(task, eviction)
}

/**
 * Ends the tasks of a removed framework on an agent. Their resources count as free already, so the
 * tasks of a team must not stay for as long as they like.
 */
export function shutDownFramework(
  state: MasterState,
  { pid }: Agent,
  info: FrameworkInfo,
  cx: Context,
): void {
  const isOfTeam = rolesOfFramework(info).some((role) => isRoleOfTeam(state.access.acls, role))
  const limit = isOfTeam && { max_grace_ms: killGraceMs(state) }
  cx.send(pid, ShutdownFramework, { epoch: state.epoch, framework_id: info.id!, ...limit })
}

/** The victims that should have ended. */
export function overdueVictims(state: MasterState, cx: Context): OverdueVictim[] {
  const overdue: OverdueVictim[] = []
  for (const agent of state.agents.values()) {
    if (!state.agentsWithVictims.has(agent)) continue
    const victims = unitsOn(agent).flatMap((unit) => {
      const eviction = state.victims.get(unit.executor ?? unit.tasks[0]!)
      return eviction === undefined ? [] : { ...unit, ...eviction }
    })
    if (victims.length === 0) state.agentsWithVictims.delete(agent)
    for (const { frameworkId, executor, tasks, role, dueMs } of victims) {
      const overdue_ms = Math.round(cx.monotonic() - dueMs)
      if (overdue_ms < REPORT_MS) continue
      const id = (tasks[0]?.task_id ?? executor!.executor_id).value
      const kind = tasks.length > 0 ? 'task' : 'executor'
      const { hostname } = agent.info
      overdue.push({ kind, id, framework_id: frameworkId, hostname, for_role: role, overdue_ms })
    }
  }
  return overdue.sort((a, b) => b.overdue_ms - a.overdue_ms).slice(0, OVERDUE_LISTED_MAX)
}

function sendKill(state: MasterState, agent: Agent, task: Task, cx: Context): void {
  const order = { ...state.kills.get(task), ...timeLeft(state, agent, task, cx) }
  cx.send(agent.pid, KillTask, { epoch: state.epoch, ...referenceTo(state, task), ...order })
}

function sendShutdown(
  state: MasterState,
  agent: Agent,
  frameworkId: string,
  executor: ExecutorInfo,
  cx: Context,
): void {
  const { tasks = [] } = unitsOn(agent).find((unit) => unit.executor === executor) ?? {}
  // The default executor ends with its last task, and a shutdown would end them out of order.
  if (executor.type === 'DEFAULT' && tasks.some((task) => state.victims.has(task))) return
  const ids = { framework_id: { value: frameworkId }, executor_id: executor.executor_id }
  const limit = timeLeft(state, agent, executor, cx)
  cx.send(agent.pid, ShutdownExecutor, { epoch: state.epoch, ...ids, ...limit })
}

/** The agent keeps the time, so that it holds when this master fails. */
function timeLeft(state: MasterState, agent: Agent, victim: Task | ExecutorInfo, cx: Context) {
  const eviction = state.victims.get(victim)
  if (eviction === undefined) return undefined
  state.agentsWithVictims.add(agent)
  return { max_grace_ms: Math.max(0, eviction.dueMs - cx.monotonic()) }
}
