/** A proxy whose clients and instances a test plays byte by byte. Texts have one character for each byte. */
import { once } from 'node:events'
import type { Server, Socket } from 'node:net'
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net'
import type { Route } from '../../protocol/network/routes.ts'
import { systemClock } from '../../src/adapters/index.ts'
import { ProxyServer } from '../../src/proxy/server.ts'
import type { Suite } from './suite.ts'
import { until } from './wait.ts'

export const answerMs = 20_000
/** How long the connection of a POST stays idle. Only a test ends this time. */
export const shortIdleMs = 500
const sockets = new Set<Socket>()
const servers: Server[] = []
export let port = 0
let revision = 0
let trusted = ''

/** The proxy's timers by their length. Tests run them instead of waiting. */
const timers = new Map<unknown, { ms: number; run: () => void }>()
const clock: typeof systemClock = {
  ...systemClock,
  setTimeout(run, ms) {
    const due = () => ms !== shortIdleMs && timers.delete(timer) && run()
    const timer = systemClock.setTimeout(due, ms)
    timers.set(timer, { ms, run })
    return timer
  },
  clearTimeout(timer) {
    timers.delete(timer)
    systemClock.clearTimeout(timer)
  },
}
export const timerOf = (ms: number) => [...timers].find(([, each]) => each.ms === ms)
export async function expire(ms: number): Promise<void> {
  const [timer, { run }] = await until(() => timerOf(ms), { what: `a timer of ${ms} ms` })
  clock.clearTimeout(timer as never)
  run()
}

export const proxy = new ProxyServer({
  clock,
  host: '127.0.0.1',
  port: 0,
  connectionsMax: 100,
  answerMs,
  log: () => {},
  isTrusted: (address) => address === trusted,
})

/** Runs the proxy for the time of a suite. */
export function withProxy(test: Suite): Suite {
  test.before(async () => {
    port = await proxy.start()
  })
  test.after(async () => {
    await proxy.stop(0)
    for (const socket of sockets) socket.destroy()
    for (const server of servers) server.close()
  })
  return test
}

/** The proxy believes the forwarding headers of this address. */
export function trust(address: string): void {
  trusted = address
}

export function kept(socket: Socket): Socket {
  sockets.add(socket)
  return socket.on('error', () => {})
}

export async function listening(server: Server): Promise<number> {
  servers.push(server.on('connection', kept))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

export function lead(ports: readonly number[], given: Partial<Route> = {}): void {
  const targets = ports.map((each, index) => ({
    task_id: `t-${each}`,
    index,
    version: 1,
    address: '127.0.0.1',
    port: each,
    weight: 100 / ports.length,
  }))
  const standard = { kind: 'http', hosts: ['web'], path: '/', sticky: false, header: {} } as const
  proxy.table.put({ service: 'web', revision: ++revision, ...standard, targets, ...given })
  proxy.update()
}

/** One end of a connection, with all that it has received. */
export class Peer {
  received = ''
  hasEnded = false
  readonly socket: Socket

  constructor(to: number | Socket) {
    const address = { port: to as number, host: '127.0.0.1', allowHalfOpen: true }
    this.socket = kept(typeof to === 'number' ? connect(address) : to)
    this.socket.on('data', (data: Buffer) => {
      this.received += data.toString('latin1')
    })
    for (const event of ['end', 'close'])
      this.socket.on(event, () => {
        this.hasEnded = true
      })
  }

  send(text: string): this {
    this.socket.write(text, 'latin1')
    return this
  }

  end(text = ''): this {
    this.socket.end(text, 'latin1')
    return this
  }

  async gets(pattern: RegExp): Promise<string> {
    await until(() => pattern.test(this.received), { what: `${pattern} in ${this.received}` })
    return this.received
  }

  async all(): Promise<string> {
    await until(() => this.hasEnded, { what: 'the end of a connection' })
    return this.received
  }
}

/** An instance whose side of each connection the test plays itself. */
export async function instance(given: Partial<Route> = {}) {
  const peers: Peer[] = []
  const own = await listening(
    createTcpServer({ allowHalfOpen: true }, (socket) => peers.push(new Peer(socket))),
  )
  lead([own], given)
  const next = async (pattern = /\r\n\r\n/) => {
    const peer = await until(() => peers.shift(), { what: 'a connection' })
    await peer.gets(pattern)
    return peer
  }
  return { own, next }
}

export const head = (line: string, ...headers: string[]) =>
  `${[line, ...headers].join('\r\n')}\r\n\r\n`
export const ask = (line: string, ...headers: string[]) =>
  head(`${line} HTTP/1.1`, 'Host: web', ...headers)
export const ok = (...headers: string[]) => head('HTTP/1.1 200 OK', ...headers)
export const utf8 = (text: string) => Buffer.from(text).toString('latin1')

export const chunked = 'Transfer-Encoding: chunked'
export const fileName = `Content-Disposition: attachment; filename=${utf8('отчёт')}\xff.pdf`
export const manyHeaders = Array.from({ length: 2500 }, (_, index) => `X-${index}: 12345`)

/** Odd answers that must pass unchanged. */
export const answers: Record<string, string> = {
  'a file name after the length': `${ok('Content-Length: 2', fileName)}ok`,
  'an unusual status': head(`HTTP/1.1 799 ${utf8('größer')}`, 'Content-Length: 0'),
  'several cookies': ok('Set-Cookie: a=1', 'set-cookie: b=2', 'Content-Length: 0'),
  'thousands of headers': ok(...manyHeaders, 'Content-Length: 0'),
  trailers: `${ok('Trailer: Sum', chunked)}2\r\nok\r\n0\r\nSum: \xff\r\n\r\n`,
  'announced trailers without chunks': `${ok('Trailer: Sum', 'Content-Length: 2')}ok`,
  'announced trailers without a body': head('HTTP/1.1 304 Not Modified', 'Trailer: Sum', chunked),
  'a body that ends with its connection': `${head('HTTP/1.0 200 OK')}ok`,
}
