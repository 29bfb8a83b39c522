/** The DNS names of services and instances. */
import { roleOfName, shortName } from '../work/names.ts'

/** ICANN has reserved `.internal` for private use. */
export const namesZone = 'meseta.internal'

/** `eng/web` is `web.eng.meseta.internal`. Undefined or `*`: the default role. */
export function domainOf(role: string | undefined): string {
  if (role === undefined || role === '*') return namesZone
  // A dot in a role must not look like another level.
  const labels = role.split('/').map((label) => label.replaceAll(/[^\w-]/g, '_'))
  return [...labels.reverse(), namesZone].join('.').toLowerCase()
}

/** The default roles share one domain, though their tasks search one each. */
export function homeDomain(domain: string, defaultRoles: readonly string[]): string {
  return defaultRoles.some((role) => domainOf(role) === domain) ? namesZone : domain
}

/** The domain of a service's role. */
export function serviceDomain(service: string): string {
  return domainOf(roleOfName(service))
}

/** The name of a service, or of one instance, within its role: `db`, `db-0`. */
export function hostNameOf(service: string, index?: number): string {
  return index === undefined ? shortName(service) : `${shortName(service)}-${index}`
}

/** The name for tasks of any role. */
export function domainNameOf(service: string, index?: number): string {
  return `${hostNameOf(service, index)}.${serviceDomain(service)}`.toLowerCase()
}
