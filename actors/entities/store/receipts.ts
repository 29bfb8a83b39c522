/**
 * What an entity remembers of requests, so that a repeated request takes effect only once. All of
 * it is stored in the same commit as the request's effects.
 *
 * - A *caller* is one client. It numbers its requests, and may send several *attempts* of each.
 * - A *receipt* is the number of a request with its answer, in the entity's record.
 * - A request is *held* if the entity has taken it, and will answer in a later turn. The answer in
 *   its receipt is null until then.
 * - A *key* is an idempotency key that a user gives. A key works across callers, and is kept for
 *   the time `keysMs`. Keys move from the record to *pages*, which are variables of their own.
 *
 * Each attempt lists the requests for which its caller still waits, the *open* requests. That
 * *confirms* the answers to all others. Example: the record has receipts 4, 5 and 6 of a caller,
 * and request 7 lists 6 and 7 as open. The entity deletes receipts 4 and 5.
 *
 * Two rules keep the record small. In a burst, a caller must confirm answers before it gets more
 * (`hasRoomFor`). A caller that has ended never confirms, so the entity drops old answers, and in
 * the end forgets whole callers (`#shrink`). Then a repeated request may fail with TIMEOUT, but it
 * never takes effect twice.
 */
import type { AskEntity, EntityAddress } from '../../../protocol/entities/index.ts'
import { TIMEOUT_MS_MAX } from '../../../protocol/entities/index.ts'
import { errors } from '../../../protocol/errors.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import type { Change } from './change.ts'
import { decodeData, encodeData } from './data.ts'
import {
  type CallerReceipts,
  type EntityRecord,
  encodeStored,
  isSame,
  type Key,
  pageName,
} from './record.ts'

export type Attempt = Payload<typeof AskEntity>
/** What identifies a request: its caller and number, or else its key. */
export type Identity = Pick<Attempt, 'caller' | 'number' | 'key'>

/**
 * How long a caller is remembered after its last request: 10 minutes. A request is repeated for at
 * most 5 minutes, and the other 5 allow for clocks that differ.
 */
const CALLER_MS = 2 * TIMEOUT_MS_MAX
/** The most callers that a record keeps, not counting those with held requests. */
const CALLERS_MAX = 256
/** The room that the active callers share for answers which they have not confirmed. */
const ANSWERS_BYTES_MAX = mebibyte
/**
 * A caller with fewer unconfirmed bytes is always served, so that busy callers cannot starve it.
 */
const OWN_BYTES = 4096
/**
 * A caller is *active* for this long after a request. Later it is *idle*, unless a request is held.
 */
const ACTIVE_MS = 5_000
/** The most that the record keeps for idle callers. */
const IDLE_BYTES_MAX = mebibyte / 2
/** The most that the record keeps for all callers: 1.5 MiB. */
const KEPT_BYTES_MAX = ANSWERS_BYTES_MAX + IDLE_BYTES_MAX
/** When the answered keys in the record reach this size, they move to a new page. */
const PAGE_BYTES = 4096
/** The most that all pages of one entity may hold. */
export const KEYS_BYTES_MAX = 16 * mebibyte
/** The estimated size of a caller, a receipt or a key without its content. */
const ITEM_BYTES = 48

/**
 * Replaces an answer that was dropped for room. Only a caller that missed the real answer sees
 * this.
 */
const droppedAnswer = encodeData({
  ok: false,
  error: { code: 'TIMEOUT', message: 'the entity has taken the request, but its answer was lost' },
})

/**
 * Replaces the answer of a key if the type has `keepAnswers: false`, and any answer after an
 * erasure.
 */
const omittedAnswer = encodeData({
  ok: false,
  error: { code: 'ANSWER_NOT_KEPT', message: errors.ANSWER_NOT_KEPT.message },
})

interface KeyOptions {
  readonly keysMs: number
  readonly keepAnswers: boolean
}

