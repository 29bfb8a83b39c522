/**
 * The proxy of services: a node that forwards requests to instances according to the scheduler's
 * table of routes. Any number of proxies may run. Supervised by its node.
 *
 * It applies published changes, and also reads the whole table periodically, since events may be
 * lost. Without a scheduler it continues with its current table.
 */
import { isDeepStrictEqual } from 'node:util'
import Type, { type Static } from 'typebox'
import { decode } from '../../protocol/encoding/codec.ts'
import { MesetaError } from '../../protocol/errors.ts'
import {
  type Route,
  UNSERVED_MAX,
  UNSERVED_TEXT_MAX,
  type UnservedPort,
  validateWorkEvent,
} from '../../protocol/network/routes.ts'
import { joinPages } from '../../protocol/schemas/paging.ts'
import { subjects } from '../../protocol/subjects.ts'
import { validateScalingEvent } from '../../protocol/work/scaling.ts'
import { parseHostPort } from '../../src/base/input/address.ts'
import { exposition, expositionType } from '../../src/base/metrics/prometheus.ts'
import { ownAddresses } from '../../src/proxy/addresses.ts'
import { ProxyServer, type ProxyState } from '../../src/proxy/server.ts'
import { trustedProxies } from '../../src/proxy/trusted.ts'
import type { DaemonContext, Restartable } from '../../src/runtime/daemon-context.ts'
import {
  type Context,
  child,
  type HostContext,
  nodeModule,
  table,
} from '../../src/runtime/index.ts'
import type { HttpListener } from '../../src/runtime/ports.ts'
import { isLoopback } from '../../src/security/servers/server.ts'
import { CertificateLoader } from './certificates.ts'
import { proxyFamilies } from './metrics.ts'
import { type AskScheduler, schedulerAsker } from './requests.ts'

const ProxyOptions = Type.Object({
  listen: Type.String({
    default: '127.0.0.1:8000',
    description: 'address and port that services share; 0.0.0.0:80 for all IPv4 addresses',
    placeholder: 'ADDRESS:PORT',
  }),
  tls_port: Type.Optional(
    Type.Integer({
      minimum: 0,
      maximum: 65_535,
      description:
        'port that services share for HTTPS, on the address of --listen; it is open while a route has tls (default: 443 beside port 80, else 8443)',
      placeholder: 'PORT',
    }),
  ),
  redirect_port: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: 65_535,
      description:
        'port in redirects to HTTPS, if clients reach --tls-port under another number (default: that port)',
      placeholder: 'PORT',
    }),
  ),
  metrics: Type.String({
    default: '',
    description: 'address and port for Prometheus, which reads /metrics there (default: none)',
    placeholder: 'ADDRESS:PORT',
  }),
  trusted_proxies: Type.Array(Type.String(), {
    default: [],
    description:
      'addresses or networks of load balancers in front, whose X-Forwarded-For and similar headers are passed on, as in 10.0.0.0/8',
    placeholder: 'ADDRESS[/BITS]',
  }),
  connections_max: Type.Integer({
    default: 10_000,
    minimum: 1,
    description: 'connections of clients on each port; further ones are closed at once',
  }),
  answer_timeout_ms: Type.Integer({
    default: 60_000,
    minimum: 1,
    description:
      'how long an instance may take to begin its answer once it has the request, or to read more of it',
  }),
  stop_timeout_ms: Type.Integer({
    default: 10_000,
    minimum: 0,
    description: 'how long requests may take to end when the proxy stops',
  }),
})
type ProxyOptions = Static<typeof ProxyOptions>

const READ_MS = 10_000
/** Used while the table is missing or incomplete. */
const READ_AGAIN_MS = 500
/** By then the system has answered whether a port is free. */
const LISTEN_MS = 50
const PAGE_SIZE = 1000

interface State {
  readonly options: ProxyOptions
  readonly server: ProxyServer
  readonly metrics: HttpListener | undefined
}

/** The table, and what applies its changes. */
interface Routes extends Pick<ProxyServer, 'table' | 'update'> {
  /** The ports that the scheduler is told about now. */
  report(): { unserved: UnservedPort[]; shared_ports: number[] }
}

const behaviour = table<State, [], State>({
  label: 'proxy',
  messages: [],
  init(state, cx) {
    const { server } = state
    const askScheduler = schedulerAsker(cx)
    const certificates = new CertificateLoader(server, askScheduler, cx)
    const unserved = () =>
      server.unserved.slice(0, UNSERVED_MAX).map((each) => ({
        ...each,
        hostname: cx.host.hostname,
        reason: each.reason.slice(0, UNSERVED_TEXT_MAX),
      }))
    let reported: UnservedPort[] = []
    const routes: Routes = {
      table: server.table,
      update() {
        server.update()
        certificates.update()
        cx.after('ports', LISTEN_MS, () => {
          if (!isDeepStrictEqual(unserved(), reported)) syncRoutes(routes, askScheduler, cx)
        })
      },
      report() {
        reported = unserved()
        return { unserved: reported, shared_ports: server.sharedPorts }
      },
    }
    cx.subscribe(subjects(cx.cluster).workEvent, ({ data }) => onRouteEvent(routes, data, cx))
    cx.whenReconnected(() => syncRoutes(routes, askScheduler, cx))
    syncRoutes(routes, askScheduler, cx)
    return state
  },
  handlers: {},
  stopping({ server, options, metrics }, cx) {
    cx.job(
      async () => {
        await server.stop(options.stop_timeout_ms)
        await metrics?.close(0)
      },
      () => cx.stop(),
    )
  },
})

