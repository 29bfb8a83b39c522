/**
 * Access control. The ACL document comes first. Where it has no rule, everything is allowed unless
 * logins are required (`--authenticate`). With logins, operators may do everything, because the
 * broker admits only operators to their subjects. Frameworks may use their own roles and principal,
 * and run tasks as `nobody`. Those whose login is not restricted may also mount host paths, and be
 * any user except root and the users of nodes and services, who hold secrets. The logins of teams
 * have about the same rights, within their roles (teams.ts). A member without a team has none.
 */

import { type TaskPrincipal, taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { loginTags, type Team } from '../../../protocol/access/teams.ts'
import { taskUser } from '../../../protocol/agent/task-user.ts'
import { type Failure, failure, MesetaError } from '../../../protocol/errors.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import type { Context, Disk } from '../../runtime/index.ts'
import { readJsonSetting } from '../../settings/json-setting.ts'
import { nodeUser, serverUser } from '../servers/server.ts'
import { type Action, actions } from './actions.ts'
import { type Acls, decide, followedActions, isNumber, noAcls, parseAcls } from './rules.ts'
import { isRoleOfTeam, isWithin, rolesOfFramework, teamOfRole } from './teams.ts'

/**
 * The last three have no rules. Anything that belongs to a role needs `use_role`, and only the logins
 * of other teams lack it. Only admins have `change_teams_and_rules`, with which they could give
 * themselves any other. Only the logins of tasks lack `use_operator_api`.
 */
export type Asked = Action | 'use_role' | 'change_teams_and_rules' | 'use_operator_api'

/**
 * One action of a call. Objects without a name are undefined. The reason tells a refused caller why
 * the call needs the action, where that is not obvious. Where the object is the owner of a reservation
 * or a volume, `role` is the role of that. `words` name what is refused, where the action would not.
 */
export type Permission = readonly [
  action: Asked,
  object: string | undefined,
  reason?: string | undefined,
  role?: string | undefined,
  words?: string,
]

/** The only user of a framework with a restricted login, where no rule names another. */
const restrictedUser = 'nobody'

export interface Access {
  readonly acls: Acls
  /** Whether the broker reports the caller. */
  readonly authenticate: boolean
  /** The node's own `--acls`, as it was written. */
  readonly document?: Readonly<Record<string, unknown>>
}

/** A component that checks access: a master or an agent. */
export interface Guarded {
  readonly access: Access
}

export interface Asker {
  /** Undefined for a client without a login, or a node of the cluster. */
  readonly principal: string | undefined
  readonly kind: 'operator' | 'framework'
  /** For a framework: whether its login has `loginTags.restricted`. */
  readonly isRestricted?: boolean
}

export function mayDo(
  { acls, authenticate }: Access,
  { principal, kind, isRestricted }: Asker,
  [action, given, , role]: Permission,
): boolean {
  const object = objectOf(action, given)
  // Nodes and admins could do it without the master anyway.
  if (authenticate && principal === undefined) return true
  if (action === 'change_teams_and_rules') return principal === undefined
  // Without logins, a framework could give itself such a name to escape the rules.
  const task = authenticate ? taskOfPrincipal(principal) : undefined
  if (task !== undefined) return mayTaskDo(task, action, object, role)
  if (action === 'use_operator_api') return true
  const team = principal === undefined ? undefined : acls.teams.get(principal)
  if (team?.length === 0) return false
  if (action === 'use_role') return team === undefined || isWithin(team, object)
  if (team !== undefined && actions.get(action) === 'roles' && !isWithin(team, object)) return false
  if (team !== undefined) return mayMemberDo(acls, principal, team, action, object, role)
  const decision = decide(acls, principal, action, object)
  if (decision !== undefined) return decision.allowed
  if (isRestricted) return acls.permissive ?? mayRestrictedDo(acls, principal ?? '', action, object)
  // Documents that were written for Mesos cannot allow this action, so they do not deny it.
  if (action === 'mount_host_paths') return acls.permissive !== false || !acls.rules.has(action)
  if (acls.permissive !== undefined) return acls.permissive
  return !authenticate || kind === 'operator' || isOwn(principal ?? '', action, object)
}

/**
 * A task may start others like itself: in its role, and as its user. Whoever applied its document was
 * allowed that much, so no rule applies, and none can give it more.
 */
function mayTaskDo(
  { role, user, reserves = false, jobs = false }: TaskPrincipal,
  action: Asked,
  object: string | undefined,
  reservedFor: string | undefined,
): boolean {
  if (user === undefined) return false
  const own = objectOf('run_tasks', user)
  // Root can become any user, and its jobs get the default one.
  if (jobs && actionsOfJobs.includes(action))
    return object === own || (own === 'root' && object !== undefined)
  if (action === 'run_tasks') return object === own
  const isForReserving = permissionsToReserve(role).some(([each]) => each === action)
  if (isForReserving) return reserves && (reservedFor ?? object) === role
  return object === role && ofOwnRole.includes(action)
}

/** All that a login with `reservations` adds, which its author therefore needs. */
export function permissionsToReserve(role: string): Permission[] {
  return [
    ['reserve_resources', role],
    ['create_volumes', role],
    ['resize_volumes', role],
    ['unreserve_resources', undefined, undefined, role],
    ['destroy_volumes', undefined, undefined, role],
  ]
}

/** What a login with `jobs` may do with the tasks of its user. */
export const actionsOfJobs: readonly Asked[] = ['run_tasks', 'view_tasks', 'access_sandboxes']

const ofOwnRole: readonly Asked[] = ['use_role', 'register_frameworks', 'view_roles', 'get_quotas']

/**
 * A document that was written without teams in mind must neither free nor lock out those from
 * `meseta team add`. So a rule for everybody grants their members nothing, and `permissive` does not apply.
 */
function mayMemberDo(
  acls: Acls,
  principal: string | undefined,
  roles: readonly string[],
  action: Action,
  object: string | undefined,
  role: string | undefined,
): boolean {
  const added = roles.filter((each) => acls.teamRoles.get(each) !== undefined)
  const ruling = (asked: Action) => {
    const decision = decide(acls, principal, asked, object)
    const isForAll =
      decision?.allowed && acls.rules.get(asked)?.[decision.rule]?.principals === 'ANY'
    return isForAll && added.length === roles.length ? undefined : decision?.allowed
  }
  const isAllowed = ruling(action)
  if (isAllowed !== undefined) return isAllowed
  const open = acls.permissive === false ? added : roles
  if (open.length === 0 || (actions.get(action) === 'roles' && !isWithin(open, object)))
    return false
  // What is reserved for a team is the team's, whoever made it. But `services` also holds the storage
  // of the default role.
  if (role !== undefined && role !== 'services') return isWithin(open, role)
  // A member who may run tasks as root by a rule may also enter them.
  const followed = followedActions.get(action)
  if (followed !== undefined && ruling(followed)) return true
  return isOfTeam(acls, principal, open, action, object)
}

/**
 * Without a user, a program runs as the agent's, which is root wherever agents switch users. In an
 * image, root may also be written with a group.
 */
function objectOf(action: Asked, given: string | undefined): string | undefined {
  const isRoot = given === '' || /^(?:root|\+?0+):/.test(given ?? '')
  return isRoot && actions.get(action) === 'users' ? 'root' : given
}

/** A team does not share its role with a framework that only happens to have its name. */
function mayRestrictedDo(acls: Acls, principal: string, action: Action, object?: string): boolean {
  if (actions.get(action) === 'users') return object === restrictedUser
  if (actions.get(action) === 'roles' && isRoleOfTeam(acls, object)) return false
  return isOwn(principal, action, object)
}

/** The default permissions of a framework. */
function isOwn(principal: string, action: Action, object = ''): boolean {
  switch (actions.get(action)) {
    case 'roles':
      return object === '*' || object === principal || object.startsWith(`${principal}/`)
    case 'users':
      return !['root', serverUser, nodeUser, taskUser.name].includes(object) && !isNumber(object)
    case 'reserver_principals':
    case 'creator_principals':
    case 'framework_principals':
      return object === principal
    default:
      return false
  }
}

/** The default permissions of a login in a team. The role of the object is checked separately. */
function isOfTeam(
  acls: Acls,
  login: string | undefined,
  team: readonly string[],
  action: Action,
  object?: string,
): boolean {
  switch (actions.get(action)) {
    case 'roles':
      return action !== 'update_quotas' && action !== 'update_weights'
    case 'users':
      return (
        /^(view|access|wait)_/.test(action) || isUserOfTeam(acls, login, team, object ?? 'root')
      )
    case 'reserver_principals':
    case 'creator_principals':
    case 'framework_principals':
      return rolesOfLogin(acls, object).some((role) => isWithin(team, role))
    case 'machines':
      return action.startsWith('get_')
    default:
      return false
  }
}

/** The roles of its teams, or of the task that it belongs to. */
function rolesOfLogin({ teams }: Acls, principal = ''): readonly string[] {
  const task = taskOfPrincipal(principal)
  return task === undefined ? (teams.get(principal) ?? []) : [task.role]
}

/**
 * A team with a user of its own has only that one, and those that an admin has added. Any other team
 * has all users except teams' users, and root, who could read the sandboxes and secrets of all. With
 * `member_users`, a member has her own account instead, and no list gives her another member's.
 */
function isUserOfTeam(
  acls: Acls,
  login: string | undefined,
  roles: readonly string[],
  user: string,
): boolean {
  const teams = [...acls.teamRoles.values()].filter((team) => team !== undefined)
  const nearest = roles.map((role) => teamOfRole(acls, role))
  const own = teams.filter((team) => isWithin(roles, team.name) || nearest.includes(team))
  const isGiven = (team: Team) =>
    team.member_users
      ? team.users.includes(user) && !acls.teams.has(user)
      : team.user.name === user || team.users.includes(user)
  if (own.some(isGiven)) return true
  const [name] = user.split(':')
  const isOfAnother = teams.some(
    (team) => team.user.name === name || team.user.uid === Number(name),
  )
  const isOpen = nearest.some((team) => !team?.own_user && !team?.member_users)
  const isHers = user === login && own.some((team) => team.member_users)
  return !isOfAnother && (isOpen || isHers) && isOwn('', 'run_tasks', user)
}

/**
 * The rules for what a login does in one role. A member of several teams has there only what the teams
 * of that role have, such as their users.
 */
export function inTeamOf(
  acls: Acls,
  principal: string | undefined,
  role: string | undefined,
): Acls {
  const all = acls.teams.get(principal ?? '') ?? []
  const own = all.filter((team) => isWithin([team], role))
  if (principal === undefined || own.length === 0 || own.length === all.length) return acls
  return { ...acls, teams: new Map(acls.teams).set(principal, own) }
}

/**
 * Refuses every call of a member without a team.
 * @param tags of its login, as the broker or a gateway knows them
 */
export function refusalOfLogin(
  { teams }: Acls,
  principal: string | undefined,
  tags: readonly string[] = [],
): Failure | undefined {
  if (principal === undefined) return undefined
  const isMember = tags.includes(loginTags.member) || tags.includes(loginTags.team)
  const roles = teams.get(principal) ?? (isMember ? [] : undefined)
  if (roles?.length !== 0) return undefined
  const refusal = failure('DENIED', { principal, action: 'use the cluster' })
  return { ...refusal, message: `${principal} is not in a team, and may not use the cluster.` }
}

/** Whether the caller may see an entry of a list. */
export type May = (action: Asked, object: string | undefined) => boolean

/** Cached, because lists repeat the same few users and roles. */
export function mayOf({ access }: Guarded, asker: Asker): May {
  const known = new Map<string, boolean>()
  return (action, object) => {
    const key = object === undefined ? action : `${action} ${object}`
    const answer = known.get(key) ?? mayDo(access, asker, [action, object])
    known.set(key, answer)
    return answer
  }
}

/** A team sees the frameworks that use one of its roles, such as the scheduler of services. */
export function seesFramework(may: May, info: FrameworkInfo | undefined): boolean {
  const roles = info === undefined ? [undefined] : rolesOfFramework(info)
  return may('view_frameworks', info?.user) && roles.some((role) => may('use_role', role))
}

/** Metrics name the roles and frameworks of others, so a team needs the same as for `/metrics`. */
export function permissionsForMetrics({ teams }: Acls, principal = ''): Permission[] {
  return teams.has(principal) ? [['get_endpoints', '/metrics/snapshot']] : []
}

/** The first refused action. */
export function refusalOf(
  { access }: Guarded,
  asker: Asker,
  permissions: Iterable<Permission>,
  cx: Pick<Context, 'log'>,
): Failure | undefined {
  for (const permission of permissions) {
    if (mayDo(access, asker, permission)) continue
    const [
      action,
      object,
      reason = reasonForTask(asker, permission) ?? reasonForFramework(access, asker, action),
      ,
      words,
    ] = permission
    const refusal = denied(asker.principal, action, objectOf(action, object), cx)
    const { message } =
      words === undefined ? refusal : failure('DENIED', { ...refusal.details, action: words })
    const isForAll = object === undefined && actions.get(action)?.endsWith('_principals')
    const explanation = `${isForAll ? ' for all principals' : ''}${reason ? `: ${reason}` : ''}`
    return { ...refusal, message: `${message.slice(0, -1)}${explanation}.` }
  }
  return undefined
}

function reasonForTask({ principal }: Asker, [action, object, , role]: Permission) {
  const task = taskOfPrincipal(principal)
  const wouldHelp = task && mayTaskDo({ ...task, reserves: true }, action, object, role)
  return wouldHelp ? 'that needs the login "reservations"' : undefined
}

function reasonForFramework(
  { acls }: Access,
  { principal = '', isRestricted }: Asker,
  action: Asked,
): string | undefined {
  if (!isRestricted || acls.teams.has(principal)) return undefined
  return action === 'run_tasks' || action === 'mount_host_paths'
    ? `a framework runs tasks as ${restrictedUser} and mounts no host paths, unless a rule of "meseta acl set" allows more`
    : undefined
}

/** Logs a refused attempt. */
export function denied(
  principal = 'a client without a login',
  action: string,
  object: string | undefined,
  cx: Pick<Context, 'log'>,
): Failure {
  const named = object === undefined ? {} : { object }
  cx.log('warn', 'access denied', { principal, action, ...named })
  const words = object === undefined ? action : `${action} ${object}`
  return failure('DENIED', { principal, action: words, ...named })
}

/**
 * The access options of a node.
 * @throws MesetaError USAGE with the place in the document
 */
export async function readAccess(
  { acls: given, authenticate }: { readonly acls: string; readonly authenticate: boolean },
  disk: Pick<Disk, 'readFile'>,
): Promise<Access> {
  const document = await readJsonSetting('acls', given, disk)
  if (document === undefined) return { acls: noAcls, authenticate }
  const acls = parseAcls(document)
  if (!acls.ok) throw new MesetaError('USAGE', { problem: `acls: ${acls.error}` })
  return { acls: acls.value, authenticate, document: document as Record<string, unknown> }
}