/** The receipts and keys of one entity. The methods change the record that the constructor gets. */
export class Receipts {
  readonly #address: EntityAddress
  readonly #record: EntityRecord
  readonly #options: KeyOptions
  /**
   * A time before which all loaded keys were added. It stands in for `added_ms`, which the keys of
   * formats up to 6 lack. Each request with a key has left a receipt too, so the latest
   * `sent_ms` of any caller, plus `CALLER_MS`, is such a time.
   */
  readonly #addedMsMax: number
  /** The pages of keys, oldest first. */
  readonly #pages: Array<readonly Key[]> = []
  /** The keys of all pages, by their text. */
  #paged: Map<string, Key> | undefined
  /** The size of all pages. */
  pagedBytes = 0

  constructor(
    address: EntityAddress,
    record: EntityRecord,
    pages: ReadonlyArray<readonly Key[]>,
    options: KeyOptions,
  ) {
    this.#address = address
    this.#options = options
    const sent = record.callers.map(({ sent_ms }) => sent_ms)
    this.#addedMsMax = Math.max(record.forgotten_ms[0], ...sent) + CALLER_MS
    this.#record = record
    for (const page of pages) this.#addPage(page)
  }

  /**
   * Looks up what has become of a request, and deletes the receipts that the attempt confirms.
   * Returns
   * - bytes: the request was taken, and this is its answer;
   * - null: the request was taken, and is held;
   * - `new`: the request was not taken, and may get a turn;
   * - `ended`: a later attempt has said that the caller no longer waits for this request;
   * - `expired`: the request was first sent 10 minutes ago or more, so its receipt may be gone;
   * - `forgotten`: another attempt may have taken effect, and that receipt may have been dropped.
   *
   * Example of `forgotten`: the entity has forgotten a caller whose last request was sent at
   * 12:00:05. A repeated request from 12:00:03 without a receipt could be that caller's, so it must
   * not get a turn. A request from 12:00:06 is new.
   */
  find(
    attempt: Attempt,
    nowMs: number,
  ): Uint8Array | null | 'new' | 'ended' | 'expired' | 'forgotten' {
    const caller = this.#callerOf(attempt)
    // Attempts can overtake each other, so only a higher serial updates the open requests.
    if (caller !== undefined && attempt.serial > caller.serial) {
      caller.serial = attempt.serial
      caller.open = attempt.open
      caller.answers = caller.answers.filter(([number]) => isOpen(caller, number))
    }
    if (caller !== undefined && !isOpen(caller, attempt.number)) return 'ended'
    const known = caller?.answers.find(([number]) => number === attempt.number)
    if (known !== undefined) return known[1]
    if (attempt.sent_ms <= nowMs - CALLER_MS) return 'expired'
    const [anyMs, repeatedMs] = this.#record.forgotten_ms
    // A first attempt can have taken effect only if a repetition has overtaken it. So for a first
    // attempt, only the forgotten callers that have repeated a request count.
    const forgottenMs = attempt.is_repeated ? anyMs : repeatedMs
    return attempt.sent_ms <= forgottenMs ? 'forgotten' : 'new'
  }

  /** The stored key with this text, unless that key has expired. */
  findKey(key: string, nowMs: number): Key | undefined {
    const known = this.#record.keys.findLast((each) => each.key === key) ?? this.#paged?.get(key)
    return known !== undefined && this.#endOf(known) > nowMs ? known : undefined
  }

  /**
   * Whether the attempt may be served now. False if its caller has 4 KiB or more of unconfirmed
   * answers, and the active callers together have 1 MiB or more. The caller then tries again.
   *
   * Example: a caller sends 100 requests at once, and each answer has 200 KiB. Six are served. The
   * others are turned away, until their later attempts confirm those answers.
   */
  hasRoomFor(attempt: Attempt): boolean {
    const caller = this.#callerOf(attempt)
    // Held requests do not count. The caller cannot confirm them, and the request that would make
    // the entity answer them may be this very one.
    const ownBytes = sum(caller?.answers ?? [], ([, answer]) =>
      answer ? ITEM_BYTES + answer.length : 0,
    )
    if (ownBytes < OWN_BYTES) return true
    const active = this.#record.callers.filter((each) => each === caller || isActive(each, attempt))
    return sum(active, bytesOfCaller) < ANSWERS_BYTES_MAX
  }

