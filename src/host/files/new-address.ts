/**
 * How a server changes its address. It first uses the new one by itself, because the others may be
 * unable to agree on anything until then. Once a majority is connected, it stores it in the authority.
 */
import { isIP } from 'node:net'
import { CommandError, usage } from '../../base/command-error.ts'
import {
  type Address,
  addressText,
  isLoopback,
  isSamePlace,
  placesOf,
} from '../../security/servers/server.ts'
import { certificateOf, serverListOf } from '../../security/servers/shared-authority.ts'
import { confirmed } from '../../settings/shared-settings.ts'
import type { Host } from './host.ts'
import { listOf } from './requests.ts'

/** The content of `server/addresses.json`. */
interface AddressFile {
  /** The server's address, once the host has had it. Behind NAT, it never does. */
  readonly held?: string
  /** New addresses of other servers, until the authority lists them. */
  readonly peers?: readonly Address[]
}

function readFile(host: Host): AddressFile {
  const path = host.path('server', 'addresses.json')
  return host.ports.files.exists(path) ? JSON.parse(host.ports.files.read(path)) : {}
}

function amendFile(host: Host, changed: AddressFile): void {
  host.ports.files.write(
    host.path('server', 'addresses.json'),
    JSON.stringify({ ...readFile(host), ...changed }),
    0o600,
  )
}

export const peersOf = (host: Host): readonly Address[] => readFile(host).peers ?? []

export function forgetPeers(host: Host): void {
  if (peersOf(host).length > 0) amendFile(host, { peers: [] })
}

/** Whether the authority has the address that this server uses. */
export function isAddressListed(host: Host): boolean {
  const { id, address } = host.requireServer()
  return host.shared.servers.some((each) => each.id === id && each.address === address)
}

/** Whether the host has lost the address of its server. A host behind NAT has never had it. */
export async function hasLostAddress(host: Host): Promise<boolean> {
  const { address } = host.requireServer()
  const isHeld = await host.ports.machine.holds(address)
  const wasHeld = readFile(host).held === address
  try {
    if (isHeld && !wasHeld) amendFile(host, { held: address })
  } catch {
    // The disk may be full. The next call tries again.
  }
  return wasHeld && isHeld === false
}

/** What is wrong with the address of this host's server, and the command that mends it. */
export async function addressProblem(
  host: Host,
): Promise<{ readonly cause: string; readonly next: string } | undefined> {
  const { name, address, port } = host.requireServer()
  const isUsualPort = host.shared.servers.every((each) => each.port === port)
  const asPeer = isUsualPort ? address : addressText({ address, port })
  const init = (given: string) =>
    `meseta init --address ${given}${host.isDefault ? '' : ` --dir ${host.directory}`}`
  const ifAll =
    host.shared.servers.length > 1
      ? ' If most servers have new addresses, add --peers with the addresses of the others.'
      : ''
  if (await hasLostAddress(host))
    return {
      cause: `the host of the server ${name} no longer has its address ${address}`,
      next: `Give it that address again, or run "${init(host.ports.machine.detectAddress() ?? 'NEW')}" on it.${ifAll}`,
    }
  if (isAddressListed(host)) return undefined
  return {
    cause: `the server ${name} has the new address ${address}, but reaches too few servers to store it`,
    next: `On each other server with a new address, run: ${init('ITS-ADDRESS')} --peers ${asPeer}`,
  }
}

export interface AddressChange {
  readonly address: string
  readonly peers: readonly Address[]
  readonly yes: boolean
}

/**
 * Saves the change. The daemon applies it when it next starts or reloads.
 * @throws CommandError USAGE, CONFLICT
 */
export async function changeAddress(host: Host, change: AddressChange): Promise<void> {
  const { shared } = host
  const moved = { ...host.requireServer(), address: change.address }
  if (moved.address !== host.requireServer().address) await checkChange(host, moved, change)
  const peers = placesOf(change.peers).filter((each) => !isSamePlace(each, moved))
  if (peers.length > 0) amendFile(host, { peers })
  // Its agent may reach no other server.
  const servers = shared.servers.map((each) => (each.id === moved.id ? moved : each))
  host.saveList(serverListOf({ ...shared, servers }))
  host.writeConfig(moved)
  // This write comes last, because a repeated command then finds nothing to change.
  host.saveServer(moved)
}

async function checkChange(
  host: Host,
  moved: Address & { readonly id: string },
  change: AddressChange,
): Promise<void> {
  const { address } = moved
  const others = host.shared.servers.filter(({ id }) => id !== moved.id)
  const remote = others.find((each) => !isLoopback(each.address))
  if (isLoopback(address) && remote !== undefined)
    throw usage(`--address: the server at ${remote.address} cannot reach ${address}`)
  // Servers may swap their addresses, so a listed one can be free.
  if (host.ports.machine.hasAddress(address)) return
  const holder = others.find((each) => isSamePlace(each, moved))
  if (holder !== undefined && (await listOf(host, holder, { ca: certificateOf(host.shared) })))
    throw new CommandError('CONFLICT', `--address: the server ${holder.name} has ${address}`)
  const own = host.ports.machine.addresses().join(', ')
  if (isIP(address) !== 0)
    confirmed(
      change,
      `this host has ${own || 'no address'} and not ${address}, which works only behind NAT`,
    )
}

/** The peers at which no server of this cluster answers. */
export async function silentPeers(host: Host, peers: readonly Address[]): Promise<Address[]> {
  const trust = { ca: certificateOf(host.shared) }
  const answers = await Promise.all(
    peers.map((each) => listOf(host, each, trust, { isByName: true })),
  )
  return peers.filter((_, index) => answers[index] === undefined)
}

/** Whether this server has a new address, and reaches too few others to store it. */
export async function lacksServersForAddress(host: Host): Promise<boolean> {
  const { server: own } = host
  if (own === undefined || isAddressListed(host)) return false
  const { shared } = host
  const places = placesOf([...shared.servers.filter(({ id }) => id !== own.id), ...peersOf(host)])
  const trust = { ca: certificateOf(shared) }
  const answers = await Promise.all(
    places
      .filter((each) => !isSamePlace(each, own))
      .map((each) => listOf(host, each, trust, { isByName: true })),
  )
  return 1 + answers.filter(Boolean).length <= shared.servers.length / 2
}
