/** Describes tasks to the master. */

import type { NetworkInfo } from '../../../protocol/v1/container.ts'
import type {
  CommandInfo,
  ContainerInfo,
  HealthCheck,
  TaskInfo,
} from '../../../protocol/v1/index.ts'
import type { Secret, Volume } from '../../../protocol/v1/resources.ts'
import { partTaskId } from '../../../protocol/work/names.ts'
import { boundingCapabilities } from '../../../src/containers/images/index.ts'
import { networkOf, ownPorts, protocolOf, tcpPortNames } from '../../../src/workloads/network.ts'
import { partsOf } from '../../../src/workloads/parts.ts'
import type { HealthDocument, TaskDocument, Template } from '../../../src/workloads/spec.ts'
import { additionsFor, type PlacedTask } from './additions.ts'
import type { Placement } from './fit.ts'
import type { TaskGroup } from './groups.ts'
import { withNodeCommand } from './node-task.ts'

/** The directory that all tasks of an instance see, in each of their sandboxes. */
const SHARED = 'shared'

/** One task of an instance, with all resources of the instance. */
export function taskInfoOf(
  placedTask: PlacedTask,
  peers: Readonly<Record<string, string>>,
): TaskInfo {
  const { group, pendingTask, taskId, placed, template, part } = placedTask
  const task = withNodeCommand(placedTask)
  const { offer, resources, ports } = placed
  const own = ownPorts(template.ports, ports)
  const { command, args, env, user, health, fetch = [] } = task
  const added = additionsFor(placedTask)
  const container = containerOf({ ...placedTask, task }, added.volumes)
  const uris = [...fetch.map((value) => ({ value })), ...added.uris]
  const labels = Object.entries(added.labels).map(([key, value]) => ({ key, value }))
  const limits = Object.entries(task.limits ?? {})
  const variables = {
    ...(task.port_variables !== false && { ...portVariables(own), HOST: offer.hostname }),
    ...group.variables(pendingTask),
    ...peers,
    ...added.variables,
    ...Object.fromEntries(secretsOf(task).filter(([name]) => !isFile(name))),
    // Last, because a run may replace a secret with a value of its own.
    ...env,
  }
  const environment = {
    variables: Object.entries(variables).map(([name, value]) =>
      typeof value === 'string'
        ? { name, type: 'VALUE' as const, value }
        : { name, type: 'SECRET' as const, secret: value },
    ),
  }
  const numbered = Object.entries(part === undefined ? ports : {}).map(([name, number]) => ({
    name,
    number,
    protocol: protocolOf(template.ports[name]),
  }))
  const checked = Object.fromEntries(
    tcpPortNames(template.ports).map((name) => [name, own[name] ?? 0]),
  )
  return {
    name: part === undefined ? group.name : `${group.name}.${part}`,
    task_id: { value: part === undefined ? taskId : partTaskId(taskId, part) },
    agent_id: offer.agent_id,
    resources: [...resources],
    command: {
      ...commandOf(command, args),
      environment,
      ...(user !== undefined && { user }),
      ...(uris.length > 0 && { uris }),
    },
    ...(container !== undefined && { container }),
    ...(limits.length > 0 && {
      limits: Object.fromEntries(
        limits.map(([name, value]) => [
          name,
          { value: value === 'none' ? 'Infinity' : (value as number) },
        ]),
      ),
    }),
    ...(labels.length > 0 && { labels: { labels } }),
    ...killPolicy(group),
    ...(health !== undefined && { health_check: healthCheck(health, checked, environment) }),
    ...(numbered.length > 0 && {
      discovery: { visibility: 'CLUSTER' as const, name: group.name, ports: { ports: numbered } },
    }),
  }
}

function killPolicy({
  killGrace,
  drainDelay,
  drainsLast,
}: TaskGroup): Pick<TaskInfo, 'kill_policy'> {
  if (killGrace === undefined && drainDelay === undefined && !drainsLast) return {}
  const period = (seconds: number) => ({ nanoseconds: Math.round(seconds * 1e9) })
  return {
    kill_policy: {
      ...(killGrace !== undefined && { grace_period: period(killGrace) }),
      ...(drainDelay !== undefined && { drain_delay: period(drainDelay) }),
      ...(drainsLast && { drain_last: true }),
    },
  }
}

/** Only names: the agent looks up the values. */
function secretsOf({ secrets = {} }: TaskDocument): Array<readonly [name: string, Secret]> {
  return Object.entries(secrets).map(([variable, name]) => [
    variable,
    { type: 'REFERENCE', reference: { name } },
  ])
}

function isFile(name: string): boolean {
  return name.includes('/')
}

