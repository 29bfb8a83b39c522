/**
 * Sessions of browsers: random ids in cookies that scripts cannot read and other sites cannot send.
 * Only their digests are kept, in memory, so a restart signs everybody out.
 */
import { LRUCache } from 'lru-cache'
import type { Clock, Random } from '../../runtime/ports.ts'
import { digestOf, type Login } from './credentials.ts'

const lifeMs = 12 * 3600 * 1000
const sessionsMax = 10_000

interface Session {
  readonly login: Login
  readonly endsMs: number
}

export class Sessions {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #random: Pick<Random, 'bytes'>
  readonly #known = new LRUCache<string, Session>({ max: sessionsMax })

  constructor(clock: Pick<Clock, 'monotonic'>, random: Pick<Random, 'bytes'>) {
    this.#clock = clock
    this.#random = random
  }

  /** Returns the header `Set-Cookie`. */
  begin(login: Login, headers: Headers): string {
    const id = Buffer.from(this.#random.bytes(32)).toString('base64url')
    this.#known.set(digestOf(id), { login, endsMs: this.#clock.monotonic() + lifeMs })
    return cookie(headers, id, lifeMs / 1000)
  }

  find(headers: Headers): Login | undefined {
    const session = this.#known.get(digestOf(idIn(headers)))
    return session !== undefined && session.endsMs > this.#clock.monotonic()
      ? session.login
      : undefined
  }

  /** Returns the header `Set-Cookie`. */
  end(headers: Headers): string {
    this.#known.delete(digestOf(idIn(headers)))
    return cookie(headers, '', 0)
  }
}

/** All ports of a host share their cookies, so each server there needs its own name. */
function nameOf(headers: Headers): string {
  return `meseta-session-${/:(\d+)$/.exec(headers.get('host') ?? '')?.[1] ?? 'web'}`
}

function idIn(headers: Headers): string {
  const start = `${nameOf(headers)}=`
  const cookies = (headers.get('cookie') ?? '').split(';').map((each) => each.trim())
  return cookies.find((each) => each.startsWith(start))?.slice(start.length) ?? ''
}

function cookie(headers: Headers, value: string, seconds: number): string {
  // Behind a TLS proxy, only the browser's headers reveal TLS.
  const secure = headers.get('origin')?.startsWith('https:') ? '; Secure' : ''
  return `${nameOf(headers)}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${secure}`
}
