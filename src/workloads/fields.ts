/**
 * Parses documents written by people. Each field accepts several spellings, converts them to one
 * form, or says what to write instead. All errors of a document are found at once, each with its
 * place.
 *
 * The result of a field can be parsed again without a change, so a document may be checked at
 * several places.
 */
import { err, ok, type Result } from '../../protocol/result.ts'
import { ambiguityOf, parseDuration } from '../base/input/duration.ts'
import { nearest } from '../base/input/suggestions.ts'
import { parseAmount } from '../resources/index.ts'
import { counterpartOf } from './counterparts.ts'
import { isTable, plainValue, typedValue } from './literal.ts'

/** An error at one place. */
export interface FieldError {
  readonly path: readonly string[]
  /** The end of a sentence that begins with the path. */
  readonly problem: string
}

/** `job."1.10".cpus`. Without its quotes, such a key would read as two. */
export function pathText(path: readonly string[]): string {
  return path.map((key) => (/^$|[.\s]/.test(key) ? JSON.stringify(key) : key)).join('.')
}

export interface Field<T> {
  read(value: unknown): Result<T, readonly FieldError[]>
  /** The default value; without it the field is required. */
  readonly standard?: { readonly value: T }
  /** It reads a value without quotes as it was typed. */
  readonly isText?: boolean
  /** Of a table, or of the tables in a list or map. */
  readonly fields?: Fields | undefined
}

export type Fields = Readonly<Record<string, Field<unknown>>>
export type Read<F> = F extends Field<infer T> ? T : never
export type Values<F extends Fields> = { readonly [K in keyof F]: Read<F[K]> }

/** Maximum length of a value in an error message. */
const SHOWN_MAX = 60

function refuse(problem: string, path: readonly string[] = []) {
  return err([{ path, problem }])
}

function shown(value: unknown): string {
  const whole = JSON.stringify(value) ?? String(value)
  return whole.length > SHOWN_MAX ? `${whole.slice(0, SHOWN_MAX)}...` : whole
}

export function mustBe(takes: string, value: unknown) {
  return refuse(`must be ${takes}, not ${shown(value)}`)
}

/** Reads a value from a file, which may be a `Literal`. */
export function readAs<T>(field: Field<T>, given: unknown): Result<T, readonly FieldError[]> {
  return field.read(field.isText ? typedValue(given) : plainValue(given))
}

/** The same field, but optional. */
export function optional<T>(field: Field<T>): Field<T | undefined> {
  return { ...field, standard: { value: undefined } }
}

/** The same field with a default value. */
export function withDefault<T>(field: Field<T>, value: T): Field<T> {
  return { ...field, standard: { value } }
}

/** The same field with another rule, which returns the end of a sentence, or undefined. */
export function withRule<T>(field: Field<T>, rule: (value: T) => string | undefined): Field<T> {
  return {
    ...field,
    read(value) {
      const read = field.read(value)
      const problem = read.ok ? rule(read.value) : undefined
      return problem === undefined ? read : refuse(problem)
    },
  }
}

export function text(takes = 'text', pattern = /./s): Field<string> {
  return {
    isText: true,
    read(value) {
      // Programs that send documents may give numbers and booleans.
      const given = ['number', 'boolean'].includes(typeof value) ? String(value) : value
      return typeof given === 'string' && pattern.test(given) ? ok(given) : mustBe(takes, value)
    },
  }
}

/** Text that may be empty. */
export const anyText = text('text', /^/)

export function integer(minimum: number, maximum = Number.MAX_SAFE_INTEGER): Field<number> {
  const upTo =
    maximum === Number.MAX_SAFE_INTEGER ? `of at least ${minimum}` : `from ${minimum} to ${maximum}`
  return {
    read(value) {
      const number = typeof value === 'string' && /^\d+$/.test(value.trim()) ? Number(value) : value
      const fits =
        Number.isInteger(number) && (number as number) >= minimum && (number as number) <= maximum
      return fits ? ok(number as number) : mustBe(`a whole number ${upTo}`, value)
    },
  }
}

export function flag(): Field<boolean> {
  return {
    read: (value) => (typeof value === 'boolean' ? ok(value) : mustBe('true or false', value)),
  }
}

/** So many MB without a unit are taken for bytes, as Kubernetes counts them. */
const SUSPICIOUS_MB = { cpus: Number.POSITIVE_INFINITY, mem: 2 ** 24, disk: 2 ** 30 }

/** Cpus, or megabytes with an optional unit. */
export function amount(name: 'cpus' | 'mem' | 'disk', minimum = 0): Field<number> {
  return {
    read(value) {
      const given = typeof value === 'number' ? String(value) : value
      const parsed = typeof given === 'string' ? parseAmount(name, given) : undefined
      if (parsed?.ok && parsed.value >= SUSPICIOUS_MB[name] && /^[\d.]+$/.test(given as string)) {
        return mustBe('a size in MB, or one with its unit, as in 512MB', value)
      }
      if (parsed?.ok && parsed.value >= minimum) return ok(parsed.value)
      const unit = name === 'cpus' ? 'a number of processors, as in 0.5' : 'a size, as in 512MB'
      return mustBe(minimum > 0 ? `${unit}, at least ${minimum}` : unit, value)
    },
  }
}

/** From 0 to 100, with an optional %. */
export function percent(): Field<number> {
  return {
    read(value) {
      const [, digits] = /^(\d+(?:\.\d+)?)\s*%?$/.exec(String(value).trim()) ?? []
      const isGiven = typeof value === 'number' || typeof value === 'string'
      const fits = isGiven && digits !== undefined && Number(digits) <= 100
      return fits ? ok(Number(digits)) : mustBe('a share from 0 to 100 %, as in 5%', value)
    },
  }
}

