/**
 * Finds the senders on this host, and the places in the cluster to which they might connect. The tasks
 * of this host outrank the table of names, which may still list one that has ended. Pure.
 */
import { isIP, isIPv4, SocketAddress } from 'node:net'
import { domainOf } from '../../../protocol/network/domains.ts'
import type { NameEndpoint, NameEntry, NameTable } from '../../../protocol/network/names.ts'
import type { NetworkPolicy, PolicyPort } from '../../../protocol/v1/network-policy.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { mayConnect, type Peer } from '../../resources/network-policy.ts'
import type { Resident } from '../residents.ts'
import type { Attachment, LocalTask } from './local-task.ts'

/** The address of a port of this host, to which loopback and the bridges lead too. */
export const HERE = 'here'

export interface Place {
  readonly address: string
  /** Absent: all ports of a container. */
  readonly port?: { readonly protocol: string; readonly number: number }
}

/** A declared port, or a container of this host. */
export interface Receiver extends Place {
  readonly service: string | undefined
  /** Undefined: it has no policy. */
  readonly peer: Peer | undefined
  readonly isPublished: boolean
}

/** The tasks that have one address in a network other than the host's. */
export interface Container extends Attachment {
  /** Undefined outside teams and projects. */
  readonly sender: Peer | undefined
}

export interface Peers {
  /** By the id of a user: the roles of its tasks in the host's network. All are in teams. */
  readonly users: ReadonlyMap<number, readonly Peer[]>
  readonly containers: readonly Container[]
  /** By `keyOfPlace`. */
  readonly receivers: ReadonlyMap<string, Receiver>
  /** The address at which the table lists ports of this host. */
  readonly listedAddress: string | undefined
}

/** A port of this host that leads to the IPv6 port of another (../relays.ts). */
export interface RelayedPort {
  readonly protocol: string
  readonly from: { readonly address: string; readonly port: number }
  readonly to: { readonly address: string; readonly port: number }
}

export interface Host {
  readonly tasks: readonly LocalTask[]
  readonly residents: readonly Resident[]
  readonly relays: readonly RelayedPort[]
  readonly isLocal: (address: string) => boolean
}

export function isOpen({ peer, isPublished }: Receiver, sender: Peer): boolean {
  return peer === undefined || mayConnect(sender, peer, isPublished)
}

/** As in the sets of nftables. */
export function keyOfPlace({ address, port }: Place): string {
  if (port === undefined) return address
  return `${address === HERE ? '' : `${address} . `}${port.protocol} . ${port.number}`
}

export function peersOf(table: NameTable, host: Host): Peers {
  const cluster = new Cluster(table, host.isLocal)
  const receivers = new Receivers()
  const listed = new Map<string, string>()
  let listedAddress: string | undefined
  const roles = new Map(
    host.tasks.flatMap((task) => addressesOf(task).map((at) => [at, task.role])),
  )
  for (const { service, endpoints = [], targets = [] } of table.entries) {
    for (const { address, protocol, port: host_port } of endpoints.length === 0 ? targets : [])
      receivers.addPorts(
        cluster.addressesOf(address),
        [{ protocol, host_port }],
        service,
        undefined,
      )
    for (const endpoint of endpoints) {
      const { address, inner_address: inner, ports } = endpoint
      const peer = cluster.peerOf(service)
      receivers.addPorts(cluster.addressesOf(address), ports, service, peer)
      if (!host.isLocal(address)) continue
      listedAddress = address
      if (inner === undefined || !isIPv4(inner)) continue
      // Otherwise the task has ended, and another has its address.
      if ((roles.get(inner) ?? cluster.roleOf(service)) !== cluster.roleOf(service)) continue
      receivers.addContainer(inner, endpoint, service, peer)
      listed.set(inner, service)
    }
  }
  for (const { protocol, from, to } of host.relays) receivers.addRelay(protocol, from, to)

  const former = host.residents.filter(({ address }) => !roles.has(address))
  const containers = new Map<string, Container>()
  for (const task of [...former.map((each) => cluster.taskOf(each, listed)), ...host.tasks]) {
    const addresses = addressesOf(task)
    const claimed = task.policy?.service ?? listed.get(addresses[0] ?? '')
    // No task gets the policy of another role by naming its service.
    const service = claimed && cluster.roleOf(claimed) === task.role ? claimed : undefined
    const peer = cluster.peerOfTask(task, service)
    const ports = task.policy?.ports ?? []
    receivers.addPorts([HERE], ports, service, peer)
    for (const address of addresses)
      if (peer !== undefined || !receivers.all.has(address))
        receivers.addContainer(address, { ports }, service, peer)
    const sender = senderOf(task.role, cluster.teamOf(task), peer?.project)
    for (const attachment of task.attachments) {
      const key = String(attachment.addresses)
      // A process that has joined a container's network need not name its project.
      if (containers.get(key)?.sender?.project === undefined)
        containers.set(key, { ...attachment, sender })
    }
  }
  const users = usersOf(cluster, host.tasks)
  return { users, containers: [...containers.values()], receivers: receivers.all, listedAddress }
}

