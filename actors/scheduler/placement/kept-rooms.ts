/**
 * Finds the *kept room*: room that the master keeps on an agent for a waiting task of the
 * scheduler, because smaller tasks of other frameworks keep overtaking that task. The master calls
 * this a nomination.
 *
 * Example: a task needs 8 cpus, and the master has kept 6 for it on host a so far. The user reads
 * "room is being kept for it on a (still missing: 2 cpus) until other tasks end".
 *
 * The result only explains a wait. So the scheduler asks the master only when a user wants to know
 * why work waits.
 */
import { ExplainOffers, type OfferExplanation } from '../../../protocol/operator/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import {
  type Amounts,
  addAmounts,
  excessOf,
  noAmounts,
  toAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import { nextTemplateOf, type TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { readList } from '../core/requests.ts'
import { topRoleOf } from '../core/roles.ts'

/**
 * The master is asked only if some work has waited this long. Most work starts sooner, and then the
 * answer to the user needs no further request.
 */
export const KEPT_AFTER_MS = 1000
/** An answer of the master is reused for `FRESH_MS`, and explains nothing after `OUTDATED_MS`. */
const FRESH_MS = 500
const OUTDATED_MS = 5000
/** A user waits for the explanation, and should not wait long for a master that is down. */
const TIMEOUT_MS = 1000
const LISTED_MAX = 3

export class KeptRooms {
  readonly #cx: Context
  readonly #readers: Array<() => void> = []
  #found: readonly OfferExplanation[] = []
  #readMs = Number.NEGATIVE_INFINITY

  constructor(cx: Context) {
    this.#cx = cx
  }

  /**
   * Calls `then` once the kept rooms are known, or the master has failed to answer. Concurrent
   * callers share one request.
   */
  whenFresh(frameworkId: string, then: () => void): void {
    if (this.#cx.monotonic() - this.#readMs < FRESH_MS) return void then()
    if (this.#readers.push(then) > 1) return
    const end = (explanations: readonly OfferExplanation[]) => {
      this.#found = explanations.filter(({ nomination }) => nomination !== undefined)
      this.#readMs = this.#cx.monotonic()
      for (const reader of this.#readers.splice(0)) reader()
    }
    const fields = { explain_offers: { framework_id: { value: frameworkId }, nominated: true } }
    readList(
      this.#cx,
      ExplainOffers,
      () => end([]),
      ({ explain_offers }) => end(explain_offers.explanations),
      { fields, timeoutMs: TIMEOUT_MS },
    )
  }

  /** Whether the master has recently said that it keeps room for any task of the scheduler. */
  get areAny(): boolean {
    return this.#found.length > 0 && this.#cx.monotonic() - this.#readMs <= OUTDATED_MS
  }

  /**
   * The total size of the tasks of a top-level role for which room is kept. Room for 2 tasks of
   * 4 cpus gives 8 cpus.
   */
  neededIn(top: string): Amounts {
    const sum = noAmounts()
    for (const { role, nomination } of this.areAny ? this.#found : [])
      if (topRoleOf(role) === top)
        addAmounts(sum, toAmounts(nomination!.resources), nomination!.tasks)
    return sum
  }

  /**
   * The rooms that are kept for tasks with this role and the size of the group's next task. The
   * master does not know groups (services, and runs of jobs), so two groups with equal tasks get
   * the same rooms.
   */
  like(group: TaskGroup, role: string): KeptRoom[] {
    if (!this.areAny) return []
    // Disk is not compared, because the request to the master also includes the disk of new
    // volumes.
    const wanted = { ...toAmounts(launchAmounts(nextTemplateOf(group))), disk: 0 }
    return this.#found.flatMap(({ role: own, agent_id, hostname, nomination }) => {
      const amounts = { ...toAmounts(nomination!.resources), disk: 0 }
      const isSame = own === role && !excessOf(amounts, wanted) && !excessOf(wanted, amounts)
      return isSame ? { agentId: agent_id.value, hostname, missing: nomination!.missing } : []
    })
  }
}

export interface KeptRoom {
  readonly agentId: string
  readonly hostname: string
  /** By resource: how much is not free yet. */
  readonly missing: Readonly<Record<string, number | undefined>>
}

/**
 * The reason for work that has room kept by the master, or reserved by the scheduler's queue. With
 * 5 rooms, the message names 3 hosts and "2 more". Undefined without rooms.
 */
export function explainRooms(
  rooms: readonly KeptRoom[],
  advisesPreemption: boolean,
): Reason | undefined {
  if (rooms[0] === undefined) return undefined
  const listed = rooms.slice(0, LISTED_MAX).map(roomText)
  if (rooms.length > LISTED_MAX) listed.push(`${rooms.length - LISTED_MAX} more`)
  const advice = advisesPreemption ? ' (preemption would be faster if they are of other roles)' : ''
  const message = `room is being kept for it on ${listed.join(', ')} until other tasks end${advice}`
  return because('HOLDS_RESOURCES', message, { host: rooms[0].hostname })
}

function roomText(room: KeptRoom): string {
  const missing = Object.entries(room.missing).flatMap(([name, exact = 0]) => {
    const amount = Number(exact.toFixed(3))
    if (amount === 0) return []
    return name === 'mem' || name === 'disk' ? `${amount} MB of ${name}` : `${amount} ${name}`
  })
  const state = missing.length > 0 ? `still missing: ${missing.join(' and ')}` : 'complete'
  return `${room.hostname} (${state})`
}
