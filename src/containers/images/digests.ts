/** Digests, such as `sha256:HEX`, by which the parts of an image refer to each other. */
import { createHash } from 'node:crypto'
import { basename } from 'node:path'

/** A message for the user. */
export class ImageError extends Error {}

type Content = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** The algorithms of the OCI image specification. */
export function isDigest(text: string): boolean {
  return /^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(text)
}

/** What a container gets from an image. */
interface Runnable {
  readonly layers: readonly string[]
  readonly entrypoint: readonly string[]
  readonly command: readonly string[]
  readonly env: readonly string[]
  readonly directory: string
  readonly user?: string
  readonly stopSignal?: string
}

/**
 * Stands in for the digest of an image that an earlier release has pulled without recording one. No
 * registry knows it, so an agent that lacks this image takes the one of its name.
 */
export function contentDigest(image: Runnable): string {
  const { layers, entrypoint, command, env, directory, user = '', stopSignal = '' } = image
  const ids = layers.map((layer) => basename(layer))
  const text = JSON.stringify([ids, entrypoint, command, env, directory, user, stopSignal])
  return `content:${createHash('sha256').update(text).digest('hex')}`
}

export function isContentDigest(digest: string | undefined): boolean {
  return digest?.startsWith('content:') === true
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
