/**
 * A9: a framework sees the same offers with compact offers as without. For each offer that a master publishes in either
 * form, this keeps the whole one from its books, and compares what the SDK hands to the framework with that.
 */
import { isDeepStrictEqual } from 'node:util'
import { offerDocument } from '../../actors/master/books/encoding.ts'
import type { MasterState } from '../../actors/master/books/state.ts'
import { decode, encode, unpack } from '../../protocol/encoding/codec.ts'
import type { Event } from '../../protocol/scheduler/index.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import { Violation } from './history.ts'

export class WholeOffers {
  readonly #made = new Map<string, Uint8Array>()
  readonly #mark: (situation: string) => void

  constructor(mark: (situation: string) => void) {
    this.#mark = mark
  }

  /** A master publishes an event for a framework. */
  published(master: MasterState | undefined, data: Uint8Array): void {
    const event = unpack(data) as Event
    if (event.type !== 'OFFERS' || master === undefined) return
    const { offers = [], compact } = event.offers
    if (compact === undefined) this.#mark('whole offers')
    else this.#mark(compact.changes ? 'compact offers with changes' : 'compact offers')
    const ids = compact
      ? compact.agents.map((_, index) => compact.id_prefix + (compact.first + index))
      : offers.map(({ id }) => id.value)
    for (const id of ids) {
      const offer = master.offers.get(id)
      if (offer !== undefined && !this.#made.has(id))
        this.#made.set(id, encode(offerDocument(offer)))
    }
  }

  /** @throws Violation A9 */
  seen(offers: readonly Offer[]): void {
    for (const offer of offers) {
      const made = this.#made.get(offer.id.value)
      if (made === undefined) throw new Violation('A9', `nobody made the offer ${offer.id.value}`)
      // The SDK reads a time in nanoseconds as the nearest number.
      const read = decode(made)
      const expected = read.ok ? read.value.value : read.error
      if (isDeepStrictEqual(offer, expected)) continue
      const [seen, whole] = [offer, expected].map((each) => JSON.stringify(each))
      throw new Violation('A9', `a framework sees ${seen} instead of ${whole}`)
    }
  }
}
