/**
 * The entities that a node on trial hosts because the healthy nodes cannot serve them (trial.ts).
 *
 * A node on trial normally leaves all entities to the healthy nodes, which may have the former
 * code. But the health check may wait for the timers, mail or promises of an entity that only the
 * new code can run.
 *
 * An entity becomes a *suspect* when the node on trial writes the entity, or a message for it. If
 * the entity's healthy node then lists it as stuck, the entity is *unserved*, and the node on trial
 * hosts it. For example, the new code sends the new message `REFUND` to `order/42` at 0 s. At 1 s,
 * the healthy node lists that message as waiting, so the node on trial takes `order/42`.
 *
 * The node takes only entities of its later share: the entities that it will host once it is
 * healthy. So a health check that passes during the trial also passes afterwards.
 */
import { type EntityAddress, ListStuck, type Stuck } from '../../../../protocol/entities/index.ts'
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import type { Placement } from '../../client/placement.ts'
import { nameOf } from '../../store/record.ts'

/**
 * How long an entity stays a suspect. A healthy node tries an entity that has changed or has got
 * mail at once, and at the latest with its next look for work, which comes every 2 s. So an entity
 * that is not stuck after 5 s is being served.
 */
const SUSPECTED_MS = 5_000
/** The time-out for a healthy node's list of what is stuck. */
const LIST_MS = 2_000

interface UnservedHost {
  readonly cx: Context
  readonly placement: Placement
}

interface Suspect {
  readonly to: EntityAddress
  /** The node on trial has written the entity itself, and not only mail for the entity. */
  readonly isWritten: boolean
  /** When the suspicion ends, by the monotonic clock. */
  readonly untilMs: number
}

export class Unserved {
  readonly #host: UnservedHost
  readonly #added: (address: EntityAddress) => void
  /** The names of the unserved entities. */
  readonly #names = new Set<string>()
  /** By name: the entities about which the healthy nodes are asked. */
  readonly #suspects = new Map<string, Suspect>()
  /** The nodes whose answer is awaited. Each node gets one request at a time. */
  readonly #asked = new Set<Pid>()

  /** @param added is called for each entity that this node begins to host */
  constructor(host: UnservedHost, added: (address: EntityAddress) => void) {
    this.#host = host
    this.#added = added
  }

  get isEmpty(): boolean {
    return this.#names.size === 0
  }

  /**
   * Whether this node hosts the entity. The share may have changed since `add`, so it is checked.
   */
  has(address: EntityAddress): boolean {
    return this.#names.has(nameOf(address)) && this.#isInShare(address)
  }

  /** Begins to host an entity, unless the entity is outside this node's later share. */
  add(address: EntityAddress): void {
    if (this.has(address) || !this.#isInShare(address)) return
    this.#names.add(nameOf(address))
    this.#suspects.delete(nameOf(address))
    this.#added(address)
  }

  /**
   * Makes an entity a suspect for the next 5 s, after this node has written the entity or mail for
   * it. Only the healthy nodes know whether they can read what was written.
   */
  suspect(to: EntityAddress, written: 'record' | 'mail'): void {
    if (this.has(to) || !this.#isInShare(to)) return
    const isWritten = written === 'record' || this.#suspects.get(nameOf(to))?.isWritten === true
    const untilMs = this.#host.cx.monotonic() + SUSPECTED_MS
    this.#suspects.set(nameOf(to), { to, isWritten, untilMs })
  }

  /**
   * Drops the suspects whose time is over or that have no node, and asks the nodes of the others
   * what is stuck. trial.ts calls this about every 250 ms.
   */
  review(): void {
    const { cx, placement } = this.#host
    for (const [name, { to, untilMs }] of this.#suspects) {
      const other = placement.hostOf(to)
      if (other === undefined || untilMs < cx.monotonic()) this.#suspects.delete(name)
      else if (!this.#asked.has(other.pid)) this.#list(other.pid, 0)
    }
  }

  /** Reads a node's list of what is stuck, page by page, and hosts the suspects that are on it. */
  #list(other: Pid, offset: number): void {
    this.#asked.add(other)
    this.#host.cx.ask(other, ListStuck, { offset }, { timeoutMs: LIST_MS }, (outcome) => {
      this.#asked.delete(other)
      if (!outcome.ok) return
      const { stuck, more } = outcome.value
      for (const { to } of stuck.filter((each) => this.#isSuspected(each))) this.add(to)
      if (more && this.#suspects.size > 0) this.#list(other, offset + stuck.length)
    })
  }

  /**
   * Whether this node's writing can explain why a suspect is stuck. It can explain an unreadable
   * entity, and a single message that must wait, which has a `variable`. It explains a failure only
   * if this node wrote the entity itself: a promise that fails in a mere receiver of mail, for
   * example, has nothing to do with the new code.
   */
  #isSuspected({ to, kind, variable }: Stuck): boolean {
    const suspect = this.#suspects.get(nameOf(to))
    if (suspect === undefined) return false
    const isHeldMail = kind === 'old-mail' && variable !== undefined
    return isHeldMail || kind === 'unreadable' || (kind === 'failing' && suspect.isWritten)
  }

  #isInShare(address: EntityAddress): boolean {
    const { cx, placement } = this.#host
    return placement.laterHostOf(address)?.pid === cx.self
  }
}
