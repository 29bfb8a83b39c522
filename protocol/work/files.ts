/**
 * Files that a user sends with a service or job. The scheduler stores them while a document refers to
 * them, and agents request them on `workFile` (subjects.ts). So users and agents need nothing in common but the broker.
 *
 * A file is named by the SHA-256 of its content. It belongs to the role of the service or job that it
 * was sent for, and only tasks of that role get it.
 */
import Type from 'typebox'
import { answered } from '../schemas/calls.ts'
import { validator } from '../schemas/family.ts'
import { Bytes, Uint32 } from '../schemas/schema.ts'
import { identified, name } from './fields.ts'

export const SENT_FILE_BYTES_MAX = 64 * 1024 * 1024
/** Size of every chunk but the last. It fits a broker's default limit, even in JSON. */
export const CHUNK_BYTES = 512 * 1024

const sha256 = Type.String({ pattern: '^[0-9a-f]{64}$' })

/** The address of a sent file in a document. It ends with the file's name in a sandbox. */
export function sentFileAddress(sha256: string, fileName: string): string {
  return `meseta:${sha256}/${fileName}`
}

/** The SHA-256 in such an address; undefined for any other one. */
export function sentFileOf(address: string): string | undefined {
  return /^meseta:([0-9a-f]{64})\/[\w.-]+$/.exec(address)?.[1]
}

export const SendFile = answered(
  'SEND_FILE',
  'Sends a chunk of a file for a service or job. Continue at `received` until that is the size; the file is then stored.',
  {
    send_file: Type.Object({ name, sha256, size: Uint32, offset: Uint32, data: Bytes }),
    ...identified,
  },
  { send_file: Type.Object({ received: Uint32 }) },
)

export const GetFile = answered(
  'GET_FILE',
  'A chunk, counted from 0, of what was sent for the field `files` of a service or job.',
  { get_file: Type.Object({ name, sha256, chunk: Uint32 }) },
  { get_file: Type.Object({ size: Uint32, data: Bytes }) },
)

export const GetSentFile = answered(
  'GET_SENT_FILE',
  'A chunk of a sent file, counted from 0, for a task that runs on resources of `role`.',
  { get_sent_file: Type.Object({ role: Type.String(), sha256, chunk: Uint32 }) },
  { get_sent_file: Type.Object({ size: Uint32, data: Bytes }) },
)

export const validateFileCall = validator([GetSentFile], { noun: 'call' })
