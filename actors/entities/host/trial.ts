/**
 * An instance that an update has started is on trial until it has passed its health check. If it never does, the update
 * is reverted, and the former code must still read every entity. So it leaves each type to the other nodes, as long
 * as one of them hosts that type and is not on trial itself.
 *
 * It still takes and stores the requests that those nodes are too old for. Its health check may send one, and looks like
 * any other caller. It need not own such an entity, because each commit expects the record that it has read.
 */
import { resolve } from 'node:path'
import { FetchVariable, RESTORING, STATE_NODES } from '../../../protocol/state.ts'
import { HEALTHY_MARK, ON_TRIAL } from '../../../protocol/work/entity-versions.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Placement } from '../client/placement.ts'

const CHECK_MS = 250
const STATE_MS = 2_000
/** A node that is missing from the group counts as gone once this one has reached the state for so long without it. */
const ABSENCE_MS = 10_000

interface Host {
  readonly cx: Context
  readonly state: Pid
  readonly types: ReadonlyMap<string, unknown>
  readonly placement: Placement
  readonly mayTakeOver: boolean
}

export class Trial {
  isOver: boolean
  /** The labels that it leaves to other nodes. */
  #withheld: readonly string[]
  /** Monotonic: since when the state answers, and one of those has no other host. */
  #aloneSinceMs: number | undefined
  readonly #host: Host
  readonly #changed: () => void

  constructor(host: Host, changed: () => void) {
    const { MESOS_SANDBOX: sandbox, [ON_TRIAL]: isOnTrial } = host.cx.host.env()
    this.#host = host
    this.#changed = changed
    this.isOver = !sandbox || !isOnTrial
    this.#withheld = this.isOver ? [] : [...host.types.keys()]
    if (!this.isOver) this.#check(resolve(sandbox!, HEALTHY_MARK))
  }

  withholds(label: string): boolean {
    return this.#withheld.includes(label)
  }

  /** It writes only what the other nodes are too old for. A caller that remembers its node's former process sends more. */
  mayWrite(label: string, versionMin: number): boolean {
    if (!this.withholds(label)) return true
    const others = this.#othersOf(label)
    return others.length > 0 && others.every(({ versions }) => versions.get(label)! < versionMin)
  }

  #othersOf(label: string) {
    return this.#host.placement.hostsOf(label).filter(({ isOnTrial }) => !isOnTrial)
  }

  #check(path: string): void {
    const { cx } = this.#host
    cx.job(
      () => cx.ports.disk.stat(path),
      (found) => {
        if (found.ok && found.value !== undefined) return this.#end()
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

  #review(then: () => void): void {
    const { cx, state, types, placement, mayTakeOver } = this.#host
    const served = [...types.keys()].filter((label) => this.#othersOf(label).length > 0)
    const nodes = cx.host.env()[STATE_NODES]?.split(',') ?? []
    const knowsAll = placement.knowsAll && nodes.every((node) => placement.hasNode(node))
    const hasWaited = cx.monotonic() - (this.#aloneSinceMs ?? cx.monotonic()) >= ABSENCE_MS
    const isSure = mayTakeOver && (knowsAll || hasWaited)
    this.#withhold(isSure ? served : [...new Set([...served, ...this.#withheld])])
    if (this.#withheld.length === served.length) {
      this.#aloneSinceMs = undefined
      return void then()
    }
    // A node that is cut off sees no others either, and may reach the state again before it sees them.
    cx.ask(state, FetchVariable, { name: RESTORING }, { timeoutMs: STATE_MS }, ({ ok }) => {
      this.#aloneSinceMs = ok ? (this.#aloneSinceMs ?? cx.monotonic()) : undefined
      then()
    })
  }

  #withhold(labels: readonly string[]): void {
    const taken = this.#withheld.filter((label) => !labels.includes(label))
    if (taken.length === 0 && labels.length === this.#withheld.length) return
    for (const label of taken)
      this.#host.cx.log('info', `hosts ${label} before it is healthy, because no other node can`)
    this.#withheld = labels
    this.#changed()
  }
}
