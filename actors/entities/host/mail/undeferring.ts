/**
 * Offers an entity the messages and requests that it has deferred, after its machine has entered
 * another state. A message is *deferred* if it waits until the machine is in a state that takes it.
 * Deferred messages from other entities are stored with the entity. Deferred requests, whose
 * callers wait for an answer, are *parked* in memory (requests.ts).
 *
 * Messages of one type keep their order, but a type that is still deferred does not block other
 * types. For example, `SHIP` 1, `PAY` 2 and `SHIP` 3 wait. If the new state defers `SHIP` 1 again,
 * `PAY` 2 is offered, and `SHIP` 3 is not.
 */
import { type Deferred, messageIdOf } from '../../store/record.ts'
import type { Request, Requests } from '../turns/requests.ts'

/** Each handler offers one item to the entity, which runs its code if its state takes the item. */
interface DeferredHandlers {
  /** Returns false if the message is still deferred. */
  message(deferred: Deferred, id: string): boolean
  /** Leaves `request.isDeferred` true if the request is still deferred. */
  request(request: Request): void
}

/**
 * Offers the stored messages, oldest first, and then the requests, until one is no longer deferred.
 * Stops there, because that item may have changed the state, and the offers must then begin again
 * with the oldest. Returns false if everything is still deferred.
 * @param nowMs the time of the monotonic clock
 */
export function undeferNext(
  messages: readonly Deferred[],
  requests: Requests,
  nowMs: number,
  handlers: DeferredHandlers,
): boolean {
  // The types of which an earlier message or request is still deferred.
  const still = new Set<string>()
  for (const each of messages) {
    if (!still.has(each.type) && handlers.message(each, messageIdOf(each))) return true
    still.add(each.type)
  }
  // A request whose caller has stopped waiting must not take effect now.
  requests.expire(nowMs)
  for (const request of requests.parked) {
    if (!request.isDeferred || still.has(request.attempt.message)) continue
    handlers.request(request)
    if (!request.isDeferred) return true
    still.add(request.attempt.message)
  }
  return false
}
