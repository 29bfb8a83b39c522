/**
 * The checks of the options of a container, for team-fields.ts. An option counts as the capability with
 * which a task could do the same. The scheduler asks when a document is applied, and the agent for each
 * container. Pure.
 */
import type { Team } from '../../../protocol/access/teams.ts'
import type { LinuxInfo } from '../../../protocol/v1/container.ts'
import { hasAllCapabilities } from '../../containers/images/index.ts'
import { namespaceOfSysctl, tmpfsSize } from '../../containers/linux-options.ts'
import type { Denial, Scope } from './classification.ts'
import { relaxing } from './teams.ts'

/** Every task of a team has it in a network of its own. */
const openPorts = 'net.ipv4.ip_unprivileged_port_start'
const forSysctls = { net: 'NET_ADMIN', ipc: 'SYS_RESOURCE', uts: undefined }

export const PRIVILEGED = 'asks for privileged, which controls the host and needs all capabilities'

export const optionChecks = {
  privileged: ({ privileged }, { team }) =>
    privileged && !hasAllCapabilities(team?.capabilities ?? [])
      ? [{ problem: PRIVILEGED, capabilities: ['ALL'] }]
      : [],
  sysctls: ({ sysctls = [] }, { team }) =>
    sysctls.flatMap(({ key }) => {
      const capability = key === openPorts ? undefined : forSysctls[namespaceOfSysctl(key) ?? 'uts']
      return capability ? lackOf(`the sysctl ${key}`, capability, team) : []
    }),
  group_add: ({ group_add = [] }, { team }) =>
    group_add.flatMap((name) => lackOf(`the group ${name}`, 'SETGID', team)),
  tmpfs: ({ tmpfs = [] }, scope) =>
    tmpfs.flatMap(({ path, options = [] }) =>
      beyondMemory(`a tmpfs at ${path}`, tmpfsSize(options), scope),
    ),
  // For the kernel, 0 means no limit.
  shm_size: ({ shm_size }, scope) =>
    beyondMemory('a shm_size', shm_size === 0 ? Infinity : shm_size, scope),
  // Only an agent knows the name of its profile.
  seccomp: ({ seccomp = {} }, { team, hasImage }) => {
    const { unconfined, profile } = seccomp
    if (!hasImage || team?.seccomp === false || !(unconfined || profile !== undefined)) return []
    const what = unconfined ? 'no seccomp filter' : 'a seccomp profile of its own'
    return [
      {
        problem: `asks for ${what}, but a team must use the agent's, unless that is turned off for all its tasks`,
        option: '--no-seccomp',
      },
    ]
  },
} satisfies Partial<Record<keyof LinuxInfo, (info: LinuxInfo, scope: Scope) => Denial[]>>

/** Files in memory count towards the limit of a task, so it could never fill a larger file system. */
function beyondMemory(what: string, sizeMb = 0, { team, memoryMb }: Scope): Denial[] {
  if (!team?.memory_limit || sizeMb <= (memoryMb ?? Infinity)) return []
  const problem = `asks for ${what} that may exceed its mem of ${memoryMb} MB, but the team ${team.name} holds each task to that: make it smaller, or raise mem (mem_limit in a Compose file)`
  return [{ problem, option: '--no-memory-limit' }]
}

/** Empty if the team has the capability. */
export function lackOf(what: string, capability: string, team: Team | undefined): Denial[] {
  if (team?.capabilities.includes(capability)) return []
  const problem = `asks for ${what}, which needs the capability ${capability}`
  return [{ problem, capabilities: [capability] }]
}

/** The problem, and how an administrator can allow it. */
export function withAdvice(
  { problem, capabilities, option }: Denial,
  team: Team | undefined,
): string {
  if (capabilities === undefined && option === undefined) return problem
  if (team === undefined)
    return `${problem}; the tasks of a team have that only if they run as root`
  if (capabilities === undefined) return `${problem}; ${relaxing(team, option ?? '')}`
  // The option replaces the team's whole list.
  const all = capabilities.includes('ALL') ? capabilities : [...team.capabilities, ...capabilities]
  const advice = relaxing(team, `--capabilities ${all.join(',')}`)
  return `${problem}, and the team ${team.name} may not have that; ${advice}`
}
