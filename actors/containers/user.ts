/**
 * The user of a framework's programs: the one in the command, else the framework's. Only an agent
 * that runs as root can switch users. Any other runs programs without a named user, and refuses the
 * rest, so that no command gets rights that were not requested. A user of the host wins over one of
 * the image, unless the container sets `image_user`. A built-in user wins over both.
 */

import { taskUser } from '../../protocol/agent/task-user.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import type { CommandInfo } from '../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import { isSchedulerFramework } from '../../protocol/work/framework.ts'
import type { Host, User } from '../../src/runtime/index.ts'
import { relaxing } from '../../src/security/acl/index.ts'
import type { BuiltInUser, TeamSettings } from './config.ts'
import { confinementOf } from './confinement.ts'

export interface RunsAs {
  /** Undefined: the agent's user. */
  readonly ids: Pick<User, 'uid' | 'gid' | 'groups'> | undefined
  /** Variables that a login would set. */
  readonly variables: Readonly<Record<string, string>>
  /** Set if the image decides. The ids are then provisional, until it is there (image-user.ts). */
  readonly inImage?: UserInImage
  /** No host knows it, and its home is the sandbox. */
  readonly isBuiltIn?: true
  /** The built-in user of a team. */
  readonly isOfTeam?: true
}

export interface UserInImage {
  /** `USER` or `USER:GROUP`; empty for the image's own. */
  readonly name: string
  /** The host that does not know the name, if it was asked. */
  readonly hostname?: string
  /** False if the ACLs have only permitted this name, which the image could give to anyone. */
  readonly mayBeRoot: boolean
  readonly maySwitch: boolean
}

/** The id of `nobody`, who owns no files. */
const nobody = 65_534

/** What decides the user of a program. */
export interface UserRequest {
  readonly command: CommandInfo | undefined
  readonly container?: ContainerInfo | undefined
  readonly framework: FrameworkInfo
  /** The agent's option `switch_user`. */
  readonly switchUser: boolean
  readonly teams?: TeamSettings | undefined
}

/** What its team and its user mean for the container of a program. */
export function teamConfigOf(request: UserRequest) {
  const { container, teams } = request
  const builtInUser = teamUserOf(request) ?? (asksForTaskUser(request) ? taskUser : undefined)
  if (teams === undefined) return builtInUser === undefined ? {} : { builtInUser }
  return { confinement: confinementOf(teams, askedUser(request), container), builtInUser }
}

/** Without switching, the framework's user means nothing. */
function askedUser({ command, framework, switchUser }: UserRequest): string {
  return command?.user || (switchUser ? framework.user : '')
}

function teamUserOf({ command, framework, teams }: UserRequest): BuiltInUser | undefined {
  return teams?.users.find(({ name }) => name === (command?.user || framework.user))
}

function asksForTaskUser({ command, framework }: UserRequest): boolean {
  return (command?.user || framework.user) === taskUser.name
}

/** The user, or why the program cannot run. */
export async function runsAs(request: UserRequest, host: Host): Promise<Result<RunsAs>> {
  const { command, container, framework, switchUser } = request
  const own = await host.user()
  const isRoot = own?.uid === 0
  const teamUser = teamUserOf(request)
  if (teamUser !== undefined) return asTeamUser(teamUser, own, request)
  if (asksForTaskUser(request)) return asTaskUser(own, switchUser)
  const named = command?.user ?? ''
  // Documents name their user, and an agent that cannot switch serves the scheduler's as if they did not.
  if (!isRoot && named === framework.user && isSchedulerFramework(framework))
    return ok(asAgentUser(own))
  const hasImage = isRoot && container?.mesos?.image !== undefined
  if (hasImage && container.image_user) {
    const inImage = { name: named, mayBeRoot: true, maySwitch: switchUser }
    return ok({ ids: undefined, variables: {}, inImage })
  }
  const name = named === '' && isRoot && switchUser ? framework.user : named
  if (name === '') return ok(asAgentUser(own))
  const user = await host.user(name)
  if (user === undefined && hasImage) return ok(unknownToHost(name, host.hostname, switchUser))
  if (user === undefined) return err(`there is no user ${name} on ${host.hostname}`)
  if (user.uid === own?.uid) return ok(asAgentUser(own))
  if (!isRoot) {
    return err(`cannot run a command as ${name}: the agent runs as ${own?.name}, not as root`)
  }
  if (!switchUser) {
    return err(`cannot run a command as ${name}: the agent was started with --no-switch-user`)
  }
  const { uid, gid, groups } = user
  return ok({ ids: { uid, gid, groups }, variables: loginVariables(user) })
}

/** @throws Error with the reason why the program cannot run */
export async function requireUser(request: UserRequest, host: Host): Promise<RunsAs> {
  const user = await runsAs(request, host)
  if (!user.ok) throw new Error(user.error)
  return user.value
}

function asTeamUser(
  user: BuiltInUser,
  own: User | undefined,
  { switchUser, teams }: UserRequest,
): Result<RunsAs> {
  if (own?.uid === 0 && switchUser) return ok({ ...asBuiltInUser(user), isOfTeam: true })
  const why = switchUser ? `runs as ${own?.name}, not as root` : 'was started with --no-switch-user'
  const advice = teams?.team && `; ${relaxing(teams.team, '--no-own-user')}`
  return err(`cannot run a command as ${user.name}: the agent ${why}${advice ?? ''}`)
}

/** It only stands for "not root", so an agent that is not root lends its own user. */
function asTaskUser(own: User | undefined, switchUser: boolean): Result<RunsAs> {
  if (own?.uid !== 0) return ok(asAgentUser(own))
  return switchUser
    ? ok(asBuiltInUser(taskUser))
    : err(`cannot run a command as ${taskUser.name}: the agent was started with --no-switch-user`)
}

function asBuiltInUser({ name, uid }: BuiltInUser): RunsAs {
  const variables = { USER: name, LOGNAME: name, SHELL: '/bin/sh' }
  return { ids: { uid, gid: uid, groups: [uid] }, variables, isBuiltIn: true }
}

/** Until the image is there, it reads only those files of the host that everybody may read. */
function unknownToHost(name: string, hostname: string, maySwitch: boolean): RunsAs {
  const inImage = { name, hostname, mayBeRoot: /^(root|0):/.test(name), maySwitch }
  return { ids: { uid: nobody, gid: nobody, groups: [nobody] }, variables: {}, inImage }
}

function asAgentUser(own: User | undefined): RunsAs {
  return { ids: undefined, variables: own === undefined ? {} : loginVariables(own) }
}

function loginVariables({ name, home, shell }: User): Record<string, string> {
  return { HOME: home, USER: name, LOGNAME: name, SHELL: shell }
}
