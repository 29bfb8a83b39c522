/**
 * Quotas of roles. The consumption of a role includes its subroles. It consists of reservations,
 * whether used or not, and all other resources in use.
 *
 * Without `force`, the master refuses changes that cannot be satisfied: a role already uses more
 * than the new limits, or all guarantees together exceed the resources of the registered agents.
 * Right after a failover, few agents are registered.
 */

import { UpdateQuota } from '../../../protocol/allocator/index.ts'
import { fail } from '../../../protocol/errors.ts'
import { ok } from '../../../protocol/result.ts'
import type { QuotaConfig, ValueScalar } from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  addQuantities,
  containsQuantities,
  filter,
  formatScalar,
  fromMillis,
  isHierarchical,
  isInSubtree,
  isRevocable,
  type Quantities,
  quantitiesOf,
  resources,
  roleNameError,
  subtractQuantities,
  toMillis,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { rescindAll } from '../books/offers.ts'
import { store } from '../books/registry.ts'
import type { MasterState, Offer } from '../books/state.ts'
import type { Usage } from '../books/surveys.ts'
import { type Answer, type Body, invalid } from './answer.ts'
import { type Accounts, accountsOf, consumedBy, isPlain } from './roles.ts'
import { survey } from './usage.ts'

/** UPDATE_QUOTA: writes all of the configurations or none. */
export function updateQuota(
  state: MasterState,
  { quota_configs: configs, force = false }: Body<'UPDATE_QUOTA'>,
  answer: Answer,
  cx: Context,
): undefined {
  const wrong = quotaProblem(configs)
  if (wrong !== undefined) return answer(invalid(`update_quota.quota_configs${wrong}`))
  const quota_configs = configs.map(({ role, guarantees, limits }) =>
    defined({ role, guarantees, limits }),
  )
  const rescindForAll = function* (usage: Usage) {
    const accounts = yield* accountsOf(state, usage)
    for (const config of quota_configs) yield* rescindOffersForQuota(state, accounts, config, cx)
    answer(ok({}))
  }
  const write = (): undefined => {
    store(state, [{ type: 'UPDATE_QUOTA', quota_configs }], cx, () => {
      cx.send(state.allocator, UpdateQuota, { quota_configs })
      survey(state, rescindForAll, cx)
    })
  }
  if (force) return write()
  const checkAgainstUsage = function* (usage: Usage) {
    const accounts = yield* accountsOf(state, usage)
    const excess = yield* excessProblem(state, usage, accounts, configs)
    if (excess === undefined) write()
    else answer(fail('NOT_AVAILABLE', { problem: excess }))
  }
  survey(state, checkAgainstUsage, cx)
}

/** Megabytes for mem and disk, units for the others. */
const AMOUNT_MAX = 10 ** 12
const MEGABYTES_MAX = 2 ** 40
/** Smallest amount above 0. */
const AMOUNT_MIN = 0.001

/** Why the configurations are invalid in themselves; begins with the place. */
function quotaProblem(configs: readonly QuotaConfig[]): string | undefined {
  if (configs.length === 0) return ': must contain a role'
  const seen = new Set<string>()
  for (const [index, { role, guarantees = {}, limits = {} }] of configs.entries()) {
    const fieldPath = `[${index}]`
    const problem = roleNameError(role)
    if (problem !== undefined) return `${fieldPath}.role: ${problem}`
    if (isHierarchical(role)) return `${fieldPath}.role: only roles without '/' can have a quota`
    if (seen.has(role)) return `${fieldPath}.role: duplicate role ${role}`
    seen.add(role)
    const amount =
      amountProblem(`${fieldPath}.guarantees`, guarantees) ??
      amountProblem(`${fieldPath}.limits`, limits)
    if (amount !== undefined) return amount
    for (const [name, { value }] of Object.entries(guarantees)) {
      const limit = Object.hasOwn(limits, name) ? limits[name]! : undefined
      if (limit !== undefined && value > limit.value) {
        return `${fieldPath}.guarantees.${name}: must not be above the limit`
      }
    }
  }
  return undefined
}

