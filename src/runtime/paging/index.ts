/**
 * Answers to operator calls that list: whole, or in pages (protocol/schemas/paging.ts). The entries of a
 * list are collected for its first page and kept until its last. Their documents are created page
 * by page, so that a list of a hundred thousand entries occupies its actor for only a few
 * milliseconds at a time. The documents of a whole answer are created in slices.
 *
 * Everything is bounded: pages in size, whole answers in size (a larger one stops at the limit) and
 * number, and open lists in number and time. A request for a list that was dropped is answered with
 * PAGE_EXPIRED, and the client may start again.
 */

import type { Format } from '../../../protocol/encoding/codec.ts'
import { errorReply, type Failure, fail, failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { abridged } from '../../../protocol/sizes.ts'
import { firstOfLargest, type Share, Slots, wholeShare } from '../../base/fair.ts'
import { type Context, inSlices } from '../index.ts'
import { EncodedList, encodePiece, encodeSpliced, type Piece, sizeOf } from './encoding.ts'

/**
 * Approximate size of a page, bytes: some milliseconds of work, and below the limit of every
 * broker.
 */
const PAGE_BYTES_MAX = 256 * 1024
/** Maximum size of a whole answer, bytes, which is joined in one turn. */
const WHOLE_BYTES_MAX = 4 * 1024 * 1024
/**
 * Maximum number of whole answers in progress. Beyond it, answers that do not fit into one slice
 * are refused.
 */
const WHOLE_MAX = 16
/** Fields of an answer other than the entries. */
const FRAME_BYTES = 2048
/**
 * Maximum number of open lists, and of their entries, which take 8 bytes each. Beyond that the
 * owner with the most loses its least recently read list.
 */
const OPEN_MAX = 1000
const ENTRIES_MAX = 5_000_000
/** A list is dropped if its next page is not requested for this long. */
const IDLE_MS = 30_000

/** The paging fields of a call that lists. */
export interface ListCall {
  readonly type: string
  readonly page_size?: number
  readonly page_token?: string
}

/** Entries of a list whose documents are created when they are sent. */
class Entries<T = unknown> {
  readonly items: readonly T[]
  readonly document: (item: T) => unknown
  constructor(items: readonly T[], document: (item: T) => unknown) {
    this.items = items
    this.document = document
  }
}

interface OpenList {
  readonly type: string
  readonly answer: object
  readonly pageSize: number
  readonly entries: number
  readonly owner: string
}

/** The lists that one actor is currently sending. */
export interface OpenLists {
  /** Lists sent in pages, by id; the most recently read one is last. */
  readonly paged: Map<string, OpenList>
  /** Lists sent whole. */
  readonly whole: Slots
}

export function noLists(): OpenLists {
  return { paged: new Map(), whole: new Slots(WHOLE_MAX) }
}

/**
 * A placeholder for the array of these documents. An item without a document is left out, but counts
 * towards the size of its page, which bounds the work for one.
 */
export function entries<T>(items: Iterable<T>, document: (item: T) => object | undefined): unknown {
  return new Entries([...items], document)
}

/** Whether a call requests pages. */
export function isPaged({ page_size, page_token }: ListCall): boolean {
  return page_size !== undefined || page_token !== undefined
}

/**
 * Answers a call that begins a list.
 * @param answer the whole answer, with arrays or `entries` in it
 * @param tell receives the result, in this turn or a later one
 * @param share the caller's share of the limits
 */
export function answerList(
  open: OpenLists,
  { type, page_size }: ListCall,
  answer: object,
  format: Format,
  cx: Context,
  tell: (outcome: Result<object, Failure>) => void,
  share: Share = wholeShare,
): void {
  if (page_size === undefined) {
    answerWhole(open.whole.take(share), answer, format, cx, tell)
    return
  }
  const page = pageOf(answer, 0, page_size, format, cx)
  if (page.next === undefined) {
    tell(ok(page.answer))
    return
  }
  const id = cx.newId()
  const entries = sum(listsIn(answer).map(({ items }) => items.length))
  evictLists(open, entries, cx)
  open.paged.set(id, { type, answer, pageSize: page_size, entries, owner: share.owner })
  tell(ok(goOn(open, id, page.answer, page.next, cx)))
}

function evictLists(open: OpenLists, entries: number, cx: Context): void {
  let kept = entries + sum([...open.paged.values()].map((list) => list.entries))
  while (open.paged.size > 0 && (open.paged.size >= OPEN_MAX || kept > ENTRIES_MAX)) {
    const [oldest, list] = firstOfLargest(
      open.paged,
      ([, { owner }]) => owner,
      ([, each]) => (kept > ENTRIES_MAX ? each.entries : 1),
    )!
    kept -= list.entries
    forget(open, oldest, cx)
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}

/** @param free frees its slot; undefined if it has got none */
function answerWhole(
  free: (() => void) | undefined,
  answer: object,
  format: Format,
  cx: Context,
  tell: (outcome: Result<object, Failure>) => void,
): void {
  if (free === undefined) {
    tell(fail('RATE_LIMITED', { sender: 'operators', limit: WHOLE_MAX }))
    return
  }
  const work = partOf(answer, 0, Number.POSITIVE_INFINITY, wholeMax(cx), format, cx)
  inSlices(work, cx, (whole) => {
    free()
    tell(whole.next === undefined ? ok(whole.answer) : err(tooLarge(wholeMax(cx))))
  })
}

function wholeMax({ maxPayload }: Context): number {
  return Math.min(WHOLE_BYTES_MAX, maxPayload)
}

/** Answers a call that requests another page. */
export function continueList(
  open: OpenLists,
  { type, page_size, page_token = '' }: ListCall,
  format: Format,
  cx: Context,
): Result<object, Failure> {
  const [, id = '', position = ''] = /^([^.]+)\.(\d{1,15})$/.exec(page_token) ?? []
  if (id === '') return wrongToken(type, 'is not a valid page token')
  const list = open.paged.get(id)
  if (list === undefined) return fail('PAGE_EXPIRED')
  if (list.type !== type) return wrongToken(type, `belongs to ${list.type}`)
  const page = pageOf(list.answer, Number(position), page_size ?? list.pageSize, format, cx)
  if (page.next !== undefined) {
    // Moved to the end, as the most recently read list.
    open.paged.delete(id)
    open.paged.set(id, list)
    return ok(goOn(open, id, page.answer, page.next, cx))
  }
  forget(open, id, cx)
  return ok(page.answer)
}

function wrongToken(type: string, what: string) {
  return fail('INVALID_MESSAGE', { problem: `${type}.page_token: ${what}` })
}

function goOn(open: OpenLists, id: string, answer: object, next: number, cx: Context): object {
  cx.after(timerOf(id), IDLE_MS, () => open.paged.delete(id))
  return { ...answer, next_page_token: `${id}.${next}` }
}

function forget(open: OpenLists, id: string, cx: Context): void {
  open.paged.delete(id)
  cx.cancel(timerOf(id))
}

function timerOf(id: string): string {
  return `list ${id}`
}

interface Part {
  readonly answer: object
  /** Where the next part begins; absent in the last one. */
  readonly next?: number
}

function pageOf(answer: object, from: number, sizeMax: number, format: Format, cx: Context): Part {
  const bytesMax = Math.min(PAGE_BYTES_MAX, cx.maxPayload - FRAME_BYTES)
  const work = partOf(answer, from, sizeMax, bytesMax, format, cx)
  for (;;) {
    const { done, value } = work.next()
    if (done) return value
  }
}

/**
 * Collects entries from the one at `from` on, over all lists of the answer, as many as the limits
 * allow; one in each step.
 */
function* partOf(
  answer: object,
  from: number,
  sizeMax: number,
  bytesMax: number,
  format: Format,
  { maxPayload }: Context,
): Generator<void, Part> {
  let skip = from
  let bytes = 0
  let taken = 0
  let full = false
  const lists: EncodedList[] = []
  for (const { items, document } of listsIn(answer)) {
    const pieces: Piece[] = []
    let at = Math.min(skip, items.length)
    skip -= at
    for (; at < items.length && !full; at++) {
      const entry = document(items[at])
      const piece =
        entry === undefined ? entry : entryPiece(entry, format, maxPayload - FRAME_BYTES)
      if (piece !== undefined) bytes += sizeOf(piece) + 1
      // Always at least one entry, so that pages make progress.
      full = taken > 0 && (taken >= sizeMax || bytes > bytesMax)
      if (full) break
      if (piece !== undefined) pieces.push(piece)
      taken++
      yield
    }
    lists.push(new EncodedList(pieces))
  }
  const part = withLists(answer, () => lists.shift())
  return full ? { answer: part, next: from + taken } : { answer: part }
}

/** An entry that no message could hold is shortened, so that it does not hide the whole list. */
function entryPiece(entry: unknown, format: Format, bytesMax: number): Piece {
  const piece = encodePiece(entry, format)
  if (sizeOf(piece) <= bytesMax) return piece
  const fits = (shorter: unknown) => sizeOf(encodePiece(shorter, format)) <= bytesMax
  return encodePiece(abridged(entry, fits), format)
}

function listsIn(answer: object): Entries[] {
  const found: Entries[] = []
  withLists(answer, (list) => found.push(list))
  return found
}

/** Copies the answer and replaces its lists: arrays and entries, at any depth of nested maps. */
function withLists<T>(answer: T, replace: (list: Entries) => unknown): T {
  if (answer instanceof Entries) return replace(answer) as T
  if (Array.isArray(answer)) return replace(new Entries(answer, (item) => item)) as T
  if (typeof answer !== 'object' || answer === null || ArrayBuffer.isView(answer)) return answer
  const fields = Object.entries(answer).map(([name, value]) => [name, withLists(value, replace)])
  return Object.fromEntries(fields) as T
}

/** Encodes an answer, or a refusal if the answer does not fit into one message. */
export function encodeAnswer(answer: object, format: Format, { maxPayload }: Context): Uint8Array {
  const data = encodeSpliced(answer, format)
  if (data.length <= maxPayload) return data
  return encodeSpliced(errorReply(tooLarge(maxPayload)), format)
}

function tooLarge(limit: number): Failure {
  const message = `The answer exceeds the message limit of ${limit} bytes: request pages with page_size.`
  return { ...failure('TOO_LARGE', { limit }), message }
}
