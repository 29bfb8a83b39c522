/** The memory that series write to. Functions take a position, and return the one after what they wrote. */

const BUFFER_BYTES = 64 * 1024
/** Longer names, texts and bytes go to the general encoder. */
export const SHORT_MAX = 255
/** No value begins here or later. The rest of the buffer has room for a short name and a short value. */
export const FULL = BUFFER_BYTES - 4 * SHORT_MAX

export class Output {
  readonly memory = Buffer.allocUnsafeSlow(BUFFER_BYTES).buffer
  readonly bytes = new Uint8Array(this.memory)
  readonly view = new DataView(this.memory)
  /** The results before this position are never overwritten. */
  used = 0
}

export function putBytes({ bytes }: Output, at: number, given: Uint8Array): number {
  if (at + given.length >= FULL) return FULL
  bytes.set(given, at)
  return at + given.length
}

/** May write up to three bytes too many. For so few, a loop is faster than a call of `set`. */
export function putWords(
  { view }: Output,
  at: number,
  words: readonly number[],
  length: number,
): number {
  for (let i = 0; 4 * i < length; i++) view.setInt32(at + 4 * i, words[i]!, true)
  return at + length
}

export function takeWords({ view }: Output, at: number, words: number[], length: number): void {
  for (let i = 0; 4 * i < length; i++) words[i] = view.getInt32(at + 4 * i, true)
}

/** Returns false unless the text is short, and the same in all formats: printable ASCII without `"` and `\`. */
export function putPlainText({ bytes }: Output, at: number, text: string): boolean {
  const { length } = text
  if (length > SHORT_MAX) return false
  for (let i = 0; i < length; i++) {
    const code = text.charCodeAt(i)
    if (code < 0x20 || code > 0x7e || code === 0x22 || code === 0x5c) return false
    bytes[at + i] = code
  }
  return true
}
