/** Parses addresses of brokers. */
import { isIPv6 } from 'node:net'
import { attempt } from '../../base/attempt.ts'

/** The parts of an address. All except these stay in `address`. */
export interface Address {
  /** Without credentials: `nats://host:4222`. Safe to print. */
  readonly address: string
  readonly user?: string
  readonly pass?: string
  readonly token?: string
}

/** The addresses in a comma-separated list, as in `MESETA_NATS_URL`. */
export function splitAddresses(list: string): string[] {
  return list
    .split(',')
    .map((text) => text.trim())
    .filter((text) => text !== '')
}

/**
 * Separates the credentials from an address: `nats://user:password@host` or `nats://token@host`.
 * Special characters are percent-encoded, such as `%40` for `@`.
 *
 * @example
 * parseAddress('nats://shop:secret@broker-1')
 * // { address: 'nats://broker-1', user: 'shop', pass: 'secret' }
 */
export function parseAddress(text: string): Address {
  const [, scheme = '', credentials, rest = ''] =
    /^([\w+.-]+:\/\/)?(?:(.*)@)?(.*)$/s.exec(text) ?? []
  const address = `${scheme}${rest}`
  if (credentials === undefined) return { address }
  const colon = credentials.indexOf(':')
  if (colon < 0) return { address, token: decode(credentials) }
  const user = decode(credentials.slice(0, colon))
  return { address, user, pass: decode(credentials.slice(colon + 1)) }
}

/** A list of addresses for other programs, which must not use this process's login. */
export function withoutCredentials(list: string): string {
  return splitAddresses(list)
    .map((text) => parseAddress(text).address)
    .join(',')
}

/** The client ignores the scheme. Any other might be meant to ask for TLS, and would not get it. */
const schemes = ['nats', 'tls', 'tcp', 'http']

/** Why an address is invalid, as a sentence without a password; undefined if it is valid. */
export function addressProblem(text: string): string | undefined {
  const { address } = parseAddress(text)
  const [, scheme, rest = ''] = /^(?:([\w+.-]+):\/\/)?(.*)$/s.exec(address) ?? []
  const protocol = scheme?.toLowerCase() ?? 'nats'
  if (protocol === 'ws' || protocol === 'wss')
    return `${shown(address)} is a WebSocket address: give the server's client port, as in nats://host:4222`
  if (!schemes.includes(protocol))
    return `${shown(address)} is not the address of a NATS server: it begins with nats:// or tls://`
  return isHostAndPort(rest)
    ? undefined
    : `${shown(address)} is not the address of a NATS server: write host:port, as in nats://host:4222 (in a password, write "," as %2C and "@" as %40)`
}

/** Whether an address requires TLS. */
export function demandsTls(text: string): boolean {
  return /^tls:\/\//i.test(text)
}

/** The host in a valid address, an IPv6 address without brackets. */
export function hostOf(text: string): string {
  const rest = parseAddress(text).address.replace(/^[\w+.-]+:\/\//, '')
  return urlOf(rest).hostname.replace(/^\[(.*)\]$/, '$1')
}

/** A valid address in one spelling, so that addresses can be compared: `host:port`. */
export function hostAndPortOf(text: string): string {
  const rest = parseAddress(text).address.replace(/^[\w+.-]+:\/\//, '')
  const port = /^(?:\[.*\]|[^:]*):(\d+)(?:$|[/?#])/.exec(rest)?.[1] ?? 4222
  return `${urlOf(rest).hostname}:${Number(port)}`
}

function isHostAndPort(text: string): boolean {
  // The URL parser reads a bare number as an IPv4 address.
  if (/^\d*$/.test(text)) return false
  const url = attempt(() => urlOf(text))
  if (url === undefined) return false
  // The client ignores a path after the port. Without a port, it is probably a mistyped scheme.
  const { hostname, port, pathname, search, hash } = url
  return hostname !== '' && (port !== '' || `${pathname}${search}${hash}` === '/')
}

function urlOf(hostAndPort: string): URL {
  // Compiling the expression behind `isIPv6` would delay every command by milliseconds.
  const isBare = /:.*:/.test(hostAndPort) && isIPv6(hostAndPort)
  return new URL(`http://${isBare ? `[${hostAndPort}]` : hostAndPort}`)
}

/** The text in place of the port may be part of a password. */
function shown(address: string): string {
  return JSON.stringify(address.replace(/:(?!\/\/|\d+\/?$)[^\]]*$/, ':...'))
}

/** A `%` that does not begin an escape stands for itself. */
function decode(text: string): string {
  return attempt(() => decodeURIComponent(text)) ?? text
}
