/**
 * What a program may do besides the permissions of its user: capabilities of Linux, limits of the
 * kernel for processes, and for a container with an image the system calls. It follows Mesos'
 * isolators `linux/capabilities`, `posix/rlimits`, `linux/nnp` and `linux/seccomp`.
 */

import { err, ok, type Result } from '../../../protocol/result.ts'
import type { ContainerInfo, LinuxInfo, RlimitInfo } from '../../../protocol/v1/container.ts'
import { imageCapabilities, seccompFilter } from '../../../src/containers/images/index.ts'
import type { ResourceLimit, Rights } from '../../../src/runtime/index.ts'
import { confinedRights, rlimitProblem } from '../confinement.ts'
import { featureRefusal } from '../host/features.ts'
import type { AgentPrivileges } from '../host/support.ts'
import type { Isolator } from '../isolator.ts'
import { readText } from '../record.ts'

export interface PrivilegesConfig {
  readonly rights: Rights
  /** Path of the seccomp profile. */
  readonly profile?: string
}

export const privileges: Isolator<PrivilegesConfig> = {
  name: 'rights',
  isFileless: true,
  plan({ container, confinement, teamUser }, support) {
    const { missing, rights: own } = support
    const hasImage = container?.mesos?.image !== undefined
    const confined = confinement ? confinedRights(confinement, container, support) : ok({})
    if (!confined.ok) return confined
    const capabilities = confinement
      ? ok(undefined)
      : capabilitiesOf(container?.linux_info, own, hasImage)
    if (!capabilities.ok) return capabilities
    const limits = limitsOf(container?.rlimit_info)
    if (!limits.ok) return limits
    const raised = confinement && rlimitProblem(confinement, limits.value, support)
    if (raised !== undefined) return err(raised)
    const profile = hasImage ? profileOf(container, own) : ok(undefined)
    if (!profile.ok) return profile
    const rights: Rights = {
      ...(capabilities.value !== undefined && { capabilities: capabilities.value }),
      ...(limits.value !== undefined && { limits: limits.value }),
      ...(own.noNewPrivileges && { noNewPrivileges: true }),
      ...confined.value,
      // Without an image it shares /tmp and /dev/shm with other teams.
      ...(teamUser !== undefined && !hasImage && { umask: 0o027 }),
    }
    if (Object.keys(rights).length === 0 && profile.value === undefined) return ok(undefined)
    const reason = !hasImage && capabilities.value && featureRefusal('capabilities', missing)
    if (reason) return err(reason)
    return ok({ rights, ...(profile.value !== undefined && { profile: profile.value }) })
  },
  async prepare({ rights, profile }, { ports }) {
    if (profile === undefined) return { rights }
    const text = await readText(profile, ports)
    if (text === '') throw new Error(`there is no seccomp profile ${profile}`)
    const filter = seccompFilter(text, rights.capabilities?.bounding ?? imageCapabilities)
    if (!filter.ok) throw new Error(`the seccomp profile ${profile} ${filter.error}`)
    return { rights, seccomp: filter.value }
  },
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
    if (limits[name] !== undefined) return err(`the rlimit ${type} is given twice`)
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

/** Path of the seccomp profile for a container with an image. */
function profileOf(
  { linux_info = {} }: ContainerInfo,
  { profiles, profile: usual }: AgentPrivileges,
): Result<string | undefined> {
  const { seccomp } = linux_info
  const { profile_name: name, unconfined = false } = seccomp ?? {}
  if (seccomp !== undefined && (name !== undefined) === unconfined)
    return err('linux_info.seccomp needs either a profile_name or unconfined')
  const wanted = unconfined ? '' : (name ?? usual)
  if (wanted.includes('/') || wanted.startsWith('.'))
    return err(`'${wanted}' is not the name of a seccomp profile`)
  return ok(wanted === '' ? undefined : `${profiles}/${wanted}`)
}
