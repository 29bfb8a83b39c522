/**
 * The gateway serves Mesos' HTTP APIs. It is a client of the cluster's subjects like any other. It
 * reaches the leading master from anywhere, and has no state that it cannot request again, so any
 * number of gateways may run. Supervised by its node. After a crash it listens again. Open streams
 * have ended then, and their clients subscribe anew. It outlives the actors that serve one client,
 * and restarts those that serve readers, so that no scheduler loses its stream over them.
 */

import { MesetaError } from '../../protocol/errors.ts'
import { detectorToOwner } from '../../protocol/master/detector.ts'
import type { Leader } from '../../protocol/master/leader.ts'
import { subjects } from '../../protocol/subjects.ts'
import { hostPortText } from '../../src/base/input/address.ts'
import type { DaemonContext } from '../../src/runtime/daemon-context.ts'
import {
  type Context,
  child,
  describe,
  type HostContext,
  isOrderly,
  nodeModule,
  type Pid,
  supervisor,
  table,
} from '../../src/runtime/index.ts'
import {
  type Http,
  HttpError,
  type HttpHandler,
  type HttpLimits,
  type HttpListener,
  type HttpTls,
} from '../../src/runtime/ports.ts'
import {
  type AclDocument,
  aclsAnnotations,
  noAcls,
  readAccess,
} from '../../src/security/acl/index.ts'
import { detector } from '../detector/index.ts'
import { accessOf, masterAcls, readLogins } from './access/index.ts'
import { contextForLogin } from './access/viewers.ts'
import { agentListener } from './agent/listener.ts'
import { gatewayApp } from './app.ts'
import { askMaster } from './cluster/ask-master.ts'
import { OwnCluster } from './cluster/client.ts'
import { ReadCache } from './cluster/read-cache.ts'
import type { GatewayContext } from './context.ts'
import { entryOf } from './entry-of.ts'
import type { Handler } from './http/middleware.ts'
import { readTls, renewTls } from './http/tls.ts'
import { GroupDeployments } from './marathon/group-deployments.ts'
import { mirrorFeed } from './mirror/feed.ts'
import { FilteredMirror } from './mirror/filtered.ts'
import { Mirror } from './mirror/index.ts'
import {
  type Address,
  checkExposure,
  GatewayOptions,
  parseAgentListeners,
  parseListen,
} from './options.ts'
import { History, recorder, webUi } from './ui/index.ts'
import type { MasterAddress } from './v1/documents.ts'

/** How long pending requests may take when the gateway stops. */
const graceMs = 2000
/** How long it may name a former leader, if it has missed the announcement of the next. */
const leaderRefreshMs = 10_000
/** With their pauses between restarts, the mirror and the recorder never reach this limit. */
const readerRestarts = { intensity: 100, periodMs: 1000 }
const readerBackoff = { minMs: 100, maxMs: 5000 }

interface State {
  readonly options: GatewayArgs
  readonly cluster: OwnCluster
  /** The children without which it cannot work. */
  readonly vital: Set<Pid>
  leader: Leader | undefined
  listener: HttpListener | undefined
  /** For agents. */
  readonly agentListeners: HttpListener[]
}

type GatewayArgs = GatewayOptions & { readonly rules: AclDocument | undefined }

const behaviour = table<State, typeof detectorToOwner, GatewayArgs>({
  label: 'gateway',
  messages: detectorToOwner,
  init(options, cx) {
    const detectorPid = cx.spawn(detector({ owner: cx.self, refreshMs: leaderRefreshMs }))
    const state: State = {
      options,
      cluster: new OwnCluster(cx, options.call_timeout_ms, detectorPid),
      vital: new Set([detectorPid]),
      leader: undefined,
      listener: undefined,
      agentListeners: [],
    }
    listen(state, detectorPid, cx)
    return state
  },
  handlers: {
    LEADER_FOUND(state, leader) {
      state.leader = leader
    },
    NO_LEADER(state) {
      state.leader = undefined
    },
  },
  exited({ cluster, vital }, { pid, reason }) {
    if (vital.has(pid) && !isOrderly(reason)) throw new Error(`${pid} ended: ${describe(reason)}`)
    cluster.onExit(pid)
  },
  stopping({ listener, agentListeners }, cx) {
    cx.job(
      () => Promise.all([listener, ...agentListeners].map((each) => each?.close(graceMs))),
      () => cx.stop(),
    )
  },
})

