/** Which secrets documents and workloads use. */
import type { Reason } from '../../../protocol/work/index.ts'
import { missingSecretWarning } from '../../../protocol/work/secrets.ts'
import type { WithParts } from '../../../src/workloads/parts.ts'
import type { TaskDocument } from '../../../src/workloads/spec.ts'
import { secretOf, secretsIn } from '../../../src/workloads/uses.ts'
import { because } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import type { Workload } from '../core/workload.ts'
import type { SecretsState } from './store.ts'

/** By the full name of a secret, whether it is set or not. */
export function usersOfSecrets({ workloads }: Core): Map<string, Workload[]> {
  const users = new Map<string, Workload[]>()
  for (const workload of workloads.values()) {
    const names = workload.secrets().map((each) => secretOf(workload.document.name, each))
    for (const name of new Set(names)) users.set(name, [...(users.get(name) ?? []), workload])
  }
  return users
}

export function secretWarnings(
  { stored }: SecretsState,
  name: string,
  document: TaskDocument & WithParts,
): Reason[] {
  return secretsIn(document)
    .map((secret) => secretOf(name, secret))
    .filter((secret) => !stored.has(secret))
    .map((secret) => because('SECRET_MISSING', missingSecretWarning(secret), { secret }))
}
