/**
 * An instance is an entity in memory: its record, and the turns that change the record. Nothing
 * here waits, or uses the network or a disk.
 *
 * The entity's code works on a `Turn`, and only `#finish` copies the result into the record. So a
 * turn that throws leaves the snapshot as it was. A turn that has finished is returned, and
 * turn-runner.ts delivers its messages and answers after the commit.
 */
import { CREATE, DISCARD, type EntityAddress, REMOVE } from '../../../../protocol/entities/index.ts'
import { failure } from '../../../../protocol/errors.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { AskError } from '../../../../src/runtime/index.ts'
import type { HeldRequest } from '../../define/definition.ts'
import {
  fitMessage,
  isRefusedByState,
  type MessageEvent,
  Refusal,
  reasonOf,
} from '../../define/messages.ts'
import {
  bytesOf,
  encodeOutcome,
  type Hosted,
  type InvocationEvent,
  type InvocationKind,
  LimitError,
  Turn,
  type TurnEnvironment,
} from '../../define/turn.ts'
import { type Change, EXCESS } from '../../store/change.ts'
import { checksumOf, decodeData, UnstorableError } from '../../store/data.ts'
import { endJob, jobOf } from '../../store/jobs.ts'
import { copiesIn } from '../../store/old-answers.ts'
import { type Attempt, KEYS_BYTES_MAX, Receipts, sum } from '../../store/receipts.ts'
import {
  type EntityRecord,
  isSame,
  type Key,
  mailName,
  nameOf,
  type Timer,
} from '../../store/record.ts'
import type { MachineLogic } from '../../xstate/machine.ts'
import type { Tree } from '../../xstate/tree.ts'
import { keepFailing } from '../invocations/attempts.ts'
import type { Invocations, Verdict } from '../invocations/invocations.ts'
import { releaseMissing } from '../mail/message-outcomes.ts'
import { revealsCreation } from './first-turn.ts'
import { isRemoval, operate } from './operations.ts'
import { type Cause, eventNameOf, recordFailure, recordTurn } from './recording.ts'

/** Estimates of what an entity needs in memory besides its record, and for each invocation. */
const OWN_BYTES = 2_000
const RUN_BYTES = 4_000

/**
 * What became of a request: an encoded outcome (an answer or an error), or no outcome yet. After
 * `unavailable`, the caller tries again.
 */
export type Served = Uint8Array | 'held' | 'deferred' | { readonly unavailable: string }

/** What came of a piece of work. */
export interface TurnResult {
  /** The finished turn. Absent if the work needed no turn, or if its turn has failed. */
  readonly turn?: Turn | undefined
}

export interface RequestResult extends TurnResult {
  readonly served: Served
}

export interface FallibleResult extends TurnResult {
  /** Why the turn has failed. */
  readonly failure?: AskError
}

/** What came of a request that has no receipt. */
interface Execution extends TurnResult {
  /** Null if the request is held. */
  readonly answer: Uint8Array | 'deferred' | null
  readonly hasEffect: boolean
  /** The request was refused because it needs a later version of the entity's code. */
  readonly isTooNew?: boolean
}

export class Instance {
  readonly address: EntityAddress
  readonly name: string
  readonly type: Hosted
  readonly record: EntityRecord
  readonly receipts: Receipts
  /**
   * Why the entity is unreadable, or is set aside because its code has hung or ended a node. The
   * entity then takes no turns, except for its removal.
   */
  problem: AskError | undefined
  /**
   * The stored record, while a node on trial only answers questions for the entity. A node on trial
   * (trial.ts) runs an update that may still be reverted, so it avoids storing what the former code
   * could not read. The entity's timers and messages then wait for the entity's own node, and a
   * commit changes only the receipts. The first turn with an effect clears this field.
   */
  original: EntityRecord | undefined
  /** The snapshot has changed since the deferred messages were last offered, so one may fit now. */
  mayUndefer = true
  /**
   * An update of the code has added or resumed invocations. They start only once they are stored.
   */
  hasNewRuns = false
  /**
   * The erasure under way (erasure.ts) has found answers or mail. The erasure then reports that
   * there was something to erase, even if the entity has no snapshot.
   */
  hadRemains = false
  /** Caches `kindOf` by run, because finding the kinds restores the whole machine. */
  #kinds: ReadonlyMap<string, InvocationKind> | undefined
  readonly env: TurnEnvironment

