/**
 * Events of a node's connections to the broker. They go to the log, to the actors whose requests or
 * subscriptions are affected, and to the program that started the node.
 */

import type { Owner } from '../actor/cell.ts'
import type { ConnectionStatus } from '../ports.ts'
import type { Refusal } from './refusals.ts'

/** The same refusal is logged again only after this time: refused actions are often retried endlessly. */
const REFUSAL_AGAIN_MS = 60_000
const REFUSALS_MAX = 1000

export class ConnectionEvents {
  readonly #node: Owner
  /** A connection has ended unexpectedly, so the node no longer works. */
  readonly #ended: (reason: string) => void
  /** When each refusal was logged. */
  readonly #loggedMs = new Map<string, number>()
  /** Set if the broker refused the node's mailbox: no other node can send to its actors or answer them. */
  mailboxRefusal: Refusal | undefined

  constructor(node: Owner, ended: (reason: string) => void) {
    this.#node = node
    this.#ended = ended
  }

  hear(which: string, status: ConnectionStatus): void {
    const { type, ...fields } = status
    if (status.type === 'denied') this.#refused(which, status)
    else this.#node.log(type === 'reconnected' ? 'info' : 'warn', `${which} ${type}`, fields)
    if (status.type === 'closed') {
      const reason = status.error === undefined ? '' : `: ${status.error.message}`
      this.#ended(`the ${which} ended${reason}`)
    }
  }

  #refused(which: string, { operation, subject }: Refusal): void {
    const { name, subjects, peers } = this.#node
    const refusal = { operation, subject }
    this.#log(which, refusal)
    const isMailbox = [subjects.nodeWildcard(name), subjects.nearWildcard(name)].includes(subject)
    if (operation === 'subscribe' && isMailbox) this.mailboxRefusal = refusal
    peers.refused(refusal)
    for (const cell of this.#node.cells()) cell.brokerRefused(refusal)
  }

  #log(which: string, refusal: Refusal): void {
    const key = `${refusal.operation} ${refusal.subject}`
    const nowMs = this.#node.ports.clock.monotonic()
    if (nowMs - (this.#loggedMs.get(key) ?? Number.NEGATIVE_INFINITY) < REFUSAL_AGAIN_MS) return
    if (this.#loggedMs.size >= REFUSALS_MAX) this.#loggedMs.clear()
    this.#loggedMs.set(key, nowMs)
    // Without the service the node works, but tools do not see it.
    const { name, subjects } = this.#node
    const isService =
      refusal.subject.startsWith('$SRV.') ||
      [subjects.nodeActors(name), subjects.nodeLog(name)].includes(refusal.subject)
    this.#node.log(isService ? 'info' : 'warn', `${which} denied`, { ...refusal })
  }
}
