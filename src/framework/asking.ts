/** Requests to actors from a separate program, which joins the cluster as a node with a single actor. */
import Type from 'typebox'
import { encode } from '../../protocol/encoding/codec.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import { splitAddresses } from '../adapters/nats/address.ts'
import { type Actors, Asker, type Target } from '../runtime/asking.ts'
import {
  CallError,
  type NodeOptions,
  type Pid,
  type Ports,
  startNode,
  TransportError,
} from '../runtime/index.ts'
import { readConfigFile } from '../settings/config-file.ts'
import { localConnection } from '../settings/local-cluster.ts'
import { resolveSettings, section } from '../settings/settings.ts'
import { connectionSettings } from '../settings/shared-settings.ts'
import { Answers, PROBE_MS } from './answers.ts'
import { type ClusterOptions, clusterOf } from './connect.ts'
import { type LeasedLogin, leaseLogin } from './leased-login.ts'

export interface ActorsConnectOptions extends ClusterOptions {
  /** Of the program's node. A login with the role `node` allows only its own name. Default: a random one. */
  readonly name?: string
  /**
   * Reaches the actors of this service's role, as a member of its team or an administrator may. It is also the
   * default for singletons. A task needs none for its own role.
   */
  readonly service?: string
  /** Makes spans with the OpenTelemetry SDK that the program registers. Default false. */
  readonly tracing?: boolean | undefined
}

export interface ActorsClient extends Actors {
  /** Leaves the cluster. Pending requests end with CONNECTION_CLOSED. */
  close(): Promise<void>
}

/**
 * Connects to the actors that the login reaches. Rejects if the broker cannot be reached.
 *
 * @example
 * const actors = await connectActors()
 * console.log(await actors.ask({ group: 'greeters' }, Greet, { name: 'world' }))
 * await actors.close()
 */
export async function connectActors(options: ActorsConnectOptions = {}): Promise<ActorsClient> {
  const { ports, cluster } = clusterOf({ ...configured(options), ...options })
  const { name, service, tracing } = options
  if (service === undefined) {
    const { asker, ask, close } = await join({ ports, cluster, name, tracing }).catch(explainDenial)
    return { ask, adopt: asker.adopt, close }
  }
  const own = await connectAsker(ports, cluster, { reachable: false })
  let login: LeasedLogin | undefined
  const leave = () => {
    login?.stop()
    return own.close()
  }
  try {
    login = await leaseLogin(ports, cluster, service, own.request)
    const { transport, service: full } = login
    const { asker, ask, close } = await join({
      ports: { ...ports, transport },
      cluster,
      name,
      tracing,
    })
    const inService = (to: Target) => (typeof to === 'string' ? to : { service: full, ...to })
    return {
      ask: (to, ...rest) => ask(inService(to), ...rest),
      adopt: asker.adopt,
      service: full,
      close: () => close().finally(leave),
    }
  } catch (error) {
    await leave()
    throw error
  }
}

/** What `meseta join` has stored, unless the program or its environment names a broker or a login. */
export function configured({
  ports,
  servers,
  credentialsFile,
  cluster,
}: ClusterOptions): ClusterOptions {
  const { env } = process
  if (ports || servers || credentialsFile || env.MESETA_NATS_URL || env.MESETA_NATS_CREDENTIALS)
    return {}
  const flags = new Map(cluster === undefined ? [] : [['--cluster', cluster]])
  const sources = { flags, env, file: readConfigFile(undefined, env) }
  if (sources.file === undefined) return {}
  const settings = resolveSettings(section(undefined, Type.Object(connectionSettings)), sources)
  const found = { ...settings, ...localConnection(sources) }
  return {
    servers: splitAddresses(found.nats_url),
    credentialsFile: found.nats_credentials,
    tls: { ca: found.nats_ca, cert: found.nats_cert, key: found.nats_key },
    cluster: found.cluster,
  }
}

function explainDenial(error: unknown): never {
  if (!(error instanceof TransportError) || error.code !== 'DENIED') throw error
  const advice =
    "name a service, as in connectActors({ service: 'shop' }), or give a node's login its name"
  throw new CallError('DENIED', `this login reaches no actors by itself: ${advice}`, '')
}

/** Like `Actors.ask`, for the SDK's clients and the command. */
export type Ask = <M extends Message>(
  to: Pid,
  message: M,
  body: Payload<M>,
  timeoutMs?: number,
) => Promise<Reply<M>>

/** Actors can only answer a `reachable` node, which needs more permissions than requests on raw subjects. */
export async function connectAsker(
  ports: Ports,
  cluster: string,
  { reachable = true, listed = true } = {},
) {
  const { asker, close } = await join({ ports, cluster, reachable, listed })
  const ask: Ask = (to, message, body, timeoutMs) => asker.ask(to, message, body, { timeoutMs })
  const request = (subject: string, data: Uint8Array, timeoutMs: number) =>
    asker.request(subject, data, { timeoutMs })
  return { ask, request, close }
}

async function join(options: Omit<NodeOptions, 'name'> & { readonly name?: string | undefined }) {
  const { clock, random } = options.ports
  const asker = new Asker(clock)
  const answers = new Answers(clock)
  const node = await startNode({
    ...options,
    name: options.name ?? `asker-${random.uuid().slice(0, 8)}`,
    kind: 'client',
    // The login of a master may answer only this id.
    children: [asker.spec('asker')],
    onFailure: () => queueMicrotask(() => void close()),
    onOutcome: (to, outcome) => answers.note(to, outcome),
  })
  const close = () => {
    answers.close()
    return node.stop()
  }
  // The raw subjects that programs ask belong to the leading master, or to nodes that follow it.
  const askLeader = () => asker.request(node.subjects.leader, encode({}), { timeoutMs: PROBE_MS })
  node.connections.actors.stayWhile?.((periodMs) =>
    options.reachable === false ? answers.checkWith(askLeader) : answers.check(node, periodMs),
  )
  const ask: Actors['ask'] = (to, ...rest) => {
    const answer = asker.ask(to, ...rest)
    if (typeof to === 'string') return answer
    // The members of the group may be beyond a cut.
    return answer.catch((error) => {
      if (error?.code === 'NO_ACTOR') answers.noteMissing()
      throw error
    })
  }
  return { asker, ask, close }
}
