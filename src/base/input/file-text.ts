/** Reads text files: UTF-8, or UTF-16 with a byte-order mark, as the WHATWG's Encoding Standard says. */
import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { attempt } from '../attempt.ts'

/**
 * Decodes a file. Afterwards all lines end with `\n`.
 * @returns the error is a sentence that says how to save the file. The caller adds its name
 */
export function decodeText(bytes: Uint8Array): Result<string> {
  const text = decodeKeepingLineEnds(bytes)
  return text.ok ? ok(text.value.replaceAll(/\r\n?/g, '\n')) : text
}

export function decodeKeepingLineEnds(bytes: Uint8Array): Result<string> {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8'
  const text = attempt(() => new TextDecoder(encoding, { fatal: true }).decode(bytes))
  // UTF-16 without a mark is often valid UTF-8, with a NUL after each letter.
  if (text === undefined || text.includes('\0'))
    return err(`not ${encoding} text; save the file as UTF-8`)
  return ok(text)
}
