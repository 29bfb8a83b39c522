/** What a host that has joined tells the servers of itself, as JSON over HTTPS. See docs/operate/hosts.md. */
import Type, { type Static } from 'typebox'
import { FailedChecks } from './checks.ts'

/** Each login speaks only for itself, except that the proxy of a host leaves with its agent. */
export const HostNotice = Type.Object({
  /**
   * `moved`: other machines with this login must stop. `left`: revoke it, and mark its agent gone.
   * `checked`: tell the leading master of its `failed_checks`.
   */
  event: Type.Enum(['moved', 'left', 'checked']),
  /** The public key of the login. */
  key: Type.String(),
  /** How often the host had moved before. */
  moves: Type.Integer({ minimum: 0, maximum: 2 ** 31 }),
  /** With `left`, of an agent that no longer runs. */
  agent_id: Type.Optional(Type.String({ pattern: '^[\\w.-]{1,200}$' })),
  /** With `checked`. Empty: all pass again. */
  failed_checks: Type.Optional(FailedChecks),
  /** The login's JWT, which is not a secret. It proves a login that a restored cluster omits. */
  token: Type.Optional(Type.String()),
  /** Of `signedPart`, in Base64. */
  signature: Type.String(),
})
export type HostNotice = Static<typeof HostNotice>

export interface NoticeAnswer {
  /** How often the host has moved now. */
  readonly moves: number
  /** With `left`, of an agent: the login of its host's proxy, which is revoked too. */
  readonly proxy?: string | undefined
}

/** How often each host has moved, by the name of its login. Most never do, and have no entry. */
export type Moves = Readonly<Record<string, number>>

/** A login signs nothing else but the nonces of brokers, which never begin with a brace. */
export function signedPart(notice: Omit<HostNotice, 'signature'>): Uint8Array {
  const { event, key, moves, agent_id, failed_checks } = notice
  return new TextEncoder().encode(JSON.stringify({ event, key, moves, agent_id, failed_checks }))
}
