/**
 * Keeps a node with unproven code away from the entities.
 *
 * A node that an update has started is *on trial* until it has passed its health check. If the node
 * never passes, the update is reverted, and the former code must still be able to read every
 * entity. So a node on trial *withholds* each type: it leaves the type's entities to the other
 * nodes, as long as a *healthy* node, one that is not on trial, hosts that type. For example, while
 * a node with version 2 of `order` is on trial, its request to `order/42` goes to a node with
 * version 1, and the stored entity keeps version 1.
 *
 * The node on trial still does the work that the healthy nodes cannot do. Its health check may need
 * that work, and cannot be told from any other caller. The healthy nodes decide what that work is:
 * the node on trial takes a request that they refuse (forwarding.ts), and hosts an entity that they
 * cannot serve (unserved.ts).
 *
 * Two nodes may then have the same entity in memory. That is safe, because each commit expects the
 * version of the record that its node has read. Of two such commits, the second fails.
 */
import { resolve } from 'node:path'
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import { FetchVariable, RESTORING, STATE_NODES } from '../../../../protocol/state/index.ts'
import { HEALTHY_MARK, ON_TRIAL } from '../../../../protocol/work/entity-versions.ts'
import type { Pid } from '../../../../src/runtime/index.ts'
import type { EntityRecord } from '../../store/record.ts'
import type { Request } from '../turns/requests.ts'
import { type Forwarder, Forwarding } from './forwarding.ts'
import { Unserved } from './unserved.ts'

/** How often a node on trial looks for the file that marks it healthy, and at the other nodes. */
const CHECK_MS = 250
/** The time-out of the request that tests whether this node reaches the replicated state. */
const STATE_MS = 2_000
/**
 * A node that this node cannot see counts as gone once this node has reached the replicated state
 * for so long without seeing it. If the last healthy host of `order` vanishes at 12:00:00, this
 * node hosts `order` from about 12:00:10 on.
 */
const ABSENCE_MS = 10_000

interface TrialHost extends Forwarder {
  readonly state: Pid
  /** False while this node stops, and just after its start, when it still listens for others. */
  readonly mayTakeOver: boolean
  activate(address: EntityAddress): { ask(request: Request): void; wake(): void }
  /** Makes the host look for waiting mail, the stored messages between entities. */
  mailTaken(): void
}

export class Trial {
  /** True once the node is healthy, and from the start for a node that was never on trial. */
  isOver: boolean
  /** The labels (names) of the types that this node leaves to other nodes. */
  #withheld: readonly string[]
  /**
   * Since when, by the monotonic clock, a withheld type has no healthy host although the replicated
   * state answers.
   */
  #aloneSinceMs: number | undefined
  readonly #host: TrialHost
  readonly #changed: () => void
  readonly #forwarding: Forwarding
  readonly #unserved: Unserved

