/** Ends tasks, executors, frameworks and the agent itself on the master's orders. */

import { EndTask } from '../../../protocol/agent/container.ts'
import type { KillTask } from '../../../protocol/agent/index.ts'
import { CleanUpStreams, ResumeUpdates } from '../../../protocol/agent/updates.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { KillPolicy } from '../../../protocol/v1/command.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { terminateFramework } from '../books.ts'
import { deleteTask, putFramework, putFrameworkEnded, putLeaving } from '../disk/checkpoints.ts'
import { commit } from '../disk/store.ts'
import type { AgentHandlers } from '../machine.ts'
import { isLive, isUndelivered } from '../phases.ts'
import { resendOperations } from '../resources/operations.ts'
import type { AgentState, AgentTask, Executor, Framework } from '../state.ts'
import { end, event } from './orders.ts'
import { unknownTask } from './outcomes.ts'
import { inOrder } from './reused-ids.ts'
import { endTask, storeStatus } from './statuses.ts'

/** Time after which a custom executor is told again to end a task, ms. */
const killAgainMs = 10_000

export const ending: AgentHandlers = {
  KILL_TASK(state, body, cx) {
    const { framework_id, task_id, kill_policy, preempted_for, max_grace_ms } = body
    inOrder(state, framework_id.value, () => {
      const framework = state.frameworks.get(framework_id.value)
      if (framework?.terminating) return
      const task = framework?.tasks.get(task_id.value)
      if (task === undefined) {
        killUnknown(state, body, cx)
        return
      }
      if (preempted_for !== undefined) task.preemptedFor = preempted_for
      killTask(state, task, kill_policy, cx)
      forceAfter(state, task.executor, max_grace_ms, cx)
    })
  },
  SHUTDOWN_EXECUTOR(state, body, cx) {
    const { framework_id, executor_id, max_grace_ms } = body
    inOrder(state, framework_id.value, () => {
      const executor = state.frameworks.get(framework_id.value)?.executors.get(executor_id.value)
      if (executor !== undefined) shutDownExecutor(state, executor, cx, max_grace_ms)
    })
  },
  SHUTDOWN_FRAMEWORK(state, body, cx) {
    inOrder(state, body.framework_id.value, () => {
      const framework = state.frameworks.get(body.framework_id.value)
      if (framework !== undefined) shutDownFramework(state, framework, cx, body.max_grace_ms)
      else if (state.updates !== undefined) {
        cx.send(state.updates, CleanUpStreams, { framework_id: body.framework_id })
      }
    })
  },
  SHUTDOWN_AGENT(state, body, cx) {
    cx.log('fatal', `the master shut this agent down: ${body.message}`)
    // It may die while its executors end, and must not return under its old id.
    cx.job(
      () => state.store.commit([putLeaving()]),
      (outcome) => {
        // It was stopped in the meantime, and has closed its store.
        if (state.stop === 'CLOSING') return
        if (!outcome.ok) throw outcome.error
        cx.raise({ type: 'TERMINATE' })
      },
    )
  },
}

export const frameworkUpdates: AgentHandlers = {
  UPDATE_FRAMEWORK_INFO(state, { framework_info }, cx) {
    const { id } = framework_info
    if (id === undefined) return
    inOrder(state, id.value, () => {
      const framework = state.frameworks.get(id.value)
      if (framework !== undefined && !framework.terminating) {
        framework.info = framework_info
        commit(state, [putFramework(framework_info)], cx)
      }
      if (state.updates !== undefined) cx.send(state.updates, ResumeUpdates, { framework_id: id })
      resendOperations(state, id.value, cx)
    })
  },
  FRAMEWORK_MESSAGE(state, body, cx) {
    inOrder(state, body.framework_id.value, () => {
      const framework = state.frameworks.get(body.framework_id.value)
      const executor = framework?.executors.get(body.executor_id.value)
      const isHeard = executor?.phase === 'running' && !executor.command
      state.counts[
        isHeard ? 'slave/valid_framework_messages' : 'slave/invalid_framework_messages'
      ]++
      if (!isHeard) return
      event(executor, { type: 'MESSAGE', message: { data: body.data } }, cx)
    })
  },
}

