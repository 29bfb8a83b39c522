/**
 * What the tasks of a team may have (docs/share/isolation.md). Pure. The agent takes the settings from its
 * rules when it launches an executor, and stores them with it.
 */

import { teamUids } from '../../protocol/access/teams.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import type { ContainerInfo, LinuxInfo } from '../../protocol/v1/container.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { imageCapabilities } from '../../src/containers/images/index.ts'
import { inRanges, portRanges } from '../../src/resources/index.ts'
import type { Rights } from '../../src/runtime/index.ts'
import { containerFields, excessesIn, relaxing, withAdvice } from '../../src/security/acl/index.ts'
import { amountIn, type Confinement, type ContainerConfig, type TeamSettings } from './config.ts'
import { featureRefusal } from './host/features.ts'
import type { HostSupport } from './host/support.ts'
import { profileOfTeams } from './seccomp.ts'

/** `meseta team add` takes the ids of users from this range. */
export function isTeamId(id: number): boolean {
  return id >= teamUids.first && id < teamUids.first + teamUids.count
}

/**
 * Undefined outside teams, and for a task of a team from a file that may run as root.
 * @param user its name; empty for the agent's user
 */
export function confinementOf(
  settings: TeamSettings | undefined,
  user: string,
  container: ContainerInfo | undefined,
): Confinement | undefined {
  if (!settings?.isInTeam) return undefined
  const isRoot = /^(|root|0)(:|$)/.test(user) || container?.image_user === true
  const { team, within } = settings
  return isRoot && team === undefined ? undefined : { team, within, isRoot }
}

/** Features that would lead around the team's settings. */
export function confinementProblem(
  { confinement, container, limits = {}, resources: list }: ContainerConfig,
  { rights }: HostSupport,
): string | undefined {
  if (confinement === undefined) return undefined
  const { team, within } = confinement
  const hasImage = container?.mesos?.image !== undefined
  // A nested container has the limits of its task, whatever it asks for.
  const requestedMb = within === undefined ? amountIn(list, 'mem') : undefined
  const scope = { team, memoryMb: requestedMb, hasImage }
  const [excess] = container === undefined ? [] : excessesIn(containerFields, container, scope)
  if (excess !== undefined) return `the container ${withAdvice(excess, team)}`
  const profile = container?.linux_info?.seccomp?.profile_name
  const own = profileOfTeams(rights)
  if (hasImage && team?.seccomp !== false && (profile ?? own) !== own) {
    const problem = `the tasks of a team must use the agent's seccomp profile ${own}, not ${profile}`
    return withAdvice({ problem, option: '--no-seccomp' }, team)
  }
  const isOutside = container?.volumes?.some((each) => each.container_path.startsWith('/'))
  if (!hasImage && rights.runsHelpers && isOutside)
    return 'without an image, this agent can give a team only volumes in the sandbox: it needs Perl, on x86-64 or arm64'
  if (team === undefined || requestedMb === undefined) return undefined
  if (team.memory_limit && Number(limits.mem?.value ?? 0) > requestedMb)
    return `the team ${team.name} limits a task to the memory that it requests, here ${requestedMb} MB: raise mem instead of its limit, or ${relaxing(team, '--no-memory-limit')}`
  if (team.processes > 0 && Number(limits.pids?.value ?? 0) > team.processes)
    return `the team ${team.name} limits a task to ${team.processes} processes and threads; ${relaxing(team, '--processes COUNT')}`
  return undefined
}

/** The limits that a team requires, or the task's own where they are lower. */
export function teamLimits({ confinement, limits = {}, resources: list }: ContainerConfig) {
  const { memory_limit = false, processes = 0 } = confinement?.team ?? {}
  return {
    ...(memory_limit && { mem: Number(limits.mem?.value ?? amountIn(list, 'mem')) }),
    ...(processes > 0 && { pids: Number(limits.pids?.value ?? processes) }),
  }
}

