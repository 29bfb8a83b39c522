/**
 * The default executor: runs groups of tasks, each in its own sandbox inside the executor's, and
 * all in one network. A member that fails or is killed takes the rest of its group along. In a
 * group with init tasks or sidecars, group-order.ts decides who starts and ends when. There is
 * one actor for each such executor, a child of the agent, with a command executor below it for each
 * task. If it crashes, the agent destroys all containers and fails the tasks.
 */

import {
  agentToExecutor,
  EndExecutor,
  EndTask,
  ExecutorEnded,
  ExecutorSubscribed,
  executorToAgent,
  ReportStatus,
  StatusTaken,
} from '../../protocol/agent/container.ts'
import type * as api from '../../protocol/agent/executor.ts'
import type { KillPolicy } from '../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { uuidBytes } from '../../src/base/uuid.ts'
import { isPersistentVolume } from '../../src/resources/index.ts'
import { linkOfVolume } from '../../src/resources/service-storage.ts'
import { type ChildSpec, type Context, type Pid, table } from '../../src/runtime/index.ts'
import {
  destroy,
  hasOwnNetwork,
  makeSharedNetwork,
  networkOwner,
  sharingNetwork,
} from '../containers/index.ts'
import { commandExecutor } from './command.ts'
import type { CommandArgs } from './command-state.ts'
import { durationMs, type ExecutorArgs, idsOf } from './environment.ts'
import {
  GroupOrder,
  inStartOrder,
  interruptionOf,
  isOrdered,
  type Report,
  type Step,
} from './group-order.ts'
import {
  findTaskRecord,
  makeTaskSandbox,
  prepareOrderedGroup,
  type TaskRecord,
  type TaskSandbox,
  taskSandboxOf,
  withVolumesOf,
} from './group-sandboxes.ts'

/** A task from before the agent restarted. */
type FormerTask = Pick<CommandArgs, 'task' | 'recovered' | 'runningSinceMs'>

export interface GroupArgs extends Required<ExecutorArgs> {
  /** Resources that its tasks share: their network. */
  readonly container: ContainerInfo | undefined
  /** Its own resources, without its tasks' resources. */
  readonly resources?: readonly Resource[] | undefined
  /** Its tasks from before the agent restarted. */
  readonly tasks: readonly FormerTask[]
}

interface Member {
  task: TaskInfo
  record: TaskRecord
  /** Of its group, once the records are written or read. */
  order?: GroupOrder
  /** When the grace period ends that a kill has given it, if it must wait for its turn (monotonic). */
  deadlineMs?: number
  /** Undefined while its sandbox is being created. */
  at: { readonly pid: Pid; readonly taskSandbox: TaskSandbox } | undefined
  /** It must end as soon as it has started. */
  kill: KillPolicy | undefined
}

interface State {
  readonly args: GroupArgs
  /** Resolves when the network of its tasks exists; absent until one of them needs it. */
  network: Promise<void> | undefined
  /** It accepts no more tasks. */
  isEnding: boolean
  /** Set once it is told to shut down: when the last grace period must end (monotonic). */
  endMs?: number
  /** By task id. */
  readonly members: Map<string, Member>
}

const messages = [...agentToExecutor, ...executorToAgent] as const

const behaviour = table<State, typeof messages, GroupArgs>({
  label: 'default executor',
  messages,
  init(args, cx) {
    const state: State = { args, network: undefined, isEnding: false, members: new Map() }
    cx.send(args.owner, ExecutorSubscribed, {
      ...idsOf(state.args),
      unacknowledged_tasks: args.tasks.map(({ task }) => task),
      unacknowledged_updates: [],
      launches_seen: 0,
    })
    if (args.tasks.length > 0) recover(state, cx)
    return state
  },
  handlers: {
    // ---- from the agent
    SEND_EVENT(state, { event }, cx) {
      const given = event as api.Event
      if (given.type === 'LAUNCH_GROUP')
        launch(state, inStartOrder(given.launch_group.task_group.tasks ?? []), cx)
      if (given.type !== 'KILL') return
      const member = state.members.get(given.kill.task_id.value)
      if (member !== undefined) onKill(state, member, given.kill.kill_policy ?? {}, cx)
    },
    END_TASK: () => undefined,
    STATUS_TAKEN(state, taken, cx) {
      const member = state.members.get(taken.task_id.value)
      if (member?.at !== undefined) cx.send(member.at.pid, StatusTaken, taken)
    },
    END_EXECUTOR(state, { max_grace_ms = Infinity }, cx) {
      state.endMs = Math.min(cx.monotonic() + max_grace_ms, state.endMs ?? Infinity)
      for (const member of state.members.values()) {
        const { at, order, task } = member
        // A sidecar outlasts the main task, unless there is no time.
        const mustWait = order?.isKilled(task.task_id.value) === false && max_grace_ms > 0
        if (at === undefined || !mustWait) shutDown(member, state.endMs, cx)
      }
      for (const { order } of [...state.members.values()]) follow(state, order?.end() ?? [], cx)
      endIfEmpty(state, cx)
    },
    // ---- from the tasks
    REPORT_STATUS(state, { status }, cx) {
      const member = state.members.get(status.task_id.value)
      if (member !== undefined) onStatus(state, member, status, cx)
    },
    EXECUTOR_ENDED(state, _, cx) {
      for (const [id, { at }] of state.members) if (at?.pid === cx.from) state.members.delete(id)
      endIfEmpty(state, cx)
    },
    EXECUTOR_SUBSCRIBED: () => undefined,
    REPORT_DATA: () => undefined,
    EXECUTOR_IDLE: () => undefined,
  },
})

