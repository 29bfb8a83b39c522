/** Encryption with AES-256-GCM. The tag follows the data, and also covers `associated`. */
import { createCipheriv, createDecipheriv } from 'node:crypto'

export const cipher = 'aes-256-gcm'
export const nonceBytes = 12
const tagBytes = 16

export interface CipherSettings {
  readonly key: Uint8Array
  /** Never the same twice for one key. */
  readonly nonce: Uint8Array
  readonly associated?: Uint8Array
}

export function encipher(content: Uint8Array, { key, nonce, associated }: CipherSettings): Buffer {
  const sealing = createCipheriv(cipher, key, nonce)
  if (associated !== undefined) sealing.setAAD(associated)
  return Buffer.concat([sealing.update(content), sealing.final(), sealing.getAuthTag()])
}

/** Undefined if the data has changed, or was encrypted in another way. */
export function decipher(
  data: Uint8Array,
  { key, nonce, associated }: CipherSettings,
): Buffer | undefined {
  try {
    const opening = createDecipheriv(cipher, key, nonce, { authTagLength: tagBytes })
    if (associated !== undefined) opening.setAAD(associated)
    opening.setAuthTag(data.subarray(-tagBytes))
    return Buffer.concat([opening.update(data.subarray(0, -tagBytes)), opening.final()])
  } catch {
    return undefined
  }
}