  constructor(
    address: EntityAddress,
    { record, pages }: { readonly record: EntityRecord; readonly pages: Key[][] },
    env: TurnEnvironment,
  ) {
    this.address = address
    this.type = env.types.get(address.entity)!
    this.env = env
    this.record = record
    this.receipts = new Receipts(address, record, pages, this.type)
    this.name = nameOf(address)
  }

  get nowMs(): number {
    return this.env.cx.now()
  }

  /**
   * About how much memory the entity needs. Example: a snapshot of 500 bytes and 2 invocations make
   * 2,000 + 500 + 2 × 4,000 = 10,500 bytes. Keys in pages count three times their stored size,
   * because they are kept decoded.
   */
  get bytes(): number {
    const { snapshot, timers, deferred, running, history } = this.record
    const items = sum([...timers, ...deferred], ({ event }) => event.length)
    const beside = RUN_BYTES * running.length + 3 * this.receipts.pagedBytes
    return OWN_BYTES + (snapshot?.length ?? 0) + (history?.entries.length ?? 0) + items + beside
  }

  markUnreadable(error: unknown): void {
    const details = { entity: this.name, version: this.record.version }
    this.problem = failure('ENTITY_UNREADABLE', { ...details, reason: reasonOf(error) })
  }

  /**
   * Answers one attempt of a request: from a receipt or a key if the request was taken before, and
   * otherwise with a turn. Example: request 7 adds 10 to a balance, and its answer is lost. The
   * second attempt finds the receipt for 7, and gets the same answer. The balance rises only once.
   */
  serve(attempt: Attempt, change: Change): RequestResult {
    const { receipts } = this
    const { message, key, is_repeated } = attempt
    const nowMs = this.env.cx.now()
    const known = receipts.find(attempt, nowMs)
    if (known instanceof Uint8Array) return { served: known }
    // An entity with a problem can still be removed, because that needs none of its code.
    if (this.problem !== undefined && !isRemoval(message)) return { served: refusal(this.problem) }
    if (known === 'ended') return { served: { unavailable: 'its caller has ended this request' } }
    const keyed = key === undefined ? undefined : receipts.findKey(key, nowMs)
    // The request was taken and held. Its key may have the answer by now.
    if (known === null) return { served: keyed?.answer ?? 'held' }
    // The request was first sent 10 minutes ago or more, so its receipt may be gone. A turn could
    // make the request take effect twice. Only a known key still tells what happened.
    if (known === 'expired' && keyed === undefined) {
      const message = `the request is too old to tell whether ${this.name} has taken it. Check the clocks`
      return { served: refusal({ code: 'TIMEOUT', message }) }
    }
    if (known === 'forgotten' && keyed === undefined) {
      // The record has dropped receipts to make room, and this request's may have been among them.
      // A first attempt is turned away, because only its caller knows whether another attempt
      // followed. For a repeated request, nobody can tell, so the caller gets an error.
      if (!is_repeated) return { served: { unavailable: 'it has too many callers' } }
      const message = `${this.name} has had too many callers to tell whether it has taken the request. A key avoids that`
      return { served: refusal({ code: 'TIMEOUT', message }) }
    }
    if (!receipts.hasRoomFor(attempt))
      return { served: { unavailable: 'too many answers are under way' } }
    const execution = keyed ? repeat(attempt, keyed) : this.#execute(attempt, change)
    const { answer, hasEffect, isTooNew, turn } = execution
    if (answer === 'deferred') return { served: answer, turn }
    // A receipt would make a node with newer code repeat this refusal.
    if (isTooNew) return { served: answer! }
    // A first attempt without an effect needs no receipt, so a plain question writes nothing. A
    // repeated request always gets a receipt, because an earlier attempt may still be under way.
    // Example: attempt 2 is refused. The delayed attempt 1 must not take effect after that answer.
    if (hasEffect || is_repeated) {
      receipts.add(attempt, answer)
      change.isWrite = true
    }
    return { served: answer ?? 'held', turn }
  }

