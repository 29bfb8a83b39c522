/**
 * When a request with a priority also waits for tasks of its framework's jobs that started before it.
 * Such a task may run for days, and later jobs wait that long for the room that is kept beside it.
 * So it counts only if its job replaces its tasks, or once smaller jobs compete with the request.
 */
import type { Cluster } from '../cluster.ts'
import { waitingTasks } from '../demands.ts'
import type { Demand } from '../model.ts'
import { PASSING_MS } from '../tuning.ts'
import type { Census, Occupant } from './census.ts'

export function awaitedJobs(
  cluster: Cluster,
  demand: Demand,
  census: Census,
  nowMs: number,
): (occupant: Occupant) => boolean {
  const { priority, servedMs, passedMs } = demand
  if (priority === 0 || nowMs - servedMs >= cluster.settings.nominationTimeoutMs) return () => false
  const isContested = nowMs - passedMs >= PASSING_MS || hasRivalRole(cluster, demand, census)
  return (occupant) => isOwnJob(demand, occupant) && (isContested || occupant.isStaggered)
}

function isOwnJob(demand: Demand, { kind, client }: Occupant): boolean {
  return kind === 'job' && client?.framework === demand.client.framework
}

/** Whether jobs in another role of the framework wait, or have started since the request. */
function hasRivalRole({ demands }: Cluster, demand: Demand, census: Census): boolean {
  const waits = (other: Demand) => other.priority < demand.priority && waitingTasks(other) > 0
  for (const client of demand.client.framework.clients.values()) {
    if (client !== demand.client && [...(demands.get(client)?.values() ?? [])].some(waits))
      return true
  }
  const hasPassed = (each: Occupant) =>
    isOwnJob(demand, each) && each.client !== demand.client && each.startMs >= demand.sinceMs
  return [...census.values()].some((occupants) => occupants.some(hasPassed))
}
