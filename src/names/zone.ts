/** Answers DNS queries about services and instances, and about the containers of this host. Pure. */
import packets, { type Answer, type Packet } from 'dns-packet'
import {
  domainNameOf,
  domainOf,
  homeDomain,
  hostNameOf,
  namesZone,
  serviceDomain,
} from '../../protocol/network/domains.ts'
import type { NameEntry, NameTable } from '../../protocol/network/names.ts'
import { isLoopback } from './hosts-file.ts'
import { addressIn } from './range.ts'
import type { Resident } from './residents.ts'

/** Addresses last, so this only matters after a name has been given to another service. */
const TTL_SECONDS = 10
/** For answers that change when a container starts or ends. */
const BRIEF_TTL_SECONDS = 1
/** A client may ask just before its service is applied. */
const NEGATIVE_TTL_SECONDS = 1
/** What every client takes over UDP. */
const MESSAGE_BYTES_MAX = 512

export const responseCodes = { ok: 0, serverFailure: 2, noSuchName: 3 } as const

/** What only this host knows. */
export interface Surroundings {
  readonly residents: readonly Resident[]
  /** The one that asks. */
  readonly client?: Resident | undefined
  /** The host's /etc/hosts. */
  readonly hosts?: () => ReadonlyMap<string, string> | undefined
}

type Placed = NameEntry & { readonly position: number }

interface Found {
  readonly data: string
  readonly ttl: number
  /** It is the address of the container that asks. */
  readonly isOwn?: boolean
}

export class Zone {
  /** By full name. Only an alias can have several. */
  readonly #entries = new Map<string, Placed[]>()
  /** By `DOMAIN NAME`, since a dot does not tell where an alias ends and a role begins. */
  readonly #inRoles = new Map<string, Placed[]>()
  /** By the name of an address, as in `5.0.86.240.in-addr.arpa`. */
  readonly #names = new Map<string, string>()
  /** The names that have others below them. They exist, without an address (RFC 8020). */
  readonly #parents = new Set<string>()
  /** The services that have somewhere to lead. */
  readonly #served = new Set<string>()
  readonly #range: string
  readonly #reverseZone: string
  readonly #defaultRoles: readonly string[]
  readonly #defaultDomains: readonly string[]

