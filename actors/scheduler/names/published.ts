/** The entries that agents should have, and the answers to those that read them. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import {
  type HostReport,
  NAME_BUCKETS,
  type NameEntry,
  validateNamesCall,
} from '../../../protocol/network/names.ts'
import { err } from '../../../protocol/result.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { bucketOf, digestOf, toggleDigest } from '../../../src/names/digests.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { answerList, continueList, entries, noLists } from '../../../src/runtime/paging/index.ts'
import { serve } from '../core/requests.ts'

/** What agents may read together. It leaves most of the scheduler's time, and of its link, to its other work. */
const ENTRIES_PER_SECOND = 200_000
const BURST_MS = 1000

interface Row {
  readonly entry: NameEntry
  readonly digest: bigint
}

export class PublishedNames {
  /** Number of entries. */
  size = 0
  readonly #defaultRoles: readonly string[]
  /** By bucket, and then by key. */
  readonly #rows = new Map<number, Map<string, Row>>()
  readonly #digests = new Uint32Array(NAME_BUCKETS)
  /** The exclusive or of the digests of all rows. */
  #revision: bigint

  constructor(defaultRoles: readonly string[]) {
    this.#defaultRoles = [...new Set(defaultRoles)]
    this.#revision = digestOf(this.#defaultRoles)
  }

  get revision(): string {
    return this.#revision.toString(16)
  }

  /** Without an entry, it removes the key. Returns whether that has changed anything. */
  set(key: string, entry: NameEntry | undefined): boolean {
    const bucket = bucketOf(key)
    const rows = this.#rows.get(bucket) ?? new Map<string, Row>()
    const digest = entry === undefined ? 0n : digestOf(entry)
    const difference = digest ^ (rows.get(key)?.digest ?? 0n)
    if (difference === 0n) return false
    this.#revision ^= difference
    toggleDigest(this.#digests, key, difference)
    this.size -= rows.size
    if (entry === undefined) rows.delete(key)
    else rows.set(key, { entry, digest })
    this.size += rows.size
    this.#rows.set(bucket, rows)
    return true
  }

  /** Answers agents until the scheduler's actor ends. */
  serve(
    cx: Context,
    onReport: (report: HostReport) => void,
    entriesPerSecond = ENTRIES_PER_SECOND,
  ): void {
    const lists = noLists()
    /** When the readers so far will have used up their share (monotonic). */
    let spentMs = 0
    serve(cx, subjects(cx.cluster).workNames, ({ value, format, respond }) => {
      const call = validateNamesCall(value)
      if (!call.ok) return respond(call)
      if (call.value.type === 'REPORT_REFUSALS') return onReport(call.value.report_refusals)
      if ('page_token' in call.value) return respond(continueList(lists, call.value, format, cx))
      if (spentMs > cx.monotonic() + BURST_MS) return respond(err(busy))
      const { type, bucket_digests: theirs } = call.value
      const buckets =
        theirs && [...this.#digests.keys()].filter((at) => this.#digests[at] !== theirs[at])
      const rows = (buckets ?? [...this.#rows.keys()]).flatMap((at) => [
        ...(this.#rows.get(at)?.values() ?? []),
      ])
      spentMs = Math.max(spentMs, cx.monotonic()) + (1000 * rows.length) / entriesPerSecond
      const get_names = {
        revision: this.revision,
        default_roles: this.#defaultRoles,
        entries: entries(rows, ({ entry }) => entry),
      }
      const answer = { type, ...(buckets && { buckets }), get_names }
      answerList(lists, call.value, answer, format, cx, respond)
    })
  }
}

const busy: Failure = {
  ...failure('RATE_LIMITED', { sender: 'agents', limit: ENTRIES_PER_SECOND }),
  message: 'Too many agents are reading the names. Try again later.',
}
