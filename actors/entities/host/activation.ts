/**
 * An entity on one node, from its load until it is dropped: what waits for its turns, and its commits.
 *
 * Nothing relies on this being the only copy. Each commit expects the version of the record that this copy has
 * read or written, also a commit that changes nothing, and no answer or message leaves before it. So only the
 * copy that is current can have an effect. Any other is dropped, and its callers ask again.
 */

import {
  type EntityAddress,
  EntityChanged,
  ERASE,
  INSPECT,
  RETRY,
  WATCH,
} from '../../../protocol/entities.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { AskError, Pid } from '../../../src/runtime/index.ts'
import type { Placement } from '../client/placement.ts'
import type { InvocationEvent, Turn } from '../define/turn.ts'
import { Change } from '../store/change.ts'
import { decodeData, encodeData } from '../store/data.ts'
import { ticketOf } from '../store/queue.ts'
import { type Attempt, sum } from '../store/receipts.ts'
import { dueName, ENTITY_PREFIX, type FailingRun, messageIdOf, nameOf } from '../store/record.ts'
import { isExpired } from '../store/state-index.ts'
import type { Commit, Loaded, Storage } from '../store/storage.ts'
import { writeRecord } from '../store/writing.ts'
import type { Command } from '../xstate/exchange.ts'
import { endPauses, keepFailing } from './attempts.ts'
import { type AnswerBudget, turnedAway } from './back-pressure.ts'
import type { Deliveries } from './deliveries.ts'
import { Erasure } from './erasure.ts'
import { inspect, troublesOf } from './inspection.ts'
import type { Instance, Served } from './instance.ts'
import { Invocations } from './invocations.ts'
import type { Mail, Mailbox } from './mailbox.ts'
import { type Opener, openEntity } from './opening.ts'
import { isRemoval } from './operations.ts'
import { type Request, Requests } from './requests.ts'
import type { Slots } from './slots.ts'
import { Watchers, type WatchersHome } from './watchers.ts'

/** Timers further ahead are found again by a sweep. */
export const HORIZON_MS = 5_000
const QUEUE_MAX = 10_000

/** What the host does for its activations. */
export interface Home extends Opener, WatchersHome {
  /** By the name of their entity. */
  readonly mailboxes: Map<string, Mailbox>
  readonly state: Pid
  readonly storage: Storage
  readonly slots: Slots
  readonly answers: AnswerBudget
  readonly placement: Placement
  /** The size of the activations, of the requests that they have not answered, and of their uncommitted mail. */
  readonly bytes: { active: number; requests: number; mail: number }
  /** Makes the host read the records of its entities again. */
  hasNewShare: boolean
  owns(address: EntityAddress): boolean
  mailStored(to: EntityAddress): void
  mailTaken(): void
  /** An entity has answers that must leave its record even if it stays idle. */
  sawOldAnswers(): void
  dropped(activation: Activation): void
}

export class Activation {
  readonly address: EntityAddress
  readonly name: string
  /** Monotonic. */
  usedMs = Number.NEGATIVE_INFINITY
  readonly #home: Home
  /** Undefined while it loads. */
  #instance: Instance | undefined
  #deliveries!: Deliveries
  #version = ''
  #bytes = 0
  #queue: Array<Request | Mail | InvocationEvent> = []
  readonly #requests: Requests
  /** The size of the messages from the state that are not committed yet. */
  #mailBytes = 0
  /** The turns since the last commit began. */
  #change: Change | undefined
  #isCommitting = false
  #invocations: Invocations | undefined
  /** What the turns of the last commit have done to invocations. */
  #commands: Command[] = []
  #watchers: Watchers | undefined
  /** For the first request in the queue. */
  #erasure: Erasure | undefined
  /** The stamp of the record that it has last read or written. */
  #revision = 0
  #needsWrite = false
  /** The tickets for which it was loaded, until its next commit shows whether they are current. */
  #calls: string[] | undefined
  /** The failures whose pauses end with its next commit. */
  #resumed: readonly FailingRun[] | undefined
  /** What it has set a timer for. */
  #armed: 'timer' | 'pause' | undefined
  #isDropped = false

