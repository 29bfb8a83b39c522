/** Finds live containers on an agent by the ids that operators use, whoever started them. */
import { containerName } from '../../../protocol/agent/container-names.ts'
import { fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { CommandInfo } from '../../../protocol/v1/command.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import {
  type ContainerPaths,
  hasOwnNetwork,
  networkOwner,
  type Program,
} from '../../containers/index.ts'
import { argvOf, type ExecutorContext, nestedPaths, programOf } from '../../executor/index.ts'
import { runOf } from '../disk/paths.ts'
import { isLive } from '../phases.ts'
import {
  type AgentState,
  type AgentTask,
  type CompletedTask,
  type Executor,
  executorsOf,
} from '../state.ts'
import { executorContext } from '../tasks/executors.ts'
import { contextOfLaunched, hasEnded, launchedOf } from './launched/lifecycle.ts'

export interface Container {
  readonly run: ContainerPaths
  readonly context: ExecutorContext
  /** Its command, if it has only one. */
  readonly task: TaskInfo | undefined
  readonly command: CommandInfo | undefined
  /** The container whose network it uses, if not the host's. */
  readonly network: ContainerPaths | undefined
  /** Absent: an operator started it. */
  readonly executor?: Executor
}

/** A container of an operator, of an executor, or of a task in one. */
export function containerOf(state: AgentState, id: ContainerId): Container | undefined {
  const launched = launchedOf(state, id)
  if (launched !== undefined) {
    const { record } = launched
    const { run, task } = record
    const network = record.network ?? (hasOwnNetwork(task.container) ? run : undefined)
    const context = contextOfLaunched(state, record)
    return hasEnded(launched) ? undefined : { run, context, task, command: task.command, network }
  }
  const executor = executorOf(state, id)
  if (executor === undefined || !isLive(executor)) return undefined
  const whole = runOf(state, executor)
  const task = taskOf(executor, id)
  if (id.parent !== undefined && (task === undefined || !isLive(task))) return undefined
  const run = id.parent === undefined ? whole : nestedPaths(whole, id.value)
  const own = task?.info.container ?? executor.info.container
  const owner = executor.info.type === 'DEFAULT' ? networkOwner(whole) : whole
  const shared = hasOwnNetwork(executor.info.container) ? owner : undefined
  return {
    run,
    context: { ...executorContext(state, executor), sandbox: run.sandbox },
    task: task?.info,
    command: task?.info.command ?? executor.info.command,
    network: hasOwnNetwork(own) ? run : shared,
    executor,
  }
}

export function executorOf(state: AgentState, { value, parent }: ContainerId) {
  // Tasks cannot contain the containers of executors.
  if (parent?.parent !== undefined) return undefined
  return executorsOf(state).find(({ container }) => container === (parent?.value ?? value))
}

/** The task that has the container to itself. */
export function taskOf(
  { command, tasks }: Executor,
  { value, parent }: ContainerId,
): AgentTask | undefined {
  const all = [...tasks.values()]
  if (parent === undefined) return command ? all[0] : undefined
  const isIn = ({ container_status }: TaskStatus) => container_status?.container_id?.value === value
  return all.find(({ statuses }) => statuses.some(isIn))
}

/** The ended task that ran in a container. */
export function completedTaskIn(
  { completedTasks }: AgentState,
  id: ContainerId,
): CompletedTask | undefined {
  const isIn = ({ container_status }: TaskStatus) => {
    const own = container_status?.container_id
    return own?.value === id.value && own.parent?.value === id.parent?.value
  }
  return completedTasks.findLast(({ statuses }) => statuses.some(isIn))
}

export function parentOf(state: AgentState, id: ContainerId) {
  const { parent } = id
  const found = parent && containerOf(state, parent)
  return found
    ? ok(found)
    : fail('NOT_FOUND', { kind: 'container', id: containerName(parent ?? id) })
}

/** The program for another command in a running container. */
export function programIn(
  { context, task, command: own }: Container,
  command: CommandInfo,
): Result<Program> {
  const variables = [
    ...(own?.environment?.variables ?? []),
    ...(command.environment?.variables ?? []),
  ]
  const user = command.user || own?.user
  const whole = { ...command, environment: { variables }, ...(user !== undefined && { user }) }
  const ids = { agent_id: { value: context.agent_id }, task_id: { value: context.executor_id } }
  const program = programOf({ name: '', ...ids, ...task, command: whole }, context)
  const argv = argvOf(command)
  if (!program.ok) return program
  const hasOwnUser = user !== own?.user
  // The image's own command belongs to its task only.
  return argv.ok ? ok({ ...program.value, argv: argv.value, hasOwnUser }) : argv
}
