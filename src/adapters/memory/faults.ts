/** Faults of the in-memory network, for tests and simulations. The oldest rule applies first. */

/** One message from one connection's owner to another's. */
export interface Passing {
  /** Name of the publisher's transport: see `MemoryBroker.transport`. */
  readonly from: string
  /** Name of the receiver's transport. Absent before the broker has looked for receivers. */
  readonly to?: string
  readonly subject: string
  readonly reply?: string | undefined
  /** Must not be changed or kept. */
  readonly data: Uint8Array
}

/** Selects messages. `subjectMatches` of `subject-tree.ts` helps with wildcards. */
export type PassingFilter = (passing: Passing) => boolean

/** An active fault. */
export interface Fault {
  /** Number of affected messages. */
  readonly hits: number
  /** Ends it. Idempotent. */
  remove(): void
}

type Effect =
  | { readonly type: 'drop' }
  | { readonly type: 'delay'; readonly ms: number }
  | { readonly type: 'duplicate'; readonly afterMs: number }

interface Rule extends Fault {
  readonly filter: PassingFilter
  readonly effect: Effect
  hits: number
}

/** An undisturbed message: one copy, in order. */
const untouched: readonly number[] = [0]
const dropped: readonly number[] = []

export class Faults {
  readonly #rules = new Set<Rule>()

  /** Drops the matching messages silently. */
  drop(filter: PassingFilter): Fault {
    return this.#add(filter, { type: 'drop' })
  }

  /**
   * Delays the matching messages by `ms`, so that later ones overtake them. To slow down a whole
   * link in order, set the broker's `latencyMs`.
   */
  delay(filter: PassingFilter, ms: number): Fault {
    return this.#add(filter, { type: 'delay', ms })
  }

  /** Delivers the matching messages a second time, `afterMs` after the first. */
  duplicate(filter: PassingFilter, afterMs = 0): Fault {
    return this.#add(filter, { type: 'duplicate', afterMs })
  }

  /**
   * Silently cuts the connection between two names or groups of names. Connections to the broker
   * stay up, as when routes between its servers break.
   */
  partition(
    a: string | readonly string[],
    b: string | readonly string[],
    options: { readonly oneWay?: boolean } = {},
  ): Fault {
    const left = new Set([a].flat())
    const right = new Set([b].flat())
    return this.drop(
      ({ from, to = '' }) =>
        (left.has(from) && right.has(to)) || (!options.oneWay && right.has(from) && left.has(to)),
    )
  }

  /**
   * Silently isolates an owner. It still receives its own messages, and the broker still reports
   * requests without responders.
   */
  isolate(owner: string): Fault {
    return this.drop(({ from, to }) => (from === owner) !== (to === owner))
  }

  /** Ends all faults. */
  clear(): void {
    this.#rules.clear()
  }

  /**
   * The extra delay in ms of each copy that arrives, where 0 means in order.
   * Empty: it is lost.
   */
  deliveryDelays(passing: Passing): readonly number[] {
    if (this.#rules.size === 0) return untouched
    let delayMs = 0
    const copies: number[] = []
    for (const rule of this.#rules) {
      if (!rule.filter(passing)) continue
      rule.hits++
      if (rule.effect.type === 'drop') return dropped
      if (rule.effect.type === 'delay') delayMs += rule.effect.ms
      else copies.push(rule.effect.afterMs)
    }
    if (delayMs === 0 && copies.length === 0) return untouched
    return [delayMs, ...copies.map((afterMs) => delayMs + afterMs)]
  }

  #add(filter: PassingFilter, effect: Effect): Fault {
    const rule: Rule = { filter, effect, hits: 0, remove: () => this.#rules.delete(rule) }
    this.#rules.add(rule)
    return rule
  }
}
