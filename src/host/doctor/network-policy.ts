/** Where the tasks of teams and projects are not kept from each other's ports. */
import { GetAcls } from '../../../protocol/operator/index.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { listed } from '../../health/problems.ts'
import { type Acls, aclsOfPolicy, noAcls } from '../../security/acl/index.ts'
import { teamOfUser } from '../../security/acl/network-policy.ts'
import { hasSeveralTeams, teamOf } from '../../security/acl/team-shares.ts'
import { policyOf, unrestrictedUser } from '../../workloads/network-policy.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import type { Finding } from './finding.ts'

const check = 'network-policy'

/** By their full names. */
type Services = ReadonlyMap<string, ServiceDocument>

export async function checkNetworkPolicy(
  client: ClusterClient,
  services: Services,
  agents: readonly AgentInfo[],
): Promise<Finding[]> {
  const acls = await readAcls(client)
  return [...hostFindings(acls, services, agents), ...userFindings(acls, services)]
}

/** Without teams if the login may not read them. */
async function readAcls(client: ClusterClient): Promise<Acls> {
  try {
    const acls = aclsOfPolicy((await client.master(GetAcls)).get_acls.policy)
    return acls.ok ? acls.value : noAcls
  } catch (error) {
    if (error instanceof CommandError) return noAcls
    throw error
  }
}

function teamOfService(acls: Acls, name: string): string | undefined {
  return teamOf(acls, roleOfName(name) ?? '')
}

/** Nothing while no service is closed to anybody. */
export function hostFindings(
  acls: Acls,
  services: Services,
  agents: readonly AgentInfo[],
): Finding[] {
  const isNeeded = [...services].some(([name, document]) => {
    const policy = policyOf(document, document, teamOfService(acls, name) !== undefined)
    return policy !== undefined && (!policy.open || policy.project?.internal)
  })
  if (!isNeeded) return []
  return [...Map.groupBy(agents, lackOf)].flatMap(([lack, lacking]): Finding[] => {
    if (lack === undefined) return []
    const hosts = listed([...new Set(lacking.map(({ hostname }) => hostname))])
    const what = `the rules between tasks are not enforced on ${hosts}: tasks there may reach the closed ports of other teams and projects`
    return [{ check, level: 'warn', what, next: `For each agent there: ${lack}.` }]
  })
}

function lackOf({ features = [] }: AgentInfo): string | undefined {
  const feature = features.find(({ name }) => name === 'network_policy')
  // COMPAT(0.9.0): its agents list other features, but not this one.
  return feature === undefined && features.length > 0 ? 'upgrade it' : feature?.missing
}

/** A host knows a task in its own network only by its user. */
export function userFindings(acls: Acls, services: Services): Finding[] {
  if (!hasSeveralTeams(acls)) return []
  const running = [...services].flatMap(([name, document]) => {
    const team = teamOfService(acls, name)
    const user = team && unrestrictedUser(document, acls, team)
    return user ? { name, user } : []
  })
  const next = 'Give such tasks net = "bridge", or a user that only their team has.'
  const findings = [...Map.groupBy(running, ({ user }) => user)].map(([user, all]): Finding => {
    const what = `${listed(all.map(({ name }) => name))} may reach the services of other teams: in the host's network they run as ${user}, who belongs to no single team`
    return { check, level: 'warn', what, next }
  })
  // Jobs and frameworks may use these at any time.
  const others = usersOfTeams(acls).filter(
    (user) => teamOfUser(acls, user) === undefined && !running.some((each) => each.user === user),
  )
  if (others.length === 0) return findings
  const what = `these users belong to no single team, so their tasks in the host's network may reach the services of other teams: ${listed(others)}`
  return [...findings, { check, level: 'info', what, next }]
}

function usersOfTeams({ teamRoles, teams }: Acls): string[] {
  const granted = [...teamRoles.values()].flatMap((team) => team?.users ?? [])
  const members = [...teams].flatMap(([name, roles]) =>
    roles.some((role) => teamRoles.get(role)?.member_users) ? name : [],
  )
  return [...new Set([...granted, ...members])]
}