  constructor({ entries, default_roles }: Omit<NameTable, 'revision'>, range: string) {
    this.#range = range
    this.#reverseZone = reverseOf(range.replace('.0.0/16', ''))
    this.#defaultRoles = default_roles
    this.#defaultDomains = default_roles.map(domainOf).filter((each) => each !== namesZone)
    // All hosts must choose the same one among equal names, whatever the order of their entries.
    const sorted = entries
      .filter((entry): entry is Placed => entry.position !== undefined)
      .sort((a, b) => (a.service < b.service ? -1 : 1))
    for (const { service, tasks, targets } of entries)
      if (tasks !== undefined || targets?.some(({ weight }) => weight > 0))
        this.#served.add(service)
    const shared = new Set<Placed[]>()
    const add = (name: string, entry: Placed, isAlias: boolean) => {
      const short = name.toLowerCase()
      const domain = serviceDomain(entry.service)
      const places = [
        [this.#entries, `${short}.${domain}`],
        [this.#inRoles, `${homeDomain(domain, default_roles)} ${short}`],
      ] as const
      for (const [map, key] of places) {
        const present = map.get(key) ?? []
        const isOpen = present.length === 0 || (shared.has(present) && isInRole(present, domain))
        if (!isOpen || present.includes(entry)) continue
        present.push(entry)
        map.set(key, present)
        if (isAlias) shared.add(present)
      }
    }
    for (const isInstance of [false, true])
      for (const entry of sorted.filter(({ index }) => (index !== undefined) === isInstance))
        add(hostNameOf(entry.service, entry.index), entry, false)
    for (const { service, index, position } of [...this.#entries.values()].flat())
      this.#names.set(reverseOf(addressIn(range, position)), domainNameOf(service, index))
    // Last, so that an alias takes nobody's name.
    for (const entry of sorted) for (const alias of entry.aliases ?? []) add(alias, entry, true)
    const below = [...this.#entries.keys(), ...this.#names.keys()]
    const domains = [namesZone, this.#reverseZone, ...this.#defaultDomains]
    for (let name of [...below.map(parentOf), ...domains])
      for (; name !== '' && !this.#parents.has(name); name = parentOf(name)) this.#parents.add(name)
  }

  /** Undefined: the name is none of ours. */
  answer(query: Packet, around: Surroundings = { residents: [] }): Buffer | undefined {
    const [question] = query.questions ?? []
    if (question === undefined) return undefined
    const { name, type } = question
    const wanted = name.toLowerCase()
    const isReverse = isBelow(wanted, this.#reverseZone)
    const isShort = !isReverse && !isBelow(wanted, namesZone)
    // An alias may be a name on the Internet, whose other records stay in force.
    if (isShort && !['A', 'AAAA', 'ANY'].includes(type)) return undefined
    const found = isReverse
      ? this.#nameOf(wanted)
      : isShort
        ? this.#byShortName(wanted, around)
        : this.#byFullName(wanted, around)
    if (isShort && found.length === 0) return undefined
    const start = startOf(isReverse ? this.#reverseZone : isShort ? wanted : namesZone)
    const records: Answer[] = wanted === start.name && !isShort ? [start] : []
    // Records with the same name and type have one lifetime (RFC 2181).
    const ttl = Math.min(...found.map((each) => each.ttl))
    for (const { data } of inTurn(found, query.id))
      records.push({ name, type: isReverse ? 'PTR' : 'A', ttl, data })
    const answers = records.filter((record) => [record.type, 'ANY'].includes(type))
    // Other types get "no data". "No such name" for AAAA would make some clients give up.
    const exists = found.length > 0 || this.#parents.has(wanted)
    const code = exists ? responseCodes.ok : responseCodes.noSuchName
    return response(query, code, fitting(answers, name), answers.length === 0 ? [start] : [])
  }

  #nameOf(address: string): Found[] {
    const data = this.#names.get(address)
    return data === undefined ? [] : [{ data, ttl: TTL_SECONDS }]
  }

  #byFullName(name: string, around: Surroundings): Found[] {
    const domain = this.#defaultDomains.find((each) => name.endsWith(`.${each}`))
    const inDefaultRole = domain ? name.slice(0, -domain.length) + namesZone : name
    const entries = this.#entries.get(name) ?? this.#entries.get(inDefaultRole)
    if (entries !== undefined) return this.#addressesOf(entries, around.client)
    const isMeant = (short: string, home: string) => `${short}.${home}` === inDefaultRole
    return this.#containers(around, isMeant)
  }

  /** Only a container in a network of its own can be told by its address, and so has a known role. */
  #byShortName(name: string, around: Surroundings): Found[] {
    const { client, hosts } = around
    if (client === undefined) return []
    const domain = homeDomain(client.domain, this.#defaultRoles)
    const entries = this.#inRoles.get(`${domain} ${name}`)
    if (entries !== undefined) return this.#addressesOf(entries, client)
    const containers = this.#containers(around, (short, home) => short === name && home === domain)
    const listed = containers.length === 0 && client.all_ports && hosts?.()?.get(name)
    if (!listed) return containers
    const data = isLoopback(listed) ? client.gateway : listed
    return data === undefined ? [] : [{ data, ttl: TTL_SECONDS }]
  }

  /**
   * A container with all ports finds itself under its own names, so that it can listen there. A shared
   * alias is not its own: clients sort their own address first, and would never reach the others.
   */
  #addressesOf(entries: readonly Placed[], client: Resident | undefined): Found[] {
    const { service, task_id } = client?.all_ports ?? {}
    const isOwn = (entry: Placed) =>
      entry.service === service &&
      (entry.index === undefined || entry.tasks?.some(({ id }) => id === task_id))
    // Many clients try only the first address of a shared alias.
    const served = entries.filter((entry) => isOwn(entry) || this.#served.has(entry.service))
    if (client !== undefined && served.length === 1 && isOwn(served[0]!))
      return [{ data: client.address, ttl: BRIEF_TTL_SECONDS }]
    const ttl = entries.length > 1 ? BRIEF_TTL_SECONDS : TTL_SECONDS
    return (served.length > 0 ? served : entries).map(({ position }) => ({
      data: addressIn(this.#range, position),
      ttl,
    }))
  }

  #containers(
    { residents, client }: Surroundings,
    isMeant: (name: string, domain: string) => boolean,
  ): Found[] {
    const meant = residents.filter(({ names, domain }) =>
      names.some((name) => isMeant(name, homeDomain(domain, this.#defaultRoles))),
    )
    const addresses = new Set(meant.map(({ address }) => address))
    return [...addresses].map((data) => ({
      data,
      ttl: BRIEF_TTL_SECONDS,
      isOwn: data === client?.address,
    }))
  }
}

function isInRole([first]: readonly Placed[], domain: string): boolean {
  return first !== undefined && serviceDomain(first.service) === domain
}

/** The random id of a query chooses the first, unless the client's own address is among them. */
function inTurn(found: readonly Found[], id = 0): Found[] {
  const others = found.filter(({ isOwn }) => !isOwn)
  const first = id % Math.max(1, others.length)
  return [...found.filter(({ isOwn }) => isOwn), ...others.slice(first), ...others.slice(0, first)]
}

/** As many as a message holds. It repeats the name in each. */
function fitting(answers: Answer[], name: string): Answer[] {
  const question = 12 + name.length + 6
  const record = name.length + 16
  return answers.slice(0, Math.max(1, Math.floor((MESSAGE_BYTES_MAX - question) / record)))
}

/** Tells clients how long they may remember that something does not exist (RFC 2308). */
function startOf(zone: string): Answer {
  const names = { mname: namesZone, rname: `hostmaster.${namesZone}` }
  const periods = { refresh: 3600, retry: 600, expire: 86_400, minimum: NEGATIVE_TTL_SECONDS }
  const data = { ...names, serial: 1, ...periods }
  return { name: zone, type: 'SOA', ttl: NEGATIVE_TTL_SECONDS, data }
}

export function response(
  query: Packet,
  code: number,
  answers: Answer[] = [],
  authorities: Answer[] = [],
): Buffer {
  const { id, flags = 0, questions } = query
  const authority = code === responseCodes.serverFailure ? 0 : packets.AUTHORITATIVE_ANSWER
  const recursion = (flags & packets.RECURSION_DESIRED) | packets.RECURSION_AVAILABLE
  return packets.encode({
    type: 'response',
    id,
    flags: code | authority | recursion,
    questions,
    answers,
    authorities,
  })
}

function parentOf(name: string): string {
  return name.replace(/^[^.]*\.?/, '')
}

function isBelow(name: string, zone: string): boolean {
  return name === zone || name.endsWith(`.${zone}`)
}

function reverseOf(address: string): string {
  return `${address.split('.').reverse().join('.')}.in-addr.arpa`
}
