/** Up to release 0.9.0, a service of Compose without `restart` started again whenever it failed. */
import { COMPOSE_PROJECT_LABEL } from '../../../src/workloads/task-spec.ts'
import type { FormerDefault } from './former-default.ts'

export const composeRestart: FormerDefault = {
  field: 'restart',
  // The document already has the former value.
  keep: (stored) =>
    'update' in stored && stored.restart === 'on-failure' && stored.labels?.[COMPOSE_PROJECT_LABEL]
      ? stored
      : undefined,
  // Only the conversion sees the file. It reads the note, and refuses with the line of the service.
  isLacking: () => false,
  lines: () => ({ keep: 'restart: on-failure', take: 'restart: "no"' }),
}
