/**
 * The default executor: runs groups of tasks, each in its own sandbox inside the executor's, and
 * all in one network. A member that fails or is killed takes the rest of its group along. There is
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
} from '../../protocol/container.ts'
import type { executor as api } from '../../protocol/index.ts'
import type { KillPolicy } from '../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { isPersistentVolume } from '../../src/resources/index.ts'
import type { ChildSpec, Context, Pid } from '../../src/runtime/index.ts'
import { table } from '../../src/runtime/index.ts'
import { uuidBytes } from '../../src/uuid.ts'
import {
  type ContainerPaths,
  destroy,
  hasOwnNetwork,
  makeSharedNetwork,
  networkOwner,
  sharingNetwork,
} from '../containers/index.ts'
import { commandExecutor } from './command.ts'
import type { CommandArgs } from './command-state.ts'
import type { ExecutorContext } from './environment.ts'
import { findTaskSandbox, makeTaskSandbox, type TaskSandbox } from './group-sandboxes.ts'

/** A task from before the agent restarted. */
type FormerTask = Pick<CommandArgs, 'task' | 'recovered' | 'runningSinceMs'>

export interface GroupArgs {
  /** The agent. */
  readonly owner: Pid
  readonly context: ExecutorContext
  readonly container_id: string
  readonly run: ContainerPaths
  /** See CommandArgs. */
  readonly outputBytesMax: number
  /** Resources that its tasks share: their network. */
  readonly container: ContainerInfo | undefined
  /** Its own resources, without those of its tasks. */
  readonly resources?: readonly Resource[] | undefined
  /** Its tasks from before the agent restarted. */
  readonly tasks: readonly FormerTask[]
}

interface Member {
  readonly task: TaskInfo
  /** Ids of all tasks in its group. */
  readonly group: readonly string[]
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
      ...idsOf(state),
      unacknowledged_tasks: args.tasks.map(({ task }) => task),
      unacknowledged_updates: [],
      launches_seen: 0,
    })
    for (const former of args.tasks) recover(state, former, cx)
    return state
  },
  handlers: {
    // ---- from the agent
    SEND_EVENT(state, { event }, cx) {
      const given = event as api.Event
      if (given.type === 'LAUNCH_GROUP')
        launch(state, given.launch_group.task_group.tasks ?? [], cx)
      if (given.type !== 'KILL') return
      const member = state.members.get(given.kill.task_id.value)
      if (member !== undefined) kill(member, given.kill.kill_policy ?? {}, cx)
    },
    END_TASK: () => undefined,
    STATUS_TAKEN(state, taken, cx) {
      const member = state.members.get(taken.task_id.value)
      if (member?.at !== undefined) cx.send(member.at.pid, StatusTaken, taken)
    },
    END_EXECUTOR(state, order, cx) {
      for (const member of state.members.values()) {
        if (member.at === undefined) member.kill ??= {}
        else cx.send(member.at.pid, EndExecutor, order)
      }
      endIfEmpty(state, cx)
    },
    // ---- from the tasks
    REPORT_STATUS(state, { status }, cx) {
      const member = state.members.get(status.task_id.value)
      if (member !== undefined) report(state, member, status, cx)
    },
    EXECUTOR_ENDED(state, _, cx) {
      for (const [id, { at }] of state.members) if (at?.pid === cx.from) state.members.delete(id)
      endIfEmpty(state, cx)
    },
    EXECUTOR_SUBSCRIBED: () => undefined,
    REPORT_DATA: () => undefined,
  },
})

/** The actor of a default executor, a child of `args.owner`. */
export function groupExecutor(args: GroupArgs): ChildSpec<GroupArgs> {
  return { id: `executor-${args.container_id}`, behaviour, args }
}

function idsOf({ args: { context } }: State) {
  return {
    framework_id: context.framework.id ?? { value: '' },
    executor_id: { value: context.executor_id },
  }
}

function launch(state: State, tasks: readonly TaskInfo[], cx: Context): void {
  // The agent ends the tasks when it learns of the end of their executor.
  if (state.isEnding) return
  const group = tasks.map(({ task_id }) => task_id.value)
  for (const task of tasks) {
    const member: Member = { task, group, at: undefined, kill: undefined }
    state.members.set(task.task_id.value, member)
    const id = cx.newId()
    cx.job(
      async (signal) => {
        const parent = { ...state.args, volumes: volumePaths(state) }
        const taskSandbox = await makeTaskSandbox(parent, task, { id, group }, cx.ports).catch(
          (error) => {
            throw new Error(`could not create the sandbox: ${(error as Error).message}`)
          },
        )
        await networkOf(state, cx, signal)
        return taskSandbox
      },
      (outcome) => {
        if (outcome.ok) start(state, member, outcome.value, {}, cx)
        else fail(state, member, outcome.error.message, cx)
      },
    )
  }
}

function volumePaths({ args, members }: State): string[] {
  const consumers = [args, ...[...members.values()].map(({ task }) => task)]
  return consumers
    .flatMap(({ resources = [] }) => resources)
    .filter(isPersistentVolume)
    .map(({ disk }) => disk?.volume?.container_path ?? '')
}

/** One network for all, created for the first task. */
function networkOf(state: State, { ports }: Context, signal: AbortSignal): Promise<void> {
  const { container, context, run } = state.args
  if (container === undefined || context.support === undefined || !hasOwnNetwork(container))
    return Promise.resolve()
  state.network ??= makeSharedNetwork(networkOwner(run), container, context.support, ports, signal)
  return state.network
}

function recover(state: State, { task, ...former }: FormerTask, cx: Context): void {
  const id = task.task_id.value
  const waiting: Member = { task, group: [id], at: undefined, kill: undefined }
  state.members.set(id, waiting)
  cx.job(
    () => findTaskSandbox(state.args, task, cx.ports),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const { taskSandbox, group } = outcome.value
      const member = { ...waiting, group, kill: waiting.kill }
      state.members.set(id, member)
      start(state, member, taskSandbox, former, cx)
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

function kill(member: Member, kill_policy: KillPolicy, cx: Context): void {
  if (member.at === undefined) member.kill = kill_policy
  else cx.send(member.at.pid, EndTask, { kill_policy })
}

/** Forwards the status, with the container nested in the executor's. */
function report(state: State, member: Member, status: TaskStatus, cx: Context): void {
  const { container_status } = status
  const parent = { value: state.args.container_id }
  const nested = container_status?.container_id && {
    container_status: {
      ...container_status,
      container_id: { value: container_status.container_id.value, parent },
    },
  }
  cx.send(state.args.owner, ReportStatus, { ...idsOf(state), status: { ...status, ...nested } })
  if (!isTerminal(status.state) || status.state === 'TASK_FINISHED') return
  for (const id of member.group) {
    const other = state.members.get(id)
    if (other !== undefined && other !== member) kill(other, {}, cx)
  }
}

function fail(state: State, member: Member, message: string, cx: Context): void {
  const { task_id } = member.task
  state.members.delete(task_id.value)
  const uuid = uuidBytes(cx.newId())
  const reason = 'REASON_CONTAINER_LAUNCH_FAILED'
  const end = { task_id, state: 'TASK_FAILED', reason, message, uuid } as const
  report(state, member, { ...end, source: 'SOURCE_EXECUTOR', timestamp: cx.now() / 1000 }, cx)
  endIfEmpty(state, cx)
}

function endIfEmpty(state: State, cx: Context) {
  if (state.members.size > 0 || state.isEnding) return
  state.isEnding = true
  const end = () => {
    cx.send(state.args.owner, ExecutorEnded, { ...idsOf(state), status: 0 })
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
