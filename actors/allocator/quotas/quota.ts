/**
 * Quotas are the guarantees and limits of top-level roles. A quota covers its role and all
 * subroles. A role never gets more than its limit. The headroom is the part of the free resources
 * that is held back for unmet guarantees, and the surplus is the rest.
 *
 * For example, `prod` has a guarantee of 10 CPUs and consumes 4, and 8 CPUs are free. The headroom
 * is 6 CPUs, so other roles may have the surplus of 2. No particular agent is held back: the
 * headroom is only a sum.
 *
 * All amounts are millis. The ledger updates them (charges.ts), but only while a quota exists.
 */
import type { QuotaConfig, ValueScalar } from '../../../protocol/v1/index.ts'
import { toMillis } from '../../../src/resources/index.ts'
import type { Minimum, ResourceNames } from '../bundles/bundle.ts'

/** The guarantee (a minimum) and the limit (a maximum) of a top-level role, with its subroles. */
export interface Quota {
  readonly role: string
  // All vectors have the same length. Names beyond that length are neither guaranteed nor limited.
  readonly guarantees: Float64Array
  /** Infinity: no limit. */
  readonly limits: Float64Array
  /** The role's reservations, whether used or not, and its plain resources in tasks and offers. */
  readonly consumed: Float64Array
  /**
   * The part of the limits that nominations keep for resources that have not come free yet. A
   * nomination for 8 CPUs that has 3 of them counts 3 in `consumed` and 5 here.
   */
  readonly nominated: Float64Array
  /** At least one guarantee is not met. */
  unmet: boolean
  /** The limits leave less than the cluster's minimum for an offer, so runs can skip the role. */
  exhausted: boolean
}

/** How much of an agent's free resources the quotas allow a role. */
export const NOTHING = 0
const SOME = 1
export const ALL = 2
export type QuotaFit = typeof NOTHING | typeof SOME | typeof ALL

export class Quotas {
  readonly #names: ResourceNames
  readonly #minimums: readonly Minimum[]
  readonly #byRole = new Map<string, Quota>()
  /** The free plain resources of all agents that are in service. */
  #free = new Float64Array(8)
  /** The headroom: the amounts that unmet guarantees still require. */
  #required = new Float64Array(8)
  /** Number of quotas with an unmet guarantee. */
  #unmet = 0

  constructor(names: ResourceNames, minimums: readonly Minimum[]) {
    this.#names = names
    this.#minimums = minimums
  }

  get size(): number {
    return this.#byRole.size
  }

  /** At least one guarantee is not met, so headroom is held back. */
  get pending(): boolean {
    return this.#unmet > 0
  }

