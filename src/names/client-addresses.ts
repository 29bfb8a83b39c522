/** The rules with which a container sees the clients of this host's proxy (protocol/network/client-addresses.ts). Pure. */
import { clientAddressPort } from '../../protocol/network/client-addresses.ts'
import type { NameEntry } from '../../protocol/network/names.ts'
import type { Resident } from './residents.ts'

/**
 * The chains, for the body of a table.
 * @param proxyUsers the ids of the users who may claim the address of a client
 */
export function clientChains(proxyUsers: readonly number[]): string {
  // nft cannot join two fields into one address, so each first byte has a rule.
  const sources = Array.from({ length: 223 }, (_, index) => index + 1)
    .filter((first) => first !== 127)
    .map(
      (first) =>
        `ct original ip daddr 127.${first}.0.0/16 snat to ip saddr & 0.255.255.255 | ${first}.0.0.0`,
    )
  return `
  chain clients {
  }
  chain from_proxy {
    type nat hook output priority -110
    ip daddr 127.0.0.0/8 meta l4proto { tcp, udp } th dport ${clientAddressPort} meta skuid { ${proxyUsers.join(', ')} } goto clients
  }
  chain client_sources {
    type nat hook postrouting priority 90
    ip saddr != 127.0.0.0/8 accept
    ct protocol tcp ct original proto-dst ${clientAddressPort} ct status dnat goto client_source
    ct protocol udp ct original proto-dst ${clientAddressPort} ct status dnat goto client_source
  }
  chain client_source {
    ${sources.join('\n    ')}
  }`
}

/**
 * Replaces the rules for the ports of this host's containers with all ports, such as Compose's.
 * @param isLocal whether an address is one of this host
 */
export function clientRules(
  table: string,
  entries: readonly NameEntry[],
  residents: readonly Resident[],
  isLocal: (address: string) => boolean,
): string {
  const chain = `ip ${table} clients`
  const containers = new Set(residents.map(({ address }) => address))
  const ruleFor = (protocol: string, port: number, to: string) =>
    `add rule ${chain} meta l4proto ${protocol} ip daddr & 0.0.255.255 == 0.0.${port >> 8}.${port & 255} dnat ip to ${to}\n`
  // The table may come after the first client, but a container is announced before it starts.
  const announced = residents.flatMap(({ address, ports = [] }) =>
    ports
      .filter(({ host_port, container_port }) => [host_port, container_port].every(isPort))
      .map(({ protocol, host_port, container_port }) =>
        ruleFor(protocol === 'udp' ? 'udp' : 'tcp', host_port, `${address}:${container_port}`),
      ),
  )
  const listed = entries
    .flatMap(({ targets = [] }) => targets)
    .flatMap(({ protocol, address, port, inner }) =>
      inner !== undefined && containers.has(inner.address) && isLocal(address)
        ? ruleFor(protocol, port, `${inner.address}:${inner.port}`)
        : [],
    )
  return `flush chain ${chain}\n${[...new Set([...announced, ...listed])].join('')}`
}

/** A framework may name any number, and one invalid rule would keep all others from loading. */
function isPort(number: number): boolean {
  return number > 0 && number <= 65_535
}
