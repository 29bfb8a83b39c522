/**
 * NATS keys on Node's own Ed25519. The NATS library needs 10 ms for each public key or signature,
 * and every change of an authority signs more than a hundred accounts.
 */
import { createPrivateKey, createPublicKey, sign } from 'node:crypto'
import type { KeyPair } from '../../adapters/nats/nats-client.ts'
import { nkeys } from '../../adapters/nats/nats-keys.ts'

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'
/** What precedes the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410). */
const pkcs8 = Buffer.from('302e020100300506032b657004220420', 'hex')

/** @param seed in Base32: the letter S, the letter of the key's kind, 32 bytes and a checksum */
export function keyOf(seed: string): KeyPair {
  const bits = [...seed].map((digit) => alphabet.indexOf(digit).toString(2).padStart(5, '0'))
  const [first = 0, second = 0, ...rest] = (bits.join('').match(/.{8}/g) ?? []).map((byte) =>
    Number.parseInt(byte, 2),
  )
  const der = Buffer.concat([pkcs8, Buffer.from(rest.slice(0, 32))])
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
  const point = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32)
  const publicKey = withChecksum([((first & 7) << 5) | (second >> 3), ...point])
  return {
    getPublicKey: () => publicKey,
    getSeed: () => new TextEncoder().encode(seed),
    sign: (input) => sign(null, input, key),
  }
}

/** The first letter of the key of an account or a user. */
type Kind = 'A' | 'U'

/** @param bytes 32 random ones */
export function seedFrom(kind: Kind, bytes: Uint8Array): string {
  const seed = alphabet.indexOf('S')
  const letter = alphabet.indexOf(kind)
  return withChecksum([(seed << 3) | (letter >> 2), (letter & 3) << 6, ...bytes])
}

export function publicKeyFrom(kind: Kind, bytes: Uint8Array): string {
  return withChecksum([alphabet.indexOf(kind) << 3, ...bytes])
}

function withChecksum(body: readonly number[]): string {
  const checksum = crc16(body)
  return base32(Uint8Array.of(...body, checksum & 0xff, checksum >> 8))
}

export function seedOf(key: KeyPair): string {
  return new TextDecoder().decode(key.getSeed())
}

/** RFC 4648, without padding. */
export function base32(bytes: Uint8Array): string {
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, '0')).join('')
  const digits = bits.match(/.{1,5}/g) ?? []
  return digits.map((digit) => alphabet[Number.parseInt(digit.padEnd(5, '0'), 2)]).join('')
}

/** The variant of XMODEM. */
function crc16(bytes: readonly number[]): number {
  let sum = 0
  for (const byte of bytes) {
    sum ^= byte << 8
    for (let bit = 0; bit < 8; bit++) sum = (sum & 0x8000 ? (sum << 1) ^ 0x1021 : sum << 1) & 0xffff
  }
  return sum
}

/** The port through which an authority makes and uses NATS keys. */
export interface NatsKeys {
  newSeed(kind: 'Operator' | 'Account' | 'User'): string
  keyOf(seed: string): KeyPair
  verify(publicKey: string, input: Uint8Array, signature: Uint8Array): boolean
}

export const systemNatsKeys: NatsKeys = {
  newSeed: (kind) => seedOf(nkeys()[`create${kind}`]()),
  keyOf,
  verify: (publicKey, input, signature) =>
    signature.length === 64 && nkeys().fromPublic(publicKey).verify(input, signature),
}
