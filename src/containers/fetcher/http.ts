/**
 * Requests a file from an HTTP server. Not with `fetch`, which decodes the body and refuses
 * some ports.
 */

import { once } from 'node:events'
import type { Socket } from 'node:net'
import { unescape as percentDecode } from 'node:querystring'
import { PassThrough } from 'node:stream'
import { Agent, Client, type Dispatcher, ProxyAgent, request } from 'undici'
import { version } from '../../version.ts'
import { FetchError } from './error.ts'
import { proxyFor } from './proxy.ts'

export interface Answer extends Dispatcher.ResponseData {
  /** After all redirects. */
  readonly url: URL
}
type Method = 'GET' | 'HEAD'

const redirectsMax = 20
const redirects: ReadonlySet<number> = new Set([301, 302, 303, 307, 308])

/** Loads the parser, which undici reads from disk only with its first connection. Uses no network. */
export async function preload(): Promise<void> {
  const socket = new PassThrough() as unknown as Socket
  const client = new Client('http://preload.invalid', { connect: (_, done) => done(null, socket) })
  const connected = once(client, 'connect')
  client.request({ method: 'GET', path: '/' }).catch(() => {})
  await connected
  await client.destroy()
}

/** Follows redirects. The caller sets the time limit, and must read or destroy the body. */
export async function get(
  address: string,
  signal: AbortSignal,
  method: Method = 'GET',
): Promise<Answer> {
  let url = new URL(address)
  let login = loginOf(url)
  for (let followed = 0; followed <= redirectsMax; followed++) {
    const answer = await send(url, login, signal, method)
    const [location] = [answer.headers.location].flat()
    if (!redirects.has(answer.statusCode) || location === undefined) return { ...answer, url }
    answer.body.on('error', () => {}).destroy()
    const next = targetOf(location, url)
    login = loginOf(next) ?? (next.origin === url.origin ? login : undefined)
    url = next
  }
  throw new FetchError(`the server redirects more than ${redirectsMax} times`)
}

async function send(
  url: URL,
  login: string | undefined,
  signal: AbortSignal,
  method: Method,
): Promise<Dispatcher.ResponseData> {
  const proxy = proxyOf(url)
  // Most proxies allow tunnels only for HTTPS.
  const dispatcher =
    proxy === undefined
      ? new Agent({ connect: { timeout: 0 }, allowH2: false })
      : new ProxyAgent({ uri: proxy.href, proxyTunnel: false, allowH2: false })
  const headers = {
    accept: '*/*',
    'accept-encoding': 'identity',
    'user-agent': `meseta/${version}`,
    ...(login !== undefined && { authorization: login }),
  }
  // A request notices its signal only once it has a connection.
  const abort = () => void dispatcher.destroy(signal.reason as Error).catch(() => {})
  signal.addEventListener('abort', abort)
  try {
    const options = { dispatcher, headers, signal, headersTimeout: 0, bodyTimeout: 0, reset: true }
    return await request(`${url.origin}${url.pathname}${url.search}`, { ...options, method })
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException
    const through = proxy === undefined ? '' : ` (through the proxy ${proxy.host})`
    throw new Error(`${message || code}${through}`)
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

function proxyOf(url: URL): URL | undefined {
  const proxy = proxyFor(url, process.env)?.replace(/^socks5h:/i, 'socks5:')
  if (proxy === undefined) return undefined
  if (URL.canParse(proxy) && /^(https?|socks5):/i.test(proxy)) return new URL(proxy)
  // Without the value, which may contain a password.
  throw new FetchError(
    `the agent's ${url.protocol.slice(0, -1)}_proxy must be an address such as http://proxy:3128`,
  )
}

function targetOf(location: string, from: URL): URL {
  // Servers send UTF-8, but headers are read as Latin-1.
  const encoded = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
  const target = URL.canParse(encoded, from.href) ? new URL(encoded, from) : undefined
  if (target?.protocol === 'http:' || target?.protocol === 'https:') return target
  throw new FetchError('the server redirects to an address that is not HTTP or HTTPS')
}

function loginOf({ username, password }: URL): string | undefined {
  if (username === '' && password === '') return undefined
  return `Basic ${Buffer.from(percentDecode(`${username}:${password}`)).toString('base64')}`
}
