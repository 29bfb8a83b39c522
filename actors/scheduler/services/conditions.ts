/** Whether the entries of a service's `after` let its instances start. Pure. */
import {
  conditionOf,
  type Dependency,
  dependencyName,
  mayComplete,
} from '../../../src/workloads/lifecycle.ts'
import { completedIn, completedInstances, succeeded } from './completions.ts'
import { neededCount } from './global.ts'
import {
  availableCount,
  isScaledToZero,
  type Service,
  versionOf,
  versionToLaunch,
} from './service.ts'
import { generationOf } from './updates/versions.ts'

/** An entry whose condition does not hold. */
export interface Awaited extends Unmet {
  /** Its full name. */
  readonly service: string
}

interface Unmet {
  /** Completes "waits for". */
  readonly text: string
  /** It is on its way to complete, which may take any time. */
  readonly isWorking?: boolean
  /** Why it will not complete for this version of the service that waits. */
  readonly failure?: string
}

export function awaitedBy(
  service: Service,
  find: (name: string) => Service | undefined,
  nowMs: number,
): Awaited[] {
  return service.document.after.flatMap((entry) => {
    const name = dependencyName(entry)
    const found = unmet(service, entry, find(name), nowMs)
    return found ? { ...found, service: name } : []
  })
}

function unmet(
  service: Service,
  entry: Dependency,
  other: Service | undefined,
  nowMs: number,
): Unmet | undefined {
  if (other === undefined) return { text: `${dependencyName(entry)}, which does not exist` }
  const condition = conditionOf(entry)
  if (condition === 'success') return unmetSuccess(service, other)
  // The demand may come from the service that waits.
  if (isScaledToZero(other)) return undefined
  if (condition === 'available') return unmetAvailability(service, other, nowMs)
  if (completedInstances(other).size > 0) return undefined
  const runs = other.members.some(({ state, ending }) => state === 'running' && ending !== true)
  return runs ? undefined : { text: `${other.name} to start` }
}

function unmetAvailability(service: Service, other: Service, nowMs: number): Unmet | undefined {
  if (availableCount(other, nowMs) > 0) return undefined
  const completed = [...succeeded(completedInstances(other)).values()]
  if (completed.length === 0) return { text: other.name }
  // A repeated setup step may end before its first check. That must not block restarts for good.
  if (hasWorked(service) || completed.some(({ never_healthy }) => !never_healthy)) return undefined
  return { text: `${other.name}, which has exited without passing its health check` }
}

function unmetSuccess(service: Service, setup: Service): Unmet | undefined {
  const { name, document, target, outcome, failures, count } = setup
  const text = `${name} to complete`
  if (!mayComplete(document)) return { text: `${text}, which needs restart = "on-failure"` }
  const isNew = !hasWorked(service)
  // After a revert, the former version counts as complete. The new dependents need more than that.
  const hasFailed = outcome !== undefined && outcome.reason !== 'done'
  if (isNew && hasFailed && outcome.ended_ms >= wantedSinceMs(service)) {
    const failure = `the update of ${name} to version ${outcome.version} has failed`
    return { text: `${text}, whose update to version ${outcome.version} has failed`, failure }
  }
  const ended = isNew ? completedIn(setup, target) : completedInstances(setup)
  const { size } = succeeded(ended)
  if (size >= Math.max(1, neededCount(setup))) return undefined
  if (size < ended.size) return { text: `${text}, which has failed` }
  const isFailing = Object.values(failures).some(({ version }) => version === target)
  return { text, isWorking: count > 0 && !isFailing }
}

/** Whether the instances that it launches now are like some that have worked before. */
function hasWorked(service: Service): boolean {
  const { stable } = service
  const launched = generationOf(service, versionToLaunch(service))
  const triesCanaries = service.update?.promoted === false && service.update.paused === undefined
  return stable !== undefined && !triesCanaries && generationOf(service, stable) === launched
}

function wantedSinceMs(service: Service): number {
  return service.update?.started_ms ?? versionOf(service)?.created_ms ?? service.created_ms
}
