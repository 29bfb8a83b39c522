/**
 * The rules that tie the containers of teams and projects to their addresses. The other rules know a
 * container only by its address, and one with NET_ADMIN or NET_RAW can send from any. They also keep
 * its broadcasts from the containers that are closed to it. Pure.
 */
import { isIPv4 } from 'node:net'
import { digestOf, type NftChain, type NftTable, setOf, verdictMapOf } from './nft-table.ts'
import { type Container, isOpen, type Peers } from './peers.ts'

/** The bit in the mark of a packet whose source is not its container's. Other packets stay unmarked. */
export const FOREIGN_ADDRESS_MARK = '0x08000000'

/** Undefined if no such container is behind a bridge. */
export function bridgeRules({ containers, receivers }: Peers): NftTable | undefined {
  const bound = containers.flatMap(({ sender, ...link }) =>
    sender && link.bridge && link.device ? { ...link, sender } : [],
  )
  if (bound.length === 0) return undefined
  const devices = (all: readonly Container[]) => all.map(({ device }) => `"${device}"`)
  const pairs = (isV4: boolean) =>
    bound.flatMap(({ device, addresses }) =>
      addresses.filter((each) => isIPv4(each) === isV4).map((each) => `"${device}" . ${each}`),
    )
  const taken = containers.flatMap(({ addresses, gateways }) => [...addresses, ...gateways])
  const internal = bound.filter(({ sender }) => sender.project?.internal)
  const sets = new Map([
    ['links', setOf('ifname', devices(bound))],
    ['internal', setOf('ifname', devices(internal))],
    ['own', setOf('ifname . ipv4_addr', pairs(true))],
    ['own6', setOf('ifname . ipv6_addr', pairs(false))],
    ['taken', setOf('ipv4_addr', taken.filter(isIPv4))],
  ])
  const chains = new Map<string, NftChain>()
  // Before the bridge passes the packet to the rules of IP.
  const hook = 'type filter hook prerouting priority -200;'
  chains.set('prerouting', {
    hook,
    rules: [
      // First, so that nearly every packet takes one lookup.
      'ether type ip iifname . ip saddr @own accept',
      'iifname != @links accept',
      'ether type arp iifname . arp saddr ip @own accept',
      'ether type != { ip, ip6, arp } drop comment "a tag of a VLAN would pass the rules of IP"',
      'icmpv6 type { nd-router-advert, nd-redirect } drop',
      'iifname . ip6 saddr @own6 accept',
      'ip saddr @taken drop',
      'arp saddr ip @taken drop',
      'iifname @internal ether type ip drop',
      `meta mark set meta mark | ${FOREIGN_ADDRESS_MARK}`,
    ],
  })
  const closed = bound.flatMap(({ device, addresses: [address = ''] }) => {
    const receiver = receivers.get(address)
    return receiver?.peer === undefined ? [] : { link: `"${device}"`, receiver }
  })
  const linksOf = (all: typeof closed) =>
    setOf(
      'ifname',
      all.map(({ link }) => link),
    )
  const verdicts = new Map<string, string>()
  for (const { device, sender } of bound) {
    const name = `from_${digestOf(sender)}`
    verdicts.set(`"${device}"`, `goto ${name}`)
    if (chains.has(name)) continue
    sets.set(`${name}_open`, linksOf(closed.filter(({ receiver }) => isOpen(receiver, sender))))
    chains.set(name, { rules: [`oifname != @${name}_open drop`] })
  }
  sets.set('closed', linksOf(closed))
  sets.set('senders', verdictMapOf('type ifname', verdicts))
  // The rules of IP see such a datagram without knowing which containers get it.
  chains.set('forward', {
    hook: 'type filter hook forward priority -200;',
    rules: ['ip protocol udp oifname @closed oifname . ip daddr != @own iifname vmap @senders'],
  })
  return { sets, chains }
}
