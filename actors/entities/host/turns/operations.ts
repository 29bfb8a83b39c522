/**
 * The requests that every entity takes besides its own messages. They run in a turn like any
 * message, but without the entity's code. The turn has a copy of the entity's timers and deferred
 * messages. A message that has failed waits among the timers for its next attempt.
 * - `REMOVE` deletes the entity, and answers whether the entity existed. The messages that waited
 *   in its record are given up, which keeps them for an operator (message-outcomes.ts).
 * - `ERASE` does the same, but discards those messages.
 * - `RETRY` makes each failed timer and message due now. A message that has failed 9 times need not
 *   wait the 256 s until its next attempt.
 * - `DISCARD` drops the one waiting message whose id is the body, and answers whether it was there.
 */
import { DISCARD, ERASE, REMOVE, RETRY } from '../../../../protocol/entities/index.ts'
import type { Turn } from '../../define/turn.ts'
import { messageIdOf } from '../../store/record.ts'

/** Whether the request with this name deletes its entity. */
export function isRemoval(message: string | undefined): boolean {
  return message === REMOVE || message === ERASE
}

/**
 * Carries out the request if `type` is one of the four operations. Returns false for any other
 * message, and then leaves the turn unchanged.
 * @param hadRemains an erasure has found stored answers or mail. `ERASE` then answers true even if
 *   the entity itself was removed before
 */
export function operate(turn: Turn, type: string, body: unknown, hadRemains = false): boolean {
  if (isRemoval(type)) {
    if (type === ERASE) turn.discarded = 'all'
    turn.cx.reply(turn.snapshot !== undefined || (type === ERASE && hadRemains))
    turn.cx.remove()
    turn.deferred = []
  } else if (type === RETRY) {
    turn.timers = turn.timers.map((each) => (each.failures ? { ...each, at_ms: turn.nowMs } : each))
  } else if (type === DISCARD) {
    // A timer with a `source` is a machine's own, such as an `after`, and cannot be discarded.
    const messages = [...turn.timers.filter(({ source }) => source === undefined), ...turn.deferred]
    const found = messages.find((each) => messageIdOf(each) === body)
    turn.timers = turn.timers.filter((each) => each !== found)
    turn.deferred = turn.deferred.filter((each) => each !== found)
    turn.discarded = found?.event
    turn.cx.reply(found !== undefined)
  } else return false
  return true
}
