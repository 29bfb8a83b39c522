/**
 * Tells whether an update of a type's code has reached all nodes for good. Only then may the new
 * code change the timers of entities that nobody asks (retiming.ts). Otherwise an update that
 * shortens an `after` from 30 days to 7 could expire thousands of orders, and then be reverted.
 *
 * The update is *complete* when this node knows all other nodes, every node that hosts the type has
 * the same code, and the former code is not expected back:
 * - In a service, the scheduler has confirmed that no automatic revert can follow.
 * - Among nodes that were started by hand, every *replica*, a node that stores the replicated
 *   state, is up, or has been awaited for an hour.
 */
import { resolve } from 'node:path'
import { AWAITS_UPDATE, UPDATED_FILE } from '../../../../protocol/work/entity-versions.ts'
import type { Context } from '../../../../src/runtime/index.ts'
import { reportProblems } from '../../../state/index.ts'
import type { Placement } from '../../client/placement.ts'
import type { Hosted } from '../../define/turn.ts'

/**
 * A replica that was started by hand and is down may return with the former code, so the replica is
 * awaited for this long. If 2 of 3 replicas have the new code and the third is down when the wait
 * begins at 12:00, the update counts as complete at 13:00.
 */
const ABSENCE_MS = 3_600_000

interface RolloutHost {
  readonly cx: Context
  readonly placement: Placement
}

export class Rollout {
  readonly #host: RolloutHost
  readonly #replicas: readonly string[]
  /** In a service: the file by which the scheduler says that no automatic revert can follow. */
  readonly #path: string | undefined
  /** The file at `#path` has been seen. */
  #isConfirmed = false
  /** `ABSENCE_MS` has passed, so missing replicas no longer count. */
  #hasAwaitedReplicas = false
  /** The types whose entities wait for the update to be complete. */
  readonly #awaited = new Set<Hosted>()

  constructor(host: RolloutHost, replicas: readonly string[]) {
    const { MESOS_SANDBOX: sandbox, MESETA_SERVICE: service } = host.cx.host.env()
    this.#host = host
    this.#replicas = replicas
    this.#path = sandbox && service !== undefined ? resolve(sandbox, UPDATED_FILE) : undefined
  }

  /**
   * Returns whether the update of this type is complete. If not, the type is remembered, and a
   * later call of `check` returns true once the update is complete.
   */
  demand(type: Hosted): boolean {
    if (this.#isComplete(type)) return true
    if (this.#awaited.has(type)) return false
    const { cx } = this.#host
    cx.log('info', `idle entities of ${type.label} get their new timers once all nodes are updated`)
    if (this.#awaited.size === 0 && this.#path === undefined)
      cx.after('absent replicas', ABSENCE_MS, () => (this.#hasAwaitedReplicas = true))
    this.#awaited.add(type)
    return false
  }

  /**
   * Called on each tick of the host. Returns true if an awaited update has become complete, so that
   * the host goes through its records again.
   */
  check(): boolean {
    if (this.#awaited.size === 0) return false
    this.#askScheduler()
    const complete = [...this.#awaited].filter((type) => this.#isComplete(type))
    for (const type of complete) this.#awaited.delete(type)
    if (this.#awaited.size === 0) this.#host.cx.cancel('absent replicas')
    return complete.length > 0
  }

  #isComplete(type: Hosted): boolean {
    const { placement } = this.#host
    const { label } = type
    const code = codeOf(type)
    if (
      !placement.knowsAll ||
      placement.hostsOf(label).some(({ codes }) => codes.get(label) !== code)
    )
      return false
    if (this.#path !== undefined) return this.#isConfirmed
    return this.#hasAwaitedReplicas || this.#replicas.every((node) => placement.hasNode(node))
  }

  /**
   * Looks for the scheduler's file, and reports to the scheduler whether this node still waits for
   * it. The result comes later, so only the next `check` uses it.
   */
  #askScheduler(): void {
    const { cx } = this.#host
    const path = this.#path
    if (path === undefined || this.#isConfirmed) return
    cx.job(
      () => cx.ports.disk.stat(path),
      (found) => {
        this.#isConfirmed ||= found.ok && found.value !== undefined
        reportProblems(cx, { [AWAITS_UPDATE as string]: Number(!this.#isConfirmed) })
      },
    )
  }
}

/**
 * Identifies the code of a type as `VERSION/CHECKSUM`, such as `2/abc`. The result differs between
 * two programs if their timers may differ.
 */
export function codeOf({ version, logic }: Hosted): string {
  return `${version}/${logic.checksum ?? ''}`
}