function amountProblem(
  fieldPath: string,
  amounts: Record<string, ValueScalar>,
): string | undefined {
  for (const [name, { value }] of Object.entries(amounts)) {
    const max = name === 'mem' || name === 'disk' ? MEGABYTES_MAX : AMOUNT_MAX
    if (value === 0 || (value >= AMOUNT_MIN && value <= max)) continue
    return `${fieldPath}.${name}: must be 0 or from ${AMOUNT_MIN} to ${max}`
  }
  return undefined
}

function millisOf(amounts: Record<string, ValueScalar> = {}): Quantities {
  return new Map(Object.entries(amounts).map(([name, { value }]) => [name, toMillis(value)]))
}

/** Why the cluster cannot satisfy the configurations now. */
function* excessProblem(
  state: MasterState,
  { totals }: Usage,
  accounts: Accounts,
  configs: readonly QuotaConfig[],
): Generator<void, string | undefined> {
  for (const { role, limits } of configs) {
    const consumed = consumedBy(accounts, role)
    for (const [name, millis] of millisOf(limits)) {
      const used = consumed.get(name) ?? 0
      if (used <= millis) continue
      return `${role} already uses ${amount(used)} ${name}, more than ${amount(millis)}`
    }
  }
  const quotas = new Map(state.registry.quotas)
  for (const config of configs) quotas.set(config.role, config)
  const guaranteed = [...quotas.values()]
    .map(({ guarantees }) => millisOf(guarantees))
    .reduce(addQuantities, new Map())
  const there = new Map<string, number>()
  for (const [total, times] of totals) {
    for (const [name, millis] of quantitiesOf(filter(total, (each) => !isRevocable(each)))) {
      there.set(name, (there.get(name) ?? 0) + millis * times)
    }
    yield
  }
  for (const [name, millis] of guaranteed) {
    const available = there.get(name) ?? 0
    if (millis <= available) continue
    return `guarantees would total ${amount(millis)} ${name}, but the agents have ${amount(available)}`
  }
  return undefined
}

function amount(millis: number): string {
  return formatScalar(fromMillis(millis))
}

/**
 * Rescinds offers to the role until it is within its limits, then offers to other roles for its
 * guarantees.
 */
function* rescindOffersForQuota(
  state: MasterState,
  accounts: Accounts,
  { role, guarantees, limits }: QuotaConfig,
  cx: Context,
): Generator<void, void> {
  let consumed = consumedBy(accounts, role)
  const own: Offer[] = []
  const others: Offer[] = []
  for (const offer of state.offers.values()) {
    if (isInSubtree(offer.share.role, role)) own.push(offer)
    else others.push(offer)
    yield
  }
  for (const offer of own) {
    consumed = addQuantities(consumed, plainOf(offer))
    yield
  }
  const within = millisOf(limits)
  const surplus: Offer[] = []
  for (const offer of own) {
    const plain = plainOf(offer)
    const isOver = [...plain.keys()].some((name) => {
      const limit = within.get(name)
      return limit !== undefined && (consumed.get(name) ?? 0) > limit
    })
    if (isOver) {
      consumed = subtractQuantities(consumed, plain)
      surplus.push(offer)
    }
    yield
  }
  yield* rescindAll(state, surplus, cx)
  const missing = subtractQuantities(millisOf(guarantees), consumed)
  let freed: Quantities = new Map()
  const needed: Offer[] = []
  for (const offer of others) {
    if (containsQuantities(freed, missing)) break
    const plain = plainOf(offer)
    if ([...missing.keys()].some((name) => plain.has(name))) {
      freed = addQuantities(freed, plain)
      needed.push(offer)
    }
    yield
  }
  yield* rescindAll(state, needed, cx)
}

function plainOf({ share }: Offer): Quantities {
  return quantitiesOf(resources(share.resources.filter(isPlain)))
}
