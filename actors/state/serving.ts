/** The steps that requests to a state share: they wait for their variables, and answer once that is safe. */
import { type Failure, failure } from '../../protocol/errors.ts'
import type { Record } from '../../protocol/state/records.ts'
import type { Context, ReplyTo } from '../../src/runtime/index.ts'
import { append } from './changing.ts'
import { compactIfNeeded, mustWaitForCompaction } from './compaction.ts'
import { whenConfirmed } from './confirming.ts'
import { whenOpen } from './opening.ts'
import { readValues, type Values } from './reading.ts'
import type { Named, Operation, StateActor } from './state.ts'

/** Before a request is served, reports from replicas are requested again if they are older than this. */
const FRESH_MS = 1_000

/** The request of the current turn. */
export class Request<Answer> {
  readonly #state: StateActor
  readonly #cx: Context
  readonly #held: ReplyTo | undefined

  constructor(state: StateActor, cx: Context & { hold(): ReplyTo<Answer> | undefined }) {
    this.#state = state
    this.#cx = cx
    this.#held = cx.hold()
  }

  readonly fail: Operation['fail'] = (error) => this.#cx.deny(this.#held, error)

  /**
   * Calls `then` when the state is open and these variables have no change under way. After a quiet time,
   * another node may be the writer. Checking that before a change avoids an uncertain answer, and the request
   * can start afresh.
   */
  whenSettled(names: readonly string[], then: () => void, again = true): void {
    const state = this.#state
    const cx = this.#cx
    const run = () => {
      const busy = names.find((name) => state.changing.has(name))
      if (busy !== undefined) state.changing.get(busy)?.push({ run, fail: this.fail })
      else if (mustWaitForCompaction(state))
        state.compacting?.waiting.push({ run, fail: this.fail })
      else if (cx.monotonic() - state.heardMs <= FRESH_MS) then()
      else {
        const fail = again ? () => this.whenSettled(names, then, false) : this.fail
        whenConfirmed(state, { run, fail }, cx)
      }
    }
    whenOpen(state, { run, fail: this.fail }, cx)
  }

  /** Answers from the catalog. */
  answer(answer: Answer): void {
    const run = () => this.#cx.answer(this.#held, answer)
    whenConfirmed(this.#state, { run, fail: this.fail }, this.#cx)
  }

  /** Answers with the values of variables, or refuses if the log lacks one. */
  read(variables: readonly Named[], answerOf: (values: readonly Uint8Array[]) => Answer): void {
    this.#whenRead(variables, (values) => {
      const lost = variables[values.indexOf(undefined)]
      if (lost === undefined) this.#cx.answer(this.#held, answerOf(values as Uint8Array[]))
      else this.fail(unreadable(this.#state, lost))
    })
  }

  /** The same, but an unreadable value is undefined. */
  readPartly(variables: readonly Named[], answerOf: (values: Values) => Answer): void {
    this.#whenRead(variables, (values) => this.#cx.answer(this.#held, answerOf(values)))
  }

  /** Reads the values while a quorum confirms that they are current. */
  #whenRead(variables: readonly Named[], then: (values: Values) => void): void {
    let left = 2
    let found: Values = []
    const run = () => {
      if (--left === 0) then(found)
    }
    const done = (values: Values) => {
      found = values
      run()
    }
    whenConfirmed(this.#state, { run, fail: this.fail }, this.#cx)
    readValues(this.#state, variables, this.#cx, { done, fail: this.fail })
  }

  /** Answers once the record is in the log. */
  write(record: Record, answer: Answer): void {
    const run = () => {
      this.#cx.answer(this.#held, answer)
      compactIfNeeded(this.#state, this.#cx)
    }
    const bytes = append(this.#state, record, this.#cx, { run, fail: this.fail })
    if (this.#state.compacting) this.#state.compacting.writtenBytes += bytes
  }
}

function unreadable({ replica }: StateActor, [name, { position }]: Named): Failure {
  const reason = `the value of ${name} is lost. Set or remove it with "meseta store", or restore a backup`
  return failure('LOG_POSITION', { log: replica, position, reason, variable: name })
}
