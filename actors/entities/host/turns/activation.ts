/**
 * An activation is an entity on one node, from its load until it is dropped. The activation holds
 * the work that waits for the entity, gives that work its turns, and commits the results.
 *
 * - The record is the variable in the replicated state that holds the entity. The instance
 *   (instance.ts) is the record in memory. The host (host.ts) runs all activations of a node.
 * - A turn is one run of the entity's code: for a request, for mail from another entity, for a
 *   timer, or for an event of an invocation (a promise, callback or observable).
 * - A change collects what turns write, and their effects, such as answers. A commit stores one
 *   change atomically. Turns go on during a commit, and collect in the next change.
 * - A lane is one kind of work in the host's queue of turns (turn-queue.ts).
 * - An instance has a `problem` if it is unreadable or set aside, and has an `original` while this
 *   node only answers questions for an entity of another node (trial.ts).
 *
 * Nothing relies on an activation being the only copy of its entity. Each commit expects the
 * version of the record that this copy has read or written, even a commit that changes nothing, and
 * no answer or message leaves before the commit. So only the current copy can have an effect.
 * Example: nodes 1 and 2 have both read version 7. Node 1 commits version 8. Node 2's commit still
 * expects version 7, and fails. Node 2 drops its copy, and that copy's callers ask again.
 */

