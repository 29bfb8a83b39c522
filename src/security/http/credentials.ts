/**
 * Credentials for HTTP in Mesos' format: `{"credentials": [{"principal": "ops", "secret":
 * "..."}]}`. Meseta also accepts the SHA-256 of a secret, which is safe only for long random ones,
 * and `read_only`, `expires` and `tags`.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import Type, { type Static } from 'typebox'
import { Value } from 'typebox/value'
import { loginTags } from '../../../protocol/access/teams.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'

const Credential = Type.Object(
  {
    // A colon ends the name when both are sent as one text.
    principal: Type.String({ pattern: '^[^:\\u0000-\\u001f]+$' }),
    /** Refused until `meseta security confirm`, after a restore. */
    waiting: Type.Optional(Type.Boolean()),
    secret: Type.Optional(Type.String({ minLength: 1 })),
    secret_sha256: Type.Optional(Type.String({ pattern: '^[0-9a-f]{64}$' })),
    read_only: Type.Optional(Type.Boolean()),
    /** ISO 8601. */
    expires: Type.Optional(Type.String()),
    /** Like the tags of a login at the brokers; see `loginTags`. */
    tags: Type.Optional(Type.Array(Type.String())),
  },
  { additionalProperties: false },
)
export type Credential = Static<typeof Credential>

const Document = Type.Object({ credentials: Type.Array(Credential) })

export interface Login {
  readonly principal: string
  /** Whether the login is read-only. */
  readonly readOnly: boolean
  /** Digest of its secret, in hexadecimal. */
  readonly digest: string
  readonly tags?: readonly string[]
  /** Milliseconds since the Unix epoch. */
  readonly expiresMs?: number
}

/** Each is an option of `meseta security token`. */
export type TokenKind = 'operator' | 'member' | 'read-only' | Scope

/** A token with some of these tags reads only those parts of a gateway. */
const scopes = [loginTags.metrics, loginTags.routes] as const
export type Scope = (typeof scopes)[number]

export function scopesOf({ tags = [] }: Pick<Login, 'tags'>): Scope[] {
  return scopes.filter((scope) => tags.includes(scope))
}

export function kindOf({ read_only, tags = [] }: Credential): TokenKind {
  const [scope] = scopesOf({ tags })
  if (scope !== undefined) return scope
  if (read_only) return 'read-only'
  return tags.includes(loginTags.member) ? 'member' : 'operator'
}

export function digestOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex')
}

/** The error names the location in the document, and never a secret. */
export function parseCredentials(document: unknown): Result<Credential[]> {
  if (!Value.Check(Document, document)) {
    const [first] = Value.Errors(Document, document)
    const place = first?.instancePath.slice(1).replaceAll('/', '.')
    return err(`${place || 'the document'}: ${first?.message ?? 'is malformed'}`)
  }
  const { credentials } = document
  for (const [index, { principal, secret, secret_sha256, expires }] of credentials.entries()) {
    const place = `credentials.${index}`
    if ((secret === undefined) === (secret_sha256 === undefined))
      return err(`${place}: must have either secret or secret_sha256`)
    if (expires !== undefined && Number.isNaN(Date.parse(expires)))
      return err(`${place}.expires: must be a time, as in 2030-01-31T12:00:00Z`)
    if (credentials.findIndex((each) => each.principal === principal) !== index)
      return err(`${place}.principal: duplicate principal ${JSON.stringify(principal)}`)
  }
  return ok(credentials)
}

export class Logins {
  readonly #byName = new Map<string, Login>()
  /** Undefined: several logins have this secret, so it does not identify one. */
  readonly #byDigest = new Map<string, Login | undefined>()

  constructor(credentials: readonly Credential[]) {
    for (const credential of credentials) {
      if (credential.waiting) continue
      const { principal, secret = '', secret_sha256, read_only = false, tags, expires } = credential
      const digest = secret_sha256 ?? digestOf(secret)
      const login = {
        principal,
        digest,
        readOnly: read_only,
        ...(tags && { tags }),
        ...(expires && { expiresMs: Date.parse(expires) }),
      }
      this.#byName.set(principal, login)
      this.#byDigest.set(digest, this.#byDigest.has(digest) ? undefined : login)
    }
  }

  /** @param principal empty: the secret alone identifies the login */
  find(principal: string, secret: string, nowMs: number): Login | undefined {
    const digest = digestOf(secret)
    if (principal === '') return unexpired(this.#byDigest.get(digest), nowMs)
    const login = this.#byName.get(principal)
    // Takes the same time for unknown names as for wrong secrets.
    const isRight = timingSafeEqual(Buffer.from(digest), Buffer.from(login?.digest ?? digestOf('')))
    return isRight ? unexpired(login, nowMs) : undefined
  }

  /** The current login; undefined if it was removed, has expired or has another secret. */
  present({ principal, digest }: Login, nowMs: number): Login | undefined {
    const login = this.#byName.get(principal)
    return login?.digest === digest ? unexpired(login, nowMs) : undefined
  }
}

function unexpired(login: Login | undefined, nowMs: number): Login | undefined {
  return (login?.expiresMs ?? Number.POSITIVE_INFINITY) > nowMs ? login : undefined
}
