/**
 * Handles calls that the intake dropped for lack of room, and whose senders expect no answer. All
 * are counted and logged.
 *
 * A framework that exceeded the capacity of its rate gets ERROR, which ends its scheduler, as in
 * Mesos. A framework that was only faster than the master continues. Most of its lost calls are
 * acknowledgements, which agents request again. Reconciliation reveals lost launches, and offers
 * whose ACCEPT may be lost are rescinded.
 */

import type { Payload } from '../../../protocol/schemas/message.ts'
import { counted } from '../../../src/base/counted.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { reportDrop } from '../books/dropped-calls.ts'
import { sendEvent } from '../books/events.ts'
import { rescindOffers } from '../books/offers.ts'
import type { Framework, MasterState } from '../books/state.ts'
import { dropped } from '../faults/fields.ts'
import type { CallsDropped } from './messages.ts'

/** An offer that is still pending this long after a drop was probably answered by a lost call. */
const ANSWER_MS_MAX = 10_000
/** Number of senders named in one log line. */
const NAMED_MAX = 10

export function callsDropped(
  state: MasterState,
  { senders }: Payload<typeof CallsDropped>,
  cx: Context,
): void {
  for (const { subject, count: calls, capacity } of senders) {
    count(state, 'master/dropped_messages', calls)
    const framework = state.frameworks.get(state.subjects.parseFrameworkCall(subject) ?? '')
    if (framework === undefined) continue
    const reason = capacity === undefined ? 'too many calls were waiting' : 'over the rate limit'
    reportDrop(state, framework, dropped(undefined, undefined, reason, 'RATE_LIMITED'), cx, calls)
    if (capacity === undefined) {
      withdrawLater(state, framework, cx)
      continue
    }
    const message = `${counted(calls, 'call')} dropped: capacity(${capacity}) exceeded`
    sendEvent(state, framework, { type: 'ERROR', error: { message, code: 'RATE_LIMITED' } }, cx)
  }
  const named = senders.slice(0, NAMED_MAX).map(({ subject, count: calls }) => [subject, calls])
  cx.log('warn', 'calls were dropped', {
    senders: senders.length,
    calls: Object.fromEntries(named),
  })
}

function withdrawLater(state: MasterState, framework: Framework, cx: Context): void {
  const droppedMs = cx.monotonic()
  cx.after(`answers of ${framework.id}`, ANSWER_MS_MAX, () => {
    const former = [...framework.offers].filter(({ createdMs }) => createdMs <= droppedMs)
    rescindOffers(state, former, cx)
  })
}
