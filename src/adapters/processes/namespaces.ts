/**
 * Wraps a command with programs of util-linux, so that it sees directories of the host in another
 * place or read-only, joins the namespaces of another process, or has other rights than its user.
 */
import { closeSync, fchownSync, openSync } from 'node:fs'
import type { ResourceLimit, Rights, SpawnOptions } from '../../runtime/ports.ts'
import { asUser, ownVariables, plain } from './user-command.ts'

/**
 * Mounts in a separate namespace, which the kernel removes with its last process. So no mount is
 * left behind, whatever is killed.
 */
const mounting = `
# All mounts at a place and below it. The kernel writes blanks in their paths as \\040.
readOnly() {
  while read -r _ _ _ _ place _; do
    case "$place" in *\\\\*) place=$(printf %b "$place") ;; esac
    case "$place" in "$1" | "$1"/*) mount -o remount,bind,ro -- "$place" || return 1 ;; esac
  done < /proc/self/mountinfo
}
while [ "$1" != -- ]; do
  mount --rbind -- "$1" "$2" || exit 126
  [ "$3" = rw ] || readOnly "$(readlink -f -- "$2")" || exit 126
  shift 3
done
shift
exec "$@"`

/** The working directory must be entered again, because the process still uses that of the host. */
const entering = 'cd "$1" || exit 126; shift; exec "$@"'

export function needsNamespaces({ mounts, namespaces, rights }: SpawnOptions): boolean {
  return mounts !== undefined || namespaces !== undefined || rights !== undefined
}

export async function withNamespaces(options: SpawnOptions): Promise<SpawnOptions> {
  const { mounts, namespaces, rights = {}, uid, gid = uid, groups = [], ...rest } = options
  const privileges = privilegesOf(rights)
  let command = plain(rest)
  if (uid !== undefined && gid !== undefined) {
    const ids = { uid, gid, groups }
    for (const path of [rest.stdoutPath, rest.stderrPath]) if (path) chownOutput(path, ids)
    const switched = await asUser(rest, ids, privileges)
    command = [switched.command, ...switched.args]
  } else if (privileges.length > 0) command = ['setpriv', ...privileges, ...command]
  const limits = Object.entries(rights.limits ?? {})
  if (limits.length > 0) command = ['prlimit', ...limits.map(limitArgument), ...command]
  if (mounts !== undefined) {
    const places = mounts.flatMap(({ source, target, readOnly }) => [
      source,
      target,
      readOnly ? 'ro' : 'rw',
    ])
    const unshare = ['unshare', '--mount', '--propagation', 'slave', '/bin/sh', '-c', mounting]
    command = [...unshare, 'sh', ...places, '--', ...command]
  }
  if (namespaces !== undefined) {
    const joined = Object.entries(namespaces).map(([kind, path]) => `--${kind}=${path}`)
    command = ['nsenter', ...joined, '/bin/sh', '-c', entering, 'sh', rest.cwd, ...command]
  }
  const [program = '', ...args] = command
  return { ...rest, command: program, args, env: ownVariables }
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

/** Makes the user its owner, because the user may want to open it again. */
export function chownOutput(
  path: string,
  ids: { readonly uid: number; readonly gid: number },
): void {
  const file = openSync(path, 'a', 0o644)
  fchownSync(file, ids.uid, ids.gid)
  closeSync(file)
}
