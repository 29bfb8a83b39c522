/** A DNS server on UDP and TCP. It answers what it knows, and forwards the rest unchanged. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, isIPv6, type Socket } from 'node:net'
import packets, { type Packet } from 'dns-packet'
import { response, responseCodes } from './zone.ts'

/** After this time without an answer, the next server is asked too. The C library waits 5 s. */
const NEXT_MS = 1500
/** The C library tries twice, and takes a late answer to its first query. */
const UPSTREAM_MS = 10_000
/** Then the first server gets its turn again: it may know names that the others do not. */
const PREFERRED_MS = 10_000
const IDLE_MS = 30_000
/** Each takes a file descriptor. */
const FORWARDS_MAX = 500
const CONNECTIONS_MAX = 250
/** Containers may have their own lists of servers. */
const LISTS_MAX = 1000

export interface Upstream {
  readonly host: string
  readonly port: number
}

export interface DnsOptions {
  readonly address: string
  /** Undefined: forward it. `client` is the address that it came from. */
  answer(query: Packet, client: string): Buffer | undefined
  /** In the order in which to try them. */
  upstreams(client: string): readonly Upstream[]
  /** How long to wait before asking the next one too. */
  readonly nextMs?: number
  /** How long to wait after asking the last one. */
  readonly upstreamMs?: number
  /** Monotonic, ms. */
  readonly now?: () => number
}

export interface DnsServer {
  readonly ports: { readonly udp: number; readonly tcp: number }
  close(): void
}

/** Sends a query, calls `then` with its answer or failure, and returns how to cancel it. */
type Exchange = (query: Buffer, to: Upstream, then: (answer?: Buffer) => void) => () => void

/** Listens on free ports. */
export async function serveDns(options: DnsOptions): Promise<DnsServer> {
  let forwards = 0
  /** For each list of servers, the last that answered, so that a dead one delays only a few queries. */
  const preferred = new Map<string, Upstream & { readonly untilMs: number }>()
  const { now = () => performance.now() } = options

  async function forward(data: Buffer, client: string, exchange: Exchange) {
    const listed = options.upstreams(client)
    const key = JSON.stringify(listed)
    const last = preferred.get(key)
    const askedMs = now()
    const isPreferred = ({ host, port }: Upstream) =>
      Number(host === last?.host && port === last.port && askedMs < last.untilMs)
    const upstreams = listed.toSorted((a, b) => isPreferred(b) - isPreferred(a))
    const { answer, from } = await firstAnswer(data, upstreams, exchange, options)
    if (preferred.size >= LISTS_MAX) preferred.clear()
    if (from !== undefined && !isPreferred(from))
      preferred.set(key, { ...from, untilMs: now() + PREFERRED_MS })
    return answer
  }

  /** Undefined for anything that is not a query. */
  async function resolve(data: Buffer, client: string, exchange: Exchange) {
    try {
      const query = packets.decode(data)
      if (query.type !== 'query') return undefined
      let answer = options.answer(query, client)
      if (answer === undefined && forwards < FORWARDS_MAX) {
        forwards++
        answer = await forward(data, client, exchange).finally(() => forwards--)
      }
      return answer ?? response(query, responseCodes.serverFailure)
    } catch {
      return undefined
    }
  }

  const udp: UdpSocket = createSocket('udp4', async (data, { port, address }) => {
    const answer = await resolve(data, address, overUdp)
    if (answer !== undefined && isOpen && port > 0) udp.send(answer, port, address, () => {})
  })
  const clients = new Set<Socket>()
  const tcp = createServer({ allowHalfOpen: true }, (client) => {
    clients.add(client)
    client.on('error', () => {}).on('close', () => clients.delete(client))
    client.setTimeout(IDLE_MS, () => client.destroy())
    let answered: Promise<unknown> = Promise.resolve()
    onMessages(client, (data) => {
      const written = resolve(data, client.remoteAddress ?? '', overTcp).then((answer) => {
        // A client that does not read its answers must not fill the memory.
        if (answer === undefined || client.writableLength > 2 ** 20) client.destroy()
        else client.write(framed(answer))
      })
      answered = answered.then(() => written)
    })
    client.on('end', () => answered.then(() => client.end()))
  })
  tcp.maxConnections = CONNECTIONS_MAX
  let isOpen = true
  const close = () => {
    isOpen = false
    udp.close()
    tcp.close()
    for (const client of clients) client.destroy()
  }
  try {
    udp.bind(0, options.address)
    tcp.listen(0, options.address)
    await Promise.all([once(udp, 'listening'), once(tcp, 'listening')])
  } catch (error) {
    close()
    throw error
  }
  return { ports: { udp: udp.address().port, tcp: (tcp.address() as AddressInfo).port }, close }
}

