/** Brokers that a scenario sets up for both languages, and that end with it. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import { type NatsTransportOptions, natsTransport } from '../../src/adapters/nats/nats.ts'
import {
  type NatsServer,
  type NatsServerOptions,
  startNatsServer,
} from '../../src/adapters/nats/nats-server.ts'
import type { Connection } from '../../src/runtime/ports.ts'
import * as assert from '../support/assert.ts'
import { certificateAuthority } from '../support/certificates.ts'
import { temporaryDirectory } from '../support/temp.ts'
import type { Program, Start } from './program.ts'
import { plainCluster, type Sdk, shared } from './scenario.ts'

export const certificates = shared(
  async () => {
    const authority = certificateAuthority(temporaryDirectory('authority'))
    const [forAddress, forName] = ['IP:127.0.0.1', 'DNS:localhost'].map((it) => authority.issue(it))
    return { ca: authority.caFile, forAddress: forAddress!, forName: forName! }
  },
  () => {},
)

export type Certificate = { readonly certFile: string; readonly keyFile: string }

/** A line for a broker's configuration. */
export function tlsConfig({ certFile, keyFile }: Certificate, more = ''): string {
  return `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 20 ${more} }`
}

export function broker(sdk: Sdk, options: NatsServerOptions = {}): Promise<NatsServer> {
  return sdk.together(async () => {
    const server = await startNatsServer(options)
    sdk.afterwards(server.kill)
    return server
  })
}

/** A broker with a route to another. */
export function joining({ routePort }: NatsServer, options: NatsServerOptions = {}) {
  return { ...options, routes: { to: [`nats-route://127.0.0.1:${routePort}`] } }
}

/**
 * Makes the shared master answer at a broker, by passing the messages on. A master of its own would
 * cost each scenario a second. Resolves with the function that ends this.
 */
export function masterAt(
  sdk: Sdk,
  { url }: NatsServer,
  login: Partial<NatsTransportOptions> = {},
): Promise<() => Promise<unknown>> {
  return sdk.together(async () => {
    const name = 'stand-in for the master'
    const { servers } = await plainCluster()
    const far = await natsTransport({ servers }).connect({ name })
    const own = { servers: [url], ignoreClusterUpdates: true, ...login }
    const near = await natsTransport(own).connect({ name })
    const pass = (from: Connection, pattern: string, to: Connection) =>
      from.subscribe(pattern, ({ subject, data, reply }) => {
        if (to.connected) to.publish(subject, data, reply)
      })
    pass(near, 'meseta.framework.*.call', far)
    for (const pattern of ['meseta.framework.*.event', '_INBOX.>']) pass(far, pattern, near)
    await Promise.all([near.flush(), far.flush()])
    const end = () => Promise.all([near.close(), far.close()])
    sdk.afterwards(end)
    return end
  })
}

export interface Listener {
  readonly port: number
  /** Ends its connections, and goes on listening. */
  hangUp(): void
}

/** With a certificate, it expects the TLS handshake first. */
export function listener(
  sdk: Sdk,
  serve: (socket: Socket) => void,
  { host = '127.0.0.1', certificate }: { host?: string; certificate?: Certificate } = {},
): Promise<Listener> {
  return sdk.together(async () => {
    const sockets = new Set<Socket>()
    const server: Server = certificate
      ? createTlsServer(pemOf(certificate), serve)
      : createServer(serve)
    server.on('connection', (socket) => sockets.add(socket.on('error', () => {})))
    await once(server.listen(0, host), 'listening')
    const hangUp = () => {
      for (const socket of sockets) socket.destroy()
    }
    sdk.afterwards(() => server.close())
    sdk.afterwards(hangUp)
    return { port: (server.address() as AddressInfo).port, hangUp }
  })
}

export function pemOf({ certFile, keyFile }: Certificate): { cert: Buffer; key: Buffer } {
  return { cert: readFileSync(certFile), key: readFileSync(keyFile) }
}

/** Makes a listener a proxy for the broker at this address. */
export function forwardingTo(url: string): (socket: Socket) => void {
  return (socket) => {
    const other = connect(Number(new URL(url).port), '127.0.0.1')
    for (const [from, to] of [[socket, other] as const, [other, socket] as const])
      from
        .on('error', () => {})
        .on('close', () => to.end())
        .pipe(to)
  }
}

/** The address of a broker that has ended. */
export async function deadAddress(sdk: Sdk): Promise<string> {
  const dead = await broker(sdk)
  await dead.kill()
  return `127.0.0.1:${dead.port}`
}

/** Ends the scenario's last framework, and starts another in the same process. */
async function restart(sdk: Sdk, options: Start): Promise<Program> {
  await sdk.programs.at(-1)?.reset()
  const program = sdk.programs.find(({ isAlive }) => isAlive) ?? sdk.program()
  await program.start(options)
  return program
}

export async function subscribes(sdk: Sdk, options: Start): Promise<Program> {
  const program = await restart(sdk, options)
  await program.next('subscribed')
  return program
}

/** Resolves with the message of the error. */
export async function fails(
  sdk: Sdk,
  options: Start,
  pattern: RegExp,
  code = 'CONNECT_FAILED',
): Promise<string> {
  const ended = await (await restart(sdk, options)).next('ended')
  assert.match(ended.message, pattern, `${ended.message} does not match ${pattern}`)
  assert.is(ended.code, code)
  return ended.message
}
