/**
 * An activation is an entity on one node, from its load until it is dropped. It holds the work that
 * waits for the entity, and decides which work is next. `TurnRunner` gives that work its turn, and
 * `Committer` stores the results.
 *
 * A request waits twice: for the host's time, between `ask` and `takeTurns`, and for its commit,
 * between `takeTurns` and `#committed`.
 */

import { type EntityAddress, ERASE, WATCH } from '../../../../protocol/entities/index.ts'
import { invariant } from '../../../../src/base/invariant.ts'
import type { AskError } from '../../../../src/runtime/index.ts'
import type { InvocationEvent } from '../../define/turn.ts'
import type { Change } from '../../store/change.ts'
import type { JobChange } from '../../store/jobs.ts'
import { sum } from '../../store/receipts.ts'
import { dueName, type EntityRecord, type FailingRun, nameOf } from '../../store/record.ts'
import { isExpired } from '../../store/state-index.ts'
import type { Loaded } from '../../store/storage.ts'
import { reportCommit } from '../commits/after-commit.ts'
import { Committer } from '../commits/committer.ts'
import { keepFailing } from '../invocations/attempts.ts'
import type { Invocations } from '../invocations/invocations.ts'
import { Invoker } from '../invocations/invoker.ts'
import type { Deliveries } from '../mail/deliveries.ts'
import { type Mail, sizeOfMail } from '../mail/mailbox.ts'
import type { ActivationHost } from './activation-host.ts'
import { Alarm, HORIZON_MS } from './alarm.ts'
import { turnedAway } from './back-pressure.ts'
import { Erasure } from './erasure.ts'
import { Inbox, type Item, laneOf } from './inbox.ts'
import type { Instance } from './instance.ts'
import { openEntity } from './opening.ts'
import { isRemoval } from './operations.ts'
import { type Request, Requests } from './requests.ts'
import type { Lane, TurnTaker } from './turn-queue.ts'
import { type PendingJobChange, TurnRunner } from './turn-runner.ts'
import { Watchers } from './watchers.ts'

export class Activation implements TurnTaker {
  readonly address: EntityAddress
  readonly name: string
  /** When the host last used this activation, on the monotonic clock. */
  usedMs = Number.NEGATIVE_INFINITY
  readonly #host: ActivationHost
  /** The record as it was read. Set only from the load until the first turn. */
  #loaded: Loaded | undefined
  /** Undefined until the first turn, because opening a record may run the entity's code. */
  #instance: Instance | undefined
  // These three are set together with the instance.
  #deliveries!: Deliveries
  #runner!: TurnRunner
  #invoker: Invoker | undefined
  readonly #committer: Committer
  /** This activation's part of `host.bytes.active`. */
  #bytes = 0
  readonly #inbox = new Inbox()
  /** When a turn last took an item from the inbox. */
  #servedMs: number
  readonly #requests: Requests
  /** The size of the mail that this activation has been given, and has not committed yet. */
  #mailBytes = 0
  #watchers: Watchers | undefined
  /** The erasure under way. Its request stays first in the inbox until the erasure is done. */
  #erasure: Erasure | undefined
  /** The tickets passed to `call`, until the next commit shows whether the record still has them. */
  readonly #calls: string[] = []
  /** What was passed to `changeJob`, until the entity has its next turn. */
  readonly #jobChanges: PendingJobChange[] = []
  readonly #alarm: Alarm
  #isDropped = false

