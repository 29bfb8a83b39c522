/**
 * Remembers how far a client has followed each entity of a stream of server-sent events. The
 * *cursor* of each such target marks the last update that the client was sent.
 *
 * The id of each event holds all cursors, as `TAG_CURSOR.TAG_CURSOR`. The client sends the last id
 * back when it reconnects, so the server needs to remember nothing.
 *
 * The *tag* is a digest of the target's route and id. Tags let a client continue with other
 * targets, or in another order. Example: a client has followed orders 1 and 2, and reconnects for
 * orders 2 and 3. Order 2 continues from its cursor, and order 3 begins with its current state.
 */
import { createHash } from 'node:crypto'
import type { Target } from './routes.ts'

/** Takes the place of a target's cursor once the client was sent the target's final state. */
export const DONE = 'done'

/** The number of hexadecimal digits in a tag. */
const TAG_LENGTH = 12

export class Cursors {
  /** One tag for each target, with its trailing `_`. */
  readonly #tags: readonly string[]
  /** One cursor for each target. A cursor is empty until the target's first update. */
  readonly #cursors: string[]

  /**
   * Reads the cursors from the id of the client's last event. A new `EventSource` cannot set the
   * header `Last-Event-ID`, so a page passes the id in the query. When that `EventSource`
   * reconnects, it sends the same query and also the header. The header is newer, so it wins.
   */
  constructor({ headers, url }: Request, targets: readonly Target[]) {
    const last = headers.get('last-event-id') ?? new URL(url).searchParams.get('lastEventId') ?? ''
    const parts = last.split('.').filter((part) => /^[\w-]{0,64}$/.test(part))
    this.#tags = targets.map(tagOf)
    this.#cursors = this.#tags.map(
      (tag) => parts.find((part) => part.startsWith(tag))?.slice(tag.length) ?? '',
    )
  }

  /** Whether the client has the final state of every target. */
  get areDone(): boolean {
    return this.#cursors.every((cursor) => cursor === DONE)
  }

  get eventId(): string {
    return this.#cursors.map((cursor, index) => this.#tags[index] + cursor).join('.')
  }

  /** The cursor of the target at this position. Undefined if the client has seen nothing of it. */
  at(index: number): string | undefined {
    return this.#cursors[index] || undefined
  }

  set(index: number, cursor: string): void {
    this.#cursors[index] = cursor
  }
}

function tagOf({ route, id }: Target): string {
  const digest = createHash('sha256').update(JSON.stringify([route.name, id]))
  return `${digest.digest('hex').slice(0, TAG_LENGTH)}_`
}
