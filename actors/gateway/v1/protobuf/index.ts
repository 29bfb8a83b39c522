/**
 * Mesos' v1 documents in protobuf. In the program they are the same plain objects as in JSON, with
 * bytes as `Uint8Array`. Undeclared fields are left out, so that no client receives Meseta's own.
 */
import { err, ok, type Result } from '../../../../protocol/result.ts'
import { executorMessages, schedulerMessages } from './client-messages.ts'
import type { Field, FieldType, MessageType, Scalar } from './notation.ts'
import { parseMessages } from './notation.ts'
import {
  agentMessages,
  allocatorMessages,
  maintenanceMessages,
  masterMessages,
  quotaMessages,
} from './operator-messages.ts'
import { sharedMessages } from './shared-messages.ts'
import { bit64, delimited, Reader, varint, Writer } from './wire.ts'

type Document = Readonly<Record<string, unknown>>

/** Messages that can be a whole body or record. */
export type TopMessage =
  | `${'scheduler' | 'executor'}.${'Call' | 'Event'}`
  | `${'master' | 'agent'}.${'Call' | 'Response'}`
  | 'master.Event'
  | 'agent.ProcessIO'

/** The formats of documents. JSON is used if a client accepts both. */
export const wires = ['application/json', 'application/x-protobuf'] as const
export type Wire = (typeof wires)[number]

/** Maximum nesting; Mesos' documents have about ten levels. */
const depthMax = 64

let parsed: ReadonlyMap<string, MessageType> | undefined

/** Parsed for the first client that uses protobuf, because it takes some milliseconds. */
export function messageTypes(): ReadonlyMap<string, MessageType> {
  parsed ??= parseMessages({
    '': sharedMessages,
    'google.protobuf': 'Duration: 1 seconds int64; 2 nanos int32',
    scheduler: schedulerMessages,
    executor: executorMessages,
    master: masterMessages,
    agent: agentMessages,
    quota: quotaMessages,
    maintenance: maintenanceMessages,
    allocator: allocatorMessages,
  })
  return parsed
}

export function toProtobuf(name: TopMessage, document: object): Uint8Array {
  const writer = new Writer()
  writeMessage(writer, typeOf(name), document as Document)
  return writer.finish()
}

/** The error is a sentence with the place. */
export function fromProtobuf(name: TopMessage, bytes: Uint8Array): Result<Document> {
  try {
    const reader = new Reader(bytes)
    return ok(readMessage(reader, bytes.length, typeOf(name), '', 0))
  } catch (error) {
    return err((error as Error).message)
  }
}

function typeOf(name: string): MessageType {
  const type = messageTypes().get(name)
  if (type === undefined) throw new Error(`unknown message ${name}`)
  return type
}

function writeMessage(writer: Writer, type: MessageType, document: Document): void {
  for (const field of type.byNumber.values()) {
    const value = document[field.name]
    if (value === undefined || value === null) continue
    if (field.label === 'repeated') {
      for (const each of value as unknown[]) writeField(writer, field.number, field.type, each)
    } else if (field.label === 'map') {
      for (const [key, each] of Object.entries(value)) {
        writer.tag(field.number, delimited).inside(() => {
          writer.tag(1, delimited).text(key)
          writeField(writer, 2, field.type, each)
        })
      }
    } else {
      writeField(writer, field.number, field.type, value)
    }
  }
}

function writeField(writer: Writer, number: number, type: FieldType, value: unknown): void {
  if (type.kind === 'message') {
    const write = () => writeMessage(writer, type.message, value as Document)
    writer.tag(number, delimited).inside(write)
  } else if (type.kind === 'enum') {
    const known = type.values.numbers.get(value as string)
    if (known !== undefined) writer.tag(number, varint).integer(known)
  } else {
    writeScalar(writer.tag(number, kinds[type.scalar]), type.scalar, value)
  }
}

