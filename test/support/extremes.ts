/**
 * Valid documents with extreme values, drawn from their schemas. A case is a short list of changes
 * to an ordinary document, so that a counterexample is readable although its document has megabytes.
 */
import type { Document } from './master-world.ts'
import { fc } from './property.ts'

/** Keys from the top of a document; `0` is the first item of a list, `*` any key of a map. */
type Path = readonly string[]

export interface Change {
  /** The keys of a `Path`, with dots. */
  readonly at: string
  /** An odd value for the field, or what to fill it with until the message is as large as it may be. */
  readonly to: { value: unknown } | { fill: string; share: number }
}

const oddTexts = [
  ...[
    '',
    ' ',
    '.',
    '..',
    '*',
    '>',
    '%',
    '/',
    'a/b',
    '\0',
    '\r\n',
    '"\\',
    '__proto__',
    'constructor',
  ],
  ...['\ud800', 'a\udfffb', '\ufeffa', '\uffff', '\u202e', '😀', 'e\u0301', '$&', '{a}', '(a+)+$'],
  ...['x'.repeat(255), '.'.repeat(255), '😀'.repeat(63), 'x'.repeat(256), 'x'.repeat(1024)],
  ...[`${'\ud800'.repeat(80)}`, `\ufeff${'x'.repeat(200)}`, `${'a/'.repeat(500)}a`],
]
/** Each grows by another factor in some encoding. */
const fillers = ['x', '1', '\u0001', '"', 'é', '😀', '\ud800', 'a/', ' ']
const oddNumbers = [
  ...[0, -1, 1, 0.0005, 1e-9, 5e-324, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, -(2 ** 31), 9.2e9, 1e15],
  ...[2 ** 53 - 1, 1 - 2 ** 53, 2 ** 63, -(2 ** 63), 1e300, Number.MAX_VALUE, -Number.MAX_VALUE],
]
const share = fc.constantFrom(1, 1, 0.7, 0.3, 0.05)

/** One to three changes, anywhere in a document with this schema below the keys `within`. */
export function changesOf(schema: Document, within: Path = []): fc.Arbitrary<Change[]> {
  const byDepth = new Map<number, fc.Arbitrary<Change>[]>()
  for (const [path, field] of fieldsOf(within.reduce(schemaAt, schema), within)) {
    const to = valuesOf(field)
    if (to === undefined) continue
    const changes = byDepth.get(path.length) ?? []
    changes.push(to.map((each) => ({ at: path.join('.'), to: each })))
    byDepth.set(path.length, changes)
  }
  if (byDepth.size === 0) return fc.constant([])
  // Most fields are deep inside containers and volumes, where a change only gets the call refused.
  const depths = [...byDepth.keys()].sort((a, b) => a - b)
  const change = fc.oneof(
    ...depths.map((depth, rank) => ({
      weight: rank < 5 ? 10 : 1,
      arbitrary: fc.oneof(...byDepth.get(depth)!),
    })),
  )
  return fc.array(change, { minLength: 1, maxLength: 3 })
}

function* fieldsOf(schema: Document, path: Path): Generator<[Path, Document]> {
  yield [path, schema]
  const keys = schema.items ? ['0'] : isMap(schema) ? ['*'] : Object.keys(schema.properties ?? {})
  for (const key of keys) yield* fieldsOf(schemaAt(schema, key), [...path, key])
}

function schemaAt(schema: Document, key: string): Document {
  return schema.items ?? (isMap(schema) ? schema.additionalProperties : schema.properties[key])
}

function isMap(schema: Document): boolean {
  return typeof schema.additionalProperties === 'object'
}

