/**
 * Answers the three *queries*: list the entities of a type, count them by state, and read the
 * history of one entity. Any node that hosts the type can answer, because a query reads only the
 * replicated state, and starts no entity.
 *
 * A machine with the option `index: true` also has an *index*: for each state that an entity is in,
 * a variable whose name ends in `TIME/ID`, where TIME says since when. Listing by state and
 * counting read only the index, and wait while it is incomplete (index-check.ts).
 */

import {
  absenceOf,
  type EntityHistory,
  ReadHistory,
} from '../../../../protocol/entities/history.ts'
import { COUNT, type EntityPage, ListEntities } from '../../../../protocol/entities/index.ts'
import { failure } from '../../../../protocol/errors.ts'
import type { Payload, Reply } from '../../../../protocol/schemas/message.ts'
import { ListVariables } from '../../../../protocol/state/index.ts'
import type { AskError, Context, Outcome, Pid, ReplyTo } from '../../../../src/runtime/index.ts'
import { reasonOf } from '../../define/messages.ts'
import type { Hosted } from '../../define/turn.ts'
import { decodeData, encodeData } from '../../store/data.ts'
import { emptyHistory, parseHistoryCursor, readHistory } from '../../store/history.ts'
import type { Attempt } from '../../store/receipts.ts'
import {
  decodeRecord,
  ENTITY_PREFIX,
  idProblem,
  isRemoved,
  nameOf,
  VALUE_IS_LOST,
} from '../../store/record.ts'
import { indexPrefix } from '../../store/state-index.ts'
import { type Storage, stateOptions } from '../../store/storage.ts'
import { pathProblem, statePaths } from '../../xstate/outline.ts'
import { turnedAway } from '../turns/back-pressure.ts'

/** The number of entities in a page, if the caller gives no limit. */
const PAGE_LENGTH = 100
/** A listing by id stops after about this many names, and a count takes pages of this length. */
const SCANNED_MAX = 5_000
/** A record may have 1 MiB, so a listing by id has only this many records in memory at once. */
const RECORDS_MAX = 64

interface QueriesHost {
  readonly cx: Context
  readonly state: Pid
  readonly storage: Storage
  /** See index-check.ts. */
  readonly index: { check(type: Hosted, then: (obstacle?: string | AskError) => void): void }
}

type Range = Payload<typeof ListVariables>

/** Whether a request is a query, which the host answers without loading an entity. */
export function isQuery({ message }: Attempt): boolean {
  return message === ListEntities.name || message === COUNT || message === ReadHistory.name
}

/**
 * One query, from its arrival to its answer. Create the query while the host handles the request's
 * message, because the constructor takes over the duty to reply to the current message.
 */
export class Query {
  readonly #host: QueriesHost
  readonly #type: Hosted
  readonly #held: ReplyTo | undefined

  constructor(host: QueriesHost, type: Hosted) {
    this.#host = host
    this.#type = type
    this.#held = host.cx.hold()
  }

  /** Starts the query. The answer is sent once the replicated state has replied. */
  serve({ message, body }: Attempt): void {
    const type = this.#type
    if (message === ReadHistory.name) this.#history(decoded(body) as Payload<typeof ReadHistory>)
    else if (message !== COUNT) this.#list(decoded(body) as Payload<typeof ListEntities>)
    else if (!type.isIndexed) this.#refuse(noIndex(type))
    else this.#withIndex(() => this.#countAll(statePaths(type.machine!)))
  }

