/** How often and when a failed invocation starts again, and how many run at once. */
import type { Random } from '../../../src/runtime/index.ts'
import type { InvokeLimits } from '../define/definition.ts'
import type { EntityRecord, FailingRun } from '../store/record.ts'

/** How long a turn that threw waits for its next attempt. */
export function backoffMs(failures: number): number {
  return Math.min(500 * 2 ** failures, 300_000)
}

/** Up to half as long, so that calls which have failed together do not return together. */
export function pauseMs(failures: number, random: Random): number {
  return Math.ceil(backoffMs(failures) * (1 - random.next() / 2))
}

export function isGivenUp({ failing }: EntityRecord, run: string): boolean {
  return failing?.some((each) => each.run === run && each.is_given_up) === true
}

/** Adds a failure to the record, and forgets the failures of invocations that have ended. */
export function keepFailing(record: EntityRecord, latest?: FailingRun): void {
  const others = (record.failing ?? []).filter(
    ({ run }) => run !== latest?.run && record.running.includes(run),
  )
  record.failing = latest ? [...others, latest] : others
  if (record.failing.length === 0) delete record.failing
}

/** The invocations that a node must run. */
export function wantedRuns(record: EntityRecord): readonly string[] {
  return record.failing ? record.running.filter((run) => !isGivenUp(record, run)) : record.running
}

/** Keeps each `runningMax` among all entities of a node. Those that wait start in order. */
export class Slots {
  readonly #pools = new Map<InvokeLimits, Record<'holding' | 'waiting', Set<() => void>>>()

  /** Calls `granted` now, or once a slot is free. Returns the function that gives up the slot or the wait. */
  take(limits: InvokeLimits, granted: () => void): () => void {
    const pool = this.#pools.get(limits) ?? { holding: new Set(), waiting: new Set() }
    this.#pools.set(limits, pool)
    const { holding, waiting } = pool
    const grant = () => {
      for (const next of waiting) {
        if (holding.size >= limits.runningMax!) return
        waiting.delete(next)
        holding.add(next)
        next()
      }
    }
    waiting.add(granted)
    grant()
    return () => {
      waiting.delete(granted)
      if (holding.delete(granted)) grant()
    }
  }
}