  constructor(address: EntityAddress, host: ActivationHost) {
    this.address = address
    this.name = nameOf(address)
    this.#host = host
    this.#requests = new Requests(this.name, host)
    this.#committer = new Committer(host, {
      committed: (change, record) => this.#committed(change, record),
      failed: (why) => this.#failed(why),
    })
    this.#servedMs = host.cx.now()
    this.#alarm = new Alarm(host.cx, this.name, () => {
      this.#committer.open()
      this.#wait('timers')
    })
    host.storage.load(address, (loaded) => {
      if (typeof loaded === 'string') return this.drop(loaded)
      this.#loaded = loaded
      this.#waitForAll()
    })
  }

  /** The version of the record that this activation has last read or written. */
  get version(): string {
    return this.#committer.version
  }

  /** Whether a change is open or is being committed. */
  get hasChanges(): boolean {
    return this.#committer.hasChanges
  }

  /** Whether the entity is still loading, has uncommitted turns, or has work in its inbox. */
  get isBusy(): boolean {
    return !this.#instance || this.hasChanges || this.#inbox.size + this.#jobChanges.length > 0
  }

  /**
   * Whether the activation can be dropped unnoticed: no work, request or watcher waits, no
   * invocation runs, and no timer is due within 5 s. A timer in an hour does not keep the entity in
   * memory, because a sweep loads the entity again.
   */
  get isIdle(): boolean {
    return (
      !this.isBusy &&
      this.#requests.parked.length === 0 &&
      this.#invocations?.areWaiting !== false &&
      !this.#watchers?.size &&
      this.#alarm.reason !== 'timer' &&
      !this.#host.turns.has(this)
    )
  }

  /**
   * Whether `deliver` may be called. Mail stays in the replicated state until its turn is
   * committed, so reading the mailbox again before then would deliver the same mail twice.
   */
  get takesMail(): boolean {
    return this.#mailBytes === 0 && this.#instance?.problem === undefined
  }

  /**
   * Queues a request. A repeated request takes the place of its waiting attempt. A new request that
   * finds 10,000 items in the inbox is turned away, and its caller tries again.
   */
  ask(request: Request): void {
    this.#requests.add(request)
    const earlier = this.#inbox.replace(request)
    if (earlier !== undefined) this.#requests.supersede(earlier)
    else if (this.#inbox.isFull)
      this.#requests.refuse(request, turnedAway(this.name, 'it is too busy'))
    else this.#enqueue(request)
  }

  deliver(mail: readonly Mail[]): void {
    this.#countMail(sum(mail, sizeOfMail))
    for (const each of mail) this.#enqueue(each)
  }

  /**
   * Makes the entity look at its timers, and check with a commit that this copy is current.
   * @param due the name of the variable that says that the entity is due. Without `due`, the entity
   *   only proves that this copy is current
   */
  wake(due?: string): void {
    if (this.#instance === undefined) return void this.#wait('timers')
    const { record, problem } = this.#instance
    const dueMs = record.due_ms ?? -1
    const isKnown = due === dueName(dueMs, this.name)
    // An entity with a problem fires no timers, so a commit would achieve nothing.
    if (isKnown && problem) return
    if (!isKnown || (dueMs <= this.#host.cx.now() && !this.#invocations?.size))
      this.#committer.open()
    // The variable names another deadline than the record, such as 12:00 against 12:05. So the
    // variable is outdated, or has lost its record, and is deleted. If this copy is the outdated
    // one instead, the commit fails, and the variable stays.
    if (!isKnown && due !== undefined && !problem) this.#committer.open().expunge(due)
    this.#wait('timers')
  }

  /**
   * Tells the entity that one of its tickets now has a slot, or belongs to a limit that is gone. The
   * commit that follows starts the invocation, or shows that the ticket is outdated.
   */
  call(ticket: string): void {
    this.#calls.push(ticket)
    if (this.#instance !== undefined) this.#committer.open()
    else this.#wait('promises')
  }

  /**
   * Changes the job with this key in the record, or drops it if `change` returns undefined.
   * @param then is called after the commit, with whether the record had the key. It is not called if
   *   the activation is dropped first, or the entity has a problem
   */
  changeJob(key: string, change: JobChange, then: (isKnown: boolean) => void): void {
    this.#jobChanges.push({ key, change, then })
    this.#wait('promises')
  }

  /** Starts the invocations with these failures again before their pauses are over. */
  resume(failures: readonly FailingRun[]): void {
    this.#committer.resumed = failures
    this.rewrite()
  }

  /** Writes the record, and with it the variables that list the entity's states and deadline. */
  rewrite(): void {
    this.#committer.needsWrite = true
    if (this.#instance !== undefined) this.#committer.open()
    else this.#wait('timers')
  }

  /** Ends the polls and requests that have waited too long. `nowMs` is monotonic. */
  expire(nowMs: number): void {
    if (this.#watchers?.isDeserted) this.#watchers = undefined
    this.#watchers?.flush()
    this.#requests.expire(nowMs)
    this.#timeOutLate(nowMs)
    // The lane `late`, for requests that are about to time out, may get no time for as long as an
    // overload lasts. So an activation whose late requests have all expired leaves that lane, and
    // is dropped if it never had a turn. Otherwise such activations would fill the memory.
    if (this.#inbox.size > 0 || !this.#host.turns.remove('late', this)) return
    if (this.#loaded && !this.#host.turns.has(this)) this.drop('its requests have timed out')
  }

  /**
   * Ends the activation, and refuses all that waits. A commit that is under way may or may not be
   * stored. The callers of its requests ask again, and learn the outcome from the stored receipts.
   */
  drop(why: string | AskError): void {
    if (this.#isDropped) return
    this.#isDropped = true
    this.#committer.stop()
    this.#requests.refuseAll(why)
    this.#watchers?.refuseAll(typeof why === 'string' ? why : why.message)
    // The record still needs its write, so the host must read its records again to find this one.
    if (this.#committer.needsWrite && !this.#instance?.original && typeof why === 'string')
      this.#host.hasNewShare = true
    this.abortInvocations()
    for (const ticket of this.#calls) this.#host.slots.abandon(ticket)
    this.#alarm.cancel()
    this.#host.turns.remove('late', this)
    this.#host.bytes.active -= this.#bytes
    this.#countMail(-this.#mailBytes)
    this.#host.dropped(this.name)
  }

  abortInvocations(): void {
    this.#invocations?.endAll()
  }

  /** The host's queue calls this when `lane` has time for this entity. */
  takeTurns(lane: Lane): void {
    if (this.#isDropped) return
    const { cx, turns } = this.#host
    const inbox = this.#inbox
    // On a node that is behind, work has to wait for time. The work of `lane` then goes first, and
    // late requests get only the time that other requests do not need (inbox.ts).
    if (turns.isBehind) {
      inbox.prefer(lane, cx.monotonic(), turns.isOverloaded)
      this.#timeOutLate(cx.monotonic())
      if (lane === 'requests' && inbox.hasOnlyLate) return void this.#wait('late')
    }
    if (lane === 'late') inbox.admitLate()
    if (this.#loaded !== undefined) this.#openEntity(this.#loaded)
    this.#pump(true)
  }

  get #invocations(): Invocations | undefined {
    return this.#invoker?.invocations
  }

  /** Ends the requests that have timed out before their turns. `nowMs` is monotonic. */
  #timeOutLate(nowMs: number): void {
    const expired = this.#inbox.takeExpired(nowMs)
    if (expired.length > 0) this.#host.turns.noteTimeOut()
    this.#requests.timeOut(expired)
  }

  /** Makes the instance from the loaded record, and opens a change for the first commit. */
  #openEntity(loaded: Loaded): void {
    const host = this.#host
    const committer = this.#committer
    this.#loaded = undefined
    const original = host.trial.originalOf(this.address, loaded.record)
    const { instance, deliveries } = openEntity(this.address, loaded, host)
    instance.original = original
    const invoker = new Invoker(host, instance, committer, {
      hear: (heard) => this.#enqueueEvent(heard),
      changeJob: (key, change, then) => this.changeJob(key, change, then),
    })
    const requests = this.#requests
    this.#instance = instance
    this.#deliveries = deliveries
    this.#invoker = invoker
    this.#runner = new TurnRunner(host, { instance, deliveries, requests, committer, invoker })
    const logError = (message: string) => host.cx.log('error', message, { entity: this.name })
    if (instance.problem?.code === 'ENTITY_UNREADABLE') logError(instance.problem.message)
    const [first] = deliveries.misfits.values()
    if (first) logError(`${this.name} cannot take a stored message: ${first.misfit}`)
    committer.start(instance, loaded)
  }

  #enqueue(item: Item): void {
    invariant(!this.#isDropped, 'a dropped activation gets no more work')
    this.#inbox.push(item)
    this.#wait(laneOf(item))
  }

  /** Queues an event of an invocation. An invocation may send at any time, also between turns. */
  #enqueueEvent(heard: InvocationEvent): void {
    if (this.#isDropped) return
    const { cx, crashes } = this.#host
    // An event that finds 10,000 items in the inbox cannot be sent again like a request. So its
    // invocation fails, and starts again after a pause.
    if (this.#inbox.isFull) {
      const failure = this.#invocations?.fail(heard.run, 'too many events wait')
      keepFailing(this.#instance!.record, failure)
    } else this.#inbox.push(heard)
    // The timer of 0 ms leads back into the host's actor.
    crashes.outside(() => cx.after(`heard ${this.name}`, 0, () => this.#wait('promises')))
  }

  /** Joins a lane of the host's queue. Before the load has ended, `#waitForAll` does that later. */
  #wait(lane: Lane): void {
    if (this.#instance ?? this.#loaded) this.#host.turns.add(lane, this)
  }

  /**
   * Joins each lane in which the inbox has work. Without timely work in the inbox, the entity still
   * needs a turn for its tickets or timers.
   */
  #waitForAll(): void {
    for (const lane of this.#inbox.lanes) this.#wait(lane)
    if (this.#inbox.size === 0 || this.#inbox.hasOnlyLate)
      this.#wait(this.#calls.length + this.#jobChanges.length > 0 ? 'promises' : 'timers')
  }

  /**
   * Takes turns until the work, the host's slice of time or the room in the change runs out.
   * Deferred work comes first, then overdue timers, then the inbox. Timers precede the inbox so
   * that no request sees a state that has expired. Example: an offer ends by a timer at 12:00:00,
   * and the entity is loaded for `ACCEPT` at 12:00:01. The timer fires first, so `ACCEPT` is too
   * late.
   * @param isEntitled the queue has chosen this entity, so one turn is taken even without time left
   */
  #pump(isEntitled = false): void {
    const instance = this.#instance
    if (instance === undefined || this.#isDropped || this.#erasure?.isSearching) return
    const runner = this.#runner
    const nowMs = this.#host.cx.now()
    if (instance.original && this.#host.owns(this.address)) instance.original = undefined
    if (!instance.original && isExpired(instance, nowMs)) runner.expire()
    if (this.#jobChanges.length > 0) runner.changeJobs(this.#jobChanges.splice(0))
    const overdue = this.#deliveries.timersUntil(nowMs)
    // Timers that keep setting each other, as with a delay of 0 ms, must not use up every slice. So
    // after a timer that was set since the last item of the inbox, the inbox is owed one turn, even
    // if the slice is over.
    let owesItem = false
    for (let isFirst = isEntitled; this.#committer.hasRoom; isFirst = false) {
      if (!isFirst && !owesItem && !this.#host.turns.hasTime) return void this.#waitForAll()
      if (instance.mayUndefer && !instance.problem && runner.undeferNext()) continue
      // A removal passes the timers. In a full replicated state, a timer that adds variables would
      // fail the commit, and with the commit each attempt to make room by removing the entity.
      const due = isRemoval(this.#inbox.nextAttempt?.message) ? undefined : overdue.shift()
      if (due !== undefined) {
        runner.fire(due)
        owesItem ||= this.#inbox.size > 0 && due.set_ms > this.#servedMs
        continue
      }
      if (!this.#mayGoOn(instance)) break
      if (this.#inbox.hasOnlyLate) this.#wait('late')
      const next = this.#inbox.shift()
      if (next === undefined) break
      this.#take(instance, next)
      this.#servedMs = this.#host.cx.now()
      owesItem = false
    }
    const near = this.#deliveries.timersUntil(nowMs + HORIZON_MS)
    this.#alarm.set(nowMs, near, this.#invocations?.dueMs, this.hasChanges)
  }

  #take(instance: Instance, item: Item): void {
    switch (item.kind) {
      case 'request':
        if (item.attempt.message === WATCH) this.#watch(instance, item)
        else this.#runner.serve(item)
        break
      case 'mail':
        this.#takeMail(instance, item)
        break
      case 'event':
        this.#runner.hear(item)
        break
    }
  }

  /**
   * Whether the next item of the inbox may have its turn. Only a request to erase the entity must
   * wait: until the entity's mail, given-up messages and answers are deleted (erasure.ts). The end
   * of the search for those, or the end of a commit, leads here again.
   */
  #mayGoOn(instance: Instance): boolean {
    const attempt = this.#inbox.nextAttempt
    if (attempt?.message !== ERASE) return true
    if (this.#erasure === undefined) {
      // A repeated request is answered from its receipt, and must not erase newer data.
      if (!instance.isNew(attempt)) return true
      // The search reads the replicated state, so it would miss what is not committed yet.
      if (this.hasChanges) return false
      this.#erasure = new Erasure(instance, this.#host, (failure) =>
        failure === undefined ? this.#waitForAll() : this.drop(failure),
      )
      return false
    }
    if (!this.#erasure.advance(this.#committer.open())) return false
    this.#erasure = undefined
    return true
  }

  /** Hands a watcher's poll to `Watchers`, which answers when the entity's view changes. */
  #watch(instance: Instance, request: Request): void {
    const committer = this.#committer
    this.#requests.release(request)
    this.#watchers ??= new Watchers(instance, this.#host)
    this.#watchers.add(request, committer.revision, (effect) =>
      committer.open().effects.push(effect),
    )
  }

  /** Gives one piece of mail its turn, and stops counting its size after the commit. */
  #takeMail(instance: Instance, mail: Mail): void {
    const { name, mailbox } = mail
    invariant(!mailbox.held.has(name), 'a held message waits until all holds of its mailbox end')
    if (instance.problem) {
      // This mail stays in the replicated state. So must all mail behind it, to keep the order.
      this.#countMail(-sum([mail, ...this.#inbox.takeMail()], sizeOfMail))
      return
    }
    this.#runner.receive(mail)
    this.#committer.open().effects.push(() => {
      this.#countMail(-sizeOfMail(mail))
      if (this.#mailBytes === 0) this.#host.mailTaken()
    })
  }

  #countMail(bytes: number): void {
    this.#mailBytes += bytes
    this.#host.bytes.mail += bytes
  }

  #failed(why: string | AskError): void {
    // Without a request, no caller would learn why a timer or a message makes no progress. So the
    // entity is listed as stuck.
    if (typeof why !== 'string' && this.#requests.size === 0)
      this.#host.troubles.note(this.name, [{ kind: 'failing', reason: why.message }])
    this.drop(why)
  }

  /** After a commit and its effects: tells the watchers, starts invocations, and takes more turns. */
  #committed(change: Change, record: EntityRecord): void {
    const instance = this.#instance!
    this.#watchers?.committed(record)
    this.#invoker!.follow(record)
    // A ticket that the committed record lacks is outdated, and the next commit deletes it.
    for (const ticket of this.#host.slots.endCalls(this.#calls.splice(0), record, this.name))
      if (!instance.problem) this.#committer.open().expunge(ticket)
    // On a node that is behind, the entity queues again, so that it does not pass other entities.
    if (this.#host.turns.isBehind) this.#waitForAll()
    else this.#pump()
    this.#settle(instance, change)
  }

  /**
   * Ends the work after a commit: updates the host's count of memory, reports the commit, and drops
   * an entity that belongs to another node once its work is done.
   */
  #settle(instance: Instance, change: Change): void {
    const { bytes, mailboxes } = this.#host
    const size = instance.bytes + (this.#watchers?.bytes ?? 0)
    // An entity that has shrunk may now have room for mail that was held for lack of room.
    if (size < this.#bytes) mailboxes.get(this.name)?.retrySoon()
    bytes.active += size - this.#bytes
    this.#bytes = size
    const isOwn = this.#host.owns(this.address)
    reportCommit(this.#host, instance, this.#deliveries, { isWrite: change.isWrite, isOwn })
    if (!isOwn && !this.isBusy) this.drop('it belongs to another node')
  }
}
