/**
 * The rules with which this host refuses the connections of its own tasks. Pure.
 *
 * They see only the first packet of a connection, after its address is translated. So a name, a mapped
 * port and a container's own address are one key. Each check is a lookup in a hash table.
 *
 * All teams share one set of what is closed to a foreign team, and all projects share another. Each
 * class of senders has a small set of exceptions. So a new port changes few elements, however many
 * teams there are.
 */
import { isIPv4 } from 'node:net'
import type { Peer } from '../../resources/network-policy.ts'
import { FOREIGN_ADDRESS_MARK } from './bridge-rules.ts'
import {
  digestOf,
  type NftChain,
  type NftSet,
  type NftTable,
  setOf,
  verdictMapOf,
} from './nft-table.ts'
import { HERE, isOpen, type Peers, type Place, type Receiver } from './peers.ts'

/** The kernel remembers a refusal this long, which is several times the pause between two readings. */
export const REFUSAL_SECONDS = 15
/** Each has the class of the sender, the address, the protocol and the port. */
export const refusalSets = ['refused_ip', 'refused_ip6'] as const

export interface PolicyRules {
  readonly table: NftTable
  /** The projects or teams of each class of senders, by its number in the sets of refusals. */
  readonly classes: ReadonlyMap<number, readonly string[]>
}

const port = 'meta l4proto . th dport'
/** The type of the set for each kind of place, and how to look a packet up in it. */
const kinds = {
  port: ['ipv4_addr . inet_proto . inet_service', (set: string) => `ip daddr . ${port} @${set}`],
  port6: ['ipv6_addr . inet_proto . inet_service', (set: string) => `ip6 daddr . ${port} @${set}`],
  here: [
    'inet_proto . inet_service',
    (set: string) => `${port} @${set} fib daddr type { local, broadcast, multicast }`,
  ],
  container: ['ipv4_addr', (set: string) => `ip daddr @${set}`],
  container6: ['ipv6_addr', (set: string) => `ip6 daddr @${set}`],
} as const
type Kind = keyof typeof kinds

/**
 * Linux sends an address only one ICMP error a second, so most refused datagrams of a container would
 * time out. It does not limit "fragmentation needed". So the rules ask for that error, and give it the
 * right code on its way out. A real one has an MTU.
 */
const unlimitedError = {
  rejection: 'reject with icmp frag-needed',
  correction: 'icmp type 3 icmp code 4 icmp mtu 0 icmp code set 3',
} as const

type Entry = readonly [key: string, receiver: Receiver]

/** No port is open to these because of who they are. */
const foreign = {
  teams: { role: '', team: '' },
  projects: { role: '', project: {} },
} as const satisfies Record<string, Peer>
type Audience = keyof typeof foreign

/**
 * Undefined if there is nothing to refuse.
 * @param range of the names, if they work
 */
export function policyRules(peers: Peers, range: string | undefined): PolicyRules | undefined {
  const rules = new Rules(peers, range)
  const byUser = [...peers.users].map(([uid, senders]) => [String(uid), rules.of(senders)] as const)
  const byAddress = peers.containers.flatMap(({ addresses, sender }) =>
    sender === undefined ? [] : addresses.map((each) => [each, rules.of([sender])] as const),
  )
  if (!rules.refusesAny) return undefined
  const { sets, chains, classes } = rules
  const inFamily = (isV4: boolean) => byAddress.filter(([address]) => isIPv4(address) === isV4)
  sets.set('users', verdictMapOf('typeof meta skuid', byUser))
  sets.set('containers', verdictMapOf('type ipv4_addr', inFamily(true)))
  sets.set('containers6', verdictMapOf('type ipv6_addr', inFamily(false)))
  const bridges = peers.containers.flatMap(({ bridge }) => (bridge ? `"${bridge}"` : []))
  sets.set('bridges', setOf('ifname', bridges))
  chains.set('from_container', {
    rules: [
      `iifname @bridges meta mark & ${FOREIGN_ADDRESS_MARK} != 0 goto foreign_address`,
      'ip saddr vmap @containers',
      'ip6 saddr vmap @containers6',
    ],
  })
  // Its own addresses would have told who it is. Containers listen on IPv6 addresses that nobody lists.
  const closed = [...rules.closedTo('teams'), ...rules.closedTo('projects'), 'meta nfproto ipv6']
  chains.set('foreign_address', {
    rules: ['meta l4proto != { tcp, udp } accept', ...closed.map((each) => `${each} goto refuse`)],
  })
  const hooked = (hook: string, ...all: string[]) =>
    chains.set(hook, { hook: `type filter hook ${hook} priority -5;`, rules: all })
  hooked('output', 'ct state new meta skuid vmap @users', unlimitedError.correction)
  hooked('input', 'ct state new goto from_container')
  hooked('forward', 'ct state new goto from_container')
  addRefusal(sets, chains)
  return { table: { sets, chains }, classes }
}

