/** The command lines of the launcher in Perl and of late-mount.pl, and the steps for isolation.pl. */
import { existsSync } from 'node:fs'
import { posix } from 'node:path'
import { LinuxCapability } from '../../../protocol/v1/container.ts'
import {
  isolationProgram,
  lateMountProgram,
  launcherProgram,
  usageProgram,
} from '../../base/perl-programs.ts'
import type { Mount, SpawnOptions } from '../../runtime/ports.ts'
import { rlimitNames } from '../../runtime/rlimits.ts'
import { deviceProgram } from './device-filter.ts'
import { userChangeFilter } from './user-change-filter.ts'

/** Numbers of mount, unshare, setns, prctl, capget, capset, prlimit64, mknodat, bpf, ioctl and ppoll, by Node's name of the architecture. */
const systemCalls: Partial<Record<string, readonly number[]>> = {
  x64: [165, 272, 308, 157, 125, 126, 302, 259, 321, 16, 271],
  arm64: [40, 97, 268, 167, 90, 91, 261, 33, 280, 29, 73],
}

/** Numbers of wait4 and clock_gettime. */
const usageCalls: Partial<Record<string, string>> = { x64: '61,228', arm64: '260,113' }

const execve: Partial<Record<string, number>> = { x64: 59, arm64: 221 }

/**
 * The option of a /proc that hides other users. Only kernels since 5.8 know this word. Older kernels take
 * the number 2 instead, but some of them would apply it to the host's /proc too.
 */
export const ownProcessesOnly = 'hidepid=invisible'

export const systemPerl = '/usr/bin/perl'

/** Elsewhere the programs of util-linux do it (namespaces.ts). */
export const isolatesInPerl = process.platform === 'linux' && process.arch in systemCalls

/** @param cgroups folders of control groups that it may use */
export function launcherCommand(perl: string, cgroups: readonly string[]): [string, ...string[]] {
  const { arch } = process
  const numbers = [systemCalls[arch], usageCalls[arch], execve[arch] ?? 0].map((each) =>
    String(each ?? ''),
  )
  const program = isolationProgram + usageProgram + launcherProgram
  return [perl, '-e', program, '--', ...numbers, ...cgroups]
}

/** Without the first, `UNKNOWN`, they are in the order of their numbers. */
const capabilityNames: readonly string[] = LinuxCapability.enum.slice(1)

function maskOf(names: readonly string[]): string {
  const bits = capabilityNames.map((name, bit) => (names.includes(name) ? 2 ** bit : 0))
  return String(bits.reduce((sum, bit) => sum + bit))
}

/** The names that each closed directory is to show. */
export function byParent(reachable: readonly string[]): Map<string, string[]> {
  const parents = new Map<string, string[]>()
  for (const path of new Set(reachable)) {
    const parent = posix.dirname(path)
    parents.set(parent, [...(parents.get(parent) ?? []), posix.basename(path)])
  }
  return parents
}

/** Options of mount(8), or nothing. */
export function restrictionsOf({ readOnly, opensDevices = true }: Mount): string {
  return [...(readOnly ? ['ro'] : []), ...(opensDevices ? [] : ['nodev'])].join(',')
}

/**
 * Root finds all that the command is to get before it mounts any volume, because links in a volume could
 * lead it to the files of others.
 */
export function stepsOf(options: SpawnOptions): string[] {
  const { namespaces, mounts, reachable, hiddenDevices, hidesProcesses } = options
  const { deviceFilter, rights = {} } = options
  const steps: Array<readonly (string | number)[]> = []
  if (namespaces?.net !== undefined) steps.push(['join', namespaces.net])
  if (namespaces?.mount !== undefined) steps.push(['join', namespaces.mount])
  if ((mounts ?? reachable ?? hiddenDevices ?? hidesProcesses) !== undefined)
    steps.push(['separate'])
  for (const { source } of mounts ?? []) steps.push(['find', source])
  if (hidesProcesses) steps.push(['proc', ownProcessesOnly])
  if (hiddenDevices) {
    const { copy, paths, granted = [] } = hiddenDevices
    steps.push(['hide', copy, paths.join('\n'), granted.join('\n')])
  }
  steps.push(...showSteps(options))
  if (steps.length > 0) steps.push(['enter'])
  for (const mount of mounts ?? []) steps.push(['bind', mount.target, restrictionsOf(mount)])
  if (deviceFilter && 'group' in deviceFilter) steps.push(['member', deviceFilter.group])
  else if (deviceFilter) steps.push(['filter', deviceProgram(deviceFilter.rules).toString('hex')])
  for (const [name, { soft = '', hard = '' }] of Object.entries(rights.limits ?? {}))
    steps.push(['limit', name, rlimitNames.indexOf(name), soft, hard])
  const { bounding, effective } = rights.capabilities ?? {}
  if (bounding !== undefined) steps.push(['bound', maskOf(bounding)])
  if (effective !== undefined) steps.push(['keep', maskOf(effective)])
  if (rights.noNewPrivileges) steps.push(['freeze'])
  if (rights.umask !== undefined) steps.push(['umask', rights.umask])
  return steps.flat().map(String)
}

function showSteps({ reachable = [], unmountedBelow }: SpawnOptions): (string | number)[][] {
  const parents = [...byParent(reachable)].map(([parent, names]) => [parent, names.join('/')])
  const filter = unmountedBelow === undefined ? undefined : userChangeFilter()
  if (filter === undefined) return parents.map((words) => ['show', ...words])
  const deferred = parents.filter(([parent]) => `${parent}/`.startsWith(`${unmountedBelow}/`))
  return [
    ...parents.filter((words) => !deferred.includes(words)).map((words) => ['show', ...words]),
    ['defer', filter.seccomp, filter.program.toString('hex'), deferred.length, ...deferred.flat()],
  ]
}

/** The command that mounts a file of the host read-only for a running process. */
export function lateMountCommand(pid: number, source: string, target: string) {
  const [, , setns] = systemCalls[process.arch] ?? []
  const place = { env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }, cwd: '/' }
  // Not nsenter, which would run a program from among the task's files as root.
  if (setns === undefined || !existsSync(systemPerl))
    return {
      command: 'mount',
      args: ['--namespace', String(pid), '--bind', '-o', 'ro', source, target],
      ...place,
    }
  return {
    command: systemPerl,
    args: ['-e', lateMountProgram, String(setns), String(pid), source, target],
    ...place,
  }
}
