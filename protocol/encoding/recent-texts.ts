/**
 * Reads the short texts of messages. Keys, names and ids keep coming, and comparing their bytes is faster
 * than making a string. V8 has also hashed the known string already, for the maps in which it is looked up.
 */

const BYTES_MAX = 48
const WORDS_MAX = BYTES_MAX / 4
const SLOT_BITS = 11
const NOT_ASCII = 0x80808080

/** By a hash of their bytes. */
const texts = new Array<string>(2 ** SLOT_BITS).fill('')
/** The bytes of each, filled up with zeros to a whole word. */
const words = new Int32Array(WORDS_MAX * 2 ** SLOT_BITS)
const given = new Int32Array(WORDS_MAX)
/** An array for each length. ASCII is copied faster than Node's decoder is called. */
const units = Array.from({ length: BYTES_MAX + 1 }, (_, length) =>
  new Array<number>(length).fill(0),
)

/** Undefined unless the text is short ASCII, and its last word ends within the `size` of the view. */
export function recentText(
  view: DataView,
  size: number,
  start: number,
  length: number,
): string | undefined {
  const count = (length + 3) >> 2
  if (length > BYTES_MAX || start + 4 * count > size) return undefined
  let hash = length
  let bits = 0
  for (let i = 0; i < count; i++) {
    let word = view.getInt32(start + 4 * i, true)
    if (i === length >> 2) word &= (1 << (8 * (length & 3))) - 1
    given[i] = word
    bits |= word
    hash = Math.imul(hash ^ (hash >>> 15) ^ word, 0x9e3779b1)
  }
  if ((bits & NOT_ASCII) !== 0) return undefined
  const slot = hash >>> (32 - SLOT_BITS)
  const text = texts[slot]!
  let difference = text.length ^ length
  for (let i = 0; i < count; i++) difference |= words[slot * WORDS_MAX + i]! ^ given[i]!
  return difference === 0 ? text : remember(slot, length)
}

function remember(slot: number, length: number): string {
  const codes = units[length]!
  for (let i = 0; i < length; i++) codes[i] = (given[i >> 2]! >> (8 * (i & 3))) & 0x7f
  for (let i = 0; 4 * i < length; i++) words[slot * WORDS_MAX + i] = given[i]!
  texts[slot] = String.fromCharCode(...codes)
  return texts[slot]
}