  /** The quota that applies to a role: the quota of its top-level role. */
  of(role: string): Quota | undefined {
    if (this.#byRole.size === 0) return undefined
    const slash = role.indexOf('/')
    return this.#byRole.get(slash < 0 ? role : role.slice(0, slash))
  }

  [Symbol.iterator](): Iterator<Quota> {
    return this.#byRole.values()
  }

  /** Roles whose guarantees are not met. */
  get unmetRoles(): string[] {
    return [...this.#byRole.values()].filter(({ unmet }) => unmet).map(({ role }) => role)
  }

  /**
   * Replaces the quotas and resets all amounts. The caller then adds all totals and holdings again.
   */
  configure(configs: readonly QuotaConfig[]): void {
    for (const config of configs) {
      const quota = quotaOf(config, this.#names)
      if (quota === undefined) this.#byRole.delete(config.role)
      else this.#byRole.set(config.role, quota)
    }
    this.#free.fill(0)
    this.#required.fill(0)
    this.#unmet = 0
    for (const quota of this.#byRole.values()) {
      quota.consumed.fill(0)
      quota.unmet = false
      quota.exhausted = isExhausted(quota, this.#minimums)
      this.#widen(quota.guarantees.length)
      for (const [i, guarantee] of quota.guarantees.entries()) {
        this.#required[i]! += guarantee
        if (guarantee > 0) quota.unmet = true
      }
      if (quota.unmet) this.#unmet++
    }
  }

  /** Adds free resources, or subtracts them if `sign` is -1. */
  changeFree(amounts: Float64Array, sign: 1 | -1): void {
    this.#widen(amounts.length)
    for (let i = 0; i < amounts.length; i++) this.#free[i]! += sign * amounts[i]!
  }

  /** Charges resources to a quota, or refunds them if `sign` is -1. */
  charge(quota: Quota, amounts: Float64Array, sign: 1 | -1): void {
    const { guarantees, consumed } = quota
    const length = Math.min(amounts.length, consumed.length)
    for (let i = 0; i < length; i++) {
      const amount = amounts[i]!
      if (amount === 0) continue
      const before = Math.max(0, guarantees[i]! - consumed[i]!)
      consumed[i]! += sign * amount
      this.#required[i]! += Math.max(0, guarantees[i]! - consumed[i]!) - before
    }
    quota.exhausted = isExhausted(quota, this.#minimums)
    const unmet = isUnmet(quota)
    if (unmet === quota.unmet) return
    quota.unmet = unmet
    this.#unmet += unmet ? 1 : -1
  }

  /**
   * Writes to `kept` how much of an agent's free resources `plain` a role may have, and returns
   * whether that is nothing, some or all of them.
   *
   * A role may have what its limit and the surplus allow. With `toGuarantee`, it gets the unmet
   * part of its guarantee first. Take the example at the top, and an agent with all 8 free CPUs:
   * `prod` may have 6 + 2 CPUs, and another role 2. With `toGuarantee`, the result is `NOTHING` if
   * the agent has none of the resources that the guarantee lacks.
   */
  allow(
    quota: Quota | undefined,
    plain: Float64Array,
    toGuarantee: boolean,
    kept: Float64Array,
  ): QuotaFit {
    const known = quota === undefined ? 0 : quota.consumed.length
    let all = true
    let some = false
    let progress = !toGuarantee
    for (let i = 0; i < plain.length; i++) {
      const there = plain[i]!
      let guaranteed = 0
      let beyond = there
      if (i < known) {
        const consumed = quota!.consumed[i]! + quota!.nominated[i]!
        if (toGuarantee) {
          guaranteed = Math.min(there, Math.max(0, quota!.guarantees[i]! - consumed))
          if (guaranteed > 0) progress = true
        }
        const remaining = quota!.limits[i]! - consumed - guaranteed
        beyond = Math.min(there - guaranteed, Math.max(0, remaining))
      }
      if (this.#unmet > 0) beyond = Math.min(beyond, Math.max(0, this.surplus(i)))
      const keep = guaranteed + beyond
      kept[i] = keep
      if (keep < there) all = false
      if (keep > 0) some = true
    }
    if (!progress) return NOTHING
    return all ? ALL : some ? SOME : NOTHING
  }

  /**
   * How much more of a resource a role may have in the whole cluster: its own unmet guarantee plus
   * the surplus, within its limit. Infinity if no limit and no unmet guarantee restricts the role.
   */
  remaining(quota: Quota | undefined, name: number): number {
    if (this.required(name) === 0) return withinLimit(quota, name)
    return Math.min(withinLimit(quota, name), owed(quota, name) + Math.max(0, this.surplus(name)))
  }

  /**
   * Like `remaining`, once the roles of these quotas have freed these amounts. What a role frees
   * within its guarantee becomes headroom: if `prod` consumes 11 CPUs of a guarantee of 10 and
   * frees 3, other roles gain only 1.
   */
  remainingAfter(
    quota: Quota | undefined,
    name: number,
    freed: ReadonlyMap<Quota | undefined, number>,
  ): number {
    let required = this.required(name)
    let free = this.#free[name] ?? 0
    for (const [other, amount] of freed) {
      required += owed(other, name, amount) - owed(other, name)
      free += amount
    }
    const own = freed.get(quota) ?? 0
    const limit = withinLimit(quota, name) + own
    if (required === 0) return limit
    return Math.min(limit, owed(quota, name, own) + Math.max(0, free - required))
  }

  /** The amount that unmet guarantees still require. */
  required(name: number): number {
    return this.#required[name] ?? 0
  }

  /**
   * Free resources beyond the headroom. Negative if the free resources cannot meet all guarantees.
   */
  surplus(name: number): number {
    return (this.#free[name] ?? 0) - (this.#required[name] ?? 0)
  }

  #widen(length: number): void {
    if (length <= this.#free.length) return
    const wider = Math.max(length, this.#free.length * 2)
    const free = new Float64Array(wider)
    const required = new Float64Array(wider)
    free.set(this.#free)
    required.set(this.#required)
    this.#free = free
    this.#required = required
  }
}

/** How much of its guarantee a role lacks, once it has freed this amount. */
function owed(quota: Quota | undefined, name: number, freed = 0): number {
  const guarantee = quota?.guarantees[name] ?? 0
  return Math.max(0, guarantee - Math.max(0, (quota?.consumed[name] ?? 0) - freed))
}

/** Whether an unmet guarantee needs any of these amounts. */
export function helpsGuarantee({ guarantees, consumed }: Quota, amounts: Float64Array): boolean {
  const length = Math.min(amounts.length, consumed.length)
  for (let i = 0; i < length; i++) {
    if (amounts[i]! > 0 && guarantees[i]! > consumed[i]!) return true
  }
  return false
}

function isUnmet({ guarantees, consumed }: Quota): boolean {
  for (let i = 0; i < guarantees.length; i++) if (consumed[i]! < guarantees[i]!) return true
  return false
}

function isExhausted({ limits, consumed }: Quota, minimums: readonly Minimum[]): boolean {
  const withinLimits = (minimum: Minimum) =>
    minimum.every(([i, millis]) => i >= limits.length || limits[i]! - consumed[i]! >= millis)
  return minimums.length > 0 && !minimums.some(withinLimits)
}

/** Undefined for a config without guarantees and limits. */
function quotaOf(config: QuotaConfig, names: ResourceNames): Quota | undefined {
  const guaranteed = numbered(config.guarantees, names)
  const limited = numbered(config.limits, names)
  const length = 1 + Math.max(-1, ...[...guaranteed, ...limited].map(([number]) => number))
  if (length === 0) return undefined
  const guarantees = new Float64Array(length)
  for (const [number, millis] of guaranteed) guarantees[number] = millis
  const limits = new Float64Array(length).fill(Number.POSITIVE_INFINITY)
  for (const [number, millis] of limited) limits[number] = millis
  const { role } = config
  const consumed = new Float64Array(length)
  const nominated = new Float64Array(length)
  return { role, guarantees, limits, consumed, nominated, unmet: false, exhausted: false }
}

function numbered(amounts: Record<string, ValueScalar> | undefined, names: ResourceNames) {
  return Object.entries(amounts ?? {})
    .map(([name, { value }]) => [names.number(name), toMillis(value)] as const)
    .filter(([number]) => number >= 0)
}

/**
 * How much more of a resource the limit allows: 2 for a limit of 10, 5 consumed and 3 nominated.
 */
export function withinLimit(quota: Quota | undefined, name: number): number {
  const limit = quota?.limits[name] ?? Number.POSITIVE_INFINITY
  return Math.max(0, limit - (quota?.consumed[name] ?? 0) - (quota?.nominated[name] ?? 0))
}
