/**
 * Observes the turns of a node. Every turn is counted for the metrics, and gets a span if the node
 * has the option `tracing`. Observing never changes the outcome of a turn.
 *
 * `observe` wraps a piece of work. While the work runs, the entity reports how its turn has ended,
 * by calling `finishing` or `failed`. Turns are synchronous, so one set of fields serves all
 * entities.
 */
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import type { Context, Pid, Span } from '../../../../src/runtime/index.ts'
import { tracingOf } from '../../../../src/runtime/tracing/actor-tracing.ts'
import type { Hosted, Turn, TurnObserver } from '../../define/turn.ts'
import type { Change } from '../../store/change.ts'
import type { EntityRecord } from '../../store/record.ts'
import type { Commit } from '../../store/storage.ts'
import { keepRunTraces } from '../../store/traces.ts'
import { HostSpans, type Work } from './spans.ts'
import { TurnCounts, type TurnOutcome } from './turn-counts.ts'

export class Telemetry implements TurnObserver {
  /** Undefined on a node without tracing. */
  readonly spans: HostSpans | undefined
  readonly counts: TurnCounts
  readonly #cx: Context
  /** The span of the turn that is running. */
  #span: Span | undefined
  /**
   * How the present turn has ended. Undefined as long as the work has had no turn. A repeated
   * request that is answered from its stored answer never gets one.
   */
  #outcome: TurnOutcome | undefined
  /** The error code with which the present turn has refused or failed. */
  #code: string | undefined

  constructor(cx: Context, types: ReadonlyMap<string, Hosted>) {
    const tracing = tracingOf(cx)
    this.#cx = cx
    this.spans = tracing && new HostSpans(tracing, types)
    this.counts = new TurnCounts(types.keys())
  }

  /**
   * Calls `run`, which gives the work at most one turn, and returns its result. If a turn took
   * place, it is counted with its duration, and its span ends.
   * @param change collects what the entity's next commit writes, and the effects that follow it
   */
  observe<T>(address: EntityAddress, work: Work, change: Change, run: () => T): T {
    const span = this.spans?.turn(address, work)
    const effects = change.effects.length
    const startMs = this.#cx.monotonic()
    this.#span = span
    this.#outcome = this.#code = undefined
    const result = span === undefined ? run() : span.run(run)
    this.#span = undefined
    // Work without a turn is not counted. Its span is left open, and so is never exported.
    if (this.#outcome === undefined) return result
    this.counts.add(address.entity, this.#outcome, this.#cx.monotonic() - startMs)
    if (span !== undefined) this.spans?.awaitCommit(span, change, effects)
    span?.end(this.#code)
    return result
  }

  /**
   * Notes that the entity's code has returned, and has taken or refused the work. Stores the turn's
   * trace context with its mail, timers and invocations, so that those continue the trace.
   */
  finishing(turn: Turn, record: EntityRecord): void {
    const context = this.#span?.context
    this.#outcome = turn.refusal === undefined ? 'taken' : 'refused'
    this.#code = turn.refusal
    if (context !== undefined) this.spans?.stamp(turn, record, context)
    // Even without a span, the stored contexts of invocations that have ended must be removed.
    if (context !== undefined || record.run_traces) keepRunTraces(record, turn.running, context)
  }

  /**
   * Notes that the turn has ended with an error. Only an exception in the entity's code
   * (`ENTITY_FAILED`) or an exceeded limit (`ENTITY_LIMIT`) counts as a failure. Any other code,
   * such as `INVALID_MESSAGE`, counts as a refusal.
   */
  failed(code: string): void {
    this.#outcome = code === 'ENTITY_FAILED' || code === 'ENTITY_LIMIT' ? 'failed' : 'refused'
    this.#code = code
  }

  /**
   * Wraps `send`, which sends a message to an ordinary actor after the commit, so that the message
   * belongs to the trace of the current turn.
   */
  sending(to: Pid, message: string, send: () => void): () => void {
    const context = this.#span?.context
    return context === undefined ? send : () => this.spans?.send(context, to, message, send)
  }

  /**
   * Adds spans to a commit that is about to be sent. Without tracing, returns the commit as it is.
   */
  committing(address: EntityAddress, commit: Commit): Commit {
    return this.spans?.commit(address, commit) ?? commit
  }
}
