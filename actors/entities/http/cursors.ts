/**
 * How far a client has followed each entity of a stream, as the id of an event: `TAG_CURSOR.TAG_CURSOR`.
 * The tag is a digest of the route and the id, because a client may continue with other entities, or in another order.
 */
import { createHash } from 'node:crypto'
import type { Target } from './routes.ts'

/** Takes the place of the cursor when the client has the final state. */
export const DONE = 'done'

const TAG_LENGTH = 12

export class Cursors {
  readonly #tags: readonly string[]
  /** Empty until the first update. */
  readonly #cursors: string[]

  /** A new `EventSource` cannot set the header, so it uses the query. When it reconnects, its header is newer. */
  constructor({ headers, url }: Request, targets: readonly Target[]) {
    const last = headers.get('last-event-id') ?? new URL(url).searchParams.get('lastEventId') ?? ''
    const parts = last.split('.').filter((part) => /^[\w-]{0,64}$/.test(part))
    // The ids of release 0.6 have no tags, and go by position.
    const isUntagged = parts.length === targets.length && !last.includes('_')
    this.#tags = targets.map(tagOf)
    this.#cursors = isUntagged
      ? parts
      : this.#tags.map((tag) => parts.find((part) => part.startsWith(tag))?.slice(tag.length) ?? '')
  }

  get areDone(): boolean {
    return this.#cursors.every((cursor) => cursor === DONE)
  }

  get eventId(): string {
    return this.#cursors.map((cursor, index) => this.#tags[index] + cursor).join('.')
  }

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
