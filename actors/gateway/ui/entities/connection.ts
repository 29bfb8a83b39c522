/**
 * Reaches the nodes of one service for one viewer. On a secure cluster they are in their team's account, which the
 * gateway's login cannot reach. So it leases a login in the viewer's name, as `meseta entity` does, and the scheduler
 * decides who may look. The credentials never leave the gateway.
 */
import { HOSTS_GROUP } from '../../../../protocol/entities/index.ts'
import { LeaseLogin } from '../../../../protocol/work/logins.ts'
import { sleep } from '../../../../src/base/time.ts'
import {
  type Actors,
  actorsOf,
  type ChildSpec,
  type Context,
  child,
  GroupChanged,
  type Pid,
  type Ports,
  startNode,
  type TimerHandle,
  table,
  watchGroup,
} from '../../../../src/runtime/index.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../../context.ts'
import { CallRefused } from '../../http/responses.ts'

const IDLE_MS = 20_000
/** How long the hosts get to announce themselves to a new connection. */
const LISTEN_MS = 500

/** The hosts of entities that a login reaches, of any service. */
export interface Reach {
  readonly actors: Actors
  hosts: readonly Pid[]
}

interface Session {
  readonly credentials: string | undefined
  readonly reach: Reach
  /** The gateway's child that holds the connection. */
  readonly keeper: Pid
  readonly ended: AbortSignal
}

export class ServiceConnection {
  readonly #context: GatewayContext
  readonly #service: string | undefined
  #session: Session | undefined
  #entering: Promise<Reach> | undefined
  #idle: TimerHandle

  /** @param service without it, the gateway uses its own login, and the caller must check the viewer */
  constructor(context: GatewayContext, service?: string) {
    this.#context = context
    this.#service = service
  }

  /** Checks the viewer's right anew each time. Rejects with the scheduler's refusal, or with a TransportError. */
  enter(): Promise<Reach> {
    const { clock } = this.#context.cluster
    clock.clearTimeout(this.#idle)
    this.#entering ??= this.#enter().finally(() => {
      this.#entering = undefined
      if (this.#session !== undefined) this.#idle = clock.setTimeout(() => this.#close(), IDLE_MS)
    })
    return this.#entering
  }

  async #enter(): Promise<Reach> {
    const credentials = await this.#lease(this.#session !== undefined)
    if (this.#session?.ended.aborted || this.#session?.credentials !== credentials) this.#close()
    this.#session ??= await this.#open(credentials)
    return this.#session.reach
  }

  /** Undefined if the viewer may look, and the gateway's own login reaches the nodes. */
  async #lease(renew: boolean): Promise<string | undefined> {
    if (this.#service === undefined) return undefined
    const lease_login = { name: this.#service, renew, purpose: 'view entities in the web UI' }
    try {
      return (await askScheduler(LeaseLogin, { lease_login }, this.#context)).lease_login
        .credentials
    } catch (error) {
      if (!(error instanceof CallRefused)) throw error
      if (renew && error.code === 'NOT_FOUND') return this.#lease(false)
      // A cluster that was secured by hand leases nothing. Its scheduler says so after it has checked the viewer.
      if (error.code === 'CONFLICT' && error.details?.needs_role === 'node') return undefined
      throw error
    }
  }

  async #open(credentials: string | undefined): Promise<Session> {
    const { cluster } = this.#context
    const session = await cluster.run<Session | Error>((cx, settle) => {
      const id = `entity-pages-${cx.newId().slice(0, 13)}`
      cx.spawn(child({ id, behaviour: keeper, args: { credentials, settle } }))
    })
    if (session instanceof Error) throw session
    session.ended.addEventListener('abort', () => {
      if (this.#session === session) this.#close()
    })
    await sleep(cluster.clock, LISTEN_MS)
    return session
  }

  #close(): void {
    const { cluster } = this.#context
    const session = this.#session
    this.#session = undefined
    cluster.clock.clearTimeout(this.#idle)
    if (session === undefined || session.ended.aborted) return
    cluster.run<void>((cx, settle) => settle(cx.stop(session.keeper))).catch(() => undefined)
  }
}

interface KeeperArgs {
  readonly credentials: string | undefined
  readonly settle: (outcome: Session | Error) => void
}

/** Ties a session to the life of the gateway. It ends normally after any failure, so the gateway goes on. */
const keeper = table<object, [], KeeperArgs>({
  label: 'entity pages',
  messages: [],
  handlers: {},
  init({ credentials, settle }, cx) {
    cx.job(
      (ended) => {
        const args = (reach: Reach) => settle({ credentials, reach, keeper: cx.self, ended })
        const spec = child({
          id: `entity-hosts-${cx.newId().slice(0, 13)}`,
          behaviour: finder,
          args,
          restart: 'temporary',
        })
        if (credentials !== undefined) return runOnOwnNode(cx, credentials, spec, ended)
        cx.spawn(spec)
        return new Promise<void>(() => {})
      },
      (outcome) => {
        if (!outcome.ok) settle(outcome.error as Error)
        cx.stop()
      },
    )
    return {}
  },
  exited: (_state, _notice, cx) => cx.stop(),
})

/** Resolves when the node has lost its connection, or `ended` has stopped it. */
async function runOnOwnNode(
  cx: Context,
  login: string,
  spec: ChildSpec,
  ended: AbortSignal,
): Promise<void> {
  const credentials = () => new TextEncoder().encode(login)
  const ports: Ports = {
    ...cx.ports,
    transport: { connect: (options) => cx.ports.transport.connect({ ...options, credentials }) },
    // The team's tasks can read the log of this node, so it must not be the gateway's.
    log: { write() {} },
  }
  let onFailure!: () => void
  const over = new Promise<void>((resolve) => {
    onFailure = () => resolve()
  })
  ended.addEventListener('abort', onFailure)
  const name = `pages-${cx.newId().slice(0, 8)}`
  const node = await startNode({
    ports,
    cluster: cx.cluster,
    name,
    kind: 'client',
    children: [spec],
    onFailure,
  })
  await over
  await node.stop()
}

const finder = table<Reach, [typeof GroupChanged], (reach: Reach) => void>({
  label: 'entity hosts',
  messages: [GroupChanged],
  init(found, cx) {
    const reach = { actors: actorsOf(cx), hosts: [] }
    watchGroup(cx, HOSTS_GROUP)
    found(reach)
    return reach
  },
  handlers: {
    GROUP_CHANGED(reach, { members }) {
      reach.hosts = members
    },
  },
})