  /** @param changed is called when the trial ends, or the set of withheld types changes */
  constructor(host: TrialHost, changed: () => void) {
    const { MESOS_SANDBOX: sandbox, [ON_TRIAL]: isOnTrial } = host.cx.host.env()
    this.#host = host
    this.#changed = changed
    this.#unserved = new Unserved(host, (address) => {
      host.activate(address).wake()
      host.mailTaken()
    })
    this.#forwarding = new Forwarding(host, (request, isUnreadable) => {
      const { to } = request.attempt
      if (isUnreadable) this.#unserved.add(to)
      host.activate(to).ask(request)
    })
    this.isOver = !sandbox || !isOnTrial
    this.#withheld = this.isOver ? [] : [...host.types.keys()]
    if (!this.isOver) this.#check(resolve(sandbox!, HEALTHY_MARK))
  }

  withholds(label: string): boolean {
    return this.#withheld.includes(label)
  }

  /** Whether this node hosts an entity of a withheld type, because no healthy node can serve it. */
  hosts(address: EntityAddress): boolean {
    return this.#unserved.has(address)
  }

  /** Gives a request to its entity: on a healthy node if the entity is withheld, or else here. */
  route(request: Request): void {
    const { to } = request.attempt
    if (this.withholds(to.entity) && !this.hosts(to)) this.#forwarding.forward(request)
    else this.#host.activate(to).ask(request)
  }

  /**
   * Returns a copy of a record that was just loaded, if the healthy nodes still serve the entity.
   * While this node only answers questions, its commits keep that form, and not the migrated one.
   * Returns undefined if the form need not stay, as when the healthy nodes cannot read it anyway.
   */
  originalOf(address: EntityAddress, record: EntityRecord): EntityRecord | undefined {
    const { entity } = address
    if (!this.withholds(entity) || this.hosts(address)) return undefined
    return this.#isTooNew(entity, record.version) ? undefined : { ...record }
  }

  /**
   * Notes that this node has stored an entity in the form of its own code. If this node has version
   * 2 and all healthy nodes have version 1, they cannot read the entity, so this node hosts it from
   * now on, if the entity will be its own after the trial. Otherwise only the healthy nodes can
   * tell whether they can read the entity, and they are asked (unserved.ts).
   */
  wrote(address: EntityAddress): void {
    const { entity } = address
    if (!this.withholds(entity)) return
    if (this.#isTooNew(entity, this.#host.types.get(entity)!.version)) this.#unserved.add(address)
    else this.#unserved.suspect(address, 'record')
  }

  /**
   * Notes that this node has stored a message for `to`, which the former code may not understand.
   */
  mailed(to: EntityAddress): void {
    if (this.withholds(to.entity)) this.#unserved.suspect(to, 'mail')
  }

  /** Whether the type has healthy hosts, and each of them has a lower version than `version`. */
  #isTooNew(label: string, version: number): boolean {
    const healthy = this.#host.placement.healthyHostsOf(label)
    return healthy.length > 0 && healthy.every(({ versions }) => versions.get(label)! < version)
  }

  /**
   * Ends the trial if the file at `path` exists. Otherwise reviews it, and plans the next check.
   */
  #check(path: string): void {
    const { cx } = this.#host
    cx.job(
      () => cx.ports.disk.stat(path),
      (found) => {
        if (found.ok && found.value !== undefined) return this.#end()
        this.#forwarding.review()
        this.#unserved.review()
        // The healthy nodes tell only each other of new mail, so this node must look for its own.
        if (!this.#unserved.isEmpty) this.#host.mailTaken()
        this.#review(() => cx.after('trial', CHECK_MS, () => this.#check(path), { upkeep: true }))
      },
    )
  }

  #end(): void {
    this.isOver = true
    this.#withheld = []
    this.#host.cx.log('info', 'this instance is healthy, and takes its share of the entities')
    this.#changed()
  }

  /**
   * Decides which types to withhold. A type with a healthy host is always withheld. This node takes
   * over a type without a healthy host only if it is sure that there is none: it sees every node of
   * the replicated state, or has waited for 10 s (`ABSENCE_MS`).
   */
  #review(then: () => void): void {
    const { cx, state, types, placement, mayTakeOver } = this.#host
    const served = [...types.keys()].filter((label) => placement.healthyHostsOf(label).length > 0)
    const nodes = cx.host.env()[STATE_NODES]?.split(',') ?? []
    const knowsAll = placement.knowsAll && nodes.every((node) => placement.hasNode(node))
    const hasWaited = cx.monotonic() - (this.#aloneSinceMs ?? cx.monotonic()) >= ABSENCE_MS
    const isSure = mayTakeOver && (knowsAll || hasWaited)
    this.#withhold(isSure ? served : [...new Set([...served, ...this.#withheld])])
    if (this.#withheld.length === served.length) {
      this.#aloneSinceMs = undefined
      return void then()
    }
    // A node that is cut off sees no other nodes either, and may reach the replicated state again
    // before it sees them. So the 10 s count only while the replicated state answers, and a failure
    // restarts them. The value of the variable does not matter.
    cx.ask(state, FetchVariable, { name: RESTORING }, { timeoutMs: STATE_MS }, ({ ok }) => {
      this.#aloneSinceMs = ok ? (this.#aloneSinceMs ?? cx.monotonic()) : undefined
      then()
    })
  }

  /** Replaces the withheld types. If they have changed, tells the host. */
  #withhold(labels: readonly string[]): void {
    const taken = this.#withheld.filter((label) => !labels.includes(label))
    if (taken.length === 0 && labels.length === this.#withheld.length) return
    for (const label of taken)
      this.#host.cx.log('info', `hosts ${label} before it is healthy, because no other node can`)
    this.#withheld = labels
    this.#changed()
  }
}
