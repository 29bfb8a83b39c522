/** Where the tasks of teams and projects are not kept from each other's ports. */
import {
  GetAcls,
  GetExecutors,
  GetTasks,
  type MasterExecutors,
} from '../../../protocol/operator/index.ts'
import { type AgentInfo, lackOfPolicy } from '../../../protocol/v1/agent.ts'
import { isTerminal } from '../../../protocol/v1/index.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { listed } from '../../health/problems.ts'
import { type Acls, aclsOfPolicy, allocatedRole, noAcls } from '../../security/acl/index.ts'
import { exemptionOf, type Sender, teamOfUser } from '../../security/acl/network-policy.ts'
import { hasSeveralTeams, teamOf } from '../../security/acl/team-shares.ts'
import { policyOf } from '../../workloads/network-policy.ts'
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
  const ofHosts = hostFindings(acls, services, agents)
  if (!hasSeveralTeams(acls)) return ofHosts
  const [tasks, executors] = await Promise.all([
    client.master(GetTasks).catch(ignoreRefusal),
    client.master(GetExecutors).catch(ignoreRefusal),
  ])
  return [
    ...ofHosts,
    ...taskFindings(acls, tasks?.get_tasks.tasks ?? [], executors?.get_executors.executors ?? []),
    ...userFindings(acls),
  ]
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
  return [...Map.groupBy(agents, lackOfPolicy)].flatMap(([lack, lacking]): Finding[] => {
    if (lack === undefined) return []
    const hosts = listed([...new Set(lacking.map(({ hostname }) => hostname))])
    const what = `the rules between tasks are not enforced on ${hosts}: tasks there may reach the closed ports of other teams and projects`
    return [{ check, level: 'warn', what, next: `On each such host: ${lack}.` }]
  })
}

/** Of the running tasks of teams, whether a service, a job or a framework has started them. */
export function taskFindings(
  acls: Acls,
  tasks: readonly Task[],
  executors: NonNullable<MasterExecutors['executors']>,
): Finding[] {
  const containers = new Map(
    executors.map(({ agent_id, executor_info: { framework_id, executor_id, container } }) => [
      keyOfExecutor({ agent_id, framework_id, executor_id }),
      container,
    ]),
  )
  const exempt = tasks.flatMap((task) => {
    const team = teamOf(acls, allocatedRole(task) ?? '')
    if (team === undefined || isTerminal(task.state)) return []
    const exemption = exemptionOf(acls, team, senderOf(task, containers.get(keyOfExecutor(task))))
    return exemption === undefined ? [] : { ...exemption, team, name: task.name }
  })
  return [...Map.groupBy(exempt, ({ team, how }) => `${team} ${how}`).values()].map((all) => {
    const { team, how, advice } = all[0]!
    const names = listed(all.map(({ name }) => name))
    const what = `tasks of ${team} may reach the services of other teams (${names}): each runs ${how}`
    return { check, level: 'warn', what, next: `${advice}.` }
  })
}

type Ids = Record<
  'agent_id' | 'framework_id' | 'executor_id',
  { readonly value: string } | undefined
>

function keyOfExecutor({ agent_id, framework_id, executor_id }: Partial<Ids>): string {
  return JSON.stringify([agent_id?.value, framework_id?.value, executor_id?.value])
}

/** A task without a network of its own has that of its executor. */
function senderOf({ user, container }: Task, ofExecutor: Task['container']): Sender {
  const both = [container, ofExecutor]
  const networks = both
    .flatMap((each) => each?.network_infos ?? [])
    .flatMap(({ name = 'host' }) => (name === 'host' ? [] : name))
  return {
    user: container?.image_user ? undefined : user,
    network: networks.find((name) => name !== 'bridge') ?? networks[0],
    isDocker: both.some((each) => each?.type === 'DOCKER'),
  }
}

/** Of the users that the tasks of teams may take at any time. */
export function userFindings(acls: Acls): Finding[] {
  const shared = usersOfTeams(acls).filter((user) => teamOfUser(acls, user) === undefined)
  const unbound = [...acls.teamRoles].flatMap(([name, team]) =>
    team?.own_user || team?.member_users ? [] : name,
  )
  const reach = "tasks in the host's network may reach the services of other teams"
  const next = 'Give such tasks net = "bridge", or a user that only their team has.'
  return [
    ...(shared.length > 0
      ? [`these users belong to no single team, so their ${reach}: ${listed(shared)}`]
      : []),
    ...(unbound.length > 0
      ? [`these teams have no user of their own, so their ${reach}: ${listed(unbound)}`]
      : []),
  ].map((what) => ({ check, level: 'info', what, next }))
}

function usersOfTeams({ teamRoles, teams }: Acls): string[] {
  const granted = [...teamRoles.values()].flatMap((team) => team?.users ?? [])
  const members = [...teams].flatMap(([name, roles]) =>
    roles.some((role) => teamRoles.get(role)?.member_users) ? name : [],
  )
  return [...new Set([...granted, ...members])]
}
