/**
 * The proxy of services. It listens on the shared port and on the ports of single services, and
 * forwards connections to instances according to the table of routes.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTcpServer, type Socket, type Server as TcpServer } from 'node:net'
import type { Route } from '../../protocol/routes.ts'
import type { Clock } from '../runtime/ports.ts'
import {
  CLIENT_MS,
  HEADER_BYTES_MAX,
  type ParseError,
  refuse,
  refuseConnection,
  type Upgrade,
} from './attempt.ts'
import { hasBody, type Resource, requestHeaders, resourceOf } from './headers.ts'
import { forward } from './http.ts'
import type { ServiceMetrics } from './metrics.ts'
import { RawTargets } from './repairs.ts'
import { ProxiedService } from './service.ts'
import { forwardConnection } from './streams.ts'
import { RouteTable } from './table.ts'
import type { IsTrusted } from './trusted.ts'
import { declineUpgrade, forwardsUpgrade, forwardUpgrade } from './upgrades.ts'

export interface ProxyServerOptions {
  readonly clock: Clock
  /** Address to listen on. */
  readonly host: string
  /** The shared port; 0: any free one. */
  readonly port: number
  readonly connectionsMax: number
  readonly answerMs: number
  /** Whether the forwarding headers of a client are believed. Default: those of none. */
  readonly isTrusted?: IsTrusted
  readonly log: (level: 'info' | 'warn', message: string) => void
}

/** Longer than most load balancers in front, so that those close idle connections first. */
const KEEP_ALIVE_MS = 75_000
/** How often to retry a port that is in use. */
const LISTEN_AGAIN_MS = 5000
const STOP_POLL_MS = 20
/** Minimum time between two warnings about the answers of one service. */
const WARN_AGAIN_MS = 10_000

/** For errors of sockets, after which `close` follows. */
const ignore = () => {}

type Listener = Server | TcpServer

export class ProxyServer {
  readonly table = new RouteTable()
  readonly #options: ProxyServerOptions
  readonly #services = new Map<string, ProxiedService>()
  /** By `kind:port`. */
  readonly #own = new Map<string, Listener>()
  #shared: Server | undefined
  #isStopped = false
  readonly #clients = new Set<Socket>()
  readonly #warnedMs = new WeakMap<ProxiedService, number>()
  /** Connections of clients beyond the limit. */
  refused = 0

  constructor(options: ProxyServerOptions) {
    this.#options = options
  }

  /** Open connections of clients. */
  get clients(): number {
    return this.#clients.size
  }

