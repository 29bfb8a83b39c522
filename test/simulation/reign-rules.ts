/**
 * What leaders may do to agents. A leader with a lower epoch may do nothing (E2), one without a
 * lease for the whole time of the pings may not give up agents (E3), and agents that are gone do
 * not return (M1).
 */
import { Violation } from './history.ts'

/**
 * A master that was without its lease for longer has not heard its agents, and must ping them anew. It is
 * 3 s, plus 5 % for each of two clocks, in ms of true time.
 */
const lapseMsMax = 3300

interface Epochs {
  readonly epoch: number
  readonly known: number
}

export class ReignHistory {
  /** The last holder of the lease, since when, and when it last held it, ms of true time. */
  #reign = { master: '', sinceMs: 0, lastMs: 0 }
  /** Tasks that a former leader sent to an agent that already knew its successor, by agent. */
  readonly #stale = new Map<string, Set<string>>()
  /** Commands to agents by leader and agent, and whether a leader really gave them. */
  readonly #orders = new Map<string, boolean>()
  /** Ids of agents that were marked gone. */
  readonly #gone = new Set<string>()

  /**
   * Called at each step. A term continues if its lease was extended late, and nobody else had one.
   */
  leases(holder: string | undefined, nowMs: number): void {
    if (holder === undefined) return
    const { master, lastMs } = this.#reign
    const goesOn = holder === master && nowMs - lastMs <= lapseMsMax
    this.#reign = { master: holder, sinceMs: goesOn ? this.#reign.sinceMs : nowMs, lastMs: nowMs }
  }

  /**
   * A master asks its registry to mark an agent unreachable. `windowMs`: the duration of its pings.
   */
  givesUp(master: string, agent: string, nowMs: number, windowMs: number): void {
    const since = this.#reign.master === master ? this.#reign.sinceMs : nowMs
    if (nowMs - since < windowMs)
      throw new Violation(
        'E3',
        `${master} gives ${agent} up after it led for ${Math.round(nowMs - since)} ms of ${windowMs}`,
      )
  }

  /** An agent that knows the epoch `known` gets tasks from a leader with `epoch`. */
  launched(agent: string, tasks: readonly string[], { epoch, known }: Epochs): void {
    const stale = this.#stale.get(agent) ?? new Set()
    this.#stale.set(agent, stale)
    for (const task of tasks) {
      if (epoch < known) stale.add(task)
      else stale.delete(task)
    }
  }

  /** Tasks that an agent accepted. */
  holds(agent: string, tasks: Iterable<string>): void {
    const stale = this.#stale.get(agent)
    if (stale === undefined || stale.size === 0) return
    for (const task of tasks)
      if (stale.has(task))
        throw new Violation('E2', `${agent} took ${task} from a leader of the past`)
  }

  /** An agent that knows the epoch `known` gets a command from a leader with `epoch`. */
  ordered(agent: string, what: string, { epoch, known }: Epochs): void {
    const key = `${agent} ${what}`
    this.#orders.set(key, epoch >= known || this.#orders.get(key) === true)
  }

  /** An agent carries out a command, if it got one. */
  done(agent: string, what: string): void {
    if (this.#orders.get(`${agent} ${what}`) === false)
      throw new Violation('E2', `${agent} does what a leader of the past has said: ${what}`)
  }

  /**
   * Where a leader keeps its agents. `forgets`: its registry forgets agents that have long been
   * gone.
   */
  admits(
    { admitted, gone }: Record<'admitted' | 'gone', Iterable<string>>,
    forgets: boolean,
  ): void {
    for (const id of gone) this.#gone.add(id)
    for (const id of admitted) {
      if (this.#gone.has(id) && !forgets)
        throw new Violation('M1', `${id} was gone, and is admitted`)
    }
  }
}
