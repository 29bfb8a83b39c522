/**
 * The order of waiting work. The role with the smallest share of the cluster goes first. Within a
 * role: the higher class, services before jobs, the owner and then the job with the smallest share,
 * the job that has gone longest without a launch, and the oldest. A share is the largest fraction that somebody has of any resource.
 */

import { ancestorsOf } from '../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  noAmounts,
  type SomeAmounts,
  totalOf,
} from '../../../src/workloads/fit/amounts.ts'
import { rolesOfName } from '../core/roles.ts'
import { groupsOf } from '../core/state.ts'
import type { Workload } from '../core/workload.ts'
import type { PlacementState, Waiter } from './state.ts'

/** The groups that want tasks, in no order. Forgets those that no longer do. */
export function waitersOf(state: PlacementState): Waiter[] {
  const waiters: Waiter[] = []
  const before = state.waits
  state.waits = new Map()
  state.excluded.clear()
  for (const group of groupsOf(state).filter(({ pending }) => pending.length > 0)) {
    const [obstacle] = state.hooks.flatMap((hook) => hook.obstacleOf(group) ?? [])
    if (obstacle !== undefined) {
      state.excluded.set(group.name, obstacle)
      continue
    }
    const workload = state.workloads.get(group.record) as Workload
    const wait = before.get(group.name) ?? {
      group,
      submittedMs: group.submittedMs ?? state.cx.now(),
      beganMs: state.cx.monotonic(),
      tries: 0,
      againMs: 0,
      isBehind: false,
      deferrals: 0,
      running: 0,
    }
    wait.group = group
    state.waits.set(group.name, wait)
    const role = rolesOfName(state.roles, group.name).main
    waiters.push({ group, workload, role, isLasting: workload.isLasting, wait })
  }
  return waiters
}

/** Counts the tasks of this scheduler. The masters also count other frameworks' tasks. */
export class Shares {
  readonly #state: PlacementState
  readonly #used = new Map<string, Amounts>()
  readonly #shares = new Map<string, number>()
  readonly #total: Amounts

  constructor(state: PlacementState) {
    this.#state = state
    const byWorkload = new Map<Workload, Amounts>()
    for (const { workload, task } of state.tasks.values()) {
      if (task.borrowed) continue
      const sum = byWorkload.get(workload) ?? noAmounts()
      byWorkload.set(workload, addAmounts(sum, workload.templateOf(task)))
    }
    this.#total = state.surveyor.last?.total ?? totalOf(byWorkload.values())
    for (const [workload, sum] of byWorkload) this.add(workload, sum)
  }

  add(workload: Workload, amounts: SomeAmounts): void {
    const role = rolesOfName(this.#state.roles, workload.document.name).main
    for (const key of [...levelsOf(role), ownerKey(role, workload), workloadKey(workload)]) {
      const used = addAmounts(this.#used.get(key) ?? noAmounts(), amounts)
      this.#used.set(key, used)
      this.#shares.set(
        key,
        Math.max(...AMOUNT_NAMES.map((name) => used[name] / (this.#total[name] || 1))),
      )
    }
  }

  /** The share of the role and those below it, from 0 to 1. */
  ofRole(role: string): number {
    return this.#of(role)
  }

  usedBy(role: string): Amounts {
    return this.#used.get(role) ?? noAmounts()
  }

  /** Sorts in place, the first in line first. */
  sort(waiters: Waiter[]): Waiter[] {
    const roles = [...new Set(waiters.map(({ role }) => role))].sort((a, b) =>
      this.#compareRoles(a, b),
    )
    const places = new Map(roles.map((role, index) => [role, index]))
    const served = new Map<Workload, number>()
    for (const { workload, wait } of waiters)
      served.set(workload, Math.max(served.get(workload) ?? -1, wait.servedMs ?? -1))
    // Or an array whose tasks have all ended for a larger task would take that task's room.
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

  #compareJobs({ role, workload: a }: Waiter, { workload: b }: Waiter): number {
    if (a === b) return 0
    return (
      (a.document.owner === b.document.owner
        ? 0
        : this.#of(ownerKey(role, a)) - this.#of(ownerKey(role, b))) ||
      this.#of(workloadKey(a)) - this.#of(workloadKey(b))
    )
  }

  /** Roles compete where their paths part, as in the allocator. Equal ones take turns. */
  #compareRoles(a: string, b: string): number {
    const { surveyor, servedMs } = this.#state
    const [left, right] = [levelsOf(a), levelsOf(b)]
    const level = left.findIndex((role, index) => role !== right[index])
    const [x = '', y = ''] = [left[level], right[level]]
    const weighted = (role: string) => this.#of(role) / (surveyor.last?.weights.get(role) ?? 1)
    const served = (role: string) => servedMs.get(role) ?? -1
    return weighted(x) - weighted(y) || served(x) - served(y) || (x < y ? -1 : 1)
  }

  #of(key: string): number {
    return this.#shares.get(key) ?? 0
  }
}

/** `a/b` gives `a`, `a/b` and `a/b/.`, which stands for its own tasks beside its subroles. */
export function levelsOf(role: string): string[] {
  return [...ancestorsOf(role).reverse(), role, `${role}/.`]
}

// Roles contain no spaces, so these keys differ from them.
function ownerKey(role: string, { document }: Workload): string {
  return `${role} ${document.owner ?? ''}`
}

function workloadKey({ record }: Workload): string {
  return ` ${record}`
}
