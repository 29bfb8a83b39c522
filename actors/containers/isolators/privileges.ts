/**
 * What a program may do besides the permissions of its user: capabilities of Linux, limits of the
 * kernel for processes, and for a container with an image the system calls. It follows Mesos'
 * isolators `linux/capabilities`, `posix/rlimits`, `linux/nnp` and `linux/seccomp`.
 */

import { err, ok, type Result } from '../../../protocol/result.ts'
import type { ContainerInfo, LinuxInfo, RlimitInfo } from '../../../protocol/v1/container.ts'
import { allCapabilities, imageCapabilities } from '../../../src/containers/images/index.ts'
import type { ResourceLimit, Rights } from '../../../src/runtime/index.ts'
import { confinedRights, isTeamId, rlimitProblem } from '../confinement.ts'
import { featureRefusal } from '../host/features.ts'
import type { AgentPrivileges } from '../host/support.ts'
import type { Isolator } from '../isolator.ts'
import { planSeccomp, readSeccomp, type SeccompConfig } from '../seccomp.ts'

export interface PrivilegesConfig extends SeccompConfig {
  readonly rights: Rights
  /** For the task's standard error. */
  readonly warning?: string
}

export const privileges: Isolator<PrivilegesConfig> = {
  name: 'rights',
  isFileless: true,
  plan({ container: given, confinement, builtInUser }, support) {
    const { missing, rights: own } = support
    const container = given?.linux_info?.privileged ? privileged(given) : given
    const hasImage = container?.mesos?.image !== undefined
    const confined = confinement ? confinedRights(confinement, container, support) : ok({})
    if (!confined.ok) return confined
    const capabilities = confinement
      ? ok(undefined)
      : capabilitiesOf(container?.linux_info, own, hasImage)
    if (!capabilities.ok) return capabilities
    const limits = limitsOf(container?.rlimit_info)
    if (!limits.ok) return limits
    const raised =
      (confinement && rlimitProblem(confinement, limits.value, support)) ??
      unreachableLimit(limits.value, own)
    if (raised !== undefined) return err(raised)
    const profile = hasImage ? planSeccomp(container?.linux_info ?? {}, confinement, own) : ok({})
    if (!profile.ok) return profile
    const rights: Rights = {
      ...(capabilities.value !== undefined && { capabilities: capabilities.value }),
      ...(limits.value !== undefined && { limits: limits.value }),
      ...((own.noNewPrivileges || container?.linux_info?.no_new_privileges) && {
        noNewPrivileges: true,
      }),
      ...confined.value,
      // Without an image it shares /tmp and /dev/shm with other teams.
      ...(builtInUser && isTeamId(builtInUser.uid) && !hasImage && { umask: 0o027 }),
    }
    if (Object.keys({ ...rights, ...profile.value }).length === 0) return ok(undefined)
    const reason = !hasImage && capabilities.value && featureRefusal('capabilities', missing)
    if (reason) return err(reason)
    return ok({
      ...(hasImage ? withinReach(rights, given, own) : { rights }),
      ...profile.value,
    })
  },
  async prepare({ rights, warning, ...profile }, { ports }, { image }) {
    const warnings = [image?.warning, warning].filter(Boolean).join('; ')
    const added = { rights, ...(image && warning && { image: { ...image, warning: warnings } }) }
    const capabilities = rights.capabilities?.bounding ?? imageCapabilities
    const seccomp = await readSeccomp(profile, capabilities, ports)
    return { ...added, ...(seccomp && { seccomp }) }
  },
}

/** It asks for all capabilities, whatever it drops. */
function privileged(container: ContainerInfo): ContainerInfo {
  const all = { capabilities: [...allCapabilities] }
  const linux_info: LinuxInfo = {
    ...container.linux_info,
    bounding_capabilities: all,
    added_capabilities: all,
  }
  return { ...container, linux_info }
}

