/**
 * Lets the traffic of bridges through the firewalls of other programs. A packet must pass every
 * table, so a rule in one of our own would not help.
 *
 * Forwarded packets get past the default of a chain only: a rule of the administrator still wins.
 */
import { type Family, iptablesTable, isNative } from '../../../src/firewall/iptables.ts'
import { isOfIptables, nftablesTables } from '../../../src/firewall/nftables.ts'
import {
  type Chain,
  closingRule,
  OWN_PREFIX,
  type Rule as PresentRule,
  refusesByDefault,
  type Table,
} from '../../../src/firewall/ruleset.ts'
import { type Bridge, shortDigest } from './needs.ts'

/** Resolves with its output. */
export type Run = (words: readonly string[], input?: string) => Promise<string>

export interface Openings {
  /** Begins the comment of each rule, so that several agents can share a host. */
  readonly owner: string
  readonly bridges: readonly Bridge[]
  /** The addresses of services, and of their resolver. */
  readonly range: string | undefined
  /** The ids of the containers with mapped ports. */
  readonly mapped?: readonly string[]
  /** Whether nftables cannot close the addresses behind the bridges. */
  readonly closesAddresses?: boolean
  /** The id of the boot, while the agent keeps the policy of FORWARD. */
  readonly policyBootId?: string | undefined
}

/** As `nft --json list chains` has it. */
export interface ListedChain {
  readonly family: string
  readonly table: string
  readonly name: string
  readonly hook?: string
  readonly policy?: string
}

const tables = { INPUT: 'filter', FORWARD: 'filter', POSTROUTING: 'nat' } as const
type Rule = readonly [chain: keyof typeof tables, iptables: string, nft?: string, id?: string]

/** They do nothing. When one is gone, so are the rules that CNI plugins have made in its table. */
const markers: readonly Rule[] = [
  ['FORWARD', ''],
  ['POSTROUTING', ''],
]

function markerOf(container: string): Rule {
  return ['POSTROUTING', '', '', container]
}

function markerOfPolicy(bootId: string): Rule {
  return ['FORWARD', '', '', bootId]
}

export function commentOfPolicy(owner: string, bootId: string): string {
  return commentOf(owner, markerOfPolicy(bootId))
}

/** With IPv6, only forwarded packets need rules. */
function rulesOf(openings: Openings, family: string): Rule[] {
  if (family !== 'ip6') return allRulesOf(openings)
  const bridges = openings.bridges.filter(({ hasIpv6 }) => hasIpv6)
  return allRulesOf({ ...openings, bridges }).filter(([chain]) => chain === 'FORWARD')
}

function allRulesOf({ bridges, range, closesAddresses }: Openings): Rule[] {
  const state = '-m conntrack --ctstate'
  return bridges.flatMap(({ device, masqueraded, isClosed }): Rule[] => {
    const from = `iifname "${device}"`
    const to = `oifname "${device}"`
    const names: Rule[] = [
      ['INPUT', `-i ${device} -d ${range} -j ACCEPT`, `${from} ip daddr ${range} accept`],
      ['INPUT', `-i ${device} ${state} DNAT -j ACCEPT`, `${from} ct status dnat accept`],
    ]
    const unasked = '-m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP'
    const closing: Rule = ['FORWARD', `! -i ${device} -o ${device} ${unasked}`]
    return [
      // The plugin portmap sets route_localnet, which opens the host's loopback to the bridge.
      ['INPUT', `-i ${device} -d 127.0.0.0/8 ${unasked}`],
      ...(closesAddresses && isClosed ? [closing] : []),
      ...(range === undefined ? [] : names),
      ['FORWARD', `-i ${device} -j ACCEPT`, `${from} accept`],
      ['FORWARD', `-o ${device} ${state} DNAT -j ACCEPT`, `${to} ct status dnat accept`],
      [
        'FORWARD',
        `-o ${device} ${state} RELATED,ESTABLISHED -j ACCEPT`,
        `${to} ct state established,related accept`,
      ],
      ...masqueraded.map((net): Rule => ['POSTROUTING', `-s ${net} ! -o ${device} -j MASQUERADE`]),
    ]
  })
}

function commentOf(owner: string, [chain, text, , id = '']: Rule): string {
  return `${owner}_${shortDigest(chain + text + id)}`
}

/** @param saved the output of iptables-save */
export function hasMarkers(owner: string, saved: string): boolean {
  return markers.every(
    (marker) => isNative(tables[marker[0]], saved) || saved.includes(commentOf(owner, marker)),
  )
}

export function hasMarkerOf(container: string, owner: string, saved: string): boolean {
  return saved.includes(commentOf(owner, markerOf(container)))
}

/**
 * The input for `iptables-restore --noflush`; empty if nothing is to change. Docker and ufw keep
 * their rules there.
 * @param isMarked whether any container has rules of CNI plugins
 */
