/**
 * All accounts of one decision of the queue. The accounts of a role's limit and of the cluster are
 * the *quotas* (account.ts).
 *
 * Each task that starts, or that claims room, is subtracted from its accounts. Each reservation
 * sets a part aside. So the accounts say what the work earlier in the queue leaves to a want.
 *
 * An account begins with what other frameworks leave (the capacity), less what the scheduler's own
 * tasks use (the books). An account is opened on first use, because most decisions touch few of a
 * large cluster's agents.
 */
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  atLeastNothing,
  excessOf,
  noAmounts,
  toAmounts,
  totalOf,
} from '../../../../src/workloads/fit/amounts.ts'
import { topRoleOf } from '../../core/roles.ts'
import { isEnding, type TaskRecord } from '../../core/task-records.ts'
import { Account, leastOf, placesIn, type ReservedRoom, UNLIMITED } from './account.ts'
import { type Capacity, consumedBy, type Host, unusedGuarantees } from './capacity.ts'
import type { DecisionInput, Want } from './model.ts'
import { endsInTime, mayPass, mayUseHeld, type PassingFacts } from './passing.ts'
import type { Shares } from './shares.ts'
import { hasFixedPort, portsOf } from './slots.ts'

export class Accounts implements PassingFacts {
  readonly input: DecisionInput
  readonly capacity: Capacity
  readonly shares: Shares
  readonly #agents = new Map<Host, Account>()
  readonly #limits = new Map<string, Account>()
  readonly #cluster: Account | undefined

  constructor(input: DecisionInput, capacity: Capacity, shares: Shares) {
    this.input = input
    this.capacity = capacity
    this.shares = shares
    this.#cluster = capacity.guarantees.size > 0 ? this.#openCluster() : undefined
    // An instance that has just crashed claims its former room before any waiter has a turn.
    for (const { agentId, role, size } of input.restarts) {
      for (const account of this.of(role, agentId)) {
        addAmounts(account.free, size, -1)
        account.isClaimed = true
      }
    }
  }

  agent(host: Host): Account {
    return this.#agents.get(host) ?? this.#agents.getOrInsert(host, this.#openAgent(host))
  }

  /** The account of the limit of the role's top-level role. Undefined if there is no limit. */
  limit(role: string): Account | undefined {
    const top = topRoleOf(role)
    if (!this.capacity.limits.has(top)) return undefined
    return this.#limits.getOrInsertComputed(top, () => this.#openLimit(top))
  }

