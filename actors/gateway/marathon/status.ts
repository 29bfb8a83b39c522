/** What Marathon reports about a running app: its tasks, their numbers, and the last failure. */
import type { WorkTask } from '../../../protocol/work/index.ts'
import { networkOf } from '../../../src/workloads/network.ts'
import { idOf, type Service } from './app-definition.ts'
import type { Dependencies } from './dependencies.ts'
import {
  deploymentId,
  isDeploying,
  lastDeployment,
  timeOf,
  versionOfTask,
} from './deployment-state.ts'
import { servicePortsOf } from './ports.ts'

export const taskStates: Readonly<Record<WorkTask['state'], string>> = {
  starting: 'TASK_STAGING',
  running: 'TASK_RUNNING',
  available: 'TASK_RUNNING',
  unreachable: 'TASK_UNREACHABLE',
  ending: 'TASK_KILLING',
}

export function tasksOf(service: Service, tasks = service.instances): object[] {
  const servicePorts = servicePortsOf(service.document)
  // Of an instance in a network of its own, the scheduler knows only the address of the host.
  const isOnHost = networkOf(service.document) === undefined
  return tasks.map((task) => {
    const ports = Object.values(task.ports)
    return {
      appId: idOf(service),
      host: task.hostname,
      id: task.task_id,
      ipAddresses: isOnHost && task.address !== undefined ? [ipAddressOf(task.address)] : [],
      ports,
      // Clients pair them with the ports, of which a task of an older version may have more.
      servicePorts: ports.map((_, index) => servicePorts[index] ?? 0),
      slaveId: task.agent_id,
      stagedAt: timeOf(task.launched),
      ...(task.started !== undefined && { startedAt: timeOf(task.started) }),
      state: taskStates[task.state],
      version: versionOfTask(service, task),
      healthCheckResults: healthResultsOf(service, task),
      localVolumes: [],
      role: service.role,
    }
  })
}

export function ipAddressOf(ipAddress: string): object {
  return { ipAddress, protocol: ipAddress.includes(':') ? 'IPv6' : 'IPv4' }
}

/** Undefined until the first check has ended. */
function isHealthy({ document }: Service, { state, healthy }: WorkTask): boolean | undefined {
  if (taskStates[state] !== 'TASK_RUNNING') return undefined
  // An instance of an earlier version may have no check, and then counts once it is available.
  return healthy ?? (document.health !== undefined && state === 'available' ? true : undefined)
}

function healthResultsOf(service: Service, task: WorkTask): object[] {
  const alive = isHealthy(service, task)
  if (alive === undefined) return []
  const { task_id, healthy_since } = task
  const success = healthy_since !== undefined && { firstSuccess: timeOf(healthy_since) }
  // The scheduler does not count failed checks.
  const consecutiveFailures = alive ? 0 : 1
  return [{ alive, consecutiveFailures, ...success, instanceId: task_id, taskId: task_id }]
}

const embeddable = [
  'tasks',
  'counts',
  'count',
  'deployments',
  'failures',
  'lastTaskFailure',
  'readiness',
  'taskStats',
]

/** Implements `embed`. Counts and deployments are always included. */
export function parseEmbed(query: readonly string[]) {
  const requested = query.map((each) => each.replace(/^(?:group\.)?apps?\./, ''))
  const missing = requested.filter((each) => !embeddable.includes(each))
  const ignored = missing.map((each) => `embed=${encodeURIComponent(each)}`).join('; ')
  const headers: Record<string, string> = ignored === '' ? {} : { 'meseta-left-out': ignored }
  return { embed: requested, headers }
}

/** Read-only fields of an app. @param embed `failures` means the tasks and the last failure */
export function statusFieldsOf(
  service: Service,
  embed: readonly string[],
  deps: Dependencies,
): object {
  const has = (...words: string[]) => words.some((each) => embed.includes(each))
  const { staged, running, healthy, unhealthy } = countsOf(service, service.instances)
  const id = deploymentId(service)
  const around = () => deps.groupDeployments.around(service.state.name, id)
  return {
    tasksStaged: staged,
    tasksRunning: running,
    tasksHealthy: healthy,
    tasksUnhealthy: unhealthy,
    deployments: isDeploying(service) ? [{ id: around()?.id ?? id }] : [],
    ...(has('tasks', 'failures') && { tasks: tasksOf(service) }),
    ...(has('lastTaskFailure', 'failures') && lastFailureOf(service)),
    ...(has('readiness') && { readinessCheckResults: [] }),
    ...(has('taskStats') && { taskStats: statisticsOf(service, deps.clock.now() / 1000) }),
  }
}

function countsOf(service: Service, tasks: readonly WorkTask[]) {
  const count = (test: (task: WorkTask) => boolean) => tasks.filter(test).length
  return {
    staged: count(({ state }) => state === 'starting'),
    running: count(({ state }) => taskStates[state] === 'TASK_RUNNING'),
    healthy: count((task) => isHealthy(service, task) === true),
    unhealthy: count((task) => isHealthy(service, task) === false),
  }
}

function lastFailureOf(service: Service): object | undefined {
  const failure = service.failures?.at(-1)
  if (failure === undefined) return undefined
  const { hostname, reason, task_id, agent_id, ended, version, exit_code } = failure
  const isKilled = failure.unhealthy && failure.failed_part === undefined
  return {
    lastTaskFailure: {
      appId: idOf(service),
      host: hostname,
      slaveId: agent_id,
      taskId: task_id,
      message: reason,
      state: isKilled ? 'TASK_KILLED' : exit_code === 0 ? 'TASK_FINISHED' : 'TASK_FAILED',
      timestamp: timeOf(ended),
      version: versionOfTask(service, { version, launched: ended }),
    },
  }
}

/** Marathon leaves out the sets that have no tasks. */
function statisticsOf(service: Service, now: number): object {
  const { instances, state } = service
  const sets = {
    startedAfterLastScaling: instances.filter(
      ({ launched }) => launched >= lastDeployment(service).started,
    ),
    withLatestConfig: instances.filter(({ version }) => version === state.version),
    withOutdatedConfig: instances.filter(({ version }) => version !== state.version),
    totalSummary: instances,
  }
  const statsOf = (tasks: readonly WorkTask[]) => {
    const ages = tasks
      .flatMap(({ started }) => (started === undefined ? [] : now - started))
      .sort((a, b) => a - b)
    const averageSeconds = ages.reduce((sum, age) => sum + age, 0) / ages.length
    const lifeTime = { averageSeconds, medianSeconds: ages[Math.floor(ages.length / 2)] }
    return { counts: countsOf(service, tasks), ...(ages.length > 0 && { lifeTime }) }
  }
  return Object.fromEntries(
    Object.entries(sets)
      .filter(([, tasks]) => tasks.length > 0)
      .map(([name, tasks]) => [name, { stats: statsOf(tasks) }]),
  )
}
