/** Runs a command as another user, with setpriv of util-linux, or with su, which BusyBox has. */
import { spawnSync } from 'node:child_process'
import { ProcessError, type SpawnOptions } from '../../runtime/ports.ts'
import { findUser } from '../system/users.ts'

export interface Ids {
  readonly uid: number
  readonly gid: number
  readonly groups: readonly number[]
}

let hasSetpriv: boolean | undefined

/** Variables that would affect the programs that prepare a command. */
export const ownVariables = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }

/** @param privileges further arguments of setpriv */
export async function asUser(
  options: SpawnOptions,
  ids: Ids,
  privileges: readonly string[] = [],
): Promise<SpawnOptions> {
  // BusyBox has a different one with this name.
  const probe = ['--regid=0', '--clear-groups', 'true']
  hasSetpriv ??= spawnSync('setpriv', probe, { stdio: 'ignore' }).status === 0
  const name = hasSetpriv ? '' : (await findUser(String(ids.uid)))?.name
  if (name === undefined) {
    throw new ProcessError(
      'DENIED',
      `cannot become user ${ids.uid}: it has no name, and there is neither Perl nor setpriv (util-linux)`,
    )
  }
  const switching = hasSetpriv ? [...setpriv(ids), ...privileges] : su(name)
  const [command = '', ...args] = [...switching, ...plain(options)]
  // The user's variables must not affect the program that switches to that user.
  return { ...options, command, args, env: ownVariables }
}

export function setpriv({ uid, gid, groups }: Ids): string[] {
  const others = groups.length === 0 ? '--clear-groups' : `--groups=${groups.join(',')}`
  return ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, others]
}

/** It reads the groups from the name service itself. */
export function su(name: string): string[] {
  return ['su', '-s', '/bin/sh', '-c', 'exec "$@"', '--', name, 'sh']
}

/** The command with exactly its own variables, including those that a shell would drop. */
export function plain({
  command,
  args,
  env,
}: Pick<SpawnOptions, 'command' | 'args' | 'env'>): string[] {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
  return ['env', '-i', ...variables, command, ...args]
}
