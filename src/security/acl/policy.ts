/** Turns the policy of a cluster, and a node's own `--acls`, into the rules that the node applies. */
import { createHash } from 'node:crypto'
import type { Policy } from '../../../protocol/access/teams.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import { actions } from './actions.ts'
import { type Acls, parseAcls } from './rules.ts'

export type AclDocument = Readonly<Record<string, unknown>>

export const noPolicy: Policy = { teams: [], members: [] }

/**
 * A node's own file takes the place of a master's file, but not of a document that was stored for
 * the whole cluster. For a login that the cluster knows, only the cluster's teams count, so an
 * outdated file cannot keep a member in a team.
 */
export function aclsOfPolicy(policy: Policy, own?: AclDocument): Result<Acls> {
  const shared = parseAcls(withKnownActions(policy.acls?.document ?? {}))
  if (!shared.ok) return shared
  const isReplaced = policy.acls !== undefined && policy.acls.file_of === undefined
  const local = own === undefined || isReplaced ? shared : parseAcls(own)
  if (!local.ok) return local
  const teams = new Map([...local.value.teams, ...shared.value.teams])
  for (const { name, teams: roles } of policy.members)
    teams.set(name, [...new Set([...(shared.value.teams.get(name) ?? []), ...roles])])
  const teamRoles = new Map([
    ...local.value.teamRoles,
    ...shared.value.teamRoles,
    ...policy.teams.map((team) => [team.name, team] as const),
  ])
  const leftDefaults = new Map<string, string>()
  for (const { name, left_default } of policy.members)
    if (left_default !== undefined && !shared.value.teams.has(name))
      leftDefaults.set(name, left_default)
  return ok({ ...local.value, teams, teamRoles, ...(leftDefaults.size > 0 && { leftDefaults }) })
}

/** The team to which a login's names without a role belong. It grants nothing. */
export function defaultTeamOf({ teams, leftDefaults }: Acls, login: string): string | undefined {
  return leftDefaults?.get(login) ?? teams.get(login)?.[0]
}

/** A newer master may have actions that nobody asks for here. */
function withKnownActions(document: AclDocument): AclDocument {
  const isKnown = (key: string) => key === 'permissive' || key === 'teams' || actions.has(key)
  return Object.fromEntries(Object.entries(document).filter(([key]) => isKnown(key)))
}

/** The annotation of an actor that checks access: the digest of its node's `--acls`. */
export const aclsAnnotation = 'acls'

export function aclsAnnotations(document: AclDocument | undefined): Record<string, string> {
  return { [aclsAnnotation]: digestOfAcls(document) }
}

/** Empty without a document. It does not depend on the order of keys, or on blanks. */
export function digestOfAcls(document: AclDocument | undefined): string {
  if (document === undefined) return ''
  const sorted = (_: string, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value
  return createHash('sha256').update(JSON.stringify(document, sorted)).digest('hex').slice(0, 16)
}