/** Without the capabilities that the agent lacks, because the runtime would fail on them. */
function withinReach(
  rights: Rights,
  container: ContainerInfo | undefined,
  { held }: AgentPrivileges,
): Pick<PrivilegesConfig, 'rights' | 'warning'> {
  if (rights.capabilities === undefined || held === undefined) return { rights }
  const { bounding, effective } = rights.capabilities
  const isHeld = (name: string) => held.includes(name)
  const capabilities = {
    bounding: bounding.filter(isHeld),
    ...(effective && { effective: effective.filter(isHeld) }),
  }
  const { added_capabilities, privileged } = container?.linux_info ?? {}
  const asked = [...(effective ?? []), ...(added_capabilities?.capabilities ?? [])]
  const lacking = privileged ? [] : [...new Set(asked)].filter((name) => !isHeld(name))
  const warning = `the task does not get ${lacking.join(', ')}, which its agent lacks too`
  return { rights: { ...rights, capabilities }, ...(lacking.length > 0 && { warning }) }
}

/** The kernel would only say "operation not permitted". */
function unreachableLimit(
  limits: Rights['limits'] = {},
  { limitsMax = {}, openFilesMax = Number.POSITIVE_INFINITY, held }: AgentPrivileges,
): string | undefined {
  const mayRaise = held?.includes('SYS_RESOURCE') ?? true
  for (const [name, { hard = Number.POSITIVE_INFINITY }] of Object.entries(limits)) {
    const wanted = `the ulimit ${name} to ${Number.isFinite(hard) ? hard : 'unlimited'}`
    const own = limitsMax[name] ?? Number.POSITIVE_INFINITY
    if (!mayRaise && hard > own)
      return `this agent cannot raise ${wanted}, because it lacks the capability SYS_RESOURCE: ask for at most ${own}, or start the agent with a higher limit (systemd: Limit${name.toUpperCase()}=)`
    if (name === 'nofile' && hard > openFilesMax)
      return `this agent cannot raise ${wanted}: ask for at most ${openFilesMax}, or raise the sysctl fs.nr_open on its host`
  }
  return undefined
}

function capabilitiesOf(
  { capability_info, effective_capabilities, bounding_capabilities }: LinuxInfo = {},
  own: AgentPrivileges,
  hasImage: boolean,
): Result<Rights['capabilities']> {
  const listOf = (info: LinuxInfo['capability_info']) => info && (info.capabilities ?? [])
  const asked = listOf(effective_capabilities ?? capability_info)
  const effective = asked ?? own.effective
  const most = own.bounding ?? own.effective
  const usual = hasImage ? most && imageCapabilities.filter((name) => most.includes(name)) : most
  const bounding = listOf(bounding_capabilities) ?? asked ?? usual
  if (bounding === undefined) return ok(undefined)
  if (bounding.includes('UNKNOWN')) return err('a capability has no known name')
  const excluded = most && bounding.find((name) => !most.includes(name))
  if (excluded !== undefined)
    return err(`this agent does not give tasks the capability ${excluded}`)
  const unknownName = effective?.find((name) => !bounding.includes(name))
  if (unknownName !== undefined && asked !== undefined)
    return err(`the capability ${unknownName} is effective, but not among the bounding ones`)
  const allowed = effective?.filter((name) => bounding.includes(name))
  return ok({ bounding, ...(allowed !== undefined && { effective: allowed }) })
}

/** The largest number of the protocol stands for "unlimited". */
const UNLIMITED = Number.MAX_SAFE_INTEGER

function limitsOf({ rlimits = [] }: RlimitInfo = {}): Result<Rights['limits']> {
  const limits: Record<string, ResourceLimit> = {}
  for (const { type = 'UNKNOWN', soft, hard } of rlimits) {
    const name = type.replace('RLMT_', '').toLowerCase()
    if (type === 'UNKNOWN') return err('an rlimit has no known type')
    if ((soft === undefined) !== (hard === undefined))
      return err(`the rlimit ${type} needs both soft and hard, or neither for no limit`)
    if (soft !== undefined && hard !== undefined && soft > hard)
      return err(`the rlimit ${type} has a soft limit above the hard one`)
    limits[name] = {
      ...(soft !== undefined && soft < UNLIMITED && { soft }),
      ...(hard !== undefined && hard < UNLIMITED && { hard }),
    }
  }
  return ok(rlimits.length > 0 ? limits : undefined)
}
