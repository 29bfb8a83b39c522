/**
 * Encodes the states of entities, the bodies of their messages, and their answers. The encoding is
 * MessagePack, with two additions for the values of JavaScript that MessagePack lacks. A value that
 * cannot be stored is refused with its path. xstate/losses.ts reports the few values that come back
 * changed.
 *
 * A *tag* is an object that stands for such a value. For example, `5n` is written as `{ $meseta:
 * 'bigint', value: '5' }`.
 *
 * A *detail* refines one written value. It says that a zero is negative, that an `undefined` is a
 * hole in an array, that an object has no prototype, or which class and fields an error has. A
 * detail names its value by number: values are counted from 1 in the order of writing.
 *
 * The bytes hold `[value]`, or `[value, details]` if there are details. Example: in `[7, -0]`, the
 * array is value 1, the 7 is value 2, and the zero is value 3. So the details are `[[3, true]]`.
 *
 * Values of format 5 have no details. traces.ts appends further items to the outer list of a stored
 * event.
 */
import { crc32 } from 'node:zlib'
import { decode, pack } from '../../../protocol/encoding/codec.ts'
import { CallError } from '../../../src/runtime/index.ts'

/**
 * Marks a live object that a state may refer to: the `cx` of the entity, or the `root` actor of its
 * machine. Only the word `cx` or `root` is stored, and decoding puts the present object there.
 */
export const STANDS_FOR: unique symbol = Symbol.for('meseta.stands-for')

/**
 * An error is decoded as the first of these classes that it is an instance of. So a user's subclass
 * of TypeError comes back as a TypeError. The names are stored, and must not change.
 */
export const ERROR_CLASSES = {
  CallError,
  AggregateError,
  EvalError,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
  Error,
}

const TAG = '$meseta'
/**
 * The most levels of nesting. The decoder allows a few more, so all that is written can be read. A
 * cycle is not detected as such, but reaches this limit.
 */
const DEPTH_MAX = 60
/** A larger field of an error is left out. */
const ERROR_FIELD_BYTES_MAX = 64 * 1024
/** `fitErrors` drops fields of up to this size last, because a field such as `status` is useful. */
const SMALL_FIELD_BYTES = 1024
/**
 * Stands in for the root while a state is migrated, so that the state is encoded with its root
 * again.
 */
const absentRoot: object = Object.create({ [STANDS_FOR]: 'root' })

export type Path = ReadonlyArray<string | number>
/**
 * Returns plain data to store in place of an instance of a class. Undefined refuses the instance.
 */
export type Replacer = (instance: object) => object | undefined

/**
 * One own property of an error. `name`, `message` and `code` have no bytes here: the tag has them.
 */
type ErrorField = readonly [key: string, isEnumerable: boolean, bytes?: Uint8Array]
type ErrorDetail = readonly [className: keyof typeof ERROR_CLASSES, fields: ErrorField[]]
/**
 * Each detail with the number of its value. What `true` means depends on the kind of that value.
 */
type ValueDetails = Array<[number, true | ErrorDetail]>

export class UnstorableError extends TypeError {}

/**
 * Encodes a value. A field that is `undefined` is kept.
 * @throws UnstorableError for functions, symbols, instances of other classes, and cycles
 */
export function encodeData(value: unknown, replace?: Replacer): Uint8Array {
  return new Writer(true, replace).bytesOf(value)
}

/**
 * Encodes the body of a message. `{ a: 1, b: undefined }` becomes `{ a: 1 }`, as in all of Meseta's
 * messages.
 */
export function encodeBody(body: unknown): Uint8Array {
  return new Writer(false).bytesOf(body)
}

/**
 * Decodes a value.
 * @param cx is put wherever the value held a `cx`. Without this argument, such fields are left out
 * @param root is put wherever the value held the root of its machine
 */
export function decodeData(bytes: Uint8Array, cx?: object, root = cx && absentRoot): unknown {
  const [value, details] = partsOf(bytes)
  return new Reader(details, cx, root).read(value)
}

/**
 * Shrinks an encoded value to `bytesMax` by dropping fields of the errors inside it, the largest
 * field first. Names, messages and codes always stay. Returns the given bytes if they fit already,
 * or if they cannot be made to fit.
 *
 * Example: a state has five errors of an HTTP client, each with a `response` of 60 KiB and a
 * `status`. To fit into 256 KiB, one error loses its `response`. Every `status` stays.
 */
