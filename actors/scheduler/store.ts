/**
 * The scheduler's records: one variable of a replicated state for each service and job. Changes are
 * written before they take effect. Those that come during a write go into the next one.
 *
 * If a write fails, the scheduler ends: another one may lead by now, and nobody knows whether the
 * change is stored. The next leader reads everything again.
 */
import { pack, unpack } from '../../protocol/codec.ts'
import {
  ExpungeVariable,
  FetchVariable,
  ListVariables,
  StoreVariable,
} from '../../protocol/state.ts'
import type { Context, Outcome, Pid } from '../../src/runtime/index.ts'

/** Long enough for an election, and for reading the log. */
const TIMEOUT_MS = 60_000

interface Variable {
  version: string
  /** Undefined: to be removed. */
  document: object | undefined
  isWriting: boolean
  /** To be called after the next write. */
  waiting: Array<() => void>
}

export interface StoredRecord {
  readonly name: string
  readonly version: string
  readonly document: object
}

export class RecordStore {
  readonly #cx: Context
  readonly #state: Pid
  readonly #variables = new Map<string, Variable>()

  constructor(cx: Context, state: Pid, loaded: readonly StoredRecord[]) {
    this.#cx = cx
    this.#state = state
    for (const { name, version, document } of loaded) {
      this.#variables.set(name, { version, document, isWriting: false, waiting: [] })
    }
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
    const variable = this.#variables.get(name) ?? {
      version: '',
      document,
      isWriting: false,
      waiting: [],
    }
    this.#variables.set(name, variable)
    variable.document = document
    variable.waiting.push(then ?? (() => {}))
    if (!variable.isWriting) this.#write(name, variable)
  }

  #write(name: string, variable: Variable): void {
    const { version, document } = variable
    const callbacks = variable.waiting.splice(0)
    variable.isWriting = true
    const done = (outcome: Outcome<{ readonly changed: boolean; readonly version: string }>) => {
      if (!outcome.ok) throw new Error(`could not write ${name}: ${outcome.error.message}`)
      const { changed, version } = outcome.value
      if (!changed) throw new Error(`${name} was changed by another scheduler`)
      variable.version = version
      variable.isWriting = false
      for (const then of callbacks) then()
      if (variable.waiting.length > 0 && !variable.isWriting) this.#write(name, variable)
      else if (document === undefined && variable.document === undefined)
        this.#variables.delete(name)
    }
    const options = { timeoutMs: TIMEOUT_MS }
    if (document !== undefined) {
      const value = pack(document)
      this.#cx.ask(this.#state, StoreVariable, { name, value, version }, options, done)
    } else if (version !== '') {
      this.#cx.ask(this.#state, ExpungeVariable, { name, version }, options, done)
    } else done({ ok: true, value: { changed: true, version } })
  }
}

const READS_MAX = 100

/** Reads all variables, in the order of their names. */
export function loadRecords(
  cx: Context,
  state: Pid,
  then: (all: readonly StoredRecord[]) => void,
): void {
  const options = { timeoutMs: TIMEOUT_MS }
  cx.ask(state, ListVariables, {}, options, (outcome) => {
    if (!outcome.ok) throw new Error(`could not read the state: ${outcome.error.message}`)
    const { names } = outcome.value
    const found = new Map<string, StoredRecord>()
    let begun = 0
    let ended = 0
    const next = () => {
      const name = names[begun++]
      if (name === undefined) return
      cx.ask(state, FetchVariable, { name }, options, (fetched) => {
        if (!fetched.ok) throw new Error(`could not read ${name}: ${fetched.error.message}`)
        const { version, value } = fetched.value
        if (value !== undefined)
          found.set(name, { name, version, document: unpack(value) as object })
        if (++ended === names.length) then(names.flatMap((each) => found.get(each) ?? []))
        else next()
      })
    }
    if (names.length === 0) then([])
    for (let i = 0; i < READS_MAX; i++) next()
  })
}