export function iptablesChanges(
  openings: Openings,
  isMarked: boolean,
  saved: string,
  family: Family = 'ip',
): string {
  const { owner, mapped = [], policyBootId } = openings
  const all = [
    ...rulesOf(openings, family),
    ...(isMarked ? [...markers, ...mapped.map(markerOf)] : []),
    ...(policyBootId === undefined ? [] : [markerOfPolicy(policyBootId)]),
  ]
  const wanted = new Map(all.map((rule) => [commentOf(owner, rule), rule]))
  const changes = ['filter', 'nat'].map((name) => {
    if (isNative(name, saved)) return ''
    const table = iptablesTable(name, saved, family)
    const present = table.chains.flatMap(({ rules }) => rules)
    const forward = table.chains.find(({ hook }) => hook === 'forward')
    const { misplaced, end } = placeIn(forward, table, owner)
    const isKept = (rule: PresentRule) =>
      !misplaced.includes(rule) && !isObsolete(rule, owner, wanted)
    const kept = present.filter(isKept)
    const places = {
      INPUT: '-I INPUT',
      FORWARD:
        forward && end
          ? `-I FORWARD ${forward.rules.filter(isKept).indexOf(end) + 1}`
          : '-A FORWARD',
      POSTROUTING: '-A POSTROUTING',
    }
    const added = [...wanted]
      .filter(([, [chain]]) => tables[chain] === name)
      .filter(([comment]) => !kept.some(({ text }) => text.includes(comment)))
      .map(([comment, [chain, text]]) => `${places[chain]} -m comment --comment ${comment} ${text}`)
    const removed = present.filter((rule) => !isKept(rule))
    const lines = [...removed.map(({ text }) => text.replace('-A', '-D')), ...added]
    return lines.length === 0 ? '' : `*${name}\n${lines.join('\n')}\nCOMMIT\n`
  })
  return changes.join('')
}

/**
 * Our rules for forwarded packets belong after all others, which may have been loaded later, and
 * before the end of the chain.
 */
function placeIn(chain: Chain | undefined, table: Table, owner: string) {
  const rules = chain?.rules ?? []
  const end = chain && closingRule(chain, table)
  const live = end === undefined ? rules : rules.slice(0, rules.indexOf(end))
  // Other agents on the host want the same place.
  const inPlace = live.slice(live.findLastIndex(({ text }) => !text.includes(OWN_PREFIX)) + 1)
  const own = rules.filter(({ text }) => text.includes(`${owner}_`))
  return { misplaced: own.filter((rule) => !inPlace.includes(rule)), end }
}

function isObsolete({ text }: PresentRule, owner: string, wanted: ReadonlyMap<string, Rule>) {
  const [comment] = new RegExp(`${owner}_\\w+`).exec(text) ?? []
  return comment !== undefined && !wanted.has(comment)
}

/** Replaces the iptables rule that keeps bridges away from the host's loopback. */
export function loopbackRules(table: string, bridges: readonly Bridge[]): string {
  const rules = bridges.map(
    ({ device }) =>
      `iifname "${device}" ip daddr 127.0.0.0/8 ct state != { established, related } ct status & dnat == 0 drop;`,
  )
  const chain = `chain input { type filter hook input priority -10; ${rules.join(' ')} }`
  const removal = `add table inet ${table}\ndelete table inet ${table}\n`
  return rules.length === 0 ? removal : `${removal}table inet ${table} {\n${chain}\n}\n`
}

/**
 * For the chains of nftables.conf that refuse by default: by their policy, or by a closing rule.
 * @param native the families whose table `filter` only nft can read
 */
export async function openNftables(
  openings: Openings,
  chains: readonly ListedChain[],
  native: ReadonlySet<string>,
  run: Run,
): Promise<void> {
  const foreign = chains.filter(({ family, table, name, hook = '' }) => {
    if (table.startsWith(OWN_PREFIX) || table === 'firewalld') return false
    if (isOfIptables({ family, name: table }, name) && !native.has(family)) return false
    return ['ip', 'ip6', 'inet'].includes(family) && ['input', 'forward'].includes(hook)
  })
  for (const [path, own] of Map.groupBy(foreign, ({ family, table }) => `${family} ${table}`)) {
    const listed = await run(['nft', '--handle', '--terse', `list table ${path}`])
    const changes = nftablesTables(listed).flatMap((table) =>
      table.chains
        .filter((chain) => own.some(({ name }) => name === chain.name))
        .flatMap((chain) => nftablesChanges(openings, chain, table)),
    )
    if (changes.length > 0) await run(['nft', '-f', '-'], `${changes.join('\n')}\n`)
  }
}

function nftablesChanges(openings: Openings, chain: Chain, table: Table): string[] {
  const { owner } = openings
  const isInput = chain.hook === 'input'
  const own = (refusesByDefault(chain, table) ? rulesOf(openings, table.family) : []).filter(
    ([name, , text]) => text && name === chain.hook?.toUpperCase(),
  )
  const wanted = new Map(own.map((rule) => [commentOf(owner, rule), rule]))
  const { misplaced, end } = placeIn(isInput ? undefined : chain, table, owner)
  const place = `rule ${table.family} ${table.name} ${chain.name}`
  const last = end === undefined ? `add ${place}` : `insert ${place} position ${end.handle}`
  const adding = isInput ? `insert ${place}` : last
  const kept = chain.rules.filter(
    (rule) => !misplaced.includes(rule) && !isObsolete(rule, owner, wanted),
  )
  const added = [...wanted]
    .filter(([comment]) => !kept.some(({ text }) => text.includes(comment)))
    .map(([comment, [, , text]]) => `${adding} ${text} comment "${comment}"`)
  const removed = chain.rules
    .filter((rule) => !kept.includes(rule))
    .map(({ handle }) => `delete ${place} handle ${handle}`)
  return [...added, ...removed]
}
