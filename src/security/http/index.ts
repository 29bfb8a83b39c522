/**
 * Logins of an HTTP server. Programs send a token, or a name and a secret, with each request.
 * Browsers sign in once and get a session. The server defines what each request needs, and gets its
 * login from `loginOf`.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Clock, Random } from '../../runtime/ports.ts'
import { LoginAttempts } from './attempts.ts'
import { type Login, type Logins, type Scope, scopesOf } from './credentials.ts'
import { KnownLogins, type LoginSource } from './known-logins.ts'
import { type Session, Sessions, signatureFor } from './sessions.ts'
import { signInPage } from './sign-in-page.ts'

export { Logins, parseCredentials } from './credentials.ts'

/**
 * `free` needs no login. A scope is a `read` that is also open to the tokens for it. `call` may read or write, depending on its body; before a write the server
 * calls `writeRefusal`.
 */
export type AccessLevel = 'free' | Scope | 'read' | 'write' | 'call' | 'sign-in' | 'sign-out'

const unreadable = 'The gateway cannot read its logins. Its log says why.'
const unguessableLength = 32
const formBytesMax = 4096

const logins = new WeakMap<Request, Login>()
const sessions = new WeakMap<Request, Session>()

/** The login of an accepted request; undefined if no login is required. */
export function loginOf(request: Request): Login | undefined {
  return logins.get(request)
}

/**
 * The query for a link that the browser of an accepted request can follow. It opens nothing else,
 * and nothing for anybody else.
 * @param page relative to the request
 */
export function linkQuery(request: Request, page: string, query: URLSearchParams): string {
  const session = sessions.get(request)
  const target = new URL(`${page}?${query}`, request.url)
  return `${query}${session === undefined ? '' : signatureFor(target, session)}`
}

/** The refusal for a read-only login. */
export function writeRefusal(request: Request): Response | undefined {
  const login = loginOf(request)
  if (login?.readOnly !== true) return undefined
  return denied(`${login.principal} has read-only access.\nUse a login with write access.`)
}

/** Why a token for a scope may not do this; undefined if it may, or is not such a token. */
function beyondScope(login: Login, level: AccessLevel): string | undefined {
  const scopes = scopesOf(login)
  if (scopes.length === 0 || scopes.some((scope) => scope === level)) return undefined
  return `This token may read only ${scopes.join(' and ')}.`
}

function denied(lines: string): Response {
  return plain(403, lines, { 'meseta-error': 'DENIED' })
}

/** For the audit log. A wrong login has no name, because people type secrets into that field. */
export interface SignInEvent {
  readonly call: 'SIGN_IN' | 'SIGN_OUT'
  readonly by?: string
  readonly client: string
  readonly refused?: 'DENIED'
}

export interface AccessDependencies extends LoginSource {
  readonly onSignIn?: ((event: SignInEvent) => void) | undefined
  readonly clock: Pick<Clock, 'monotonic' | 'now'>
  readonly random: Pick<Random, 'bytes'>
}

export class HttpAccess {
  readonly #deps: AccessDependencies
  readonly #attempts: LoginAttempts
  readonly #sessions: Sessions
  readonly #logins: KnownLogins

  constructor(deps: AccessDependencies) {
    this.#deps = deps
    this.#logins = new KnownLogins(deps)
    this.#attempts = new LoginAttempts(() => deps.clock.monotonic())
    this.#sessions = new Sessions(deps.clock, deps.random)
  }