  /**
   * Whether another key fits: the pages have less than 16 MiB, and the record less than 512 KiB of
   * keys.
   */
  get hasRoomForKey(): boolean {
    return this.pagedBytes < KEYS_BYTES_MAX && sum(this.#record.keys, bytesOfKey) < mebibyte / 2
  }

  /**
   * Whether the record stays below 2 MiB of receipts and keys if a turn answers held requests with
   * this many bytes. Each answer counts twice, since both a receipt and a key may keep it.
   */
  hasRoomForAnswers(bytes: number): boolean {
    const { callers, keys } = this.#record
    return sum(callers, bytesOfCaller) + sum(keys, bytesOfKey) + 2 * bytes < 2 * ANSWERS_BYTES_MAX
  }

  /** The held requests. A request with a key is listed twice: by its receipt, and by its key. */
  get held(): Identity[] {
    const { callers, keys } = this.#record
    return [
      ...callers.flatMap(({ id, answers }) =>
        answers.flatMap(([number, answer]) => (answer === null ? { caller: id, number } : [])),
      ),
      ...keys.flatMap(({ key, answer }) => (answer === null ? { caller: '', number: 0, key } : [])),
    ]
  }

  /**
   * Adds the receipt of a request, and makes room at the cost of other callers: first the idle
   * callers are cut to 512 KiB, and then all callers to 1.5 MiB.
   * @param answer null if the request is held
   */
  add(attempt: Attempt, answer: Uint8Array | null): void {
    const { caller: id, serial, open, sent_ms, number } = attempt
    const { callers } = this.#record
    const caller = this.#callerOf(attempt) ?? { id, serial, open, sent_ms, answers: [] }
    if (!callers.includes(caller)) callers.push(caller)
    caller.sent_ms = Math.max(caller.sent_ms, sent_ms)
    if (attempt.is_repeated) caller.has_repeated = true
    caller.answers.push([number, answer])
    if (callers.length === 1) return
    const others = () => callers.filter((each) => each !== caller)
    const idle = others().filter((each) => !isActive(each, attempt) && !isWaiting(each))
    this.#shrink(idle, IDLE_BYTES_MAX)
    this.#shrink(others(), KEPT_BYTES_MAX - bytesOfCaller(caller))
  }

  /**
   * Makes these callers fit into `bytesMax`, and into `CALLERS_MAX`. The steps go from the least
   * harm to the most, and each begins with the caller that was heard from longest ago:
   * - Answers are replaced by `droppedAnswer`. The entity still knows that it took the requests.
   * - Callers without held requests are forgotten.
   * - Callers with held requests are forgotten, but only for size, never for their number.
   *
   * Example: three idle callers each have an answer of 200 KiB, and `bytesMax` is 512 KiB. The
   * oldest answer is replaced, and all three callers stay.
   */
  #shrink(callers: CallerReceipts[], bytesMax: number): void {
    let excessBytes = sum(callers, bytesOfCaller) - bytesMax
    if (excessBytes <= 0 && callers.length < CALLERS_MAX) return
    callers.sort((a, b) => a.sent_ms - b.sent_ms)
    for (const receipt of callers.flatMap(({ answers }) => answers)) {
      if (excessBytes <= 0) break
      const savedBytes = (receipt[1]?.length ?? 0) - droppedAnswer.length
      if (savedBytes <= 0) continue
      receipt[1] = droppedAnswer
      excessBytes -= savedBytes
    }
    const answered = callers.filter((each) => !isWaiting(each))
    for (const [index, caller] of [...answered, ...callers.filter(isWaiting)].entries()) {
      if (excessBytes <= 0 && answered.length - index < CALLERS_MAX) break
      excessBytes -= bytesOfCaller(caller)
      this.#forget(caller)
    }
  }

