/** Keeps a copy of the scheduler's table of names (protocol/names.ts). Without a scheduler, it stays as it is. */
import { decode, encode } from '../../protocol/codec.ts'
import {
  GetNames,
  keyOfEntry,
  type NameEntry,
  type NamesDifference,
  type NameTable,
  validateNamesEvent,
} from '../../protocol/names.ts'
import { joinPages } from '../../protocol/paging.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Context } from '../../src/runtime/index.ts'

const TIMEOUT_MS = 10_000
const PAGE_SIZE = 5000
/** The scheduler sends nothing about an empty table, so the last removal may have been lost. */
const SILENCE_MS = 15_000
/** Beyond this, reading again is cheaper than keeping them. */
const PENDING_MAX = 10_000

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
}

/** @param hasNames whether the host has a table from an earlier run */
export function followNames(cx: Context, hasNames: boolean, listener: NamesListener): void {
  const { namesEvent, workNames } = subjects(cx.cluster)
  let head: Omit<NameTable, 'entries'> | undefined
  let entries = new Map<string, NameEntry>()
  /** While it reads: the differences that have arrived meanwhile. */
  let pending: NamesDifference[] | undefined
  let isDenied = false
  const table = () => ({ revision: '', default_roles: [], ...head, entries: [...entries.values()] })

  function apply({ from, to, changed, removed }: NamesDifference): boolean {
    if (head?.revision !== from) return false
    for (const entry of changed) entries.set(keyOfEntry(entry), entry)
    for (const key of removed) entries.delete(key)
    head = { ...head, revision: to }
    return true
  }

  function expectMore(): void {
    cx.after('silence', SILENCE_MS, () => {
      if (head === undefined ? hasNames : entries.size > 0) read()
    })
  }

  function read(pages: readonly Page[] = []): void {
    const page_token = pages.at(-1)?.next_page_token
    if (page_token === undefined && pending !== undefined) return
    pending ??= []
    const call = { type: GetNames.name, page_size: PAGE_SIZE, ...(page_token && { page_token }) }
    cx.request(workNames, encode(call), { timeoutMs: TIMEOUT_MS }, (outcome) => {
      const decoded = outcome.ok ? decode(outcome.value) : undefined
      const page = decoded?.ok ? (decoded.value.value as Page) : {}
      if (page.next_page_token !== undefined) return read([...pages, page])
      const differences = pending ?? []
      pending = undefined
      expectMore()
      if (page.get_names === undefined) {
        if (!outcome.ok && outcome.error.code === 'DENIED') onDenied()
        listener.failed()
        // A scheduler has begun to lead since the request.
        if (differences.length > 0 && !isDenied) cx.after('read', 100, read)
        return
      }
      const { entries: all, ...rest } = joinPages([...pages, page]).get_names as NameTable
      head = rest
      entries = new Map(all.map((entry) => [keyOfEntry(entry), entry]))
      // The answer already contains some of them, and those do not apply.
      for (const difference of differences) apply(difference)
      listener.changed(table)
    })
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
    if (pending === undefined && difference.to === head?.revision) return
    if (difference.changed.length > 0 || head === undefined) listener.expected()
    if (pending !== undefined) {
      if (pending.length < PENDING_MAX) pending.push(difference)
    } else if (apply(difference)) listener.changed(table)
    else read()
  })
  cx.whenReconnected(read)
  read()
}
