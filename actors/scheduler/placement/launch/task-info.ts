/**
 * Translates a placed task into the `TaskInfo` that the master and the agent understand: its
 * command, variables, container, health check and ports.
 *
 * `template` describes the whole instance, and `task` the one task at hand. `part` is the name of
 * that task, and is absent for the main task.
 */

import type { TaskInfo } from '../../../../protocol/v1/index.ts'
import { sentFileOf } from '../../../../protocol/work/files.ts'
import { nodeNameOf, partTaskId } from '../../../../protocol/work/names.ts'
import { volumeOfFiles } from '../../../../protocol/work/task-files.ts'
import { missingInOffer } from '../../../../src/workloads/fit/features.ts'
import { urisOfInputs } from '../../../../src/workloads/inputs.ts'
import {
  hangVariables,
  healthOf,
  needsReadyFile,
  READY_FILE,
} from '../../../../src/workloads/module.ts'
import { networkOf, ownPorts, protocolOf, tcpPortNames } from '../../../../src/workloads/network.ts'
import { partsOf } from '../../../../src/workloads/parts.ts'
import {
  healthCheck,
  hostPortVariables,
  networkInfo,
  portVariables,
} from '../../../../src/workloads/port-info.ts'
import type { TaskDocument } from '../../../../src/workloads/spec.ts'
import { ownStorage } from '../../../../src/workloads/storage.ts'
import { longForm } from '../../../../src/workloads/task-files.ts'
import {
  commandOf,
  containerOf,
  limitsOf,
  secretVariables,
} from '../../../../src/workloads/task-info.ts'
import { COMPOSE_PROJECT_LABEL } from '../../../../src/workloads/task-spec.ts'
import { enteringWorkdir } from '../../../../src/workloads/workdir.ts'
import type { TaskGroup } from '../../core/groups.ts'
import { containerNamesOf } from './container-names.ts'
import type { PlacedTask } from './placed.ts'

/**
 * Describes one task of an instance. The result has all resources of the instance, which
 * task-group.ts then divides. Only the main task announces the ports, and has the time limit.
 *
 * Example: in the service `web`, the main task is named `web`, and its sidecar `logs` is named
 * `web.logs`.
 * @param peers variables with the addresses of the other instances
 */
export function taskInfoOf(
  placedTask: PlacedTask,
  peers: Readonly<Record<string, string>>,
): TaskInfo {
  const { group, pendingTask, taskId, placed, template, part } = placedTask
  const task = enteringWorkdir(withNodeCommand(placedTask))
  const { offer, resources, ports } = placed
  const own = ownPorts(template.ports, ports)
  const { command, args, env, user, health, fetch = [] } = task
  const container = containerInfoOf(task, placedTask)
  const uris = [...fetch.map((value) => ({ value })), ...urisOfInputs(task.inputs)]
  const limits = limitsOf(task)
  const variables = {
    ...(task.port_variables !== false && { ...portVariables(own), HOST: offer.hostname }),
    ...group.variables(pendingTask),
    ...peers,
    ...ownVariables(placedTask),
    ...secretVariables(task),
    // Later variables replace earlier ones. `env` is last, because a run may replace a secret with
    // a value of its own.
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
    ...(limits !== undefined && { limits }),
    ...killPolicy(group),
    ...(part === undefined && group.taskTimeLimit),
    ...(health !== undefined && {
      health_check: {
        ...healthCheck(health, checked, environment),
        ...(part === undefined && needsReadyFile(template) && { needs_ready_file: true }),
      },
    }),
    ...(numbered.length > 0 && {
      discovery: { visibility: 'CLUSTER' as const, name: group.name, ports: { ports: numbered } },
    }),
  }
}

function containerInfoOf(task: TaskDocument, placedTask: PlacedTask): TaskInfo['container'] {
  const { placed, template, policy } = placedTask
  const isInGroup = partsOf(template).length > 0
  // If an instance with parts has a network of its own, its executor creates that network, and the
  // tasks join it.
  const isShared = isInGroup && networkOf(template) !== undefined
  const network = isShared ? undefined : networkInfo(template, placed.ports)
  const names = containerNamesOf(placedTask)
  const described = containerOf(withDefaultSeccomp(task, placedTask), {
    isInGroup,
    volumes: Object.entries(task.files ?? {}).map(([path, file]) => {
      const { source = '', ...options } = longForm(file)
      return volumeOfFiles(path, { ...options, sha256: sentFileOf(source) })
    }),
    ...(network !== undefined && { network_infos: [network] }),
  })
  if (names.names === undefined && policy === undefined) return described
  return { type: 'MESOS', ...described, ...names, ...(policy && { network_policy: policy }) }
}

/**
 * Gives a service from a Compose file the default seccomp filter, as Docker would. A task without
 * an image, a privileged task, and a task on an agent without seccomp get none.
 *
 * The filter is added here and not in the document, because a new field in the document would
 * replace the instances of every project at its next `apply`.
 */
function withDefaultSeccomp(task: TaskDocument, { template, placed }: PlacedTask): TaskDocument {
  const isOfCompose = template.labels?.[COMPOSE_PROJECT_LABEL] !== undefined
  if (!isOfCompose || task.image === undefined || task.privileged) return task
  if (missingInOffer(placed.offer, ['seccomp']) !== undefined) return task
  return { ...task, seccomp: task.seccomp ?? 'default' }
}

/** How the agent stops the task. The group gives seconds, and the protocol wants nanoseconds. */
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

/**
 * The shell command for a document with a `module`. The agent sets `MESETA_COMMAND` to its own
 * `meseta`, and the task runs `meseta start` with that.
 */
const script = 'exec "$MESETA_COMMAND" start "$@"'

/**
 * Turns the main task of a document with a `module` into a Meseta node that runs the module. Any
 * other task stays as it is.
 */
function withNodeCommand(placed: PlacedTask): TaskDocument {
  const { group, pendingTask, taskId, template, task, part } = placed
  const { module } = template
  if (module === undefined || part !== undefined) return task
  // Each node needs a unique name. Without storage, an instance and its replacement run at the same
  // time, so the name comes from the task id. With storage they never do, and the name, from `db-0`
  // for instance 0 of `db`, stays the same across restarts.
  const name = nodeNameOf(
    ownStorage(template) === undefined ? taskId : `${group.name}-${pendingTask.index}`,
  )
  const options = ['--name', name, '--ready-file', READY_FILE]
  return {
    ...task,
    command: ['/bin/sh', '-c', script, 'meseta', ...options, `./${module}`],
    env: { ...hangVariables(template, group.run === undefined ? 'service' : 'job'), ...task.env },
    ...(group.run === undefined && { health: healthOf(template) }),
  }
}

/**
 * The variables that tell a task its resources, such as `MESETA_CPUS=2`, and its ports as other
 * hosts see them.
 */
function ownVariables({ task, template, placed }: PlacedTask): Record<string, string> {
  return {
    MESETA_CPUS: String(task.cpus ?? template.cpus ?? 0),
    MESETA_MEM: String(task.mem ?? template.mem ?? 0),
    MESETA_DISK: String(task.disk ?? template.disk ?? 0),
    MESETA_GPUS: String(template.gpus ?? 0),
    ...hostPortVariables('MESETA_HOST', placed),
  }
}
