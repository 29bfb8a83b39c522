/** Metrics of one agent in Prometheus' conventions. */

import type { ContainerState } from '../../../protocol/v1/index.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { byLabel, type Family, type Sample, single } from '../../../src/base/metrics/prometheus.ts'
import type { MetricValues } from './cluster-families.ts'

const liveStates = ['staging', 'starting', 'running', 'killing'] as const
const endStates = ['finished', 'failed', 'killed', 'error', 'lost', 'gone'] as const

/** @param values by their names in the agent's GET_METRICS */
export function agentFamilies(
  values: MetricValues,
  containers: readonly ContainerState[],
): Family[] {
  const own = (name: string) => values.get(`slave/${name}`)
  const named = (names: readonly string[], prefix: string, factor = 1) =>
    Object.fromEntries(
      names.map((name) => {
        const value = own(prefix.replace('*', name))
        return [name, value === undefined ? undefined : value * factor]
      }),
    )
  const resources = ([suffix, names, factor]: readonly [string, readonly string[], number]) =>
    [
      ['capacity', 'total', 'Total resources of the agent.'],
      ['allocated', 'used', 'Resources used by tasks and executors.'],
    ].map(([name, measured, help = '']) =>
      byLabel(
        'gauge',
        `meseta_agent_resources_${name}${suffix}`,
        help,
        'resource',
        named(names, `*_${measured}`, factor),
      ),
    )
  return [
    single(
      'gauge',
      'meseta_agent_registered',
      'Whether the agent is registered with a master.',
      own('registered'),
    ),
    single(
      'gauge',
      'meseta_agent_uptime_seconds',
      'Seconds since the agent started.',
      own('uptime_secs'),
    ),
    byLabel(
      ...(['gauge', 'meseta_agent_tasks', 'Number of active tasks by state.', 'state'] as const),
      named(liveStates, 'tasks_*'),
    ),
    byLabel(
      ...(['counter', 'meseta_agent_tasks_ended_total', 'Ended tasks by state.', 'state'] as const),
      named(endStates, 'tasks_*'),
    ),
    byLabel(
      ...(['gauge', 'meseta_agent_executors', 'Number of executors by phase.', 'phase'] as const),
      named(['registering', 'running', 'terminating'], 'executors_*'),
    ),
    ...resources(['', ['cpus', 'gpus'], 1]),
    ...resources(['_bytes', ['mem', 'disk'], mebibyte]),
    ...containerFamilies(containers),
  ]
}

const measures = [
  ['counter', 'cpu_seconds_total', 'CPU time of the container.'],
  ['gauge', 'memory_bytes', 'Memory in use by the container.'],
  ['gauge', 'memory_limit_bytes', 'Memory limit of the container.'],
  ['gauge', 'disk_bytes', 'Disk space in use by the sandbox.'],
] as const

/** One series for each executor; a plain command is its own executor, with the id of its task. */
function containerFamilies(containers: readonly ContainerState[]): Family[] {
  return measures.map(([type, name, help]): Family => {
    const samples = containers.flatMap((container): Sample[] => {
      const { framework_id, executor_id, resource_statistics } = container
      const value = resource_statistics && valuesOf(resource_statistics)[name]
      if (framework_id === undefined || executor_id === undefined || value === undefined) return []
      return [{ labels: { framework: framework_id.value, executor: executor_id.value }, value }]
    })
    return { name: `meseta_container_${name}`, type, help, samples }
  })
}

type Statistics = NonNullable<ContainerState['resource_statistics']>

function valuesOf(
  statistics: Statistics,
): Record<(typeof measures)[number][1], number | undefined> {
  const { cpus_user_time_secs: user, cpus_system_time_secs: system = 0 } = statistics
  return {
    cpu_seconds_total: user === undefined ? undefined : user + system,
    memory_bytes: statistics.mem_total_bytes ?? statistics.mem_rss_bytes,
    memory_limit_bytes: statistics.mem_limit_bytes,
    disk_bytes: statistics.disk_used_bytes,
  }
}