  /** The answer to a refused request; undefined if the request may continue. */
  async admit(request: Request, level: AccessLevel, client: string): Promise<Response | undefined> {
    if (level === 'free') return undefined
    if (level === 'sign-in') return this.#signIn(request, client)
    if (level === 'sign-out') return this.#signOut(request, client)
    const { headers } = request
    const present = await this.#logins.read()
    if (present === undefined) return plain(503, unreadable, { 'retry-after': '1' })
    const authorization = headers.get('authorization')
    const session = authorization === null ? this.#sessions.find(request) : undefined
    const login =
      authorization === null
        ? session && present.present(session.login, this.#deps.clock.now())
        : this.#check(present, ...credentialsIn(authorization), client)
    if (login === 'wait') return tooMany()
    if (login === undefined) return unknown(request)
    logins.set(request, login)
    if (session !== undefined) sessions.set(request, session)
    const limit = beyondScope(login, level)
    if (limit !== undefined) return denied(`${limit}\nTo read more, use one with --read-only.`)
    return level === 'write' ? writeRefusal(request) : undefined
  }

  /** Whether the login of an accepted request is unchanged, and its session has not ended. */
  async stillAdmits(request: Request): Promise<boolean> {
    const login = loginOf(request)
    const session = sessions.get(request)
    const present = await this.#logins.read()
    if (login === undefined || (session && !this.#sessions.isOpen(session))) return false
    return isDeepStrictEqual(present?.present(login, this.#deps.clock.now()), login)
  }

  async #signIn(request: Request, client: string): Promise<Response> {
    if (request.method !== 'POST')
      return signInPage(request.headers.get('sec-fetch-site') === 'none')
    if (!(Number(request.headers.get('content-length') ?? Number.NaN) <= formBytesMax))
      return plain(413, 'The form is too long.')
    const form = new URLSearchParams(await request.text())
    const present = await this.#logins.read()
    if (present === undefined) return plain(503, unreadable)
    const principal = form.get('principal') ?? ''
    const typed = form.get('secret') ?? ''
    // A pasted token often has a space at its end, but a password may have one on purpose.
    const secret = present.find(principal, typed, this.#deps.clock.now()) ? typed : typed.trim()
    const login = this.#check(present, principal, secret, client)
    if (login === 'wait') return plain(429, 'Too many attempts. Try again in a few seconds.')
    if (login === undefined) return plain(403, wrongLogin(principal))
    const limit = beyondScope(login, 'sign-in')
    if (limit !== undefined) return plain(403, limit)
    this.#deps.onSignIn?.({ call: 'SIGN_IN', by: login.principal, client })
    return seeOther('../', this.#sessions.begin(login, form.get('key') ?? '', request.headers))
  }

  #signOut(request: Request, client: string): Response {
    if (request.method !== 'POST') return plain(405, 'Use POST to sign out.', { allow: 'POST' })
    const session = this.#sessions.find(request)
    if (session) this.#deps.onSignIn?.({ call: 'SIGN_OUT', by: session.login.principal, client })
    return seeOther('sign-in', this.#sessions.end(session, request.headers))
  }

  #check(
    present: Logins,
    principal: string,
    secret: string,
    client: string,
  ): Login | 'wait' | undefined {
    const login = present.find(principal, secret, this.#deps.clock.now())
    // People behind one tunnel or proxy share an address, and nobody guesses a secret this long.
    if (login !== undefined && secret.length >= unguessableLength) return login
    if (this.#attempts.mustWait(client)) return 'wait'
    if (login === undefined) {
      this.#attempts.wrong(client)
      this.#deps.warn('wrong login', { client })
      this.#deps.onSignIn?.({ call: 'SIGN_IN', client, refused: 'DENIED' })
    }
    return login
  }
}

/** Name and secret; a token has no name. Unreadable text counts as a wrong login. */
function credentialsIn(authorization: string): [principal: string, secret: string] {
  const [, scheme = '', value = ''] = /^(\S+) +(\S+) *$/.exec(authorization) ?? []
  if (scheme.toLowerCase() === 'bearer') return ['', value]
  if (scheme.toLowerCase() !== 'basic') return ['', '']
  const [, principal = '', secret = ''] =
    /^([^:]*):(.*)$/s.exec(Buffer.from(value, 'base64').toString()) ?? []
  return [principal, secret]
}

function wrongLogin(principal: string): string {
  return principal === ''
    ? 'The token is wrong, or no longer valid.'
    : 'The name or the secret is wrong.'
}

function unknown({ url, headers }: Request): Response {
  const schemes = ['Bearer realm="meseta"', 'Basic realm="meseta", charset="UTF-8"']
  // Browsers open their own dialog for Basic, but the pages have a sign-in form.
  const isPage = new URL(url).pathname.includes('/ui/') || headers.has('origin')
  const answer = plain(
    401,
    [
      'A login is required.',
      'Send a token as "Authorization: Bearer TOKEN", or a name and secret with Basic authentication; the cookie of the web UI is not enough. Operators create tokens with: meseta security token',
      'If this is a cluster of "meseta up", use the MESETA_TOKEN that it has printed, or start it with --open.',
    ].join('\n'),
  )
  for (const scheme of isPage ? schemes.slice(0, 1) : schemes)
    answer.headers.append('www-authenticate', scheme)
  return answer
}

function tooMany(): Response {
  return plain(429, 'Too many failed logins from this address. Try again in a few seconds.', {
    'retry-after': '5',
  })
}

function seeOther(location: string, cookie: string): Response {
  const headers = { location, 'set-cookie': cookie, 'content-length': '0' }
  return new Response(null, { status: 303, headers })
}

function plain(status: number, lines: string, headers: Record<string, string> = {}): Response {
  const body = new TextEncoder().encode(`${lines}\n`)
  const type = { 'content-type': 'text/plain; charset=utf-8' }
  const length = { 'content-length': String(body.length) }
  return new Response(body, { status, headers: { ...type, ...length, ...headers } })
}
