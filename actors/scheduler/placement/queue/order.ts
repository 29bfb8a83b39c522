/** The order of the queue: by shares (shares.ts), except that nothing moves ahead of work that has reserved. */
import type { Wait, Waiter } from '../waiter.ts'
import type { Standing } from './model.ts'
import { outranks } from './passing.ts'
import type { Shares } from './shares.ts'

/**
 * While room gathers for a large task, the shares of those whose tasks have ended fall. They would move
 * ahead, and take that room again. So only two kinds of work go before a waiter with a tenure: work that
 * outranks it, and work that has been ahead of it all along.
 */
export function inOrder(
  waiters: readonly Waiter[],
  shares: Shares,
  standings: ReadonlyMap<Wait, Standing>,
): Waiter[] {
  const byShares = shares.sort([...waiters])
  const positionOf = ({ wait }: Waiter) => standings.get(wait)?.position ?? Number.POSITIVE_INFINITY
  const holders = byShares
    .map((waiter, index) => ({ waiter, index, position: positionOf(waiter) }))
    .filter(({ waiter }) => standings.get(waiter.wait)?.tenure !== undefined)
    .sort((a, b) => a.position - b.position)
  if (holders.length === 0) return byShares
  const tiers = byShares.map((waiter, index) => {
    const position = positionOf(waiter)
    const at = holders.findIndex(
      (holder) =>
        holder.waiter === waiter ||
        outranks(waiter, holder.waiter) ||
        (position < holder.position && index < holder.index),
    )
    const tier = at < 0 ? 2 * holders.length : 2 * at + Number(holders[at]?.waiter === waiter)
    return { waiter, tier }
  })
  return tiers.sort((a, b) => a.tier - b.tier).map(({ waiter }) => waiter)
}
