/** Starts executors, and handles their messages and their ends. */

import type { ExecutorEnded, ExecutorSubscribed } from '../../../protocol/agent/container.ts'
import { ExecutorMessage, ExitedExecutor } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { ExecutorId } from '../../../protocol/v1/ids.ts'
import { enteredAt, isTerminal } from '../../../protocol/v1/status.ts'
import { withoutCredentials } from '../../../src/adapters/nats/address.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import {
  commandExecutor,
  customExecutor,
  destroy,
  type ExecutorContext,
  groupExecutor,
} from '../../executor/index.ts'
import { moveExecutor, moveTask } from '../books.ts'
import { putExecutor } from '../disk/checkpoints.ts'
import { markIfJob } from '../disk/jobs.ts'
import { runOf } from '../disk/paths.ts'
import { commit } from '../disk/store.ts'
import type { AgentHandlers } from '../machine.ts'
import { meterExecutor, meterExecutorEnd, meterStatus, meterTask } from '../meter/index.ts'
import { endNested, onLaunchedEnded, onLaunchedStatus } from '../operator/launched/lifecycle.ts'
import { isEnding, isLive } from '../phases.ts'
import { type AgentState, type AgentTask, agentId, type Executor } from '../state.ts'
import { dropLost } from './lost-tasks.ts'
import { end, event } from './orders.ts'
import { endedWith } from './outcomes.ts'
import { endTask, onStatusReported } from './statuses.ts'

export const executors: AgentHandlers = {
  REPORT_STATUS(state, body, cx) {
    const executor = find(state, body)
    if (executor === undefined) {
      onLaunchedStatus(state, body, cx)
      return
    }
    meterStatus(state, executor, body.status, cx)
    onStatusReported(state, executor, body.status, cx)
    const { container_id } = body.status.container_status ?? {}
    if (container_id && isTerminal(body.status.state)) endNested(state, container_id, cx)
  },
  REPORT_DATA(state, body, cx) {
    const executor = find(state, body)
    if (executor === undefined || executor.framework.terminating) return
    if (state.phase === 'RUNNING') cx.send(state.leader?.pid as Pid, ExecutorMessage, body)
  },
  EXECUTOR_SUBSCRIBED(state, body, cx) {
    const executor = find(state, body)
    if (executor !== undefined) onSubscribed(state, executor, body, cx)
  },
  EXECUTOR_IDLE(state, body, cx) {
    const executor = find(state, body)
    if (executor?.phase === 'running' && !hasWork(executor)) end(state, executor, cx)
  },
  EXECUTOR_ENDED(state, body, cx) {
    const executor = find(state, body)
    if (executor !== undefined) onExecutorEnded(state, executor, body, cx)
    else onLaunchedEnded(state, body.executor_id.value, cx)
  },
}

function find(
  state: AgentState,
  ids: { readonly framework_id: { value: string }; readonly executor_id: { value: string } },
): Executor | undefined {
  return state.frameworks.get(ids.framework_id.value)?.executors.get(ids.executor_id.value)
}

export function executorContext(state: AgentState, executor: Executor): ExecutorContext {
  const { options } = state
  const grace = executor.info.shutdown_grace_period
  return {
    agent_id: agentId(state),
    framework: executor.framework.info,
    switchUser: options.switch_user,
    executor_id: executor.info.executor_id.value,
    sandbox: runOf(state, executor).sandbox,
    shutdownGraceMs: grace ? grace.nanoseconds / 1e6 : options.executor_shutdown_grace_ms,
    recoveryTimeoutMs: options.recovery_timeout_ms,
    subscriptionBackoffMs: options.executor_reregistration_timeout_ms,
    support: state.support,
    teams: executor.teams,
    natsUrl: executor.natsUrl,
  }
}

/** Starts the actor of an executor; `recovered` if its container may already exist. */
export function startExecutor(
  state: AgentState,
  executor: Executor,
  recovered: boolean,
  cx: Context,
): void {
  const { options } = state
  const run = runOf(state, executor)
  if (!recovered) meterExecutor(state, executor, cx)
  markIfJob(executor, run.sandbox, cx)
  // This node's login has far more permissions than programs of frameworks may have.
  executor.natsUrl =
    options.nats_url ||
    withoutCredentials(cx.host.env().MESETA_NATS_URL ?? '') ||
    'nats://127.0.0.1:4222'
  const context = executorContext(state, executor)
  const outputBytesMax = options.task_output_max * 1e6
  const shared = { owner: cx.self, context, container_id: executor.container, run, outputBytesMax }
  if (executor.info.type === 'DEFAULT') {
    const live = recovered ? [...executor.tasks.values()].filter(isLive) : []
    const tasks = live.map((task) => ({ task: task.info, ...recoveredStatuses(task) }))
    const { container, resources } = executor.info
    executor.pid = cx.spawn(groupExecutor({ ...shared, container, resources, tasks }))
    return
  }
  if (!executor.command) {
    executor.pid = cx.spawn(
      customExecutor({
        ...shared,
        executor: executor.info,
        tasks: [...executor.tasks.values()].filter(isLive).map(({ info }) => info),
        agent: state.info,
        natsUrl: executor.natsUrl,
        registrationTimeoutMs: options.executor_registration_timeout_ms,
        reregistrationTimeoutMs: options.executor_reregistration_timeout_ms,
        heartbeatMs: options.executor_heartbeat_ms,
        recovered,
      }),
    )
    return
  }
  const [task] = executor.tasks.values()
  if (task === undefined) throw new Error('a command executor has no task')
  moveExecutor(state, executor, 'running')
  const former = recovered && recoveredStatuses(task)
  executor.pid = cx.spawn(commandExecutor({ ...shared, task: task.info, ...former }))
}

