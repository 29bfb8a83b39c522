/**
 * The vocabulary of documents: protobuf's scalar types as TypeBox schemas, and two wrappers that
 * TypeBox lacks.
 *
 * Undeclared fields are allowed everywhere, so that newer peers can add fields.
 */
import Type, { type Static, type TSchema, type TUnsafe } from 'typebox'

/** Keyword that marks a schema of bytes, for the JSON mapping and for the generated documents. */
export const bytesEncoding = 'base64'

/** protobuf `bytes`: binary in MessagePack, Base64 text in JSON, a `Uint8Array` in the program. */
export const Bytes: TUnsafe<Uint8Array> = Type.Refine(
  Type.Unsafe<Uint8Array>({ contentEncoding: bytesEncoding } as TSchema),
  (value) => value instanceof Uint8Array,
  () => 'must be bytes (binary in MessagePack, Base64 text in JSON)',
)

/** protobuf `double`, but finite: JSON has no other numbers, and no field needs them. */
export const Double = Type.Number()

export const Int32 = Type.Integer({ minimum: -(2 ** 31), maximum: 2 ** 31 - 1 })
export const Uint32 = Type.Integer({ minimum: 0, maximum: 2 ** 32 - 1 })

/** protobuf `uint64`, limited to the integers that a double represents exactly. */
export const Uint64 = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })

/**
 * Keyword of a number whose largest value means "unlimited". Clients write that as the maximum of
 * their own type, or as "Infinity", so the JSON mapping lowers larger values to this one.
 */
export const saturatesAt = 'x-saturates-at'

/** A message without fields, whose presence is its only meaning. */
export const Empty = Type.Object({})

/**
 * protobuf `map<string, Item>`. Unlike `Type.Record`, whose key pattern lets values pass unchecked
 * if the key has a line break, this checks every value.
 */
export function mapOf<Item extends TSchema>(item: Item): TUnsafe<Record<string, Static<Item>>> {
  return Type.Unsafe<Record<string, Static<Item>>>({
    type: 'object',
    additionalProperties: item,
  } as TSchema)
}

/**
 * Gives a document its name in the generated documents, and its interface in the program. Compiler
 * messages and declaration files then say `TaskInfo` instead of repeating its fields.
 *
 * @example
 * const taskInfo = Type.Object({ name: Type.String() })
 * export interface TaskInfo extends Static<typeof taskInfo> {}
 * export const TaskInfo = named<TaskInfo>('TaskInfo', taskInfo)
 */
export function named<Document>(name: string, schema: TSchema): TUnsafe<Document> {
  return Type.Unsafe<Document>({ ...schema, title: name } as TSchema)
}
