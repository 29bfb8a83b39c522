/**
 * The outstanding offers. An id is a prefix and a serial number, and that number is the offer's slot
 * in a page. Building and hashing ids for a `Map` would cost more than all the rest of an offer.
 */
import type { Share } from '../../../protocol/allocator.ts'
import type { ChainLink } from '../../../src/base/chain.ts'
import type { Agent, Framework, Offer } from './state.ts'
import { type NewOffer, type OpenOffers, open } from './write.ts'

/** Few, because a single offer keeps its page in memory. */
const PAGE_SLOTS = 64

interface Page {
  readonly slots: Array<Entry | undefined>
  used: number
}

/** It is its own link among the offers of its framework. */
class Entry implements Offer, ChainLink<Offer> {
  readonly #prefix: string
  readonly serial: number
  readonly framework: Framework
  readonly agent: Agent
  readonly share: Share
  readonly createdMs: number
  previous: ChainLink<Offer> | undefined
  next: ChainLink<Offer> | undefined
  readonly inAgent: ChainLink<Offer>

  constructor(prefix: string, serial: number, { framework, agent, share, createdMs }: NewOffer) {
    this.#prefix = prefix
    this.serial = serial
    this.framework = framework
    this.agent = agent
    this.share = share
    this.createdMs = createdMs
    open(framework).offers.append(this)
    this.inAgent = open(agent).offers.add(this)
  }

  get member(): Offer {
    return this
  }

  get id(): string {
    return `${this.#prefix}${this.serial}`
  }
}

export class OfferTable implements OpenOffers {
  readonly prefix: string
  /** By number, which is also the order of insertion. */
  readonly #pages = new Map<number, Page>()
  #nextSerial = 0
  #size = 0

  constructor(masterId: string) {
    this.prefix = `${masterId}-O`
  }

  get size(): number {
    return this.#size
  }

  reserveId(): string {
    return `${this.prefix}${this.#nextSerial++}`
  }

  add(offer: NewOffer): Offer {
    const entry = new Entry(this.prefix, this.#nextSerial++, offer)
    let page = this.#pages.get(pageOf(entry.serial))
    if (page === undefined) {
      page = { slots: new Array(PAGE_SLOTS), used: 0 }
      this.#pages.set(pageOf(entry.serial), page)
    }
    page.slots[entry.serial % PAGE_SLOTS] = entry
    page.used++
    this.#size++
    return entry
  }

  delete({ serial }: Offer): void {
    const page = this.#pages.get(pageOf(serial))
    const entry = page?.slots[serial % PAGE_SLOTS]
    if (page === undefined || entry === undefined) return
    page.slots[serial % PAGE_SLOTS] = undefined
    if (--page.used === 0) this.#pages.delete(pageOf(serial))
    this.#size--
    open(entry.framework).offers.remove(entry)
    open(entry.agent).offers.remove(entry.inAgent)
  }

  get(id: string): Offer | undefined {
    const serial = serialIn(id, this.prefix)
    if (serial === undefined) return undefined
    return this.#pages.get(pageOf(serial))?.slots[serial % PAGE_SLOTS]
  }

  *values(): Generator<Offer, void> {
    for (const { slots } of this.#pages.values()) {
      for (const entry of slots) if (entry !== undefined) yield entry
    }
  }
}

function pageOf(serial: number): number {
  return Math.floor(serial / PAGE_SLOTS)
}

/** Accepts only the spelling that ids have: no sign, no leading zeros. */
function serialIn(id: string, prefix: string): number | undefined {
  if (id.length === prefix.length || id.indexOf(prefix) !== 0) return undefined
  let serial = 0
  for (let at = prefix.length; at < id.length; at++) {
    const digit = id.charCodeAt(at) - 0x30
    if (digit < 0 || digit > 9 || (serial === 0 && at > prefix.length)) return undefined
    serial = 10 * serial + digit
  }
  return serial
}
