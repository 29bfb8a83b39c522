/** The shared authority after a restore, whose logins and HTTP tokens wait to be confirmed. */
import type { Generation } from '../../../protocol/hosts/servers.ts'
import type { Authority } from '../broker/authority.ts'
import type { KeyPorts } from '../broker/ports.ts'
import { systemKeyPorts } from '../broker/ports.ts'
import type { Role } from '../broker/roles.ts'
import { isWaiting, type Verdict, withVerdicts, withWaitingLogins } from '../broker/waiting.ts'
import type { Credential } from '../http/credentials.ts'
import { changeTokens, readTokens, tokenFileOf } from '../http/token-file.ts'
import { generationOf, namedBy, withOldServers } from './generations.ts'
import type { Draft } from './shared-authority.ts'
import { removeServer, revise, type SharedAuthority } from './shared-authority.ts'

/** A login for the brokers, or a token for HTTP. */
export interface Login {
  readonly name: string
  readonly role: Role | 'token'
}

/**
 * The authority of a backup for a new generation of servers: without the lost ones and their join tokens.
 * @param met what old servers have said just now
 */
export function restoreShared(
  saved: SharedAuthority,
  scratch: string,
  now: Date,
  met: readonly Generation[] = [],
  ports: KeyPorts = systemKeyPorts,
): SharedAuthority {
  const restore = (draft: Draft) => {
    const { authority } = draft
    for (const { id } of saved.servers) removeServer(draft, id, now)
    draft.old_servers = withOldServers(saved.servers, [
      ...met.flatMap(namedBy),
      ...(saved.old_servers ?? []),
    ])
    draft.join_tokens = []
    draft.restoring = true
    authority.amend('the restore', (keys) => withWaitingLogins(keys, now, ports.natsKeys), now)
    changeTokens(
      tokenFileOf(authority),
      (tokens) => tokens.map((each) => ({ ...each, waiting: true })),
      ports.files,
    )
  }
  const { shared } = revise(saved, scratch, restore, ports)
  // Hosts may know generations and versions that came after the backup. Only the time exceeds those.
  const known = [saved, ...met.map(({ list }) => list)].map(generationOf)
  const generation = Math.max(Math.max(...known) + 1, now.getTime())
  return { ...shared, generation, version: Math.max(shared.version, now.getTime()) }
}

export function waitingLogins(authority: Authority): Login[] {
  const logins = authority.issued.filter(isWaiting).map(({ name, role }) => ({ name, role }))
  const tokens = readTokens(tokenFileOf(authority), authority.ports.files).filter(
    ({ waiting }) => waiting,
  )
  return [...logins, ...tokens.map(loginOf)]
}

export function decideLogins(
  authority: Authority,
  verdictOn: (login: Login) => Verdict,
  now: Date,
): void {
  authority.amend('the confirmation of logins', (keys) => withVerdicts(keys, verdictOn, now), now)
  const decided = (each: Credential) => {
    const { waiting, ...confirmed } = each
    const verdict = waiting ? verdictOn(loginOf(each)) : undefined
    if (verdict === undefined) return [each]
    return verdict === 'confirm' ? [confirmed] : []
  }
  changeTokens(tokenFileOf(authority), (tokens) => tokens.flatMap(decided), authority.ports.files)
}

const loginOf = ({ principal }: Credential): Login => ({ name: principal, role: 'token' })
