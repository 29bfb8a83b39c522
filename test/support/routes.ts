/** Routes, their instances and their clients, for tests of proxies. */
import { createSocket, type Socket as DatagramSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type IncomingHttpHeaders, request } from 'node:http'
import { type RequestOptions, request as secureRequest } from 'node:https'
import type { AddressInfo, Server } from 'node:net'
import type { Route, RouteTarget } from '../../protocol/network/routes.ts'
import type { Authority } from './certificates.ts'

let revision = 0

/** Instances on these ports of this machine, each of another version, with equal shares. */
export function targetsAt(...ports: number[]): RouteTarget[] {
  return ports.map((port, index) => ({
    task_id: `t-${port}`,
    index,
    version: index + 1,
    address: '127.0.0.1',
    port,
    weight: 100 / ports.length,
  }))
}

export function routeTo(service: string, given: Partial<Route>): Route {
  const standard = { hosts: [], path: '/', sticky: false, header: {}, targets: [] }
  return { service, revision: ++revision, kind: 'http', ...standard, ...given }
}

/** The certificate and its key, as in a secret. @param names as in `DNS:shop.example` */
export function bundleFor(authority: Authority, names: string, days?: number): string {
  const { certFile, keyFile } = authority.issue(names, days)
  return readFileSync(certFile, 'utf8') + readFileSync(keyFile, 'utf8')
}

/** Starts a server that does not keep the process alive, and returns its port. */
export async function portOf(server: Server): Promise<number> {
  server.on('connection', (socket) => socket.unref().on('error', () => {}))
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return (server.address() as AddressInfo).port
}

/** The same for UDP. It answers each datagram with its name and the datagram. */
export async function datagramEcho(name: string): Promise<number> {
  const socket = createSocket('udp4').unref()
  socket.on('message', (data, { port, address }) => socket.send(`${name} ${data}`, port, address))
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  return socket.address().port
}

export class DatagramClient {
  readonly #socket: DatagramSocket = createSocket('udp4').unref()
  readonly answers: string[] = []

  constructor() {
    this.#socket.on('message', (data) => this.answers.push(String(data)))
  }

  /** Returns the last answer so far. UDP may lose datagrams, so call it until that is right. */
  send(text: string, port: number, host: string): string | undefined {
    this.#socket.send(text, port, host)
    return this.answers.at(-1)
  }
}

export interface Fetched {
  readonly status: number
  readonly text: string
  readonly headers: IncomingHttpHeaders
}

/** Sends the request for a URL to another address, as `curl --connect-to` does. */
export function fetchAt(
  [host, port]: readonly [string, number],
  url: string,
  options: RequestOptions = {},
): Promise<Fetched> {
  const [, scheme, name = '', path] = /^(\w+):\/\/([^/]*)(.*)/.exec(url) ?? []
  const headers = { host: name, ...options.headers }
  const all = { host, port, path: path || '/', agent: false, ...options, headers }
  return new Promise((resolve, reject) => {
    const outgoing = (scheme === 'https' ? secureRequest : request)(all, (answer) => {
      const { statusCode: status = 0, headers } = answer
      answer.toArray().then((parts) => resolve({ status, headers, text: parts.join('') }), reject)
    })
    outgoing.on('error', reject).end()
  })
}

/** An address on loopback where the ports of other tests, on 127.0.0.1, are not in the way. */
export const ownLoopback = `127.${1 + ((process.pid >> 16) % 200)}.${(process.pid >> 8) % 256}.${process.pid % 256}`
