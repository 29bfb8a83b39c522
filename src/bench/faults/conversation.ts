/** What a framework and its master have said to each other, as the relay has seen it. */
import { decode } from '../../../protocol/encoding/codec.ts'
import type { ErrorReply } from '../../../protocol/errors.ts'
import { type Call, type Event, validateCall } from '../../../protocol/scheduler/index.ts'
import { defaultCluster, subjects } from '../../../protocol/subjects.ts'
import { answersOffer, offerIdsIn, readEvent } from '../scheduler-messages.ts'
import type { Frame, Listener } from './relay.ts'

export interface Heard {
  readonly event: Event
  /** As it travelled. */
  readonly data: Uint8Array
  /** The number of `calls` when it arrived. */
  readonly callsBefore: number
}

const names = subjects(defaultCluster)

export class Conversation implements Listener {
  /** All but DECLINE, whether or not they have reached the master. */
  readonly calls: Call[] = []
  /** All but OFFERS. */
  readonly events: Heard[] = []
  /** The ids of the offers whose answer has not reached the master. */
  readonly offers = new Set<string>()
  /** The latest call that was malformed or refused. It may explain a failed check. */
  problem: string | undefined
  /** Decides what becomes of each call. */
  route: (call: Call, pass: () => void) => void = passAtOnce

  sent({ subject = '', payload }: Frame, pass: () => void): void {
    const call = payload && names.parseFrameworkCall(subject) ? this.#callIn(payload) : undefined
    if (call === undefined) {
      pass()
      return
    }
    if (call.type !== 'DECLINE') this.calls.push(call)
    this.route(call, () => {
      for (const id of this.offers) if (answersOffer(call, id)) this.offers.delete(id)
      pass()
    })
  }

  received({ subject = '', payload }: Frame): void {
    if (payload === undefined) return
    if (subject.startsWith('_INBOX.')) this.#noteRefusal(payload)
    const event = subject.endsWith('.event') ? readEvent(payload) : undefined
    if (event === undefined) return
    if (event.type === 'OFFERS') for (const id of offerIdsIn(event)) this.offers.add(id)
    else this.events.push({ event, data: payload, callsBefore: this.calls.length })
    if (event.type === 'RESCIND') this.offers.delete(event.rescind.offer_id.value)
  }

  #callIn(payload: Uint8Array): Call | undefined {
    // The SDKs ask like this whether a master is within reach.
    if (Buffer.from(payload).toString('latin1', 0, 3) === '{}') return undefined
    const decoded = decode(payload)
    const call = decoded.ok ? validateCall(decoded.value.value) : undefined
    if (call?.ok) return call.value
    const why = call === undefined ? 'neither JSON nor MessagePack' : call.error.message
    this.problem = `It sent a malformed call: ${why}`
    return undefined
  }

  #noteRefusal(payload: Uint8Array): void {
    const decoded = decode(payload)
    const error = decoded.ok && (decoded.value.value as Partial<ErrorReply> | null)?.error
    // The checks cause stale offers themselves.
    if (error && error.code !== 'OFFER_STALE')
      this.problem = `The master refused a call with ${error.code}: ${error.message}`
  }
}

export function passAtOnce(_call: Call, pass: () => void): void {
  pass()
}