  constructor(address: EntityAddress, home: Home) {
    this.address = address
    this.name = nameOf(address)
    this.#home = home
    this.#requests = new Requests(this.name, home)
    home.storage.load(address, (loaded) => this.#loaded(loaded))
  }

  /** The version of the record that it has last read or written. */
  get version(): string {
    return this.#version
  }

  /** Whether turns are under way. */
  get isBusy(): boolean {
    return !this.#instance || this.#isCommitting || !!this.#change || this.#queue.length > 0
  }

  /** Whether it can be dropped unnoticed. */
  get isIdle(): boolean {
    return (
      !this.isBusy &&
      this.#requests.parked.length === 0 &&
      this.#invocations?.areWaiting !== false &&
      !this.#watchers?.size &&
      this.#armed !== 'timer'
    )
  }

  get takesMail(): boolean {
    return this.#mailBytes === 0 && this.#instance?.problem === undefined
  }

  ask(request: Request): void {
    this.#requests.add(request)
    if (this.#queue.length >= QUEUE_MAX)
      this.#requests.refuse(request, turnedAway(this.name, 'it is too busy'))
    else this.#enqueue([request])
  }

  deliver(mail: readonly Mail[]): void {
    this.#countMail(sum(mail, sizeOfMail))
    this.#enqueue(mail)
  }

  /** @param due the name of the variable that says so. Without it, the entity only proves that it is current */
  wake(due?: string): void {
    if (this.#instance === undefined) return
    const { record, problem } = this.#instance
    const dueMs = record.due_ms ?? -1
    const isKnown = due === dueName(dueMs, this.name)
    if (isKnown && problem) return
    if (!isKnown || (dueMs <= this.#home.cx.now() && !this.#invocations?.size)) this.#open()
    // It is outdated, or has lost its record. The commit fails if that is not so.
    if (!isKnown && due !== undefined && !problem) this.#open().expunge(due)
    this.#pump()
  }

  /** One of its tickets has a slot, or belongs to a limit that is gone. */
  call(ticket: string): void {
    this.#calls = [...(this.#calls ?? []), ticket]
    if (this.#instance !== undefined) this.#open()
  }

  /** Starts these invocations again before their pauses are over. */
  resume(failures: readonly FailingRun[]): void {
    this.#resumed = failures
    this.rewrite()
  }

  /** Writes the record, and with it the index of its states and its timers. */
  rewrite(): void {
    this.#needsWrite = true
    if (this.#instance !== undefined) this.#open()
  }

  expire(nowMs: number): void {
    if (this.#watchers?.isDeserted) this.#watchers = undefined
    this.#watchers?.flush()
    this.#requests.expire(nowMs)
  }

  /** What was not committed may or may not be stored. Its callers ask again, and find out. */
  drop(why: string | AskError): void {
    if (this.#isDropped) return
    this.#isDropped = true
    this.#requests.refuseAll(why)
    this.#watchers?.refuseAll(typeof why === 'string' ? why : why.message)
    if (this.#needsWrite && typeof why === 'string') this.#home.hasNewShare = true
    this.abortInvocations()
    for (const ticket of this.#calls ?? []) this.#home.slots.abandon(ticket)
    if (this.#armed) this.#home.cx.cancel(`due ${this.name}`)
    this.#home.bytes.active -= this.#bytes
    this.#countMail(-this.#mailBytes)
    this.#home.dropped(this)
  }

  abortInvocations(): void {
    this.#invocations?.endAll()
  }

  #loaded(loaded: Loaded | string): void {
    if (this.#isDropped) return
    if (typeof loaded === 'string') return void this.drop(loaded)
    this.#version = loaded.version
    this.#revision = loaded.record.stamp
    const { instance, deliveries } = openEntity(this.address, loaded, this.#home, (turn, change) =>
      this.#taken(turn, change),
    )
    this.#instance = instance
    this.#deliveries = deliveries
    this.#needsWrite ||= instance.hasNewRuns
    if (instance.problem?.code === 'ENTITY_UNREADABLE') this.#log('error', instance.problem.message)
    const [first] = deliveries.misfits.values()
    if (first) this.#log('error', `${this.name} cannot take a stored message: ${first.misfit}`)
    this.#open()
    this.#pump()
  }

  #enqueue(items: ReadonlyArray<Request | Mail | InvocationEvent>): void {
    invariant(!this.#isDropped, 'a dropped activation gets no more work')
    this.#queue.push(...items)
    this.#pump()
  }

  #open(): Change {
    if (this.#change === undefined && !this.#isCommitting) this.#offer()
    this.#change ??= new Change(this.#home.cx.now())
    return this.#change
  }

  #offer(): void {
    this.#home.storage.commit(() => (this.#isDropped ? undefined : this.#commit()))
  }

  /** Overdue timers come first, so that no request sees a state that has expired. */
  #pump(): void {
    const instance = this.#instance
    if (instance === undefined || this.#isDropped || this.#erasure?.isSearching) return
    const { record } = instance
    const nowMs = this.#home.cx.now()
    if (isExpired(instance, nowMs)) instance.expire(this.#open())
    const overdue = this.#deliveries.timersUntil(nowMs)
    while (this.#change?.hasRoom !== false) {
      if (instance.mayUndefer && !instance.problem && this.#undefer(instance)) continue
      // In a full state, a timer that adds variables would fail each attempt to make room.
      const due = isRemoval(attemptOf(this.#queue[0])?.message) ? undefined : overdue.shift()
      if (due !== undefined) {
        // An earlier turn may have cancelled it, or replaced it by a copy.
        const timer = record.timers.find(({ event }) => event === due.event)
        if (timer !== undefined && timer.at_ms === due.at_ms)
          this.#run(`${timer.at_ms}`, `its timer ${timer.id}`, (change) =>
            this.#deliveries.fire(timer, change),
          )
        continue
      }
      if (!this.#mayGoOn(instance)) break
      const next = this.#queue.shift()
      if (next === undefined) break
      if ('attempt' in next) this.#serve(instance, next)
      else if ('run' in next) this.#hear(instance, next)
      else this.#takeMail(instance, next)
    }
    this.#arm(nowMs)
  }

  /** An erasure gets its turn when the rest of the entity is gone. The end of its search or of a commit leads here again. */
  #mayGoOn(instance: Instance): boolean {
    const attempt = attemptOf(this.#queue[0])
    if (attempt?.message !== ERASE) return true
    if (this.#erasure === undefined) {
      if (!instance.isNew(attempt)) return true
      if (this.#isCommitting || this.#change !== undefined) return false
      this.#erasure = new Erasure(instance, this.#home, (failure) =>
        failure === undefined ? this.#pump() : this.drop(failure),
      )
      return false
    }
    if (!this.#erasure.advance(this.#open())) return false
    this.#erasure = undefined
    return true
  }

  /** Runs code of the entity, so that it is named if it ends the node. */
  #run<T>(work: string, what: string, run: (change: Change) => T): T {
    const change = this.#open()
    return this.#home.crashes.during(this.name, work, what, () => run(change))
  }

  /** Takes the oldest message that the state no longer defers. */
  #undefer(instance: Instance): boolean {
    const still = new Set<string>()
    for (const each of this.#deliveries.deferred) {
      const offer = (change: Change) => this.#deliveries.undefer(each, change)
      if (!still.has(each.type) && this.#run(messageIdOf(each), each.type, offer)) return true
      still.add(each.type)
    }
    this.#requests.expire(this.#home.cx.monotonic())
    for (const request of this.#requests.parked) {
      if (!request.isDeferred || still.has(request.attempt.message)) continue
      this.#serve(instance, request)
      if (!request.isDeferred) return true
      still.add(request.attempt.message)
    }
    instance.mayUndefer = false
    return false
  }

  #serve(instance: Instance, request: Request): void {
    if (request.attempt.message === WATCH) return void this.#watch(instance, request)
    this.#requests.serve(request, this.#open(), () => this.#execute(instance, request.attempt))
  }

  #watch(instance: Instance, request: Request): void {
    this.#requests.release(request)
    this.#watchers ??= new Watchers(instance, this.#home)
    this.#watchers.add(request, this.#revision, (effect) => this.#open().effects.push(effect))
  }

  #execute(instance: Instance, attempt: Attempt): Served {
    const { cx, crashes, mailboxes } = this.#home
    const { message, caller, number } = attempt
    if (message === INSPECT)
      return encodeData({ ok: true, value: inspect(instance, this.#deliveries, cx.node) })
    if (message === RETRY) mailboxes.get(this.name)?.retrySoon()
    if (message === RETRY && instance.record.failing && !instance.problem) {
      delete instance.record.failing
      this.#open().isWrite = true
      this.#invocations?.retryNow()
    }
    if (isRemoval(message) && crashes.setAside.has(this.name))
      this.#open().effects.push(() => crashes.forget(this.name))
    return this.#run(`${caller} ${number}`, message, (change) => instance.serve(attempt, change))
  }

  #countMail(bytes: number): void {
    this.#mailBytes += bytes
    this.#home.bytes.mail += bytes
  }

  #takeMail(instance: Instance, mail: Mail): void {
    const { name, mailbox } = mail
    invariant(!mailbox.held.has(name), 'a held message waits until all holds of its mailbox end')
    if (instance.problem) {
      // It stays in the state, and so must those behind it.
      this.#countMail(-sum([mail, ...this.#queue.filter((item) => 'value' in item)], sizeOfMail))
      this.#queue = this.#queue.filter((item) => !('value' in item))
      return
    }
    const change = this.#open()
    // An erasure may have taken it since it was read.
    const hold = change.expunged.has(name)
      ? undefined
      : this.#run(name, 'a message from another entity', () =>
          this.#deliveries.receive(mail, change),
        )
    if (hold !== undefined) {
      if (mailbox.held.size === 0 && hold.reason !== undefined)
        this.#log('warn', `${hold.type} from ${hold.sender} waits: ${hold.reason}`)
      mailbox.hold(name, hold, this.#home.cx.monotonic())
    }
    change.effects.push(() => {
      this.#countMail(-sizeOfMail(mail))
      if (this.#mailBytes === 0) this.#home.mailTaken()
    })
  }

  #hear(instance: Instance, heard: InvocationEvent): void {
    this.#run(heard.run, heard.event.type, (change) =>
      instance.hear(heard, change, this.#invocations!),
    )
  }

  #taken({ answers, mail, sent, toInvocations }: Turn, change: Change): void {
    const { effects } = change
    const home = this.#home
    for (const [held, answer] of answers) this.#requests.answerHeld(held, answer, change)
    for (const [to] of mail) effects.push(() => home.mailStored(to))
    for (const [to, message, body] of sent)
      effects.push(() => this.#guard(() => home.cx.send(to, message, decodeData(body))))
    for (const command of toInvocations) effects.push(() => this.#commands.push(command))
  }

  #guard(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.#log('error', `${this.name}: ${(error as Error).message}`)
    }
  }

  #log(level: 'warn' | 'error', message: string): void {
    this.#home.cx.log(level, message, { entity: this.name })
  }

  #arm(nowMs: number): void {
    const { cx } = this.#home
    const times = this.#deliveries.timersUntil(nowMs + HORIZON_MS).map(({ at_ms }) => at_ms!)
    const dueMs = Math.min(this.#invocations?.dueMs ?? Number.POSITIVE_INFINITY, ...times)
    // While a commit is under way, its end leads here again.
    const isNear = dueMs <= nowMs + HORIZON_MS && !(this.isBusy && dueMs <= nowMs)
    if (isNear)
      cx.after(`due ${this.name}`, Math.max(0, dueMs - nowMs), () => {
        this.#armed = undefined
        this.#open()
        this.#pump()
      })
    else if (this.#armed) cx.cancel(`due ${this.name}`)
    this.#armed = isNear ? (times.length > 0 ? 'timer' : 'pause') : undefined
  }

  #commit(): Commit {
    invariant(!this.#isCommitting, 'an entity commits only when its last commit has succeeded')
    const [change, instance] = [this.#change!, this.#instance!]
    const variable = ENTITY_PREFIX + this.name
    this.#change = undefined
    this.#isCommitting = true
    change.expected.push({ name: variable, version: this.#version })
    if (this.#resumed) endPauses(instance.record, this.#resumed)
    this.#resumed = undefined
    if (instance.problem !== undefined) this.#needsWrite = change.isWrite = false
    change.isWrite ||= this.#needsWrite
    if (instance.problem === undefined)
      writeRecord(instance, variable, change, this.#home.slots.nextPlace)
    const record = { ...instance.record }
    const isNew = this.#version === ''
    return {
      change,
      mayGrow: change.stored.size > change.expunged.size + (isNew ? 0 : 1),
      failed: (why) => {
        // No caller would learn why a timer or a message makes no progress.
        if (typeof why !== 'string' && this.#requests.size === 0)
          this.#home.troubles.note(this.name, [{ kind: 'failing', reason: why.message }])
        this.drop(why)
      },
      done: (version) => {
        invariant(this.#isCommitting, 'the effects of a commit happen only once')
        if (change.isWrite) this.#version = change.stored.has(variable) ? version : ''
        if (change.isWrite) this.#needsWrite = false
        this.#revision = record.stamp
        this.#isCommitting = false
        if (this.#isDropped) return
        if (this.#change !== undefined) this.#offer()
        for (const effect of change.effects) effect()
        this.#watchers?.committed(record)
        this.#invoke(instance, record)
        if (this.#calls) this.#endCalls(instance, record)
        this.#pump()
        this.#settle(instance, change)
      },
    }
  }

  #invoke(instance: Instance, record: Instance['record']): void {
    invariant(!this.#isCommitting, 'invocations start only after their commit')
    if (!this.#invocations?.size && this.#commands.length + record.running.length === 0) return
    const { cx, crashes, slots } = this.#home
    const commands = this.#commands.splice(0)
    if (instance.problem || !this.#home.owns(this.address)) return void this.abortInvocations()
    const guard = (run: string, code: () => void) =>
      this.#guard(() => crashes.during(this.name, run, 'an invoked actor', code))
    this.#invocations ??= new Invocations({
      cx,
      slots,
      guard,
      entity: this.name,
      restore: (committed) => instance.restore(committed),
      hear: (heard) => {
        if (this.#isDropped) return
        if (this.#queue.length < QUEUE_MAX) this.#queue.push(heard)
        else
          keepFailing(instance.record, this.#invocations?.fail(heard.run, 'too many events wait'))
        crashes.outside(() => cx.after(`heard ${this.name}`, 0, () => this.#pump()))
      },
    })
    guard(record.running.at(-1) ?? '', () => this.#invocations?.follow(record, commands))
  }

  /** Frees the slots that no invocation has taken, and removes the tickets that are outdated. */
  #endCalls({ problem }: Instance, { queued = [] }: Instance['record']): void {
    const { slots } = this.#home
    const untaken = this.#calls!.filter((ticket) => !slots.isTaken(ticket))
    this.#calls = undefined
    for (const ticket of untaken) {
      slots.end(ticket)
      const isCurrent = queued.some((each) => ticketOf(each, this.name) === ticket)
      if (!isCurrent && !problem) this.#open().expunge(ticket)
    }
  }

  #settle(instance: Instance, change: Change): void {
    const { cx, bytes, placement, mailboxes, troubles } = this.#home
    const size = instance.bytes + (this.#watchers?.bytes ?? 0)
    if (size < this.#bytes) mailboxes.get(this.name)?.retrySoon()
    bytes.active += size - this.#bytes
    this.#bytes = size
    if (instance.record.has_old_answers) this.#home.sawOldAnswers()
    if (this.#home.owns(this.address))
      return void troubles.note(this.name, troublesOf(instance, this.#deliveries))
    const owner = placement.hostOf(this.address)
    if (change.isWrite && owner !== undefined) cx.send(owner.pid, EntityChanged, this.address)
    if (!this.isBusy) this.drop('it belongs to another node')
  }
}

function attemptOf(next: Request | Mail | InvocationEvent | undefined): Attempt | undefined {
  return next !== undefined && 'attempt' in next ? next.attempt : undefined
}

function sizeOfMail({ value }: Mail): number {
  return value.length + 500
}