  /** Answers with the entries of one entity's history that follow the cursor `after`. */
  #history(query: Payload<typeof ReadHistory>): void {
    const problem = ReadHistory.check(query) ?? idProblem(query.id)
    if (problem !== undefined) return void this.#refuse(problem)
    const after = query.after === undefined ? 0 : parseHistoryCursor(query.after)
    if (after === undefined) return void this.#refuse('after must be the cursor of a history')
    const name = nameOf({ entity: this.#type.label, id: query.id })
    this.#host.storage.fetch([ENTITY_PREFIX + name], (found) => {
      if (typeof found === 'string') this.#fail(found)
      else if (found[0]!.is_unreadable) this.#fail(VALUE_IS_LOST)
      else this.#end(historyIn(found[0]!.value, name, this.#type, after))
    })
  }

  /**
   * Answers with one page of entities: by id, or from the index if the query names a state. The
   * index is sorted by time, so the entity that has been in the state longest comes first, and the
   * cursor `next` is the `TIME/ID` of the page's last entity.
   */
  #list(query: Payload<typeof ListEntities>): void {
    const problem = ListEntities.check(query) ?? listProblem(this.#type, query)
    if (problem !== undefined) return void this.#refuse(problem)
    const { state, prefix = '', after = '', limit = PAGE_LENGTH } = query
    if (state === undefined) this.#listById(prefix, after, limit)
    else this.#withIndex(() => this.#listByState(state, after, limit))
  }

  /** Calls `read` if the index is complete. Otherwise the caller asks again, or asks another node. */
  #withIndex(read: () => void): void {
    this.#host.index.check(this.#type, (obstacle) => {
      if (obstacle === undefined) read()
      else if (typeof obstacle === 'string') this.#fail(obstacle)
      else this.#end({ ok: false, error: obstacle })
    })
  }

  #listByState(state: string, after: string, limit: number): void {
    const folder = indexPrefix(this.#type.label, state)
    this.#names({ prefix: folder, after: folder + after, limit }, ({ names, more }) => {
      const entries = names.map((name) => name.slice(folder.length))
      const entities = entries.map((entry) => ({
        id: entry.slice(entry.indexOf('/') + 1),
        sinceMs: Number.parseInt(entry, 10),
      }))
      this.#answer({ entities, ...(more && { next: entries.at(-1)! }) })
    })
  }

  /**
   * Lists the entities whose ids begin with `prefix` and sort after `first`. A removed entity keeps
   * its record for a while, and only the content tells so. So the records are read, 64 at a time.
   *
   * A page may be short although more entities follow. If the next 20,000 records are all of
   * removed entities, the answer comes after about 5,000 names, with no entities and with a `next`.
   */
  #listById(prefix: string, first: string, limit: number): void {
    const folder = `${ENTITY_PREFIX}${this.#type.label}/`
    const entities: Array<{ id: string }> = []
    const scan = (after: string, scanned: number): void =>
      this.#names({ prefix: folder + prefix, after, limit: RECORDS_MAX }, ({ names, more }) =>
        this.#host.storage.fetch(names, (records) => {
          if (typeof records === 'string') return this.#fail(records)
          for (const [index, name] of names.entries()) {
            const { value, is_unreadable } = records[index]!
            if (!is_unreadable && isRemoved(value)) continue
            if (entities.length === limit)
              return this.#answer({ entities, next: entities.at(-1)!.id })
            entities.push({ id: name.slice(folder.length) })
          }
          if (!more) this.#answer({ entities })
          else if (scanned < SCANNED_MAX) scan(names.at(-1)!, scanned + names.length)
          else this.#answer({ entities, next: names.at(-1)!.slice(folder.length) })
        }),
      )
    scan(folder + first, 0)
  }

  /** Counts the index entries of all states side by side, and answers when the last count is in. */
  #countAll(paths: readonly string[]): void {
    const counts = Object.fromEntries(paths.map((path) => [path, 0]))
    let left = paths.length
    for (const path of paths)
      this.#names({ prefix: indexPrefix(this.#type.label, path), counts: true }, ({ count }) => {
        counts[path] = count!
        if (--left === 0) this.#answer(counts)
      })
    if (paths.length === 0) this.#answer(counts)
  }

  /** Lists names in the replicated state. A failure ends the query without calling `then`. */
  #names(range: Range, then: (page: Reply<typeof ListVariables>) => void): void {
    const { cx, state } = this.#host
    cx.ask(state, ListVariables, range, stateOptions, (outcome) =>
      outcome.ok ? then(outcome.value) : this.#fail(outcome.error.message),
    )
  }

  #answer(value: EntityPage | Record<string, number>): void {
    this.#end({ ok: true, value })
  }

  /** Ends a query that is wrong in itself. The caller does not repeat it. */
  #refuse(message: string): void {
    this.#end({ ok: false, error: { code: 'INVALID_MESSAGE', message } })
  }

  #end(outcome: Outcome<unknown>): void {
    this.#host.cx.answer(this.#held, encodeData(outcome))
  }

  /** Ends a query that cannot be answered now. The caller then asks again. */
  #fail(reason: string): void {
    this.#host.cx.deny(this.#held, turnedAway(this.#type.label, reason))
  }
}

/**
 * Returns the history in an encoded record, or the error that says why there is none: the type
 * keeps no history, the entity does not exist, or the record is damaged.
 */
function historyIn(
  value: Uint8Array | undefined,
  name: string,
  { label, version, historyMax, historyProblem }: Hosted,
  after: number,
): Outcome<EntityHistory> {
  try {
    const record = value && decodeRecord(value)
    // During an update, another node may have the option `history` while this node has not. So a
    // history that is in the record is returned even if `historyMax` is 0 here.
    if (historyMax === 0 && record?.history === undefined) {
      const message = `${label} keeps no history: ${historyProblem ?? 'set history: 50 in its options'}`
      const details = { keeps_no_history: true }
      return { ok: false, error: { code: 'INVALID_MESSAGE', message, details } }
    }
    if (record?.snapshot === undefined)
      return { ok: false, error: { code: 'NOT_FOUND', message: absenceOf(name, record?.timers) } }
    return { ok: true, value: readHistory(record.history ?? emptyHistory(record.stamp), after) }
  } catch (error) {
    const { code, message } = failure('ENTITY_UNREADABLE', {
      entity: name,
      version,
      reason: reasonOf(error),
    })
    return { ok: false, error: { code, message } }
  }
}

/** Decodes a body. Returns undefined for a damaged body, which must not end the host. */
export function decoded(body: Uint8Array): unknown {
  try {
    return decodeData(body)
  } catch {
    return undefined
  }
}

/** Says what is wrong with a listing by state, or returns undefined if nothing is. */
function listProblem(type: Hosted, query: Payload<typeof ListEntities>): string | undefined {
  if (query.state === undefined) return undefined
  if (query.prefix) return 'a list takes a state or a prefix, not both'
  if (query.after && !/^\d+\//.test(query.after))
    return 'with a state, after must be the next of the previous page'
  return type.isIndexed ? pathProblem(type.machine!, query.state) : noIndex(type)
}

/** Says why a type cannot be listed or counted by state. */
function noIndex({ label, machine }: Hosted): string {
  if (machine === undefined) return `${label} is not a machine, so it has no states`
  return `${label} has no index of its states: set index: true in its options`
}