function onRouteEvent(server: Routes, data: Uint8Array, cx: Context): void {
  const decoded = decode(data)
  if (decoded.ok && validateScalingEvent(decoded.value.value).ok) return
  const event = decoded.ok ? validateWorkEvent(decoded.value.value) : decoded
  if (!event.ok) {
    cx.log('warn', 'dropped a malformed event', { reason: event.error })
    return
  }
  if (event.value.type === 'ROUTE_CHANGED') server.table.put(event.value.route_changed.route)
  else {
    const { service, revision } = event.value.route_removed
    server.table.remove(service, revision)
  }
  server.update()
}

interface Page {
  readonly next_page_token?: string
  readonly get_routes?: { readonly routes: readonly Route[]; readonly framework_id?: string }
}

/** Reads the whole table, and repeats this at intervals. */
function syncRoutes(server: Routes, askScheduler: AskScheduler, cx: Context): void {
  const known = server.table.revisions()
  const pages: Page[] = []
  const ask = (paging: object): void => {
    askScheduler({ type: 'GET_ROUTES', page_size: PAGE_SIZE, ...paging }, (answer) => {
      const page = answer as Page | undefined
      if (page?.get_routes === undefined) {
        cx.after('read', READ_AGAIN_MS, () => syncRoutes(server, askScheduler, cx))
        return
      }
      pages.push(page)
      if (page.next_page_token !== undefined) {
        ask({ page_token: page.next_page_token })
        return
      }
      const { routes = [], framework_id } = joinPages(pages).get_routes ?? {}
      server.table.replace(routes, known, framework_id)
      server.update()
      cx.after('read', READ_MS, () => syncRoutes(server, askScheduler, cx))
    })
  }
  ask({ addresses: ownAddresses(), proxy: { node: cx.node, ...server.report() } })
}

type Flag = 'listen' | 'metrics'

/** @throws MesetaError USAGE */
function addressOf(options: ProxyOptions, flag: Flag): { host: string; port: number } {
  const given = options[flag]
  const address = parseHostPort(given)
  if (address !== undefined) return address
  const problem = `${flag}: must be an address and a port, as in 127.0.0.1:8000, not ${JSON.stringify(given)}`
  throw new MesetaError('USAGE', { problem })
}

function defaultTlsPort(port: number): number {
  if (port === 80) return 443
  return port === 0 || port === 8443 ? 0 : 8443
}

/** Explains how to avoid an address that is in use. */
async function withListenHint<T>(flag: Flag, work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    const problem = `${(error as Error).message}; name another address with --${flag}`
    throw new Error(problem, { cause: error })
  }
}

const metricsLimits = { headerBytesMax: 16_384, connectionsMax: 100 }

function handleMetrics(server: ProxyServer, { url }: Request): Response {
  if (new URL(url).pathname !== '/metrics') return new Response('See /metrics.\n', { status: 404 })
  return new Response(exposition(proxyFamilies(server)), {
    headers: { 'content-type': expositionType },
  })
}

export default nodeModule({
  name: 'proxy',
  summary: 'Forwards HTTP, TCP and UDP to the instances of services.',
  options: ProxyOptions,
  async children(options, { ports, addCheck, startRestartable }: HostContext & DaemonContext) {
    const trusted = trustedProxies(options.trusted_proxies)
    if (!trusted.ok)
      throw new MesetaError('USAGE', { problem: `trusted-proxies: ${trusted.error}` })
    const shared = addressOf(options, 'listen')
    const tlsPort = options.tls_port ?? defaultTlsPort(shared.port)
    if (tlsPort !== 0 && tlsPort === shared.port)
      throw new MesetaError('USAGE', { problem: 'tls-port: must differ from the port of --listen' })
    const server = new ProxyServer({
      ...shared,
      tlsPort,
      redirectPort: options.redirect_port,
      clock: ports.clock,
      connectionsMax: options.connections_max,
      answerMs: options.answer_timeout_ms,
      isTrusted: trusted.value,
      log: (level, message) => ports.log.write(level, message),
    })
    const address = options.metrics === '' ? undefined : addressOf(options, 'metrics')
    const restartable: Restartable<ProxyState> = {
      handOver: () => server.handOver(),
      drain: () => server.drain(),
      async start(handover) {
        const port = await withListenHint('listen', server.start(handover))
        ports.log.write('info', `serving services on port ${port}`)
        if (isLoopback(shared.host))
          ports.log.write(
            'info',
            `only this host can connect; for others, use --listen 0.0.0.0:${port}`,
          )
      },
    }
    await (startRestartable?.(restartable) ?? restartable.start())
    addCheck?.((signal) => server.probe(signal))
    const handler = (request: Request) => handleMetrics(server, request)
    const metrics =
      address &&
      (await withListenHint('metrics', ports.http.listen(address, metricsLimits, handler)))
    if (metrics !== undefined) ports.log.write('info', `serving metrics on port ${metrics.port}`)
    const args = { options, server, metrics }
    return [child({ id: 'proxy', behaviour, args, restart: 'permanent' })]
  },
})
