/**
 * The keys of runs that are no longer listed, or that were released before they came. A listed run has
 * its key in its own record. These keys are stored in pages, so that a busy day needs few records.
 */

import { createHash } from 'node:crypto'
import type { RunOwner } from '../../../protocol/work/index.ts'
import { Counts } from '../core/counts.ts'
import type { Core } from '../core/state.ts'
import { type StoredRecord, storedUnder } from '../core/store.ts'
import type { Run } from './job.ts'

const pagePrefix = 'keys/'
const PAGE_SIZE = 64

export interface FormerKey {
  readonly hash: string
  /** Empty for the default role. */
  readonly role: string
  /** Both are absent if nothing ran. */
  readonly digest?: string
  readonly id?: string
  readonly state: Run['state']
  readonly reason?: string
  readonly until_ms: number
  /** Present until the owner of the run has released it. */
  readonly untaken?: { readonly key: string; readonly owner: RunOwner }
}

interface Page {
  readonly record: string
  keys: FormerKey[]
}

/** Short, because many are stored. */
export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, 22)
}

export function hashOfKey(role: string, key: string): string {
  return digestOf(JSON.stringify([role, key]))
}

export class FormerKeys {
  readonly countByRole = new Counts()
  readonly #core: Core
  readonly #pages = new Set<Page>()
  readonly #byHash = new Map<string, { readonly key: FormerKey; readonly page: Page }>()
  #lastNumber = 0
  #open: Page | undefined

  constructor(core: Core, loaded: readonly StoredRecord[]) {
    this.#core = core
    for (const [number, { keys }] of storedUnder<Pick<Page, 'keys'>>(loaded, pagePrefix)) {
      const page = { record: pagePrefix + number, keys }
      this.#pages.add(page)
      this.#lastNumber = Math.max(this.#lastNumber, Number(number))
      for (const key of keys) {
        // The last leader may have died before it removed an expired page.
        if (key.until_ms > (this.get(key.hash)?.until_ms ?? 0)) this.#enter(key, page)
      }
    }
  }

  get size(): number {
    return this.#byHash.size
  }

  get(hash: string): FormerKey | undefined {
    return this.#byHash.get(hash)?.key
  }

  recordOf(hash: string): string | undefined {
    return this.#byHash.get(hash)?.page.record
  }

  *values(): Iterable<FormerKey> {
    for (const { key } of this.#byHash.values()) yield key
  }

  /** Adds or replaces a key. Calls `then` when it is written. */
  put(key: FormerKey, then?: () => void): void {
    const page = this.#byHash.get(key.hash)?.page ?? this.#pageWithRoom()
    page.keys = [...page.keys.filter(({ hash }) => hash !== key.hash), key]
    this.#enter(key, page)
    this.#core.records.put(page.record, { keys: page.keys }, then)
  }

  /** Forgets the keys whose time is over, and returns them. A page is removed with its last key. */
  expire(nowMs: number): FormerKey[] {
    const expired: FormerKey[] = []
    for (const page of this.#pages) {
      if (page.keys.every(({ until_ms }) => until_ms > nowMs)) continue
      for (const key of page.keys) {
        if (key.until_ms > nowMs || this.get(key.hash) !== key) continue
        this.#byHash.delete(key.hash)
        this.countByRole.add(key.role, -1)
        expired.push(key)
      }
      page.keys = page.keys.filter(({ until_ms }) => until_ms > nowMs)
      if (page.keys.length > 0) continue
      this.#pages.delete(page)
      if (page === this.#open) this.#open = undefined
      this.#core.records.remove(page.record)
    }
    return expired
  }

  #pageWithRoom(): Page {
    if (this.#open === undefined || this.#open.keys.length >= PAGE_SIZE) {
      this.#open = { record: pagePrefix + ++this.#lastNumber, keys: [] }
      this.#pages.add(this.#open)
    }
    return this.#open
  }

  #enter(key: FormerKey, page: Page): void {
    if (!this.#byHash.has(key.hash)) this.countByRole.add(key.role, 1)
    this.#byHash.set(key.hash, { key, page })
  }
}