export function fitErrors(bytes: Uint8Array, bytesMax: number): Uint8Array {
  let rest = bytes
  for (const spared of [SMALL_FIELD_BYTES, 0])
    if (rest.length > bytesMax) rest = shrinkErrors(rest, rest.length - bytesMax, spared)
  return rest.length <= bytesMax ? rest : bytes
}

/**
 * One pass of `fitErrors`.
 * @param excess the number of bytes to save
 * @param spared fields of up to this size stay
 */
function shrinkErrors(bytes: Uint8Array, excess: number, spared: number): Uint8Array {
  const decoded = decode(bytes)
  // The decoder refuses bytes that are far too large. Such a value is not shrunk.
  if (!decoded.ok) return bytes
  const [value, details = []] = decoded.value.value as [unknown, ValueDetails?]
  const found = details
    .flatMap(([, detail]) => (detail === true ? [] : [detail[1]]))
    .flatMap((fields) => fields.map((field) => ({ fields, field, size: field[2]?.length ?? 0 })))
    .filter(({ size }) => size > spared)
  if (found.length === 0) return bytes
  for (const { fields, field, size } of found.sort((a, b) => b.size - a.size)) {
    if (excess <= 0) break
    const [key, isEnumerable, content] = field
    // The field may be an error itself, such as a `cause`, that is large only because of its own
    // fields. The shrunk field stays if that saves enough, or if the field is small now.
    const rest = shrinkErrors(content!, excess, spared)
    const isKept = size - rest.length >= excess || rest.length <= spared
    fields.splice(fields.indexOf(field), 1, ...(isKept ? [[key, isEnumerable, rest] as const] : []))
    excess -= isKept ? size - rest.length : size
  }
  return new Uint8Array(pack([value, details]))
}

/**
 * A checksum that tells whether two requests with one idempotency key are the same request. The
 * order of fields does not count, so `{ a: 1, b: 2 }` and `{ b: 2, a: 1 }` are the same. Details do
 * not count either, so the checksums in keys of format 5, which has none, still match.
 */
export function checksumOf(request: { message: string; body: Uint8Array }): number {
  const sorted = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(sorted)
    if (value?.constructor !== Object) return value
    return Object.keys(value)
      .sort()
      .map((key) => [key, sorted(value[key as never])])
  }
  const body = sorted(new Reader().read(partsOf(request.body)[0]))
  return crc32(pack([new Writer(false).write(body, 0)]), crc32(request.message))
}

export function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

/** A path as JavaScript writes it, such as `context.items[2]`. It is cut after 12 steps. */
export function pathText(path: Path): string {
  const steps = path
    .slice(0, 12)
    .map((key) => (/^[a-z_$][\w$]*$/i.test(String(key)) ? `.${key}` : `[${JSON.stringify(key)}]`))
  return steps.join('').replace(/^\./, '') + (path.length > steps.length ? '...' : '')
}

function partsOf(bytes: Uint8Array): [unknown, ValueDetails?] {
  const decoded = decode(bytes)
  if (!decoded.ok) throw new Error(decoded.error)
  return decoded.value.value as [unknown, ValueDetails?]
}

/** Turns one value into data that MessagePack can hold, and collects the details. */
class Writer {
  readonly #keepsUndefined: boolean
  readonly #replace: Replacer | undefined
  /** The errors of which the value is a field, outermost first. They reveal a cycle of errors. */
  readonly #errors: readonly Error[]
  readonly #details: ValueDetails = []
  /** The keys that lead to the value that is being written, for the text of a refusal. */
  readonly #path: Array<string | number> = []
  /** The number of the value that is being written. `Reader` must count in the same way. */
  #count = 0

  constructor(keepsUndefined: boolean, replace?: Replacer, errors: readonly Error[] = []) {
    this.#keepsUndefined = keepsUndefined
    this.#replace = replace
    this.#errors = errors
  }

