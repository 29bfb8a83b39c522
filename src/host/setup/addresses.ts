/** The addresses of servers as people type them. */
import { isIP, isIPv6 } from 'node:net'
import { hostAddressPattern, serverPortMax } from '../../../protocol/hosts/servers.ts'
import { isLinkLocal } from '../../adapters/system/own-addresses.ts'
import { usage } from '../../base/command-error.ts'
import { parseHostPort } from '../../base/input/address.ts'
import { type Address, defaultPort } from '../../security/servers/server.ts'
import type { Machine } from '../ports/machine.ts'

/** One spelling for each address; undefined if no server can have it. */
function normalized(text: string): string | undefined {
  const bare = text
    .trim()
    .toLowerCase()
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/^::ffff:(?=\d+\.)/, '')
  if (isLinkLocal(bare) || (bare.includes(':') && (!isIPv6(bare) || bare.includes('%'))))
    return undefined
  const address = isIPv6(bare) ? new URL(`http://[${bare}]`).hostname.slice(1, -1) : bare
  const isMistyped = /^[\d.]+$/.test(address) && isIP(address) === 0
  const isOne = !['0.0.0.0', '::'].includes(address) && !isMistyped
  return isOne && new RegExp(hostAddressPattern).test(address) ? address : undefined
}

const linkLocalAdvice = 'A link-local address is not enough. Give one that can be routed.'

/** @throws CommandError USAGE */
export function checkAddress(text: string): string {
  const address = normalized(text)
  if (address !== undefined) return address
  throw usage(
    `--address: must be an IP address or a host name, not ${JSON.stringify(text)}`,
    isLinkLocal(text)
      ? linkLocalAdvice
      : 'Give the one by which other hosts reach this one. The port belongs in --port.',
  )
}

/**
 * Parses `HOST,HOST:PORT,IPV6,[IPV6]:PORT`.
 * @throws CommandError USAGE
 */
export function parseServers(text: string, advice: string, usualPort = defaultPort): Address[] {
  return text.split(',').flatMap((item) => {
    const each = item.trim()
    if (each === '') return []
    const { host, port } = parseHostPort(each) ?? { host: each, port: usualPort }
    const address = normalized(host)
    if (address !== undefined && port > 0 && port <= serverPortMax) return { address, port }
    throw usage(
      `${JSON.stringify(each)} is not a server's HOST, HOST:PORT or [IPV6]:PORT`,
      isLinkLocal(each) ? linkLocalAdvice : advice,
    )
  })
}

/** @throws CommandError USAGE */
export function ownAddress(machine: Machine): string {
  const found = machine.detectAddress()
  if (found !== undefined) return found
  const all = machine.addresses()
  throw usage(
    `--address: is required, because this host has ${all.length === 0 ? 'no address in a network' : `the addresses ${all.join(', ')}`}`,
    'Give the address by which the other hosts reach this one.',
  )
}