import {
  type EntityAddress,
  ERASE,
  INSPECT,
  RETRY,
  WATCH,
} from '../../../../protocol/entities/index.ts'
import { invariant } from '../../../../src/base/invariant.ts'
import type { AskError } from '../../../../src/runtime/index.ts'
import type { InvocationEvent, Turn } from '../../define/turn.ts'
import { Change, EXCESS } from '../../store/change.ts'
import { decodeData, encodeData } from '../../store/data.ts'
import { changeJob, type JobChange } from '../../store/jobs.ts'
import { sum } from '../../store/receipts.ts'
import { dueName, ENTITY_PREFIX, type FailingRun, nameOf } from '../../store/record.ts'
import { isExpired } from '../../store/state-index.ts'
import type { Commit, Loaded } from '../../store/storage.ts'
import type { Command } from '../../xstate/exchange.ts'
import { reportCommit } from '../commits/after-commit.ts'
import { writeRecord } from '../commits/writing.ts'
import { inspect } from '../inspection/inspection.ts'
import { endPauses, keepFailing } from '../invocations/attempts.ts'
import { Invocations } from '../invocations/invocations.ts'
import type { Deliveries } from '../mail/deliveries.ts'
import { type Mail, sizeOfMail } from '../mail/mailbox.ts'
import { undeferNext } from '../mail/undeferring.ts'
import type { Work } from '../telemetry/spans.ts'
import type { ActivationHost } from './activation-host.ts'
import { Alarm, HORIZON_MS } from './alarm.ts'
import { turnedAway } from './back-pressure.ts'
import { Erasure } from './erasure.ts'
import { Inbox, type Item, laneOf } from './inbox.ts'
import type { Instance, Served } from './instance.ts'
import { openEntity } from './opening.ts'
import { isRemoval } from './operations.ts'
import { recordSubmission } from './recording.ts'
import { type Request, Requests } from './requests.ts'
import type { Lane, TurnTaker } from './turn-queue.ts'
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
  #deliveries!: Deliveries
  /** The version that the next commit expects. Empty if the entity has no record. */
  #version = ''
  /** This activation's part of `host.bytes.active`. */
  #bytes = 0
  readonly #inbox = new Inbox()
  /** When a turn last took an item from the inbox. */
  #servedMs: number
  readonly #requests: Requests
  /** The size of the mail that this activation has been given, and has not committed yet. */
  #mailBytes = 0
  /** What the turns since the start of the last commit have done. */
  #change: Change | undefined
  #isCommitting = false
  #invocations: Invocations | undefined
  /**
   * What the turns of the last commit have told invocations to do: start, stop or take an event.
   */
  #commands: Command[] = []
  #watchers: Watchers | undefined
  /** The erasure under way. Its request stays first in the inbox until the erasure is done. */
  #erasure: Erasure | undefined
  /**
   * The stamp of the record that was last read or written. Watchers use the stamp as a revision.
   */
  #revision = 0
  /** The next commit must write the record, even if no turn changes anything. */
  #needsWrite = false
  /**
   * The tickets passed to `call`, until the next commit shows whether the record still has them.
   */
  readonly #calls: string[] = []
  /** What was passed to `changeJob`, until the entity has its next turn. */
  readonly #jobChanges: Array<{ key: string; change: JobChange; then(isKnown: boolean): void }> = []
  /** The failures of invocations whose pauses end with the next commit. */
  #resumed: readonly FailingRun[] | undefined
  readonly #alarm: Alarm
  #isDropped = false

  constructor(address: EntityAddress, host: ActivationHost) {
    this.address = address
    this.name = nameOf(address)
    this.#host = host
    this.#requests = new Requests(this.name, host)
    this.#servedMs = host.cx.now()
    this.#alarm = new Alarm(host.cx, this.name, () => {
      this.#open()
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
    return this.#version
  }

  /** Whether a change is open or is being committed. */
  get hasChanges(): boolean {
    return this.#isCommitting || !!this.#change
  }

  /** Whether the entity is still loading, has uncommitted turns, or has work in its inbox. */
  get isBusy(): boolean {
    return !this.#instance || this.hasChanges || this.#inbox.size + this.#jobChanges.length > 0
  }

  /**
   * Whether the activation can be dropped unnoticed: no work, request or watcher waits, no
   * invocation runs, and no timer is due within 5 s. A timer in an hour does not keep the entity in
   * memory, because a sweep (a pass over the stored deadlines) loads the entity again.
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
    if (!isKnown || (dueMs <= this.#host.cx.now() && !this.#invocations?.size)) this.#open()
    // The variable names another deadline than the record, such as 12:00 against 12:05. So the
    // variable is outdated, or has lost its record, and is deleted. If this copy is the outdated
    // one instead, the commit fails, and the variable stays.
    if (!isKnown && due !== undefined && !problem) this.#open().expunge(due)
    this.#wait('timers')
  }

  /**
   * A ticket is the variable with which an invocation waits for a slot, which is the right to run
   * under a shared limit. This ticket of the entity now has a slot, or belongs to a limit that is
   * gone. The commit that follows starts the invocation, or shows that the ticket is outdated.
   */
  call(ticket: string): void {
    this.#calls.push(ticket)
    if (this.#instance !== undefined) this.#open()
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
    this.#resumed = failures
    this.rewrite()
  }

  /** Writes the record, and with it the variables that list the entity's states and deadline. */
  rewrite(): void {
    this.#needsWrite = true
    if (this.#instance !== undefined) this.#open()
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
    this.#requests.refuseAll(why)
    this.#watchers?.refuseAll(typeof why === 'string' ? why : why.message)
    // The record still needs its write, so the host must read its records again to find this one.
    if (this.#needsWrite && !this.#instance?.original && typeof why === 'string')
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

  /** Ends the requests that have timed out before their turns. `nowMs` is monotonic. */
  #timeOutLate(nowMs: number): void {
    const expired = this.#inbox.takeExpired(nowMs)
    if (expired.length > 0) this.#host.turns.noteTimeOut()
    this.#requests.timeOut(expired)
  }

  /** Makes the instance from the loaded record, and opens a change for the first commit. */
  #openEntity(loaded: Loaded): void {
    this.#loaded = undefined
    this.#version = loaded.version
    this.#revision = loaded.record.stamp
    const original = this.#host.trial.originalOf(this.address, loaded.record)
    const { instance, deliveries } = openEntity(this.address, loaded, this.#host, (turn, change) =>
      this.#taken(turn, change),
    )
    this.#instance = Object.assign(instance, { original })
    this.#deliveries = deliveries
    this.#needsWrite ||= instance.hasNewRuns
    if (instance.problem?.code === 'ENTITY_UNREADABLE') this.#log('error', instance.problem.message)
    const [first] = deliveries.misfits.values()
    if (first) this.#log('error', `${this.name} cannot take a stored message: ${first.misfit}`)
    this.#open()
  }

  #enqueue(item: Item): void {
    invariant(!this.#isDropped, 'a dropped activation gets no more work')
    this.#inbox.push(item)
    this.#wait(laneOf(item))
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

  /** Returns the open change. Opening a change plans a commit, even if the change stays empty. */
  #open(): Change {
    if (this.#change === undefined && !this.#isCommitting) this.#offer()
    this.#change ??= new Change(this.#host.cx.now())
    return this.#change
  }

  /**
   * Plans a commit. The storage calls back when it is ready, so later turns join the same change.
   */
  #offer(): void {
    const { storage, telemetry } = this.#host
    storage.commit(() => (this.#isDropped ? undefined : telemetry.committing(this, this.#commit())))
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
    const { record } = instance
    const nowMs = this.#host.cx.now()
    if (instance.original && this.#host.owns(this.address)) instance.original = undefined
    if (!instance.original && isExpired(instance, nowMs)) instance.expire(this.#open())
    if (this.#jobChanges.length > 0) this.#changeJobs(instance)
    const overdue = this.#deliveries.timersUntil(nowMs)
    // Timers that keep setting each other, as with a delay of 0 ms, must not use up every slice. So
    // after a timer that was set since the last item of the inbox, the inbox is owed one turn, even
    // if the slice is over.
    let owesItem = false
    for (let isFirst = isEntitled; this.#change?.hasRoom !== false; isFirst = false) {
      if (!isFirst && !owesItem && !this.#host.turns.hasTime) return void this.#waitForAll()
      if (instance.mayUndefer && !instance.problem && this.#undefer(instance)) continue
      // A removal passes the timers. In a full replicated state, a timer that adds variables would
      // fail the commit, and with the commit each attempt to make room by removing the entity.
      const due = isRemoval(this.#inbox.nextAttempt?.message) ? undefined : overdue.shift()
      if (due !== undefined) {
        // An earlier turn of this loop may have cancelled the timer, or replaced it by a copy.
        const timer = record.timers.find(({ event }) => event === due.event)
        if (timer !== undefined && timer.at_ms === due.at_ms)
          this.#run(timer, `${timer.at_ms}`, `its timer ${timer.id}`, (change) =>
            this.#deliveries.fire(timer, change),
          )
        owesItem ||= this.#inbox.size > 0 && due.set_ms > this.#servedMs
        continue
      }
      if (!this.#mayGoOn(instance)) break
      if (this.#inbox.hasOnlyLate) this.#wait('late')
      const next = this.#inbox.shift()
      if (next === undefined) break
      if ('attempt' in next) this.#serve(instance, next)
      else if ('run' in next) this.#hear(instance, next)
      else this.#takeMail(instance, next)
      this.#servedMs = this.#host.cx.now()
      owesItem = false
    }
    const near = this.#deliveries.timersUntil(nowMs + HORIZON_MS)
    this.#alarm.set(nowMs, near, this.#invocations?.dueMs, this.hasChanges)
  }

  #changeJobs(instance: Instance): void {
    const changes = this.#jobChanges.splice(0)
    if (instance.problem || instance.original) return
    const open = this.#open()
    open.allow(EXCESS.background)
    for (const { key, change, then } of changes) {
      const submitted = (name: string, id: string) => recordSubmission(instance, name, id, open)
      const isKnown = changeJob(instance.record, key, (job) => change(job, submitted))
      open.isWrite ||= isKnown
      open.effects.push(() => then(isKnown))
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
    if (!this.#erasure.advance(this.#open())) return false
    this.#erasure = undefined
    return true
  }

  /**
   * Runs code of the entity with tracing, and so that the entity is named if the code ends the
   * node.
   * @param id identifies the work on every node, so that two crashes in the same work are
   *   recognised
   * @param what describes the work for people
   */
  #run<T>(work: Work, id: string, what: string, run: (change: Change) => T): T {
    const [{ crashes, telemetry }, change] = [this.#host, this.#open()]
    const observed = () => telemetry.observe(this.address, work, change, () => run(change))
    return crashes.during(this.name, id, what, observed)
  }

  /**
   * Gives a turn to the oldest message or request that the machine no longer defers. Returns false
   * if there is none, and then nothing is offered again until the snapshot changes.
   */
  #undefer(instance: Instance): boolean {
    const [deliveries, nowMs] = [this.#deliveries, this.#host.cx.monotonic()]
    const hasTaken = undeferNext(deliveries.deferred, this.#requests, nowMs, {
      message: (each, id) =>
        this.#run(each, id, each.type, (change) => deliveries.undefer(each, change)),
      request: (request) => this.#serve(instance, request),
    })
    if (!hasTaken) instance.mayUndefer = false
    return hasTaken
  }

  #serve(instance: Instance, request: Request): void {
    if (request.attempt.message === WATCH) return void this.#watch(instance, request)
    this.#requests.serve(request, this.#open(), () => this.#execute(instance, request))
  }

  /** Hands a watcher's poll to `Watchers`, which answers when the entity's view changes. */
  #watch(instance: Instance, request: Request): void {
    this.#requests.release(request)
    this.#watchers ??= new Watchers(instance, this.#host)
    this.#watchers.add(request, this.#revision, (effect) => this.#open().effects.push(effect))
  }

  /** Serves one request. Some requests of operators also concern more than the instance. */
  #execute(instance: Instance, request: Request): Served {
    const [{ crashes, mailboxes }, { attempt }] = [this.#host, request]
    const { message, body, caller, number } = attempt
    if (message === INSPECT)
      return encodeData({ ok: true, value: inspect(instance, this.#deliveries, this.#host, body) })
    // `RETRY` tries the waiting mail again, and starts the failed invocations with a count of 0.
    if (message === RETRY) mailboxes.get(this.name)?.retrySoon()
    if (message === RETRY && instance.record.failing && !instance.problem) {
      delete instance.record.failing
      this.#open().isWrite = true
      this.#invocations?.retryNow()
    }
    // Once an entity that was set aside is removed, a new entity with the same id must get turns.
    if (isRemoval(message) && crashes.setAside.has(this.name))
      this.#open().effects.push(() => crashes.forget(this.name))
    return this.#run(request, `${caller} ${number}`, message, (change) =>
      instance.serve(attempt, change),
    )
  }

  #countMail(bytes: number): void {
    this.#mailBytes += bytes
    this.#host.bytes.mail += bytes
  }

  /** Gives one piece of mail its turn. Mail that cannot be taken now is held in its mailbox. */
  #takeMail(instance: Instance, mail: Mail): void {
    const { name, mailbox } = mail
    invariant(!mailbox.held.has(name), 'a held message waits until all holds of its mailbox end')
    if (instance.problem) {
      // This mail stays in the replicated state. So must all mail behind it, to keep the order.
      this.#countMail(-sum([mail, ...this.#inbox.takeMail()], sizeOfMail))
      return
    }
    const change = this.#open()
    // An erasure may have deleted the mail since the mail was read.
    const hold = change.expunged.has(name)
      ? undefined
      : this.#run(mail, name, 'a message from another entity', () =>
          this.#deliveries.receive(mail, change),
        )
    if (hold !== undefined) {
      // Only the first held mail of a mailbox is logged, so 1,000 held messages make 1 line.
      if (mailbox.held.size === 0 && hold.reason !== undefined)
        this.#log('warn', `${hold.type} from ${hold.sender} waits: ${hold.reason}`)
      mailbox.hold(name, hold, this.#host.cx.monotonic())
    }
    change.effects.push(() => {
      this.#countMail(-sizeOfMail(mail))
      if (this.#mailBytes === 0) this.#host.mailTaken()
    })
  }

  /** Gives an event of an invocation its turn, such as the result of a promise. */
  #hear(instance: Instance, heard: InvocationEvent): void {
    this.#run(heard, heard.run, heard.event.type, (change) =>
      instance.hear(heard, change, this.#invocations!),
    )
  }

  /** Adds to the change what a successful turn may do only after the commit. */
  #taken({ answers, mail, sent, toInvocations }: Turn, change: Change): void {
    const [host, effects] = [this.#host, change.effects]
    for (const [held, answer] of answers) this.#requests.answerHeld(held, answer, change)
    for (const [to] of mail) effects.push(() => host.mailStored(to))
    for (const [to, message, body] of sent) {
      const send = () => this.#guard(() => host.cx.send(to, message, decodeData(body)))
      effects.push(host.telemetry.sending(to, message.name, send))
    }
    for (const command of toInvocations) effects.push(() => this.#commands.push(command))
  }

  /** Logs what `run` throws, so that one entity's error does not end the host. */
  #guard(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.#log('error', `${this.name}: ${(error as Error).message}`)
    }
  }

  #log(level: 'warn' | 'error', message: string): void {
    this.#host.cx.log(level, message, { entity: this.name })
  }

  /**
   * Closes the open change, and returns it as a commit. At most one commit is under way, because
   * each commit expects the version that the commit before has written.
   */
  #commit(): Commit | undefined {
    invariant(!this.#isCommitting, 'an entity commits only when its last commit has succeeded')
    const [change, instance] = [this.#change!, this.#instance!]
    const variable = ENTITY_PREFIX + this.name
    this.#change = undefined
    this.#isCommitting = true
    change.expected.push({ name: variable, version: this.#version })
    if (this.#resumed) endPauses(instance.record, this.#resumed)
    this.#resumed = undefined
    // An unreadable record must stay as it is, so that another version can still read it.
    if (instance.problem !== undefined) this.#needsWrite = change.isWrite = false
    change.isWrite ||= this.#needsWrite && !instance.original
    if (instance.problem === undefined)
      writeRecord(instance, variable, change, this.#host.slots.nextPlace)
    // Later turns change the record during the commit. Effects must see only what is stored.
    const record = { ...instance.record }
    const isNew = this.#version === ''
    return {
      change,
      // The write of an existing record adds no variable, so that write is not counted. Example: a
      // change that stores the record and 1 piece of mail, and deletes nothing, may grow.
      mayGrow: change.stored.size > change.expunged.size + (isNew ? 0 : 1),
      failed: (why) => {
        // Without a request, no caller would learn why a timer or a message makes no progress. So
        // the entity is listed as stuck.
        if (typeof why !== 'string' && this.#requests.size === 0)
          this.#host.troubles.note(this.name, [{ kind: 'failing', reason: why.message }])
        this.drop(why)
      },
      done: (version) => this.#host.turns.addFirst(() => this.#committed(change, record, version)),
    }
  }

  /**
   * After a successful commit: lets the effects happen, starts invocations, and takes further
   * turns.
   * @param record the record as the commit has stored it
   */
  #committed(change: Change, record: Instance['record'], version: string): void {
    invariant(this.#isCommitting, 'the effects of a commit happen only once')
    const instance = this.#instance!
    // A write that has not stored the record has deleted the record.
    if (change.isWrite) this.#version = change.stored.has(ENTITY_PREFIX + this.name) ? version : ''
    if (change.isWrite && !instance.original) this.#needsWrite = false
    this.#revision = record.stamp
    this.#isCommitting = false
    if (this.#isDropped) return
    if (this.#change !== undefined) this.#offer()
    if (change.isWrite && !instance.original) this.#host.trial.wrote(this.address)
    for (const effect of change.effects) effect()
    this.#watchers?.committed(record)
    this.#invoke(instance, record)
    // A ticket that the committed record lacks is outdated, and the next commit deletes it.
    for (const ticket of this.#host.slots.endCalls(this.#calls.splice(0), record, this.name))
      if (!instance.problem) this.#open().expunge(ticket)
    // On a node that is behind, the entity queues again, so that it does not pass other entities.
    if (this.#host.turns.isBehind) this.#waitForAll()
    else this.#pump()
    this.#settle(instance, change)
  }

  /**
   * Makes the running invocations match the committed record. Only the node that owns the entity
   * runs invocations, so that two copies of an entity do not both call a provider.
   */
  #invoke(instance: Instance, record: Instance['record']): void {
    invariant(!this.#isCommitting, 'invocations start only after their commit')
    const hasWork = this.#commands.length + record.running.length > 0 || record.jobs !== undefined
    if (!this.#invocations?.size && !hasWork) return
    const { cx, crashes, slots, failures, jobs } = this.#host
    const commands = this.#commands.splice(0)
    if (instance.problem || instance.original || !this.#host.owns(this.address))
      return void this.abortInvocations()
    for (const { key, is_over } of record.jobs ?? []) if (is_over) jobs.release(this.address, key)
    const guard = (run: string, code: () => void) =>
      this.#guard(() => crashes.during(this.name, run, 'an invoked actor', code))
    this.#invocations ??= new Invocations({
      cx,
      slots,
      failures,
      guard,
      jobs,
      entity: this.name,
      changeJob: (key, change, then) => this.changeJob(key, change, then),
      startSpan: (invoked) => this.#host.telemetry.spans?.invocation(this.address, invoked),
      restore: (committed) => instance.restore(committed),
      hear: (heard) => {
        if (this.#isDropped) return
        // An event that finds 10,000 items in the inbox cannot be sent again like a request. So its
        // invocation fails, and starts again after a pause.
        if (!this.#inbox.isFull) this.#inbox.push(heard)
        else
          keepFailing(instance.record, this.#invocations?.fail(heard.run, 'too many events wait'))
        // An invocation may send at any time. The timer of 0 ms leads back into a turn of the host.
        crashes.outside(() => cx.after(`heard ${this.name}`, 0, () => this.#wait('promises')))
      },
    })
    guard(record.running.at(-1) ?? '', () => this.#invocations?.follow(record, commands))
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
