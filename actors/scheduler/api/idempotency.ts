/**
 * Remembers the answers to changes by their `request_id` (protocol/work/index.ts). A client that got no
 * answer sends its request again, perhaps to the next scheduler. So an answer is written together
 * with its change, in the document of the service or job. A removal leaves no document, so its
 * answer is first written to a variable of its own.
 */

import { teamOfName } from '../../../src/security/acl/team-shares.ts'
import type { Core } from '../core/state.ts'
import {
  type HasIdempotencyRecords,
  type IdempotencyRecord,
  jobPrefix,
  servicePrefix,
} from '../core/workload.ts'
import { namedPrefix } from '../data/mounts.ts'
import { type DataState, storagePrefix } from '../data/state.ts'
import { type SecretsState, secretPrefix } from '../secrets/store.ts'

/** The variable with all removals. */
export const removalsRecord = 'removals'

/** The answer to a change that removes a record. */
export interface Removal extends IdempotencyRecord {
  readonly record: string
  /** What was to be removed, in contrast to a later record with the same name. */
  readonly of: string
}

export interface IdempotencyState extends Core {
  readonly data: DataState
  readonly secrets: SecretsState
  /** Oldest first. */
  removals: Removal[]
}

/** Limits for each document, and for the removals of each team. */
const ANSWERS_MAX = 100
const KEPT_MS = 300_000

function added<T extends IdempotencyRecord>(answers: readonly T[], answer: T): T[] {
  return [...answers, answer]
    .filter(({ at_ms }) => answer.at_ms - at_ms < KEPT_MS)
    .slice(-ANSWERS_MAX)
}

/** Adds an answer to a document that is about to be written. */
export function recordAnswer(document: HasIdempotencyRecords, answer: IdempotencyRecord): void {
  document.answers = added(document.answers ?? [], answer)
}

export function answerIn({ answers = [] }: HasIdempotencyRecords, id: string): object | undefined {
  return answers.find((each) => each.id === id)?.answer
}

/** Writes the answer to a removal. Call it before the record changes in memory. */
export function recordRemoval(state: IdempotencyState, record: string, answer: IdempotencyRecord) {
  const teamOf = (each: string) =>
    teamOfName(state, state.rules.known, each.slice(each.indexOf('/') + 1))
  const kept = state.removals.filter(
    ({ id, at_ms }) => id !== answer.id && answer.at_ms - at_ms < KEPT_MS,
  )
  const isOwn = (each: Removal) => teamOf(each.record) === teamOf(record)
  state.removals = [
    ...kept.filter((each) => !isOwn(each)),
    ...added(kept.filter(isOwn), { ...answer, record, of: identityOf(state, record) ?? '' }),
  ]
  return (then: () => void) => state.records.put(removalsRecord, { removals: state.removals }, then)
}

/**
 * The answer to a request that came before, and the record that it changed.
 * @param name of the service or job that the request names, which spares a search of all
 */
export function answerTo(
  state: IdempotencyState,
  id: string,
  name?: string,
): { readonly record: string; readonly answer: object } | undefined {
  const workloads =
    name === undefined
      ? state.workloads.values()
      : [servicePrefix, jobPrefix].flatMap((prefix) => state.workloads.get(prefix + name) ?? [])
  for (const { record, document } of workloads) {
    const answer = answerIn(document, id)
    if (answer !== undefined) return { record, answer }
  }
  for (const storage of state.data.namedStorage.values()) {
    const answer = answerIn(storage, id)
    if (answer !== undefined) return { record: namedPrefix + storage.name, answer }
  }
  // If the record is still there, the last scheduler died before it was removed. Remove it now.
  return state.removals.find((each) => each.id === id && identityOf(state, each.record) !== each.of)
}

function identityOf(state: IdempotencyState, record: string): string | undefined {
  const workload = state.workloads.get(record)
  if (workload !== undefined) return String(workload.document.created_ms)
  if (record.startsWith(secretPrefix))
    return state.secrets.stored.get(record.slice(secretPrefix.length))?.set_ms.toString()
  if (record.startsWith(namedPrefix))
    return state.data.namedStorage.get(record.slice(namedPrefix.length))?.created_ms.toString()
  const homes = state.data.retainedVolumes.get(record.slice(storagePrefix.length))
  const ids = homes && Object.values(homes).map(({ id }) => id)
  return ids?.join()
}