function addRefusal(sets: Map<string, NftSet>, chains: Map<string, NftChain>): void {
  const limits = `flags dynamic, timeout; timeout ${REFUSAL_SECONDS}s; size 4096;`
  for (const [index, type] of [kinds.port[0], kinds.port6[0]].entries()) {
    const declaration = `type mark . ${type}; ${limits}`
    sets.set(refusalSets[index] as string, { declaration, elements: new Map() })
  }
  // The mark carries the class of the sender. It does no harm on a packet that goes nowhere.
  chains.set('record', {
    rules: [
      `meta l4proto { tcp, udp } update @refused_ip { meta mark . ip daddr . ${port} }`,
      `meta l4proto { tcp, udp } update @refused_ip6 { meta mark . ip6 daddr . ${port} }`,
      'meta mark set 0 goto refuse',
    ],
  })
  // Linux sends a reset to a bridge without translating it back, so the packet first gets the
  // destination that the sender knows.
  chains.set('refuse', {
    rules: [
      'meta nfproto ipv4 meta l4proto tcp ct status dnat ip daddr set ct original ip daddr tcp dport set ct original proto-dst',
      'meta l4proto tcp reject with tcp reset',
      `iifname @bridges meta mark & ${FOREIGN_ADDRESS_MARK} == 0 meta l4proto udp ${unlimitedError.rejection}`,
      'reject',
    ],
  })
}

/** Collects the sets and chains of the classes of senders. */
class Rules {
  readonly sets = new Map<string, NftSet>()
  readonly chains = new Map<string, NftChain>()
  readonly classes = new Map<number, readonly string[]>()
  refusesAny = false
  readonly #receivers: Peers['receivers']
  readonly #range: string | undefined
  /** A sender finds the receivers of one group either all open or all closed. */
  readonly #groups: ReadonlyArray<readonly Entry[]>
  /** The matches for each shared set. */
  readonly #shared = new Map<string, readonly string[]>()

  constructor({ receivers }: Peers, range: string | undefined) {
    this.#receivers = receivers
    this.#range = range
    this.#groups = [...Map.groupBy(receivers, ([, { peer }]) => peer).values()].flatMap((same) => [
      ...Map.groupBy(same, ([, { isPublished }]) => isPublished).values(),
    ])
  }

  /** The verdict for a user or an address with these senders. It may reach what any of them may. */
  of(senders: readonly Peer[]): string {
    const digest = digestOf(senders)
    const name = `from_${digest}`
    if (!this.chains.has(name))
      this.#addClass(name, Number.parseInt(digest.slice(0, 8), 16), senders)
    return `goto ${name}`
  }

  closedTo(audience: Audience): readonly string[] {
    return this.#share(`closed_to_${audience}`, () =>
      this.#where((receiver) => !isOpen(receiver, foreign[audience])),
    )
  }

  #addClass(name: string, number: number, senders: readonly Peer[]): void {
    const names = senders.map(({ role, team, project }) => (project ? role : (team ?? role)))
    this.classes.set(number, [...new Set(names)])
    const audiences: Audience[] = [
      ...(senders.some(({ team }) => team !== undefined) ? ['teams' as const] : []),
      ...(senders.some(({ project }) => project !== undefined) ? ['projects' as const] : []),
    ]
    const isListed = (receiver: Receiver) =>
      audiences.some((audience) => !isOpen(receiver, foreign[audience]))
    const mayReach = (receiver: Receiver) => senders.some((sender) => isOpen(receiver, sender))
    const exceptions = [
      ...this.#where((receiver) => isListed(receiver) && mayReach(receiver)),
      // A container's address is listed as a whole, and its published ports lie within it.
      ...this.#where((receiver) => receiver.isPublished && mayReach(receiver)).filter(
        ([, { address }]) => this.#receivers.has(address),
      ),
    ]
    const closed = audiences.flatMap((audience) => this.closedTo(audience))
    const isInternal = senders.every(({ project }) => project?.internal)
    this.refusesAny ||= isInternal || closed.length > 0
    const refusal = `meta mark set ${number} goto record`
    const rules = [
      ...this.#matches(`${name}_open`, exceptions).map((match) => `${match} accept`),
      ...closed.map((match) => `${match} ${refusal}`),
      // Every container has such an address, and nobody lists it.
      `ip6 daddr fe80::/10 oifname @bridges meta l4proto { tcp, udp } goto refuse`,
      ...(isInternal ? [`goto ${this.#addInternal()}`] : []),
    ]
    this.chains.set(name, { rules })
  }

  /** The outside is all but the names of services, their declared ports, and this host's containers. */
  #addInternal(): string {
    const inside = [
      // These stay behind the bridge.
      'fib daddr type { broadcast, multicast }',
      ...(this.#range === undefined ? [] : [`ct original ip daddr ${this.#range}`]),
      ...this.#share('inside', () => [...this.#receivers]),
    ]
    const rules = [...inside.map((match) => `${match} accept`), 'goto refuse']
    this.chains.set('internal', { rules })
    return 'internal'
  }

  #where(test: (receiver: Receiver) => boolean): Entry[] {
    return this.#groups.filter(([first]) => first !== undefined && test(first[1])).flat()
  }

  #share(name: string, entries: () => readonly Entry[]): readonly string[] {
    const matches = this.#shared.get(name) ?? this.#matches(name, entries())
    this.#shared.set(name, matches)
    return matches
  }

  /** Adds a set for each kind among these places, and returns the expressions that look there. */
  #matches(name: string, entries: readonly Entry[]): string[] {
    const byKind = Map.groupBy(entries, ([, place]) => kindOf(place))
    return (Object.keys(kinds) as Kind[]).flatMap((kind) => {
      const keys = byKind.get(kind)?.map(([key]) => key)
      if (keys === undefined) return []
      const [type, match] = kinds[kind]
      this.sets.set(`${name}_${kind}`, setOf(type, keys))
      return match(`${name}_${kind}`)
    })
  }
}

function kindOf({ address, port }: Place): Kind {
  if (address === HERE) return 'here'
  const kind = port === undefined ? 'container' : 'port'
  return address.includes(':') ? `${kind}6` : kind
}