function valuesOf(schema: Document): fc.Arbitrary<Change['to']> | undefined {
  const oneOf = (values: readonly unknown[]) =>
    fc.constantFrom(...values).map((value) => ({ value }))
  const filled = (...fills: string[]) => fc.record({ fill: fc.constantFrom(...fills), share })
  if (schema.const !== undefined) return undefined
  if (schema.enum) return oneOf(schema.enum)
  if (schema.contentEncoding) return fc.oneof(filled('bytes'), oneOf([new Uint8Array()]))
  if (schema.$ref) return oneOf([1, 30, 55, 60].map(nestedId))
  if (schema.items || isMap(schema)) return filled('items')
  if (schema.type === 'string') return fc.oneof(oneOf(oddTexts), filled(...fillers))
  if (schema.type === 'boolean') return oneOf([true, false])
  if (schema.type !== 'number' && schema.type !== 'integer') return undefined
  const { minimum = Number.NEGATIVE_INFINITY, maximum = Number.POSITIVE_INFINITY } = schema
  const isValid = (n: number) =>
    n >= minimum && n <= maximum && (schema.type === 'number' || Number.isInteger(n))
  return oneOf(oddNumbers.filter(isValid))
}

function nestedId(depth: number): object {
  return { value: 'c', ...(depth > 0 && { parent: nestedId(depth - 1) }) }
}

/** The smallest valid value. `known` has values for fields, by their names. */
export function leastOf(schema: Document, known: Document = {}): Document {
  if (schema.const !== undefined) return schema.const
  if (schema.anyOf) return leastOf(schema.anyOf[0])
  if (schema.enum) return schema.enum.find((name: string) => name !== 'UNKNOWN')
  if (schema.contentEncoding) return new Uint8Array(16)
  if (schema.$ref) return nestedId(0)
  if (schema.items) return [leastOf(schema.items, known)]
  if (schema.type === 'string') return 'x'
  if (schema.type === 'boolean') return false
  if (schema.type === 'number' || schema.type === 'integer') return Math.max(1, schema.minimum ?? 1)
  const names = Object.keys(schema.properties ?? {})
  const set = names.filter((name) => name in known || schema.required?.includes(name))
  return Object.fromEntries(
    set.map((name) => [name, known[name] ?? leastOf(schema.properties[name], known)]),
  )
}

/** The document with its changes. Filled fields take their share of `bytesMax`. */
export function changed(
  schema: Document,
  document: Document,
  changes: readonly Change[],
  { bytesMax, sizeOf }: { readonly bytesMax: number; sizeOf(document: Document): number },
): Document {
  let result = document
  // Odd values first, so that a list repeats them, and so that they find room.
  for (const { at, to } of changes.toSorted((a, b) => +('fill' in a.to) - +('fill' in b.to))) {
    const path = at.split('.')
    if ('value' in to) {
      result = withValue(schema, result, path, () => to.value)
      continue
    }
    const before = result
    const sized = (count: number) =>
      withValue(schema, before, path, (field, old) => filling(field, old, to.fill, count))
    const base = sizeOf(sized(1))
    // Lengths and numbers in ids need a few more bytes as they grow.
    const room = (bytesMax - base - 64) * to.share
    if (room <= 0) continue
    // An item may be large already.
    const probe = to.fill === 'items' ? 2 : 64
    let count = Math.floor(room / Math.max(1, (sizeOf(sized(probe + 1)) - base) / probe))
    while (count > 1 && sizeOf(sized(count)) > bytesMax) count = Math.floor(count * 0.9)
    result = sized(Math.max(1, count))
  }
  return result
}

function filling(schema: Document, old: Document, fill: string, count: number): unknown {
  if (fill === 'bytes') return new Uint8Array(count).fill(0xff)
  if (fill !== 'items') return fill.repeat(count)
  const item = Object.values(old ?? {})[0] ?? leastOf(schemaAt(schema, '0'))
  const items = Array.from({ length: count }, (_, index) => numbered(item, index))
  return isMap(schema) ? Object.fromEntries(items.map((each, index) => [`k${index}`, each])) : items
}

/** Items differ in their ids, because most lists refuse duplicates. */
function numbered(item: Document, index: number): unknown {
  if (index === 0) return item
  if (typeof item === 'string') return `${item}${index}`
  return item.task_id ? { ...item, task_id: { value: `${item.task_id.value}${index}` } } : item
}

function withValue(
  schema: Document,
  old: Document,
  [key, ...rest]: Path,
  make: (schema: Document, old: Document) => unknown,
): Document {
  if (key === undefined) return make(schema, old)
  const parent = old ?? leastOf(schema)
  const value = withValue(schemaAt(schema, key), parent[key], rest, make)
  return schema.items ? [value, ...parent.slice(1)] : { ...parent, [key]: value }
}