/** A mapped, private or closed port is taken from the host, so it must be one of the task's own. */
export function mappedPortProblem(
  container: ContainerInfo | undefined,
  list: readonly Resource[],
): string | undefined {
  const ranges = portRanges(list)
  const mapped = (container?.network_infos ?? []).flatMap(
    ({ port_mappings = [], private_ports = [] }) => [...port_mappings, ...private_ports],
  )
  const closed = container?.network_policy?.ports ?? []
  const foreign = [...mapped, ...closed].find(({ host_port }) => !inRanges(ranges, host_port))
  return foreign && `the host port ${foreign.host_port} is not among the ports of the task`
}

/** Its capabilities, and whether it can gain more. */
export function confinedRights(
  { team, isRoot }: Confinement,
  container: ContainerInfo | undefined,
  { missing, rights: own }: HostSupport,
): Result<Pick<Rights, 'capabilities' | 'noNewPrivileges'>> {
  const hasImage = container?.mesos?.image !== undefined
  const { asked, most } = askedCapabilities(container?.linux_info, hasImage)
  const allowed = team?.capabilities ?? []
  const excess = asked.find((name) => !allowed.includes(name))
  if (excess !== undefined) {
    if (team === undefined)
      return err(`the tasks of a team get the capability ${excess} only if they run as root`)
    const option = `--capabilities ${[...allowed, excess].join(',')}`
    return err(
      `the team ${team.name} may not have the capability ${excess}; ${relaxing(team, option)}`,
    )
  }
  // Only an image is kept from the host's disks. With SYS_ADMIN, a task can reach them anyway.
  const withheld = hasImage || allowed.includes('SYS_ADMIN') ? undefined : 'MKNOD'
  if (asked.some((name) => name === withheld))
    return err("a team's task gets the capability MKNOD only in an image")
  const ofAgent = own.bounding ?? own.effective
  const excluded = ofAgent && asked.find((name) => !ofAgent.includes(name))
  if (excluded !== undefined)
    return err(`this agent does not give tasks the capability ${excluded}`)
  const noNewPrivileges = own.noNewPrivileges || !team?.new_privileges
  const frozen = noNewPrivileges && { noNewPrivileges }
  const reason = !hasImage && featureRefusal('capabilities', missing)
  if (reason) {
    // Without root at its start and without new privileges, it can never have any.
    const hasNone = asked.length === 0 && (own.isRoot === false || (noNewPrivileges && !isRoot))
    return hasNone
      ? ok({ ...frozen })
      : err(`the capabilities of a team's task need limits, but ${reason}`)
  }
  const bounding = allowed.filter(
    (name) =>
      name !== withheld &&
      [most, ofAgent].every((list) => list === undefined || list.includes(name)),
  )
  return ok({ capabilities: { bounding, ...(!isRoot && { effective: asked }) }, ...frozen })
}

/** What it asks for by name, and the most that it wants to have. */
function askedCapabilities(info: LinuxInfo = {}, hasImage: boolean) {
  const listOf = (given: LinuxInfo['capability_info']): readonly string[] | undefined =>
    given && (given.capabilities ?? [])
  const effective = listOf(info.effective_capabilities ?? info.capability_info)
  const bounding = listOf(info.bounding_capabilities)
  // Frameworks for Mesos do not say what they have added to the usual ones.
  const usual: readonly string[] = imageCapabilities
  const unusual = hasImage ? (bounding ?? []).filter((name) => !usual.includes(name)) : []
  const added = listOf(info.added_capabilities) ?? []
  const asked = [...new Set([...(effective ?? []), ...added, ...unusual])]
  return { asked, most: bounding ? [...bounding, ...asked] : effective && asked }
}

/** Root sets the rlimits of a task, and could raise them beyond what its user could. */
export function rlimitProblem(
  { team }: Confinement,
  limits: Rights['limits'] = {},
  { rights: { limitsMax = {} } }: HostSupport,
): string | undefined {
  if (team?.capabilities.includes('SYS_RESOURCE')) return undefined
  for (const [name, { hard = Number.POSITIVE_INFINITY }] of Object.entries(limits)) {
    const most = limitsMax[name]
    if (most === undefined || hard <= most) continue
    const option = `--capabilities ${[...(team?.capabilities ?? []), 'SYS_RESOURCE'].join(',')}`
    const advice = team === undefined ? '' : `; ${relaxing(team, option)}`
    return `the tasks of a team cannot raise the rlimit ${name} above the agent's ${most}${advice}`
  }
  return undefined
}