  /** The accounts that a task of the role needs room in, whichever agent the task gets. */
  quotas(role: string): Account[] {
    return [this.limit(role), this.#cluster].filter((each) => each !== undefined)
  }

  /** The accounts that a task of the role counts in on this agent. */
  of(role: string, agentId: string): Account[] {
    const host = this.capacity.byId.get(agentId)
    return [...(host ? [this.agent(host)] : []), ...this.quotas(role)]
  }

  /**
   * What the want's role will have in the account when the ending tasks are gone, beside all holds.
   * An amount may be negative. A role can always have its guarantee.
   */
  freeAfterEnds({ role }: Want, account: Account): Amounts {
    const free = account.withExclusive(role, { ...account.free })
    const guarantee = account === this.#cluster && this.capacity.guarantees.get(topRoleOf(role))
    if (guarantee) {
      const unused = addAmounts(toAmounts(guarantee), this.consumedNow(topRoleOf(role)), -1)
      for (const name of AMOUNT_NAMES)
        if (guarantee[name]) free[name] = Math.max(free[name], unused[name])
    }
    for (const size of account.held.values()) addAmounts(free, size, -1)
    return addAmounts(free, account.ending)
  }

  /**
   * What the task may take of an account. It leaves what other waiters hold, unless it is of a
   * higher class in their role. Each reservation that the task may not pass (passing.ts)
   * cuts the free room down to that reservation's *extra* room, which the reserving work will not
   * need.
   *
   * Example: 3 cpus are free, and a reservation has 2 extra. A task that may pass gets 3, and any
   * other task 2.
   */
  leftFor(want: Want, account: Account): Amounts {
    const left = account.freeFor(want.role)
    if (account.held.size > 0 && !(account === this.#cluster && this.isGuaranteed(want))) {
      const then = addAmounts({ ...left }, account.ending)
      for (const [holder, size] of account.held)
        if (!mayUseHeld(want.waiter, holder)) addAmounts(then, size, -1)
      Object.assign(left, leastOf(left, then))
      const kept = account.heldPorts.filter(({ waiter }) => !mayUseHeld(want.waiter, waiter))
      if (kept.length > 0 && account.portsFor(want, kept) < portsOf(want).length) return noAmounts()
    }
    for (const reserved of account.held.has(want.waiter) ? [] : account.reservedRooms) {
      if (mayPass(want, reserved, this)) continue
      const extra = isOfRole(want, reserved)
        ? reserved.extra
        : account.withExclusive(want.role, extraOfOtherRole(want, reserved))
      Object.assign(left, leastOf(left, extra))
    }
    return atLeastNothing(left)
  }

  /** Number of tasks of this size for which all the quotas have room. Infinity without quotas. */
  placesInQuotas(want: Want, quotas = this.quotas(want.role)): number {
    return Math.min(...quotas.map((each) => placesIn(this.leftFor(want, each), want.size)))
  }

  /**
   * Subtracts one task that starts on the agent, or claims room there. Returns the accounts that
   * were charged.
   *
   * The task also uses up the extra room of each reservation, unless its time limit ends before the
   * reserving work starts. With 2 extra cpus, a task of 1 cpu without a time limit leaves 1.
   */
  take(want: Want, agentId: string): Account[] {
    const charged = this.of(want.role, agentId)
    for (const account of charged) {
      const taken = account.take(want)
      for (const reserved of account.reservedRooms) {
        if (endsInTime(want, reserved, this.input.nowMs)) continue
        const guaranteed = reserved.guaranteedExtra.get(topRoleOf(want.role)) ?? noAmounts()
        const covered = leastOf(guaranteed, taken)
        const rest = addAmounts({ ...taken }, covered, -1)
        addAmounts(guaranteed, covered, -1)
        addAmounts(reserved.extra, isOfRole(want, reserved) ? want.size : rest, -1)
        addAmounts(reserved.sharedExtra, rest, -1)
      }
    }
    return charged
  }

  /**
   * Whether the task could run on the host if the host had room. The host must satisfy the task's
   * `place` rules, have its features, and be neither barred nor closed for the task. A task with
   * the fixed port 80 also rules out a host on which a task of this scheduler has port 80, unless
   * that task is being stopped, or `isGone` says that it will be.
   */
  suits(want: Want, { id, agent }: Host, isGone?: (task: TaskRecord) => boolean): boolean {
    if (agent.mismatch(want.request) !== undefined) return false
    for (const { task } of (hasFixedPort(want) && this.input.books.byAgent.get(id)?.tasks) || [])
      if (blocksPort(want, task) && !isGone?.(task)) return false
    return !this.input.isClosed(want.waiter, id)
  }

  /** The hosts to consider: the one host that the task is tied to, or else all hosts. */
  hostsFor(want: Want): readonly Host[] {
    const id = onlyAgentOf(want)
    if (id === undefined) return this.capacity.hosts
    const host = this.capacity.byId.get(id)
    return host === undefined ? [] : [host]
  }

  /**
   * Whether the want stays within the guarantee of its top-level role. Only the resources count
   * that the want uses and that the guarantee names, and there must be at least one.
   *
   * Example: a role has a guarantee of 1 GPU, and uses nothing. A task with 1 GPU and 8 cpus is
   * guaranteed. A task with 2 GPUs is not, and neither is a task without GPUs.
   */
  isGuaranteed({ role, size, count }: Want): boolean {
    const top = topRoleOf(role)
    const guarantee = this.capacity.guarantees.get(top)
    const covered = AMOUNT_NAMES.filter((name) => size[name] > 0 && (guarantee?.[name] ?? 0) > 0)
    if (covered.length === 0) return false
    const after = addAmounts(this.consumedNow(top), size, count)
    return covered.every((name) => !excessOf(after, { [name]: guarantee?.[name] }))
  }

  /** `consumedBy`, with the starts and claims of this decision. Call it only if a role has a guarantee. */
  consumedNow(top: string): Amounts {
    const consumed = consumedBy(this.capacity, this.input.books, top)
    for (const { role, size } of this.#cluster!.taken)
      if (topRoleOf(role) === top) addAmounts(consumed, size)
    return consumed
  }

  #openAgent(host: Host): Account {
    const { books, offered } = this.input
    const usage = books.byAgent.get(host.id)
    const free = addAmounts({ ...host.size }, usage?.used ?? {}, -1)
    const offers = offered.get(host.id)
    if (offers !== undefined) {
      // Offers are newer than the capacity, and what they contain is certainly free. If the
      // capacity and the books leave 2 cpus but 6 are on offer, another framework's task has ended,
      // and 6 are free.
      const certain = totalOf(offers.values())
      for (const { amounts } of host.exclusive) addAmounts(certain, amounts, -1)
      for (const name of AMOUNT_NAMES) free[name] = Math.max(free[name], certain[name])
    }
    return new Account(free, host.exclusive, usage?.tasks ?? [], host)
  }

  /** With a limit of 10 cpus and 7 consumed, 3 are free. A resource without a limit is infinite. */
  #openLimit(top: string): Account {
    const { capacity, input } = this
    const free = leastOf(UNLIMITED, capacity.limits.get(top) ?? {})
    addAmounts(free, consumedBy(capacity, input.books, top), -1)
    // Resources that Mesos has reserved for the role count as consumed even while idle. A task can
    // use them without consuming more, so they are exclusive room on top of `free`.
    const exclusive = capacity.exclusive.filter(({ role }) => topRoleOf(role) === top)
    return new Account(free, exclusive, input.books.byTopRole.get(top)?.tasks ?? [])
  }

  /**
   * Example: 10 cpus are idle, and `eng` uses 2 of a guarantee of 6. Then 4 cpus are exclusive to
   * `eng`, and 6 are free for all.
   */
  #openCluster(): Account {
    const { capacity, input } = this
    const { all } = input.books
    const free = addAmounts({ ...capacity.size }, all.used, -1)
    const unused = unusedGuarantees(capacity, input.books)
    for (const { amounts } of unused) addAmounts(free, amounts, -1)
    return new Account(free, [...capacity.exclusive, ...unused], all.tasks)
  }
}

/**
 * The only agent that can run the task: the agent with its data, or the agent that the request
 * names, as for a global service. Undefined if the task may run anywhere.
 */
export function onlyAgentOf({ request: { binding, agentId } }: Want): string | undefined {
  return binding?.used ? binding.agent_id : agentId
}

/** Whether the task has a fixed port of the want, and is not being stopped. */
export function blocksPort(want: Want, task: TaskRecord): boolean {
  const ports = Object.values(task.ports)
  return !isEnding(task) && portsOf(want).some((each) => ports.includes(each))
}

/** Whether the task has the same top-level role as the reserving work. */
function isOfRole({ role }: Want, { reservation }: ReservedRoom): boolean {
  return topRoleOf(role) === topRoleOf(reservation.want.role)
}

/** What a reservation leaves to a task of another top-level role, apart from exclusive room. */
function extraOfOtherRole({ role }: Want, reserved: ReservedRoom): Amounts {
  const shared = atLeastNothing(leastOf(reserved.extra, reserved.sharedExtra))
  return addAmounts(shared, reserved.guaranteedExtra.get(topRoleOf(role)) ?? {})
}