  /** Runs the turn for a new request. An error of the entity's code becomes a refusal. */
  #execute(attempt: Attempt, change: Change): Execution {
    const { caller, number, key, message: type, version, version_min } = attempt
    const stamp = defined({ version, version_min })
    const request: HeldRequest = {
      caller,
      number,
      message: type,
      ...(key !== undefined && { key }),
    }
    try {
      if (key !== undefined && !isRemoval(type)) this.#requireRoomForKey(change)
      const turn = this.begin()
      turn.request = request
      const body = decodeData(attempt.body)
      // `operate` takes Meseta's own requests, such as a removal. All others go to the entity's
      // code.
      const admission = operate(turn, type, body, this.hadRemains)
        ? 'accepted'
        : this.take(turn, fitMessage(this.type, this.name, { type, body, ...stamp }))
      // A message that declares no answer gets an empty answer, so that its caller stops waiting.
      if (admission === 'accepted' && turn.answer === undefined) {
        if (this.type.declared.get(type)?.reply !== undefined)
          throw new TypeError(
            'the message declares an answer, but the turn did not reply, refuse or hold',
          )
        turn.cx.reply(undefined)
      }
      const cause: Cause = { kind: 'request', event: type, key, body: attempt.body }
      const hasEffect = this.#finish(turn, change, cause) || turn.answer === null
      if (admission === 'deferred') return { answer: 'deferred', hasEffect, turn }
      const answer = turn.answer as Uint8Array | null
      // A refusal without an effect does not use up its key, so the user may try the key again.
      const isKept = key !== undefined && (hasEffect || (decodeData(answer!) as { ok: boolean }).ok)
      if (isKept)
        this.receipts.addKey({ key, checksum: checksumOf(attempt), answer }, turn.nowMs, change)
      return { answer, hasEffect: hasEffect || isKept, turn }
    } catch (error) {
      const refused = this.#failureOf(error, type, true)
      // A misfit is a message that this code does not know, or whose body it does not accept. If
      // the caller has a later version, the refusal asks for a newer node. Example: version 2
      // refuses a message of version 4 with `needs_version` 3, since version 3 may already take it.
      const isMisfit = error instanceof Refusal && !isRefusedByState(error.code)
      if (!isMisfit || (version ?? 0) <= this.type.version)
        return { answer: refusal(refused), hasEffect: false }
      const details = { needs_version: this.type.version + 1 }
      return { answer: refusal({ ...refused, details }), hasEffect: false, isTooNew: true }
    }
  }

  /** Whether the request has neither a receipt nor a known key, so that it needs a turn. */
  isNew(attempt: Attempt): boolean {
    const { receipts, nowMs } = this
    const isKeyKnown =
      attempt.key !== undefined && receipts.findKey(attempt.key, nowMs) !== undefined
    return receipts.find(attempt, nowMs) === 'new' && !isKeyKnown
  }

  /** Erases the stored answers. Returns false if some answers must wait for the next commit. */
  eraseAnswers(change: Change): boolean {
    const erased = this.receipts.erase(change)
    if (erased === 'nothing') return true
    this.hadRemains = true
    change.isWrite = true
    return erased === 'the rest'
  }

  /**
   * Refuses a request with a key if the entity has no room for keys even without the expired ones:
   * the pages of its keys have 16 MiB, or the keys in its record have 512 KiB. Dropping a valid key
   * instead would let its request take effect twice.
   */
  #requireRoomForKey(change: Change): void {
    const { receipts } = this
    if (!receipts.hasRoomForKey) receipts.expire(this.nowMs, change)
    if (receipts.hasRoomForKey) return
    throw new LimitError(
      `its keys have ${KEYS_BYTES_MAX} bytes. Until some expire, it takes only requests without a key. To make room now, lower keysMs: that also applies to the stored keys. keepAnswers: false frees nothing, but lets more later keys fit`,
    )
  }

  /** Begins a turn on the present record. The turn counts only once `#finish` has accepted it. */
  begin(): Turn {
    return new Turn(this.address, this.record, this.env)
  }

  /** Runs a turn that has no caller, as for a timer. */
  attempt(cause: Cause, change: Change, run: (turn: Turn) => void): FallibleResult {
    try {
      const turn = this.begin()
      run(turn)
      this.#finish(turn, change, cause)
      return { turn }
    } catch (error) {
      return { failure: this.#failureOf(error, eventNameOf(this, cause)) }
    }
  }

  /** Fires a timer that the entity's machine has set, such as one for `after`. */
  fire(timer: Timer, change: Change): FallibleResult {
    const cause: Cause = { kind: 'timer', event: timer.id }
    return this.attempt(cause, change, (turn) => this.#machine.fire(turn, timer))
  }

  /**
   * Runs the turn for an event of an invocation, such as a promise's result. If that turn throws,
   * nobody would send the event again. So the invocation fails, and starts again after a pause. A job
   * then runs again only if it has failed itself. Otherwise the same result gets another turn.
   */
  hear(heard: InvocationEvent, change: Change, invocations: Invocations): TurnResult {
    const { record } = this
    const { run, job } = heard
    // The machine may have left the invoking state while the event was waiting.
    if (!record.running.includes(run) || (job && job.key !== jobOf(record, run)?.key)) {
      invocations.noteDropped(heard)
      return {}
    }
    const { type: event, error } = heard.event as { type: string; error?: unknown }
    const isFailure = heard.isResult === true && 'error' in heard.event
    const cause: Cause = {
      kind: 'promise',
      event,
      error: isFailure ? error : undefined,
      job: job?.id,
    }
    let verdict: Verdict | undefined
    try {
      const turn = this.begin()
      if (isFailure) verdict = invocations.judge(run, error)
      this.#machine.hear(turn, heard, verdict === 'retry')
      this.#finish(turn, change, cause)
      return { turn }
    } catch (thrown) {
      // The machine has not taken the failure. Anything else that is thrown is a fault of the turn.
      const isUntaken = verdict !== undefined && thrown === error
      if (isUntaken && heard.isFromHost) {
        this.env.telemetry.failed('ENTITY_FAILED')
        const message = `${this.name}: an attempt has failed: ${reasonOf(error)}`
        this.env.failures.write(this.name, message, {}, 'warn')
      } else this.#failureOf(thrown, eventNameOf(this, cause))
      // A result that cannot be stored, such as one that takes the snapshot beyond 1 MiB, would
      // fail in every attempt. So the invocation is given up at once, and does not repeat its work.
      const isUnstorable = thrown instanceof UnstorableError || thrown instanceof LimitError
      const isFinal =
        (verdict === 'last' && (isUntaken || !job)) || (heard.isResult && isUnstorable)
      const failed = invocations.fail(run, reasonOf(thrown), isFinal)
      if (failed && event.startsWith('xstate.done.')) failed.has_succeeded = true
      if (failed && job && isUntaken) {
        Object.assign(
          failed,
          defined({ failed_jobs: (failed.failed_jobs ?? 0) + 1, job_run: job.id }),
        )
        endJob(record, job.key)
      }
      keepFailing(record, failed)
      // Each run of a job keeps an entry of its own, with its id.
      const work = job?.key ?? run
      if (failed !== undefined)
        recordFailure(this, cause, { ...failed, work, isGivenUp: failed.is_given_up }, change)
      change.allow(EXCESS.background)
      change.isWrite = true
      return {}
    }
  }

  /**
   * The entity's machine with its child actors, only for reading.
   * @param record the record as it was committed
   */
  restore(record: EntityRecord): Tree {
    return this.#machine.restore(this.#reading(record))
  }

  /** Whether a run is a job, and which limits it has. Undefined if it needs neither a key nor a pool. */
  kindOf(run: string): InvocationKind | undefined {
    const { logic } = this.type
    try {
      if ((logic.pools?.size || logic.hasJobs) && !this.#kinds?.has(run))
        this.#kinds = logic.kinds?.(this.#reading(this.record))
    } catch {
      // The start of the invocation throws the same error, and reports it.
    }
    return this.#kinds?.get(run)
  }

  /**
   * What watchers see of a committed record. Undefined only if the entity does not exist, so a
   * view of undefined becomes null.
   */
  view(record: EntityRecord): unknown {
    return record.snapshot && (this.type.logic.view(this.#reading(record)) ?? null)
  }

  /** A turn that is over from the start, so that code can read the record but cannot act. */
  #reading(record: EntityRecord): Turn {
    const turn = new Turn(this.address, record, this.env)
    turn.isOver = true
    return turn
  }

  /** Removes an entity that has been in a final state for the `keepFinishedMs` of its type. */
  expire(change: Change): TurnResult {
    const cause: Cause = { kind: 'timer', event: 'its removal' }
    return this.attempt(cause, change, (turn) => operate(turn, REMOVE, null))
  }

  /**
   * Only machines have invocations and timers of their own, so only code for those may use this.
   */
  get #machine(): MachineLogic {
    return this.type.logic as MachineLogic
  }

  /**
   * Gives a message to the entity's code, and first creates the entity if it does not exist.
   * @throws Refusal, or what the entity's code has thrown
   */
  take(turn: Turn, message: MessageEvent): 'accepted' | 'deferred' {
    const { name } = this
    const { logic } = this.type
    const { type } = message
    turn.from = message.from
    const isNew = turn.snapshot === undefined
    if (isNew) logic.create(turn, message)
    if (type === CREATE) {
      if (isNew) return 'accepted'
      throw new Refusal('ENTITY_EXISTS', `${name} already exists`)
    }
    const initial = turn.snapshot
    const admission = logic.take(turn, message)
    if (admission === 'refused')
      throw new Refusal('NOT_ACCEPTED', `${name} does not accept ${type} in its current state`)
    turn.isDeferred = admission === 'deferred'
    if (!isNew || admission === 'deferred') return admission
    // A mere question to a new entity stores nothing, so asking for 1,000 made-up ids creates no
    // records. The exception is an answer that would differ after another creation, such as a
    // random token (first-turn.ts).
    const isIdle = turn.timers.length + turn.toInvocations.length + turn.mail.length === 0
    const isQuestion =
      isIdle && !(this.type.isPlain && turn.emitted.length > 0) && isSame(initial, turn.snapshot)
    if (isQuestion && !revealsCreation(turn, message, logic, this.env)) turn.snapshot = undefined
    return admission
  }

  /**
   * A time in microseconds that rises with each call, whatever the clocks of the entity's nodes do.
   * Mail is named by its stamp, and so keeps its order. Example: the last stamp is 5,000,000, and
   * the entity moves to a node whose clock says 4,000 ms. The next stamp is 5,000,001.
   */
  nextStamp(): number {
    this.record.stamp = Math.max(this.record.stamp + 1, Math.floor(this.nowMs) * 1000)
    return this.record.stamp
  }

  /**
   * Makes a turn count: checks its limits, and then copies its results into the record and the
   * change. Returns whether the turn has an effect: a write, or a message to an actor or an
   * invocation.
   * @throws LimitError before the record is changed
   */
  #finish(turn: Turn, change: Change, cause: Cause): boolean {
    const { record } = this
    turn.isOver = true
    if (turn.isRemoved) this.#remove(turn)
    turn.fitErrors()
    turn.requireLimits(record)
    const answered = sum(turn.answers, ([, { length }]) => length)
    // A removal is exempt, because it must always work, and it answers all held requests.
    if (
      answered > 0 &&
      !isRemoval(turn.request?.message) &&
      !this.receipts.hasRoomForAnswers(answered)
    )
      throw new LimitError('the answers to its held requests are too large')
    this.env.telemetry.finishing(turn, record)
    const { snapshot, timers, running, deferred, answers, mail } = turn
    const isChanged = !isSame(snapshot, record.snapshot)
    // Emitted events are stored for watchers, but not for an entity that did not and does not
    // exist.
    const emits = turn.emitted.length > 0 && (snapshot !== undefined || isChanged)
    const isWrite =
      isChanged ||
      emits ||
      answers.length + mail.length > 0 ||
      !haveSameItems(timers, record.timers) ||
      !haveSameItems(deferred, record.deferred)
    // Work that may empty a full replicated state may exceed its limit on variables. With a limit
    // of 1,000, a removal may go up to 2,500. A turn without a caller, or a request that shrinks
    // the entity, may go up to 1,100.
    if (turn.isRemoved && isChanged) change.allow(EXCESS.removal)
    else if (turn.request === undefined || bytesOf(turn) < bytesOf(record))
      change.allow(EXCESS.background)
    // No stored message may vanish: removing an entity with 3 deferred messages gives those 3 up.
    releaseMissing(this, turn, change)
    const hasEffect = isWrite || turn.sent.length + turn.toInvocations.length > 0
    // Holding a request or taking a stored message belongs in the history too. A question does not.
    const isRecorded = hasEffect || turn.answer === null || turn.taken !== undefined
    if (isRecorded) this.original = undefined
    recordTurn(this, turn, cause, change, { isChanged, hasEffect: isRecorded })
    // Stored answers may show data that this turn has deleted, so they must not stay for ever.
    if (isChanged && copiesIn(record) > 0) record.has_old_answers = true
    else if (isChanged) delete record.has_old_answers
    if (turn.discarded === 'all') this.#eraseEvents(change)
    record.version = this.type.version
    record.snapshot = snapshot
    record.timers = timers as Timer[]
    record.running = running as string[]
    if (record.failing) keepFailing(record)
    record.deferred = deferred
    if (turn.isRemoved) delete record.finished_ms
    if (emits) change.emit(turn.emitted, turn.emittedBytes)
    for (const [request, answer] of answers) this.receipts.settle(request, answer)
    for (const [to, event] of mail)
      change.store(mailName(to, this.nextStamp(), turn.cx.newId().slice(-12)), event)
    // Only a removal gets here with a problem. The removal must write, to replace the bad record.
    change.isWrite ||= isWrite || this.problem !== undefined
    this.mayUndefer ||= isChanged || turn.request?.message === DISCARD
    this.problem = undefined
    return hasEffect
  }

  /**
   * Deletes the events that were emitted for watchers, because those hold the entity's data too.
   */
  #eraseEvents(change: Change): void {
    change.isWrite ||= this.record.emitted !== undefined
    change.emitted.length = 0
    delete this.record.emitted
  }

  /** Empties the entity, and answers each held request with an error, since no later turn will. */
  #remove(turn: Turn): void {
    Object.assign(turn, { snapshot: undefined, timers: [], running: [] })
    turn.toInvocations.length = 0
    const removed = refusal({ code: 'ACTOR_DIED', message: `${this.name} was removed` })
    if (turn.answer === null) turn.answer = removed
    for (const held of this.receipts.held) turn.answers.push([held, removed])
  }

  /**
   * Turns what a turn has thrown into an error for callers, and logs it. A `Refusal` is an ordinary
   * answer, and is not logged. Failures without a caller go to the log that merges equal lines.
   */
  #failureOf(error: unknown, turn: string, hasCaller = false): AskError {
    const entity = this.name
    const reason = reasonOf(error)
    const code = error instanceof LimitError ? 'ENTITY_LIMIT' : 'ENTITY_FAILED'
    this.env.telemetry.failed(error instanceof Refusal ? error.code : code)
    if (error instanceof Refusal) return { code: error.code, message: reason }
    const described = failure(code, { entity, turn, reason })
    // For `ENTITY_LIMIT` the message names the limit, and a stack for each refused request would
    // flood the log.
    const fields = code === 'ENTITY_LIMIT' ? { entity } : { entity, stack: (error as Error)?.stack }
    if (hasCaller) this.env.cx.log('error', described.message, fields)
    else this.env.failures.write(entity, described.message, fields)
    return described
  }
}

/**
 * Answers a request whose key is known. The same message and body get the stored answer. Anything
 * else is a mistake of the user: if the key `pay-1` has paid 10, a request to pay 20 with that key
 * gets `CONFLICT`, and not the answer for 10.
 */
function repeat(attempt: Attempt, { key, checksum, answer }: Key): Execution {
  if (checksum === checksumOf(attempt)) return { answer, hasEffect: false }
  const message = `the key ${key} was used for another message or body`
  return { answer: refusal({ code: 'CONFLICT', message }), hasEffect: false }
}

function refusal(error: AskError): Uint8Array {
  return encodeOutcome({ ok: false, error })
}

/** Whether two lists hold the very same objects, in any order. */
function haveSameItems<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((item, index) => item === b[index] || b.includes(item))
}
