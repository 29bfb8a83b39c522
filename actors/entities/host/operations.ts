/** The requests that every entity takes besides its own messages. */
import { DISCARD, ERASE, REMOVE, RETRY } from '../../../protocol/entities.ts'
import type { Turn } from '../define/turn.ts'
import { messageIdOf } from '../store/record.ts'

export function isRemoval(message: string | undefined): boolean {
  return message === REMOVE || message === ERASE
}

/**
 * Returns false for any other message.
 * @param hadRemains an erasure has found answers or mail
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
    const messages = [...turn.timers.filter(({ source }) => source === undefined), ...turn.deferred]
    const found = messages.find((each) => messageIdOf(each) === body)
    turn.timers = turn.timers.filter((each) => each !== found)
    turn.deferred = turn.deferred.filter((each) => each !== found)
    turn.discarded = found?.event
    turn.cx.reply(found !== undefined)
  } else return false
  return true
}
