/** How many entries share a message. */
import type { Body } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'

export const BATCH_ENTRIES_MAX = 1_024
const BATCH_BYTES_MAX = 512 * 1024
/** What an entry needs in a message besides its data. */
const ENTRY_BYTES = 64

/**
 * A message above the broker's limit travels in pieces, and is copied several more times. The rest of that limit is
 * for the headers, and for small messages in the same frame.
 */
export function batchBytesMax({ maxPayload }: Context): number {
  return Math.min(BATCH_BYTES_MAX, 0.75 * maxPayload)
}

/** What an entry with this body needs in a message. */
export function bytesOf(body: Body): number {
  return ENTRY_BYTES + (body.type === 'APPEND' ? body.data.length : 0)
}
