/** Finds the ports that the firewalls of a host block, and says how to open them. Pure. */
import { type Family, iptablesProgram, iptablesTable, isNative } from '../../firewall/iptables.ts'
import { isOfIptables, nftablesTables } from '../../firewall/nftables.ts'
import type { Chain, Table } from '../../firewall/ruleset.ts'
import { appliesTo, namesPorts, type Outcome, spansOf, type Way, walk } from './walk.ts'

export interface PortRange {
  readonly protocol: 'tcp' | 'udp'
  readonly first: number
  readonly last: number
}

/** A chain that the kernel calls. A packet must pass each of them. */
export interface Entry {
  readonly table: Table
  readonly chain: Chain
}

export interface Blocked {
  /** The name of the firewall, or its rule if that is about these ports. */
  readonly by: string
  readonly ports: readonly PortRange[]
  /** Opens them. */
  readonly command: string
}

export function rangeText({ first, last }: PortRange, dash = '-'): string {
  return first === last ? String(first) : `${first}${dash}${last}`
}

/**
 * @param iptables the output of `iptables-save -t filter`, for this family
 * @param nftables the output of `nft list ruleset`
 */
export function entriesIn(iptables: string, nftables: string, family: Family = 'ip'): Entry[] {
  const tables = [iptablesTable('filter', iptables, family), ...nftablesTables(nftables)]
  const isListedTwice = ({ table, chain }: Entry) =>
    table.tool === 'nftables' && isOfIptables(table, chain.name) && !isNative('filter', iptables)
  return tables
    .filter((table) => [family, 'inet'].includes(table.family))
    .flatMap((table) => table.chains.map((chain) => ({ table, chain })))
    .filter((entry) => entry.chain.hook !== undefined && !isListedTwice(entry))
}

export function nameOf({ table, chain }: Entry): string {
  if (table.name === 'firewalld') return 'firewalld'
  const isUfw = chain.rules.some(({ text }) => /^-A INPUT -j ufw6?-/.test(text))
  return isUfw ? 'ufw' : table.tool
}

export function blockedBy(entry: Entry, ranges: readonly PortRange[], way: Way): Blocked[] {
  const { table, chain } = entry
  const refused = ranges
    .flatMap((range) => partsOf(range, table))
    .map((part) => ({ part, outcome: walk(chain, table, { ...way, ...part, port: part.first }) }))
    .filter(({ outcome }) =>
      outcome.type === 'undecided' ? chain.policy === 'drop' : outcome.type === 'refused',
    )
  const causeOf = ({ outcome }: { readonly outcome: Outcome }) =>
    outcome.type === 'refused' && namesPorts(outcome.rule)
      ? `its rule "${outcome.rule.text}"`
      : nameOf(entry)
  return [...Map.groupBy(refused, causeOf)].map(([by, all]) => {
    const ports = joined(all.map(({ part }) => part))
    return { by, ports, command: commandFor(entry, ports, way, all[0]?.outcome) }
  })
}

/** @param outcome what has refused them */
export function commandFor(
  entry: Entry,
  ports: readonly PortRange[],
  way: Way,
  outcome?: Outcome,
): string {
  const { table, chain } = entry
  const each = (line: (range: PortRange) => string) => ports.map(line).join(' && ')
  const name = nameOf(entry)
  if (name === 'firewalld') {
    const options = ports.map((range) => `--add-port=${rangeText(range)}/${range.protocol}`)
    return `firewall-cmd --permanent${zoneOption(table, way)} ${options.join(' ')} && firewall-cmd --reload`
  }
  if (name === 'nftables') {
    const insert = `nft insert rule ${table.family} ${table.name} ${chain.name}`
    const lines = each((range) => `${insert} ${range.protocol} dport ${rangeText(range)} accept`)
    return `${lines}  # and add the same to /etc/nftables.conf`
  }
  const refusing = outcome?.type === 'refused' ? outcome.chain.name : 'ufw'
  // ufw skips a rule that it has, wherever that is. Only a plain "allow" replaces a denial of the same ports.
  if (/^ufw6?-user-input$/.test(refusing))
    return ['ufw delete', 'ufw prepend', 'ufw'].map((verb) => ufwCommand(ports, verb)).join(' && ')
  if (name === 'ufw' && refusing.startsWith('ufw')) return ufwCommand(ports)
  const insert = `${iptablesProgram[table.family as Family]} -I INPUT`
  return each(
    (range) => `${insert} -p ${range.protocol} --dport ${rangeText(range, ':')} -j ACCEPT`,
  )
}

export function ufwCommand(ports: readonly PortRange[], verb = 'ufw'): string {
  return ports.map((each) => `${verb} allow ${rangeText(each, ':')}/${each.protocol}`).join(' && ')
}

/** The zone of the device, or the default one. Without it, firewall-cmd suggests the zone of the tasks' bridge. */
function zoneOption({ chains }: Table, { device }: Way): string {
  const packet = { device, peers: [], protocol: 'tcp', port: 0 }
  const [zone] = chains
    .filter(({ name }) => name.startsWith('filter_INPUT_'))
    .flatMap(({ rules }) => rules)
    .filter((rule) => appliesTo(rule, packet) === 'yes')
    .flatMap(({ text }) => /(?<=(?:goto|jump) filter_IN_)(?!policy_)\S+$/.exec(text) ?? [])
  return zone === undefined ? '' : ` --zone=${zone}`
}

/** Splits a range so that no rule tells the ports of one part apart. */
function partsOf({ protocol, first, last }: PortRange, { chains }: Table): PortRange[] {
  const edges = chains
    .flatMap(({ rules }) => rules.flatMap(({ conditions }) => conditions))
    .flatMap((condition) => (condition.on === 'port' ? spansOf(condition) : []))
    .flatMap(([from, to]) => [from, to + 1])
    .filter((port) => first < port && port <= last)
  const starts = [...new Set([first, ...edges])].sort((a, b) => a - b)
  return starts.map((start, index) => ({
    protocol,
    first: start,
    last: (starts[index + 1] ?? last + 1) - 1,
  }))
}

function joined(parts: readonly PortRange[]): PortRange[] {
  const ranges: PortRange[] = []
  for (const part of parts) {
    const before = ranges.at(-1)
    const follows = before?.protocol === part.protocol && before.last + 1 === part.first
    if (follows) ranges[ranges.length - 1] = { ...before, last: part.last }
    else ranges.push(part)
  }
  return ranges
}
