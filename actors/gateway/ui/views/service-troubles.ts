/** Which services need a person now. The pages show these in red, and not failures that are over. */
import { GetServices, type ServiceState } from '../../../../protocol/work/index.ts'
import type { ReasonCode } from '../../../../protocol/work/reasons.ts'
import { lacksInstances, shownState } from '../../../../src/health/service-state.ts'
import type { TroubledServices } from '../../../../src/ui/view-models/index.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../../context.ts'
import { entryOf } from '../../entry-of.ts'
import { ignoring } from '../../http/responses.ts'

const REFRESH_MS = 5000

/** Unlike a health check or an image pull, these are not steps of an ordinary start. */
const obstacles: ReadonlySet<ReasonCode> = new Set<ReasonCode>([
  'ROLE_REFUSED',
  'QUOTA_REACHED',
  'FITS_NOWHERE',
  'NO_ROOM',
  'TIED_TO_HOST',
  'AWAITS_SECRET_KEY',
  'AWAITS_LOGIN',
  'DATA_IN_DOUBT',
  'AWAITS_DOCUMENT',
  'DATA_UNREACHABLE',
  'DATA_LOST',
  'DATA_SPLIT',
  'STORAGE_MISSING',
])

export function troubleOf(service: ServiceState): 'failing' | 'blocked' | undefined {
  if (!lacksInstances(service)) return undefined
  if (service.keeps_failing) return 'failing'
  return service.reasons?.some(({ code }) => obstacles.has(code)) ? 'blocked' : undefined
}

/** The state of an update stays visible, because the buttons of the page depend on it. */
export function stateOnPages(service: ServiceState): string {
  return (service.state === 'starting' && troubleOf(service)) || shownState(service)
}

/** Given-up messages do not count, because they may stay for good without harm. */
function hasStuckEntities({ problems = {} }: ServiceState): boolean {
  return ['unreadable', 'set-aside', 'failing', 'old-mail'].some(
    (kind) => problems[`entities-${kind}`],
  )
}

export function troubledAmong(services: readonly ServiceState[]): TroubledServices[] {
  return (['failing', 'blocked', 'stuck'] as const).flatMap((state) => {
    const found = services.filter((service) =>
      state === 'stuck' ? hasStuckEntities(service) : troubleOf(service) === state,
    )
    return found[0] ? { state, count: found.length, first: found[0].name } : []
  })
}

const readers = new WeakMap<GatewayContext, () => readonly TroubledServices[]>()

/** Returns the last answer and refreshes it, so that no page waits for the scheduler. */
export function troubledServices(context: GatewayContext): readonly TroubledServices[] {
  return entryOf(readers, context, () => troubleReader(context))()
}

function troubleReader(context: GatewayContext): () => readonly TroubledServices[] {
  const { clock } = context.cluster
  let known: readonly TroubledServices[] = []
  let readMs = Number.NEGATIVE_INFINITY
  let isReading = false
  const read = async () => {
    isReading = true
    try {
      const answer = await askScheduler(GetServices, { notable: true }, context).catch(ignoring())
      known = troubledAmong(answer?.get_services.services ?? [])
    } finally {
      isReading = false
      readMs = clock.monotonic()
    }
  }
  return () => {
    const ageMs = clock.monotonic() - readMs
    if (ageMs >= REFRESH_MS && !isReading) read().catch(context.fault)
    // The first viewer after a pause must not see troubles that are long over.
    return ageMs < 4 * REFRESH_MS ? known : []
  }
}
