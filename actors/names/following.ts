/** Keeps a copy of the scheduler's table of names (protocol/network/names.ts). Without a scheduler, it stays as it is. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import {
  GetNames,
  keyOfEntry,
  type NameEntry,
  type NamesDifference,
  type NameTable,
  validateNamesEvent,
} from '../../protocol/network/names.ts'
import { joinPages } from '../../protocol/schemas/paging.ts'
import { subjects } from '../../protocol/subjects.ts'
import { backoff } from '../../src/base/time.ts'
import { bucketDigests, bucketOf } from '../../src/names/digests.ts'
import type { Context } from '../../src/runtime/index.ts'

const TIMEOUT_MS = 10_000
const PAGE_SIZE = 5000
/** The scheduler sends nothing about an empty table, so the last removal may have been lost. */
const SILENCE_MS = 15_000
/** Beyond this, reading again is cheaper than keeping them. */
const PENDING_MAX = 10_000
/** A table of this size is read whole and at once. */
const SMALL_MAX = 200
/** What one host has missed, all may have. The larger the table, the longer they spread their requests. */
const SPREAD_MS_PER_ENTRY = 0.2
/** The first and the longest pause while the scheduler is too busy. */
const BACKOFF_MS = 1000
const BACKOFF_MS_MAX = 60_000

export interface NamesListener {
  /** The cluster has names, which are on their way. */
  expected(): void
  /** `table` returns the newest one, whenever it is called. */
  changed(table: () => NameTable): void
  /** It has none, or cannot get them. */
  failed(): void
}

interface Page {
  readonly next_page_token?: string
  readonly get_names?: NameTable
  readonly buckets?: readonly number[]
  readonly error?: { readonly code: string }
}

/** @param hasNames whether the host has a table from an earlier run */
export function followNames(cx: Context, hasNames: boolean, listener: NamesListener): void {
  const { namesEvent, workNames } = subjects(cx.cluster)
  let head: Omit<NameTable, 'entries'> | undefined
  const entries = new Map<string, NameEntry>()
  /** While it reads: the differences that have arrived meanwhile. */
  let pending: NamesDifference[] | undefined
  /** A timer is set for the next reading. */
  let isWaiting = false
  let backoffMs = BACKOFF_MS
  let isDenied = false
  const table = () => ({ revision: '', default_roles: [], ...head, entries: [...entries.values()] })

  /**
   * Returns false after a gap. It applies the difference all the same, so that only the missed entries
   * are out of date until it has read them.
   */
  function apply({ from, to, changed, removed }: NamesDifference): boolean {
    if (head === undefined) return false
    for (const entry of changed) entries.set(keyOfEntry(entry), entry)
    for (const key of removed) entries.delete(key)
    const follows = head.revision === from
    head = { ...head, revision: follows ? to : '' }
    return follows
  }

  function expectMore(): void {
    cx.after('silence', SILENCE_MS, () => {
      if (head === undefined ? hasNames : entries.size > 0) readSoon()
    })
  }

  function readSoon(): void {
    if (isWaiting || pending !== undefined) return
    if (entries.size <= SMALL_MAX) read()
    else readAfter(cx.random.next() * entries.size * SPREAD_MS_PER_ENTRY)
  }

  function readAfter(delayMs: number): void {
    isWaiting = true
    cx.after('read', delayMs, read)
  }

  /** It has missed nothing after all. */
  function stopWaiting(): void {
    if (isWaiting) cx.cancel('read')
    isWaiting = false
  }

  function read(): void {
    isWaiting = false
    pending = []
    readPages(
      [],
      entries.size > SMALL_MAX ? { bucket_digests: bucketDigests(entries.values()) } : {},
    )
  }

  function readPages(pages: readonly Page[], fields: object): void {
    const call = { type: GetNames.name, page_size: PAGE_SIZE, ...fields }
    cx.request(workNames, encode(call), { timeoutMs: TIMEOUT_MS }, (outcome) => {
      const decoded = outcome.ok ? decode(outcome.value) : undefined
      const page = decoded?.ok ? (decoded.value.value as Page) : {}
      const { next_page_token: page_token } = page
      if (page_token !== undefined) return readPages([...pages, page], { page_token })
      const differences = pending ?? []
      pending = undefined
      expectMore()
      if (page.get_names !== undefined) adopt(joinPages([...pages, page]), differences)
      else onFailure(outcome.ok ? page.error?.code : outcome.error.code, differences)
    })
  }

  function adopt({ get_names, buckets }: Page, differences: readonly NamesDifference[]): void {
    const { entries: given, ...rest } = get_names as NameTable
    const replaced = new Set(buckets)
    for (const key of entries.keys())
      if (buckets === undefined || replaced.has(bucketOf(key))) entries.delete(key)
    for (const entry of given) entries.set(keyOfEntry(entry), entry)
    head = rest
    backoffMs = BACKOFF_MS
    // The answer already contains some of them, and those do not apply.
    for (const difference of differences) if (difference.from === head.revision) apply(difference)
    listener.changed(table)
  }

  function onFailure(code: string | undefined, differences: readonly NamesDifference[]): void {
    if (code === 'DENIED') onDenied()
    if (head !== undefined && differences.length > 0) {
      for (const difference of differences) apply(difference)
      listener.changed(table)
    }
    if (code === 'RATE_LIMITED') listener.expected()
    else listener.failed()
    if (code === 'RATE_LIMITED' || (code === 'TIMEOUT' && entries.size > SMALL_MAX)) {
      readAfter(cx.random.next() * backoffMs)
      backoffMs = backoff(backoffMs, BACKOFF_MS_MAX)
    } else if (differences.length > 0 && !isDenied) {
      // A scheduler has begun to lead since the request.
      readAfter(100)
    }
  }

  function onDenied(): void {
    if (isDenied) return
    isDenied = true
    cx.log('warn', 'the broker does not let agents get the names of services', {
      advice: 'run "meseta security renew"',
    })
  }

  cx.whenRefused(namesEvent, onDenied)
  cx.subscribe(namesEvent, ({ data }) => {
    const decoded = decode(data)
    const event = decoded.ok ? validateNamesEvent(decoded.value.value) : decoded
    if (!event.ok) return cx.log('warn', 'dropped a malformed event', { reason: event.error })
    const difference = event.value.names_changed
    expectMore()
    if (pending === undefined && difference.to === head?.revision) return stopWaiting()
    if (difference.changed.length > 0 || head === undefined) listener.expected()
    if (pending !== undefined) {
      if (pending.length < PENDING_MAX) pending.push(difference)
      return
    }
    const follows = apply(difference)
    if (head !== undefined && difference.changed.length + difference.removed.length > 0)
      listener.changed(table)
    if (follows) stopWaiting()
    else readSoon()
  })
  cx.whenReconnected(readSoon)
  read()
}
