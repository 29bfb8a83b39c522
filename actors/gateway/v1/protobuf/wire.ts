/** The wire format of protobuf: varints, and fields with their number and type. */

export const varint = 0
export const bit64 = 1
export const delimited = 2
const bit32 = 5

const textEncoder = new TextEncoder()
/** Shorter texts are written character by character, which is faster while they are ASCII. */
const shortText = 64
const float64 = new DataView(new ArrayBuffer(8))
const textDecoder = new TextDecoder()

export class Writer {
  #bytes = new Uint8Array(256)
  #length = 0

  /** The result in a buffer of its own. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#length)
  }

  tag(field: number, kind: number): this {
    return this.integer(field * 8 + kind)
  }

  /** A whole number of any size and sign. */
  integer(value: number): this {
    if (value < 0) {
      let rest = BigInt.asUintN(64, BigInt(value))
      for (; rest > 127n; rest >>= 7n) this.#push(Number(rest & 127n) | 128)
      return this.#push(Number(rest))
    }
    let rest = value
    // Exact for every number, because only powers of two are divisors.
    for (; rest > 127; rest = Math.floor(rest / 128)) this.#push((rest % 128) | 128)
    return this.#push(rest)
  }

  double(value: number): this {
    this.#reserve(8)
    float64.setFloat64(0, value, true)
    for (let at = 0; at < 8; at++) this.#bytes[this.#length++] = float64.getUint8(at)
    return this
  }

  bytes(value: Uint8Array): this {
    this.integer(value.length)
    this.#reserve(value.length)
    this.#bytes.set(value, this.#length)
    this.#length += value.length
    return this
  }

  text(value: string): this {
    const { length } = value
    if (length > shortText) return this.bytes(textEncoder.encode(value))
    this.#reserve(length + 1)
    const begin = this.#length
    this.#bytes[this.#length++] = length
    for (let at = 0; at < length; at++) {
      const code = value.charCodeAt(at)
      if (code > 127) {
        this.#length = begin
        return this.bytes(textEncoder.encode(value))
      }
      this.#bytes[this.#length++] = code
    }
    return this
  }

  /** Writes the length of the output of `write`, and then the output. */
  inside(write: () => void): this {
    const begin = this.#length
    this.#push(0)
    write()
    const size = this.#length - begin - 1
    // Most lengths fit into one byte. For the others the output is moved.
    if (size < 128) {
      this.#bytes[begin] = size
      return this
    }
    const more = Math.max(0, Math.ceil(Math.log2(size + 1) / 7) - 1)
    this.#reserve(more)
    this.#bytes.copyWithin(begin + 1 + more, begin + 1, this.#length)
    this.#length = begin
    this.integer(size)
    this.#length = begin + 1 + more + size
    return this
  }

  #push(byte: number): this {
    this.#reserve(1)
    this.#bytes[this.#length++] = byte
    return this
  }

  #reserve(size: number): void {
    if (this.#length + size <= this.#bytes.length) return
    const larger = new Uint8Array(Math.max(2 * this.#bytes.length, this.#length + size))
    larger.set(this.#bytes.subarray(0, this.#length))
    this.#bytes = larger
  }
}

/** Throws an Error with a sentence for invalid protobuf. */
export class Reader {
  readonly #bytes: Uint8Array
  position = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  tag(): { readonly field: number; readonly kind: number } {
    const tag = this.unsigned()
    return { field: Math.floor(tag / 8), kind: tag % 8 }
  }

  /** The nearest number, if it cannot be represented exactly. */
  unsigned(): number {
    return Number(this.#integer())
  }

  signed(bits: 32 | 64): number {
    const value = this.#integer()
    if (typeof value === 'number') return bits === 32 ? value | 0 : value
    return Number(BigInt.asIntN(bits, value))
  }

  double(): number {
    const { buffer, byteOffset } = this.#bytes
    const begin = this.#pass(8)
    return new DataView(buffer, byteOffset).getFloat64(begin, true)
  }

  /** A copy, because a view would keep the whole message in memory. */
  bytes(): Uint8Array {
    const size = this.unsigned()
    const begin = this.#pass(size)
    return this.#bytes.slice(begin, begin + size)
  }

  text(): string {
    return textDecoder.decode(this.bytes())
  }

  skip(kind: number): void {
    if (kind === varint) this.#integer()
    else if (kind === bit64) this.#pass(8)
    else if (kind === bit32) this.#pass(4)
    else if (kind === delimited) this.#pass(this.unsigned())
    else throw new Error(`unsupported wire type ${kind}`)
  }

  #integer(): number | bigint {
    let value = 0
    for (let factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.#byte()
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    let large = BigInt(value)
    for (let shift = 49n; shift < 70n; shift += 7n) {
      const byte = this.#byte()
      large |= BigInt(byte & 127) << shift
      if (byte < 128) return BigInt.asUintN(64, large)
    }
    throw new Error('a number is too long')
  }

  #byte(): number {
    return this.#bytes[this.#pass(1)]!
  }

  /** Offset of the next byte. */
  #pass(size: number): number {
    const begin = this.position
    if (begin + size > this.#bytes.length) throw new Error('it is truncated')
    this.position += size
    return begin
  }
}
