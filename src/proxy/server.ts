/**
 * The proxy of services. It listens on the shared ports and on the ports of single services, and
 * forwards connections to instances according to the table of routes.
 */
import { once } from 'node:events'
import { get } from 'node:http'
import { createServer as createTcpServer, type Socket } from 'node:net'
import { createServer as createTlsServer, type TlsOptions, Server as TlsServer } from 'node:tls'
import type { Route, UnservedPort } from '../../protocol/network/routes.ts'
import type { Handover } from '../runtime/daemon-context.ts'
import { mayListenOn } from './addresses.ts'
import { CLIENT_MS, refuse } from './attempt.ts'
import { Batch } from './batch.ts'
import { type Certificate, readCertificate } from './certificate.ts'
import { DatagramServer } from './datagrams.ts'
import { isEncrypted, type Resource, requestHeaders, resourceOf } from './headers.ts'
import { forward } from './http.ts'
import { type Answer, httpServer } from './http-server.ts'
import {
  type Listener,
  Listeners,
  type ListenersOptions,
  type WantedListener,
} from './listeners.ts'
import { ServiceMetrics } from './metrics.ts'
import { ProxiedService } from './service.ts'
import { forwardConnection } from './streams.ts'
import { isShared, RouteTable, rulesOf } from './table.ts'
import { certificateFor, redirectToTls } from './tls.ts'
import type { IsTrusted } from './trusted.ts'

export interface ProxyServerOptions extends ListenersOptions {
  /** The shared port; 0: any free one. */
  readonly port: number
  /** The shared port for TLS, which is open while a route needs it. Default: any free one. */
  readonly tlsPort?: number
  /** Where clients reach that port, if something in front translates it. */
  readonly redirectPort?: number | undefined
  readonly answerMs: number
  /** Whether a client's forwarding headers are believed. Default: no client is trusted. */
  readonly isTrusted?: IsTrusted
}

/** What a proxy needs to serve before any scheduler has answered. */
export interface ProxyState {
  readonly routes: readonly Route[]
  readonly source?: string | undefined
  /** In PEM, by digest. */
  readonly certificates: ReadonlyArray<readonly [string, string]>
  /** The address of each socket that is handed over. */
  readonly sockets: readonly string[]
}

/** How long a proxy that was replaced keeps its connections, as Envoy does. */
const DRAIN_MS = 15 * 60_000
/** A client that sends a request meanwhile is told to reconnect, instead of being cut off. */
const DRAIN_IDLE_MS = 5000

/** Minimum time between two warnings about one service. */
const WARN_AGAIN_MS = 10_000

/** The keys of the listeners that services share. */
const SHARED = 'shared'
const SHARED_TLS = 'shared with TLS'

const tlsOptions = { allowHalfOpen: true, noDelay: true, handshakeTimeout: CLIENT_MS }

export class ProxyServer {
  readonly table = new RouteTable()
  readonly listeners: Listeners
  readonly #options: ProxyServerOptions
  /** By name: one for each rule of the route. */
  #services = new Map<string, readonly ProxiedService[]>()
  #byRule = new Map<Route, ProxiedService>()
  /** By `portKey`. */
  #byPort = new Map<string, ProxiedService>()
  /** By digest. Undefined: a route names it, but it has not arrived. */
  #certificates = new Map<string, Certificate | undefined>()
  /** What each separate port with TLS presents. */
  readonly #presented = new WeakMap<Listener, Certificate>()
  readonly #warnedMs = new WeakMap<ProxiedService, number>()
  /** The rules whose ports it does not try to open, with the reasons. */
  #refused = new Map<Route, string>()
  readonly #batch: Batch
  #port: number

  constructor(options: ProxyServerOptions) {
    this.#options = options
    this.#port = options.port
    this.#batch = new Batch(options.clock)
    this.listeners = new Listeners(options)
  }

  /** Resolves with the shared port. Rejects with the error of the system. */
  async start(handover?: Handover<ProxyState>): Promise<number> {
    if (handover !== undefined) this.#inherit(handover)
    this.#port = await this.listeners.open(SHARED, this.#shared())
    if (handover !== undefined) this.update()
    this.listeners.closeInherited()
    return this.#port
  }

  handOver(): Handover<ProxyState> {
    const { sockets } = this.listeners
    const state: ProxyState = {
      routes: [...this.table.all],
      source: this.table.source,
      certificates: [...this.#certificates].flatMap(([sha256, found]) =>
        found ? [[sha256, found.pem] as const] : [],
      ),
      sockets: [...sockets.keys()],
    }
    return { state, fds: [...sockets.values()] }
  }

  #inherit({ state, fds }: Handover<ProxyState>): void {
    this.table.replace(state.routes, new Map(), state.source)
    for (const [sha256, pem] of state.certificates) {
      const read = readCertificate(Buffer.from(pem))
      if (read.ok) this.#certificates.set(sha256, { ...read.value, sha256 })
    }
    this.listeners.inherit(new Map(state.sockets.map((each, at) => [each, fds[at]!])), this.#port)
  }

