/**
 * A node's connections to the broker. Messages on one connection do not wait for those on another.
 * So a flood of calls from outside does not delay messages between actors, and many nodes do not
 * delay the few that a lease depends on.
 */
import type { ParsedPid } from '../pid.ts'
import type { Connection, ConnectionStatus, Transport } from '../ports.ts'

export interface ConnectionOptions {
  /**
   * Names of separate broker connections for raw subjects, on which anybody may publish. A flood on
   * one lane delays neither messages between actors nor the other lanes. Subscriptions without a
   * valid lane use the first one. Default none: raw subjects share the actors' connection.
   */
  readonly lanes?: readonly string[]
  /**
   * Names of nodes that get a separate broker connection, so that urgent messages, such as lease extensions,
   * never wait behind others. Each of these nodes must name this one too. `log@*` names every node
   * from the first message to its actor `log`, or to one called `log-...`.
   */
  readonly near?: readonly string[]
}

export class Connections {
  /** For messages between actors. */
  readonly actors: Connection
  /** For messages between this node and its near ones, if they have their own. */
  readonly near: Connection | undefined
  readonly #lanes: ReadonlyMap<string, Connection>
  readonly #nearNodes: Set<string>
  /** Ids of the actors that make their nodes near. */
  readonly #nearActors: readonly string[]
  /** For raw subjects without a lane. */
  readonly #firstLane: Connection

  private constructor(
    actors: Connection,
    lanes: ReadonlyMap<string, Connection>,
    near: Connection | undefined,
    nearNodes: readonly string[],
  ) {
    const [firstLane = actors] = lanes.values()
    this.actors = actors
    this.near = near
    this.#lanes = lanes
    this.#firstLane = firstLane
    this.#nearNodes = new Set(nearNodes)
    this.#nearActors = nearNodes.flatMap((name) => /^(.+)@\*$/.exec(name)?.[1] ?? [])
  }

  /** Rejects if the broker cannot be reached, and then leaves no connection open. */
  static async open(
    transport: Transport,
    node: string,
    { lanes = [], near = [] }: ConnectionOptions,
  ): Promise<Connections> {
    const opened: Connection[] = []
    const connect = async (...purpose: readonly string[]) => {
      const connection = await transport.connect({ name: ['meseta', node, ...purpose].join(' ') })
      opened.push(connection)
      return connection
    }
    try {
      const actors = await connect()
      const own = new Map<string, Connection>()
      for (const lane of lanes) own.set(lane, await connect(lane))
      return new Connections(actors, own, near.length > 0 ? await connect('near') : undefined, near)
    } catch (error) {
      for (const each of opened) await each.close()
      throw error
    }
  }

  /** For raw subjects of that lane. */
  lane(name?: string): Connection {
    return (name !== undefined && this.#lanes.get(name)) || this.#firstLane
  }

  /** Called for each message to another node, before it is sent. */
  addressed({ id, node }: ParsedPid): void {
    for (const actor of this.#nearActors) {
      if (id.startsWith(actor) && (id === actor || id[actor.length] === '-'))
        this.#nearNodes.add(node)
    }
  }

  /** For messages to that node if it is a near one. */
  nearTo(node: string): Connection | undefined {
    return this.#nearNodes.has(node) ? this.near : undefined
  }

  onStatus(listener: (which: string, status: ConnectionStatus) => void): void {
    this.actors.onStatus((status) => listener('broker connection', status))
    this.near?.onStatus((status) => listener('broker connection among near nodes', status))
    for (const [lane, connection] of this.#lanes) {
      connection.onStatus((status) => listener(`broker connection for ${lane}`, status))
    }
  }

  /** Called when the connection for raw subjects without a lane is restored. */
  onReconnected(listener: () => void): void {
    this.#firstLane.onStatus(({ type }) => {
      if (type === 'reconnected') listener()
    })
  }

  async flush(): Promise<void> {
    await Promise.all(this.#all().map((each) => each.flush()))
  }

  async close(): Promise<void> {
    await Promise.all(this.#all().map((each) => each.close()))
  }

  #all(): Connection[] {
    return [this.actors, ...(this.near ? [this.near] : []), ...this.#lanes.values()]
  }
}