  /**
   * Adds a key to the record. Once the answered keys there have 4 KiB, which is about 40 keys with
   * short answers, they move to a new page. So a commit does not write all keys again.
   */
  addKey(key: Pick<Key, 'key' | 'checksum' | 'answer'>, nowMs: number, change: Change): void {
    const record = this.#record
    const answer = key.answer && this.#keptOf(key.answer)
    record.keys.push({ ...key, answer, added_ms: nowMs, until_ms: nowMs + this.#options.keysMs })
    // Only an erasure rewrites a page. A held request still needs its answer, so its key stays
    // here.
    const page = record.keys.filter(({ answer }) => answer !== null)
    if (sum(page, bytesOfKey) < PAGE_BYTES) return
    record.keys = record.keys.filter(({ answer }) => answer === null)
    change.store(pageName(this.#address, record.pages[1]++), encodeStored(page))
    this.#addPage(page)
  }

  /**
   * Stores the answer to a held request in its receipt and its key. Only the first answer counts.
   */
  settle(request: Identity, answer: Uint8Array): void {
    const held = this.#callerOf(request)?.answers.find(([number]) => number === request.number)
    if (held !== undefined) held[1] ??= answer
    for (const key of this.#record.keys)
      if (key.key === request.key) key.answer ??= this.#keptOf(answer)
  }

  /**
   * Removes the content of all stored answers, for the erasure of the entity. Each request still
   * counts as taken, so a repetition has no effect, and a refusal keeps its code.
   *
   * Returns `nothing` if no answer had content, `some` if the commit is full and further pages need
   * another commit, and `the rest` if this call has finished the work.
   */
  erase(change: Change): 'nothing' | 'some' | 'the rest' {
    const { callers, keys, pages } = this.#record
    let hasErased = false
    const erased = (answer: Uint8Array | null) => {
      const rest = answer && withoutContent(answer)
      hasErased ||= rest !== answer
      return rest
    }
    for (const receipt of callers.flatMap(({ answers }) => answers)) receipt[1] = erased(receipt[1])
    for (const key of keys) key.answer = erased(key.answer)
    for (const [index, page] of this.#pages.entries()) {
      if (!change.hasRoom) return 'some'
      const answers = page.map(({ answer }) => erased(answer))
      if (page.every(({ answer }, at) => answer === answers[at])) continue
      this.pagedBytes -= sum(page, bytesOfKey)
      for (const [at, key] of page.entries()) key.answer = answers[at]!
      this.pagedBytes += sum(page, bytesOfKey)
      change.store(pageName(this.#address, pages[0] + index), encodeStored(page))
    }
    return hasErased ? 'the rest' : 'nothing'
  }

  /**
   * Forgets the callers that have sent nothing for 10 minutes, and the keys that have expired. A
   * page is removed once all its keys have expired. Pages go oldest first, as far as the commit has
   * room, so the remaining pages have consecutive numbers.
   */
  expire(nowMs: number, change: Change): void {
    const record = this.#record
    for (const caller of record.callers.filter(({ sent_ms }) => sent_ms <= nowMs - CALLER_MS))
      this.#forget(caller)
    record.keys = record.keys.filter((key) => this.#endOf(key) > nowMs)
    while (this.#pages[0]?.every((key) => this.#endOf(key) <= nowMs) && change.hasRoom) {
      const page = this.#pages.shift()!
      for (const each of page) if (this.#paged?.get(each.key) === each) this.#paged.delete(each.key)
      this.pagedBytes -= sum(page, bytesOfKey)
      change.expunge(pageName(this.#address, record.pages[0]++))
      change.isWrite = true
    }
  }

  /**
   * When an idle entity must wake to remove variables, if ever. Its pages can go when the last key
   * of the newest page expires. The record of a removed entity can go when its last caller and its
   * last key have expired too. An existing entity does not wake for the receipts in its record.
   */
  get dueMs(): number | undefined {
    const { snapshot, callers, keys } = this.#record
    const times = (this.#pages.at(-1) ?? []).map((key) => this.#endOf(key))
    if (snapshot === undefined)
      times.push(
        ...callers.map((each) => each.sent_ms + CALLER_MS),
        ...keys.map((key) => this.#endOf(key)),
      )
    return times.length === 0 ? undefined : Math.max(...times)
  }

  /**
   * Whether the stored time to wake is too late, because the keys were stored with a higher
   * `keysMs`. Example: an update lowers `keysMs` from 30 days to 1 day. The record is still due in
   * 30 days, but its pages could go after 1. This getter works without the pages being loaded.
   */
  get isDueTooLate(): boolean {
    const { snapshot, keys, pages, due_ms = 0 } = this.#record
    const hasVariables = pages[0] < pages[1] || (snapshot === undefined && keys.length > 0)
    return hasVariables && due_ms > this.#addedMsMax + this.#options.keysMs
  }

  /**
   * When a key expires. A lower `keysMs` shortens stored keys, but a higher one does not extend
   * them.
   */
  #endOf({ added_ms = this.#addedMsMax, until_ms }: Key): number {
    return Math.min(until_ms, added_ms + this.#options.keysMs)
  }

  /**
   * What a key keeps of an answer. With `keepAnswers: false`, an answer with a value is omitted. A
   * refusal stays, because a repetition must learn of it. So does a success without a value, which
   * is small.
   */
  #keptOf(answer: Uint8Array): Uint8Array {
    if (this.#options.keepAnswers) return answer
    const { value } = decodeData(answer) as { value?: unknown }
    return value === undefined ? answer : omittedAnswer
  }

  #callerOf({ caller }: Identity): CallerReceipts | undefined {
    return this.#record.callers.find(({ id }) => id === caller)
  }

  /** Removes a caller, and notes in `forgotten_ms` up to which time receipts may be missing. */
  #forget(caller: CallerReceipts): void {
    const record = this.#record
    record.callers.splice(record.callers.indexOf(caller), 1)
    const [anyMs, repeatedMs] = record.forgotten_ms
    const { sent_ms, has_repeated } = caller
    record.forgotten_ms = [
      Math.max(anyMs, sent_ms),
      Math.max(repeatedMs, has_repeated ? sent_ms : 0),
    ]
  }

  #addPage(page: readonly Key[]): void {
    this.#pages.push(page)
    this.#paged ??= new Map()
    for (const each of page) this.#paged.set(each.key, each)
    this.pagedBytes += sum(page, bytesOfKey)
  }
}

/** An answer without the user's data. Returns the given bytes if they have nothing to erase. */
function withoutContent(answer: Uint8Array): Uint8Array {
  if (isSame(answer, omittedAnswer)) return answer
  const { ok, value, error } = decodeData(answer) as {
    ok: boolean
    value?: unknown
    error?: { code: string }
  }
  // A boolean stays, because a removal answers with one, and a repeated removal needs that answer.
  if (ok) return value === undefined || typeof value === 'boolean' ? answer : omittedAnswer
  const rest = encodeData({ ok, error: { code: error!.code, message: 'its entity was erased' } })
  return isSame(rest, answer) ? answer : rest
}

/** Whether the caller still waits for the request with this number. */
function isOpen({ open }: CallerReceipts, number: number): boolean {
  return open.some(([first, last]) => first <= number && number <= last)
}

/**
 * Whether the caller's last request was sent less than 5 s before this attempt's request, or later.
 */
function isActive({ sent_ms }: CallerReceipts, attempt: Attempt): boolean {
  return sent_ms > attempt.sent_ms - ACTIVE_MS
}

/** Whether the entity holds a request of the caller. */
function isWaiting({ answers }: CallerReceipts): boolean {
  return answers.some(([, answer]) => answer === null)
}

function bytesOfCaller({ answers }: CallerReceipts): number {
  return ITEM_BYTES + sum(answers, ([, answer]) => ITEM_BYTES + (answer?.length ?? 0))
}

function bytesOfKey({ key, answer }: Key): number {
  return ITEM_BYTES + key.length + (answer?.length ?? 0)
}

export function sum<T>(items: readonly T[], sizeOf: (item: T) => number): number {
  return items.reduce((total, item) => total + sizeOf(item), 0)
}
