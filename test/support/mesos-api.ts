/**
 * A client's view of Mesos' v1 APIs, with none of the gateway's code: a protobuf library reads and
 * writes the messages, by Mesos' own definitions.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { FeatureSet_FieldPresence, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import type { Document } from './master-world.ts'
import { fc } from './property.ts'
import { assert } from './suite.ts'

export const formats = ['application/json', 'application/x-protobuf'] as const
export type Format = (typeof formats)[number]

const registry = createFileRegistry(
  fromBinary(
    FileDescriptorSetSchema,
    // Under another name, the library treats a duration like any message in JSON, as Mesos does.
    Buffer.from(
      readFileSync(
        join(import.meta.dirname, '..', 'data', 'mesos-api', 'v1.binpb'),
        'latin1',
      ).replaceAll('google.protobuf', 'google_protobuf'),
      'latin1',
    ),
  ),
)

/** @param name as in `scheduler.Call` */
export function mesosType(name: string): DescMessage {
  const type = registry.getMessage(`mesos.v1.${name}`)
  assert.ok(type, name)
  return type
}

export function isRequired({ presence }: DescField): boolean {
  return presence === FeatureSet_FieldPresence.LEGACY_REQUIRED
}

/** The bytes that a client sends for a document in Mesos' JSON. */
export function written(name: string, format: Format, document: Document): Uint8Array<ArrayBuffer> {
  if (format === 'application/json') return new TextEncoder().encode(JSON.stringify(document))
  const type = mesosType(name)
  return toBinary(type, fromJson(type, document))
}

/**
 * What a client understands, in Mesos' JSON with all defaults.
 * @throws for a field that is unknown, has the wrong type, or is required and missing
 */
export function understood(name: string, format: Format, bytes: Uint8Array): Document {
  const type = mesosType(name)
  const message =
    format === 'application/json'
      ? fromJson(type, JSON.parse(Buffer.from(bytes).toString()))
      : fromBinary(type, bytes)
  return documentOf(reflect(type, message))
}

function documentOf(message: ReflectMessage): Document {
  assert.is(message.getUnknown(), undefined, `unknown fields in ${message.desc}`)
  const document: Document = {}
  for (const field of message.fields) {
    assert.ok(message.isSet(field) || !isRequired(field), `${field} is missing`)
    if (!message.isSet(field) && field.proto.defaultValue === '') continue
    const plain = (value: unknown) => plainValue(field, value)
    if (field.fieldKind === 'list') document[field.name] = [...message.get(field)].map(plain)
    else if (field.fieldKind !== 'map') document[field.name] = plain(message.get(field))
    else {
      const entries = [...message.get(field)].map(([key, value]) => [key, plain(value)])
      document[field.name] = Object.fromEntries(entries)
    }
  }
  return document
}

function plainValue(field: DescField, value: unknown): unknown {
  if (field.message !== undefined) return documentOf(value as ReflectMessage)
  if (field.enum !== undefined) return field.enum.value[value as number]?.name
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64')
  if (typeof value === 'bigint') return Number(value)
  return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
}

/** Understands the records of a stream as they arrive. Resolves when it has ended. */
export async function readEvents(
  answer: Response,
  name: string,
  events: Document[],
): Promise<void> {
  assert.is(answer.status, 200)
  const format = answer.headers.get('content-type') as Format
  let rest = Buffer.alloc(0)
  for await (const chunk of answer.body ?? []) {
    rest = Buffer.concat([rest, chunk])
    for (;;) {
      const line = rest.indexOf('\n')
      const end = line + 1 + Number(rest.subarray(0, line))
      if (line === -1 || rest.length < end) break
      events.push(understood(name, format, rest.subarray(line + 1, end)))
      rest = rest.subarray(end)
    }
  }
  assert.is(rest.length, 0)
}

const whole = (min: number, max: number) => fc.integer({ min, max })
const anyText = fc.oneof(fc.string({ minLength: 1 }), fc.string({ unit: 'grapheme' }))
const anyScalar: Partial<Record<ScalarType, fc.Arbitrary<unknown>>> = {
  [ScalarType.BOOL]: fc.boolean(),
  [ScalarType.BYTES]: fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('base64')),
  // JSON writes -0 as 0.
  [ScalarType.DOUBLE]: fc.double({ noNaN: true, noDefaultInfinity: true }).map((each) => each + 0),
  [ScalarType.INT32]: fc.integer(),
  [ScalarType.INT64]: fc.maxSafeInteger(),
  [ScalarType.STRING]: anyText,
  [ScalarType.UINT32]: whole(0, 2 ** 32 - 1),
  [ScalarType.UINT64]: fc.maxSafeNat(),
}
const arbitraries = new Map<DescMessage, fc.Arbitrary<Document>>()

/** Any document in Mesos' JSON that has the required fields of its type. */
export function anyDocument(type: DescMessage): fc.Arbitrary<Document> {
  const known = arbitraries.get(type)
  if (known !== undefined) return known
  // A container's parent is a container.
  arbitraries.set(type, fc.record({ value: anyText }, { noNullPrototype: true }))
  const fields = Object.fromEntries(type.fields.map((field) => [field.name, anyField(field)]))
  const requiredKeys = type.fields.filter(isRequired).map(({ name }) => name)
  const made = fc.record(fields, { requiredKeys, noNullPrototype: true }).map((document) => {
    const surplus = type.oneofs.flatMap((oneof) =>
      oneof.fields.filter(({ name }) => name in document).slice(1),
    )
    return Object.fromEntries(
      Object.entries(document).filter(([key]) => !surplus.some(({ name }) => name === key)),
    )
  })
  arbitraries.set(type, made)
  return made
}

export function anyField(field: DescField): fc.Arbitrary<Document> {
  const value = field.message
    ? anyDocument(field.message)
    : field.enum
      ? fc.constantFrom(...field.enum.values.map(({ name }) => name))
      : anyScalar[field.scalar!]!
  if (field.fieldKind === 'list') return fc.array(value, { minLength: 1, maxLength: 2 })
  if (field.fieldKind !== 'map') return value
  const key = anyText.filter((text) => text !== '__proto__')
  return fc.dictionary(key, value, { minKeys: 1, maxKeys: 2, noNullPrototype: true })
}

/** Any message of each `type` of a call, an answer or an event, with the payload of that name. */
export function anyOfEachType(name: string): Array<[type: string, fc.Arbitrary<Document>]> {
  const { fields, field } = mesosType(name)
  const types = field.type!.enum!.values.filter(({ number }) => number !== 0)
  return types.map(({ name: type }) => {
    const own = fields.filter(({ name }) => name === type.toLowerCase() || name.endsWith('_id'))
    const payload = Object.fromEntries(own.map((each) => [each.name, anyField(each)]))
    return [type, fc.record({ type: fc.constant(type), ...payload }, { noNullPrototype: true })]
  })
}
