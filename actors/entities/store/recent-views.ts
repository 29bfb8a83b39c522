/**
 * Keeps the recent past of a watched entity, and works out what a watcher has not seen of it.
 *
 * - A *batch* is the events that the entity's machine has emitted in one commit.
 * - A *revision* is the `stamp` of a committed record: a time in microseconds that rises with each
 *   write.
 * - A *cursor* says what a watcher has seen last: a revision, with the checksum of its view.
 *
 * A revision alone would not do as a cursor. A restore from a backup can change the state without
 * raising the stamp, and only the checksum then shows the change.
 *
 * Views are kept only in memory. Batches are also stored in the record, because a watcher can skip
 * a view and still be up to date, but cannot get a skipped event from a later view.
 */
import { crc32 } from 'node:zlib'
import type { WatchAnswer, WireUpdate } from '../../../protocol/entities/index.ts'
import { sum } from './receipts.ts'
import { type EntityRecord, isSame } from './record.ts'

/** The most views in memory. A watcher that has seen none of 16 views gets only the newest. */
const VIEWS_MAX = 16
/**
 * The room in memory for views, and the same again for batches. The newest of each is always kept.
 */
const MEMORY_BYTES = 256 * 1024
/**
 * The record keeps batches up to this size and age, so that a watcher misses no events when the
 * entity moves to another node. The newest batch may be larger.
 */
const STORED_BYTES = 8 * 1024
const STORED_MS = 60_000

type Emitted = NonNullable<EntityRecord['emitted']>
type Batch = Emitted['batches'][number]

export interface Cursor {
  readonly revision: number
  /** The checksum of the view. Absent if the watcher has not seen a view yet. */
  readonly checksum?: number
}

interface View {
  readonly revision: number
  readonly checksum: number
  readonly bytes: Uint8Array
}

/** Reads `REVISION-CHECKSUM`, both in base 36. Undefined if the text is not a cursor. */
export function parseCursor(text: unknown): Cursor | undefined {
  const found = typeof text === 'string' && /^([0-9a-z]{1,11})-([0-9a-z]{1,7})$/.exec(text)
  if (!found) return undefined
  return { revision: Number.parseInt(found[1]!, 36), checksum: Number.parseInt(found[2]!, 36) }
}

/**
 * Adds the events of a commit to the record, and drops the batches beyond 8 KiB or older than 60 s.
 * The record must have the commit's stamp already.
 */
export function storeEmitted(record: EntityRecord, events: Uint8Array[]): void {
  if (events.length === 0 && !record.emitted?.batches.length) return
  const { batches = [], dropped = 0 } = record.emitted ?? {}
  const added: Batch[] = events.length > 0 ? [[record.stamp, events]] : []
  record.emitted = { batches: [...batches, ...added], dropped }
  trim(record.emitted, STORED_BYTES, record.stamp - 1000 * STORED_MS)
}

export class RecentViews {
  /** The revision of the last commit, even if that commit did not change the view. */
  revision = -1
  /** Oldest first. Each view differs from the view before it, or its commit has emitted events. */
  readonly #views: View[] = []
  /** The batches in memory. `dropped` is the revision of the newest batch that is lost. */
  readonly #emitted: Emitted = { batches: [], dropped: 0 }
  #isDone = false

  get bytes(): number {
    return sum(this.#views, sizeOfView) + sum(this.#emitted.batches, sizeOfBatch)
  }

  /**
   * Notes a commit. A commit with the same view and without events is no news, and adds no view.
   * @param bytes the encoded view
   */
  add({ stamp, emitted }: EntityRecord, bytes: Uint8Array, isDone: boolean): void {
    const views = this.#views
    const batches = emitted?.batches.filter(([revision]) => revision > this.revision) ?? []
    // The record has dropped a batch that this object never got, as before a move to this node.
    if (emitted && emitted.dropped > this.revision) this.#emitted.dropped = emitted.dropped
    this.revision = stamp
    this.#isDone = isDone
    if (batches.length === 0 && isSame(bytes, views.at(-1)?.bytes)) return
    views.push({ revision: stamp, checksum: crc32(bytes), bytes })
    while (views.length > VIEWS_MAX || (views.length > 1 && sum(views, sizeOfView) > MEMORY_BYTES))
      views.shift()
    this.#emitted.batches.push(...batches)
    trim(this.#emitted, MEMORY_BYTES, 0)
  }

  /**
   * Whether a watcher with this cursor gets its answer now. A finished machine always answers at
   * once.
   */
  hasNews({ revision, checksum }: Cursor): boolean {
    const newest = this.#views.at(-1)!
    return this.#isDone || checksum !== newest.checksum || revision < newest.revision
  }

  /**
   * The updates after a cursor: one for each later view, with the events emitted since the previous
   * update. Example: the views have the revisions 10, 20 and 30, and the cursor is at 10. The
   * watcher gets view 20 and view 30, each with the events of its own commit.
   *
   * A watcher that is 16 views behind gets only the newest view, with all kept events since its
   * cursor. `has_missed` says that some events since the cursor are lost.
   */
  since(cursor: Cursor): WatchAnswer {
    const views = this.#views
    const { batches, dropped } = this.#emitted
    const newest = views.at(-1)!
    const unseen = views.filter(({ revision }) => revision > cursor.revision)
    const isFarBehind = unseen.length === VIEWS_MAX
    const updates: WireUpdate[] = []
    let last = cursor
    // If no view is later than the cursor, the newest view is still compared by its checksum.
    for (const view of unseen.length === 0 || isFarBehind ? [newest] : unseen) {
      const emitted = batches
        .filter(([revision]) => revision > last.revision && revision <= view.revision)
        .flatMap(([, events]) => events)
      const has_missed = dropped > last.revision
      if (view.checksum !== last.checksum || emitted.length > 0 || has_missed)
        updates.push({ cursor: cursorOf(view), view: view.bytes, emitted, has_missed })
      last = view
    }
    return { updates, cursor: cursorOf(newest), is_done: this.#isDone }
  }
}

/**
 * Drops the oldest batches until the rest fit into `bytesMax`, and drops all batches before
 * `revisionMin`. The newest batch may be dropped for its age, but never for its size.
 */
function trim(emitted: Emitted, bytesMax: number, revisionMin: number): void {
  const { batches } = emitted
  let bytes = sum(batches, sizeOfBatch)
  while ((batches.length > 1 && bytes > bytesMax) || (batches[0] && batches[0][0] < revisionMin)) {
    const oldest = batches.shift()!
    bytes -= sizeOfBatch(oldest)
    emitted.dropped = Math.max(emitted.dropped, oldest[0])
  }
}

function cursorOf({ revision, checksum }: View): string {
  return `${revision.toString(36)}-${checksum.toString(36)}`
}

function sizeOfView({ bytes }: View): number {
  return bytes.length
}

/** Each event counts 32 bytes more than its content, so that tiny events are limited too. */
function sizeOfBatch([, events]: Batch): number {
  return sum(events, ({ length }) => length + 32)
}
