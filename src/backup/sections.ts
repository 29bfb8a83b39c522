/**
 * A section of a backup file holds data that may be far larger than memory. It is a series of frames:
 *
 *     the size of the rest (4 bytes, big-endian)
 *     the content, compressed with deflate and encrypted with AES-256-GCM
 *
 * Each section has a random key, and the number of a frame is its nonce. The key and the length are in
 * the backup's parts. So the passphrase protects the section, and no frame can be changed, moved or cut off.
 */
import { randomBytes } from 'node:crypto'
import { ftruncateSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib'
import Type, { type Static } from 'typebox'
import { Bytes, Uint64 } from '../../protocol/schemas/schema.ts'
import { decipher, encipher, nonceBytes } from '../base/aes-gcm.ts'
import { mebibyte } from '../base/bytes.ts'
import { CommandError } from '../base/command-error.ts'
import { readFully, writeFully } from '../containers/volumes/files.ts'

const sizeBytes = 4
const keyBytes = 32
/** A frame holds one answer from the cluster, and a broker passes at most half of this. */
const frameBytesMax = 128 * mebibyte

export const Section = Type.Object({ start: Uint64, length: Uint64, key: Bytes })
export type Section = Static<typeof Section>

/** Writes a section at the end of a file. */
export class SectionWriter {
  readonly #descriptor: number
  readonly #start: number
  #key = randomBytes(keyBytes)
  #length = 0
  #frames = 0

  constructor(descriptor: number, start: number) {
    this.#descriptor = descriptor
    this.#start = start
  }

  get section(): Section {
    return { start: this.#start, length: this.#length, key: this.#key }
  }

  write(content: Uint8Array): void {
    const compressed = deflateRawSync(content, { level: constants.Z_BEST_SPEED })
    const sealed = encipher(compressed, { key: this.#key, nonce: nonceOf(this.#frames++) })
    const frame = Buffer.concat([Buffer.alloc(sizeBytes), sealed])
    frame.writeUInt32BE(sealed.length)
    writeFully(this.#descriptor, frame, this.#start + this.#length)
    this.#length += frame.length
  }

  /** Removes all frames. The key changes, because the nonces begin again. */
  clear(): void {
    ftruncateSync(this.#descriptor, this.#start)
    this.#key = randomBytes(keyBytes)
    this.#length = 0
    this.#frames = 0
  }
}

/** @throws CommandError DAMAGED */
export function* readSection(
  descriptor: number,
  { start, length, key }: Section,
): Generator<Buffer> {
  let position = start
  const read = (bytes: number): Buffer => {
    if (bytes > frameBytesMax || position + bytes > start + length) throw damaged()
    const data = readFully(descriptor, position, bytes)
    if (data.length < bytes) throw damaged()
    position += bytes
    return data
  }
  for (let frame = 0; position < start + length; frame++) {
    const sealed = read(read(sizeBytes).readUInt32BE())
    const compressed = decipher(sealed, { key, nonce: nonceOf(frame) })
    if (compressed === undefined) throw damaged()
    yield inflateRawSync(compressed, { maxOutputLength: frameBytesMax })
  }
}

/** Reads the whole section, while connections and signals are still served. @throws CommandError DAMAGED */
export async function checkSection(descriptor: number, section: Section): Promise<void> {
  for (const _ of readSection(descriptor, section)) await nextTurn()
}

function nonceOf(frame: number): Buffer {
  const nonce = Buffer.alloc(nonceBytes)
  nonce.writeBigUInt64BE(BigInt(frame))
  return nonce
}

function damaged(): CommandError {
  return new CommandError('DAMAGED', 'its data in the file is damaged')
}
