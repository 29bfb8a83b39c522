/**
 * When a request with a priority also waits for tasks of its framework's jobs that started before it.
 * Such a task may run for days, and later jobs wait that long for the room that is kept beside it.
 * So it counts only if its job replaces its tasks, or once smaller jobs compete with the request.
 */
import type { Cluster } from '../cluster.ts'
import { waitingTasks } from '../demands.ts'
import type { Client, Demand } from '../model.ts'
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
  const isReplaced = ({ isStaggered, client }: Occupant) =>
    isStaggered && waitingJobs(cluster, demand, client!).length > 0
  return (occupant) => isOwnJob(demand, occupant) && (isContested || isReplaced(occupant))
}

function isOwnJob(demand: Demand, { kind, client }: Occupant): boolean {
  return kind === 'job' && client?.framework === demand.client.framework
}

function waitingJobs({ demands }: Cluster, { priority }: Demand, client: Client): Demand[] {
  const waits = (other: Demand) => other.priority < priority && waitingTasks(other) > 0
  return [...(demands.get(client)?.values() ?? [])].filter(waits)
}

/** Whether jobs in another role of the framework wait within its limit, or have started since the request. */
function hasRivalRole(cluster: Cluster, demand: Demand, census: Census): boolean {
  const isWithinLimit = ({ client, need }: Demand) =>
    need.amounts.every(({ number, millis }) => cluster.quotas.room(client.quota, number) >= millis)
  for (const client of demand.client.framework.clients.values()) {
    if (client !== demand.client && waitingJobs(cluster, demand, client).some(isWithinLimit))
      return true
  }
  const hasPassed = (each: Occupant) =>
    isOwnJob(demand, each) && each.client !== demand.client && each.startMs >= demand.sinceMs
  return [...census.values()].some((occupants) => occupants.some(hasPassed))
}