function listen(state: State, detectorPid: Pid, cx: Context): void {
  const { options, cluster } = state
  const address = parseListen(options.listen)
  const fault = (error: unknown) => cx.log('error', 'a request failed', { error: String(error) })
  const mirror = new Mirror(fault)
  const deps = { cluster, subjects: subjects(cx.cluster) }
  const history = new History()
  const ofMasters = masterAcls(deps, options.rules)
  const context: GatewayContext = {
    options,
    ...deps,
    hostname: cx.host.hostname,
    access: accessOf(options.http_credentials, ofMasters, cx, (event) =>
      cluster.audit({ ...event, of: '' }),
    ),
    get acls() {
      return ofMasters.known ?? noAcls
    },
    mirror,
    reads: new ReadCache(
      (call) => askMaster(call, deps),
      () => cx.monotonic(),
    ),
    groupDeployments: new GroupDeployments(),
    address: () => advertisedAddress(address, state.listener?.port ?? address.port, cx),
    leader: () => state.leader,
    fault,
  }
  const readers = [
    child(mirrorFeed({ mirror, timeoutMs: options.call_timeout_ms, detector: detectorPid })),
    child(recorder({ history, reads: context.reads })),
  ].map((spec) => ({ ...spec, restart: 'permanent' as const, backoff: readerBackoff }))
  state.vital.add(cx.spawn(supervisor('gateway-readers', readers, readerRestarts)))
  const handle = gatewayApp(context, webUiOf(context, history, cx))
  const scheme = options.tls_cert === '' ? 'http' : 'https'
  serve(address, handle, context, cx, (listener, tls) => {
    state.listener = listener
    const { hostname, port } = advertisedAddress(address, listener.port, cx)
    cx.log('info', `serving ${scheme}://${hostname}:${port}`)
    if (tls !== undefined) renewTls(options, tls, () => [listener, ...state.agentListeners], cx)
  })
  for (const { agent, address } of parseAgentListeners(options.agents)) {
    serve(address, agentListener(agent, context), context, cx, (listener) => {
      state.agentListeners.push(listener)
      cx.log('info', `serving the agent ${agent} at ${scheme}://${address.host}:${listener.port}`)
    })
  }
}

/** A login with restricted access has its own web UI. */
function webUiOf(context: GatewayContext, history: History, cx: Context): Handler {
  const forAll = webUi(context, history, cx.ports)
  const own = new WeakMap<GatewayContext, Handler>()
  return (request) => {
    const viewer = contextForLogin(request, context)
    if (viewer.mirror === context.mirror) return forAll(request)
    return entryOf(own, viewer, () => webUi(viewer, historyFor(viewer, history), cx.ports))(request)
  }
}

function historyFor({ mirror }: GatewayContext, whole: History): History {
  if (!(mirror instanceof FilteredMirror)) return new History()
  return new History({
    whole,
    seen: (event) => mirror.seen(event),
    seesRole: (role) => mirror.seesRole(role),
  })
}

function serve(
  address: Address,
  handle: HttpHandler,
  context: GatewayContext,
  cx: Context,
  done: (listener: HttpListener, tls: HttpTls | undefined) => void,
): void {
  const { options, cluster } = context
  cx.job(
    async (signal) => {
      const tls = await readTls(options, cx.ports.disk)
      const listener = await cx.ports.http.listen(address, limitsOf(options, tls), handle)
      signal.addEventListener('abort', () => listener.close(0))
      return { listener, tls }
    },
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const { listener, tls } = outcome.value
      cluster.traffic.add(listener)
      done(listener, tls)
    },
  )
}

/**
 * The address given to clients: the one it listens on, or the host's address if it listens on all.
 */
function advertisedAddress({ host }: Address, port: number, cx: Context): MasterAddress {
  if (host === '0.0.0.0' || host === '::')
    return { hostname: cx.host.hostname, ip: cx.host.ip(), port }
  const ip = host === 'localhost' ? '127.0.0.1' : host
  return { hostname: ip.includes(':') ? `[${ip}]` : ip, ip, port }
}

function limitsOf(
  { header_bytes_max, connections_max }: GatewayOptions,
  tls: HttpTls | undefined,
): HttpLimits {
  const limits = { headerBytesMax: header_bytes_max, connectionsMax: connections_max }
  return tls === undefined ? limits : { ...limits, tls }
}

/** Tries to listen, so that the start fails with a sentence if the address is in use. */
async function tryAddress(
  http: Http,
  address: Address,
  flag: string,
  limits: HttpLimits,
): Promise<void> {
  try {
    const listener = await http.listen(address, limits, () => new Response(null, { status: 503 }))
    await listener.close(0)
  } catch (error) {
    if (!(error instanceof HttpError)) throw error
    if (error.code === 'INVALID_CERTIFICATE') {
      const problem = `--tls-cert, --tls-key: ${error.message}`
      throw new MesetaError('USAGE', { problem }, { cause: error })
    }
    throw new Error(`${error.message}; use another address with ${flag}`, { cause: error })
  }
}

export default nodeModule({
  name: 'gateway',
  summary: "Serves Mesos' operator and scheduler APIs over HTTP.",
  options: GatewayOptions,
  async children(options, { ports, addCheck, ownTags }: HostContext & DaemonContext) {
    checkExposure(options, ownTags)
    await readLogins(options.http_credentials, ports.disk)
    const limits = limitsOf(options, await readTls(options, ports.disk))
    await tryAddress(ports.http, parseListen(options.listen), '--listen', limits)
    for (const { address } of parseAgentListeners(options.agents))
      await tryAddress(ports.http, address, '--agents', limits)
    const { host, port } = parseListen(options.listen)
    const own = hostPortText(['0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host, port)
    const url = `${limits.tls ? 'https' : 'http'}://${own}/livez`
    if (port !== 0) addCheck?.((signal) => ports.http.statusOf(url, signal))
    const { document } = await readAccess({ ...options, authenticate: true }, ports.disk)
    const args = { ...options, rules: document }
    const annotations = aclsAnnotations(document)
    return [child({ id: 'gateway', behaviour, args, restart: 'permanent', annotations })]
  },
})
