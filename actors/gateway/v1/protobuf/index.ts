/**
 * Mesos' v1 documents in protobuf. In the program they are the same plain objects as in JSON, with
 * bytes as `Uint8Array` or Base64. Undeclared fields are left out, so that no client receives Meseta's own.
 * The library reads and writes the bytes, because code of our own is no faster end to end.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { callLimits } from '../../../../protocol/encoding/codec.ts'
import { toJson } from '../../../../protocol/encoding/json.ts'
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

/** Its memory serves the next document too, unless a large one has made it grow. */
let spareWriter: BinaryWriter | undefined
const spareBytesMax = 64 * 1024

export function toProtobuf(name: TopMessage | 'Offer' | 'AgentInfo', document: object): Uint8Array {
  const writer = spareWriter ?? new BinaryWriter()
  // A writer that throws keeps half a document.
  spareWriter = undefined
  writeMessage(writer, typeOf(name), document as Document)
  const bytes = writer.finish()
  if (bytes.length <= spareBytesMax) spareWriter = writer
  return bytes
}

/** The error is a sentence with the place. */
export function fromProtobuf(name: TopMessage, bytes: Uint8Array): Result<Document> {
  try {
    const reader = new Reader(bytes, name.endsWith('.Call') ? callLimits.valuesMax : Infinity)
    return ok(readMessage(reader, bytes.length, typeOf(name), 0))
  } catch (error) {
    if (error instanceof Fault)
      return err(`${error.path.join('.') || error.typeName}: ${error.message}`)
    // The reader throws a RangeError at the end of the bytes.
    return err(error instanceof RangeError ? 'it is truncated' : (error as Error).message)
  }
}

export function typeOf(name: string): MessageType {
  const type = messageTypes().get(name)
  if (type === undefined) throw new Error(`unknown message ${name}`)
  return type
}

function writeMessage(writer: BinaryWriter, type: MessageType, document: Document): void {
  for (const field of type.byNumber.values()) {
    const value = document[field.name]
    if (value === undefined || value === null) continue
    if (field.label === 'repeated') {
      for (const each of value as unknown[]) writeField(writer, field.number, field.type, each)
    } else if (field.label === 'map') {
      for (const [key, each] of Object.entries(value)) {
        writer
          .tag(field.number, WireType.LengthDelimited)
          .fork()
          .tag(1, WireType.LengthDelimited)
          .string(key)
        writeField(writer, 2, field.type, each)
        writer.join()
      }
    } else {
      writeField(writer, field.number, field.type, value)
    }
  }
}

function writeField(writer: BinaryWriter, number: number, type: FieldType, value: unknown): void {
  if (type.kind === 'message') {
    writeMessage(
      writer.tag(number, WireType.LengthDelimited).fork(),
      type.message,
      value as Document,
    )
    writer.join()
  } else if (type.kind === 'enum') {
    const known = type.values.numbers.get(value as string)
    if (known !== undefined) writer.tag(number, WireType.Varint).int32(known)
  } else {
    writeScalar(writer.tag(number, kinds[type.scalar]), type.scalar, value)
  }
}

const kinds: Readonly<Record<Scalar, WireType>> = {
  bool: WireType.Varint,
  bytes: WireType.LengthDelimited,
  double: WireType.Bit64,
  int32: WireType.Varint,
  int64: WireType.Varint,
  string: WireType.LengthDelimited,
  uint32: WireType.Varint,
  uint64: WireType.Varint,
}

function writeScalar(writer: BinaryWriter, scalar: Scalar, value: unknown): void {
  if (scalar === 'string') writer.string(String(value))
  // The cluster's events are JSON, which has bytes as Base64 and "Infinity" as text.
  else if (scalar === 'bytes')
    writer.bytes(typeof value === 'string' ? Buffer.from(value, 'base64') : (value as Uint8Array))
  else if (scalar === 'double') writer.double(Number(value))
  else writeInteger(writer, Number(value))
}

/**
 * All types of integers have the same encoding. The library's method for each type throws on a
 * fraction or a value out of range, and one such field must not cost a client the whole document.
 */
function writeInteger(writer: BinaryWriter, value: number): void {
  const whole = Math.trunc(value) || 0
  if (whole === whole >>> 0) writer.uint32(whole)
  // Clients write the largest int64 for "for ever". A number rounds it up, which would turn it negative.
  else if (whole >= 2 ** 63) writer.uint64(2n ** 63n - 1n)
  else writer.uint64(BigInt.asUintN(64, BigInt(whole)))
}