const kinds: Readonly<Record<Scalar, number>> = {
  bool: varint,
  bytes: delimited,
  double: bit64,
  int32: varint,
  int64: varint,
  string: delimited,
  uint32: varint,
  uint64: varint,
}

function writeScalar(writer: Writer, scalar: Scalar, value: unknown): void {
  if (scalar === 'string') writer.text(String(value))
  else if (scalar === 'bytes') writer.bytes(value as Uint8Array)
  // Documents contain "Infinity" as text, because JSON has no such number.
  else if (scalar === 'double') writer.double(Number(value))
  else writer.integer(Number(value))
}

function readMessage(
  reader: Reader,
  end: number,
  type: MessageType,
  place: string,
  depth: number,
): Document {
  if (depth > depthMax) throw new Error(`${place}: nested too deeply`)
  const document: Record<string, unknown> = {}
  while (reader.position < end) {
    const { field: number, kind } = reader.tag()
    const field = type.byNumber.get(number)
    if (field === undefined) {
      reader.skip(kind)
      continue
    }
    const own = place === '' ? field.name : `${place}.${field.name}`
    readField(reader, kind, field, document, own, depth)
  }
  if (reader.position > end)
    throw new Error(`${place || type.name}: longer than its declared length`)
  for (const { name, label } of type.byNumber.values()) {
    if (label === 'required' && document[name] === undefined)
      throw new Error(`${place === '' ? name : `${place}.${name}`}: is missing`)
  }
  return document
}

function readField(
  reader: Reader,
  kind: number,
  { name, type, label }: Field,
  document: Record<string, unknown>,
  place: string,
  depth: number,
): void {
  const expected = kindOf(type)
  if (label === 'map') {
    const entry = readEntry(reader, type, place, depth)
    document[name] = { ...(document[name] as object), [entry.key]: entry.value }
    return
  }
  const isPacked = kind === delimited && expected !== kind
  if (kind !== expected && !(isPacked && label === 'repeated'))
    throw new Error(`${place}: has the wrong type`)
  const end = isPacked ? reader.unsigned() + reader.position : reader.position + 1
  const values: unknown[] = []
  while (reader.position < end) values.push(readValue(reader, type, place, depth))
  const known = values.filter((value) => value !== undefined)
  if (label === 'repeated') {
    const list = (document[name] ?? []) as unknown[]
    for (const each of known) list.push(each)
    document[name] = list
  } else if (known.length > 0) document[name] = known[0]
}

function kindOf(type: FieldType): number {
  if (type.kind === 'scalar') return kinds[type.scalar]
  return type.kind === 'message' ? delimited : varint
}

function readEntry(reader: Reader, type: FieldType, place: string, depth: number) {
  const end = reader.unsigned() + reader.position
  let key = ''
  let value: unknown
  while (reader.position < end) {
    const { field, kind } = reader.tag()
    if (field === 1) key = reader.text()
    else if (field === 2) value = readValue(reader, type, place, depth)
    else reader.skip(kind)
  }
  return { key, value }
}

/** Undefined for an unknown enum name, which counts as not set. */
function readValue(reader: Reader, type: FieldType, place: string, depth: number): unknown {
  if (type.kind === 'message') {
    const length = reader.unsigned()
    return readMessage(reader, reader.position + length, type.message, place, depth + 1)
  }
  if (type.kind === 'enum') return type.values.names.get(reader.signed(32))
  return readScalar(reader, type.scalar)
}

function readScalar(reader: Reader, scalar: Scalar): unknown {
  switch (scalar) {
    case 'bool':
      return reader.unsigned() !== 0
    case 'bytes':
      return reader.bytes()
    case 'double':
      return reader.double()
    case 'string':
      return reader.text()
    case 'int32':
      return reader.signed(32)
    case 'int64':
      return reader.signed(64)
    case 'uint32':
    case 'uint64':
      return reader.unsigned()
  }
}
