/** Whole numbers of 64 bits in MessagePack. The format is described at https://msgpack.org. */

/**
 * Converts large whole numbers to integers. msgpackr writes whole numbers beyond 32 bits as
 * float64, which decoders of typed languages refuse where a document says int64. Both take the same
 * number of bytes, so they are replaced in place.
 * @param bytes the output of msgpackr
 */
export function writeIntegers(bytes: Buffer): void {
  if (!mayHoldLarge(bytes)) return
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let position = 0; position < bytes.length;) {
    const type = bytes[position++]!
    if (type === float64) writeInteger(view, position)
    position += bytesAfter(type, bytes, position)
  }
}

const float64 = 0xcb

/**
 * Whether any byte may begin a whole float64 of 2^31 or more. Most messages have none, and need
 * no further search.
 */
function mayHoldLarge(bytes: Buffer): boolean {
  const last = bytes.length - 9
  for (
    let at = bytes.indexOf(float64);
    at >= 0 && at <= last;
    at = bytes.indexOf(float64, at + 1)
  ) {
    const value = bytes.readDoubleBE(at + 1)
    if (Number.isInteger(value) && Math.abs(value) >= 2 ** 31) return true
  }
  return false
}

/**
 * Replaces the float64 whose 8 bytes begin at `position`, if it is a whole number that fits into 64
 * bits.
 */
function writeInteger(view: DataView, position: number): void {
  const value = view.getFloat64(position)
  if (!Number.isInteger(value) || value < -(2 ** 63) || value >= 2 ** 64) return
  view.setUint8(position - 1, value < 0 ? 0xd3 : 0xcf)
  view.setBigInt64(position, BigInt(value))
}

/**
 * Number of bytes between a type byte and the next one, which for a map or an array belongs to its
 * first member. In each group of types, the size doubles.
 */
function bytesAfter(type: number, bytes: Buffer, position: number): number {
  if (type < 0xa0 || type >= 0xe0) return 0
  if (type < 0xc0) return type & 0x1f
  // Nil and booleans.
  if (type === 0xc0 || type === 0xc2 || type === 0xc3) return 0
  // Binaries, floats, integers, strings, and the lengths of arrays and maps.
  if (type >= 0xc4 && type <= 0xc6) return sized(bytes, position, 1 << (type - 0xc4))
  if (type === 0xca || type === float64) return 4 << (type & 1)
  if (type >= 0xcc && type <= 0xd3) return 1 << (type & 3)
  if (type >= 0xd9 && type <= 0xdb) return sized(bytes, position, 1 << (type - 0xd9))
  if (type >= 0xdc) return 2 << (type & 1)
  // Only input that `decode` refuses has other types.
  return Number.POSITIVE_INFINITY
}

/** A length of `size` bytes, and the content that follows it. */
function sized(bytes: Buffer, position: number, size: number): number {
  return size + bytes.readUIntBE(position, size)
}
