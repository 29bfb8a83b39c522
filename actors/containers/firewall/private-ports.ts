/** The table of nftables that keeps other machines away from private ports, and from the addresses of tasks. Pure. */
import { isIpAddress } from '../../../src/base/input/ip-address.ts'
import type { Bridge, PrivatePort } from './needs.ts'

export interface Privacy {
  readonly ports: readonly PrivatePort[]
  readonly bridges: readonly Bridge[]
  /** Addresses and networks that belong to the cluster. */
  readonly admitted: readonly string[]
}

/** Such as `10.0.0.7`, `10.0.0.0/24` or `fd00::/64`. */
export function isNetwork(text: string): boolean {
  const [, address = '', bits = '0'] = /^([\da-f.:]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? []
  return isIpAddress(address) && Number(bits) <= (address.includes(':') ? 128 : 32)
}

/**
 * Replaces the table with one transaction, or removes it if nothing is to be closed.
 *
 * It sees packets before their addresses are translated, so one rule serves tasks in any network.
 * It drops them, because a client then tries again, and a host that has just joined gets through.
 */
export function privacyRules(table: string, privacy: Privacy): string {
  const { ports, admitted } = privacy
  const bridges = privacy.bridges.map(({ device }) => device)
  const closed = privacy.bridges.filter(({ isClosed }) => isClosed).map(({ device }) => device)
  const removal = `add table inet ${table}\ndelete table inet ${table}\n`
  if (ports.length + closed.length === 0) return removal
  const list = (all: readonly string[]) => `{ ${[...new Set(all)].sort().join(', ')} }`
  const quoted = (devices: readonly string[]) => list(devices.map((each) => `"${each}"`))
  const sources = (family: 'ip' | 'ip6') => {
    const own = admitted.filter(
      (each) => isNetwork(each) && each.includes(':') === (family === 'ip6'),
    )
    const type = family === 'ip' ? 'ipv4_addr' : 'ipv6_addr'
    const elements = own.length === 0 ? '' : ` elements = ${list(own)};`
    return `set ${family}_hosts { type ${type}; flags interval; auto-merge;${elements} }`
  }
  const numbers = list(ports.map(({ protocol, host_port }) => `${protocol} . ${host_port}`))
  const isNew = 'ct state != { established, related }'
  const mapped = `meta l4proto . th dport ${numbers} fib daddr type local ${isNew} goto check`
  const direct = `oifname ${quoted(closed)} ${isNew} ct status & dnat == 0 goto check`
  return `${removal}table inet ${table} {
  ${sources('ip')}
  ${sources('ip6')}
  chain check {
    iifname ${quoted(['lo', 'docker0', 'meseta0', ...bridges])} accept
    ip saddr @ip_hosts accept
    ip6 saddr @ip6_hosts accept
    counter drop
  }
  chain prerouting {
    type filter hook prerouting priority -150
    ct direction reply accept
    ${ports.length === 0 ? '' : mapped}
  }
  chain forward {
    type filter hook forward priority -10
    ${closed.length === 0 ? '' : `${direct} comment "a neighbour may route to a task's own address"`}
  }
}
`
}
