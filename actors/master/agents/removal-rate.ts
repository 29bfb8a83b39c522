/**
 * Limits the rate of removals. If most agents stop answering at once, the cause is more likely the
 * network or the master than the agents. With `agent_removal_rate_limit` they are marked
 * unreachable one at a time. Agents that answer before their turn are spared, and do not use up a
 * turn. With `recovery_agent_removal_limit` a new leader exits if too many agents are missing.
 */

import { MesetaError } from '../../../protocol/errors.ts'
import { parseDuration } from '../../../src/base/input/duration.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import type { MasterState, Removal } from '../books/state.ts'

/** Removes at once if there is no limit. A repeated request keeps its place in the queue. */
export function removeInTurn(state: MasterState, key: string, removal: Removal, cx: Context): void {
  const { options, removals } = state
  if (!removals.waiting.has(key)) count(state, 'master/slave_unreachable_scheduled')
  removals.waiting.set(key, removal)
  takeTurns(state, removalIntervalMs(options.agent_removal_rate_limit), cx)
}

function takeTurns(state: MasterState, intervalMs: number, cx: Context): void {
  const { removals } = state
  for (const [key, removal] of removals.waiting) {
    if (removals.nextMs > cx.monotonic()) break
    removals.waiting.delete(key)
    if (!removal.isDue()) {
      count(state, 'master/slave_unreachable_canceled')
      continue
    }
    removals.nextMs = cx.monotonic() + intervalMs
    removal.begin()
  }
  if (removals.waiting.size === 0) return
  cx.after('next removal', removals.nextMs - cx.monotonic(), () => takeTurns(state, intervalMs, cx))
}

/**
 * Parses `10/1mins` or `10/min`, ten a minute, into the time between removals; `''` sets no limit.
 * @throws MesetaError USAGE if it cannot be read
 */
export function removalIntervalMs(limit: string): number {
  if (limit.trim() === '') return 0
  const [, count, time = ''] = /^\s*(\d+)\s*\/\s*(.+)$/.exec(limit) ?? []
  const duration = parseDuration(/^[a-z]/i.test(time) ? `1${time}` : time)
  const intervalMs = duration.ok ? duration.value / Number(count) : Number.NaN
  if (Number.isFinite(intervalMs) && intervalMs > 0) return intervalMs
  const problem = `'${limit}' must be COUNT/TIME, as in 10/1mins`
  throw new MesetaError('USAGE', { problem: `agent_removal_rate_limit: ${problem}` })
}

/**
 * Parses `50%` into 0.5.
 * @throws MesetaError USAGE if it cannot be read
 */
export function parsePercent(limit: string): number {
  const [, digits] = /^\s*(\d+(?:\.\d+)?)\s*%\s*$/.exec(limit) ?? []
  const percent = Number(digits)
  if (percent <= 100) return percent / 100
  const problem = `recovery_agent_removal_limit: '${limit}' must be 0% to 100%`
  throw new MesetaError('USAGE', { problem })
}
