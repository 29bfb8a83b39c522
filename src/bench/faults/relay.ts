/**
 * Stands between a framework and its broker, and passes on the NATS protocol frame by frame. So
 * it can see, delay and lose the messages of a program in any language.
 */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export interface Frame {
  /** As on the wire. */
  readonly bytes: Buffer
  /** Only of a published message. */
  readonly subject?: string
  readonly payload?: Uint8Array
}

export interface Listener {
  /** The frame reaches the broker only when `pass` is called. */
  sent(frame: Frame, pass: () => void): void
  received(frame: Frame): void
}

export class Relay {
  /** Where it leads. Until this is set, it closes every connection at once. */
  target: number | undefined
  readonly #listener: Listener | undefined
  readonly #sockets = new Set<Socket>()
  readonly #server = createServer({ noDelay: true }, (client) => this.#serve(client))
  #port = 0
  #isFrozen = false

  private constructor(listener: Listener | undefined) {
    this.#listener = listener
  }

  /** Without a listener it passes on plain bytes, such as those of a route between brokers. */
  static async start(listener?: Listener): Promise<Relay> {
    const relay = new Relay(listener)
    await new Promise<void>((resolve) => relay.#server.listen(0, '127.0.0.1', resolve))
    relay.#port = (relay.#server.address() as AddressInfo).port
    return relay
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`
  }

  /** Ends the present connections. Clients may connect again. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  /** The present connections stay open but fall silent, as those to a host without power do. */
  freeze(): void {
    this.#isFrozen = true
    this.target = undefined
  }

  close(): void {
    this.#server.close()
    this.cut()
  }

  #serve(client: Socket): void {
    if (this.target === undefined) {
      client.destroy()
      return
    }
    const broker = connect({ host: '127.0.0.1', port: this.target, noDelay: true })
    this.#track(client, broker)
    this.#track(broker, client)
    const listener = this.#listener
    if (listener === undefined) {
      client.pipe(broker).pipe(client)
      return
    }
    readFrames(client, (frame) => {
      if (!this.#isFrozen) listener.sent(frame, () => broker.write(frame.bytes))
    })
    readFrames(broker, (frame) => {
      if (this.#isFrozen) return
      listener.received(frame)
      client.write(frame.bytes)
    })
  }

  #track(socket: Socket, other: Socket): void {
    this.#sockets.add(socket)
    socket.on('error', () => {})
    socket.on('close', () => {
      this.#sockets.delete(socket)
      if (!this.#isFrozen) other.destroySoon()
    })
  }
}

function readFrames(socket: Socket, hear: (frame: Frame) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk])
    for (let frame = frameIn(rest); frame && !socket.destroyed; frame = frameIn(rest)) {
      rest = rest.subarray(frame.bytes.length)
      hear(frame)
    }
  })
}

/** The first frame, if it is complete. The line of a message ends with its size, after that of its headers. */
export function frameIn(bytes: Buffer): Frame | undefined {
  const start = bytes.indexOf('\n') + 1
  if (start === 0) return undefined
  const [verb = '', subject = '', ...rest] = bytes.toString('utf8', 0, start).trim().split(/\s+/)
  const isMessage = /^H?(?:PUB|MSG)$/i.test(verb) && /^\d+$/.test(rest.at(-1) ?? '')
  if (!isMessage) return { bytes: bytes.subarray(0, start) }
  const end = start + Number(rest.at(-1))
  if (bytes.length < end + 2) return undefined
  const headers = /^H/i.test(verb) ? Number(rest.at(-2)) : 0
  return {
    bytes: bytes.subarray(0, end + 2),
    subject,
    payload: bytes.subarray(start + headers, end),
  }
}
