/**
 * Narrows the profile of the host's container tools to what Docker allows. That profile lets a container
 * create a user namespace, in which it has all capabilities, and use the kernel's keyrings, which all
 * containers share. Docker's is seccomp/default.json in https://github.com/moby/profiles. Pure.
 */
import type { FilterRule, SeccompFilter } from './seccomp.ts'

const ALLOW = 'SCMP_ACT_ALLOW'
const EPERM = 1
const ENOSYS = 38

/** System calls, and the capabilities of which each opens them. */
const guarded: ReadonlyArray<readonly [names: string, ...capabilities: string[]]> = [
  ['add_key keyctl request_key pivot_root io_uring_setup io_uring_enter io_uring_register'],
  ['fsconfig fsmount fsopen fspick move_mount open_tree', 'SYS_ADMIN'],
  ['mount mount_setattr umount umount2 setns unshare', 'SYS_ADMIN'],
  ['get_mempolicy mbind set_mempolicy set_mempolicy_home_node', 'SYS_NICE'],
  ['pidfd_getfd', 'SYS_PTRACE'],
  ['reboot', 'SYS_BOOT'],
  ['syslog', 'SYS_ADMIN', 'SYSLOG'],
]

/**
 * The C library tries these, and uses older calls after ENOSYS. crun before 0.19 answers EPERM to
 * any call that the profile does not name.
 */
const probed = ['clone3', 'close_range', 'epoll_pwait2', 'faccessat2', 'fchmodat2', 'openat2']

/** CLONE_NEWNS, and CLONE_NEWCGROUP to CLONE_NEWNET. */
const namespaceFlags = [17, 25, 26, 27, 28, 29, 30].map((bit) => 2 ** bit)
const AF_ALG = 38
const AF_VSOCK = 40

export function asClosedAsDocker(
  filter: SeccompFilter,
  capabilities: readonly string[],
  processor: string = process.arch,
): SeccompFilter {
  const closed = guarded
    .filter(([, ...opening]) => !opening.some((name) => capabilities.includes(name)))
    .flatMap(([names]) => names.split(' '))
  const own = [
    denial(closed),
    ...socketRules,
    ...(capabilities.includes('SYS_ADMIN') ? [] : cloneRules(processor)),
  ]
  const replaced = new Set(own.flatMap(({ names }) => names))
  const kept = rulesFor(filter, (name) => !replaced.has(name))
  // An administrator may have taken more out of the profile.
  const wasAllowed = (name: string) =>
    filter.syscalls.some(({ names, action }) => action === ALLOW && names.includes(name))
  const added = own.filter(({ names, action }) => action !== ALLOW || names.every(wasAllowed))
  const syscalls = [...kept, ...added]
  const unknown = probed.filter((name) => !syscalls.some(({ names }) => names.includes(name)))
  if (unknown.length > 0) syscalls.push({ ...denial(unknown), errnoRet: ENOSYS })
  return { ...filter, syscalls }
}

/** Linux 5.8 split these capabilities from SYS_ADMIN. Docker's profile knows them, but the host's may not. */
const splitFromAdmin: Readonly<Record<string, string>> = { BPF: 'bpf', PERFMON: 'perf_event_open' }

/** @param ofAdmin the filter that the same profile gives a container with SYS_ADMIN */
export function withSplitCapabilities(
  filter: SeccompFilter,
  ofAdmin: SeccompFilter,
  capabilities: readonly string[],
): SeccompFilter {
  const calls = capabilities.flatMap((name) => splitFromAdmin[name] ?? [])
  const syscalls = [
    ...rulesFor(filter, (name) => !calls.includes(name)),
    ...rulesFor(ofAdmin, (name) => calls.includes(name)),
  ]
  return { ...filter, syscalls }
}

function rulesFor({ syscalls }: SeccompFilter, isKept: (name: string) => boolean): FilterRule[] {
  return syscalls
    .map((rule) => ({ ...rule, names: rule.names.filter(isKept) }))
    .filter(({ names }) => names.length > 0)
}

function denial(names: readonly string[], ...args: readonly object[]): FilterRule {
  return { names, action: 'SCMP_ACT_ERRNO', errnoRet: EPERM, ...(args.length > 0 && { args }) }
}

const family = (op: string, value: number) => ({ index: 0, op: `SCMP_CMP_${op}`, value })

/** Two families have no namespace: the kernel's ciphers, and the channel to a hypervisor. */
const socketRules: readonly FilterRule[] = [
  ...[family('LT', AF_ALG), family('EQ', AF_ALG + 1), family('GT', AF_VSOCK)].map((condition) => ({
    names: ['socket'],
    action: ALLOW,
    args: [condition],
  })),
  ...[AF_ALG, AF_VSOCK].map((each) => denial(['socket'], family('EQ', each))),
]

function cloneRules(processor: string): FilterRule[] {
  const index = processor === 's390x' ? 1 : 0
  const masked = (value: number, valueTwo: number) => ({
    index,
    op: 'SCMP_CMP_MASKED_EQ',
    value,
    valueTwo,
  })
  const all = namespaceFlags.reduce((sum, flag) => sum + flag)
  return [
    { names: ['clone'], action: ALLOW, args: [masked(all, 0)] },
    ...namespaceFlags.map((flag) => denial(['clone'], masked(flag, flag))),
    // A filter cannot read its flags. With ENOSYS, the C library falls back to clone.
    { ...denial(['clone3']), errnoRet: ENOSYS },
  ]
}
