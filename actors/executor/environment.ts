/** The environment in which a framework's program starts. */
import { err, ok, type Result } from '../../protocol/result.ts'
import type { AgentInfo } from '../../protocol/v1/agent.ts'
import type { CommandInfo } from '../../protocol/v1/command.ts'
import type { FrameworkCapabilityType, FrameworkInfo } from '../../protocol/v1/framework.ts'
import type { DurationInfo } from '../../protocol/v1/ids.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { installedSdks } from '../../src/installed.ts'
import type { Pid } from '../../src/runtime/index.ts'
import type { ContainerPaths, HostSupport, TeamSettings, UserRequest } from '../containers/index.ts'

/** Where and for whom an executor runs. It determines the variables of its programs. */
export interface ExecutorContext {
  readonly agent_id: string
  readonly framework: FrameworkInfo
  /** Whether programs run as the user in their command or framework. */
  readonly switchUser: boolean
  readonly executor_id: string
  readonly sandbox: string
  /** Time between SHUTDOWN and SIGKILL, ms. */
  readonly shutdownGraceMs: number
  /** How long a checkpointing executor waits for its agent, ms. */
  readonly recoveryTimeoutMs: number
  /** Longest pause between two attempts of an executor to subscribe, ms. */
  readonly subscriptionBackoffMs: number
  /** What the host supports for its container. Absent: it is a plain process. */
  readonly support?: HostSupport | undefined
  /** Absent if no team concerns it. */
  readonly teams?: TeamSettings | undefined
  /** The brokers, for a task that has asked for a login. */
  readonly natsUrl?: string | undefined
  /** Resources of its group or its parent, whose volumes it can reach. */
  readonly shared?: readonly Resource[]
}

/** What the actors of all executors start with. */
export interface ExecutorArgs {
  /** The agent, or the executor of its group. */
  readonly owner: Pid
  readonly context: ExecutorContext
  readonly container_id: string
  readonly run: ContainerPaths
  /** The size at which output is rotated. Absent or 0: never. */
  readonly outputBytesMax?: number
}

/** How its messages name an executor. */
export function idsOf({ context }: ExecutorArgs) {
  return {
    framework_id: context.framework.id ?? { value: '' },
    executor_id: { value: context.executor_id },
  }
}

export function userRequestOf(
  { command, container }: Pick<TaskInfo, 'command' | 'container'>,
  { framework, switchUser, teams }: ExecutorContext,
): UserRequest {
  return { command, container, framework, switchUser, teams }
}

export function hasCapability(info: FrameworkInfo, type: FrameworkCapabilityType): boolean {
  return (info.capabilities ?? []).some((capability) => capability.type === type)
}

const path = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** The Mesos variables that apply here. Nothing is inherited from the agent. */
export function executorVariables(context: ExecutorContext): Record<string, string> {
  const checkpoint = context.framework.checkpoint === true
  const variables: Record<string, string> = {
    PATH: path,
    ...context.support?.variables,
    MESOS_FRAMEWORK_ID: context.framework.id?.value ?? '',
    MESOS_EXECUTOR_ID: context.executor_id,
    MESOS_SLAVE_ID: context.agent_id,
    MESOS_DIRECTORY: context.sandbox,
    MESOS_SANDBOX: context.sandbox,
    MESOS_CHECKPOINT: checkpoint ? '1' : '0',
    MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: durationText(context.shutdownGraceMs),
    MESOS_HTTP_COMMAND_EXECUTOR: '0',
  }
  if (checkpoint) {
    variables.MESOS_RECOVERY_TIMEOUT = durationText(context.recoveryTimeoutMs)
    variables.MESOS_SUBSCRIPTION_BACKOFF_MAX = durationText(context.subscriptionBackoffMs)
  }
  return variables
}

/** What an executor on an SDK needs: this installation, and when to give up a silent agent. */
export function sdkVariables({ recoveryTimeoutMs }: ExecutorContext): Record<string, string> {
  return {
    MESETA_EXECUTOR_NODE: installedSdks.node,
    MESETA_EXECUTOR_PACKAGE: installedSdks.package,
    MESETA_EXECUTOR_PYTHONPATH: installedSdks.python,
    MESOS_RECOVERY_TIMEOUT: durationText(recoveryTimeoutMs),
  }
}

/** Mesos' default port for agents. */
const agentPort = 5051

/**
 * Variables with which an executor written for Mesos finds its agent, which a gateway serves there.
 * @param told the address, if it differs from the agent's own with Mesos' port
 */
export function endpointVariables(
  { ip = '127.0.0.1', port = agentPort }: AgentInfo,
  told: string | undefined,
): Record<string, string> {
  const endpoint = told || `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
  return { MESOS_AGENT_ENDPOINT: endpoint, MESOS_SLAVE_PID: `slave(1)@${endpoint}` }
}

/**
 * The command's own variables, which win over all others. Secrets are left to the container.
 * @param main the command of the container, if this is another one, which then has only those
 * secrets
 */
export function commandVariables(
  command: CommandInfo,
  main = command,
): Result<Record<string, string>> {
  const variables: Record<string, string> = {}
  for (const { name, type, value, secret } of command.environment?.variables ?? []) {
    if (name === '' || /[=\0]/.test(name))
      return err(`${JSON.stringify(name)} is not a variable name`)
    if (type === 'SECRET' && secret === undefined)
      return err(`the variable ${name} is a secret without a reference or value`)
    if (secret === undefined) variables[name] = value ?? ''
    else if (!hasSecret(main, name))
      return err(`the variable ${name} of a check is a secret that its task does not have`)
  }
  return ok(variables)
}

function hasSecret({ environment }: CommandInfo, name: string): boolean {
  return (environment?.variables ?? []).some((each) => each.name === name && each.secret)
}

/**
 * A command's program and arguments: a shell's, or its own, where the first argument is
 * the program's name.
 */
export function argvOf(command: CommandInfo): Result<readonly string[]> {
  const { shell = true, value } = command
  if (value === undefined || value === '') return err('the command has no value')
  return ok(shell ? ['/bin/sh', '-c', value] : [value, ...(command.arguments ?? []).slice(1)])
}

/** A duration in Mesos' format: `5secs`, `1500ms`, `15mins`. */
function durationText(ms: number): string {
  if (ms >= 60_000 && ms % 60_000 === 0) return `${ms / 60_000}mins`
  return ms % 1000 === 0 ? `${ms / 1000}secs` : `${ms}ms`
}

export function durationMs(duration: DurationInfo | undefined): number | undefined {
  return duration === undefined ? undefined : duration.nanoseconds / 1e6
}