  /** Like `stop`, for a proxy whose ports another has taken over. */
  drain(): Promise<void> {
    return this.stop(DRAIN_MS, DRAIN_IDLE_MS)
  }

  /** Sends a request to the shared port. It names no host, so no instance is involved. */
  async probe(signal: AbortSignal): Promise<void> {
    if (this.listeners.portOf(SHARED) === undefined) return
    const { host } = this.#options
    const request = get({ host, port: this.#port, setHost: false, agent: false, signal })
    const [response] = await once(
      request.on('error', () => {}),
      'response',
    )
    response.destroy()
  }

  /** Those on which it routes by host name, or will once a route asks for that. */
  get sharedPorts(): number[] {
    return [this.#port, this.tlsPort ?? this.#options.tlsPort ?? 0].filter((port) => port > 0)
  }

  /** Undefined while it is not open. */
  get tlsPort(): number | undefined {
    return this.listeners.portOf(SHARED_TLS)
  }

  /** Call this after each change of the table. */
  update(): void {
    this.#updateServices()
    this.#updateCertificates()
    this.listeners.update(this.#wantedListeners())
    for (const service of this.#byPort.values()) this.#present(service)
  }

  /** The ports of routes that are not open. */
  get unserved(): Array<Omit<UnservedPort, 'hostname'>> {
    return [...this.#byRule.keys()].flatMap((route) => {
      const { service, kind, listen, tls } = route
      const protocol = kind === 'udp' ? ('udp' as const) : ('tcp' as const)
      const problemOf = (key: string) => this.listeners.problemOf(key)
      const own = listenerKeys(route).map(([key]) => problemOf(key))
      const shared = tls === undefined ? SHARED : SHARED_TLS
      const reasons = [
        [listen ?? 0, this.#refused.get(route) ?? own.find((each) => each !== undefined)],
        [
          tls === undefined ? this.#port : (this.#options.tlsPort ?? 0),
          isShared(route) ? problemOf(shared) : undefined,
        ],
      ] as const
      return reasons.flatMap(([port, reason]) =>
        reason ? { service, port, protocol, reason } : [],
      )
    })
  }

  /** The digests of the certificates that routes name, and that `addCertificate` has not got. */
  get missingCertificates(): string[] {
    return [...this.#certificates].flatMap(([sha256, found]) => (found ? [] : sha256))
  }

  /** New connections get it. Open ones stay as they are. */
  addCertificate(certificate: Certificate): void {
    this.#certificates.set(certificate.sha256, certificate)
    this.update()
  }

  /**
   * Accepts no further connections, and resolves when all have ended. Busy ones are cut after
   * `graceMs`. Does nothing if it is stopping already.
   */
  async stop(graceMs: number, idleMs = 0): Promise<void> {
    if (this.listeners.isStopped) return
    await this.listeners.stop(graceMs, idleMs)
    for (const service of this.rules) service.close()
  }

  get rules(): IterableIterator<ProxiedService> {
    return this.#byRule.values()
  }

  /** The counts of each service. */
  *tallies(): Iterable<readonly [service: string, ServiceMetrics]> {
    for (const [name, [first]] of this.#services) if (first) yield [name, first.metrics]
  }

  #updateServices(): void {
    const before = this.#services
    this.#services = new Map()
    this.#byRule = new Map()
    this.#byPort = new Map()
    for (const route of this.table.all) {
      const present = before.get(route.service) ?? []
      const metrics = present[0]?.metrics ?? new ServiceMetrics()
      const services = rulesOf(route).map((rule, index) => {
        const service = present[index] ?? new ProxiedService(rule, this.#options.clock, metrics)
        service.route = rule
        this.#byRule.set(rule, service)
        if (rule.listen !== undefined) this.#byPort.set(portKey(rule.kind, rule.listen), service)
        return service
      })
      this.#services.set(route.service, services)
    }
    for (const [name, present] of before)
      for (const gone of present.slice(this.#services.get(name)?.length ?? 0)) gone.close()
  }

  #updateCertificates(): void {
    const before = this.#certificates
    this.#certificates = new Map()
    for (const service of this.rules) {
      const { tls } = service.route
      if (tls?.certificate !== undefined) {
        const found = before.get(tls.certificate.sha256)
        this.#certificates.set(tls.certificate.sha256, found)
        service.certificate = found ?? service.certificate
      }
      // Without a problem, the scheduler has only not read the secret yet.
      else if (tls === undefined || tls.problems !== undefined) service.certificate = undefined
    }
  }

  #wantedListeners(): Map<string, WantedListener> {
    const { tlsPort = 0 } = this.#options
    const shared = [...this.#byRule.keys()].filter(isShared)
    const wanted = new Map<string, WantedListener>()
    this.#refused = new Map()
    const refuseRoute = (service: ProxiedService, place: string, reason: string) => {
      this.#refused.set(service.route, reason)
      this.#warn(service, `${service.route.service} is not served on ${place}: ${reason}`)
    }
    // A route may have the whole port while no other needs it.
    if (shared.length > 0 || !this.#byPort.has(portKey('tcp', this.#port)))
      wanted.set(SHARED, this.#shared())
    if (shared.some(({ tls }) => tls !== undefined))
      wanted.set(SHARED_TLS, { name: 'HTTPS', port: tlsPort, create: () => this.#sharedTls() })
    const taken = [...wanted.values()].map(({ port }) => port)
    for (const service of this.#byPort.values()) {
      const { service: name, kind, listen: port = 0, addresses, tls } = service.route
      if (kind === 'udp' || !taken.includes(port)) {
        if (tls !== undefined && service.certificate === undefined) continue
        const create = () => this.#own(service.route)
        for (const [key, host] of listenerKeys(service.route)) {
          if (host === undefined || mayListenOn(host, this.#options.host))
            wanted.set(key, { name, port, host, create })
          else refuseRoute(service, host, '--listen has another address')
        }
      } else if (port !== this.#port || (tls ?? addresses) !== undefined)
        refuseRoute(service, `port ${port}`, 'other routes share that port')
      else if (kind === 'tcp')
        this.#warn(service, `${name} gets only HTTP on port ${port}: other routes share that port`)
    }
    return wanted
  }

  #shared(): WantedListener {
    const find = (resource: Resource) => {
      const own = this.#byPort.get(portKey('tcp', this.#port))
      return (
        this.#sharedService(resource) ??
        ((own?.route.tls ?? own?.route.addresses) ? undefined : own)
      )
    }
    return { name: 'services', port: this.#port, create: () => this.#http(find) }
  }

  #sharedTls(): Listener {
    return this.#http((resource) => this.#sharedService(resource), {
      ...tlsOptions,
      // Without a context the handshake fails, because the server has no certificate of its own.
      SNICallback: (name, done) => done(null, certificateFor(name, this.rules)?.context),
    })
  }

  #sharedService({ host, path }: Resource): ProxiedService | undefined {
    const rule = this.table.find(host, path)
    return rule && this.#byRule.get(rule)
  }

  #own({ kind, listen = 0, tls }: Route): Listener {
    // Another service may have taken over the port by then.
    const own = () => this.#byPort.get(portKey(kind, listen))
    if (kind === 'udp') return new DatagramServer(own, this.#options)
    if (kind === 'http') return this.#http(own, tls && tlsOptions)
    const take = (client: Socket) => {
      const service = own()
      if (service === undefined) client.destroy()
      else forwardConnection(service, client)
    }
    return tls === undefined
      ? createTcpServer({ allowHalfOpen: true, noDelay: true }, take)
      : createTlsServer(tlsOptions, take).on('tlsClientError', (_, client) => client.destroy())
  }

  /** A separate port has one certificate, which clients get whatever name they ask for. */
  #present({ route, certificate }: ProxiedService): void {
    for (const [key] of listenerKeys(route)) {
      const server = this.listeners.get(key)
      if (!(server instanceof TlsServer) || certificate === undefined) continue
      if (this.#presented.get(server) === certificate) continue
      this.#presented.set(server, certificate)
      server.setSecureContext({ cert: certificate.pem, key: certificate.pem })
    }
  }

  #http(find: (resource: Resource) => ProxiedService | undefined, tls?: TlsOptions): Listener {
    const { answerMs, clock, redirectPort, isTrusted = () => false } = this.#options
    const batch = this.#batch
    const answer: Answer = (request, response, upgrade) => {
      const resource = resourceOf(request)
      const service = resource && find(resource)
      if (this.listeners.isStopped) response.shouldKeepAlive = false
      if (resource === undefined) refuse(response, 400, 'Send exactly one Host header.', clock)
      // Caches and crawlers would believe a 404.
      else if (this.table.isBlank) refuse(response, 503, 'The proxy has no routes yet.', clock)
      else if (service === undefined)
        refuse(response, 404, `There is no service for ${resource.host}.`, clock)
      else if (service.route.tls !== undefined && !isEncrypted(request, isTrusted))
        redirectToTls(service, resource, response, this.tlsPort && (redirectPort ?? this.tlsPort))
      else {
        const headers = requestHeaders(request, resource, isTrusted, upgrade !== undefined)
        const warn = (message: string) => this.#warn(service, message)
        forward({ service, request, response, resource, headers, answerMs, upgrade, batch, warn })
      }
    }
    return httpServer(answer, clock, tls)
  }

  #warn(service: ProxiedService, message: string): void {
    const nowMs = this.#options.clock.monotonic()
    if (nowMs - (this.#warnedMs.get(service) ?? Number.NEGATIVE_INFINITY) < WARN_AGAIN_MS) return
    this.#warnedMs.set(service, nowMs)
    this.#options.log('warn', message)
  }
}

function portKey(kind: Route['kind'], port: number): string {
  return `${kind === 'udp' ? 'udp' : 'tcp'}:${port}`
}

/** One for each address of the route. A listener is replaced when its key changes. */
function listenerKeys({
  kind,
  listen,
  addresses,
  tls,
}: Route): Array<[key: string, host?: string]> {
  const key = `${kind}:${listen}${tls === undefined ? '' : ' with TLS'}`
  return addresses?.map((host) => [`${key} on ${host}`, host]) ?? [[key]]
}
