/**
 * Encrypts one answer for the process that asked. Admins can listen to all answers on the brokers,
 * and so can any node or agent whose login shares its inbox.
 */
import {
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
} from 'node:crypto'
import { decipher, encipher, nonceBytes } from '../../base/aes-gcm.ts'

export interface Envelope {
  /** Of the sender, made for this message. */
  readonly public_key: Uint8Array
  readonly data: Uint8Array
}

/** Each key encrypts only one message. */
const nonce = new Uint8Array(nonceBytes)

export class Recipient {
  readonly #keys = generateKeyPairSync('x25519')
  readonly publicKey: Uint8Array = bytesOf(this.#keys.publicKey)

  /** Undefined if it is damaged, or meant for another. */
  open({ public_key, data }: Envelope): Uint8Array | undefined {
    try {
      return decipher(data, { key: sharedKey(this.#keys.privateKey, public_key), nonce })
    } catch {
      return undefined
    }
  }
}

/** Undefined if that is not the public key of a recipient. */
export function envelopeFor(publicKey: Uint8Array, content: Uint8Array): Envelope | undefined {
  const own = generateKeyPairSync('x25519')
  try {
    const data = encipher(content, { key: sharedKey(own.privateKey, publicKey), nonce })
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
