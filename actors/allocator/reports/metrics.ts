/**
 * The metrics of allocation. They have Mesos' names, so that dashboards for Mesos can read them. A
 * run only counts itself and records its `Timings`. All other metrics are computed when somebody
 * asks. The model counts in thousandths, and the metrics in CPUs or megabytes: 1500 becomes 1.5.
 */

import type { Metric } from '../../../protocol/v1/index.ts'
import type { Durations } from '../../../src/base/metrics/percentiles.ts'
import type { Cluster } from '../cluster.ts'
import { Projection } from '../preemption/projection.ts'
import type { Quota } from '../quotas/quota.ts'
import { waitingTasks } from '../requests/demands.ts'
import { ROOT } from '../shares/share-tree.ts'

/** Durations of runs. */
export interface Timings {
  /** The sum of a run's slices. Three slices of 6 ms count as 18 ms, however far apart they are. */
  readonly run: Durations
  /** Time from the request to the start of the run. */
  readonly latency: Durations
}

/**
 * All metrics, sorted by name, so that their order does not depend on when roles were added. Visits
 * each role, client, quota and demand, but no agent.
 */
export function measure(cluster: Cluster, { run, latency }: Timings): Metric[] {
  const all: Record<string, number> = {
    'allocator/mesos/allocation_runs': cluster.runs,
    ...run.gauges('allocator/mesos/allocation_run_ms'),
    ...latency.gauges('allocator/mesos/allocation_run_latency_ms'),
    ...resourceGauges(cluster),
    ...roleGauges(cluster),
    ...waitingGauges(cluster),
  }
  for (const quota of cluster.quotas) Object.assign(all, quotaGauges(cluster, quota))
  return Object.entries(all)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ({ name, value }))
}

/** Only the three resources for which Mesos has these metrics. */
function resourceGauges({ tree, names }: Cluster): Record<string, number> {
  const gauges: Record<string, number> = {}
  for (const name of ['cpus', 'mem', 'disk']) {
    const { total, held } = tree.amounts(ROOT, names.number(name))
    gauges[`allocator/mesos/resources/${name}/total`] = total / 1000
    gauges[`allocator/mesos/resources/${name}/offered_or_allocated`] = held / 1000
  }
  return gauges
}

/**
 * The metric of filters counts the agents for which a client has any, because counting each filter
 * would visit every such agent. Expired filters count until a run removes them.
 */
function roleGauges({ roles, tree, frameworks }: Cluster): Record<string, number> {
  const gauges: Record<string, number> = {}
  for (const { path, node } of roles) {
    gauges[`allocator/mesos/roles/${path}/shares/dominant`] = tree.dominantShare(node)
  }
  for (const { clients } of frameworks.values()) {
    for (const { role, filters } of clients.values()) {
      const name = `allocator/mesos/offer_filters/roles/${role}/active`
      gauges[name] = (gauges[name] ?? 0) + filters.size
    }
  }
  return gauges
}

/**
 * The waiting tasks of each role. Empty if preemption is off, because a `Projection` needs the
 * pending offers of each client, which are tracked in the state of preemption.
 *
 * `tasks_waiting_for_room` leaves out the tasks that more agents would not help: unsatisfiable
 * tasks, and tasks beyond the role's limit. If 10 tasks wait and the limit allows 4, the two
 * metrics are 10 and 4. For a gang, they are 10 and 0.
 */
function waitingGauges(cluster: Cluster): Record<string, number> {
  const { preemption } = cluster
  const gauges: Record<string, number> = {}
  if (preemption === undefined || cluster.demands.size === 0) return gauges
  const projection = new Projection(cluster, preemption, [])
  const add = (name: string, tasks: number) => {
    gauges[name] = (gauges[name] ?? 0) + tasks
  }
  for (const [{ role }, demands] of cluster.demands) {
    for (const demand of demands.values()) {
      const tasks = waitingTasks(demand)
      const allowed = demand.isUnsatisfiable ? 0 : Math.min(tasks, projection.withinLimit(demand))
      add(`allocator/mesos/roles/${role}/tasks_waiting`, tasks)
      const forRoom = demand.together && allowed < tasks ? 0 : allowed
      add(`allocator/mesos/roles/${role}/tasks_waiting_for_room`, forRoom)
    }
  }
  return gauges
}

/**
 * A quota's vectors have an entry for every resource name. A guarantee of 0 and an infinite limit
 * mean that the operator has set none, so they get no metric. A resource with neither is left out.
 */
function quotaGauges(
  { names }: Cluster,
  { role, guarantees, limits, consumed }: Quota,
): Record<string, number> {
  const gauges: Record<string, number> = {}
  for (const [number, amount] of consumed.entries()) {
    const guarantee = guarantees[number]!
    const limit = limits[number]!
    if (guarantee === 0 && limit === Number.POSITIVE_INFINITY) continue
    const prefix = `allocator/mesos/quota/roles/${role}/resources/${names.name(number)}`
    if (guarantee > 0) gauges[`${prefix}/guarantee`] = guarantee / 1000
    if (limit < Number.POSITIVE_INFINITY) gauges[`${prefix}/limit`] = limit / 1000
    gauges[`${prefix}/consumed`] = amount / 1000
  }
  return gauges
}