/** The fields on the way out add their names, so that a correct message costs no paths. */
class Fault extends Error {
  readonly path: string[] = []
  /** Stands for the path at the top. */
  readonly typeName: string

  constructor(problem: string, typeName = '') {
    super(problem)
    this.typeName = typeName
  }
}

/** Counts values, because two bytes make one, and millions would stop the gateway for seconds. */
class Reader extends BinaryReader {
  readonly #valuesMax: number
  #values = 0

  constructor(bytes: Uint8Array, valuesMax: number) {
    super(bytes)
    this.#valuesMax = valuesMax
  }

  count(): void {
    if (++this.#values > this.#valuesMax)
      throw new Error(`it holds more than ${this.#valuesMax} values`)
  }

  skipField(kind: WireType, number: number): void {
    this.count()
    this.skip(kind, number)
  }
}

function readMessage(reader: Reader, end: number, type: MessageType, depth: number): Document {
  if (depth > depthMax) throw new Fault('nested too deeply')
  const document: Record<string, unknown> = {}
  let field: Field | undefined
  try {
    while (reader.pos < end) {
      const [number, kind] = reader.tag()
      field = type.byNumber.get(number)
      if (field === undefined) reader.skipField(kind, number)
      else readField(reader, kind, field, document, depth)
    }
    field = undefined
    if (reader.pos > end) throw new Fault('longer than its declared length', type.name)
    for (field of type.required) {
      if (document[field.name] === undefined) throw new Fault('is missing')
    }
  } catch (error) {
    if (error instanceof Fault && field !== undefined) error.path.unshift(field.name)
    throw error
  }
  return document
}

function readField(
  reader: Reader,
  kind: WireType,
  { name, type, label }: Field,
  document: Record<string, unknown>,
  depth: number,
): void {
  if (label === 'map') {
    const entry = readEntry(reader, type, depth)
    const map = (document[name] ?? {}) as Record<string, unknown>
    // As in JSON: this key would change the prototype instead of adding an entry.
    if (entry.key !== '__proto__') map[entry.key] = entry.value
    document[name] = map
    return
  }
  const isPacked = kind !== kindOf(type)
  if (isPacked && (kind !== WireType.LengthDelimited || label !== 'repeated'))
    throw new Fault('has the wrong type')
  if (label !== 'repeated') {
    const value = readValue(reader, type, depth)
    if (value !== undefined) document[name] = value
    return
  }
  const list = (document[name] ?? []) as unknown[]
  document[name] = list
  const end = isPacked ? reader.uint32() + reader.pos : reader.pos + 1
  while (reader.pos < end) {
    const value = readValue(reader, type, depth)
    if (value !== undefined) list.push(value)
  }
}

function kindOf(type: FieldType): WireType {
  if (type.kind === 'scalar') return kinds[type.scalar]
  return type.kind === 'message' ? WireType.LengthDelimited : WireType.Varint
}

const keyType: FieldType = { kind: 'scalar', scalar: 'string' }

function readEntry(reader: Reader, type: FieldType, depth: number) {
  const end = reader.uint32() + reader.pos
  let key = ''
  let value: unknown
  while (reader.pos < end) {
    const [field, kind] = reader.tag()
    if (field === 1) key = readValue(reader, keyType, depth) as string
    else if (field === 2) value = readValue(reader, type, depth)
    else reader.skipField(kind, field)
  }
  return { key, value }
}

/** Undefined for an unknown enum name, which counts as not set. */
function readValue(reader: Reader, type: FieldType, depth: number): unknown {
  reader.count()
  if (type.kind === 'message') {
    const length = reader.uint32()
    return readMessage(reader, reader.pos + length, type.message, depth + 1)
  }
  if (type.kind === 'enum') return type.values.names.get(reader.int32())
  return readScalar(reader, type.scalar)
}

function readScalar(reader: Reader, scalar: Scalar): unknown {
  switch (scalar) {
    case 'bool':
      return reader.bool()
    case 'bytes':
      // A copy, because a view would keep the whole message in memory.
      return new Uint8Array(reader.bytes())
    case 'double':
      // As in JSON, which has "Infinity" as text.
      return toJson(reader.double())
    case 'string':
      return reader.string()
    case 'int32':
      return reader.int32()
    case 'int64':
      return Number(reader.int64())
    case 'uint32':
    case 'uint64':
      // `uint32()` would silently drop the upper bits of a value that is too large.
      return Number(reader.uint64())
  }
}
