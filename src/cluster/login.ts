/** What the command can tell about its own login, without asking the cluster. */

import { existsSync, readFileSync } from 'node:fs'
import { taskOfPrincipal } from '../../protocol/access/task-logins.ts'
import { loginTags } from '../../protocol/access/teams.ts'
import { claimsOf, isIssued, tagsOf } from '../security/broker/tokens.ts'
import { type ConnectionOptions, credentialsFileOf } from './connection.ts'

type Options = Pick<ConnectionOptions, 'nats_credentials'>

/** Empty without a login. Connecting reports a file that is missing. */
function credentialsOf({ nats_credentials }: Options): string {
  const file = credentialsFileOf(nats_credentials)
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

export function tagsOfLogin(options: Options): readonly unknown[] {
  return tagsOf(credentialsOf(options))
}

export function isMember(options: Options): boolean {
  return tagsOfLogin(options).includes(loginTags.member)
}

/** Whose login it is. Undefined unless the cluster's authority has issued it. */
export function kindOfLogin(options: Options): 'task' | 'other' | undefined {
  const credentials = credentialsOf(options)
  if (!isIssued(credentials)) return undefined
  return taskOfPrincipal(String(claimsOf(credentials).name)) === undefined ? 'other' : 'task'
}

/**
 * The principal to record in a reservation or a volume. A member gets her own name by default,
 * because rules may not let her remove one without it.
 */
export function principalFor(options: Options & { readonly principal: string }): string {
  if (options.principal !== '' || !isMember(options)) return options.principal
  return String(claimsOf(credentialsOf(options)).name ?? '')
}

/** For an empty list of tasks. The members of a team cannot use `meseta run`. */
export function firstTaskAdvice(options: Options): string {
  const command = isMember(options) ? 'job run --wait hello' : 'run'
  return `Run one with: meseta ${command} -- echo hello`
}
