/** The value of a secret, from what a user has typed or piped. */
import { isUtf8 } from 'node:buffer'

/**
 * Removes what editors and shells add to a text: a byte-order mark, the encoding UTF-16, and the final
 * newline. Anything that is not text stays as it is.
 */
export function typedSecret(bytes: Uint8Array): Uint8Array {
  const text = textIn(bytes)
  return text === undefined ? bytes : Buffer.from(text.replace(/\r?\n$/, ''))
}

function textIn(bytes: Uint8Array): string | undefined {
  if (isUtf8(bytes)) return bytes.includes(0) ? undefined : new TextDecoder().decode(bytes)
  const mark = Buffer.from(bytes.subarray(0, 2)).toString('hex')
  if ((mark !== 'fffe' && mark !== 'feff') || bytes.length % 2 !== 0) return undefined
  const units = Buffer.from(bytes.subarray(2))
  const text = (mark === 'feff' ? units.swap16() : units).toString('utf16le')
  // A random key may begin like a mark, but it is not mostly ASCII.
  const others = text.replaceAll(/[ -~\r\n\t]/g, '')
  return others.length * 2 <= text.length && !others.includes('\0') ? text : undefined
}
