/**
 * Gives each piece of work its turn. The activation decides which work is next, and the instance
 * runs the entity's code and returns the turn. This file adds what the turn has sent and answered to
 * the open change, as effects that wait for the commit. `serve` shows the whole path for a request.
 */
import { INSPECT, RETRY } from '../../../../protocol/entities/index.ts'
import type { InvocationEvent, Turn } from '../../define/turn.ts'
import { type Change, EXCESS } from '../../store/change.ts'
import { decodeData, encodeData } from '../../store/data.ts'
import { changeJob, type JobChange } from '../../store/jobs.ts'
import { type Deferred, messageIdOf, type Timer } from '../../store/record.ts'
import type { Committer } from '../commits/committer.ts'
import { inspect } from '../inspection/inspection.ts'
import type { Invoker } from '../invocations/invoker.ts'
import type { Deliveries } from '../mail/deliveries.ts'
import type { Mail } from '../mail/mailbox.ts'
import type { Work } from '../telemetry/spans.ts'
import type { ActivationHost } from './activation-host.ts'
import { guard } from './guard.ts'
import type { Instance, Served, TurnResult } from './instance.ts'
import { isRemoval } from './operations.ts'
import { recordSubmission } from './recording.ts'
import type { Request, Requests } from './requests.ts'

/** The parts of an activation whose record is open. */
export interface OpenEntity {
  readonly instance: Instance
  readonly deliveries: Deliveries
  readonly requests: Requests
  readonly committer: Committer
  readonly invoker: Invoker
}

/** A change of the job with this key. `then` learns after the commit whether the job existed. */
export interface PendingJobChange {
  readonly key: string
  readonly change: JobChange
  then(isKnown: boolean): void
}

export class TurnRunner {
  readonly #host: ActivationHost
  readonly #entity: OpenEntity

  constructor(host: ActivationHost, entity: OpenEntity) {
    this.#host = host
    this.#entity = entity
  }

