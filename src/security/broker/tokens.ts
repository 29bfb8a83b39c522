/**
 * The tokens (JWTs) that describe accounts and users to NATS servers: signed claims that anyone can
 * read. The operator signs itself and the accounts, and a signing key of an account signs its
 * users. The key that signs a user also determines its permissions.
 */

import { createHash } from 'node:crypto'
import type { KeyPair } from '../../adapters/nats/nats-client.ts'
import { issuedTag, privateInboxTag, tokenIn } from '../../adapters/nats/user-token.ts'
import { base32, seedOf } from './keys.ts'

/** The permissions of a role. `{{name()}}` is replaced by the name of the user. */
export interface Permissions {
  readonly publish: readonly string[]
  readonly subscribe: readonly string[]
  /** Exceptions from `publish`. */
  readonly deny?: readonly string[]
  /** Whether it may answer requests on any reply subject. */
  readonly answers?: boolean
}

interface SigningKey {
  readonly role: string
  /** Public key. */
  readonly key: string
  readonly permissions: Permissions
}

/** Subjects of one account that another may use. */
export interface Offered {
  /** Requests and other calls. The receiver learns the caller. */
  readonly services: readonly string[]
  /** Published events. */
  readonly streams: readonly string[]
}

export interface Account {
  readonly name: string
  /** Public key. */
  readonly key: string
  /** A bare public key signs users whose tokens have their permissions. */
  readonly signingKeys: ReadonlyArray<SigningKey | string>
  readonly exports?: Offered
  /** `from` is the public key of the account that exports them. */
  readonly imports?: Offered & { readonly from: string }
  /** Public keys of users, and the time (s) up to which their tokens are revoked. */
  readonly revocations: Readonly<Record<string, number>>
}

/** Answers may be slow, and a request that is repeated until it is answered has a single inbox. */
const responses = { max: 10, ttl: 300 * 1e9 }
const unlimited = -1
const noLimits = { subs: unlimited, data: unlimited, payload: unlimited }

export function operatorToken(operator: KeyPair, name: string, nowMs: number): string {
  return sign(operator, { name, sub: operator.getPublicKey() }, { type: 'operator' }, nowMs)
}

export function accountToken(operator: KeyPair, account: Account, nowMs: number): string {
  const { name, key, signingKeys, exports, imports, revocations } = account
  const from = imports?.from
  const each = (subjects: readonly string[] = [], type: 'service' | 'stream', more: object = {}) =>
    subjects.map((subject) => ({ subject, type, ...more }))
  const share = { account: from, share: true }
  const nats = {
    type: 'account',
    limits: {
      ...noLimits,
      imports: unlimited,
      exports: unlimited,
      conn: unlimited,
      leaf: unlimited,
      wildcards: true,
    },
    exports: [...each(exports?.services, 'service'), ...each(exports?.streams, 'stream')],
    imports: [
      ...each(imports?.services, 'service', share),
      ...each(imports?.streams, 'stream', { account: from }),
    ],
    signing_keys: signingKeys.map((each) => (typeof each === 'string' ? each : scopeOf(each))),
    revocations,
  }
  return sign(operator, { name, sub: key }, nats, nowMs)
}

function scopeOf({ role, key, permissions }: SigningKey): object {
  return { kind: 'user_scope', key, role, template: claimsFor(permissions) }
}

function claimsFor({ publish, subscribe, deny, answers = false }: Permissions): object {
  return {
    pub: { allow: publish, ...(deny && { deny }) },
    sub: { allow: subscribe },
    ...(answers && { resp: responses }),
    ...noLimits,
  }
}

const isolations = [privateInboxTag, 'own-account'] as const
type Isolation = (typeof isolations)[number]

export interface User {
  readonly name: string
  readonly key: KeyPair
  /** Public key. */
  readonly account: string
  /** Undefined: it does not expire. */
  readonly expiresMs: number | undefined
  /** What keeps its answers from other users, if anything. */
  readonly isolation?: Isolation | undefined
  readonly tags?: readonly string[]
  /** Only if the signing key has none. */
  readonly permissions?: Permissions
}

/** @param signer the signing key of its role */
export function userToken(signer: KeyPair, user: User, nowMs: number): string {
  const { name, key, account, expiresMs, isolation } = user
  const exp = expiresMs === undefined ? {} : { exp: Math.floor(expiresMs / 1000) }
  const claims = { name, sub: key.getPublicKey(), ...exp }
  const tags = [issuedTag, ...(isolation ? [isolation] : []), ...(user.tags ?? [])]
  const own = user.permissions && claimsFor(user.permissions)
  return sign(signer, claims, { type: 'user', issuer_account: account, tags, ...own }, nowMs)
}

/** The token and the key of a user, as the sections of a `.creds` file. */
export function userSections(signer: KeyPair, user: User, nowMs: number): string[] {
  const token = userToken(signer, user, nowMs)
  return [section('NATS USER JWT', token), section('USER NKEY SEED', seedOf(user.key))]
}

/** Whether Meseta issued a `.creds` file. */
export function isIssued(credentials: string): boolean {
  return tagsOf(credentials).includes(issuedTag)
}

/** Whether Meseta issued it with one of the oldest signing keys, whose users share their inboxes. */
export function sharesInbox(credentials: string): boolean {
  return isIssued(credentials) && !isolations.some((tag) => tagsOf(credentials).includes(tag))
}

/** Whether its account keeps it from the subjects between nodes. */
export function hasOwnAccount(credentials: string): boolean {
  return tagsOf(credentials).includes('own-account')
}

export function tagsOf(credentials: string): readonly unknown[] {
  const { nats } = claimsOf(credentials) as { readonly nats?: { readonly tags?: unknown } }
  return Array.isArray(nats?.tags) ? nats.tags : []
}

/** A section of a `.creds` file, in the format of all NATS clients. */
export function section(name: string, content: string): string {
  return `-----BEGIN ${name}-----\n${content}\n------END ${name}------\n`
}

/** The claims of the token in a `.creds` file. */
export function claimsOf(credentials: string): Readonly<Record<string, unknown>> {
  const [, claims = ''] = tokenIn(credentials).split('.')
  return JSON.parse(Buffer.from(claims, 'base64url').toString() || '{}')
}

function sign(issuer: KeyPair, claims: object, nats: object, nowMs: number): string {
  const body = {
    ...claims,
    iat: Math.floor(nowMs / 1000),
    iss: issuer.getPublicKey(),
    nats: { ...nats, version: 2 },
  }
  const jti = base32(createHash('sha512-256').update(JSON.stringify(body)).digest())
  const head = base64({ typ: 'JWT', alg: 'ed25519-nkey' })
  const signed = `${head}.${base64({ ...body, jti })}`
  const signature = issuer.sign(new TextEncoder().encode(signed))
  return `${signed}.${Buffer.from(signature).toString('base64url')}`
}

function base64(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}
