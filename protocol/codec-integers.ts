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
  for (let position = 0; position < bytes.length; ) {
    const type = bytes[position++]!
    if (type === float64) writeInteger(view, position)
    const kind = kindOf(type)
    // Only input that `decode` refuses has other types.
    if (kind === 'extension' || kind === 'unused') return
    const head = lengthBytes(type)
    const count = readCount(type, head, view, position)
    position += kind === 'scalar' || kind === 'string' ? head + count : head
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

/** `scalar` includes binary: a type byte and then a payload to skip, never a key. */
type Kind = 'scalar' | 'string' | 'map' | 'array' | 'extension' | 'unused'

function kindOf(type: number): Kind {
  if (type < 0x80 || type >= 0xe0) return 'scalar'
  if (type < 0x90) return 'map'
  if (type < 0xa0) return 'array'
  if (type < 0xc0) return 'string'
  if (type === 0xc1) return 'unused'
  if ((type >= 0xc7 && type <= 0xc9) || (type >= 0xd4 && type <= 0xd8)) return 'extension'
  if (type >= 0xd9 && type <= 0xdb) return 'string'
  if (type >= 0xde) return 'map'
  return type >= 0xdc ? 'array' : 'scalar'
}

/** Number of bytes after the type byte that hold the length. */
function lengthBytes(type: number): number {
  switch (type) {
    case 0xc4: // bin 8
    case 0xd9: // str 8
      return 1
    case 0xc5: // bin 16
    case 0xda: // str 16
    case 0xdc: // array 16
    case 0xde: // map 16
      return 2
    case 0xc6: // bin 32
    case 0xdb: // str 32
    case 0xdd: // array 32
    case 0xdf: // map 32
      return 4
    default:
      return 0
  }
}

/** Bytes of a scalar or string, or elements (pairs) of an array (map). */
function readCount(type: number, head: number, view: DataView, position: number): number {
  if (head === 1) return view.getUint8(position)
  if (head === 2) return view.getUint16(position)
  if (head === 4) return view.getUint32(position)
  if (type < 0x80 || type >= 0xe0) return 0
  if (type < 0xa0) return type & 0x0f
  if (type < 0xc0) return type & 0x1f
  if (type === 0xca) return 4
  if (type === 0xcb) return 8
  // uint 8..64 and int 8..64: 1, 2, 4, 8 bytes in the order of their type bytes.
  if (type >= 0xcc && type <= 0xd3) return 1 << (type & 0x03)
  return 0
}
