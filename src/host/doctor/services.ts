/** Services that lack instances for a known reason. They are warnings, because the cluster works. */
import type { ServiceState } from '../../../protocol/work/index.ts'
import { availabilityText, lacksInstances } from '../../health/service-state.ts'
import type { Finding } from './finding.ts'

const shownMax = 5

export function checkServices(services: readonly ServiceState[]): Finding[] {
  const warning = (what: string, next: string): Finding => ({
    check: 'services',
    level: 'warn',
    what,
    next,
  })
  const troubled = services.filter(
    (each) => each.keeps_failing || (lacksInstances(each) && each.reason !== undefined),
  )
  const shown = troubled.slice(0, shownMax).map((service) => {
    const { name, reason, keeps_failing } = service
    const trouble = keeps_failing ? 'keeps failing' : 'is incomplete'
    return warning(
      `the service ${name} ${trouble} (${availabilityText(service)})${reason ? `: ${reason}` : ''}`,
      `See why: meseta service info ${name}`,
    )
  })
  if (troubled.length <= shownMax) return shown
  return [
    ...shown,
    warning(`${troubled.length} services in all have trouble`, 'List them: meseta service ls'),
  ]
}
