/** Which seccomp filter a container with an image gets (isolators/privileges.ts). */
import { err, ok, type Result } from '../../protocol/result.ts'
import type { LinuxInfo } from '../../protocol/v1/container.ts'
import {
  asClosedAsDocker,
  withSplitCapabilities,
} from '../../src/containers/images/default-seccomp.ts'
import { seccompFilter } from '../../src/containers/images/index.ts'
import type { Ports } from '../../src/runtime/index.ts'
import type { Confinement } from './config.ts'
import type { AgentPrivileges } from './host/support.ts'
import { readText } from './record.ts'

/** The profile of containers-common, which skopeo and Podman bring with them. */
const TOOLS_DIRECTORY = '/usr/share/containers'
const TOOLS_PROFILE = 'seccomp.json'

export interface SeccompConfig {
  /** Path of the profile. */
  readonly profile?: string
  /** Or the profile itself. */
  readonly profileText?: string
  /** It is the profile of the container tools, narrowed to what Docker allows. */
  readonly isDefault?: true
}

/** Empty for a container without a filter. confinement.ts has checked what a team asks for. */
export function planSeccomp(
  { seccomp, privileged }: LinuxInfo,
  confinement: Confinement | undefined,
  { profiles, profile: ofAgent }: AgentPrivileges,
): Result<SeccompConfig> {
  const { profile_name, profile, unconfined, default: asksDefault } = seccomp ?? {}
  const choices = [profile_name !== undefined, profile !== undefined, unconfined, asksDefault]
  if (seccomp !== undefined && choices.filter(Boolean).length !== 1)
    return err(
      'linux_info.seccomp needs either a profile_name or unconfined, or default or a profile',
    )
  if (unconfined) return ok({})
  if (profile !== undefined) {
    const filter = seccompFilter(profile, [])
    return filter.ok ? ok({ profileText: profile }) : err(`the seccomp profile ${filter.error}`)
  }
  const isFiltered = confinement !== undefined && confinement.team?.seccomp !== false
  // A privileged container controls its host anyway. A team's container keeps its agent's profile.
  if (privileged && seccomp === undefined && !isFiltered) return ok({})
  const wantsDefault = asksDefault || (isFiltered && !privileged)
  const name = (profile_name ?? ofAgent) || (wantsDefault ? TOOLS_PROFILE : '')
  if (name === '') return ok({})
  if (name.includes('/') || name.startsWith('.'))
    return err(`'${name}' is not the name of a seccomp profile`)
  const isDefault = wantsDefault && name === TOOLS_PROFILE
  return ok({ profile: `${profiles}/${name}`, ...(isDefault && { isDefault }) })
}

/** The name by which a task of a team may ask for the filter that it gets anyway. */
export function profileOfTeams({ profile }: AgentPrivileges): string {
  return profile || TOOLS_PROFILE
}

/** @throws Error if the profile is missing or damaged */
export async function readSeccomp(
  { profile, profileText, isDefault }: SeccompConfig,
  capabilities: readonly string[],
  ports: Ports,
): Promise<object | undefined> {
  const text = profile === undefined ? profileText : await readProfile(profile, isDefault, ports)
  if (text === undefined) return undefined
  const filterFor = (held: readonly string[]) => {
    const filter = seccompFilter(text, held)
    if (!filter.ok) throw new Error(`the seccomp profile ${profile} ${filter.error}`)
    return filter.value
  }
  const own = filterFor(capabilities)
  if (!isDefault) return own
  const ofAdmin = filterFor([...capabilities, 'SYS_ADMIN'])
  return asClosedAsDocker(withSplitCapabilities(own, ofAdmin, capabilities), capabilities)
}

async function readProfile(path: string, isDefault: true | undefined, ports: Ports) {
  const text =
    (await readText(path, ports)) ||
    (isDefault && (await readText(`${TOOLS_DIRECTORY}/${TOOLS_PROFILE}`, ports)))
  if (text) return text
  const advice =
    ', which teams and Compose services need: install it on this host (Debian: apt-get install golang-github-containers-common)'
  throw new Error(`there is no seccomp profile ${path}${isDefault ? advice : ''}`)
}