function containerOf(
  { group, pendingTask, placed, template, task }: PlacedTask,
  added: readonly Volume[],
): ContainerInfo | undefined {
  const { command, args, image, image_user, stop_signal, workdir, cap_add = [] } = task
  const isInGroup = partsOf(template).length > 0
  // The network of a group belongs to its executor.
  const network = isInGroup ? undefined : networkInfo(template, placed.ports)
  const isFresh = group.isFresh?.(pendingTask.version) === true
  const linux_info = {
    ...(cap_add.length > 0 && boundingCapabilities(image !== undefined, cap_add)),
    // Otherwise its limits would be those of the group.
    ...(isInGroup && { share_cgroups: false }),
  }
  const fields = {
    ...(command === undefined && args !== undefined && { replace_cmd: true }),
    ...(image_user === true && { image_user }),
    ...(stop_signal !== undefined && { stop_signal }),
    ...(workdir !== undefined && { workdir }),
    ...(Object.keys(linux_info).length > 0 && { linux_info }),
    ...(network !== undefined && { network_infos: [network] }),
    ...(image !== undefined && {
      mesos: {
        image: {
          type: 'DOCKER' as const,
          docker: { name: image },
          ...(isFresh && { cached: false }),
        },
      },
    }),
  }
  const volumes = [...(isInGroup ? sharedVolumes(task) : []), ...volumesOf(task), ...added]
  const isPlain = Object.keys(fields).length + volumes.length === 0
  return isPlain ? undefined : { type: 'MESOS', ...fields, volumes }
}

function volumesOf(task: TaskDocument): Volume[] {
  const ofHost = (task.volumes ?? []).map((volume): Volume => {
    const [host_path = '', container_path = '', mode] = volume.split(':')
    return { host_path, container_path, mode: mode === 'ro' ? 'RO' : 'RW' }
  })
  const files = secretsOf(task)
    .filter(([name]) => isFile(name))
    .map(([container_path, secret]): Volume => {
      return { container_path, mode: 'RO', source: { type: 'SECRET', secret } }
    })
  return [...ofHost, ...files]
}

function sharedVolumes({ shared }: TaskDocument): Volume[] {
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: SHARED } } as const
  const paths = shared === undefined ? [SHARED] : [SHARED, shared]
  return paths.map((container_path) => ({ container_path, mode: 'RW', source }))
}

export function networkInfo(
  template: Template,
  ports: Placement['ports'],
): NetworkInfo | undefined {
  const name = networkOf(template)
  if (name === undefined) return undefined
  const own = ownPorts(template.ports, ports)
  const port_mappings = Object.entries(ports).map(([port, host_port]) => ({
    host_port,
    container_port: own[port] ?? host_port,
    ...(protocolOf(template.ports[port]) === 'udp' && { protocol: 'udp' }),
  }))
  return { name, ...(port_mappings.length > 0 && { port_mappings }) }
}

export function commandOf(command: Template['command'], args?: readonly string[]): CommandInfo {
  if (command === undefined) return { shell: false, ...(args && { arguments: [...args] }) }
  return typeof command === 'string'
    ? { shell: true, value: command }
    : { shell: false, value: command[0] as string, arguments: [...command, ...(args ?? [])] }
}

function healthCheck(
  { http, tcp, command, port, interval, timeout, failures, grace }: HealthDocument,
  ports: Placement['ports'],
  environment: NonNullable<CommandInfo['environment']>,
): HealthCheck {
  const number = ports[tcp ?? port ?? ''] ?? Object.values(ports)[0] ?? 0
  return {
    delay_seconds: 0,
    interval_seconds: interval,
    timeout_seconds: timeout,
    // An executor would kill the task at its first failure for 0 too, as in Mesos.
    consecutive_failures: failures || 2 ** 32 - 1,
    grace_period_seconds: grace,
    ...(http !== undefined && { type: 'HTTP', http: { port: number, path: http } }),
    ...(tcp !== undefined && { type: 'TCP', tcp: { port: number } }),
    ...(command !== undefined && {
      type: 'COMMAND',
      command: { ...commandOf(command), environment },
    }),
  }
}

/** `PORT` and `PORT0` for the first port, `PORT1` for the second, and `PORT_HTTP` by name. */
function portVariables(ports: Readonly<Record<string, number>>): Record<string, string> {
  const variables: Record<string, string> = {}
  for (const [index, [name, number]] of Object.entries(ports).entries()) {
    if (index === 0) variables.PORT = String(number)
    variables[`PORT${index}`] = String(number)
    variables[`PORT_${name.toUpperCase().replaceAll('-', '_')}`] = String(number)
  }
  return variables
}
