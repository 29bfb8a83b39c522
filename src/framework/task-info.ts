/**
 * Builds a TaskInfo from an author's arguments. Values pass unchecked, so that a wrong one fails
 * only its own task.
 */
import { randomBytes } from 'node:crypto'
import type { CommandInfo, CommandUri } from '../../protocol/v1/command.ts'
import type { ContainerInfo, PortMapping } from '../../protocol/v1/container.ts'
import { TaskInfo } from '../../protocol/v1/task.ts'

/** A text runs in a shell. A list is a program and its arguments. */
export type Command = string | readonly string[]

/** The address of a file, or a document with further fields such as `cache`. */
export type Uri = string | CommandUri

export interface CommandOptions {
  readonly env?: Readonly<Record<string, string>>
  /** Files that the agent fetches into the sandbox first. It unpacks archives. */
  readonly uris?: Uri | readonly Uri[]
  /** Default: the framework's user. */
  readonly user?: string | undefined
}

/** Other fields, such as `container` or `labels`, go into the TaskInfo. */
export interface TaskOptions extends CommandOptions, Partial<TaskInfo> {
  /** Default: the name and a random part. */
  readonly taskId?: string
}

/** What a task gets from its offer. */
export interface Place {
  readonly agentId: string
  readonly ports: readonly number[]
  readonly mappings: PortMapping[]
}

const taskFields = (TaskInfo as unknown as { properties: object }).properties
/** Each character may take four of the 255 bytes of an id. */
const ID_PREFIX_MAX = 59

/** Without its resources. @throws TypeError for an unknown option */
export function taskOf(place: Place, command: Command, options: TaskOptions): TaskInfo {
  const { name = 'task', taskId = newTaskId(name), env, uris = [], user, ...fields } = options
  const unknown = Object.keys(fields).find((key) => !Object.hasOwn(taskFields, key))
  if (unknown !== undefined)
    throw new TypeError(`${unknown} is neither an option of a task nor a field of TaskInfo`)
  const ports = Object.fromEntries(place.ports.map((port, at) => [`PORT${at}`, String(port)]))
  const container = withPorts(fields.container, place.mappings)
  return {
    name,
    task_id: { value: taskId },
    agent_id: { value: place.agentId },
    command: commandOf(command, { env: { ...ports, ...env }, uris, user }),
    ...fields,
    ...(container && { container }),
  }
}

export function commandOf(command: Command, { env, uris, user }: CommandOptions): CommandInfo {
  const variables = Object.entries(env ?? {}).map(([name, value]) => ({ name, value }))
  const files = [uris ?? []].flat().map((uri) => (typeof uri === 'string' ? { value: uri } : uri))
  return {
    ...(Array.isArray(command)
      ? { shell: false, value: command[0] ?? '', arguments: [...command] }
      : { value: command as string }),
    ...(variables.length > 0 && { environment: { variables } }),
    ...(files.length > 0 && { uris: files }),
    ...(user !== undefined && { user }),
  }
}

/** The ports belong to the first of its networks. */
export function withPorts(
  container: ContainerInfo | undefined,
  port_mappings: PortMapping[],
): ContainerInfo | undefined {
  if (container === undefined || port_mappings.length === 0) return container
  const [first, ...others] = container.network_infos ?? []
  // An agent would skip an entry without a name, instead of saying that the ports need a network.
  const usual = container.type === 'MESOS' && { name: 'host' }
  return { ...container, network_infos: [{ ...usual, ...first, port_mappings }, ...others] }
}

/** A name may have characters that an id must not have. */
function newTaskId(name: string): string {
  const prefix = [...String(name).replaceAll(/[/\\\p{Cc}]/gu, '-')].slice(0, ID_PREFIX_MAX)
  return `${prefix.join('')}-${randomBytes(8).toString('hex')}`
}
