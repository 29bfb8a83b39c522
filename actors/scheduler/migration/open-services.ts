/** Up to release 0.9.0, every task could connect to the services of teams and Compose projects. */

import { roleOfName } from '../../../protocol/work/names.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { isRoleOfTeam } from '../../../src/security/acl/index.ts'
import { policyOf } from '../../../src/workloads/network-policy.ts'
import { COMPOSE_PROJECT_LABEL } from '../../../src/workloads/task-spec.ts'
import { masterAcls } from '../core/requests.ts'
import { type StoredRecord, storedUnder } from '../core/store.ts'
import { servicePrefix } from '../core/workload.ts'
import type { Service } from '../services/service.ts'
import type { Document, FormerDefault } from './former-default.ts'

/** After a restart of the whole cluster, the scheduler may lead before a master does. */
const ATTEMPTS_MAX = 10
const AGAIN_MS = 1000

export const openServices: FormerDefault = {
  field: 'reachable_from',
  keep(stored, { isOutsideTeams = false }) {
    if (!isClosedByDefault(stored, !isOutsideTeams)) return undefined
    // Only the document of a plan has networks, from a file that has not changed.
    const { project_networks: _, ...former } = stored
    return { ...former, reachable_from: 'all' } as unknown as typeof stored
  },
  isLacking: (given) => isClosedByDefault(given, true),
  lines: ({ labels }) =>
    labels?.[COMPOSE_PROJECT_LABEL] === undefined
      ? {
          keep: 'reachable_from = "all"',
          take: 'reachable_from = []  # or the other teams that use it, as in ["lab"]',
        }
      : {
          keep: 'x-meseta: { reachable_from: all }',
          take: 'x-meseta: { reachable_from: [] }  # at the top of the file, it holds for all services',
        },
}

function isClosedByDefault(document: Document, isOfTeam: boolean): boolean {
  if (!('update' in document) || document.reachable_from !== undefined) return false
  return policyOf(document, document, isOfTeam) !== undefined
}

/**
 * Tells which services belong to no team, so that the migration leaves them alone. It asks the master
 * only for services of an earlier release. Without an answer, each of them may be a team's.
 */
export function learnFormerTeams(
  cx: Context,
  loaded: readonly StoredRecord[],
  defaultRole: string,
  then: (isOutsideTeams: (name: string) => boolean) => void,
): void {
  const roleOf = (name: string) => roleOfName(name) ?? defaultRole
  const hasNoRole = (name: string) => roleOf(name) === '*'
  const isInDoubt = ({ name, versions }: Service) =>
    !hasNoRole(name) && versions.some(({ format }) => format === undefined)
  if (!storedUnder<Service>(loaded, servicePrefix).some(([, service]) => isInDoubt(service)))
    return void then(hasNoRole)
  const ask = (attempt: number) =>
    masterAcls(cx).read((acls) => {
      if (acls.ok) then((name) => !isRoleOfTeam(acls.value, roleOf(name)))
      else if (attempt === ATTEMPTS_MAX) then(hasNoRole)
      else cx.after('former teams', AGAIN_MS, () => ask(attempt + 1))
    })
  ask(1)
}