/** The statuses that a command task reported before its agent restarted. */
function recoveredStatuses({ statuses, state }: AgentTask) {
  const running = enteredAt(statuses.find((status) => status.state === 'TASK_RUNNING'))
  return {
    recovered: statuses.length === 0 ? 'NONE' : state,
    ...(running !== undefined && { runningSinceMs: running * 1000 }),
  } as const
}

/** An executor has subscribed, for the first time or again. */
function onSubscribed(
  state: AgentState,
  executor: Executor,
  body: Payload<typeof ExecutorSubscribed>,
  cx: Context,
): void {
  const { framework } = executor
  if (framework.terminating || isEnding(executor)) {
    end(state, executor, cx)
    return
  }
  moveExecutor(state, executor, 'running')
  for (const status of body.unacknowledged_updates) onStatusReported(state, executor, status, cx)
  dropLost(state, executor, body, cx)
  if (!executor.used && !hasWork(executor)) {
    end(state, executor, cx)
    return
  }
  const subscribed = {
    executor_info: executor.info,
    framework_info: framework.info,
    agent_info: state.info,
    container_id: { value: executor.container },
  }
  event(executor, { type: 'SUBSCRIBED', subscribed }, cx)
  deliver(state, executor, cx)
}

/** Whether it has unfinished tasks. */
export function hasWork({ tasks }: Executor): boolean {
  return tasks.values().some(isLive)
}

/** Sends all queued tasks to a subscribed executor, in order, with groups as a whole. */
export function deliver(state: AgentState, executor: Executor, cx: Context): void {
  if (executor.phase !== 'running') return
  for (const task of executor.tasks.values()) {
    if (task.phase !== 'queued') continue
    if (!executor.used) use(state, executor, cx)
    const launch = ++executor.launches
    if (task.group === undefined) {
      sent(state, task, launch, cx)
      event(executor, { type: 'LAUNCH', launch: { task: task.info } }, cx)
      continue
    }
    const members = task.group.flatMap((id) => executor.tasks.get(id) ?? [])
    for (const member of members) sent(state, member, launch, cx)
    const tasks = members.map(({ info }) => info)
    event(executor, { type: 'LAUNCH_GROUP', launch_group: { task_group: { tasks } } }, cx)
  }
}

function sent(state: AgentState, task: AgentTask, launch: number, cx: Context): void {
  meterTask(state, task, cx)
  moveTask(task, 'launched')
  task.launch = launch
}

/** From now on it is not ended for being idle, not even after a restart of the agent. */
function use(state: AgentState, executor: Executor, cx: Context): void {
  const { framework, info, container, teams } = executor
  executor.used = true
  const record = { framework_id: framework.id, info, container_id: container, used: true }
  commit(state, [putExecutor(defined({ ...record, teams }))], cx)
}

/**
 * Its actor crashed and nobody watches the container any more, so it is found again and destroyed.
 */
export function onExecutorCrashed(
  state: AgentState,
  executor: Executor,
  detail: string,
  cx: Context,
) {
  cx.log('error', 'executor actor crashed', {
    executor: executor.info.executor_id.value,
    detail,
  })
  moveExecutor(state, executor, 'terminating')
  const run = runOf(state, executor)
  cx.job(
    () => destroy(run, cx.ports),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const message = `the executor actor crashed: ${detail}`
      onExecutorEnded(state, executor, { status: -1, cause: { message } }, cx)
    },
  )
}

/** The container of an executor has ended, and its tasks with it. */
function onExecutorEnded(
  state: AgentState,
  executor: Executor,
  end: Pick<Payload<typeof ExecutorEnded>, 'status' | 'cause'>,
  cx: Context,
): void {
  const { framework, command, info } = executor
  meterExecutorEnd(state, executor, cx)
  moveExecutor(state, executor, 'terminated')
  endNested(state, { value: executor.container }, cx)
  for (const task of [...executor.tasks.values()]) {
    if (!framework.terminating && isLive(task)) endTask(state, task, endedWith(executor, end), cx)
  }
  if (!command) reportExited(state, framework.id, info.executor_id, end.status, cx)
}

/**
 * Tells the master to free the resources of an executor that has ended or never ran (status -1).
 */
export function reportExited(
  state: AgentState,
  framework: string,
  executor_id: ExecutorId,
  status: number,
  cx: Context,
): void {
  const exit = { framework_id: { value: framework }, executor_id, status }
  if (state.phase === 'RUNNING') cx.send(state.leader?.pid as Pid, ExitedExecutor, exit)
  else state.exits.push(exit)
}
