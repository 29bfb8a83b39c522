/**
 * Mesos' documents as JSON. As in protobuf, undeclared fields are left out, because many clients
 * refuse unknown ones. Mesos also writes fields that are not set but have a default.
 */
import { type TopMessage, typeOf } from './index.ts'
import type { Field, FieldType, MessageType } from './notation.ts'

type Document = Readonly<Record<string, unknown>>

/** The largest number whose text fits an int64. Typed clients refuse a document with a larger one. */
const int64Max = 2 ** 63 - 1024

export function toMesosJson(name: TopMessage, document: object): string {
  return JSON.stringify(mesosDocument(name, document))
}

/** Any message of Mesos, as part of a larger document. */
export function mesosDocument(name: string, document: object): Document {
  return plainMessage(typeOf(name), document as Document)
}

/** Returns the document itself if nothing has to be changed. */
function plainMessage(type: MessageType, document: Document): Document {
  let changed: Record<string, unknown> | undefined
  for (const name in document) {
    const value = document[name]
    if (value === undefined) continue
    const field = type.byName.get(name)
    const plain = field === undefined ? undefined : plainField(field, value)
    if (plain === value) continue
    changed ??= { ...document }
    changed[name] = plain
  }
  for (const { name, standard } of type.standards) {
    if (document[name] !== undefined) continue
    changed ??= { ...document }
    changed[name] = standard
  }
  return changed ?? document
}

function plainField({ type, label }: Field, value: unknown): unknown {
  if (label === 'repeated') return plainItems(type, value as readonly unknown[])
  if (label !== 'map') return plainValue(type, value)
  const entries = Object.entries(value as Document)
  return Object.fromEntries(entries.map(([key, each]) => [key, plainValue(type, each)]))
}

function plainItems(type: FieldType, items: readonly unknown[]): readonly unknown[] {
  let changed: unknown[] | undefined
  for (let index = 0; index < items.length; index++) {
    const plain = plainValue(type, items[index])
    if (plain === items[index]) continue
    changed ??= [...items]
    changed[index] = plain
  }
  return changed ?? items
}

function plainValue(type: FieldType, value: unknown): unknown {
  if (type.kind === 'message') return plainMessage(type.message, value as Document)
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64')
  if (typeof value === 'bigint') return plainValue(type, Number(value))
  if (type.kind === 'scalar' && type.scalar === 'int64' && typeof value === 'number')
    return Math.max(-int64Max, Math.min(value, int64Max))
  // JSON has no such number, but clients accept its name.
  return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
}