/** Each with the id of its own user. */
export function teamsIn({ entries }: NameTable): Map<string, number | undefined> {
  return new Map(entries.filter(isTeam).map(({ team = '', uid }) => [team, uid]))
}

function isTeam({ service }: NameEntry): boolean {
  return service.startsWith('@team ')
}

function addressesOf({ attachments }: LocalTask): string[] {
  return attachments.flatMap(({ addresses }) => addresses)
}

function senderOf(role: string, team: string | undefined, project: Peer['project']) {
  if (team === undefined && project === undefined) return undefined
  return { role, team, ...(project && { project }) }
}

function usersOf(cluster: Cluster, tasks: readonly LocalTask[]): Map<number, Peer[]> {
  const users = new Map<number, Map<string, Peer>>()
  const add = (uid: number, role: string, team: string) =>
    users.set(uid, (users.get(uid) ?? new Map()).set(role, { role, team }))
  for (const [team, uid] of cluster.teams) if (uid !== undefined) add(uid, team, team)
  const ofTeams = new Set(users.keys())
  const ofOperators = new Set<number>()
  for (const task of tasks) {
    if (task.uid === undefined) continue
    const team = cluster.teamOf(task)
    if (team !== undefined) add(task.uid, task.role, team)
    else if (!ofTeams.has(task.uid)) ofOperators.add(task.uid)
  }
  const byRole = (one: Peer, other: Peer) => (one.role < other.role ? -1 : 1)
  return new Map(
    [...users]
      .filter(([uid]) => !ofOperators.has(uid))
      .map(([uid, peers]) => [uid, [...peers.values()].sort(byRole)]),
  )
}

/** What the table of names says about teams, services and hosts. */
class Cluster {
  readonly teams: ReadonlyMap<string, number | undefined>
  readonly #defaultRole: string
  readonly #isLocal: Host['isLocal']
  readonly #services = new Map<string, NameEntry>()
  readonly #peers = new Map<string, Peer>()
  readonly #hosts = new Map<string, readonly string[]>()

