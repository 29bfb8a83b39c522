/** The shared authority after a restore, whose logins and HTTP tokens wait to be confirmed. */
import type { Authority } from '../broker/authority.ts'
import type { Role } from '../broker/roles.ts'
import { isWaiting, type Verdict, withVerdicts, withWaitingLogins } from '../broker/waiting.ts'
import type { Credential } from '../http/credentials.ts'
import { readTokens, tokenFileOf, writeTokens } from '../http/token-file.ts'
import { removeServer, revise, type SharedAuthority } from './shared-authority.ts'

/** A login for the brokers, or a token for HTTP. */
export interface Login {
  readonly name: string
  readonly role: Role | 'token'
}

/** The authority of a backup for new servers: without the lost ones and their join tokens. */
export function restoreShared(saved: SharedAuthority, scratch: string, now: Date): SharedAuthority {
  const { shared } = revise(saved, scratch, (draft) => {
    const { authority } = draft
    for (const { id } of saved.servers) removeServer(draft, id, now)
    draft.join_tokens = []
    draft.restoring = true
    authority.amend('the restore', (keys) => withWaitingLogins(keys, now), now)
    writeTokens(
      tokenFileOf(authority),
      readTokens(tokenFileOf(authority)).map((each) => ({ ...each, waiting: true })),
    )
  })
  // Hosts may know versions that came after the backup, or after an earlier restore.
  return { ...shared, version: Math.max(shared.version, now.getTime()) }
}

export function waitingLogins(authority: Authority): Login[] {
  const logins = authority.issued.filter(isWaiting).map(({ name, role }) => ({ name, role }))
  const tokens = readTokens(tokenFileOf(authority)).filter(({ waiting }) => waiting)
  return [...logins, ...tokens.map(loginOf)]
}

export function decideLogins(
  authority: Authority,
  verdictOn: (login: Login) => Verdict,
  now: Date,
): void {
  authority.amend('the confirmation of logins', (keys) => withVerdicts(keys, verdictOn, now), now)
  const tokens = readTokens(tokenFileOf(authority)).flatMap((each) => {
    const { waiting, ...confirmed } = each
    const verdict = waiting ? verdictOn(loginOf(each)) : undefined
    if (verdict === undefined) return [each]
    return verdict === 'confirm' ? [confirmed] : []
  })
  writeTokens(tokenFileOf(authority), tokens)
}

const loginOf = ({ principal }: Credential): Login => ({ name: principal, role: 'token' })
