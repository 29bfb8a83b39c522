/**
 * Tells whether a program that only asks gets its answers. Its connection wants to know that when the broker has lost
 * routes, because the nodes that the program asks may be on either side of the cut.
 */
import type { Clock, Node, Outcome, Pid } from '../runtime/index.ts'
import { parsePid } from '../runtime/pid.ts'

/** How long a node has to show that it is there. */
export const PROBE_MS = 2_000
const NODES_MAX = 1000
/** Any other refusal is an answer. With the last two, a node says that it lacks its quorum. */
const unanswered = new Set(['TIMEOUT', 'DISCONNECTED', 'ENTITY_UNAVAILABLE', 'LOG_NOT_ELECTED'])

export class Answers {
  readonly #clock: Clock
  /** When a request to each node last ended. The latest is the last. */
  readonly #askedMs = new Map<string, number>()
  #missedMs: number | undefined
  /** Ends the pending check with false. */
  #interrupt: (() => void) | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Takes the outcome of each request. */
  note(to: Pid, outcome: Outcome<unknown>): void {
    const { node } = parsePid(to)
    this.#askedMs.delete(node)
    this.#askedMs.set(node, this.#clock.monotonic())
    if (this.#askedMs.size > NODES_MAX) this.#askedMs.delete(this.#askedMs.keys().next().value!)
    if (!outcome.ok && unanswered.has(outcome.error.code)) this.noteMissing()
  }

  /** A request has got no answer. */
  noteMissing(): void {
    this.#missedMs = this.#clock.monotonic()
    this.#interrupt?.()
  }

  /**
   * Whether all requests of this period were answered, and their nodes are still there. For a program that is idle,
   * its last requests count. Resolves with false as soon as that is known, and with true after `PROBE_MS`.
   */
  async check({ peers }: Node, periodMs: number): Promise<boolean> {
    const clock = this.#clock
    const startMs = clock.monotonic()
    const lastMs = [...this.#askedMs.values()].at(-1)
    const sinceMs = startMs - periodMs
    if (lastMs === undefined || (this.#missedMs !== undefined && this.#missedMs >= sinceMs))
      return false
    const nodes = [...this.#askedMs].flatMap(([node, ms]) =>
      ms >= Math.min(sinceMs, lastMs - PROBE_MS) ? node : [],
    )
    const hasSpoken = (node: string) => peers.peer(node).spokeMs > startMs
    // A node that has restarted also ends its probe, but with a frame of its own.
    const probes = nodes.map((node) =>
      peers.probe(node, () => clock.defer(() => hasSpoken(node) || this.#interrupt?.())),
    )
    const isQuiet = await this.#wait()
    for (const cancel of probes) cancel()
    return isQuiet && nodes.every(hasSpoken)
  }

  /** The same for a program whose requests are answered if this one is. */
  checkWith(request: () => Promise<unknown>): Promise<boolean> {
    return request().then(
      () => this.#wait(),
      () => false,
    )
  }

  /** Resolves with true after `PROBE_MS`, or with false if it is interrupted. */
  #wait(): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => resolve(true), PROBE_MS)
      this.#interrupt = () => {
        this.#clock.clearTimeout(timer)
        resolve(false)
      }
    })
  }

  /** Leaves no timer behind. */
  close(): void {
    this.noteMissing()
  }
}