/** The actor of a default executor, a child of `args.owner`. */
export function groupExecutor(args: GroupArgs): ChildSpec<GroupArgs> {
  return { id: `executor-${args.container_id}`, behaviour, args }
}

function launch(state: State, tasks: readonly TaskInfo[], cx: Context): void {
  // The agent ends the tasks when it learns of the end of their executor.
  if (state.isEnding) return
  const group = tasks.map(({ task_id }) => task_id.value)
  const needed = tasks
    .filter(({ lifecycle }) => lifecycle?.type !== 'INIT' && !lifecycle?.may_finish)
    .map(({ task_id }) => task_id.value)
  const order = isOrdered(tasks) && { order: { waits: true, needed } }
  const members = tasks.map((task) => addMember(state, task, { id: cx.newId(), group, ...order }))
  if (!order) {
    for (const member of members) begin(state, member, cx)
    return
  }
  const records = new Map(members.map(({ task, record }) => [task, record]))
  cx.job(
    () => prepareOrderedGroup(state.args, records, cx.ports),
    (outcome) => {
      const cause = outcome.ok ? undefined : launchFailure(sandboxError(outcome.error).message)
      proceed(state, orderOf(members), members, cause, cx)
    },
  )
}

function addMember(state: State, task: TaskInfo, record: TaskRecord): Member {
  const member: Member = { task, record, at: undefined, kill: undefined }
  state.members.set(task.task_id.value, member)
  return member
}

/** Creates the sandbox of a task, and starts it. */
function begin(state: State, member: Member, cx: Context): void {
  const { task, record } = member
  const started = { ...record, ...(record.order && { order: { ...record.order, waits: false } }) }
  cx.job(
    async (signal) => {
      const parent = { ...state.args, volumes: volumesOf(state).map(linkOfVolume) }
      const taskSandbox = await makeTaskSandbox(parent, task, started, cx.ports).catch((error) => {
        throw sandboxError(error)
      })
      await networkOf(state, cx, signal)
      return taskSandbox
    },
    (outcome) => {
      if (outcome.ok) start(state, member, outcome.value, {}, cx)
      else onStatus(state, member, completed(member, launchFailure(outcome.error.message), cx), cx)
    },
  )
}

function sandboxError({ message }: Error): Error {
  return new Error(`could not create the sandbox: ${message}`)
}

function launchFailure(message: string): Report {
  return { state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED', message }
}

function volumesOf({ args, members }: State): Resource[] {
  const consumers = [args, ...[...members.values()].map(({ task }) => task)]
  return consumers.flatMap(({ resources = [] }) => resources).filter(isPersistentVolume)
}

/** @param members in their order */
function orderOf(members: readonly Member[]): GroupOrder {
  const order = new GroupOrder(members.map(({ task }) => task))
  const main = members.find(({ task }) => task.lifecycle === undefined)
  for (const member of members) {
    member.order = order
    if (main !== undefined && member !== main) member.task = withVolumesOf(main.task, member.task)
  }
  return order
}

/** Goes on after the records are written or read. A kill may have come meanwhile. */
function proceed(
  state: State,
  order: GroupOrder,
  members: readonly Member[],
  cause: Report | undefined,
  cx: Context,
): void {
  const isKilled = members.some(({ kill }) => kill !== undefined)
  follow(state, isKilled ? order.end() : cause ? order.end(cause) : order.next(), cx)
}

function follow(state: State, steps: readonly Step[], cx: Context): void {
  for (const step of steps) {
    const member = state.members.get(step.id) as Member
    if (step.type === 'report') report(state, member, completed(member, step.status, cx), cx)
    else if (step.type === 'start') begin(state, member, cx)
    else if (state.endMs !== undefined) shutDown(member, state.endMs, cx)
    else if (member.deadlineMs === undefined) kill(member, {}, cx)
    else {
      const nanoseconds = Math.round(Math.max(0, member.deadlineMs - cx.monotonic()) * 1e6)
      kill(member, { grace_period: { nanoseconds } }, cx)
    }
  }
}

/** One network for all, created for the first task. */
function networkOf(state: State, { ports }: Context, signal: AbortSignal): Promise<void> {
  const { container, context, run } = state.args
  if (container === undefined || context.support === undefined || !hasOwnNetwork(container))
    return Promise.resolve()
  state.network ??= makeSharedNetwork(networkOwner(run), container, context.support, ports, signal)
  return state.network
}

function recover(state: State, cx: Context): void {
  const { run, tasks } = state.args
  const members = tasks.map(({ task }) => addMember(state, task, { id: 'none', group: [] }))
  cx.job(
    async () => {
      for (const member of members) member.record = await findTaskRecord(run, member.task, cx.ports)
    },
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const place = ({ record, task }: Member) => record.group.indexOf(task.task_id.value)
      const ordered = members
        .filter(({ record }) => record.order)
        .sort((a, b) => place(a) - place(b))
      const order = orderOf(ordered)
      for (const [index, { task, ...former }] of tasks.entries()) {
        const member = members[index] as Member
        if (member.record.order?.waits) continue
        member.order?.recovered(task.task_id.value, former.recovered === 'TASK_RUNNING')
        start(state, member, taskSandboxOf(run, member.task, member.record), former, cx)
      }
      proceed(state, order, ordered, interruptionOf(ordered), cx)
    },
  )
}

