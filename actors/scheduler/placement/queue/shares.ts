/**
 * Sorts the waiters by fair share. A *share* is the largest fraction that somebody uses of any
 * resource, as in Dominant Resource Fairness (DRF). With 10 of 100 cpus and 2 of 4 GPUs, the share
 * is 0.5.
 *
 * A waiter is *served* when it starts a task, or claims room in the current decision.
 *
 * The role with the smallest share for its weight goes first. Within a role, the first difference
 * decides:
 * 1. the higher *class*, which users set to say what matters more. `rank` has it as a number: 0 for
 *    spare, 1 for normal and 2 for preferred. It counts only within a role, so it cannot take
 *    another role's share;
 * 2. a service (`isLasting`) before a job;
 * 3. among jobs: the owner with the smaller share, then the job with the smaller share, then the
 *    job that was served longer ago;
 * 4. the earlier submission, so that later work does not pass equal work that already waits.
 *
 * Example: `eng` has a share of 0.4 and the weight 2, and `lab` has 0.3 and the weight 1. All
 * waiters of `eng` go first, because 0.2 is less than 0.3.
 *
 * docs/share/teams.md states this order to users, so a change here is a change of the product.
 */

import { ancestorsOf } from '../../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  noAmounts,
  type SomeAmounts,
  totalOf,
} from '../../../../src/workloads/fit/amounts.ts'
import type { Books } from '../../core/books.ts'
import { rolesOfName, type WorkloadRoles } from '../../core/roles.ts'
import type { ClusterSurvey } from '../../core/survey.ts'
import type { Workload } from '../../core/workload.ts'
import type { Waiter } from '../waiter.ts'

/**
 * What shares are computed from. `books` has the scheduler's tasks, and `surveyor.last` the
 * master's figures.
 */
export interface ShareFacts {
  readonly books: Books
  readonly roles: WorkloadRoles
  readonly surveyor: { readonly last: Pick<ClusterSurvey, 'total' | 'weights'> | undefined }
  /** By level of a role (`levelsOf`): when a task last started there, on the monotonic clock. */
  readonly servedMs: ReadonlyMap<string, number>
}

/**
 * Turns are numbered from here on. The number exceeds any monotonic time, so a turn in this
 * decision sorts after every start in an earlier decision.
 */
const TURNS_FROM = 2 ** 50

type Key = string | Workload

/**
 * The shares during one decision. Only the tasks of this scheduler count, because this order only
 * divides room among the scheduler's own work. The masters decide between the scheduler and other
 * frameworks. A *key* names somebody with a share: a level of a role, an owner within a role, or a
 * workload.
 */
export class Shares {
  readonly #facts: ShareFacts
  readonly #used = new Map<Key, Amounts>()
  readonly #shares = new Map<Key, number>()
  readonly #total: Amounts
  /** By key: the number of the last *turn*, a call of `add`, in which the key got room. */
  readonly #turns = new Map<Key, number>()
  #turn = TURNS_FROM

  constructor(facts: ShareFacts) {
    const { books, surveyor } = facts
    this.#facts = facts
    // Until a master has told the cluster's size in a *survey*, the sum of the scheduler's own
    // tasks stands in for that size. The shares are then too large, but can still be compared.
    this.#total =
      surveyor.last?.total ?? totalOf([...books.byWorkload.values()].map(({ used }) => used))
    for (const [workload, { used }] of books.byWorkload) this.#count(workload, used, 1)
  }

