/**
 * The scheduler's records: one variable of a replicated state for each service and job, and more for
 * a large one (store-parts.ts). Changes are written before they take effect. A write begins after
 * the turn, so all that a turn does to one record is atomic, and costs one write. Changes that come
 * during a write go into the next one.
 *
 * If a write fails, the scheduler ends: another one may lead by now, and nobody knows whether the
 * change is stored. The next leader reads everything again.
 */
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import {
  ExpungeVariable,
  FetchVariable,
  ListVariables,
  StoreVariable,
  VALUE_BYTES_MAX,
} from '../../../protocol/state/index.ts'
import type { Context, Outcome, Pid } from '../../../src/runtime/index.ts'
import {
  type Commit,
  type Commits,
  fromPieces,
  inPieces,
  type LoadedPart,
  Parts,
  partPrefix,
  type SplitDocument,
  type Splittable,
  type StoredPart,
  split,
  type VariableVersion,
} from './store-parts.ts'

/** The time-out is long enough for an election, and for reading the log. */
const options = { timeoutMs: 60_000 }
/** Maximum numbers of requests at a time: for a load, and for the parts of one record. */
const READS_MAX = 100
const WRITES_MAX = 16
/**
 * Small parts, such as the pages of an array, may exceed that up to these totals, which the records
 * share. Each round of writes waits for the disk.
 */
const SMALL_WRITES_MAX = 256
const SMALL_WRITES_BYTES = 2 * 1024 * 1024

interface Variable extends VariableVersion {
  /** Undefined: to be removed. */
  document: object | undefined
  readonly parts: Parts
  /** The head of a record with parts as it was loaded, until this leader has written it. */
  loadedHead: Uint8Array | undefined
  isWriting: boolean
  /** To be called after the next write. */
  readonly waiting: Array<() => void>
}

export interface StoredRecord {
  readonly name: string
  readonly version: string
  readonly document: object
  readonly parts?: Parts
  /** As it is stored, if the record has parts. */
  readonly head?: Uint8Array
}

export function storedAs<T>(loaded: readonly StoredRecord[], record: string): T | undefined {
  return loaded.find(({ name }) => name === record)?.document as T | undefined
}

/** The documents whose names have a prefix, with the rest of their names. */
export function storedUnder<T>(
  loaded: readonly StoredRecord[],
  prefix: string,
): Array<[string, T]> {
  return loaded
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name, document }) => [name.slice(prefix.length), document as T])
}

export class RecordStore {
  readonly #cx: Context
  readonly #state: Pid
  readonly #variables = new Map<string, Variable>()
  #writer: string | undefined
  #writes = 0
  /** Number of records whose parts are being written. */
  #inParts = 0
  /** The variables whose writes begin after this turn. */
  readonly #due: Variable[] = []

  constructor(cx: Context, state: Pid, loaded: readonly StoredRecord[]) {
    this.#cx = cx
    this.#state = state
    for (const { name, version, document, parts, head } of loaded) {
      const hasParts = parts === undefined ? {} : { parts, loadedHead: head }
      this.#variables.set(name, { ...newVariable(name), version, document, ...hasParts })
    }
  }

  /** Number of variables that this leader has written. */
  get writes(): number {
    return this.#writes
  }

  /** As it was loaded, or last put. */
  get(name: string): object | undefined {
    return this.#variables.get(name)?.document
  }

  /** A small record that has just been written, as a load would return it. */
  stored(name: string): StoredRecord {
    const { version, document = {} } = this.#variables.get(name) as Variable
    return { name, version, document }
  }

  /** Writes the document as it is when the write begins. Then calls `then`. */
  put(name: string, document: object, then?: () => void): void {
    this.#change(name, document, then)
  }

  remove(name: string, then?: () => void): void {
    this.#change(name, undefined, then)
  }

  /** Calls `then` when all changes so far are written. */
  whenWritten(name: string, then: () => void): void {
    const variable = this.#variables.get(name)
    if (variable?.isWriting) variable.waiting.push(then)
    else then()
  }

