/**
 * Converts a seccomp profile in docker's format to the filter in a container's configuration. The
 * profile decides by capabilities and processor, which the filter cannot.
 */

import { err, ok, type Result } from '../../../protocol/result.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import { defined } from '../../base/defined.ts'

interface Condition {
  readonly caps?: readonly string[]
  readonly arches?: readonly string[]
}

interface Rule {
  readonly names?: readonly string[]
  /** Older profiles have a rule for each call. */
  readonly name?: string
  readonly action: string
  readonly args?: readonly object[] | null
  readonly errnoRet?: number
  readonly includes?: Condition | null
  readonly excludes?: Condition | null
}

interface Profile {
  readonly defaultAction: string
  readonly defaultErrnoRet?: number
  readonly architectures?: readonly string[]
  readonly archMap?: ReadonlyArray<{
    readonly architecture: string
    readonly subArchitectures?: readonly string[] | null
  }>
  readonly syscalls?: readonly Rule[]
}

/** The field `linux.seccomp` of a container's configuration. */
export interface SeccompFilter {
  readonly defaultAction: string
  readonly defaultErrnoRet?: number
  readonly architectures?: readonly string[]
  readonly syscalls: readonly FilterRule[]
}

export interface FilterRule {
  readonly names: readonly string[]
  readonly action: string
  readonly args?: readonly object[]
  readonly errnoRet?: number
}

const ACTION = /^SCMP_ACT_(?:ALLOW|ERRNO|KILL(?:_PROCESS|_THREAD)?|LOG|NOTIFY|TRACE|TRAP)$/

/** By Node's name of the processor: its names in the rules, and in the filter. */
const processors: Readonly<Record<string, readonly [rule: string, filter: string]>> = {
  x64: ['amd64', 'SCMP_ARCH_X86_64'],
  arm64: ['arm64', 'SCMP_ARCH_AARCH64'],
  arm: ['arm', 'SCMP_ARCH_ARM'],
  ppc64: ['ppc64le', 'SCMP_ARCH_PPC64LE'],
  s390x: ['s390x', 'SCMP_ARCH_S390X'],
  riscv64: ['riscv64', 'SCMP_ARCH_RISCV64'],
}

/**
 * The filter for a container with these capabilities. The field `minKernel` of rules is ignored,
 * because all kernels on which Node runs are newer than those that it names.
 * @param text the profile
 */
export function seccompFilter(
  text: string,
  capabilities: readonly string[],
  processor: string = process.arch,
): Result<SeccompFilter> {
  let profile: Profile
  try {
    profile = JSON.parse(text)
  } catch (error) {
    return err(`is not valid JSON: ${(error as Error).message}`)
  }
  if (typeof profile?.defaultAction !== 'string') return err('has no defaultAction')
  if (!isWellFormed(profile)) return err("is not in Docker's format: check its keys and actions")
  const [own = processor, architecture] = processors[processor] ?? []
  const known = profile.archMap?.find((each) => each.architecture === architecture)
  const architectures =
    known === undefined
      ? profile.architectures
      : [known.architecture, ...(known.subArchitectures ?? [])]
  const applies = ({ includes, excludes }: Rule) =>
    (includes?.caps ?? []).every((name) => capabilities.includes(name.replace('CAP_', ''))) &&
    !(excludes?.caps ?? []).some((name) => capabilities.includes(name.replace('CAP_', ''))) &&
    (!includes?.arches?.length || includes.arches.includes(own)) &&
    !(excludes?.arches?.includes(own) ?? false)
  const syscalls = (profile.syscalls ?? [])
    .filter(applies)
    .map(({ name, names, action, args, errnoRet }) => ({
      names: [...(name ? [name] : []), ...(names ?? [])],
      action,
      ...(args?.length && { args }),
      ...(errnoRet !== undefined && { errnoRet }),
    }))
  const { defaultAction, defaultErrnoRet } = profile
  return ok(defined({ defaultAction, defaultErrnoRet, architectures, syscalls }))
}

/** A profile may come with a task, so it can be any JSON. */
function isWellFormed({ archMap, syscalls, defaultAction, ...others }: Profile): boolean {
  // Rules under a misspelled key would be dropped in silence.
  const hasOtherRules = Object.values(others).some(
    (each) => Array.isArray(each) && each.some(isObject),
  )
  if ((syscalls === undefined && hasOtherRules) || !ACTION.test(defaultAction)) return false
  const isListOf = <T>(list: readonly T[] | null | undefined, fits: (item: T) => boolean) =>
    Array.isArray(list ?? []) && (list ?? []).every(fits)
  const areTexts = (list: readonly string[] | null | undefined) =>
    isListOf(list, (each) => typeof each === 'string')
  const isRule = (rule: Rule) =>
    ACTION.test(rule?.action) &&
    areTexts(rule.names) &&
    isListOf(rule.args, isObject) &&
    [rule.includes, rule.excludes].every((each) => areTexts(each?.caps) && areTexts(each?.arches))
  return (
    isListOf(archMap, (each) => isObject(each) && areTexts(each.subArchitectures)) &&
    isListOf(syscalls, isRule)
  )
}
