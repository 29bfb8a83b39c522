/**
 * Admits new agents to the registry. Agents that arrive during a write share the next one. So a
 * cluster that starts all at once needs a few hundred writes instead of one per agent, and only a
 * few hundred admissions are in progress at a time.
 */
import type { Admission, Admissions } from '../books/state.ts'

/**
 * Maximum number of concurrent writes, which equals the number that the log sends to its replicas.
 */
const WRITES_MAX = 4
/** Maximum number of agents in one write. They enter the books in one turn. */
const BATCH_MAX = 64
/** Maximum size of their documents, in characters. Far below the limit of a log entry. */
const BATCH_TEXT_MAX = 2 ** 20

export function newAdmissions(): Admissions {
  return { pending: new Map(), waiting: [], writes: 0 }
}

/** Removes the next batch from the queue. Empty if enough writes are in progress. */
export function nextBatch({ waiting, writes }: Admissions): Admission[] {
  if (writes >= WRITES_MAX) return []
  let text = 0
  let count = 0
  for (const { info } of waiting) {
    text += JSON.stringify(info).length
    if (count > 0 && (count === BATCH_MAX || text > BATCH_TEXT_MAX)) break
    count++
  }
  return waiting.splice(0, count)
}