  /** Gives a request its turn. The request is then answered after the commit, parked, or refused. */
  serve(request: Request): void {
    const { instance, deliveries, requests, committer } = this.#entity
    const { attempt } = request
    const { message, body, caller, number } = attempt
    const change = committer.open()
    const admission = requests.admit(request)
    if (admission === undefined) return
    let served: Served
    if (message === INSPECT) {
      served = encodeData({ ok: true, value: inspect(instance, deliveries, this.#host, body) })
    } else {
      if (message === RETRY) this.#retryFailedWork(change)
      if (isRemoval(message)) this.#forgetCrashes(change)
      const turn = () => instance.serve(attempt, change)
      served = this.#run(request, `${caller} ${number}`, message, change, turn).served
    }
    requests.conclude(request, admission, served, change)
  }

  /** Gives one piece of mail its turn. Mail that cannot be taken now is held in its mailbox. */
  receive(mail: Mail): void {
    const { instance, deliveries, committer } = this.#entity
    const { cx } = this.#host
    const { name, mailbox } = mail
    const change = committer.open()
    // An erasure may have deleted the mail since the mail was read.
    if (change.expunged.has(name)) return
    const turn = () => deliveries.receive(mail, change)
    const { hold } = this.#run(mail, name, 'a message from another entity', change, turn)
    if (hold === undefined) return
    // Only the first held mail of a mailbox is logged, so 1,000 held messages make 1 line.
    if (mailbox.held.size === 0 && hold.reason !== undefined) {
      const fields = { entity: instance.name }
      cx.log('warn', `${hold.type} from ${hold.sender} waits: ${hold.reason}`, fields)
    }
    mailbox.hold(name, hold, cx.monotonic())
  }

  /** Gives an event of an invocation its turn, such as the result of a promise. */
  hear(heard: InvocationEvent): void {
    const { instance, committer, invoker } = this.#entity
    const change = committer.open()
    const turn = () => instance.hear(heard, change, invoker.invocations!)
    this.#run(heard, heard.run, heard.event.type, change, turn)
  }

  /** Fires a timer that was due, unless a turn has cancelled it or set it again since. */
  fire(due: Timer): void {
    const { instance, deliveries, committer } = this.#entity
    // A turn may also have replaced the timer by a copy.
    const timer = instance.record.timers.find(({ event }) => event === due.event)
    if (timer === undefined || timer.at_ms !== due.at_ms) return
    const change = committer.open()
    const turn = () => deliveries.fire(timer, change)
    this.#run({ kind: 'timer', timer }, `${timer.at_ms}`, `its timer ${timer.id}`, change, turn)
  }

  /**
   * Offers the deferred messages, oldest first, and then the deferred requests, until the machine
   * takes one. That turn may change the state, so the offers must then begin again with the oldest.
   * Returns false if everything is still deferred. Nothing is offered then until the snapshot changes.
   *
   * Messages of one type keep their order, but a type that is still deferred does not block other
   * types. For example, `SHIP` 1, `PAY` 2 and `SHIP` 3 wait. If the new state defers `SHIP` 1 again,
   * `PAY` 2 is offered, and `SHIP` 3 is not.
   */
  undeferNext(): boolean {
    const { instance, deliveries, requests } = this.#entity
    const nowMs = this.#host.cx.monotonic()
    const blockedTypes = new Set<string>()
    for (const deferred of deliveries.deferred) {
      if (!blockedTypes.has(deferred.type) && this.#undefer(deferred)) return true
      blockedTypes.add(deferred.type)
    }
    // A request whose caller has stopped waiting must not take effect now.
    requests.expire(nowMs)
    for (const request of requests.parked) {
      if (!request.isDeferred || blockedTypes.has(request.attempt.message)) continue
      this.serve(request)
      if (!request.isDeferred) return true
      blockedTypes.add(request.attempt.message)
    }
    instance.mayUndefer = false
    return false
  }

  /** Removes an entity that has been in a final state for the `keepFinishedMs` of its type. */
  expire(): void {
    const change = this.#entity.committer.open()
    const { turn } = this.#entity.instance.expire(change)
    if (turn !== undefined) this.#addEffects(turn, change)
  }

  /** Applies changes to the jobs in the record. None of the entity's code runs. */
  changeJobs(pending: readonly PendingJobChange[]): void {
    const { instance, committer } = this.#entity
    if (instance.problem || instance.original) return
    const open = committer.open()
    open.allow(EXCESS.background)
    for (const { key, change, then } of pending) {
      const submitted = (name: string, id: string) => recordSubmission(instance, name, id, open)
      const isKnown = changeJob(instance.record, key, (job) => change(job, submitted))
      open.isWrite ||= isKnown
      open.effects.push(() => then(isKnown))
    }
  }

  /** Returns false if the machine's state still defers the message. */
  #undefer(deferred: Deferred): boolean {
    const change = this.#entity.committer.open()
    const work: Work = { kind: 'deferred', deferred }
    const turn = () => this.#entity.deliveries.undefer(deferred, change)
    return !this.#run(work, messageIdOf(deferred), deferred.type, change, turn).isDeferred
  }

  /** Tries the waiting mail again, and starts the failed invocations with a count of 0. */
  #retryFailedWork(change: Change): void {
    const { instance, invoker } = this.#entity
    this.#host.mailboxes.get(instance.name)?.retrySoon()
    if (!instance.record.failing || instance.problem) return
    delete instance.record.failing
    change.isWrite = true
    invoker.invocations?.retryNow()
  }

  /** Once an entity that was set aside is removed, a new entity with the same id must get turns. */
  #forgetCrashes(change: Change): void {
    const { crashes } = this.#host
    const { name } = this.#entity.instance
    if (crashes.setAside.has(name)) change.effects.push(() => crashes.forget(name))
  }

  /**
   * Takes a turn, and adds its effects to the change. The turn is traced, and the entity is named if
   * its code ends the node.
   * @param id identifies the work on every node, so that two crashes in the same work are recognised
   * @param what describes the work for people
   */
  #run<T extends TurnResult>(
    work: Work,
    id: string,
    what: string,
    change: Change,
    takeTurn: () => T,
  ): T {
    const { crashes, telemetry } = this.#host
    const { address, name } = this.#entity.instance
    return crashes.during(name, id, what, () =>
      telemetry.observe(address, work, change, () => {
        const result = takeTurn()
        if (result.turn !== undefined) this.#addEffects(result.turn, change)
        return result
      }),
    )
  }

  /** Adds to the change what a turn may do only after the commit. */
  #addEffects({ answers, mail, sent, toInvocations }: Turn, change: Change): void {
    const { instance, requests, invoker } = this.#entity
    const host = this.#host
    const { effects } = change
    for (const [held, answer] of answers) requests.answerHeld(held, answer, change)
    for (const [to] of mail) effects.push(() => host.mailStored(to))
    for (const [to, message, body] of sent) {
      const send = () =>
        guard(host.cx, instance.name, () => host.cx.send(to, message, decodeData(body)))
      effects.push(host.telemetry.sending(to, message.name, send))
    }
    for (const command of toInvocations) effects.push(() => invoker.commands.push(command))
  }
}
