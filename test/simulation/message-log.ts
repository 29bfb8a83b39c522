/**
 * The message log: every message to an actor, as it arrives, passed to the watchers. It covers each
 * node from its start, and leaves out the runtime's own messages, except answers.
 */
import { isDeepStrictEqual } from 'node:util'
import { encode, unpack } from '../../protocol/encoding/codec.ts'
import { type Envelope, type Outcome, REPLY } from '../../src/runtime/actor/envelope.ts'
import type { Cluster } from './cluster.ts'
import { Violation } from './history.ts'
import type { SimulatedHost } from './host.ts'

/**
 * Called before the actor gets the message; must not change `body`. A returned function is called
 * with the answer, unless that is a refusal.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: most watchers return nothing
export type Watcher = (host: SimulatedHost, envelope: Envelope) => Awaiting | void
export type Awaiting = (value: unknown) => void

/** One in this many messages between nodes is checked (S6). */
const sampledOf = 50

/** S6: a message does not change when it is sent over the wire again. */
export function checkCodec({ type, body }: Pick<Envelope, 'type' | 'body'>): void {
  if (!isDeepStrictEqual(unpack(encode(body)), body))
    throw new Violation('S6', `${type} is changed by the codec: ${JSON.stringify(body)}`)
}

export class MessageLog {
  readonly #cluster: Cluster
  readonly #watchers = new Map<string, readonly Watcher[]>()
  /** Watchers that wait for an answer, by the sender of the request. */
  readonly #awaited = new Map<string, readonly Awaiting[]>()
  /** Number of messages from other nodes so far. */
  #remote = 0

  /**
   * Watchers by type of message. Exceptions are reported to the cluster, and no host may be running
   * yet.
   */
  constructor(cluster: Cluster, watchers: Iterable<readonly [type: string, watcher: Watcher]>) {
    this.#cluster = cluster
    for (const [type, watcher] of watchers)
      this.#watchers.set(type, [...(this.#watchers.get(type) ?? []), watcher])
    cluster.onLife((host) => this.#attach(host))
  }

  #attach(host: SimulatedHost): void {
    host.node?.intercept((envelope) => {
      try {
        if (envelope.remote && ++this.#remote % sampledOf === 0) checkCodec(envelope)
        if (envelope.type === REPLY) this.#answered(envelope)
        const all: Awaiting[] = []
        for (const watcher of this.#watchers.get(envelope.type) ?? []) {
          const awaiting = watcher(host, envelope)
          if (awaiting) all.push(awaiting)
        }
        if (all.length > 0) this.#awaited.set(`${envelope.from} ${envelope.ask}`, all)
      } catch (error) {
        this.#cluster.trouble ??= error as Error
      }
      return 'deliver'
    })
  }
  #answered({ to, ask, body }: Envelope): void {
    const key = `${to} ${ask}`
    const awaiting = this.#awaited.get(key)
    if (awaiting === undefined) return
    this.#awaited.delete(key)
    const outcome = body as Outcome<unknown>
    if (outcome.ok) for (const each of awaiting) each(outcome.value)
  }
}
