/**
 * The rules of nftables that lead the addresses of services to instances. Pure.
 *
 * The kernel translates only the first packet of a connection by these rules, and the others as it
 * did the first. So open connections outlast any change.
 */
import { isIP } from 'node:net'
import type { NameEntry, NameTarget } from '../../protocol/network/names.ts'
import type { AllPorts } from './all-ports.ts'
import { clientChains } from './client-addresses.ts'
import { addressIn, resolverIn } from './range.ts'

export interface Destination {
  readonly address: string
  readonly port: number
  readonly weight: number
}

/** One port of a service or instance, and where it leads. */
export interface Translation {
  readonly address: string
  readonly protocol: 'tcp' | 'udp'
  readonly port: number
  readonly destinations: Destination[]
}

/** By the key in the kernel's maps. */
export type Translations = ReadonlyMap<string, Translation>

export interface Layout {
  /** Name of the table. */
  readonly table: string
  readonly range: string
  /** Where the resolver really listens. */
  readonly dns: { readonly udp: number; readonly tcp: number }
  /** The devices behind which only this host's containers run. */
  readonly bridges: readonly string[]
  /** The ids of the users that a proxy may run as. Default: root. */
  readonly proxyUsers?: readonly number[]
}

/** @param isLocal whether an address is one of this host */
export function translationsOf(
  entries: readonly NameEntry[],
  range: string,
  isLocal: (address: string) => boolean,
): Translations {
  const translations = new Map<string, Translation>()
  const add = (position: number | undefined, target: NameTarget, weight: number) => {
    const { protocol, service_port, inner } = target
    // A connection is translated once, so the rule that maps the host's port would not apply.
    const { address, port } = inner !== undefined && isLocal(target.address) ? inner : target
    if (position === undefined || weight === 0 || isIP(address) === 0) return
    const from = { address: addressIn(range, position), protocol, port: service_port }
    const key = `${from.address} . ${protocol} . ${service_port}`
    const translation = translations.get(key) ?? { ...from, destinations: [] }
    translation.destinations.push({ address, port, weight })
    translations.set(key, translation)
  }
  const services = new Map(
    entries.flatMap(({ service, index, position }) =>
      index === undefined ? [[service, position] as const] : [],
    ),
  )
  for (const { service, position, targets = [] } of entries) {
    for (const target of targets) {
      add(services.get(service), target, target.weight)
      if (target.current) add(position, target, 1)
    }
  }
  return translations
}

/** Replaces the table, with one transaction. */
export function wholeRules(layout: Layout, translations: Translations): string {
  const { table, range, dns, bridges, proxyUsers = [0] } = layout
  const resolver = resolverIn(range)
  const forBoth = (rule: (protocol: string, port: number) => string) =>
    Object.entries(dns)
      .map(([protocol, port]) => rule(protocol, port))
      .join('; ')
  // Without connection tracking, which loses datagrams that are sent at the same time. The resolver
  // leaves port 53 itself free for other programs.
  const queries = forBoth(
    (p, port) => `ip daddr ${resolver} ${p} dport 53 ${p} dport set ${port} notrack`,
  )
  const answers = forBoth(
    (p, port) => `ip saddr ${resolver} ${p} sport ${port} ${p} sport set 53 notrack`,
  )
  const key = 'ip daddr . meta l4proto . th dport'
  return `${removalOf(table)}
table ip ${table} {
  map single { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }
  map balanced { type ipv4_addr . inet_proto . inet_service : verdict; }
  chain all_ports {
  }
  chain translate {
    meta l4proto { tcp, udp } dnat ip to ${key} map @single
    ${key} vmap @balanced
    jump all_ports
    dnat to ip daddr comment "the range is local, so a mapped port of the host would match"
  }
  chain guard {
    type filter hook prerouting priority -310
    ip daddr != ${range} accept
    iifname { ${['lo', ...bridges].map((each) => `"${each}"`).join(', ')} } accept
    iifname "veth*" accept
    counter drop comment "a neighbour that routes the range here would reach private ports"
  }
  chain prerouting { type nat hook prerouting priority -110; ip daddr ${range} goto translate; }
  chain output { type nat hook output priority -110; ip daddr ${range} goto translate; }
  chain postrouting {
    type nat hook postrouting priority 90
    ct original ip daddr ${range} oif lo snat to ip daddr
    ct original ip daddr ${range} masquerade
  }
  chain local_instances {
    type nat hook input priority 90
    ct original ip daddr ${range} snat to ip daddr comment "else UDP answers come from the bridge"
  }
  chain input {
    type filter hook input priority -10
    ip daddr ${resolver} ct original ip daddr != ${resolver} accept comment "relays to IPv6"
    ip daddr ${range} ct state new meta l4proto tcp reject with tcp reset
    ip daddr ${range} ct state new meta l4proto udp reject
  }
  chain dns_prerouting { type filter hook prerouting priority -300; ${queries}; }
  chain dns_output { type filter hook output priority -300; ${queries}; ${answers}; }${clientChains(proxyUsers)}
}
${changedRules(table, new Map(), translations)}`
}

