/**
 * Encodes answers with long lists. Each entry is encoded only once, while determining how many fit.
 */

import { encode, encodeText, type Format } from '../../../protocol/encoding/codec.ts'
import { field, joinFields, joinItems } from '../../../protocol/encoding/splice.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'

/** One value: in MessagePack, or as JSON text. */
export type Piece = Uint8Array | string

/** A placeholder for the array of these values. */
export class EncodedList {
  readonly items: readonly Piece[]
  constructor(items: readonly Piece[]) {
    this.items = items
  }
}

export function encodePiece(value: unknown, format: Format): Piece {
  return format === 'json' ? encodeText(value) : encode(value, format)
}

/** Bytes of a piece on the wire. */
export function sizeOf(piece: Piece): number {
  return typeof piece === 'string' ? Buffer.byteLength(piece) : piece.length
}

const textEncoder = new TextEncoder()

/** Encodes an answer that contains such lists, at any depth of nested maps. */
export function encodeSpliced(answer: object, format: Format): Uint8Array {
  return format === 'json' ? textEncoder.encode(textOf(answer)) : packed(answer, format)
}

function textOf(value: unknown): string {
  if (value instanceof EncodedList) return `[${value.items.join()}]`
  if (!isObject(value)) return encodeText(value)
  const fields = fieldsOf(value).map(([name, each]) => `${JSON.stringify(name)}:${textOf(each)}`)
  return `{${fields.join()}}`
}

function packed(value: unknown, format: Format): Uint8Array {
  if (value instanceof EncodedList) return joinItems(value.items as Uint8Array[])
  if (!isObject(value)) return encode(value, format)
  return joinFields(...fieldsOf(value).map(([name, each]) => field(name, packed(each, format))))
}

function fieldsOf(map: object): [string, unknown][] {
  return Object.entries(map).filter(([, value]) => value !== undefined)
}