  /** Resolves with the shared port. Rejects with the error of the system. */
  async start(): Promise<number> {
    const { host, port } = this.#options
    const server = this.#http((resource) => this.#sharedService(resource))
    this.#limit(server)
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(port, host, () => resolve())
    })
    server.on('error', () => {})
    this.#shared = server
    return (server.address() as { readonly port: number }).port
  }

  /** Call this after each change of the table. */
  update(): void {
    const wanted = new Set<string>()
    for (const route of this.table.all) {
      const service = this.#services.get(route.service)
      if (service === undefined)
        this.#services.set(route.service, new ProxiedService(route, this.#options.clock))
      else service.route = route
      if (route.listen === undefined) continue
      const key = `${route.kind}:${route.listen}`
      wanted.add(key)
      if (!this.#own.has(key)) this.#listen(key, route)
    }
    for (const [name, service] of this.#services) {
      if (this.table.get(name) !== undefined) continue
      this.#services.delete(name)
      service.close()
    }
    for (const [key, server] of this.#own) {
      if (wanted.has(key)) continue
      this.#own.delete(key)
      server.close()
    }
  }

  /**
   * Accepts no further connections, and resolves when all have ended. Busy ones are cut after
   * `graceMs`.
   */
  async stop(graceMs: number): Promise<void> {
    this.#isStopped = true
    const servers = [...(this.#shared ? [this.#shared] : []), ...this.#own.values()]
    const untilMs = this.#options.clock.monotonic() + graceMs
    const closed = servers.map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    )
    const look = () => {
      const isLate = this.#options.clock.monotonic() > untilMs
      for (const server of servers)
        if ('closeIdleConnections' in server) server.closeIdleConnections()
      if (isLate) for (const client of this.#clients) client.destroy()
      timer = this.#options.clock.setTimeout(look, STOP_POLL_MS)
    }
    let timer = this.#options.clock.setTimeout(look, 0)
    await Promise.all(closed)
    this.#options.clock.clearTimeout(timer)
    for (const service of this.#services.values()) service.close()
  }

  /** The counts of each service. */
  *tallies(): Iterable<readonly [service: string, ServiceMetrics]> {
    for (const [name, { metrics }] of this.#services) yield [name, metrics]
  }

  #sharedService({ host, path }: Resource): ProxiedService | undefined {
    const route = this.table.find(host, path)
    return route && this.#services.get(route.service)
  }

  #listen(key: string, { service: name, kind, listen }: Route): void {
    // Another service may have taken over the port by then.
    const own = () =>
      [...this.#services.values()].find(
        ({ route }) => route.listen === listen && route.kind === kind,
      )
    const server =
      kind === 'http'
        ? this.#http(own)
        : createTcpServer({ allowHalfOpen: true, noDelay: true }, (client) => {
            const service = own()
            if (service === undefined) client.destroy()
            else forwardConnection(service, client)
          })
    this.#limit(server)
    this.#own.set(key, server)
    const { host, clock, log } = this.#options
    let isTold = false
    server.on('error', ({ message }) => {
      if (!isTold) log('warn', `${name} is not served on port ${listen}: ${message}`)
      isTold = true
      clock.setTimeout(() => {
        // A listening server reports failures to accept a connection in the same way.
        if (this.#own.get(key) === server && !this.#isStopped && !server.listening)
          server.listen(listen, host)
      }, LISTEN_AGAIN_MS)
    })
    server.on('listening', () => log('info', `serving ${name} on port ${listen}`))
    server.listen(listen, host)
  }

  #http(find: (resource: Resource) => ProxiedService | undefined): Server {
    const { answerMs, clock, isTrusted = () => false } = this.#options
    const options = {
      keepAliveTimeout: KEEP_ALIVE_MS,
      // An upload may take any time, but headers may not.
      requestTimeout: 0,
      headersTimeout: CLIENT_MS,
      maxHeaderSize: HEADER_BYTES_MAX,
      // Node's refusal has no body.
      requireHostHeader: false,
      // Node 26 parses the body of an offer, which then cannot be read again. Node 20 lacks the option.
      shouldUpgradeCallback: (request: IncomingMessage) =>
        !hasBody(request) || forwardsUpgrade(request),
    }
    const answer = (request: IncomingMessage, response: ServerResponse, upgrade?: Upgrade) => {
      const resource = resourceOf(request)
      const service = resource && find(resource)
      if (this.#isStopped) response.shouldKeepAlive = false
      if (resource === undefined) refuse(response, 400, 'Send exactly one Host header.', clock)
      else if (service === undefined)
        refuse(response, 404, `There is no service for ${resource.host}.`, clock)
      else {
        const headers = requestHeaders(request, resource, isTrusted, upgrade !== undefined)
        const warn = (message: string) => this.#warn(service, message)
        forward({ service, request, response, resource, headers, answerMs, upgrade, warn })
      }
    }
    /** The latest response of each connection. Pipelined requests wait for it to keep their order. */
    const latest = new WeakMap<Socket, ServerResponse>()
    const inTurn = ({ socket }: IncomingMessage, begin: () => void) => {
      const before = latest.get(socket)
      const next = () => socket.writable && begin()
      if (before === undefined || before.closed) next()
      else before.once('close', next)
    }
    const targets = new WeakMap<Socket, RawTargets>()
    const take = (request: IncomingMessage, response: ServerResponse) => {
      targets.get(request.socket)?.restore(request)
      inTurn(request, () => answer(request, response))
      latest.set(request.socket, response)
    }
    const server = createServer(options, take)
    server.maxHeadersCount = 0
    // Without this, Node drops the request of a client that closes its side. It has no option for it.
    Object.assign(server, { httpAllowHalfOpen: true })
    server.on('connection', (client: Socket) => targets.set(client, new RawTargets(client)))
    server.on('checkExpectation', take)
    server.on('clientError', (error: ParseError, client: Socket) => {
      const before = latest.get(client)
      // Never in the middle of another response.
      if (before === undefined || before.closed || (before.socket && !before.headersSent))
        refuseConnection(client, ...refusalOf(error))
      else client.destroy()
    })
    server.on('connect', (request: IncomingMessage, client: Socket) => {
      client.on('error', ignore)
      inTurn(request, () => refuseConnection(client, 501, 'CONNECT is not supported.'))
    })
    server.on('upgrade', (request: IncomingMessage, client: Socket, rest: Buffer) => {
      client.off('error', ignore).on('error', ignore)
      targets.get(client)?.restore(request)
      targets.get(client)?.stop()
      if (rest.length > 0) client.unshift(rest)
      const begin = () => {
        if (!forwardsUpgrade(request)) declineUpgrade(server, request, client)
        else forwardUpgrade(server, request, client, clock, (...way) => answer(request, ...way))
      }
      // Node is still busy with the parser of this connection.
      process.nextTick(inTurn, request, begin)
    })
    return server
  }

  #warn(service: ProxiedService, message: string): void {
    const nowMs = this.#options.clock.monotonic()
    if (nowMs - (this.#warnedMs.get(service) ?? Number.NEGATIVE_INFINITY) < WARN_AGAIN_MS) return
    this.#warnedMs.set(service, nowMs)
    this.#options.log('warn', message)
  }

  #limit(server: Listener): void {
    server.maxConnections = this.#options.connectionsMax
    server.on('drop', () => this.refused++)
    server.on('connection', (client: Socket) => {
      // A connection comes again after each declined offer of an upgrade.
      if (this.#clients.has(client)) return
      this.#clients.add(client)
      client.once('close', () => this.#clients.delete(client))
    })
  }
}

/** The answer to a request that Node could not read. */
function refusalOf({ code, reason, message }: ParseError): [status: number, reason: string] {
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return [408, 'The headers did not arrive in time.']
  if (code === 'HPE_HEADER_OVERFLOW') return [431, `The headers exceed ${HEADER_BYTES_MAX} bytes.`]
  const status = code === 'HPE_CHUNK_EXTENSIONS_OVERFLOW' ? 413 : 400
  return [status, `The request is not valid HTTP/1: ${reason ?? message}.`]
}
