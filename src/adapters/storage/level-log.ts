/**
 * Reads LevelDB's log files (doc/log_format.md of LevelDB). A commit is one record, or several in a
 * row, in blocks of 32 KiB. Each record has a CRC-32C, a length and a type. LevelDB skips invalid
 * records and continues.
 */
const blockBytes = 32_768
const headerBytes = 7
/** Types of the first record of a commit: a whole commit, or its first part. */
const beginnings = new Set([1, 2])

/**
 * Whether a log was changed after it was written. A crash can only break the last commit, because each one
 * starts when the previous one is durable.
 * @param durable number of bytes that no crash can have broken
 */
export function isBroken(log: Uint8Array, durable: number): boolean {
  let at = 0
  for (let end: number | undefined = 0; end !== undefined; end = endOfRecord(log, at)) at = end
  if (at < durable) return true
  while (++at + headerBytes <= log.length) {
    if (beginnings.has(log[at + 6] as number) && endOfRecord(log, at) !== undefined) return true
  }
  return false
}

/** Where the next record may begin; undefined if there is none here, or it is invalid. */
function endOfRecord(log: Uint8Array, at: number): number | undefined {
  const left = blockBytes - (at % blockBytes)
  // Padding, because no header fits.
  if (left < headerBytes) return endOfRecord(log, at + left)
  if (at + headerBytes > log.length) return undefined
  const view = new DataView(log.buffer, log.byteOffset + at)
  const end = at + headerBytes + view.getUint16(4, true)
  if (end > at + left || end > log.length) return undefined
  return view.getUint32(0, true) === maskedSum(log.subarray(at + 6, end)) ? end : undefined
}

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte
  for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? (sum >>> 1) ^ 0x82f63b78 : sum >>> 1
  return sum
})

/** CRC-32C, masked like in LevelDB. */
function maskedSum(bytes: Uint8Array): number {
  let sum = 0xffffffff
  for (const byte of bytes) sum = (table[(sum ^ byte) & 0xff] as number) ^ (sum >>> 8)
  sum = ~sum
  return (((sum >>> 15) | (sum << 17)) + 0xa282ead8) >>> 0
}
