/** The addresses whose forwarding headers the proxy believes, such as load balancers in front. */
import { BlockList, isIP } from 'node:net'
import { err, ok, type Result } from '../../protocol/result.ts'

export type IsTrusted = (address: string) => boolean

/** @param entries IP addresses, or networks as in `10.0.0.0/8` */
export function trustedProxies(entries: readonly string[]): Result<IsTrusted> {
  const list = new BlockList()
  for (const entry of entries) {
    const [, address = '', prefix] = /^([^/]*)(?:\/(\d+))?$/.exec(entry.trim()) ?? []
    const bits = isIP(address) === 4 ? 32 : 128
    if (isIP(address) === 0 || Number(prefix) > bits)
      return err(
        `must be an IP address or a network, as in 10.0.0.0/8, not ${JSON.stringify(entry)}`,
      )
    list.addSubnet(address, Number(prefix ?? bits), familyOf(address))
  }
  return ok((address) => entries.length > 0 && list.check(address, familyOf(address)))
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return address.includes(':') ? 'ipv6' : 'ipv4'
}