/** Succeeds also if the table does not exist. */
export function removalOf(table: string): string {
  return `add table ip ${table}\ndelete table ip ${table}\n`
}

/** Empty if nothing has changed. */
export function changedRules(table: string, before: Translations, after: Translations): string {
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
    (key) => targetOf(before.get(key)) !== targetOf(after.get(key)),
  )
  const lines: string[] = []
  const elements = (verb: string, map: string, all: readonly string[]) => {
    if (all.length > 0) lines.push(`${verb} element ip ${table} ${map} { ${all.join(', ')} }`)
  }
  const sizeIn = (translations: Translations, key: string) =>
    translations.get(key)?.destinations.length ?? 0
  const single = (all: Translations) => changed.filter((key) => sizeIn(all, key) === 1)
  const balanced = (all: Translations) => changed.filter((key) => sizeIn(all, key) > 1)
  const chainOf = (key: string) => `to_${key.replaceAll(/\W+/g, '_')}`

  elements('delete', 'single', single(before))
  const obsolete = balanced(before).filter((key) => sizeIn(after, key) <= 1)
  elements('delete', 'balanced', obsolete)
  for (const key of obsolete) lines.push(`delete chain ip ${table} ${chainOf(key)}`)
  for (const key of balanced(after)) {
    const chain = `ip ${table} ${chainOf(key)}`
    const translation = after.get(key)
    lines.push(`${sizeIn(before, key) > 1 ? 'flush' : 'add'} chain ${chain}`)
    const rule = `meta l4proto ${translation?.protocol} dnat ip to ${targetOf(translation)}`
    lines.push(`add rule ${chain} ${rule}`)
  }
  const added = balanced(after).filter((key) => sizeIn(before, key) <= 1)
  const jumps = added.map((key) => `${key} : goto ${chainOf(key)}`)
  elements('add', 'balanced', jumps)
  const pairs = single(after).map((key) => `${key} : ${targetOf(after.get(key))}`)
  elements('add', 'single', pairs)
  return lines.map((line) => `${line}\n`).join('')
}

/** Replaces the rules for all ports. A list will do: only this host's containers are in it. */
export function allPortsRules(table: string, all: AllPorts): string {
  const chain = `ip ${table} all_ports`
  const rules = [...all].map(([from, shares]) => {
    const to = choiceAmong(shares, ({ address }) => address)
    return `add rule ${chain} ip daddr ${from} dnat ip to ${to}\n`
  })
  return `flush chain ${chain}\n${rules.join('')}`
}

function targetOf(translation: Translation | undefined): string {
  return choiceAmong(translation?.destinations ?? [], ({ address, port }) => `${address} . ${port}`)
}

/** The expression that chooses a destination. */
function choiceAmong<T extends { readonly weight: number }>(
  all: readonly T[],
  textOf: (destination: T) => string,
): string {
  if (all.length <= 1) return all.map(textOf).join()
  const isEven = all.every(({ weight }) => weight === all[0]?.weight)
  let end = 0
  const shares = all.map((each) => {
    const begin = end
    end += isEven ? 1 : Math.max(1, Math.round(each.weight * 1000))
    return `${end - begin === 1 ? begin : `${begin}-${end - 1}`} : ${textOf(each)}`
  })
  return `numgen random mod ${end} map { ${shares.join(', ')} }`
}

/**
 * Arguments of conntrack(8) that forget UDP flows which lead to no instance: to one that is gone, or
 * nowhere because they began while there was none. A client that keeps its socket would otherwise
 * send there for ever.
 */
export function staleFlows(before: Translations, after: Translations): string[][] {
  const flows = ({ address, port }: Translation, to: Omit<Destination, 'weight'>) => [
    ...['-D', '-p', 'udp', '--orig-dst', address, '--orig-port-dst', String(port)],
    ...['--reply-src', to.address, '--reply-port-src', String(to.port)],
  ]
  const udp = (all: Translations) => [...all].filter(([, { protocol }]) => protocol === 'udp')
  const gone = udp(before).flatMap(([key, translation]) => {
    const kept = after.get(key)?.destinations ?? []
    return translation.destinations
      .filter((old) => !kept.some((each) => each.address === old.address && each.port === old.port))
      .map((old) => flows(translation, old))
  })
  const added = udp(after).filter(([key]) => !before.has(key))
  return [...gone, ...added.map(([, translation]) => flows(translation, translation))]
}