  #change(name: string, document: object | undefined, then: (() => void) | undefined): void {
    const variable = this.#variables.getOrInsertComputed(name, () => newVariable(name))
    variable.document = document
    variable.waiting.push(then ?? (() => {}))
    if (!variable.isWriting) this.#writeSoon(variable)
  }

  #writeSoon(variable: Variable): void {
    variable.isWriting = true
    if (this.#due.push(variable) > 1) return
    this.#cx.after('write records', 0, () => {
      for (const each of this.#due.splice(0)) this.#write(each)
    })
  }

  #write(variable: Variable): void {
    const { name, loadedHead } = variable
    if (loadedHead !== undefined) {
      // This fails if the last leader has written since the load, and stops it from doing so later.
      // Only then are the spare variables known to be free.
      variable.loadedHead = undefined
      this.#set(variable, loadedHead, () => this.#write(variable))
      return
    }
    const callbacks = variable.waiting.splice(0)
    const { parts, value, garbage } = this.#commitOf(variable)
    const done = () => {
      variable.isWriting = false
      expungeAll(this.#cx, this.#state, garbage)
      for (const then of callbacks) then()
      if (variable.isWriting) return
      if (variable.waiting.length > 0) this.#writeSoon(variable)
      else if (variable.document === undefined) this.#variables.delete(name)
    }
    this.#writeParts(parts, () => this.#set(variable, value, done))
  }

  #writeParts(parts: Commit['parts'], then: () => void): void {
    const largest = parts.reduce((most, [, { length }]) => Math.max(most, length), 1)
    const share = Math.min(SMALL_WRITES_MAX, SMALL_WRITES_BYTES / largest) / ++this.#inParts
    forEach(
      parts,
      Math.max(WRITES_MAX, Math.floor(share)),
      ([part, content], next) => this.#set(part, content, next),
      () => {
        this.#inParts--
        then()
      },
    )
  }

  /** `value` is the packed head, or undefined to remove it. */
  #commitOf({ name, document, parts }: Variable) {
    const commit = (given: SplitDocument) => {
      if (given.sets.size > 0) this.#writer ??= this.#cx.newId()
      return parts.commit(name, given, this.#writer ?? '', () => this.#cx.newId())
    }
    const isSplit = document !== undefined && split in document
    const value = isSplit ? undefined : document && pack(document)
    if (!isSplit && (value?.length ?? 0) <= VALUE_BYTES_MAX)
      return { ...commit({ head: {}, sets: new Map() }), value }
    const { head, ...rest } = commit(value ? inPieces(value) : (document as Splittable)[split]())
    return { ...rest, value: pack(head) }
  }

  /** Stores a value, or removes the variable. */
  #set(variable: VariableVersion, value: Uint8Array | undefined, then: () => void): void {
    const { name, version } = variable
    const done = (outcome: Outcome<{ readonly changed: boolean; readonly version: string }>) => {
      if (!outcome.ok) throw new Error(`could not write ${name}: ${outcome.error.message}`)
      if (!outcome.value.changed) throw new Error(`${name} was changed by another scheduler`)
      variable.version = outcome.value.version
      this.#writes++
      then()
    }
    if (value !== undefined)
      this.#cx.ask(this.#state, StoreVariable, { name, value, version }, options, done)
    else if (version !== '')
      this.#cx.ask(this.#state, ExpungeVariable, { name, version }, options, done)
    else then()
  }
}

function newVariable(name: string): Variable {
  const idle = { isWriting: false, waiting: [], loadedHead: undefined }
  return { name, version: '', document: undefined, parts: new Parts(), ...idle }
}

/** Removes parts that nothing refers to. If that fails, the next leader finds them again. */
function expungeAll(cx: Context, state: Pid, garbage: readonly VariableVersion[]): void {
  forEach(garbage, WRITES_MAX, ({ name, version }, next) =>
    cx.ask(state, ExpungeVariable, { name, version }, options, next),
  )
}

/** Reads all records, in the order of their names. */
export function loadRecords(
  cx: Context,
  state: Pid,
  then: (all: readonly StoredRecord[]) => void,
): void {
  const isPart = (name: string) => name.startsWith(partPrefix)
  const isHead = (name: string) => !isPart(name)
  // The heads first, so that every part that they confirm is found.
  loadVariables(cx, state, isHead, (heads) =>
    loadVariables(cx, state, isPart, (variables) => {
      const byRecord = new Map(heads.map(({ name }) => [name, [] as LoadedPart[]]))
      const orphans: VariableVersion[] = []
      for (const { name, version, document } of variables) {
        const part = { ...(document as StoredPart), name, version }
        ;(byRecord.get(part.record) ?? orphans).push(part)
      }
      expungeAll(cx, state, orphans)
      then(heads.map((head) => withParts(head, byRecord.get(head.name) ?? [])))
    }),
  )
}

function withParts(record: StoredRecord, loaded: readonly LoadedPart[]): StoredRecord {
  if (loaded.length === 0) return record
  const { document: head } = record
  const parts = new Parts((head as { readonly commits?: Commits }).commits, loaded)
  return { ...record, document: fromPieces(head, parts), parts, head: pack(head) }
}

function loadVariables(
  cx: Context,
  state: Pid,
  isWanted: (name: string) => boolean,
  then: (all: readonly StoredRecord[]) => void,
): void {
  cx.ask(state, ListVariables, {}, options, (outcome) => {
    if (!outcome.ok) throw new Error(`could not read the state: ${outcome.error.message}`)
    const names = outcome.value.names.filter(isWanted)
    const found = new Map<string, StoredRecord>()
    const load = (name: string, next: () => void) =>
      cx.ask(state, FetchVariable, { name }, options, (fetched) => {
        if (!fetched.ok) throw new Error(`could not read ${name}: ${fetched.error.message}`)
        const { version, value } = fetched.value
        if (value !== undefined)
          found.set(name, { name, version, document: unpack(value) as object })
        next()
      })
    forEach(names, READS_MAX, load, () => then(names.flatMap((each) => found.get(each) ?? [])))
  })
}

/** Sends a request for each item, with at most `limit` of them unanswered. */
function forEach<T>(
  items: readonly T[],
  limit: number,
  request: (item: T, next: () => void) => void,
  then: () => void = () => {},
): void {
  let begun = 0
  let ended = 0
  const begin = () => {
    if (begun < items.length) request(items[begun++] as T, end)
  }
  const end = () => (++ended === items.length ? then() : begin())
  if (items.length === 0) then()
  for (let i = 0; i < Math.min(limit, items.length); i++) begin()
}

/** The fields that hold the time of an event, in contrast to deadlines and due times. */
const pastField = /^(?:at|begun|created|ended|healthy|launched|progress|running|seen|started)_ms$/

/**
 * How far the time of earlier leaders had come, according to their records. A leader whose clock is
 * behind continues from there. Otherwise every stored deadline would be late by the difference.
 */
export function latestTimeIn(stored: unknown): number {
  if (typeof stored !== 'object' || stored === null || ArrayBuffer.isView(stored)) return 0
  let latestMs = 0
  for (const [key, value] of Object.entries(stored)) {
    const timeMs = typeof value === 'number' && pastField.test(key) ? value : latestTimeIn(value)
    latestMs = Math.max(latestMs, timeMs)
  }
  return latestMs
}
