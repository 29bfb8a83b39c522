/**
 * Kills tasks. The master repeats a kill whenever the agent of the task returns, until the task has
 * ended.
 */
import { KillTask, ShutdownExecutor } from '../../../protocol/agent.ts'
import type { CallOf } from '../../../protocol/scheduler.ts'
import { type ExecutorInfo, isTerminal, type KillPolicy } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Agent, Framework, MasterState, Task } from '../books/state.ts'
import { referenceTo } from '../books/statuses.ts'
import { reconcileTask } from './reconcile.ts'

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

/** Kills a task for a waiting role, unless it is being killed already. */
export function preemptTask(state: MasterState, task: Task, role: string, cx: Context): void {
  if (state.kills.has(task)) return
  state.kills.set(task, { preempted_for: role })
  killTask(state, task, undefined, cx)
}

/** Shuts an executor down for a waiting role. */
export function preemptExecutor(
  state: MasterState,
  agent: Agent,
  frameworkId: string,
  executor: ExecutorInfo,
  cx: Context,
): void {
  state.preemptedExecutors.add(executor)
  const ids = { framework_id: { value: frameworkId }, executor_id: executor.executor_id }
  cx.send(agent.pid, ShutdownExecutor, { epoch: state.epoch, ...ids })
}

/** Repeats kills that a returning agent may have missed. */
export function repeatKills(state: MasterState, agent: Agent, cx: Context): void {
  for (const task of agent.tasks) {
    if (!isTerminal(task.state) && state.kills.has(task)) sendKill(state, agent, task, cx)
  }
  for (const [frameworkId, executors] of agent.executors) {
    for (const executor of executors.values()) {
      if (state.preemptedExecutors.has(executor))
        preemptExecutor(state, agent, frameworkId, executor, cx)
    }
  }
}

/** If the previous entry of a returning task was to be killed, so is the new one. */
export function inheritKill({ kills }: MasterState, task: Task, former: Task | undefined): void {
  const order = former && kills.get(former)
  if (order !== undefined) kills.set(task, order)
}

function sendKill(state: MasterState, agent: Agent, task: Task, cx: Context): void {
  const order = state.kills.get(task)
  cx.send(agent.pid, KillTask, { epoch: state.epoch, ...referenceTo(state, task), ...order })
}