  constructor(table: NameTable, isLocal: Host['isLocal']) {
    const { entries, default_roles: roles } = table
    this.teams = teamsIn(table)
    this.#isLocal = isLocal
    this.#defaultRole = roles[0] ?? '*'
    // Services with equal policies share one object, so that each sender is judged once for all.
    const distinct = new Map<string, Peer>()
    for (const entry of entries) {
      const { service, index, team, policy, host_addresses: addresses } = entry
      if (addresses?.[0] !== undefined)
        this.#hosts.set(
          addresses[0],
          canonical(addresses).filter((each) => !isLocal(each)),
        )
      else if (index === undefined && !isTeam(entry)) this.#services.set(service, entry)
      if (policy === undefined) continue
      const peer: Peer = { ...policy, role: this.roleOf(service), team }
      const key = JSON.stringify(peer)
      if (!distinct.has(key)) distinct.set(key, peer)
      this.#peers.set(service, distinct.get(key) as Peer)
    }
  }

  roleOf(service: string): string {
    return roleOfName(service) ?? this.#defaultRole
  }

  /** Of the host with this one. An address that this host has too, as of a VPN, leads nowhere else. */
  addressesOf(address: string): readonly string[] {
    if (this.#isLocal(address)) return [HERE]
    if (!this.#hosts.has(address)) this.#hosts.set(address, canonical([address]))
    return this.#hosts.get(address) ?? []
  }

  peerOf(service: string): Peer | undefined {
    return this.#peers.get(service)
  }

  /** The table has the newest policy of a service, but may not know the service yet. */
  peerOfTask(task: LocalTask, service: string | undefined): Peer | undefined {
    if (service !== undefined && this.#services.has(service)) return this.peerOf(service)
    const policy: NetworkPolicy | undefined = task.policy
    return policy && { ...policy, role: task.role, team: this.teamOf(task) }
  }

  /** The nearest one at or above its role. A role may become a team while its tasks run. */
  teamOf({ role, team }: Pick<LocalTask, 'role' | 'team'>): string | undefined {
    if (this.teams.has(role) || role === team) return role
    const above = roleOfName(role)
    return above === undefined ? team : this.teamOf({ role: above, team })
  }

  /**
   * COMPAT(0.9.0): its agents describe their containers only as residents.
   * @param listed the services at the addresses of this host's containers
   */
  taskOf(resident: Resident, listed: ReadonlyMap<string, string>): LocalTask {
    const { bootId, address, domain, all_ports } = resident
    const service = all_ports?.service ?? listed.get(address)
    const isAbove = (team: string) => `.${domain}`.endsWith(`.${domainOf(team)}`)
    const teams = [...this.teams.keys()].filter(isAbove).sort()
    const role = service === undefined ? (teams.at(-1) ?? '*') : this.roleOf(service)
    const attachments = [{ addresses: [address], bridge: 'meseta0', gateways: [] }]
    const isKnown = service !== undefined && this.#services.has(service)
    return { bootId, role, attachments, ...(isKnown && { policy: { service } }) }
  }
}

/** The IP addresses among them, in the form in which nft prints them. */
function canonical(addresses: readonly string[]): string[] {
  return addresses
    .filter((address) => isIP(address) !== 0)
    .map((address) =>
      isIPv4(address) ? address : new SocketAddress({ address, family: 'ipv6' }).address,
    )
}

/** A later one replaces an earlier one at the same place. */
class Receivers {
  readonly all = new Map<string, Receiver>()

  /** @param addresses of one host */
  addPorts(
    addresses: readonly string[],
    ports: readonly PolicyPort[],
    service: string | undefined,
    peer: Peer | undefined,
  ): void {
    for (const address of addresses)
      for (const { protocol, host_port: number, published = false } of ports)
        this.#add({ address, port: { protocol, number }, service, peer, isPublished: published })
  }

  addContainer(
    address: string,
    { ports }: Pick<NameEndpoint, 'ports'>,
    service: string | undefined,
    peer: Peer | undefined,
  ): void {
    this.#add({ address, service, peer, isPublished: false })
    for (const { protocol, host_port, container_port = host_port, published } of ports) {
      const port = { protocol, number: container_port }
      if (published) this.#add({ address, port, service, peer, isPublished: true })
    }
  }

  addRelay(protocol: string, from: RelayedPort['from'], to: RelayedPort['to']): void {
    const [address = ''] = canonical([to.address])
    const port = { protocol, number: to.port }
    const receiver = this.all.get(keyOfPlace({ address, port }))
    const place = { address: from.address, port: { protocol, number: from.port } }
    if (receiver !== undefined) this.#add({ ...receiver, ...place })
  }

  #add(receiver: Receiver): void {
    this.all.set(keyOfPlace(receiver), receiver)
  }
}