  /**
   * Counts `tasks` tasks that the waiter has started in this decision, or has claimed room for. A
   * claim counts like a start, or one waiter could claim all free room without its share growing.
   */
  add({ workload }: Waiter, amounts: SomeAmounts, tasks: number): void {
    this.#turn++
    for (const key of this.#count(workload, amounts, tasks)) this.#turns.set(key, this.#turn)
  }

  /**
   * The share of the role together with its subroles, without the weight. It can exceed 1 if the
   * cluster's size is unknown or out of date.
   */
  ofRole(role: string): number {
    return this.#of(role)
  }

  /** Sorts the waiters in place, the first in line first. */
  sort(waiters: Waiter[]): Waiter[] {
    if (waiters.length < 2) return waiters
    const roles = [...new Set(waiters.map(({ role }) => role))].sort((a, b) =>
      this.#compareRoles(a, b),
    )
    const places = new Map(roles.map((role, index) => [role, index]))
    const served = new Map<Workload, number>()
    for (const { workload, wait } of waiters) {
      const lastMs = this.#turns.get(workload) ?? wait.servedMs ?? -1
      served.set(workload, Math.max(served.get(workload) ?? -1, lastMs))
    }
    // Between jobs with equal shares, the job that was served longer ago goes first. Example: an
    // array, which is a job of many like tasks, has more to start, but its running tasks have all
    // just ended. A newer job waits with one large task. Both have the share 0, and by submission
    // alone the array would take the room again.
    const compareTurns = (a: Waiter, b: Waiter) => served.get(a.workload)! - served.get(b.workload)!
    return waiters.sort(
      (a, b) =>
        places.get(a.role)! - places.get(b.role)! ||
        b.workload.rank - a.workload.rank ||
        Number(b.isLasting) - Number(a.isLasting) ||
        (a.isLasting ? 0 : this.#compareJobs(a, b) || compareTurns(a, b)) ||
        a.wait.submittedMs - b.wait.submittedMs,
    )
  }

  /**
   * Negative if role `a` has the smaller share for its weight. The roles are compared at the level
   * where their paths part (`partingLevels`), so a role gains nothing by having many subroles.
   */
  compareShares(a: string, b: string): number {
    const weighted = (role: string) =>
      this.#of(role) / (this.#facts.surveyor.last?.weights.get(role) ?? 1)
    const [x, y] = partingLevels(a, b)
    return weighted(x) - weighted(y)
  }

  /** Adds the tasks to every key that they count in, and returns those keys. */
  #count(workload: Workload, amounts: SomeAmounts, tasks: number): Key[] {
    const role = rolesOfName(this.#facts.roles, workload.document.name).main
    const keys = [...levelsOf(role), ownerKey(role, workload), workload]
    for (const key of keys) {
      addAmounts(this.#used.getOrInsertComputed(key, noAmounts), amounts, tasks)
      this.#shares.delete(key)
    }
    return keys
  }

  /**
   * Compares two jobs of one role. Owners come first, so a user with 100 jobs gets no more than a
   * user with one.
   */
  #compareJobs({ role, workload: a }: Waiter, { workload: b }: Waiter): number {
    if (a === b) return 0
    return (
      (a.document.owner === b.document.owner
        ? 0
        : this.#of(ownerKey(role, a)) - this.#of(ownerKey(role, b))) || this.#of(a) - this.#of(b)
    )
  }

  /**
   * Of two roles with equal shares, the role that was served longer ago goes first, so that such
   * roles take turns. The name comes last, and only makes the order definite.
   */
  #compareRoles(a: string, b: string): number {
    const [x, y] = partingLevels(a, b)
    const served = (role: string) => this.#turns.get(role) ?? this.#facts.servedMs.get(role) ?? -1
    return this.compareShares(a, b) || served(x) - served(y) || (x < y ? -1 : 1)
  }

  /** The dominant share of a key. The value is cached until the key gets a task. */
  #of(key: Key): number {
    const known = this.#shares.get(key)
    if (known !== undefined) return known
    const used = this.#used.get(key) ?? noAmounts()
    const share = Math.max(...AMOUNT_NAMES.map((name) => used[name] / (this.#total[name] || 1)))
    this.#shares.set(key, share)
    return share
  }
}

/**
 * The levels in which a task of the role counts. `a/b` gives `a`, `a/b` and `a/b/.`. The last level
 * stands for the role's own tasks, which compete with subroles such as `a/b/c`.
 */
export function levelsOf(role: string): string[] {
  return [...ancestorsOf(role).reverse(), role, `${role}/.`]
}

/**
 * The first levels at which two roles differ. `eng/web` and `eng/db` compete as themselves, but
 * `eng/web` and `lab` compete as `eng` and `lab`.
 */
function partingLevels(a: string, b: string): [string, string] {
  const left = levelsOf(a)
  const right = levelsOf(b)
  const level = left.findIndex((role, index) => role !== right[index])
  return [left[level] ?? '', right[level] ?? '']
}

// A role contains no space, so the key of an owner cannot collide with a role.
function ownerKey(role: string, { document }: Workload): string {
  return `${role} ${document.owner ?? ''}`
}