/** In seconds. */
export function duration(): Field<number> {
  return {
    read(value) {
      // TOML reads 01:30:00 without quotes as a time.
      const given: unknown = value instanceof Date ? value.toJSON() : value
      const written = typeof given === 'number' || typeof given === 'string' ? String(given) : ''
      const parsed = parseDuration(written, 's')
      if (parsed.ok) return ok(parsed.value / 1000)
      const ambiguity = ambiguityOf(written)
      if (ambiguity !== undefined) return refuse(`${shown(value)} ${ambiguity}`)
      return mustBe('a duration, as in 30s, 5m or 1h30m', value)
    },
  }
}

export function oneOf<const T extends string>(...words: readonly T[]): Field<T> {
  return {
    read(value) {
      const word = words.find((each) => each === String(value).toLowerCase())
      return word === undefined ? mustBe(`one of ${words.join(', ')}`, value) : ok(word)
    },
  }
}

/** Accepts a single value instead of a list with one item. */
export function list<T>(item: Field<T>): Field<readonly T[]> {
  return {
    isText: item.isText === true,
    fields: item.fields,
    read(value) {
      const items = Array.isArray(value) ? value : [value]
      const read = items.map((each) => readAs(item, each))
      const errors = read.flatMap((each, index) =>
        each.ok ? [] : below(String(index), each.error),
      )
      return errors.length > 0
        ? err(errors)
        : ok(read.flatMap((each) => (each.ok ? [each.value] : [])))
    },
  }
}

/** Messages cannot carry this key, which sets the prototype of an object in JavaScript. */
export const reservedKey = '__proto__'

/** A table with arbitrary keys. */
export function mapOf<T>(
  item: Field<T>,
  {
    takes = 'a name',
    key = /./s,
    whole = 'a table',
    most = Number.POSITIVE_INFINITY,
  }: {
    readonly takes?: string
    readonly key?: RegExp
    readonly whole?: string
    readonly most?: number
  } = {},
): Field<Readonly<Record<string, T>>> {
  return {
    fields: item.fields,
    read(value) {
      if (!isTable(value)) return mustBe(whole, value)
      const { length } = Object.keys(value)
      if (length > most) return refuse(`has ${length} entries; the limit is ${most}`)
      const errors: FieldError[] = []
      const entries: Array<[string, T]> = []
      for (const [name, each] of Object.entries(value)) {
        const read = readAs(item, each)
        if (!key.test(name))
          errors.push({ path: [name], problem: `is not a valid name: it must be ${takes}` })
        else if (name === reservedKey) errors.push({ path: [name], problem: 'is a reserved name' })
        else if (read.ok) entries.push([name, read.value])
        else errors.push(...below(name, read.error))
      }
      return errors.length > 0 ? err(errors) : ok(Object.fromEntries(entries))
    },
  }
}

/** A table with these fields. Their names may contain `-` instead of `_`. */
export function table<F extends Fields>(fields: F): Field<Values<F>> {
  const names = Object.keys(fields)
  const all = Object.entries(fields)
  return {
    fields,
    read(value) {
      if (!isTable(value)) return mustBe('a table', value)
      const errors: FieldError[] = []
      const spellings = new Map<string, string>()
      for (const written of Object.keys(value)) {
        const name = Object.hasOwn(fields, written) ? written : written.replaceAll('-', '_')
        if (Object.hasOwn(fields, name)) spellings.set(name, written)
        else errors.push({ path: [written], problem: unknownField(name, names) })
      }
      const values: Record<string, unknown> = {}
      for (const [name, field] of all) {
        const written = spellings.get(name)
        const each = written === undefined ? undefined : value[written]
        // An empty value in YAML counts as missing.
        if (each === undefined || plainValue(each) === null) {
          if (field.standard === undefined) errors.push({ path: [name], problem: 'is missing' })
          else if (field.standard.value !== undefined) values[name] = field.standard.value
          continue
        }
        const read = readAs(field, each)
        if (!read.ok) errors.push(...below(written ?? name, read.error))
        else if (read.value !== undefined) values[name] = read.value
      }
      return errors.length > 0 ? err(errors) : ok(values as Values<F>)
    },
  }
}

function unknownField(name: string, names: readonly string[]): string {
  const own = counterpartOf(name)
  if (own !== undefined && names.includes(own)) return `is called ${own} here`
  const near = nearest(name, names)
  return near === undefined
    ? `is unknown; known fields are ${names.join(', ')}`
    : `is unknown; did you mean ${near}?`
}

function below(name: string, errors: readonly FieldError[]): FieldError[] {
  return errors.map(({ path, problem }) => ({ path: [name, ...path], problem }))
}

/** `none` lifts a limit that would apply by default. */
export function orNone(limit: Field<number>): Field<number | 'none'> {
  return { read: (value) => (/^none$/i.test(String(value)) ? ok('none') : limit.read(value)) }
}

/** A field that also accepts a short form. */
export function withShortForm<T>(field: Field<T>, full: (value: unknown) => unknown): Field<T> {
  return { ...field, read: (value) => field.read(full(value)) }
}

/** The same field, with its value brought into one form. */
export function normalized<T, U>(field: Field<T>, normal: (value: T) => U): Field<U> {
  return {
    isText: field.isText === true,
    read(value) {
      const read = field.read(value)
      return read.ok ? ok(normal(read.value)) : read
    },
  }
}
