/**
 * Compresses an archive, and skips the parts that would not shrink. Large files mostly are compressed
 * already, as jars, wheels and images are, and gzip is slowest on those.
 */
import { deflateRawSync, gzipSync } from 'node:zlib'
import { mebibyte } from '../base/bytes.ts'

const BLOCK_BYTES = mebibyte
const SAMPLES = 8
const SAMPLE_BYTES = 4096
/** A sample that keeps more than this part of its size does not shrink. */
const KEPT_MAX = 0.98

/**
 * A gzip file, with a member for each stretch of blocks that is compressed or only stored (RFC 1952, 2.2).
 * @param bytesMax above this size every byte counts, so all blocks are compressed
 */
export function gzipQuickly(data: Uint8Array, bytesMax: number): Uint8Array {
  const stretches: Array<{ readonly from: number; readonly shrinks: boolean }> = []
  for (let from = 0; from === 0 || from < data.length; from += BLOCK_BYTES) {
    const shrinks = mayShrink(data.subarray(from, from + BLOCK_BYTES))
    if (shrinks !== stretches.at(-1)?.shrinks) stretches.push({ from, shrinks })
  }
  const members = stretches.map(({ from, shrinks }, at) => {
    const stretch = data.subarray(from, stretches[at + 1]?.from)
    return gzipSync(stretch, { chunkSize: BLOCK_BYTES, ...(!shrinks && { level: 0 }) })
  })
  const size = members.reduce((sum, { length }) => sum + length, 0)
  const hasSkipped = stretches.some(({ shrinks }) => !shrinks)
  return size > bytesMax && hasSkipped ? gzipSync(data) : Buffer.concat(members)
}

function mayShrink(block: Uint8Array): boolean {
  if (block.length < BLOCK_BYTES) return true
  for (let at = 0; at < BLOCK_BYTES; at += BLOCK_BYTES / SAMPLES) {
    const sample = block.subarray(at, at + SAMPLE_BYTES)
    if (deflateRawSync(sample).length < KEPT_MAX * SAMPLE_BYTES) return true
  }
  return false
}
