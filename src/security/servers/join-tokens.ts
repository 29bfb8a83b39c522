/**
 * Tokens with which hosts join a cluster: `meseta2.ROLE.PIN.ID.SECRET`. The pin is the digest of
 * the authority's public key, so a host can check a server before it sends the secret. Servers keep
 * only a digest of the secret.
 */
import { timingSafeEqual } from 'node:crypto'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { systemCertificates } from '../broker/certificates.ts'
import type { KeyPorts } from '../broker/ports.ts'
import { systemKeyPorts } from '../broker/ports.ts'
import { digestOf } from '../http/credentials.ts'

export const hostRoles = ['server', 'agent'] as const
export type HostRole = (typeof hostRoles)[number]

export interface JoinToken {
  readonly role: HostRole
  readonly pin: string
  readonly id: string
  readonly secret: string
}

/** What servers know of a token. Times are ISO 8601. */
export interface JoinTokenRecord {
  readonly id: string
  readonly role: HostRole
  /** Whether an agent's token also gives the login of a proxy. */
  readonly proxy?: boolean
  readonly secret_sha256: string
  readonly created: string
  readonly expires?: string
  readonly revoked?: string
}

export const joinTokenPrefix = 'meseta2.'

/** The same for a renewed certificate, which keeps its key. */
export const pinOf = (certificate: string): string => systemCertificates.pinOf(certificate)

/** @param lifeMs undefined: valid until it is revoked */
export function newJoinToken(
  role: HostRole,
  certificate: string,
  lifeMs: number | undefined,
  now: Date,
  { entropy, certificates }: KeyPorts = systemKeyPorts,
): { readonly text: string; readonly record: JoinTokenRecord } {
  const id = entropy.hex(4)
  const secret = entropy.hex(16)
  return {
    text: `${joinTokenPrefix}${role}.${certificates.pinOf(certificate)}.${id}.${secret}`,
    record: {
      id,
      role,
      secret_sha256: digestOf(secret),
      created: now.toISOString(),
      ...(lifeMs !== undefined && { expires: new Date(now.getTime() + lifeMs).toISOString() }),
    },
  }
}

/** Parses a token, even if a terminal has broken it into lines. The error is a sentence. */
export function parseJoinToken(text: string): Result<JoinToken> {
  const form = /^meseta2\.(server|agent)\.([\w-]{43})\.([\da-f]{8})\.([\da-f]{32})$/
  const [, role, pin = '', id = '', secret = ''] = form.exec(text.replaceAll(/\s/g, '')) ?? []
  if (role === undefined) return err('the token is incomplete or damaged')
  return ok({ role: role as HostRole, pin, id, secret })
}

export function statusOf(
  { revoked, expires }: JoinTokenRecord,
  now: Date,
): 'valid' | 'expired' | 'revoked' {
  if (revoked !== undefined) return 'revoked'
  return expires !== undefined && Date.parse(expires) <= now.getTime() ? 'expired' : 'valid'
}

/** Why a token admits no host; undefined if it does. */
export function refusalOf(
  { id, role, secret }: JoinToken,
  records: readonly JoinTokenRecord[],
  now: Date,
): string | undefined {
  const record = records.find((each) => each.id === id && each.role === role)
  const isKnown =
    record !== undefined &&
    timingSafeEqual(Buffer.from(digestOf(secret)), Buffer.from(record.secret_sha256))
  if (!isKnown) return 'the cluster does not know this token'
  const status = statusOf(record, now)
  if (status === 'valid') return undefined
  return status === 'revoked'
    ? `the token ${id} was revoked`
    : `the token ${id} expired at ${record.expires}`
}

const keptMs = 7 * 86_400_000

/** Tokens stay for a week after their end, so that a refusal can say why. */
export function withoutOldTokens(
  records: readonly JoinTokenRecord[],
  now: Date,
): JoinTokenRecord[] {
  return records.filter(({ revoked, expires }) => {
    const end = revoked ?? expires
    return end === undefined || Date.parse(end) + keptMs > now.getTime()
  })
}
