/**
 * The path of messages between actors: put into an envelope by the sender's node, routed to a local mailbox or to
 * another node, and delivered or refused.
 */
import type { PendingAsk } from '../actor/asks.ts'
import type { Cell, Owner } from '../actor/cell.ts'
import type { RawPublish } from '../actor/context.ts'
import { copy, copyOutcome, sizeOf, sizeOfCopy } from '../actor/copy.ts'
import { type AskError, Envelope, isOutcome, type Outcome, REPLY } from '../actor/envelope.ts'
import * as links from '../actor/links.ts'
import type { Way } from '../parts.ts'
import { exactPid, type Pid, parsePid, pid } from '../pid.ts'
import type { TraceContext } from '../tracer-port.ts'
import { encodeEnvelope, type WireEnvelope } from './wire.ts'

export class Router {
  readonly #node: Owner
  readonly #mailbox: Way['mailbox']

  constructor(node: Owner) {
    const { subjects, name, vouched } = node
    this.#node = node
    this.#mailbox = vouched === 'sends' ? (to, id) => subjects.vouched(name, to, id) : subjects.pid
  }

  /** The connection and the subjects for frames to a node. */
  wayTo(node: string): Way {
    const { connections, subjects } = this.#node
    const near = connections.nearTo(node)
    return near === undefined
      ? { connection: connections.actors, mailbox: this.#mailbox }
      : { connection: near, mailbox: subjects.near }
  }

  isRemote(address: Pid): boolean {
    return address !== '' && parsePid(address).node !== this.#node.name
  }

  /** Makes the envelope of a message: a copy for a local actor, bytes for a remote one. */
  toEnvelope(
    type: string,
    body: unknown,
    from: Pid,
    to: Pid,
    ask: number,
    urgent: boolean | undefined = false,
  ): Envelope {
    const target = parsePid(to)
    if (target.node === this.#node.name) {
      const own = type === REPLY ? copyOutcome(body as Outcome<unknown>) : copy(body)
      return new Envelope(type, own, from, to, ask, undefined, false, urgent, sizeOfCopy())
    }
    this.#node.connections.addressed(target)
    const { incarnation } = this.#node.peers.addressed(target)
    const wire = encodeEnvelope(type, from, to, ask, body, incarnation)
    return new Envelope(type, undefined, from, to, ask, wire)
  }

  /** Carries out a recorded send. */
  route(envelope: Envelope): void {
    if (envelope.wire !== undefined) this.#node.peers.send(envelope)
    else this.#deliver(this.#node.registry.find(envelope.to), envelope)
  }

  /** Carries out a recorded link, unlink, monitor or demonitor. */
  watch(envelope: Envelope, from: Cell): void {
    links.request(this.#node, envelope, from)
  }

  /** Requests to the actor's node, which end if contact with it is lost; undefined for this node. */
  asksTo(address: Pid): Set<PendingAsk> | undefined {
    const { node } = parsePid(address)
    return node === this.#node.name ? undefined : this.#node.peers.peer(node).asks
  }

  /** An envelope from another node. `stale`: sent before that node learned of a break. */
  deliverRemote(id: string, wire: WireEnvelope, stale: boolean, trace?: TraceContext): void {
    const { type, from, toIncarnation, toSerial, body, ask } = wire
    const { name, incarnation, registry } = this.#node
    const found = registry.get(id)
    const isExact = toSerial !== 0
    const isHere = !isExact || (toSerial === found?.serial && toIncarnation === incarnation)
    const cell = isHere ? found : undefined
    // The actor's own string if it exists, because links keep it.
    const to = isExact ? (cell?.self ?? exactPid(id, name, toIncarnation, toSerial)) : pid(id, name)
    const envelope = new Envelope(type, body, from, to, ask, undefined, true, false, sizeOf(body))
    envelope.trace = trace
    if (links.isControl(type)) {
      if (!stale) links.receive(this.#node, cell, envelope)
    } else if (type === REPLY) {
      if (cell !== undefined && isOutcome(body)) this.#deliver(cell, envelope)
      else this.#node.deadLetters.add(envelope, 'LATE_REPLY')
    } else if (type.startsWith('@') || type.startsWith('xstate.')) {
      this.#node.deadLetters.add(envelope, 'FORGED')
    } else this.#deliver(cell, envelope)
  }

  #deliver(cell: Cell | undefined, envelope: Envelope): void {
    if (cell === undefined) this.undeliverable(envelope)
    else if (envelope.type === REPLY) {
      if (cell.asks.admit(envelope.ask)) this.enqueue(cell, envelope)
      else this.#node.deadLetters.add(envelope, 'LATE_REPLY')
    } else if (cell.mailbox.fits(envelope.size)) this.enqueue(cell, envelope)
    else {
      const message = cell.mailbox.describeFull(cell.id)
      this.#node.deadLetters.add(envelope, 'MAILBOX_FULL', message)
      this.#refuse(envelope, { code: 'MAILBOX_FULL', message })
      links.overload(this.#node, cell, envelope.from)
    }
  }

  /**
   * Puts an envelope into a live cell's mailbox, even a full one. The runtime's own envelopes are bounded by
   * their causes: links, timers, requests.
   */
  enqueue(cell: Cell, envelope: Envelope): void {
    if (cell.phase === 'dead') return
    cell.mailbox.push(envelope)
    this.#node.turns.wake(cell, envelope.urgent)
  }

  /** Puts an envelope before all others that are not urgent. */
  enqueueFirst(cell: Cell, envelope: Envelope): void {
    cell.mailbox.unshift(envelope)
    this.#node.turns.wake(cell, false)
  }

  /** Counts a message without a receiver, and refuses it if its sender awaits an answer. */
  undeliverable(envelope: Envelope): void {
    if (envelope.type.startsWith('@')) return
    this.#node.deadLetters.add(envelope, 'NO_ACTOR')
    this.#refuse(envelope, { code: 'NO_ACTOR', message: `there is no actor ${envelope.to}` })
  }

  #refuse(envelope: Envelope, error: AskError): void {
    if (envelope.ask === 0 || envelope.from === '') return
    const outcome = { ok: false, error }
    this.route(this.toEnvelope(REPLY, outcome, envelope.to, envelope.from, envelope.ask))
  }

  publish(cell: Cell, subject: string, data: Uint8Array, options: RawPublish): void {
    try {
      this.#node.connections.lane(options.lane).publish(subject, data, options.reply)
    } catch (error) {
      this.#node.report(cell, `publish to ${subject}`, error)
    }
  }
}
