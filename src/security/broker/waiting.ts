/**
 * After a restore, logins wait for an administrator, because the backup lacks later revocations.
 * It also lacks the logins that were issued later. So each role gets a new signing key, and brokers
 * accept the former one only in the accounts of confirmed logins.
 */
import { type Issued, type Keys, rolesOf, withNewKey } from './accounts.ts'
import type { NatsKeys } from './keys.ts'
import type { Role } from './roles.ts'

export const isWaiting = ({ waiting, revoked }: Issued): boolean =>
  waiting !== undefined && revoked === undefined

/** Agents do not wait: the scheduler must find their tasks before it launches any. */
export function withWaitingLogins<K extends Keys>(keys: K, now: Date, natsKeys: NatsKeys): K {
  const roles: Role[] = rolesOf(keys).filter((role) => role !== 'agent')
  const issued = keys.issued.map((each): Issued => {
    if (each.revoked !== undefined || !roles.includes(each.role)) return each
    const signer = each.signer ?? natsKeys.keyOf(keys.roles[each.role]!).getPublicKey()
    return { ...each, signer, waiting: now.toISOString() }
  })
  return { ...roles.reduce<K>((all, role) => withNewKey(all, role, natsKeys), keys), issued }
}

export type Verdict = 'confirm' | 'revoke' | undefined

/** @param verdictOn undefined: the login goes on waiting */
export function withVerdicts<K extends Keys>(
  keys: K,
  verdictOn: (login: Issued) => Verdict,
  now: Date,
): K {
  const issued = keys.issued.map((each): Issued => {
    const verdict = isWaiting(each) ? verdictOn(each) : undefined
    if (verdict === undefined) return each
    const { waiting: _, ...login } = each
    return verdict === 'confirm' ? login : { ...login, revoked: now.toISOString() }
  })
  return { ...keys, issued }
}
