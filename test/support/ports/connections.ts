/** Connections that a test opens, keeps and resumes itself, and requests on them. */
import { once } from 'node:events'
import { Agent, type IncomingMessage, request } from 'node:http'
import { connect, type Socket } from 'node:net'
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls'
import { until } from '../wait.ts'

const open = new Set<Socket>()
const sessions = new WeakMap<Socket, Buffer>()
let dialled = 0

export function closeConnections(): void {
  for (const socket of open) socket.destroy()
}

function tracked<T extends Socket>(socket: T): T {
  open.add(socket)
  return socket.on('error', () => {}).on('close', () => open.delete(socket))
}

/** Each comes from another address, because gateways slow down an address that guesses. */
export async function dial(host: string, port: number): Promise<Socket> {
  dialled++
  const localAddress = `127.1.${dialled >> 8}.${dialled & 255}`
  const socket = tracked(connect({ host, port, localAddress, noDelay: true }))
  await once(socket, 'connect')
  return socket
}

/** Rejects if a given session is not resumed, because the case would then test nothing. */
export async function secure(socket: Socket, options: ConnectionOptions): Promise<TLSSocket> {
  const secured = tracked(connectTls({ socket, checkServerIdentity: () => undefined, ...options }))
  secured.on('session', (session) => sessions.set(secured, session))
  await once(secured, 'secureConnect')
  if (options.session && !secured.isSessionReused()) throw new Error('the session was not resumed')
  return secured
}

/** With TLS 1.3, it arrives after the handshake. */
export function sessionOf(socket: Socket): Promise<Buffer> {
  return until(() => sessions.get(socket), { what: 'a session ticket' })
}

export interface Sent {
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

const agents = new WeakMap<Socket, Agent>()

/** Begins a request, as `GET /state`, on exactly this connection, and leaves that open. */
export function begin(socket: Socket, line: string, headers: Sent['headers'] = {}) {
  if (socket.destroyed) throw new Error('the connection is closed')
  const agent = agents.get(socket) ?? new Agent({ keepAlive: true, maxSockets: 1 })
  agents.set(socket, Object.assign(agent, { createConnection: () => socket }))
  const [method, path] = line.split(' ')
  const port = socket.remotePort
  return request({ agent, host: '127.0.0.1', port, method, path, headers }).on('error', () => {})
}

/** Resolves when the answer begins. */
export async function send(
  socket: Socket,
  line: string,
  { headers, body = '' }: Sent = {},
): Promise<IncomingMessage> {
  const length = { 'content-length': String(Buffer.byteLength(body)) }
  const [answer] = await once(begin(socket, line, { ...length, ...headers }).end(body), 'response')
  return answer.on('error', () => {})
}

/** What arrives until it matches, or until the connection ends. */
export function readUntil(socket: Socket, pattern: RegExp): Promise<string> {
  return new Promise((resolve) => {
    let text = ''
    const end = () => {
      socket.off('data', take).off('close', end)
      resolve(text)
    }
    const take = (data: Buffer) => {
      text += data
      if (pattern.test(text)) end()
    }
    if (socket.destroyed) end()
    else socket.on('data', take).on('close', end)
  })
}
