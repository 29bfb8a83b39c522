/** The value of a secret, from a text that a user has typed or piped. */
import { usage } from '../command-error.ts'
import { decodeKeepingLineEnds } from './file-text.ts'

/**
 * The text in UTF-8. A single line loses the newline that editors and shells add. Several lines keep it,
 * because OpenSSH refuses a key without one.
 * @throws CommandError USAGE
 */
export function typedSecret(bytes: Uint8Array): Uint8Array {
  const text = decodeKeepingLineEnds(bytes)
  if (!text.ok) throw usage(`standard input: ${text.error}`, 'For binary data, add --exact.')
  return Buffer.from(text.value.replace(/^([^\n]*?)\r?\n$/, '$1'))
}
