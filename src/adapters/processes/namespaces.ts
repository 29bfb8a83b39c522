/**
 * Wraps a command with programs of util-linux, so that it sees directories of the host in another
 * place or read-only, joins the namespaces of another process, or has other rights than its user.
 * The launcher in Perl needs none of them (perl-isolation.ts).
 */
import { closeSync, fchownSync } from 'node:fs'
import {
  ProcessError,
  type ResourceLimit,
  type Rights,
  type SpawnOptions,
} from '../../runtime/ports.ts'
import { inGroups } from './cgroups.ts'
import { byParent, ownProcessesOnly, restrictionsOf } from './perl-isolation.ts'
import { openOutput } from './start-process.ts'
import { asUser, ownVariables, plain } from './user-command.ts'

/**
 * Mounts in a separate namespace, which the kernel removes with its last process. So no mount is
 * left behind, whatever is killed.
 */
const mounting = `
# All mounts at a place and below it. The kernel writes blanks in their paths as \\040.
restrict() {
  while read -r _ _ _ _ place _; do
    case "$place" in *\\\\*) place=$(printf %b "$place") ;; esac
    case "$place" in "$1" | "$1"/*) mount -o "remount,bind,$2" -- "$place" || return 1 ;; esac
  done < /proc/self/mountinfo
}
while [ "$1" != -- ]; do
  mount --rbind -- "$1" "$2" || exit 126
  [ -z "$3" ] || restrict "$(readlink -f -- "$2")" "$3" || exit 126
  shift 3
done
shift
exec "$@"`

/** Takes a parent and its names, with slashes between. The shell stays in the directory that it covers. */
const showing = `
if cd -- "$1" 2> /dev/null; then
  mount -t tmpfs -o mode=755,size=4k,nosuid,nodev,noexec tmpfs "$1" || exit 126
  set -f; IFS=/
  for name in $2; do
    [ -d "$name" ] || continue
    mkdir -- "$1/$name" && mount --no-canonicalize --rbind -- "./$name" "$1/$name" || exit 126
  done
fi
shift 2
exec "$@"`

/** The mount fails on an old kernel, and in a container that forbids it. */
const hidingProcesses = `mount -t proc -o nosuid,nodev,noexec,${ownProcessesOnly} proc /proc 2> /dev/null; exec "$@"`

/** The working directory must be entered again, because the process still uses the host's. */
const entering = 'cd "$1" || exit 126; shift; exec "$@"'

export function needsNamespaces(options: SpawnOptions): boolean {
  const { mounts, reachable, hiddenDevices, hidesProcesses } = options
  const { deviceFilter, namespaces, rights } = options
  const ownMounts = mounts ?? reachable ?? hiddenDevices ?? hidesProcesses
  return (ownMounts ?? deviceFilter ?? namespaces ?? rights) !== undefined
}

export async function withNamespaces(options: SpawnOptions): Promise<SpawnOptions> {
  const { mounts, reachable, namespaces, deviceFilter, rights = {}, ...others } = options
  if (options.hiddenDevices !== undefined || (deviceFilter && 'rules' in deviceFilter))
    throw new ProcessError('DENIED', 'cannot hide devices without the launcher in Perl')
  const { uid, gid = uid, groups = [], hidesProcesses, ...rest } = others
  const privileges = privilegesOf(rights)
  let command = plain(rest)
  if (uid !== undefined && gid !== undefined) {
    chownOutputs(rest, uid, gid)
    const switched = await asUser(rest, { uid, gid, groups }, privileges)
    command = [switched.command, ...switched.args]
  } else if (privileges.length > 0) command = ['setpriv', ...privileges, ...command]
  const limits = Object.entries(rights.limits ?? {})
  if (limits.length > 0) command = ['prlimit', ...limits.map(limitArgument), ...command]
  if (rights.umask !== undefined)
    command = ['/bin/sh', '-c', `umask ${rights.umask.toString(8)}; exec "$@"`, 'sh', ...command]
  if (reachable !== undefined) command = ['/bin/sh', '-c', entering, 'sh', rest.cwd, ...command]
  for (const [parent, names] of byParent(reachable ?? []))
    command = ['/bin/sh', '-c', showing, 'sh', parent, names.join('/'), ...command]
  if (hidesProcesses) command = ['/bin/sh', '-c', hidingProcesses, 'sh', ...command]
  if ((mounts ?? reachable ?? hidesProcesses) !== undefined) {
    const places = (mounts ?? []).flatMap((each) => [
      each.source,
      each.target,
      restrictionsOf(each),
    ])
    const unshare = ['unshare', '--mount', '--propagation', 'slave', '/bin/sh', '-c', mounting]
    command = [...unshare, 'sh', ...places, '--', ...command]
  }
  if (namespaces !== undefined) {
    const joined = Object.entries(namespaces).map(([kind, path]) => `--${kind}=${path}`)
    command = ['nsenter', ...joined, '/bin/sh', '-c', entering, 'sh', rest.cwd, ...command]
  }
  const [program = '', ...args] = command
  const wrapped = { ...rest, command: program, args, env: ownVariables }
  return deviceFilter ? { ...wrapped, ...inGroups(wrapped, [deviceFilter.group]) } : wrapped
}

/** Arguments of setpriv. */
function privilegesOf({ capabilities, noNewPrivileges = false }: Rights): string[] {
  const only = (names: readonly string[]) =>
    ['-all', ...names.map((name) => `+${name.toLowerCase()}`)].join(',')
  const { bounding, effective } = capabilities ?? {}
  return [
    ...(bounding === undefined ? [] : [`--bounding-set=${only(bounding)}`]),
    ...(effective === undefined
      ? []
      : [`--inh-caps=${only(effective)}`, `--ambient-caps=${only(effective)}`]),
    ...(noNewPrivileges ? ['--no-new-privs'] : []),
  ]
}

function limitArgument([resource, limit]: [string, ResourceLimit]): string {
  const { soft = 'unlimited', hard = 'unlimited' } = limit
  return `--${resource}=${soft}:${hard}`
}

/** Makes the user the owner of the output files, because the user may want to open them again. */
export function chownOutputs(options: SpawnOptions, uid: number, gid: number): void {
  for (const path of [options.stdoutPath, options.stderrPath]) {
    if (!path) continue
    const file = openOutput(path)
    fchownSync(file, uid, gid)
    closeSync(file)
  }
}
