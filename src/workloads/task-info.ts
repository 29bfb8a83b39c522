/** Converts the description of a task to parts of a `TaskInfo`, for the scheduler and the command. */
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { CommandInfo, TaskInfo } from '../../protocol/v1/index.ts'
import type { Secret, Volume } from '../../protocol/v1/resources.ts'
import { defined } from '../base/defined.ts'
import { volumesOfInputs } from './inputs.ts'
import { linuxInfoOf, rlimitInfoOf } from './linux-spec.ts'
import type { TaskDocument } from './task-spec.ts'

/** The document of a task, and what only options of `meseta run` can say. */
export interface TaskDescription extends Partial<Omit<TaskDocument, 'limits'>> {
  readonly limits?: Readonly<Record<string, number | 'none' | undefined>> | undefined
}

/** What the launch adds to the container that a description asks for. */
export interface ContainerAdditions
  extends Pick<ContainerInfo, 'volumes' | 'network_infos' | 'rlimit_info' | 'stdin' | 'tty_info'> {
  readonly isInGroup?: boolean
}

/** The directory that all tasks of a group see, in each of their sandboxes. */
export const SHARED = 'shared'

export function commandOf(command: TaskDocument['command'], args?: readonly string[]): CommandInfo {
  if (command === undefined) return { shell: false, ...(args && { arguments: [...args] }) }
  return typeof command === 'string'
    ? { shell: true, value: command }
    : { shell: false, value: command[0] as string, arguments: [...command, ...(args ?? [])] }
}

export function limitsOf({ limits = {} }: TaskDescription): TaskInfo['limits'] {
  const all = Object.entries(limits).flatMap(([name, limit]) =>
    limit === undefined ? [] : [[name, { value: limit === 'none' ? 'Infinity' : limit }] as const],
  )
  return all.length === 0 ? undefined : Object.fromEntries(all)
}

/** Undefined for a plain process. */
export function containerOf(
  task: TaskDescription,
  { isInGroup, volumes: added = [], ...more }: ContainerAdditions = {},
): ContainerInfo | undefined {
  const { command, args, image, image_user, workdir, output_max } = task
  // As in Docker. Documents do not store this default, because a new field would replace their instances.
  const { stop_signal = image === undefined ? undefined : 'image' } = task
  const rlimit_info = rlimitInfoOf(task)
  const linux_info = {
    ...linuxInfoOf(task),
    // Otherwise it would share the group's limits.
    ...(isInGroup && { share_cgroups: false }),
  }
  const volumes = [...(isInGroup ? sharedVolumes(task) : []), ...volumesOf(task), ...added]
  const fields: Omit<ContainerInfo, 'type'> = {
    ...(image !== undefined && { mesos: { image: { type: 'DOCKER', docker: { name: image } } } }),
    ...(command === undefined && args !== undefined && { replace_cmd: true }),
    ...(image_user === true && { image_user }),
    ...defined({ stop_signal, workdir }),
    ...(output_max !== undefined && { output_max: output_max === 'none' ? 0 : output_max }),
    ...(Object.keys(linux_info).length > 0 && { linux_info }),
    ...(rlimit_info !== undefined && { rlimit_info }),
    ...(volumes.length > 0 && { volumes }),
    ...more,
  }
  return Object.keys(fields).length === 0 ? undefined : { type: 'MESOS', ...fields }
}

/** The secrets that are variables. The others are files, and so volumes of the container. */
export function secretVariables(task: TaskDescription): Record<string, Secret> {
  return Object.fromEntries(secretsOf(task).filter(([name]) => !isFile(name)))
}

/** A directory in the sandbox of a group's executor. */
export function parentVolume(path: string, container_path = path): Volume {
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path } } as const
  return { container_path, mode: 'RW', source }
}

/** Only names: the agent looks up the values. */
function secretsOf({ secrets = {} }: TaskDescription): Array<readonly [name: string, Secret]> {
  return Object.entries(secrets).map(([variable, name]) => [
    variable,
    { type: 'REFERENCE', reference: { name } },
  ])
}

function isFile(name: string): boolean {
  return name.includes('/')
}

function volumesOf(task: TaskDescription): Volume[] {
  const ofHost = (task.volumes ?? []).map((volume): Volume => {
    const [host_path = '', container_path = '', mode] = volume.split(':')
    return { host_path, container_path, mode: mode === 'ro' ? 'RO' : 'RW' }
  })
  const files = secretsOf(task)
    .filter(([name]) => isFile(name))
    .map(([container_path, secret]): Volume => {
      return { container_path, mode: 'RO', source: { type: 'SECRET', secret } }
    })
  return [...ofHost, ...volumesOfInputs(task.inputs), ...files]
}

function sharedVolumes({ shared }: TaskDescription): Volume[] {
  const paths = shared === undefined ? [SHARED] : [SHARED, shared]
  return paths.map((path) => parentVolume(SHARED, path))
}
