/**
 * The deployments of a service. One begins whenever its version or its count changes, and is done
 * when the instances match. They only report what happens: no decision depends on them. Pure.
 */
import { hasNeededInstances, isGlobal } from '../global.ts'
import { indexesOf } from '../scaling/indexes.ts'
import { type Deployment, type Service, versionOf } from '../service.ts'

const DEPLOYMENTS_MAX = 25

/** Gives a service its first deployment. */
export function initDeployments(service: Service): void {
  const { target, count, stable, update } = service
  const started_ms = announcedMs(service) || (versionOf(service)?.created_ms ?? service.created_ms)
  const isDone = update === undefined && stable !== undefined
  service.deployments = [
    { number: target, version: target, count, started_ms, ...(isDone && { outcome: 'done' }) },
  ]
}

/** Begins or ends a deployment if it is time to. Returns whether it did. */
export function trackDeployments(service: Service, nowMs: number): boolean {
  const { target, count, outcome, deployments = [] } = service
  const last = deployments.at(-1)
  if (last === undefined) return false
  if (last.version === target && last.count === count)
    return isComplete(service, nowMs) && endDeployment(service, 'done')
  const { scale, mode } = service.document
  // A count that follows the load or the hosts does not interrupt a deployment.
  if (last.version === target && last.outcome === undefined && (scale || mode === 'global')) {
    service.deployments = deployments.with(-1, { ...last, count })
    return true
  }
  const hasFailed = outcome?.version === last.version && outcome.reason !== 'done'
  if (hasFailed) endDeployment(service, 'failed', outcome.reason)
  else endDeployment(service, 'replaced')
  const announced = announcedMs(service)
  // Clients identify a deployment by its time, so no two may have the same.
  const started_ms = announced > last.started_ms ? announced : Math.max(nowMs, last.started_ms + 1)
  const next = { number: last.number + 1, version: target, count, started_ms }
  service.deployments = [...(service.deployments ?? []), next].slice(-DEPLOYMENTS_MAX)
  return true
}

/** Returns false if the last deployment has already ended. */
export function endDeployment(
  service: Service,
  outcome: NonNullable<Deployment['outcome']>,
  reason?: string,
): boolean {
  const { deployments = [] } = service
  const last = deployments.at(-1)
  if (last === undefined || last.outcome !== undefined) return false
  // A new list, because a plan shares the old one with the stored service.
  service.deployments = deployments.with(-1, { ...last, outcome, ...(reason && { reason }) })
  return true
}

function isComplete(service: Service, nowMs: number): boolean {
  const { count, members, update, deployments = [] } = service
  if (deployments.at(-1)?.outcome !== undefined) return false
  // Scaling does not resume a paused update, so it cannot wait for that.
  const onlyScales = update?.paused !== undefined && deployments.at(-2)?.version === service.target
  if (update !== undefined && count > 0 && !onlyScales) return false
  const indexes = new Set(indexesOf(service))
  const isLeft = members.some(({ index, state }) => !indexes.has(index) && state !== 'unreachable')
  return (!isLeft || isGlobal(service)) && hasNeededInstances(service, nowMs)
}

/** The tasks of a Marathon app are told the time of their version, and the API must show the same. */
function announcedMs(service: Service): number {
  return Date.parse(versionOf(service)?.template.env.MARATHON_APP_VERSION ?? '') || 0
}
