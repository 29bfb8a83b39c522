/** Tells callers who may connect to a service, and warns where a document will not do what it seems to. */

import { lackOfPolicy } from '../../../protocol/v1/agent.ts'
import type { Finding, ServiceAccess } from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../../protocol/work/names.ts'
import { defined } from '../../../src/base/defined.ts'
import { nearest } from '../../../src/base/input/suggestions.ts'
import { isInSubtree } from '../../../src/resources/index.ts'
import { exemptionOf } from '../../../src/security/acl/network-policy.ts'
import { hasSeveralTeams, teamOf, teamOfName } from '../../../src/security/acl/team-shares.ts'
import { policyOf, sendersOf } from '../../../src/workloads/network-policy.ts'
import { projectOf } from '../../../src/workloads/project-networks.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { eachDocument } from '../../../src/workloads/uses.ts'
import { because } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import type { PlacementState } from '../placement/state.ts'
import type { Service } from '../services/service.ts'
import type { ServicesState } from '../services/state.ts'
import { servicePolicyOf } from '../services/traffic/name-entries.ts'
import { servicesOf } from '../services/workload.ts'
import { mayUse } from './access.ts'
import type { Caller } from './handlers.ts'

type Described = ReturnType<typeof eachDocument>[number]

const HOSTS_SHOWN = 3

/** Undefined for a service that is open to all because it is outside teams and projects. */
export function accessOf(
  state: ServicesState,
  service: Service,
  caller: Caller | undefined,
): ServiceAccess | undefined {
  const { name } = service
  const acls = state.rules.known
  const team = teamOfName(state, acls, name)
  const policy = servicePolicyOf(service, team !== undefined)
  if (policy === undefined) return undefined
  const lastMs = new Map<string, number>()
  for (const [role, atMs] of state.names.refusals.of(name, state.cx.now())) {
    if (policy.open || policy.reachable_from?.some((each) => isInSubtree(role, each))) continue
    // What another team runs is its own business.
    const from = mayUse(caller, qualifyName(shortName(name), role))
      ? role
      : (teamOf(acls, role) ?? role)
    lastMs.set(from, Math.max(atMs, lastMs.get(from) ?? atMs))
  }
  const refused = [...lastMs]
    .sort(([, a], [, b]) => b - a)
    .map(([from, atMs]) => ({ from, last: atMs / 1000 }))
  return { ...defined({ team }), policy, refused }
}

function isRestricted(state: Core, { kind, name, document }: Described): boolean {
  const isOfTeam = kind === 'service' && teamOfName(state, state.rules.known, name) !== undefined
  const policy = policyOf(document as ServiceDocument, document, isOfTeam)
  return policy !== undefined && (!policy.open || policy.project?.internal === true)
}

/** For a plan. The hosts concern all documents alike, so only the first one gets that warning. */
export function enforcementWarnings(
  state: PlacementState,
  documents: WorkloadDocuments,
): Finding[] {
  const first = eachDocument(documents).find((each) => isRestricted(state, each))
  if (first === undefined) return []
  const { kind, name } = first
  const infos = state.surveyor.last?.agents.map(({ agent_info }) => agent_info) ?? []
  return [...Map.groupBy(infos, lackOfPolicy)].flatMap(([lack, lacking]) => {
    if (lack === undefined) return []
    const hosts = [...new Set(lacking.map(({ hostname }) => hostname))].sort()
    const more = hosts.length > HOSTS_SHOWN ? ` and ${hosts.length - HOSTS_SHOWN} more` : ''
    const where = hosts.slice(0, HOSTS_SHOWN).join(', ') + more
    const message = `is open to all tasks on ${where}, where the rules between tasks are not enforced: ${lack}`
    return { code: 'RULES_NOT_ENFORCED', message, ...defined({ host: hosts[0] }), kind, name }
  })
}

/** Of the documents of teams whose tasks the rules do not restrict. */
export function exemptionWarnings(state: Core, documents: WorkloadDocuments): Finding[] {
  const acls = state.rules.known
  if (acls === undefined || !hasSeveralTeams(acls)) return []
  return eachDocument(documents).flatMap(({ kind, name, document }) => {
    const team = teamOfName(state, acls, name)
    if (team === undefined) return []
    const [exemption] = sendersOf(document as ServiceDocument).flatMap(
      (sender) => exemptionOf(acls, team, sender) ?? [],
    )
    if (exemption === undefined) return []
    const message = `may reach the services of other teams: it runs ${exemption.how}. ${exemption.advice}`
    return { code: 'RULES_NOT_ENFORCED', message, kind, name }
  })
}

/** Of a `reachable_from` that opens nothing. */
export function reachabilityWarnings(
  state: Core,
  { service: given }: WorkloadDocuments,
): Finding[] {
  const acls = state.rules.known
  const listing = Object.entries(given).flatMap(([name, document]) =>
    typeof document.reachable_from === 'object'
      ? { name, document, from: document.reachable_from }
      : [],
  )
  if (acls === undefined || listing.length === 0) return []
  const stored = [...servicesOf(state)].map(([name, { document }]) => [name, document] as const)
  const services = new Map([...stored, ...Object.entries(given)])
  const projects = [...services].flatMap(([name, document]) =>
    projectOf(document) === undefined ? [] : (roleOfName(name) ?? []),
  )
  const senders = [...new Set([...acls.teamRoles.keys(), ...projects])]
  const problemOf = (entry: string): string[] => {
    if (senders.some((role) => isInSubtree(role, entry))) return []
    if (services.has(entry))
      return [`names the service ${entry} in reachable_from, which takes only teams and projects`]
    const team = teamOf(acls, entry)
    const near = senders.find((each) => each.endsWith(`/${entry}`)) ?? nearest(entry, senders)
    const advice =
      near !== undefined ? `; did you mean ${near}?` : team ? `; ${team} admits its whole team` : ''
    return [`names ${entry} in reachable_from, but no such team or project exists${advice}`]
  }
  return listing.flatMap(({ name, document, from }) => {
    const isOfTeam = teamOfName(state, acls, name) !== undefined
    const messages =
      isOfTeam || projectOf(document) !== undefined
        ? from.flatMap(problemOf)
        : ['is open to all tasks despite reachable_from, because it belongs to no team or project']
    const about = { kind: 'service', name, field: 'reachable_from' } as const
    return messages.map((message) => ({ ...because('ACCESS_UNCHANGED', message), ...about }))
  })
}