/**
 * A slow server keeps its chance while the next ones are asked. Resolves with the first real answer,
 * else with the last refusal, if any.
 */
function firstAnswer(
  query: Buffer,
  upstreams: readonly Upstream[],
  exchange: Exchange,
  { nextMs = NEXT_MS, upstreamMs = UPSTREAM_MS }: DnsOptions,
): Promise<{ readonly answer: Buffer | undefined; readonly from?: Upstream | undefined }> {
  return new Promise((resolve) => {
    const unasked = [...upstreams]
    const waiting = new Map<Upstream, () => void>()
    let refusal: Buffer | undefined
    let timer: NodeJS.Timeout | undefined
    const end = (answer: Buffer | undefined, from?: Upstream) => {
      clearTimeout(timer)
      for (const cancel of waiting.values()) cancel()
      waiting.clear()
      resolve({ answer, from })
    }
    const hear = (from: Upstream, answer?: Buffer) => {
      const isForeign = answer && (answer.length < 12 || answer.compare(query, 0, 2, 0, 2) !== 0)
      if (isForeign || !waiting.has(from)) return
      const code = answer && answer.readUInt8(3) & 15
      if (code === responseCodes.ok || code === responseCodes.noSuchName) return end(answer, from)
      refusal = answer ?? refusal
      waiting.get(from)?.()
      waiting.delete(from)
      askNext()
    }
    const askNext = () => {
      const next = unasked.shift()
      if (next === undefined) return waiting.size === 0 ? end(refusal) : undefined
      clearTimeout(timer)
      timer =
        unasked.length > 0 ? setTimeout(askNext, nextMs) : setTimeout(end, upstreamMs, refusal)
      waiting.set(
        next,
        exchange(query, next, (answer) => hear(next, answer)),
      )
    }
    askNext()
  })
}

/** Each query gets its own socket, whose random port makes forged answers unlikely. */
const overUdp: Exchange = (query, { host, port }, then) => {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
  socket.on('message', (answer) => then(answer)).on('error', () => then())
  socket.on('connect', () => socket.send(query, (error) => error && then())).connect(port, host)
  return () => socket.close()
}

const overTcp: Exchange = (query, upstream, then) => {
  const socket = connect(upstream)
  socket.on('error', () => {}).on('close', () => then())
  socket.write(framed(query))
  onMessages(socket, then)
  return () => socket.destroy()
}

/** On TCP, each message follows its length in two bytes (RFC 1035, 4.2.2). */
function framed(message: Buffer): Buffer {
  return Buffer.concat([Buffer.of(message.length >> 8, message.length & 255), message])
}

function onMessages(socket: Socket, handle: (message: Buffer) => void): void {
  let unread = Buffer.alloc(0)
  socket.on('data', (data: Buffer) => {
    unread = Buffer.concat([unread, data])
    while (unread.length >= 2 && unread.length >= 2 + unread.readUInt16BE()) {
      const end = 2 + unread.readUInt16BE()
      handle(unread.subarray(2, end))
      unread = unread.subarray(end)
    }
  })
}