  bytesOf(value: unknown): Uint8Array {
    const written = this.write(value, this.#errors.length)
    // The bytes are copied, because `pack` returns a view that would keep a large buffer alive.
    return new Uint8Array(pack(this.#details.length > 0 ? [written, this.#details] : [written]))
  }

  write(value: unknown, depth: number): unknown {
    this.#count++
    // UTF-8 cannot hold half of a surrogate pair, so such a string is stored as UTF-16.
    if (typeof value === 'string')
      return isUnicode(value) ? value : this.#tag('utf16', Buffer.from(value, 'utf16le'), depth)
    if (typeof value === 'object')
      return value === null || value instanceof Uint8Array ? value : this.#object(value, depth)
    if (value === undefined) return { [TAG]: 'undefined' }
    if (typeof value === 'bigint') return this.#tag('bigint', String(value), depth)
    if (typeof value === 'function' || typeof value === 'symbol')
      throw this.#refusal(`a ${typeof value}`)
    if (Object.is(value, -0)) this.#refine(true)
    return value
  }

  #object(value: object, depth: number): unknown {
    if (depth >= DEPTH_MAX) throw this.#refusal(`a value with a cycle or over ${DEPTH_MAX} levels`)
    if (Array.isArray(value)) return this.#items(value, depth)
    const prototype = Object.getPrototypeOf(value)
    if (prototype === null) this.#refine(true)
    if (prototype === Object.prototype || prototype === null) return this.#fields(value, depth)
    if (STANDS_FOR in value) return { [TAG]: value[STANDS_FOR] }
    if (value instanceof Date) return this.#tag('date', value.getTime(), depth)
    if (value instanceof Map) return this.#tag('map', [...value], depth)
    if (value instanceof Set) return this.#tag('set', [...value], depth)
    if (value instanceof Error) return this.#error(value, depth)
    const replaced = this.#replace?.(value)
    if (replaced === undefined) throw this.#refusal(`an instance of ${value.constructor?.name}`)
    return this.#fields(replaced, depth)
  }

  #items(array: readonly unknown[], depth: number): unknown[] {
    const items: unknown[] = []
    for (let index = 0; index < array.length; index++) {
      const item = array[index]
      items.push(this.#at(index, item, depth))
      // The detail marks a hole, as in `[1, , 3]`.
      if (item === undefined && !(index in array)) this.#refine(true)
    }
    return items
  }

  #fields(object: object, depth: number): unknown {
    const keys = Object.keys(object)
    // Some keys would not come back unchanged: `$meseta` would be read as a tag, and MessagePack's
    // decoder changes `__proto__` and invalid Unicode. Such an object is stored as a list of
    // entries.
    for (const key of keys)
      if (key === TAG || key === '__proto__' || !isUnicode(key))
        return this.#tag('object', Object.entries(object), depth)
    const fields: Record<string, unknown> = {}
    for (const key of keys) {
      const field = object[key as never]
      if (field !== undefined || this.#keepsUndefined) fields[key] = this.#at(key, field, depth)
    }
    return fields
  }

  /**
   * Writes an error as a tag with its name, message and code, and a detail with its class and its
   * other fields. Each of those fields is encoded separately, so that one can be left out.
   */
  #error(error: Error & { code?: unknown }, depth: number): unknown {
    if (this.#errors.includes(error)) throw this.#refusal('an error with a cycle')
    const { name, message, code } = error
    const content = { name, message, ...(code !== undefined && { code }) }
    const fields = errorKeys(error).flatMap((key): ErrorField[] => {
      const isEnumerable = Object.prototype.propertyIsEnumerable.call(error, key)
      if (Object.hasOwn(content, key)) return [[key, isEnumerable]]
      const bytes = encodeErrorField(error, key, this.#errors)
      return bytes === undefined ? [] : [[key, isEnumerable, bytes]]
    })
    const [className] = Object.entries(ERROR_CLASSES).find(([, each]) => error instanceof each)!
    this.#refine([className as ErrorDetail[0], fields])
    return this.#tag('error', content, depth)
  }

  #at(key: string | number, value: unknown, depth: number): unknown {
    this.#path.push(key)
    const written = this.write(value, depth + 1)
    this.#path.pop()
    return written
  }

  #tag(tag: string, content: unknown, depth: number): object {
    return { [TAG]: tag, value: this.write(content, depth + 1) }
  }

  /** Adds a detail to the value that was counted last. */
  #refine(detail: true | ErrorDetail): void {
    this.#details.push([this.#count, detail])
  }

  #refusal(what: string): UnstorableError {
    const place = this.#path.length > 0 ? ` at ${pathText(this.#path)}` : ''
    return new UnstorableError(
      `${what} cannot be stored${place}: use plain objects, arrays, strings, numbers, Uint8Array, Date, Map and Set`,
    )
  }
}

/**
 * What `Reader.#next` returns for a hole, or for a `cx` or `root` that the reader was not given.
 */
const ABSENT = Symbol('absent')