function start(
  state: State,
  member: Member,
  taskSandbox: TaskSandbox,
  former: Omit<FormerTask, 'task'>,
  cx: Context,
): void {
  const { args } = state
  const { support } = args.context
  const shared =
    support && hasOwnNetwork(args.container) && sharingNetwork(support, networkOwner(args.run))
  const pid = cx.spawn(
    commandExecutor({
      owner: cx.self,
      task: taskSandbox.task,
      context: {
        ...args.context,
        sandbox: taskSandbox.run.sandbox,
        shared: volumesOf(state),
        ...(shared && { support: shared }),
      },
      container_id: taskSandbox.id,
      run: taskSandbox.run,
      outputBytesMax: args.outputBytesMax,
      ...former,
    }),
  )
  member.at = { pid, taskSandbox }
  if (member.kill !== undefined) kill(member, member.kill, cx)
}

/** In a group with an order, the kill of any task ends all, each in its turn. */
function onKill(state: State, member: Member, policy: KillPolicy, cx: Context): void {
  const { order, task } = member
  if (order === undefined || order.isKilled(task.task_id.value)) {
    kill(member, policy, cx)
    return
  }
  const graceMs = durationMs(policy.grace_period)
  if (graceMs !== undefined)
    member.deadlineMs = Math.min(cx.monotonic() + graceMs, member.deadlineMs ?? Infinity)
  follow(state, order.end(), cx)
}

/** With its own grace period, as far as the time allows. */
function shutDown(member: Member, endMs: number, cx: Context): void {
  const leftMs = Math.max(0, Math.min(endMs, member.deadlineMs ?? Infinity) - cx.monotonic())
  if (member.at === undefined) member.kill ??= {}
  else cx.send(member.at.pid, EndExecutor, leftMs === Infinity ? {} : { max_grace_ms: leftMs })
}

function kill(member: Member, kill_policy: KillPolicy, cx: Context): void {
  if (member.at === undefined) member.kill = kill_policy
  else cx.send(member.at.pid, EndTask, { kill_policy })
}

function onStatus(state: State, member: Member, status: TaskStatus, cx: Context): void {
  if (member.order !== undefined) {
    follow(state, member.order.onStatus(status), cx)
    return
  }
  report(state, member, status, cx)
  if (!isTerminal(status.state) || status.state === 'TASK_FINISHED') return
  for (const id of member.record.group) {
    const other = state.members.get(id)
    if (other !== undefined && other !== member) kill(other, {}, cx)
  }
}

function completed({ task: { task_id } }: Member, status: Report, cx: Context): TaskStatus {
  const uuid = status.uuid ?? uuidBytes(cx.newId())
  return { ...status, task_id, uuid, source: 'SOURCE_EXECUTOR', timestamp: cx.now() / 1000 }
}

/** Forwards the status, with the container nested in the executor's. */
function report(state: State, member: Member, status: TaskStatus, cx: Context): void {
  const { container_status } = status
  const parent = { value: state.args.container_id }
  const nested = container_status?.container_id && {
    container_status: {
      ...container_status,
      container_id: {
        value: member.at?.taskSandbox.id ?? container_status.container_id.value,
        parent,
      },
    },
  }
  cx.send(state.args.owner, ReportStatus, {
    ...idsOf(state.args),
    status: { ...status, ...nested },
  })
  // Otherwise its command executor says when it is gone.
  if (!isTerminal(status.state) || member.at !== undefined) return
  state.members.delete(status.task_id.value)
  endIfEmpty(state, cx)
}

function endIfEmpty(state: State, cx: Context) {
  if (state.members.size > 0 || state.isEnding) return
  state.isEnding = true
  const end = () => {
    cx.send(state.args.owner, ExecutorEnded, { ...idsOf(state.args), status: 0 })
    cx.stop()
  }
  if (!hasOwnNetwork(state.args.container)) return end()
  cx.job(
    () => destroy(networkOwner(state.args.run), cx.ports),
    (outcome) => {
      const { run } = state.args
      if (!outcome.ok)
        cx.log('error', 'could not remove the network of a group', {
          sandbox: run.sandbox,
          error: outcome.error.message,
        })
      end()
    },
  )
}
