/**
 * Passes on the requests that reach a node on trial (trial.ts). If its update is reverted, the
 * former code must still read every entity, so a node on trial writes as few entities as it can.
 *
 * Each request therefore goes on to a healthy node, and the node on trial takes the request only if
 * the healthy node cannot. Example: node 3 is on trial with version 2, which adds the message
 * `REFUND`. Node 3 forwards `PAY` to node 1, and hands the answer back. Node 3 also forwards
 * `REFUND`, but node 1 does not know that message, so node 3 runs it.
 *
 * So it does not matter why a caller has chosen the node on trial. For example, a caller may take
 * it for the node's former process.
 */
import { AskEntity } from '../../../../protocol/entities/index.ts'
import { failure } from '../../../../protocol/errors.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { AskError, Context, Outcome } from '../../../../src/runtime/index.ts'
import { ATTEMPT_MS, PATIENCE_MS } from '../../client/caller.ts'
import type { Host as Other, Placement } from '../../client/placement.ts'
import { sendIn } from '../../client/spans.ts'
import { isMisfit, isUnreadable, versionNeeded } from '../../client/versions.ts'
import { fitMessage } from '../../define/messages.ts'
import type { Hosted } from '../../define/turn.ts'
import { decodeData } from '../../store/data.ts'
import type { Attempt } from '../../store/receipts.ts'
import { nameOf } from '../../store/record.ts'
import { type AnswerBudget, turnedAway } from '../turns/back-pressure.ts'
import { type Request, sizeOfRequest } from '../turns/requests.ts'

/** What forwarding needs of the host. */
export interface Forwarder {
  readonly cx: Context
  readonly types: ReadonlyMap<string, Hosted>
  readonly placement: Placement
  readonly answers: AnswerBudget
  readonly bytes: { requests: number }
}

/** Runs a request on this node. `isUnreadable`: the healthy node could not read the entity. */
type Take = (request: Request, isUnreadable: boolean) => void

export class Forwarding {
  readonly #host: Forwarder
  readonly #take: Take
  /**
   * The forwarded requests that have no answer yet, oldest first, each with the node that was
   * asked. `sinceMs` is monotonic.
   */
  readonly #open = new Map<Request, { readonly other: Other; readonly sinceMs: number }>()

  /** @param take gets the requests that no healthy node can take */
  constructor(host: Forwarder, take: Take) {
    this.#host = host
    this.#take = take
  }

  /**
   * Sends a request to the healthy node that the placement prefers for the entity. If there is no
   * such node, the request is turned away, and its caller tries again.
   * @param versionMin only nodes with at least this version of the entity's type are asked
   */
  forward(request: Request, versionMin = 0): void {
    const { cx, placement, bytes } = this.#host
    const { attempt } = request
    const other = placement.bestOf(attempt.to, this.#healthy(attempt, versionMin))
    if (other === undefined)
      return void cx.deny(request.held, turnedAway(nameOf(attempt.to), 'it has no healthy node'))
    this.#open.set(request, { other, sinceMs: cx.monotonic() })
    // A forwarded request stays in memory, so it counts toward the host's limit on requests.
    bytes.requests += sizeOfRequest(request)
    const then = (outcome: Outcome<Uint8Array>) => {
      bytes.requests -= sizeOfRequest(request)
      if (outcome.ok) other.heardMs = cx.monotonic()
      // `review` may have failed the request already, and a request gets only one answer.
      if (!this.#open.delete(request)) return
      if (outcome.ok) this.#answered(request, outcome.value, versionMin)
      else this.#fail(request, outcome.error)
    }
    const options = { timeoutMs: ATTEMPT_MS }
    sendIn(request.trace, cx, () => cx.ask(other.pid, AskEntity, attempt, options, then))
  }

  /**
   * Fails the requests whose healthy node is frozen. A caller watches only the node on trial, which
   * still answers, so this node must notice the frozen node for the caller. Once a request has
   * waited 1 s, its healthy node is checked. If that node is silent, the request fails, and the
   * caller need not wait the 10 s of the attempt.
   */
  review(): void {
    const { cx, placement } = this.#host
    for (const [request, { other, sinceMs }] of this.#open) {
      // The map is in the order of sending, so all further requests are younger still.
      if (cx.monotonic() - sinceMs < PATIENCE_MS) return
      placement.check(other.pid)
      if (!other.isSilent) continue
      this.#open.delete(request)
      this.#fail(request, { code: 'TIMEOUT', message: 'its node does not answer' })
    }
  }

  /**
   * Decides what follows from a healthy node's answer. The first rule that applies counts:
   * - The answer asks for a later version, and a healthy node has that version: the request goes
   *   there. Example: a node of version 1 finds a record of version 2, so a node of version 2 is
   *   asked. `versionMin` rises each time, so the forwarding ends.
   * - The healthy node cannot read the entity: this node takes the request.
   * - The healthy node's code does not accept the message, but this node's code does: this node
   *   takes the request.
   * - Any other answer goes back to the caller.
   */
  #answered(request: Request, answer: Uint8Array, versionMin: number): void {
    const { cx, answers } = this.#host
    const { attempt } = request
    const outcome = decodeData(answer) as Outcome<unknown>
    const version = versionNeeded(attempt.message, outcome)
    if (version > versionMin && this.#healthy(attempt, version).length > 0)
      return void this.forward(request, version)
    if (isUnreadable(attempt.message, outcome)) return void this.#take(request, true)
    if (isMisfit(outcome) && this.#fits(attempt)) return void this.#take(request, false)
    // The answer needs no commit here, so it is counted and sent at once (back-pressure.ts).
    answers.reserve(request.from, answer.length)
    answers.release(request.from, answer.length)
    cx.answer(request.held, answer)
  }

  /**
   * Refuses the request with `ENTITY_UNAVAILABLE`, so that its caller tries again. A refusal that
   * has this code already is passed on whole, because it may say that the attempt had no effect.
   */
  #fail({ attempt, held }: Request, error: AskError): void {
    const details = { entity: nameOf(attempt.to), reason: error.message }
    const isOwn = error.code === 'ENTITY_UNAVAILABLE'
    this.#host.cx.deny(held, isOwn ? error : failure('ENTITY_UNAVAILABLE', details))
  }

  /** The healthy nodes that host the entity's type in `versionMin` or a later version. */
  #healthy({ to }: Attempt, versionMin: number): Other[] {
    return this.#host.placement
      .healthyHostsOf(to.entity)
      .filter(({ versions }) => versions.get(to.entity)! >= versionMin)
  }

  /**
   * Whether this node's code accepts the message and its body. A request that this code refuses too
   * must not load its entity here: a due timer would fire, and the code on trial would write the
   * entity for nothing.
   */
  #fits({ to, message, body, version, version_min }: Attempt): boolean {
    try {
      const stamp = defined({ version, version_min })
      const type = this.#host.types.get(to.entity)!
      fitMessage(type, nameOf(to), { type: message, body: decodeData(body), ...stamp })
      return true
    } catch {
      return false
    }
  }
}
