/** The metrics of an agent, under Mesos' names where there are any. */

import type { Metric } from '../../../protocol/v1/state.ts'
import type { TaskState } from '../../../protocol/v1/status.ts'
import { filter, isRevocable, type Resources, scalarMillis } from '../../../src/resources/index.ts'
import { readUtf8OrEmpty } from '../../../src/runtime/disk-text.ts'
import type { Context, Disk } from '../../../src/runtime/index.ts'
import type { HostSupport } from '../../containers/index.ts'
import { garbageCount } from '../disk/due.ts'
import { type ExecutorPhase, isLive } from '../phases.ts'
import { type AgentState, executorsOf } from '../state.ts'
import { usageOf } from '../usage/held.ts'

export async function agentMetrics(state: AgentState, cx: Context): Promise<Metric[]> {
  const values = { ...ownMetrics(state, cx.monotonic()), ...state.counts }
  const { host, disk } = cx.ports
  const system = { ...(await loadOf(disk)), ...(await memoryOf(disk, host.memory())) }
  const storage = await storageMetrics(state.support, disk)
  const all = { ...values, 'system/cpus_total': host.cpus(), ...system, ...storage }
  return Object.entries(all).map(([name, value]) => ({ name, value }))
}

function ownMetrics(state: AgentState, nowMs: number): Record<string, number> {
  const executors = executorsOf(state)
  const inPhase = (wanted: ExecutorPhase) =>
    executors.filter(({ phase }) => phase === wanted).length
  const tasks = executors.flatMap((each) => [...each.tasks.values()])
  const live = tasks.filter(isLive)
  const count = (name: TaskState) => live.filter((task) => task.state === name).length
  const { total, allocated, revocable } = usageOf(state, undefined)
  return {
    'slave/uptime_secs': (nowMs - state.startedMs) / 1000,
    'slave/registered': state.phase === 'RUNNING' ? 1 : 0,
    'slave/recovery_time_secs': state.recoveryMs / 1000,
    // An agent that cannot recover ends.
    'slave/recovery_errors': 0,
    'slave/frameworks_active': state.frameworks.size,
    'slave/executors_registering': inPhase('registering'),
    'slave/executors_running': inPhase('running'),
    'slave/executors_terminating': inPhase('terminating'),
    'slave/tasks_staging': count('TASK_STAGING'),
    'slave/tasks_starting': count('TASK_STARTING'),
    'slave/tasks_running': count('TASK_RUNNING'),
    'slave/tasks_killing': count('TASK_KILLING'),
    'slave/tasks_terminated': tasks.length - live.length,
    'slave/operations_unacknowledged': state.ledger.operations.size,
    'slave/executor_directory_max_allowed_age_secs': state.sandboxAgeMaxMs / 1000,
    'slave/gc/path_removals_pending': garbageCount(state),
    'slave/sandboxes_to_remove': garbageCount(state),
    ...shares('', total, allocated),
    ...shares('revocable_', filter(state.ledger.oversubscribed, isRevocable), revocable),
  }
}

/** Total, used amount and used fraction (0 to 1) for each kind of resource. */
function shares(kind: string, total: Resources, used: Resources): Record<string, number> {
  const each = ['cpus', 'gpus', 'mem', 'disk'].flatMap((name) => {
    const [all, taken] = [total, used].map((list) => (scalarMillis(list, name) ?? 0) / 1000)
    return [
      [`slave/${name}_${kind}total`, all],
      [`slave/${name}_${kind}used`, taken],
      [`slave/${name}_${kind}percent`, all ? taken! / all : 0],
    ]
  })
  return Object.fromEntries(each)
}

/** 0 on systems other than Linux. */
async function loadOf(disk: Disk): Promise<Record<string, number>> {
  const loads = (await readUtf8OrEmpty('/proc/loadavg', disk)).split(' ').map(Number)
  return Object.fromEntries(
    ['1min', '5min', '15min'].map((time, index) => [`system/load_${time}`, loads[index] || 0]),
  )
}

async function memoryOf(disk: Disk, total: number): Promise<Record<string, number>> {
  const free = /^MemFree: +(\d+) kB$/m.exec(await readUtf8OrEmpty('/proc/meminfo', disk))?.[1]
  return {
    'system/mem_total_bytes': total,
    'system/mem_free_bytes': Number(free ?? 0) * 1024,
  }
}

/** Metrics of what containers share on the disk, under Mesos' names: downloads and disk quotas. */
async function storageMetrics(
  { fetcher, disk: { quotas } }: HostSupport,
  disk: Disk,
): Promise<Record<string, number>> {
  const listed = (directory: string) => disk.list(directory).catch(() => [])
  const cached = await listed(fetcher.directory)
  const stats = await Promise.all(
    cached.map((name) => disk.stat(`${fetcher.directory}/${name}`).catch(() => undefined)),
  )
  const projects = quotas === undefined ? 0 : quotas.last - quotas.first + 1
  const taken = quotas === undefined ? [] : await listed(quotas.claims)
  return {
    'containerizer/fetcher/cache_size_total_bytes': fetcher.cacheBytes,
    'containerizer/fetcher/cache_size_used_bytes': stats.reduce(
      (sum, found) => sum + (found?.size ?? 0),
      0,
    ),
    'containerizer/mesos/disk/project_ids_total': projects,
    'containerizer/mesos/disk/project_ids_free': projects - taken.length,
  }
}
