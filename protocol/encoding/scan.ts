/**
 * Checks the limits of a payload in one pass, before a decoder sees it. MessagePack is described at
 * https://msgpack.org.
 */

/** Limits for one input. */
export interface DecodeLimits {
  readonly bytesMax: number
  /** Depth of nested maps and arrays. */
  readonly depthMax: number
  /**
   * Total number of values, including keys. An element may take 1 byte on the wire and 50 in
   * memory.
   */
  readonly valuesMax: number
}

/**
 * Checks that one value fills `bytes`, keeps the limits, and has only plain types and string keys.
 * @throws Error with a sentence about the first fault
 */
export function scanMessagePack(bytes: Uint8Array, limits: DecodeLimits): void {
  const rest = bytes.length - new Scanner(bytes, limits).value(0, 0)
  if (rest < 0) throw cutOff(bytes)
  if (rest > 0) throw new Error(`${rest} bytes follow the value`)
}

/** Each method returns the offset after what it has checked, which may be beyond the payload. */
export class Scanner {
  readonly #bytes: Uint8Array
  readonly #limits: DecodeLimits
  /** Number of values that were passed or announced by a container. */
  #values = 1

  constructor(bytes: Uint8Array, limits: DecodeLimits) {
    this.#bytes = bytes
    this.#limits = limits
  }

  value(at: number, depth: number): number {
    const type = this.#byte(at)
    if (type < 0x80 || type >= 0xe0) return at + 1
    if (type < 0x90) return this.#map(at + 1, type & 0x0f, depth + 1)
    if (type < 0xa0) return this.#array(at + 1, type & 0x0f, depth + 1)
    return type < 0xc0 ? at + 1 + (type & 0x1f) : this.#tagged(type, at + 1, depth)
  }

  /** A key and its value. */
  field(at: number, depth: number): number {
    return this.value(this.#key(at), depth)
  }

  /** A value whose first byte is only its type. In each group of types, the size doubles. */
  #tagged(type: number, at: number, depth: number): number {
    // Nil and booleans.
    if (type <= 0xc3) {
      if (type === 0xc1) throw new Error(`0xc1 at byte ${at - 1} is not valid MessagePack`)
      return at
    }
    // Binaries, floats, integers and strings.
    if (type <= 0xc6) return this.#sized(at, 1 << (type - 0xc4))
    if (type === 0xca || type === 0xcb) return at + (4 << (type & 1))
    if (type >= 0xcc && type <= 0xd3) return at + (1 << (type & 3))
    if (type >= 0xd9 && type <= 0xdb) return this.#sized(at, 1 << (type - 0xd9))
    if (type < 0xdc) {
      throw new Error(
        `unsupported extension type at byte ${at - 1}; only plain MessagePack is accepted`,
      )
    }
    const size = 2 << (type & 1)
    const count = this.#unsigned(at, size)
    return type < 0xde
      ? this.#array(at + size, count, depth + 1)
      : this.#map(at + size, count, depth + 1)
  }

  #map(start: number, count: number, depth: number): number {
    this.#admit(2 * count, depth)
    let at = start
    for (let i = 0; i < count; i++) at = this.field(at, depth)
    return at
  }

  #key(at: number): number {
    const type = this.#byte(at)
    if (type >= 0xa0 && type < 0xc0) return at + 1 + (type & 0x1f)
    if (type >= 0xd9 && type <= 0xdb) return this.#sized(at + 1, 1 << (type - 0xd9))
    throw new Error(`the map key at byte ${at} is not a string`)
  }

  #array(start: number, count: number, depth: number): number {
    this.#admit(count, depth)
    let at = start
    for (let i = 0; i < count; i++) at = this.value(at, depth)
    return at
  }

  /** Each value takes at least one byte. */
  #admit(values: number, depth: number): void {
    this.#values += values
    if (this.#values > this.#bytes.length) throw cutOff(this.#bytes)
    if (depth > this.#limits.depthMax) throw new Error(tooDeep(this.#limits))
    if (this.#values > this.#limits.valuesMax) throw new Error(tooMany(this.#limits))
  }

  /** A length of `size` bytes, and the content that follows it. */
  #sized(at: number, size: number): number {
    return at + size + this.#unsigned(at, size)
  }

  #unsigned(at: number, size: number): number {
    let value = 0
    for (let i = 0; i < size; i++) value = (value << 8) | this.#byte(at + i)
    return value >>> 0
  }

  #byte(at: number): number {
    if (at >= this.#bytes.length) throw cutOff(this.#bytes)
    return this.#bytes[at]!
  }
}

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d

/** Checks nesting and size of a JSON text. Whether it is valid JSON is left to the parser. */
export function scanJson(bytes: Uint8Array, limits: DecodeLimits): string | undefined {
  let depth = 0
  let values = 1
  let inString = false
  for (let position = 0; position < bytes.length; position++) {
    const byte = bytes[position]!
    if (inString) {
      if (byte === backslash) position++
      else if (byte === quote) inString = false
      continue
    }
    switch (byte) {
      case quote:
        inString = true
        break
      case openBrace:
      case openBracket:
        values++
        if (++depth > limits.depthMax) return tooDeep(limits)
        break
      case closeBrace:
      case closeBracket:
        depth--
        break
      case comma:
        if (++values > limits.valuesMax) return tooMany(limits)
        break
    }
  }
  return undefined
}

function tooMany(limits: DecodeLimits): string {
  return `it holds more than ${limits.valuesMax} values`
}

function tooDeep(limits: DecodeLimits): string {
  return `it is nested more than ${limits.depthMax} deep`
}

function cutOff(bytes: Uint8Array): Error {
  return new Error(`it is cut off after ${bytes.length} bytes`)
}
