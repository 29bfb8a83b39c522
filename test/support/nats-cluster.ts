/**
 * Starts several nats-servers on this machine that form a cluster. Messages reach subscribers at all of
 * them, and clients of a lost server switch to another. Like a single server, a cluster delivers at most
 * once and in order for each publisher, and reports requests that nobody receives. Unlike a single one, it
 * takes a moment to learn of a subscription, and silently loses the messages between two servers when one
 * of them dies.
 */
import {
  type NatsServer,
  type NatsServerOptions,
  startNatsServer,
} from '../../src/adapters/nats/nats-server.ts'

export interface NatsClusterOptions extends Omit<NatsServerOptions, 'routes'> {
  /** Number of servers; a single one has no routes. `port` is that of the first. */
  readonly count: number
}

/** The servers, all ready when this is returned. */
export class NatsCluster {
  readonly #options: Omit<NatsServerOptions, 'port' | 'routes'>
  readonly #servers: NatsServer[]

  constructor(options: Omit<NatsServerOptions, 'port' | 'routes'>, servers: NatsServer[]) {
    this.#options = options
    this.#servers = servers
  }

  /** The current processes; some may have ended. */
  get servers(): readonly NatsServer[] {
    return this.#servers
  }

  get urls(): string[] {
    return this.#servers.map(({ url }) => url)
  }

  /**
   * Restarts the server with this index on its previous ports, after it has ended.
   * @throws NatsServerError `START_FAILED`, for example if another program uses the port
   */
  async restart(index: number): Promise<NatsServer> {
    const former = this.#servers[index]
    if (former === undefined) throw new RangeError(`there is no server ${index}`)
    const { port, routePort } = former
    const others = this.#servers.filter((other) => other !== former)
    const routes = routePort !== undefined && { port: routePort, to: others.map(routeOf) }
    const server = await startNatsServer({ ...this.#options, port, ...(routes && { routes }) })
    this.#servers[index] = server
    return server
  }

  /** Stops all servers. Idempotent. */
  async stop(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.stop()))
  }
}

/**
 * Starts servers that know each other.
 * @throws NatsServerError if one does not start; then none is left running
 */
export async function startNatsCluster(options: NatsClusterOptions): Promise<NatsCluster> {
  const { count, port, ...common } = options
  const servers: NatsServer[] = []
  try {
    for (let index = 0; index < count; index++) {
      servers.push(
        await startNatsServer({
          ...common,
          ...(index === 0 && port !== undefined && { port }),
          ...(count > 1 && { routes: { to: servers.map(routeOf) } }),
        }),
      )
    }
  } catch (error) {
    await Promise.all(servers.map((server) => server.stop()))
    throw error
  }
  return new NatsCluster(common, servers)
}

function routeOf({ url, routePort }: NatsServer): string {
  return `nats-route://${new URL(url).hostname}:${routePort}`
}
