/**
 * Lends the offers whose time is up. The allocator decides how long each stays exclusive, and the
 * master only adds the delays that are not the holder's fault. See docs/internals/lending.md.
 */
import type { EndProtection, RescindLent } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context } from '../../../src/runtime/index.ts'
import {
  BACKLOG_MS_MAX,
  CHECK_MS,
  EXCLUSIVE_MS,
  PATIENCE_FACTOR,
  PATIENCE_MS_MAX,
} from '../../allocator/index.ts'
import { lendOffers, takeOffers } from '../books/lending.ts'
import { type Framework, isActive, type MasterState, type Offer } from '../books/state.ts'

/** Calls have waited this long for the master. Frameworks are not to blame for that. */
export function noteBacklog(state: MasterState, waitedMs: number, cx: Context): void {
  const untilMs = cx.monotonic() + Math.min(BACKLOG_MS_MAX, PATIENCE_FACTOR * waitedMs)
  state.backlogUntilMs = Math.max(state.backlogUntilMs, untilMs)
}

/** The time that the master may need to catch up with the calls. */
function backlogOf({ backlogUntilMs }: MasterState, nowMs: number): number {
  return Math.max(0, backlogUntilMs - nowMs)
}

/** How long calls have waited lately. A pause of the whole backlog would prolong each short burst. */
export function recentWaitOf(state: MasterState, nowMs: number): number {
  return backlogOf(state, nowMs) / PATIENCE_FACTOR
}

/** Checks for overdue offers for as long as there are exclusive ones. */
export function awaitOverdue(state: MasterState, cx: Context): void {
  const { offers, options } = state
  if (options.exclusive_offers || state.awaitsOverdue || offers.lent === offers.size) return
  state.awaitsOverdue = true
  const dueMs = cx.monotonic() + CHECK_MS
  cx.after('overdue offers', CHECK_MS, () => {
    state.awaitsOverdue = false
    if (state.frameworks.size > 1 && offers.lent < offers.size) lendOverdue(state, dueMs, cx)
    awaitOverdue(state, cx)
  })
}

function lendOverdue(state: MasterState, dueMs: number, cx: Context): void {
  const nowMs = cx.monotonic()
  // If this check is late, the master has stalled, and answers may be waiting to be read.
  const stallMs = nowMs - dueMs
  const backlogMs = backlogOf(state, nowMs)
  const oldest = state.offers.oldestByFramework()
  const frameworks = [...state.frameworks.values()]
  const [quickest, second] = frameworks
    .filter(takesOffers)
    .map((framework) => {
      const unansweredMs = nowMs - (oldest.get(framework) ?? nowMs)
      return { framework, answerMs: Math.max(framework.answerMs, unansweredMs) }
    })
    .sort((a, b) => a.answerMs - b.answerMs)
  const patienceWith = (holder: Framework) => {
    const rival = quickest?.framework === holder ? second : quickest
    if (rival === undefined) return Number.POSITIVE_INFINITY
    const patienceMs = PATIENCE_FACTOR * (rival.answerMs + stallMs)
    return backlogMs + Math.min(PATIENCE_MS_MAX, Math.max(EXCLUSIVE_MS, patienceMs))
  }
  lendOffers(state, state.offers.overdue(nowMs, patienceWith), cx)
  // A framework whose ACCEPT waits for an agent has answered, however slow it was.
  const isOverdue = ({ share, createdMs }: Offer) =>
    !share.lent && nowMs - createdMs >= backlogMs + (share.exclusive_ms ?? EXCLUSIVE_MS)
  for (const { acquiring } of frameworks) {
    if (acquiring !== undefined)
      lendOffers(state, [...acquiring.agent.offers].filter(isOverdue), cx)
  }
}

function takesOffers(framework: Framework): boolean {
  const { roles, suppressedRoles } = framework
  return isActive(framework) && roles.some((role) => !suppressedRoles.includes(role))
}

export function endProtection(
  state: MasterState,
  selection: Payload<typeof EndProtection>,
  cx: Context,
): void {
  const exclusive = offersOf(state, selection).filter(({ share }) => !share.lent)
  lendOffers(state, exclusive, cx)
}

export function rescindLent(
  state: MasterState,
  selection: Payload<typeof RescindLent>,
  cx: Context,
): void {
  const lent = offersOf(state, selection).filter(({ share }) => share.lent)
  takeOffers(state, lent, undefined, cx)
}

function offersOf(
  { frameworks }: MasterState,
  { framework_id, role, agent_ids }: Payload<typeof EndProtection>,
): Offer[] {
  const ids = agent_ids && new Set(agent_ids)
  return [...(frameworks.get(framework_id)?.offers ?? [])].filter(
    ({ share }) => share.role === role && ids?.has(share.agent_id) !== false,
  )
}
