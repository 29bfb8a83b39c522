/** Digests, such as `sha256:HEX`, by which the parts of an image refer to each other. */
import { createHash } from 'node:crypto'

/** A message for the user. */
export class ImageError extends Error {}

type Content = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** The algorithms of the OCI image specification. */
export function isDigest(text: string): boolean {
  return /^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(text)
}

/** @param like a digest whose algorithm to use */
export async function digestOf(content: Content, like: string): Promise<string> {
  const [algorithm = ''] = like.split(':')
  const hash = createHash(algorithm)
  for await (const data of content) hash.update(data)
  return `${algorithm}:${hash.digest('hex')}`
}

/** @param what the part, as in `layer 2` */
export async function check(content: Content, expected: string, what: string): Promise<void> {
  const found = await digestOf(content, expected)
  if (found !== expected) throw mismatch(what, expected, found)
}

export function mismatch(what: string, expected: string, found: string): ImageError {
  return new ImageError(
    `the image is damaged: ${what} should have the digest ${expected}, but has ${found}; build or copy the image again`,
  )
}
