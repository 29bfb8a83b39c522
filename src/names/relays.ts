/**
 * Carries connections between IPv4 and IPv6, which the kernel cannot translate. The addresses of
 * services and of tasks behind a bridge are IPv4, and an agent's address may be IPv6.
 */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, isIPv4, isIPv6 } from 'node:net'
import type { NameEntry } from '../../protocol/network/names.ts'
import { reset } from '../base/reset.ts'
import type { Translation, Translations } from './rules.ts'

/** As long as the kernel remembers a flow. */
const UDP_IDLE_MS = 180_000
/** For each relay. Each takes a file descriptor. */
const UDP_CLIENTS_MAX = 1000

interface Place {
  readonly address: string
  readonly port: number
}

export interface Path {
  readonly protocol: Translation['protocol']
  /** Port 0 is any free one. */
  readonly from: Place
  readonly to: Place
  /** The address to connect from. */
  readonly source?: string | undefined
}

interface Relay {
  readonly path: Path
  readonly port: number
  /** TCP connections that are open go on. */
  close(): void
}

/** The paths to the IPv6 destinations, which begin at any port of `address`. */
export function outwardPaths(all: Translations, address: string, source?: string): Path[] {
  return [...all.values()].flatMap(({ protocol, destinations }) =>
    destinations
      .filter((each) => !isIPv4(each.address))
      .map((to) => ({ protocol, from: { address, port: 0 }, to, source })),
  )
}

/** The paths from the IPv6 ports of this host to the instances behind its bridges. */
export function inwardPaths(
  entries: readonly NameEntry[],
  isLocal: (address: string) => boolean,
): Path[] {
  return entries
    .flatMap(({ targets = [] }) => targets)
    .flatMap(({ protocol, address, port, inner }) =>
      inner !== undefined && isLocal(address) && isIPv6(address) && isIPv4(inner.address)
        ? { protocol, from: { address, port }, to: inner }
        : [],
    )
}

export class Relays {
  readonly #log: (line: string) => void
  /** Undefined: it could not be opened. */
  readonly #all = new Map<string, Relay | undefined>()

  constructor(log: (line: string) => void) {
    this.#log = log
  }

  /** The open paths to other hosts, each with the port at which it begins. */
  get outward(): Path[] {
    return [...this.#all.values()].flatMap((relay) =>
      relay?.path.from.port === 0
        ? { ...relay.path, from: { ...relay.path.from, port: relay.port } }
        : [],
    )
  }

  /** Keeps a relay for each of these paths, and no other. */
  async update(paths: readonly Path[]): Promise<void> {
    const wanted = new Map(paths.map((path) => [keyOf(path.protocol, path.to), path]))
    // First, because a new instance may have the port of one that has ended.
    for (const [key, relay] of this.#all) {
      const port = wanted.get(key)?.from.port
      if (port !== undefined && (port === 0 || relay === undefined || port === relay.port)) continue
      relay?.close()
      this.#all.delete(key)
    }
    for (const [key, path] of wanted) {
      if (this.#all.get(key) !== undefined) continue
      const relay = await openRelay(path).catch((error: Error) => {
        if (!this.#all.has(key)) this.#log(`cannot relay to ${key}: ${error.message}`)
        return undefined
      })
      this.#all.set(key, relay)
    }
  }

  /** Replaces each IPv6 destination with its relay, which listens at `address`. */
  applyTo(all: Translations, address: string): Translations {
    if (this.#all.size === 0) return all
    const relayed = [...all].map(([key, translation]) => {
      const destinations = translation.destinations.flatMap((to) => {
        if (isIPv4(to.address)) return to
        const relay = this.#all.get(keyOf(translation.protocol, to))
        return relay === undefined ? [] : { ...to, address, port: relay.port }
      })
      return [key, { ...translation, destinations }] as const
    })
    return new Map(relayed.filter(([, { destinations }]) => destinations.length > 0))
  }
}

function keyOf(protocol: string, { address, port }: Place): string {
  return `${address} port ${port}/${protocol}`
}

function openRelay(path: Path): Promise<Relay> {
  return path.protocol === 'tcp' ? relayTcp(path) : relayUdp(path)
}

async function relayTcp(path: Path): Promise<Relay> {
  const { from, to, source } = path
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true }
  const server = createServer(options, (client) => {
    const place = { host: to.address, port: to.port, ...(source && { localAddress: source }) }
    const instance = connect({ ...options, ...place })
    client.on('error', () => reset(instance))
    instance.on('error', () => reset(client))
    client.pipe(instance).pipe(client)
  })
  await once(server.listen(from.port, from.address), 'listening')
  // Such as a lack of file descriptors, which passes.
  server.on('error', () => {})
  return { path, port: (server.address() as AddressInfo).port, close: () => void server.close() }
}

async function relayUdp(path: Path): Promise<Relay> {
  const { from, to, source } = path
  const socketFor = ({ address }: Place) => createSocket(isIPv6(address) ? 'udp6' : 'udp4')
  const flows = new Map<string, { readonly socket: UdpSocket; readonly idle: NodeJS.Timeout }>()
  const end = (key: string) => {
    clearTimeout(flows.get(key)?.idle)
    flows.get(key)?.socket.close()
    flows.delete(key)
  }
  const begin = (key: string, client: Place) => {
    if (flows.size >= UDP_CLIENTS_MAX) end(flows.keys().next().value as string)
    const socket = socketFor(to).on('error', () => end(key))
    const idle = setTimeout(() => end(key), UDP_IDLE_MS).unref()
    socket.bind(0, source).on('message', (data, { port }) => {
      if (port !== to.port) return
      idle.refresh()
      front.send(data, client.port, client.address, () => {})
    })
    flows.set(key, { socket, idle })
    return { socket, idle }
  }
  const front: UdpSocket = socketFor(from).on('message', (data, client) => {
    if (client.port === 0) return
    const key = `${client.address} ${client.port}`
    const { socket, idle } = flows.get(key) ?? begin(key, client)
    idle.refresh()
    socket.send(data, to.port, to.address, () => {})
  })
  await once(front.bind(from.port, from.address), 'listening').catch((error) => {
    front.close()
    throw error
  })
  front.on('error', () => {})
  const close = () => {
    for (const key of [...flows.keys()]) end(key)
    front.close()
  }
  return { path, port: front.address().port, close }
}
