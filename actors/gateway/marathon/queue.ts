/** `/v2/queue`: apps with missing instances, and why they wait. */
import { RetryService } from '../../../protocol/work/index.ts'
import { appOf, type Service } from './app-definition.ts'
import { allServices, pathsOf, requireService } from './dependencies.ts'
import { lastDeployment, timeOf } from './deployment-state.ts'
import { isForPython } from './python-client.ts'
import type { RequestContext } from './request-context.ts'
import { marathonResponse } from './responses.ts'

export async function showQueue({ query, deps }: RequestContext): Promise<Response> {
  const services = await allServices(deps)
  const path = pathsOf(services)
  const now = deps.clock.now() / 1000
  const queue = services.flatMap((service) => {
    const count = missingOf(service)
    if (count <= 0) return []
    const { state, retry_at = now, role = '*', failures } = service
    return {
      app: appOf(service, path),
      count,
      delay: { timeLeftSeconds: Math.max(Math.ceil(retry_at - now), 0), overdue: retry_at <= now },
      since: timeOf(Math.max(lastDeployment(service).started, failures?.at(-1)?.ended ?? 0)),
      processedOffersSummary: summaryOf(service),
      ...(!isForPython(query) && {
        role,
        ...(state.reason !== undefined && { reason: state.reason }),
      }),
    }
  })
  return marathonResponse(200, { queue })
}

/** An update also waits for instances, while the old ones still run. */
function missingOf({ state, instances }: Service): number {
  const isReplacing = state.state === 'updating' || state.state === 'reverting'
  const alive = instances.filter(
    (task) =>
      !['ending', 'unreachable'].includes(task.state) &&
      task.index < state.count &&
      (!isReplacing || task.version === state.version),
  )
  return state.count - new Set(alive.map(({ index }) => index)).size
}

/** Marathon's reasons in its order, and the scheduler's word for each. */
const reasons = {
  UnfulfilledRole: 'role',
  UnfulfilledConstraint: 'place',
  NoCorrespondingReservationFound: 'volume',
  AgentMaintenance: 'maintenance',
  InsufficientCpus: 'cpus',
  InsufficientMemory: 'mem',
  InsufficientDisk: 'disk',
  InsufficientGpus: 'gpus',
  InsufficientPorts: 'ports',
}

/** Counts the last offer of each agent. Those that one step declines do not reach the next. */
function summaryOf({ unfit }: Service): object {
  const offers = Object.values(unfit).reduce((sum, count) => sum + count, 0)
  let left = offers
  const steps = Object.entries(reasons).map(([reason, word]) => {
    const step = { reason, declined: unfit[word] ?? 0, processed: left }
    left -= step.declined
    return step
  })
  return {
    processedOffersCount: offers,
    unusedOffersCount: offers,
    rejectSummaryLastOffers: steps,
    rejectSummaryLaunchAttempt: steps,
  }
}

/** Failed instances restart at once instead of after their pause. */
export async function resetDelay({ id, deps }: RequestContext): Promise<Response> {
  const { state } = await requireService(id, deps)
  await deps.ask(RetryService, { retry_service: { name: state.name } })
  return new Response(null, { status: 204 })
}
