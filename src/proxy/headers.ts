/**
 * Headers of requests and responses that pass through the proxy (RFC 9110, 7.6). Lists alternate
 * between names and values. Each character of them is one byte, as Node reads them.
 */
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { IsTrusted } from './trusted.ts'

/** They describe one connection or the framing on it, so the proxy writes its own. */
const hopByHopHeaders = new Set([
  'connection',
  'content-length',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
])

/** The proxy writes these anew, and answers `Expect` itself. */
const ownOfRequest = new Set([
  'expect',
  'host',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
])

/** Also with underscores, which CGI and WSGI do not tell from hyphens. */
const forwarding = /^(?:forwarded$|x[-_]forwarded(?:[-_]|$)|x[-_]real[-_]ip$)/

/** Node sends any other method in chunks if it has no length, which many servers cannot read. */
const withoutLength = new Set(['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE'])

/** @param isLeftOut gets the name in lower case */
export function withoutHeaders(
  list: readonly string[],
  isLeftOut: (name: string) => boolean,
): string[] {
  const kept: string[] = []
  for (let index = 0; index < list.length; index += 2) {
    const name = list[index] as string
    if (!isLeftOut(name.toLowerCase())) kept.push(name, list[index + 1] as string)
  }
  return kept
}

/** The headers that are meant for the other end, in their order and spelling. */
export function endToEndHeaders(
  { rawHeaders, headers }: Pick<IncomingMessage, 'rawHeaders' | 'headers'>,
  isLeftOut: (name: string) => boolean = () => false,
): string[] {
  const named = tokensOf(headers.connection)
  return withoutHeaders(
    rawHeaders,
    (name) => hopByHopHeaders.has(name) || named.includes(name) || isLeftOut(name),
  )
}

/**
 * The headers that delimit the body. They must come last: after `Content-Length`, Node decodes
 * `Content-Disposition` as UTF-8, and then changes its bytes or throws.
 * @param mayChunk the receiver understands chunks
 */
export function framingHeaders({ headers }: IncomingMessage, mayChunk: boolean): string[] {
  const { 'transfer-encoding': codings, 'content-length': length, trailer } = headers
  if (codings === undefined) return length === undefined ? [] : ['Content-Length', length]
  if (!mayChunk) return []
  // Node has removed only the chunks, so other codings still apply.
  const others = tokensOf(codings).filter((coding) => coding !== 'chunked' && coding !== 'identity')
  const announced = trailer === undefined ? [] : ['Trailer', trailer]
  return [...announced, 'Transfer-Encoding', [...others, 'chunked'].join(', ')]
}

/** What a request asks for. */
export interface Resource {
  readonly host: string
  /** With the query. */
  readonly path: string
}

/** Undefined if `Host` is missing, or if there are several, of which the instance might use another. */
export function resourceOf({
  url = '/',
  headers,
  rawHeaders,
  httpVersion,
}: IncomingMessage): Resource | undefined {
  let hosts = 0
  for (let index = 0; index < rawHeaders.length; index += 2)
    if (/^host$/i.test(rawHeaders[index] as string)) hosts++
  if (hosts > 1 || (hosts === 0 && httpVersion === '1.1')) return undefined
  // A whole URL overrides the header (RFC 9112, 3.2.2).
  const [, host, rest = ''] = /^[a-z]+:\/\/(?:[^/?#]*@)?([^/?#]*)\/?(.*)/is.exec(url) ?? []
  return host === undefined ? { host: headers.host ?? '', path: url } : { host, path: `/${rest}` }
}

/** Headers for the instance other than `Host`, including the client's address. */
export function requestHeaders(
  request: IncomingMessage,
  { host }: Resource,
  isTrusted: IsTrusted,
  isUpgrade: boolean,
): string[] {
  const { headers, method = '' } = request
  const client = addressOf(request.socket)
  const isBelieved = isTrusted(client)
  const kept = endToEndHeaders(
    request,
    (name) => ownOfRequest.has(name) || (!isBelieved && forwarding.test(name)),
  )
  const told = isBelieved ? headers : {}
  const before = told['x-forwarded-for']
  kept.push('X-Forwarded-For', before === undefined ? client : `${before}, ${client}`)
  kept.push('X-Forwarded-Host', told['x-forwarded-host']?.toString() ?? host)
  kept.push(
    'X-Forwarded-Proto',
    told['x-forwarded-proto']?.toString() ??
      (request.socket instanceof TLSSocket ? 'https' : 'http'),
  )
  if (tokensOf(headers.te?.toString()).includes('trailers')) kept.push('TE', 'trailers')
  if (isUpgrade) kept.push(...upgradeHeaders(request))
  const frame = framingHeaders(request, true)
  if (frame.length === 0 && !withoutLength.has(method)) frame.push('Content-Length', '0')
  kept.push(...frame)
  return kept
}

/** Whether the client uses TLS, with this proxy or with a trusted one in front. */
export function isEncrypted({ socket, headers }: IncomingMessage, isTrusted: IsTrusted): boolean {
  if (socket instanceof TLSSocket) return true
  const [told] = tokensOf(headers['x-forwarded-proto']?.toString())
  return (told === 'https' || told === 'wss') && isTrusted(addressOf(socket))
}

export function upgradeHeaders({ headers }: IncomingMessage): string[] {
  return ['Connection', 'Upgrade', 'Upgrade', headers.upgrade ?? '']
}

/** The trailers of a message that has ended, without those that a server may take for headers. */
export function trailersOf({ rawTrailers }: IncomingMessage): Array<[string, string]> {
  const isHeader = (name: string) =>
    hopByHopHeaders.has(name) || ownOfRequest.has(name) || forwarding.test(name)
  return pairsOf(withoutHeaders(rawTrailers, isHeader))
}

/** The bytes of a start line and its headers, for messages that Node does not write. */
export function headOf(line: string, headers: readonly string[]): Buffer {
  const lines = pairsOf(headers).map(([name, value]) => `${name}: ${value}\r\n`)
  return Buffer.from(`${line}\r\n${lines.join('')}\r\n`, 'latin1')
}

/** An IPv4 address in its usual form, also on a socket for IPv6. */
function addressOf({ remoteAddress = '' }: Socket): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '')
}

function pairsOf(list: readonly string[]): Array<[string, string]> {
  return list.flatMap((name, index) => (index % 2 === 0 ? [[name, list[index + 1] ?? '']] : []))
}

export function tokensOf(value: string | undefined): string[] {
  if (!value) return []
  return value.includes(',') ? value.toLowerCase().split(/\s*,\s*/) : [value.toLowerCase()]
}

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0
}

/** Whether an instance keeps an idle connection too briefly to use it again. */
export function closesSoon({ headers }: IncomingMessage): boolean {
  return /^timeout=[01]\b/.test(headers['keep-alive']?.toString() ?? '')
}

export function cookieIn({ headers }: IncomingMessage, name: string): string | undefined {
  const pairs = (headers.cookie ?? '').split(/;\s*/)
  return pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
}
