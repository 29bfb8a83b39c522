/**
 * The command executor, one actor for each command task. It starts the command, reports
 * TASK_STARTING, TASK_RUNNING, TASK_KILLING and the final state, and kills with a grace period. It
 * is a child of the agent. If it crashes, the agent kills the container and fails the task. If the
 * agent dies, the command continues, and a new actor recovers it.
 */

import { agentToExecutor, ExecutorEnded, ReportStatus } from '../../protocol/agent/container.ts'
import { ok, type Result } from '../../protocol/result.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { hex, uuidBytes } from '../../src/base/uuid.ts'
import { inputOf, withoutInput } from '../../src/containers/exec/input.ts'
import { type ChildSpec, type Context, statechart } from '../../src/runtime/index.ts'
import {
  type ContainerEvents,
  launch,
  type Program,
  recover,
  signal,
  stop,
  teamConfigOf,
  withStreams,
} from '../containers/index.ts'
import { checkNames, startChecks } from './checks.ts'
import { commandMachine } from './command-machine.ts'
import {
  type CommandArgs,
  type CommandState,
  graceOf,
  isPast,
  killGraceMs,
  terminalStatus,
} from './command-state.ts'
import {
  argvOf,
  commandVariables,
  durationMs,
  type ExecutorContext,
  executorVariables,
  hasCapability,
  idsOf,
  userRequestOf,
} from './environment.ts'
import { taskLoginVariables } from './login.ts'
import { watchProgress } from './progress.ts'
import { watchTimeLimit } from './time-limit.ts'

const behaviour = statechart<CommandState, typeof agentToExecutor, CommandArgs>({
  label: 'command executor',
  messages: agentToExecutor,
  machine: commandMachine({ begin, reportRunning, startKilling, reportEnd }),
  handlers: {
    STATUS_TAKEN(state, { uuid }, cx) {
      state.unstored.delete(hex(uuid))
      if (state.exit !== undefined && state.unstored.size === 0) finish(state, cx)
    },
    END_TASK(state, { kill_policy }, cx) {
      kill(state, graceOf(state.args.task, kill_policy), cx)
    },
    END_EXECUTOR(state, { max_grace_ms = Number.POSITIVE_INFINITY }, cx) {
      const { task, context } = state.args
      const own = task.kill_policy?.grace_period
      const graceMs = durationMs(own) ?? Math.min(killGraceMs, context.shutdownGraceMs)
      kill(state, Math.min(graceMs, max_grace_ms), cx)
    },
  },
})

/** The actor of a command task, a child of `args.owner`. */
export function commandExecutor(args: CommandArgs): ChildSpec<CommandArgs> {
  return { id: `executor-${args.container_id}`, behaviour, args }
}

function begin(state: CommandState, cx: Context): void {
  const { recovered } = state.args
  if (!isPast(recovered, 'TASK_STARTING')) report(state, { state: 'TASK_STARTING' }, cx)
  const events: ContainerEvents = {
    started: () => cx.raise({ type: 'STARTED' }),
    ended(ending) {
      state.exit = ending
      cx.raise({ type: 'ENDED' })
    },
  }
  if (recovered !== undefined) recover(state.container, cx, events)
  else start(state, cx, events)
}

function start(state: CommandState, cx: Context, events: ContainerEvents): void {
  const { task, context, run, outputBytesMax = 0 } = state.args
  const program = programOf(task, context)
  const input = inputOf(task.container)
  const refuse = (failure: string) => events.ended({ status: undefined, failure })
  const begins = (wanted: Program) => {
    launch(state.container, { ...wanted, outputBytesMax }, cx, events)
    const tell = (message: string) => report(state, { state: 'TASK_STARTING', message }, cx)
    watchProgress(state.container, tell, cx)
  }
  if (!program.ok) cx.after('refuse', 0, () => refuse(program.error))
  else if (input === undefined) begins(program.value)
  else
    cx.job(
      () => withStreams(run, program.value, input, cx.ports),
      (outcome) => {
        if (outcome.ok) begins(outcome.value)
        else refuse(outcome.error.message)
      },
    )
}

/** How the command of a task, or another command in its container, is started. */
export function programOf(task: TaskInfo, context: ExecutorContext): Result<Program> {
  const { command = {}, container, resources = [], limits } = task
  // An image may define its own command.
  const hasImage = container?.type === 'DOCKER' || container?.mesos?.image !== undefined
  const argv = hasImage ? ok([]) : argvOf(command)
  if (!argv.ok) return argv
  const variables = commandVariables(command)
  if (!variables.ok) return variables
  const role = resources.find((each) => each.allocation_info?.role)?.allocation_info?.role
  const env = {
    ...executorVariables(context),
    MESOS_TASK_ID: task.task_id.value,
    ...(role === undefined ? {} : { MESOS_ALLOCATION_ROLE: role }),
    ...taskLoginVariables(task, context),
    ...variables.value,
  }
  const { support, shared = [] } = context
  const userRequest = userRequestOf(task, context)
  return ok({
    argv: argv.value,
    env,
    userRequest,
    support,
    containerConfig: {
      command,
      container: withoutInput(container),
      resources,
      limits,
      checks: checkNames(task),
      linked: [...resources, ...shared],
      ...teamConfigOf(userRequest),
    },
  })
}

