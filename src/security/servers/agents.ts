/** The logins of the agents that hosts run. */
import { CommandError } from '../../base/command-error.ts'
import type { Issued, Keys } from '../broker/accounts.ts'
import { agentName } from './server.ts'
import type { Draft } from './shared-authority.ts'

/** @throws CommandError CONFLICT if a login of another role has its name */
export function issueAgent({ authority }: Draft, host: string, now: Date): void {
  const name = agentName(host)
  const { role = 'agent' } = authority.find(name) ?? {}
  if (role !== 'agent')
    throw new CommandError('CONFLICT', `${name} is a login of the role ${role}`, otherName)
  authority.issue({ role, name }, now)
}

/**
 * Revokes the logins of lost hosts, and has their agents end their tasks. By key, because a new host
 * may have the same name.
 */
export function revokeAsLost({ authority }: Draft, logins: readonly Issued[], now: Date): void {
  const lost = new Set(logins.map(({ key }) => key))
  const revised = (login: Issued): Issued =>
    lost.has(login.key)
      ? { revoked: now.toISOString(), ...login, ...(login.role === 'agent' && { lost: true }) }
      : login
  const edit = <K extends Keys>(keys: K): K => ({ ...keys, issued: keys.issued.map(revised) })
  authority.amend('the revocation of lost hosts', edit, now)
}

export const otherName = 'Choose another name with --name.'
