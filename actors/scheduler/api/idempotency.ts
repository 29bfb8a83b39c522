/**
 * Remembers the answers to changes by their `request_id` (protocol/work.ts). A client that got no
 * answer sends its request again, perhaps to the next scheduler. So an answer is written together
 * with its change, in the document of the service or job. A removal leaves no document, so its
 * answer is first written to a variable of its own.
 */

import { storagePrefix } from '../services/storage-calls.ts'
import type { Desk } from '../state.ts'
import type { Loaded } from '../store.ts'

export interface Remembered {
  readonly id: string
  readonly at_ms: number
  readonly answer: object
}

/** A document that contains answers about itself. */
export interface Remembering {
  answers?: Remembered[]
}

/** The answer to a change that removes a record. */
export interface Removal extends Remembered {
  readonly record: string
  /** What was to be removed, in contrast to a later record with the same name. */
  readonly of: string
}

/** Removes a record in two steps. */
export interface Removing {
  /** Continues once the answer is written. Before that, the record must not be removed. */
  noted(then: () => void): void
  done(): void
}

/** The variable with all removals. */
export const removalsRecord = 'removals'

/** Limits for each document, and for all removals. */
const ANSWERS_MAX = 100
const KEPT_MS = 300_000

function added<T extends Remembered>(answers: readonly T[], answer: T): T[] {
  return [...answers, answer]
    .filter(({ at_ms }) => answer.at_ms - at_ms < KEPT_MS)
    .slice(-ANSWERS_MAX)
}

/** Adds an answer to a document that is about to be written. */
export function remember(document: Remembering, answer: Remembered): void {
  document.answers = added(document.answers ?? [], answer)
}

export function answerIn({ answers = [] }: Remembering, id: string): object | undefined {
  return answers.find((each) => each.id === id)?.answer
}

/** Writes the answer to a removal. Call it before the record changes in memory. */
export function rememberRemoval(desk: Desk, record: string, answer: Remembered) {
  const others = desk.removals.filter(({ id }) => id !== answer.id)
  desk.removals = added(others, { ...answer, record, of: identityOf(desk, record) ?? '' })
  return (then: () => void) => desk.records.put(removalsRecord, { removals: desk.removals }, then)
}

export function removalsIn(loaded: readonly Loaded[]): Removal[] {
  const found = loaded.find(({ name }) => name === removalsRecord)?.document
  return (found as { removals: Removal[] } | undefined)?.removals ?? []
}

/** The answer to a request that came before, and the record that it changed. */
export function answerTo(
  desk: Desk,
  id: string,
): { readonly record: string; readonly answer: object } | undefined {
  for (const { record, document } of desk.work.values()) {
    const answer = answerIn(document, id)
    if (answer !== undefined) return { record, answer }
  }
  // If the record is still there, the last scheduler died before it was removed. Remove it now.
  return desk.removals.find((each) => each.id === id && identityOf(desk, each.record) !== each.of)
}

function identityOf(desk: Desk, record: string): string | undefined {
  const work = desk.work.get(record)
  if (work !== undefined) return String(work.document.created_ms)
  const homes = desk.kept.get(record.slice(storagePrefix.length))
  return (
    homes &&
    Object.values(homes)
      .map(({ id }) => id)
      .join()
  )
}
