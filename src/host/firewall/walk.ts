/** Follows the first packet of a connection from another host through a chain. Pure. */
import { BlockList, isIP } from 'node:net'
import {
  type Chain,
  type Condition,
  type Rule,
  refuses,
  type Table,
  targetOf,
} from '../../firewall/ruleset.ts'

/** The way of the cluster's packets into this host. A rule about other packets does no harm. */
export interface Way {
  /** Empty if it is not known. */
  readonly device: string
  /** Some of the hosts that send them. */
  readonly peers: readonly string[]
}

export interface Packet extends Way {
  readonly protocol: string
  readonly port: number
}

export type Outcome =
  | { readonly type: 'accepted' | 'undecided' }
  | { readonly type: 'refused'; readonly chain: Chain; readonly rule: Rule }

/** `maybe` counts only in favour of the packet, so that doctor raises no false alarm. */
type Answer = 'yes' | 'maybe' | 'no'

/** Rules about these devices and addresses admit no other host. */
const local = /^(?:lo|meseta0|docker0|virbr\d+|::1)$|^(?:127|10\.87)\./

/** Without the chain's policy. */
export function walk(chain: Chain, table: Table, packet: Packet): Outcome {
  for (const rule of chain.rules) {
    const applies = appliesTo(rule, packet)
    const type = rule.verdict?.type
    if (applies === 'no') continue
    if (type === 'accept') return { type: 'accepted' }
    if (type === 'return') break
    if (refuses(rule) && applies === 'yes') return { type: 'refused', chain, rule }
    const target = targetOf(rule, table)
    if (target === undefined) continue
    const outcome = walk(target, table, packet)
    if (outcome.type === 'accepted') return outcome
    if (applies === 'yes' && (outcome.type === 'refused' || type === 'goto')) return outcome
  }
  return { type: 'undecided' }
}

/** The first and the last port of each value. */
export function spansOf({ values }: Condition): Array<readonly [number, number]> {
  return values.flatMap((value) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(value) ?? []
    return first === undefined ? [] : [[Number(first), Number(last)] as const]
  })
}

export function namesPorts({ conditions }: Rule): boolean {
  return conditions.some(({ on }) => on === 'port')
}

export function appliesTo(rule: Rule, packet: Packet): Answer {
  const answers = rule.conditions.map((condition) => {
    if (condition.on !== 'other') return meets(packet, condition)
    // Beside a port, it is a limit or the like. Alone, it picks special packets, as of IPsec.
    return namesPorts(rule) || rule.verdict?.type === 'return' ? 'maybe' : 'no'
  })
  if (answers.includes('no')) return 'no'
  return answers.includes('maybe') ? 'maybe' : 'yes'
}

function meets(packet: Packet, condition: Condition): Answer {
  const { on, values, isNegated } = condition
  const answer = (isAmong: boolean) => (isAmong === isNegated ? 'no' : 'yes')
  if (values.some((value) => value.startsWith('@'))) return 'maybe'
  if (values.every((value) => local.test(value))) return answer(false)
  switch (on) {
    case 'protocol':
      return answer(values.includes(packet.protocol))
    case 'state':
      return answer(values.includes('new'))
    case 'port':
      return answer(
        spansOf(condition).some(([from, to]) => from <= packet.port && packet.port <= to),
      )
    case 'device':
      return packet.device === ''
        ? 'maybe'
        : answer(values.some((each) => fits(each, packet.device)))
    case 'source':
      return packet.peers.some((peer) => isIn(values, peer) !== isNegated) ? 'yes' : 'maybe'
    default:
      return 'maybe'
  }
}

function fits(pattern: string, device: string): boolean {
  return pattern.endsWith('*') ? device.startsWith(pattern.slice(0, -1)) : pattern === device
}

/** @param networks addresses, subnets, or ranges as in `10.0.0.1-10.0.0.9` */
function isIn(networks: readonly string[], address: string): boolean {
  const version = isIP(address)
  const family = version === 6 ? 'ipv6' : 'ipv4'
  const list = new BlockList()
  for (const network of networks) {
    const [, first = '', bits, last = first] = /^([^/-]+)(?:\/(\d+)|-(.+))?$/.exec(network) ?? []
    if (version === 0 || isIP(first) !== version) continue
    if (bits === undefined) list.addRange(first, last, family)
    else list.addSubnet(first, Number(bits), family)
  }
  return list.check(address, family)
}
