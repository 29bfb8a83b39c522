/** Encrypts the secrets of the cluster for the scheduler's log, with AES-256-GCM. */
import { createCipheriv, createDecipheriv, createHash } from 'node:crypto'
import type { Random } from '../../runtime/ports.ts'

const cipher = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16

export interface Encrypted {
  /** The id of the key. */
  readonly key: string
  readonly nonce: Uint8Array
  /** Followed by the tag. */
  readonly data: Uint8Array
}

export function idOfKey(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 16)
}

/** @param name is covered by the tag, so a value cannot be moved to another secret or role */
export function encrypt(
  name: string,
  value: Uint8Array,
  key: Uint8Array,
  random: Pick<Random, 'bytes'>,
): Encrypted {
  const nonce = random.bytes(NONCE_BYTES)
  const sealing = createCipheriv(cipher, key, nonce).setAAD(Buffer.from(name))
  const data = Buffer.concat([sealing.update(value), sealing.final(), sealing.getAuthTag()])
  return { key: idOfKey(key), nonce, data }
}

/** Undefined if the key or the name is not that of the encryption, or the data has changed. */
export function decrypt(
  name: string,
  { nonce, data }: Encrypted,
  key: Uint8Array,
): Uint8Array | undefined {
  try {
    const opening = createDecipheriv(cipher, key, nonce, { authTagLength: TAG_BYTES })
    opening.setAAD(Buffer.from(name)).setAuthTag(data.subarray(-TAG_BYTES))
    // A copy, because a small buffer shares its memory with others.
    return new Uint8Array(
      Buffer.concat([opening.update(data.subarray(0, -TAG_BYTES)), opening.final()]),
    )
  } catch {
    return undefined
  }
}
