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

export interface Relay {
  readonly url: string
  /** Ends the present connections. Clients may connect again. */
  cut(): void
  close(): void
}

export async function startRelay(brokerPort: number, listener: Listener): Promise<Relay> {
  const sockets = new Set<Socket>()
  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ host: '127.0.0.1', port: brokerPort, noDelay: true })
    for (const [socket, other] of [
      [client, broker],
      [broker, client],
    ] as const) {
      sockets.add(socket)
      socket.on('error', () => {})
      socket.on('close', () => {
        sockets.delete(socket)
        other.destroySoon()
      })
    }
    readFrames(client, (frame) => listener.sent(frame, () => broker.write(frame.bytes)))
    readFrames(broker, (frame) => {
      listener.received(frame)
      client.write(frame.bytes)
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const cut = () => {
    for (const socket of sockets) socket.destroy()
  }
  return {
    url: `nats://127.0.0.1:${(server.address() as AddressInfo).port}`,
    cut,
    close() {
      server.close()
      cut()
    },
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
