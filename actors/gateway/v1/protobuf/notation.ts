/**
 * Parses tables of messages. A line is a message with its fields, or an enum. Indented lines
 * continue it:
 *
 *     Offer.Operation.Reserve: 2 source Resource*; 1 resources Resource*
 *     enum TaskStatus.Source: SOURCE_MASTER=0 SOURCE_AGENT=1
 *
 * A field is its number, name and type; `!` behind the type means required, `*` repeated, `=` a default, `map:` before it
 * a map from strings. Names of types are looked up from the innermost message outwards, as protobuf does it.
 */

/** The type of a field: a scalar, a message or an enum. */
export type FieldType =
  | { readonly kind: 'scalar'; readonly scalar: Scalar }
  | { readonly kind: 'message'; readonly message: MessageType }
  | { readonly kind: 'enum'; readonly values: EnumType }

export interface Field {
  readonly number: number
  readonly name: string
  readonly type: FieldType
  readonly label: 'optional' | 'required' | 'repeated' | 'map'
  readonly standard?: string | number | boolean
}

export interface MessageType {
  readonly name: string
  readonly byNumber: ReadonlyMap<number, Field>
  readonly byName: ReadonlyMap<string, Field>
  readonly required: readonly Field[]
  /** Fields with a declared default. */
  readonly standards: readonly Field[]
}

interface EnumType {
  readonly names: ReadonlyMap<number, string>
  readonly numbers: ReadonlyMap<string, number>
}

const scalars = ['bool', 'bytes', 'double', 'int32', 'int64', 'string', 'uint32', 'uint64'] as const
export type Scalar = (typeof scalars)[number]

interface Declared extends MessageType {
  readonly byNumber: Map<number, Field>
  readonly byName: Map<string, Field>
  readonly required: Field[]
  readonly standards: Field[]
  readonly text: string
}

/**
 * All messages of some packages, by their full names such as `scheduler.Call.Accept`.
 * @param packages texts by name of the package; the package '' is visible from all
 */
export function parseMessages(
  packages: Readonly<Record<string, string>>,
): ReadonlyMap<string, MessageType> {
  const messages = new Map<string, Declared>()
  const enums = new Map<string, EnumType>()
  for (const [own, text] of Object.entries(packages)) {
    for (const line of text.trim().replaceAll(/\n +/g, ' ').split('\n')) {
      const [, isEnum, name = '', body = ''] = /^(enum )?([\w.]+):(.*)$/.exec(line) ?? []
      const full = own === '' ? name : `${own}.${name}`
      if (isEnum) enums.set(full, parseEnum(body))
      else
        messages.set(full, {
          name: full,
          byNumber: new Map(),
          byName: new Map(),
          required: [],
          standards: [],
          text: body,
        })
    }
  }
  const find = (scope: string, name: string): FieldType => {
    const scalar = scalars.find((each) => each === name)
    if (scalar !== undefined) return { kind: 'scalar', scalar }
    // As in protobuf, a leading dot skips names in inner scopes.
    if (name.startsWith('.')) return find('', name.slice(1))
    for (let outer = scope; ; outer = outer.slice(0, Math.max(0, outer.lastIndexOf('.')))) {
      const full = outer === '' ? name : `${outer}.${name}`
      const message = messages.get(full)
      if (message !== undefined) return { kind: 'message', message }
      const values = enums.get(full)
      if (values !== undefined) return { kind: 'enum', values }
      if (outer === '') throw new Error(`${scope} has a field of an unknown type ${name}`)
    }
  }
  for (const message of messages.values()) {
    for (const text of message.text.split(';').filter((each) => each.trim() !== '')) {
      const field = parseField(text, (name) => find(message.name, name))
      message.byNumber.set(field.number, field)
      message.byName.set(field.name, field)
      if (field.label === 'required') message.required.push(field)
      if (field.standard !== undefined) message.standards.push(field)
    }
  }
  return messages
}

function parseEnum(text: string): EnumType {
  const pairs = [...text.matchAll(/(\w+)=(\d+)/g)].map(
    ([, name = '', number]) => [name, Number(number)] as const,
  )
  return { numbers: new Map(pairs), names: new Map(pairs.map(([name, number]) => [number, name])) }
}

function parseField(text: string, find: (name: string) => FieldType): Field {
  const [, number, name = '', isMap, type = '', mark, standard] =
    /^\s*(\d+) (\w+) (map:)?([\w.]+)([!*])?(?:=(\w+))?\s*$/.exec(text) ?? []
  if (number === undefined) throw new Error(`not a field: ${text}`)
  const label = isMap ? 'map' : mark === '!' ? 'required' : mark === '*' ? 'repeated' : 'optional'
  const field = { number: Number(number), name, type: find(type), label } as const
  return standard === undefined ? field : { ...field, standard: defaultOf(standard) }
}

function defaultOf(text: string): string | number | boolean {
  if (text === 'true' || text === 'false') return text === 'true'
  return /^\d/.test(text) ? Number(text) : text
}
