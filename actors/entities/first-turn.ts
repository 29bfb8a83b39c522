/**
 * A question to an id that does not exist stores nothing, or else any caller could fill the state. That is safe
 * only if the entity would give the same answer when it is created again, and not with a fresh token or deadline.
 */
import type { Context } from '../../src/runtime/index.ts'
import { decodeData } from './data.ts'
import type { MessageEvent } from './messages.ts'
import { emptyRecord, isSame } from './record.ts'
import { type Logic, type Surroundings, Turn } from './turn.ts'

/** Changes every field of a date. */
const LATER_MS = Date.UTC(1971, 1, 3, 13, 1, 1, 1)

/**
 * Whether the first turn of an entity may have told something that depends on the time or the chance of its creation.
 * @param turn has left the initial state unchanged
 */
export function revealsCreation(
  turn: Turn,
  message: MessageEvent,
  logic: Logic,
  around: Surroundings,
): boolean {
  if (turn.sent.length === 0 && !hasContent(turn.answer)) return false
  let shiftMs = LATER_MS
  let hasDrawn = false
  const cx: Pick<Context, 'now' | 'newId' | 'random' | 'log'> = {
    now: () => turn.nowMs + shiftMs,
    newId: () => around.cx.newId(),
    get random() {
      hasDrawn = true
      return around.cx.random
    },
    log: () => {},
  }
  const twin = new Turn(turn.self, emptyRecord(0), { ...around, cx: cx as Context })
  twin.request = turn.request
  try {
    logic.create(twin, message)
    // Two draws from a small range may be equal.
    if (hasDrawn) return true
    if (isSame(twin.snapshot, turn.snapshot)) return false
    if (turn.sent.length > 0) return true
    shiftMs = 0
    logic.take(twin, message)
    return !isSame(twin.answer ?? undefined, turn.answer ?? undefined)
  } catch {
    // The twin differs, since the first turn did not throw.
    return true
  }
}

function hasContent(answer: Turn['answer']): boolean {
  if (!answer) return false
  const { ok, value } = decodeData(answer) as { ok: boolean; value?: unknown }
  return !ok || value !== undefined
}
