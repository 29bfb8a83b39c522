/**
 * The outstanding offers, in the batches in which they were made. Most are declined before anything asks for them,
 * so an offer gets an object of its own, and a place in the lists of its agent and its framework, only on demand.
 */

import type { Share } from '../../../protocol/allocator/index.ts'
import { serialIn } from '../../../protocol/scheduler/compact-offers.ts'
import { Chain, type ChainLink } from '../../../src/base/chain.ts'
import type { Agent, Framework, Offer, OfferBatch } from './state.ts'
import { type OpenOffers, open } from './write.ts'

interface Booked {
  readonly framework: Framework
  readonly createdMs: number
  /** The serial numbers of its first offer, and of the one after its last. */
  readonly first: number
  readonly end: number
  readonly agents: readonly Agent[]
  /** Undefined: the offer has ended. */
  readonly shares: Array<Share | undefined>
  readonly entries: Array<Entry | undefined>
  outstanding: number
  /** Number of outstanding offers that are lent. */
  lent: number
}

/** It is its own link among the offers of its framework. */
class Entry implements Offer, ChainLink<Offer> {
  readonly #prefix: string
  readonly serial: number
  readonly framework: Framework
  readonly agent: Agent
  share: Share
  readonly createdMs: number
  previous: ChainLink<Offer> | undefined
  next: ChainLink<Offer> | undefined
  #inAgent: ChainLink<Offer> | undefined

  constructor(prefix: string, batch: Booked, index: number) {
    this.#prefix = prefix
    this.serial = batch.first + index
    this.framework = batch.framework
    this.agent = batch.agents[index]!
    this.share = batch.shares[index]!
    this.createdMs = batch.createdMs
  }

  get member(): Offer {
    return this
  }

  get id(): string {
    return `${this.#prefix}${this.serial}`
  }

  link(): void {
    open(this.framework).offers.append(this)
    this.#inAgent = open(this.agent).offers.add(this)
  }

  unlink(): void {
    if (this.#inAgent === undefined) return
    open(this.framework).offers.remove(this)
    open(this.agent).offers.remove(this.#inAgent)
  }
}

/** The offers of one agent or framework. */
class OfferList extends Chain<Offer> {
  readonly #table: OfferTable

  constructor(table: OfferTable) {
    super()
    this.#table = table
  }

  override get size(): number {
    this.#table.fillLists()
    return super.size
  }

  override [Symbol.iterator](): Iterator<Offer> {
    this.#table.fillLists()
    return super[Symbol.iterator]()
  }
}

export class OfferTable implements OpenOffers {
  readonly prefix: string
  /** Those with outstanding offers, oldest first. */
  readonly #batches: Booked[] = []
  #nextSerial = 0
  /** Offers from this one on are in no list yet. */
  #unlisted = 0
  /** The last result of `#placeOf`. The offers of one call are usually in one batch. */
  #place = 0
  #size = 0
  #lent = 0

  constructor(masterId: string) {
    this.prefix = `${masterId}-O`
  }

  get size(): number {
    return this.#size
  }

  get lent(): number {
    return this.#lent
  }

  get nextSerial(): number {
    return this.#nextSerial
  }

  reserveId(): string {
    return `${this.prefix}${this.#nextSerial++}`
  }

  newList(): Chain<Offer> {
    return new OfferList(this)
  }

  fillLists(): void {
    if (this.#unlisted === this.#nextSerial) return
    for (const entry of this.#entriesFrom(this.#unlisted)) entry.link()
    this.#unlisted = this.#nextSerial
  }

  add({ framework, agents, shares }: OfferBatch, createdMs: number): void {
    const first = this.#nextSerial
    const outstanding = shares.length
    const end = first + outstanding
    let lent = 0
    for (const share of shares) if (share.lent) lent++
    this.#batches.push({
      framework,
      createdMs,
      first,
      end,
      agents,
      shares: shares.slice(),
      entries: [],
      outstanding,
      lent,
    })
    this.#nextSerial = end
    this.#size += outstanding
    this.#lent += lent
  }

  lend({ serial, share }: Offer): void {
    const batch = this.#batches[this.#placeOf(serial)]!
    const index = serial - batch.first
    const lent = { ...share, lent: true }
    batch.shares[index] = lent
    batch.entries[index]!.share = lent
    batch.lent++
    this.#lent++
  }

  oldestByFramework(): Map<Framework, number> {
    const oldest = new Map<Framework, number>()
    for (const { framework, createdMs } of this.#batches) {
      if (!oldest.has(framework)) oldest.set(framework, createdMs)
    }
    return oldest
  }

  overdue(nowMs: number, limitMsOf: (framework: Framework) => number): Offer[] {
    const offers: Offer[] = []
    for (const batch of this.#batches) {
      const ageMs = nowMs - batch.createdMs
      if (batch.lent === batch.outstanding || ageMs < limitMsOf(batch.framework)) continue
      for (const [index, share] of batch.shares.entries()) {
        if (share === undefined || share.lent || ageMs < (share.exclusive_ms ?? 0)) continue
        offers.push(this.#entry(batch, index)!)
      }
    }
    return offers
  }

  take(framework: Framework, first: number, count: number, taken: Share[]): number {
    let oldestMs = Number.POSITIVE_INFINITY
    const end = first + count
    for (let at = this.#placeOf(first); at < this.#batches.length; at++) {
      const batch = this.#batches[at]!
      if (batch.first >= end) break
      if (batch.framework !== framework) continue
      const { shares, entries } = batch
      const last = Math.min(end, batch.end) - batch.first
      const before = taken.length
      for (let index = Math.max(0, first - batch.first); index < last; index++) {
        const share = shares[index]
        if (share === undefined) continue
        taken.push(share)
        shares[index] = undefined
        if (batch.lent > 0 && share.lent) {
          batch.lent--
          this.#lent--
        }
        if (index >= entries.length) continue
        entries[index]?.unlink()
        entries[index] = undefined
      }
      if (taken.length > before) oldestMs = Math.min(oldestMs, batch.createdMs)
      this.#size -= taken.length - before
      batch.outstanding -= taken.length - before
      if (batch.outstanding === 0) this.#batches.splice(at--, 1)
      if (batch.end >= end) break
    }
    return oldestMs
  }

  get(id: string): Offer | undefined {
    const serial = serialIn(id, this.prefix)
    if (serial === undefined) return undefined
    const batch = this.#batches[this.#placeOf(serial)]
    return batch && this.#entry(batch, serial - batch.first)
  }

  values(): IterableIterator<Offer> {
    return this.#entriesFrom(0)
  }

  /** Offers may end during the iteration. */
  *#entriesFrom(serial: number): Generator<Entry, void> {
    let batch = this.#batches[this.#placeOf(serial)]
    for (; batch !== undefined; batch = this.#batches[this.#placeOf(batch.end)]) {
      for (let index = 0; index < batch.shares.length; index++) {
        const entry = this.#entry(batch, index)
        if (entry !== undefined) yield entry
      }
    }
  }

  #entry(batch: Booked, index: number): Entry | undefined {
    if (batch.shares[index] === undefined) return undefined
    batch.entries[index] ??= new Entry(this.prefix, batch, index)
    return batch.entries[index]
  }

  /** The index of the first batch that does not end before this offer. */
  #placeOf(serial: number): number {
    const last = this.#batches[this.#place]
    if (last !== undefined && last.first <= serial && serial < last.end) return this.#place
    let low = 0
    let high = this.#batches.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#batches[middle]!.end <= serial) low = middle + 1
      else high = middle
    }
    this.#place = low
    return low
  }
}
