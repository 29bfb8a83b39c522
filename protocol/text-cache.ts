/**
 * Decodes short texts that occur again and again: keys, names of enums, ids. Comparing their bytes is
 * faster than creating a string, and the string that is found already has its hash.
 */

/** Longer texts are rarely repeated. */
const LENGTH_MAX = 64
/** Number of bytes at the end that choose the slot. Ids differ there. */
const HASHED_BYTES = 6
const SLOTS = 2048

export class TextCache {
  readonly #texts = new Array<string>(SLOTS).fill('')

  /** Invalid UTF-8 becomes U+FFFD. */
  decode(bytes: Buffer, start: number, end: number): string {
    const length = end - start
    if (length > LENGTH_MAX) return bytes.toString(undefined, start, end)
    let hash = length
    for (let at = Math.max(start, end - HASHED_BYTES); at < end; at++)
      hash = (31 * hash + bytes[at]!) & (SLOTS - 1)
    const known = this.#texts[hash]!
    if (known.length === length) {
      let left = length
      while (left > 0 && known.charCodeAt(left - 1) === bytes[start + left - 1]) left--
      if (left === 0) return known
    }
    const text = bytes.toString(undefined, start, end)
    // Otherwise it has characters of several bytes, whose codes could equal other bytes.
    if (text.length === length) this.#texts[hash] = text
    return text
  }
}
