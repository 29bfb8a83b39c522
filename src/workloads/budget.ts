/** How many instances a change may add or end: numbers, or percentages of the current count. */
import { ok } from '../../protocol/result.ts'
import { type Field, integer, mustBe, percent } from './fields.ts'

/** A percentage stays text, as `25%`, because the count may change. */
export type Limit = number | string

export interface Budget {
  readonly surge: Limit
  readonly min_available?: Limit | undefined
  /** Only in a stored document whose `surge` nobody chose, and whose instances share files. */
  readonly ignores_surge?: boolean
}

export const limit: Field<Limit> = {
  read(value) {
    const number = integer(0).read(value)
    if (number.ok) return number
    const share = typeof value === 'string' && value.includes('%') ? percent().read(value) : number
    return share.ok
      ? ok(`${share.value}%`)
      : mustBe('a number of instances, or a percentage of them, as in 25%', value)
  },
}

/**
 * The numbers for a count of instances. Percentages are rounded so that they hold. If they would
 * allow no change at all, one instance is added.
 */
export function budgetOf(
  update: Budget,
  count: number,
): { readonly surge: number; readonly minimum: number } {
  const minimum = numberOf(update.min_available ?? count, count, Math.ceil)
  const surge = update.ignores_surge ? 0 : numberOf(update.surge, count, Math.floor)
  const isStuck = surge === 0 && minimum >= count && typeof update.surge === 'string'
  return { surge: isStuck ? 1 : surge, minimum }
}

/** How many instances must stay available. Without a surge, one has to end before any can start. */
export function minimumAvailable(
  update: Budget,
  count: number,
  surge = budgetOf(update, count).surge,
): number {
  return Math.max(0, Math.min(budgetOf(update, count).minimum, count + surge - 1))
}

function numberOf(limit: Limit, count: number, round: (value: number) => number): number {
  return typeof limit === 'number' ? limit : round((count * Number.parseFloat(limit)) / 100)
}
