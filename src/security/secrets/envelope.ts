/**
 * Encrypts one answer for the process that asked. Admins can listen to all answers on the brokers,
 * and so can any node or agent with a login from release 0.2.
 */
import {
  createCipheriv,
  createDecipheriv,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
} from 'node:crypto'

export interface Envelope {
  /** Of the sender, made for this message. */
  readonly public_key: Uint8Array
  readonly data: Uint8Array
}

const cipher = 'aes-256-gcm'
const TAG_BYTES = 16
/** Each key encrypts only one message. */
const nonce = new Uint8Array(12)

export class Recipient {
  readonly #keys = generateKeyPairSync('x25519')
  readonly publicKey: Uint8Array = bytesOf(this.#keys.publicKey)

  /** Undefined if it is damaged, or meant for another. */
  open({ public_key, data }: Envelope): Uint8Array | undefined {
    try {
      const key = sharedKey(this.#keys.privateKey, public_key)
      const decipher = createDecipheriv(cipher, key, nonce, { authTagLength: TAG_BYTES })
      decipher.setAuthTag(data.subarray(-TAG_BYTES))
      return Buffer.concat([decipher.update(data.subarray(0, -TAG_BYTES)), decipher.final()])
    } catch {
      return undefined
    }
  }
}

/** Undefined if that is not the public key of a recipient. */
export function envelopeFor(publicKey: Uint8Array, content: Uint8Array): Envelope | undefined {
  const own = generateKeyPairSync('x25519')
  try {
    const encipher = createCipheriv(cipher, sharedKey(own.privateKey, publicKey), nonce)
    const data = Buffer.concat([encipher.update(content), encipher.final(), encipher.getAuthTag()])
    return { public_key: bytesOf(own.publicKey), data }
  } catch {
    return undefined
  }
}

function sharedKey(privateKey: KeyObject, other: Uint8Array): Uint8Array {
  const publicKey = createPublicKey({ key: Buffer.from(other), type: 'spki', format: 'der' })
  const secret = diffieHellman({ privateKey, publicKey })
  return new Uint8Array(hkdfSync('sha256', secret, '', 'meseta envelope', 32))
}

function bytesOf(publicKey: KeyObject): Uint8Array {
  return publicKey.export({ type: 'spki', format: 'der' })
}
