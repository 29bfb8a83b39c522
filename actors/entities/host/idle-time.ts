/**
 * Keeps a test's clock from skipping past the work of entities. Such a clock jumps to the next
 * timer of the runtime whenever nothing runs. But the host finds stored timers, mail and waiting
 * invocations by polling the replicated state, so no timer of the runtime stands for that work.
 * This file sets an empty timer, at which the clock stops.
 *
 * Example: a test skips 24 hours, and an entity that is not in memory has a timer in 1 hour. The
 * empty timer stops the clock after 1 hour, so that the entity's timer fires then, and not 23 hours
 * late.
 */
import { ListVariables } from '../../../protocol/state/index.ts'
import { QUEUE_PREFIX } from '../store/queue.ts'
import { DUE_PREFIX } from '../store/record.ts'
import { stateOptions } from '../store/storage.ts'
import type { SweepHost } from './sweeps.ts'

/**
 * Sets the empty timer for the earliest stored work. Does nothing unless a test plans to skip time.
 */
export function markNextWork({ cx, state, mailboxes }: SweepHost): void {
  if (!cx.ports.clock.skipping?.isPlanned) return
  const mark = (delayMs: number) => cx.after('next work', delayMs, () => {})
  // Under `DUE_PREFIX` are the tickets (`QUEUE_PREFIX`), and then the names of timers. Those begin
  // with their deadline, so the first of them is the earliest.
  cx.ask(state, ListVariables, { prefix: DUE_PREFIX, limit: 1 }, stateOptions, (outcome) => {
    // Mail that waits in a mailbox may be retried in any poll, so the clock must not skip. Nor may
    // the clock skip if the listing has failed, because the next deadline is then unknown.
    if (!outcome.ok || mailboxes.size > 0) return mark(0)
    const [first] = outcome.value.names
    // A ticket is the place of a waiting invocation in its queue, and may be served in any poll.
    if (first?.startsWith(QUEUE_PREFIX)) mark(0)
    else if (first !== undefined)
      mark(Number.parseInt(first.slice(DUE_PREFIX.length), 10) - cx.now())
  })
}
