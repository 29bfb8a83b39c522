/**
 * Sessions of browsers. A session has two halves, and neither is a login without the other:
 *
 * - An id in a cookie, which scripts cannot read. Browsers send it to every port of the host, so it
 *   also reaches the services of teams there.
 * - A key in the storage of the gateway's origin, which other ports cannot read. The sign-in page
 *   makes it, and the pages send it in a header. A link cannot have a header, so it has a signature.
 *
 * Only digests are kept, in memory, so a restart signs everybody out.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { Clock, Random } from '../../runtime/ports.ts'
import { digestOf, type Login } from './credentials.ts'
import { sessionKeyHeader } from './session-key.ts'

const lifeMs = 12 * 3600 * 1000
const sessionsMax = 10_000
const keyLengthMin = 32
const signatureField = '&signature='

export interface Session {
  readonly login: Login
  readonly idDigest: string
  readonly keyDigest: string
  readonly endsMs: number
}

export class Sessions {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #random: Pick<Random, 'bytes'>
  /** By the digests of their ids, oldest first. */
  readonly #known = new Map<string, Session>()

  constructor(clock: Pick<Clock, 'monotonic'>, random: Pick<Random, 'bytes'>) {
    this.#clock = clock
    this.#random = random
  }

  /**
   * Returns the header `Set-Cookie`.
   * @param key if it is short enough to guess, nobody can use the session
   */
  begin(login: Login, key: string, headers: Headers): string {
    if (this.#known.size >= sessionsMax) this.#makeRoom()
    const id = this.#randomText()
    const idDigest = digestOf(id)
    const keyDigest = digestOf(key.length >= keyLengthMin ? key : this.#randomText())
    const endsMs = this.#clock.monotonic() + lifeMs
    this.#known.set(idDigest, { login, idDigest, keyDigest, endsMs })
    return cookie(headers, id, lifeMs / 1000)
  }

  /** The session of which the request has both halves. */
  find(request: Request): Session | undefined {
    return idsIn(request.headers)
      .map((id) => this.#known.get(digestOf(id)))
      .find((session) => session && this.isOpen(session) && provesKey(request, session))
  }

  isOpen({ idDigest, endsMs }: Session): boolean {
    return this.#known.has(idDigest) && endsMs > this.#clock.monotonic()
  }

  /** Returns the header `Set-Cookie`. */
  end(session: Session | undefined, headers: Headers): string {
    if (session !== undefined) this.#known.delete(session.idDigest)
    return cookie(headers, '', 0)
  }

  /** The login with the most sessions loses the oldest, so nobody can sign the others out. */
  #makeRoom(): void {
    const byPrincipal = new Map<string, Session[]>()
    let most: Session[] = []
    for (const session of this.#known.values()) {
      if (!this.isOpen(session)) {
        this.#known.delete(session.idDigest)
        return
      }
      const own = byPrincipal.get(session.login.principal) ?? []
      byPrincipal.set(session.login.principal, own)
      if (own.push(session) > most.length) most = own
    }
    this.#known.delete(most[0]?.idDigest ?? '')
  }

  #randomText(): string {
    return Buffer.from(this.#random.bytes(32)).toString('base64url')
  }
}

/** What a query needs at its end, so that the session can read this one address without its key. */
export function signatureFor({ pathname, search }: URL, { keyDigest }: Session): string {
  const signature = createHmac('sha256', keyDigest).update(pathname + search)
  return signatureField + signature.digest('base64url')
}

function provesKey({ method, url, headers }: Request, session: Session): boolean {
  const key = headers.get(sessionKeyHeader)
  if (key !== null) return digestOf(key) === session.keyDigest
  const end = url.lastIndexOf(signatureField)
  if (end < 0 || !['GET', 'HEAD'].includes(method)) return false
  const expected = signatureFor(new URL(url.slice(0, end)), session)
  return timingSafeEqual(Buffer.from(digestOf(url.slice(end))), Buffer.from(digestOf(expected)))
}

/** All ports of a host share their cookies, so each server there needs its own name. */
function nameOf(headers: Headers): string {
  return `meseta-session-${/:(\d+)$/.exec(headers.get('host') ?? '')?.[1] ?? 'web'}`
}

/** A page on another port can add cookies of the same name, for other paths. */
function idsIn(headers: Headers): string[] {
  const start = `${nameOf(headers)}=`
  const cookies = (headers.get('cookie') ?? '').split(';').map((each) => each.trim())
  return cookies.filter((each) => each.startsWith(start)).map((each) => each.slice(start.length))
}

function cookie(headers: Headers, value: string, seconds: number): string {
  // Behind a TLS proxy, only the browser's headers reveal TLS.
  const secure = headers.get('origin')?.startsWith('https:') ? '; Secure' : ''
  return `${nameOf(headers)}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${secure}`
}
