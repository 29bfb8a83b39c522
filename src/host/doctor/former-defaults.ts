/** Services and jobs that an upgrade has left with a former default. */
import type { JobState, ServiceState } from '../../../protocol/work/index.ts'
import type { Finding } from './finding.ts'

/** One finding for all that need the same lines. */
export function checkFormerDefaults(
  services: readonly ServiceState[],
  jobs: readonly JobState[],
): Finding[] {
  const noted = Object.entries({ service: services, job: jobs }).flatMap(([kind, all]) =>
    all.flatMap(({ name, former_defaults = [] }) =>
      former_defaults.map(({ field, keep, take }) => ({
        subject: `${kind} ${name}`,
        field,
        next: `Add one line to the file, and apply it. To keep the value: ${keep}. To take the new default: ${take}`,
      })),
    ),
  )
  return [...Map.groupBy(noted, ({ next }) => next)].map(([next, group]) => ({
    check: 'former-defaults',
    level: 'warn',
    what: `the former default of ${group[0]?.field} still applies to: ${group.map(({ subject }) => subject).join(', ')}`,
    next,
  }))
}