/** The reverse of `Writer`. It changes the unpacked data in place, which saves a copy. */
class Reader {
  readonly #details: ReadonlyMap<number, true | ErrorDetail> | undefined
  readonly #cx: unknown
  readonly #root: unknown
  #count = 0

  constructor(details?: ValueDetails, cx: unknown = ABSENT, root: unknown = ABSENT) {
    this.#details = details && new Map(details)
    this.#cx = cx
    this.#root = root
  }

  read(written: unknown): unknown {
    const value = this.#next(written)
    return value === ABSENT ? undefined : value
  }

  #next(written: unknown): unknown {
    const detail = this.#details?.get(++this.#count)
    // The only primitive that has a detail is the negative zero.
    if (typeof written !== 'object' || written === null) return detail ? -0 : written
    if (written instanceof Uint8Array) return written
    const parts = written as Record<string, unknown>
    if (Array.isArray(written))
      for (let index = 0; index < written.length; index++) this.#replace(parts, index)
    else if (parts[TAG] === undefined) for (const key in parts) this.#replace(parts, key)
    else
      return this.#untag(parts[TAG], ('value' in parts && this.#next(parts.value)) as never, detail)
    // The detail of an object says that the object has no prototype.
    return detail ? Object.setPrototypeOf(written, null) : written
  }

  #replace(parts: Record<string, unknown>, key: string | number): void {
    const written = parts[key]
    const value = this.#next(written)
    if (value === ABSENT) delete parts[key]
    else if (!Object.is(value, written)) parts[key] = value
  }

  #untag(tag: unknown, content: never, detail: true | ErrorDetail | undefined): unknown {
    switch (tag) {
      case 'undefined':
        // With a detail, this `undefined` is a hole in an array.
        return detail && ABSENT
      case 'cx':
        return this.#cx
      case 'root':
        return this.#root
      case 'bigint':
        return BigInt(content)
      case 'utf16':
        return Buffer.from(content).toString('utf16le')
      case 'object':
        return Object.setPrototypeOf(Object.fromEntries(content), detail ? null : Object.prototype)
      case 'date':
        return new Date(content)
      case 'map':
        return new Map(content)
      case 'set':
        return new Set(content)
      case 'error':
        return detail
          ? errorOf(content, detail as ErrorDetail)
          : Object.assign(new Error(), content)
      default:
        throw new Error(`a value has the unknown type ${tag}`)
    }
  }
}

/**
 * The properties of an error that are stored. The stack is not, because it is large and would show
 * the node's file paths to callers. `toJSON` is the function that `errorOf` adds.
 */
export function errorKeys(error: Error): string[] {
  return Object.getOwnPropertyNames(error).filter((key) => key !== 'stack' && key !== 'toJSON')
}

/**
 * Encodes one field of an error. Returns undefined if the field cannot be stored or has more than
 * 64 KiB, and the field is then left out. Libraries attach sockets and whole responses to their
 * errors, and a turn must not fail because of such a field.
 * @param enclosing the errors that contain `error`
 */
export function encodeErrorField(
  error: Error,
  key: string,
  enclosing: readonly Error[] = [],
): Uint8Array | undefined {
  try {
    const bytes = new Writer(true, undefined, [...enclosing, error]).bytesOf(error[key as never])
    return bytes.length <= ERROR_FIELD_BYTES_MAX ? bytes : undefined
  } catch {
    return undefined
  }
}

/** Builds an error from its tag and its detail, without calling the constructor of its class. */
function errorOf(content: Record<string, unknown>, [className, fields]: ErrorDetail): Error {
  const error = Object.setPrototypeOf(new Error(), (ERROR_CLASSES[className] ?? Error).prototype)
  const define = (key: string, value: unknown, enumerable = false) =>
    Object.defineProperty(error, key, { value, enumerable, writable: true, configurable: true })
  error.stack = `${content.name}: ${content.message}`
  for (const [key, isEnumerable, bytes] of fields)
    define(key, bytes ? decodeData(bytes) : content[key], isEnumerable)
  // The original class may have provided `name` or `code` through its prototype, which is gone.
  for (const key in content) if (error[key] !== content[key]) define(key, content[key])
  // Callers pass states on as JSON, and `JSON.stringify` would otherwise leave out the message.
  return define('toJSON', () => ({ ...content, ...error }))
}

function isUnicode(text: string): boolean {
  return (text as string & { isWellFormed(): boolean }).isWellFormed()
}
