/**
 * Reads text files from any editor: UTF-8 or UTF-16 in either byte order, with or without a
 * byte-order mark, with any line endings.
 */
import { err, ok, type Result } from '../../../protocol/result.ts'

/**
 * Decodes a file. Afterwards all lines end with `\n`.
 * @returns the error is a sentence that says where the file is invalid, and how to save it
 */
export function decodeText(bytes: Uint8Array): Result<string> {
  const encoding = encodingOf(bytes)
  const units = encoding === 'utf-16be' ? swapped(bytes) : bytes
  const label = encoding === 'utf-8' ? 'utf-8' : 'utf-16le'
  let text: string
  try {
    text = new TextDecoder(label, { fatal: true }).decode(units)
  } catch {
    return err(`${placeOfFault(units, label)}: not ${encoding}; ${advice}`)
  }
  const nul = text.indexOf('\0')
  if (nul !== -1) return err(`${placeOf(text.slice(0, nul))}: a NUL character; ${advice}`)
  return ok(text.replaceAll(/\r\n?/g, '\n'))
}

const advice = 'save the file as UTF-8 text'

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/**
 * Detected by its mark. Without one, text that begins with an ASCII character is recognised by its
 * zero bytes.
 */
function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === undefined || second === undefined) return 'utf-8'
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be'
  return 'utf-8'
}

function swapped(bytes: Uint8Array): Uint8Array {
  const even = bytes.subarray(0, bytes.length - (bytes.length % 2))
  return Buffer.concat([Buffer.from(even).swap16(), bytes.subarray(even.length)])
}

/** The longest valid prefix ends where the error is. */
function placeOfFault(bytes: Uint8Array, label: string): string {
  let good = 0
  let bad = bytes.length
  while (bad - good > 1) {
    const middle = (good + bad) >> 1
    if (decodes(bytes.subarray(0, middle), label)) good = middle
    else bad = middle
  }
  // An incomplete character at the end is left out.
  return placeOf(new TextDecoder(label).decode(bytes.subarray(0, good), { stream: true }))
}

function decodes(bytes: Uint8Array, label: string): boolean {
  try {
    new TextDecoder(label, { fatal: true }).decode(bytes, { stream: true })
    return true
  } catch {
    return false
  }
}

/** `line 3, column 5`, the place after `before`. */
function placeOf(before: string): string {
  const lines = before.split(/\r\n?|\n/)
  return `line ${lines.length}, column ${(lines.at(-1) ?? '').length + 1}`
}