function reportRunning(state: CommandState, cx: Context): void {
  if (!isPast(state.args.recovered, 'TASK_RUNNING')) report(state, { state: 'TASK_RUNNING' }, cx)
  watchTimeLimit(state, cx)
  const program = programOf(state.args.task, state.args.context)
  if (program.ok) startTaskChecks(state, program.value, cx)
  if (state.kill !== undefined) cx.raise({ type: 'KILL' })
}

function startTaskChecks(state: CommandState, program: Program, cx: Context): void {
  const { task, run } = state.args
  const { results } = state
  const isOver = () => state.exit !== undefined || state.kill !== undefined || state.timedOut
  const address = state.container.networks?.[0]?.ip_addresses?.[0]?.ip_address
  const reasons = {
    health: 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED',
    check: 'REASON_TASK_CHECK_STATUS_UPDATED',
  } as const
  const tell = (what: 'health' | 'check') =>
    report(state, { state: 'TASK_RUNNING', reason: reasons[what] }, cx)
  const unhealthy = () => {
    state.unhealthy = true
    kill(state, graceOf(task, undefined), cx)
  }
  startChecks({ task, run, program, address, results, isOver, tell, unhealthy }, cx)
}

/** Handles a kill. A later one may shorten the grace period, but never extend it. */
function kill(state: CommandState, graceMs: number, cx: Context): void {
  if (state.exit !== undefined || state.timedOut) return
  if (state.kill === undefined) {
    state.kill = { sinceMs: undefined, graceMs }
    // A command that has not started does not need that.
    if (state.container.preparing !== undefined) signal(state.container, 'SIGKILL', cx)
    cx.raise({ type: 'KILL' })
    return
  }
  if (graceMs >= state.kill.graceMs) return
  state.kill.graceMs = graceMs
  if (state.kill.sinceMs !== undefined) armForce(state, state.kill.sinceMs, cx)
}

function startKilling(state: CommandState, cx: Context): void {
  const { context, recovered } = state.args
  const told = hasCapability(context.framework, 'TASK_KILLING_STATE')
  if (told && !isPast(recovered, 'TASK_KILLING')) report(state, { state: 'TASK_KILLING' }, cx)
  if (state.kill === undefined) throw new Error('a task is being killed that nobody asked to kill')
  state.kill.sinceMs = cx.monotonic()
  stop(state.container, state.args.task.container, cx)
  armForce(state, state.kill.sinceMs, cx)
}

function armForce(state: CommandState, sinceMs: number, cx: Context): void {
  const graceMs = state.kill?.graceMs ?? 0
  cx.after('force', Math.max(0, sinceMs + graceMs - cx.monotonic()), () =>
    signal(state.container, 'SIGKILL', cx),
  )
}

function reportEnd(state: CommandState, cx: Context): void {
  report(state, terminalStatus(state), cx)
}

function report(
  state: CommandState,
  status: Pick<TaskStatus, 'state'> & Partial<TaskStatus>,
  cx: Context,
): void {
  const { args, container, results } = state
  const healthy = results.health?.healthy
  const uuid = uuidBytes(cx.newId())
  state.unstored.add(hex(uuid))
  cx.send(args.owner, ReportStatus, {
    framework_id: args.context.framework.id ?? { value: '' },
    executor_id: { value: args.context.executor_id },
    status: {
      ...status,
      ...(healthy !== undefined && { healthy }),
      ...(results.check !== undefined && { check_status: results.check }),
      task_id: args.task.task_id,
      source: 'SOURCE_EXECUTOR',
      timestamp: cx.now() / 1000,
      uuid,
      container_status: {
        container_id: { value: args.container_id },
        ...(container.pid === undefined ? {} : { executor_pid: container.pid }),
        ...(container.networks && { network_infos: [...container.networks] }),
        ...(container.digests && { images: [...container.digests] }),
      },
    },
  })
}

function finish(state: CommandState, cx: Context): void {
  const { args, exit } = state
  cx.send(args.owner, ExecutorEnded, { ...idsOf(args), status: exit?.status ?? -1 })
  cx.raise({ type: 'TAKEN' })
}