/** Ends a task in any phase; `killPolicy` replaces its own. */
export function killTask(
  state: AgentState,
  task: AgentTask,
  killPolicy: KillPolicy | undefined,
  cx: Context,
): void {
  const { executor, info } = task
  if (!isLive(task) || executor.phase === 'terminating') return
  if (isUndelivered(task)) {
    killBeforeDelivery(state, task, cx)
    return
  }
  if (executor.pid === undefined) return
  const policy = killPolicy === undefined ? {} : { kill_policy: killPolicy }
  if (executor.command) {
    cx.send(executor.pid, EndTask, policy)
    return
  }
  event(executor, { type: 'KILL', kill: { task_id: info.task_id, ...policy } }, cx)
  // A program that lost its broker for a moment did not receive the first one.
  const again = `kill ${executor.container} ${info.task_id.value}`
  cx.after(again, killAgainMs, () => killTask(state, task, killPolicy, cx))
}

/**
 * Kills the executor and all its tasks after this time, unless it has an earlier deadline. A shorter
 * grace period would not do: a group's periods add up, and a custom executor may ignore them.
 */
function forceAfter(state: AgentState, executor: Executor, ms: number | undefined, cx: Context) {
  if (ms === undefined || cx.monotonic() + ms >= (executor.forceMs ?? Infinity)) return
  executor.forceMs = cx.monotonic() + ms
  cx.after(`force ${executor.container}`, ms, () => force(state, executor, cx))
}

/** Kills the executor and all its tasks with SIGKILL. */
export function force(state: AgentState, executor: Executor, cx: Context): void {
  if (!isLive(executor) || state.stop === 'CLOSING') return
  if (!executor.framework.terminating) shutDownExecutor(state, executor, cx, 0)
  else if (executor.pid !== undefined) end(state, executor, cx, 0)
}

/** Entry of TERMINATING. */
export function terminate(state: AgentState, cx: Context): void {
  for (const framework of [...state.frameworks.values()]) shutDownFramework(state, framework, cx)
  state.moved = true
}

/** Each of its tasks ends with a status. Those that it has not received yet end at once. */
export function shutDownExecutor(
  state: AgentState,
  executor: Executor,
  cx: Context,
  maxGraceMs?: number,
): void {
  for (const task of [...executor.tasks.values()]) {
    if (isUndelivered(task)) killBeforeDelivery(state, task, cx)
  }
  end(state, executor, cx, maxGraceMs)
}

export function shutDownFramework(
  state: AgentState,
  framework: Framework,
  cx: Context,
  maxGraceMs?: number,
): void {
  if (framework.terminating) return
  terminateFramework(state, framework)
  // Written first. If it were recovered without its stream, a task would start again or end twice.
  const over = [...framework.tasks.values()].filter((task) => !isLive(task))
  const operations = over.map(({ info }) => deleteTask(framework.id, info.task_id.value))
  commit(state, [putFrameworkEnded(framework.id), ...operations], cx)
  if (state.updates !== undefined) {
    cx.send(state.updates, CleanUpStreams, { framework_id: { value: framework.id } })
  }
  for (const executor of [...framework.executors.values()]) {
    // A task that is being checkpointed ends once that is done (launch.ts).
    const pending = [...executor.tasks.values()].some(({ phase }) => phase === 'pending')
    if (pending && executor.pid === undefined) continue
    end(state, executor, cx, maxGraceMs)
  }
}

/** The whole group ends, if the task has one. So does its executor, if it never had a task. */
function killBeforeDelivery(state: AgentState, { executor, info, group }: AgentTask, cx: Context) {
  const message = 'killed before it reached its executor'
  const reason = 'REASON_TASK_KILLED_DURING_LAUNCH'
  let pending = false
  for (const id of group ?? [info.task_id.value]) {
    const member = executor.tasks.get(id)
    if (member === undefined || !isLive(member)) continue
    pending ||= member.phase === 'pending'
    endTask(state, member, { state: 'TASK_KILLED', reason, message }, cx)
  }
  // A launch that is still being checkpointed handles its executor itself (launch.ts).
  if (pending || executor.used) return
  if (![...executor.tasks.values()].some(isLive)) end(state, executor, cx)
}

/** A task that has ended and was acknowledged need not end again. */
function killUnknown(state: AgentState, body: Payload<typeof KillTask>, cx: Context): void {
  const framework = body.framework_id.value
  const task = body.task_id.value
  const over = state.completedTasks.findLast(
    (completed) => completed.framework === framework && completed.info.task_id.value === task,
  )
  if (over) return
  storeStatus(state, framework, unknownTask(state, body, 'REASON_EXECUTOR_TERMINATED'), cx)
}
