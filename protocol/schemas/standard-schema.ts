/** Schemas of other libraries, such as Zod, Valibot and ArkType. See https://standardschema.dev. */
import Type, { type Static, type TSchema, type TUnsafe } from 'typebox'
import { err, ok, type Result } from '../result.ts'
import { returnsPromise } from './returned-promises.ts'

export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

type Validation<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

interface Issue {
  readonly message: string
  readonly path?: ReadonlyArray<PropertyKey | { readonly key: PropertyKey }> | undefined
}

/** What a sender passes to a schema of any library. */
export type InputOf<Schema extends TSchema> = Schema extends StandardSchema
  ? NonNullable<Schema['~standard']['types']>['input']
  : Static<Schema>

/** What a receiver gets from it, after its defaults and transforms. */
export type OutputOf<Schema extends TSchema> = Schema extends StandardSchema
  ? NonNullable<Schema['~standard']['types']>['output']
  : Static<Schema>

/** An issue may quote the value, which the sender chooses. */
const SENTENCE_LENGTH_MAX = 500

/** The schemas inside the results of `asTypeBox`. */
const wrapped = new WeakMap<object, StandardSchema>()

export function isStandard(schema: unknown): schema is StandardSchema {
  return typeof (schema as StandardSchema | undefined)?.['~standard']?.validate === 'function'
}

/** Returns the output of the schema, or a sentence that begins with `name`. It never throws. */
export function validate(
  name: string,
  schema: StandardSchema,
  value: unknown,
): Result<unknown, string> {
  // A library may drop the promise of a check. Its rejection would end the process.
  const promises: Array<Promise<unknown>> = []
  const stopWatching = onNewPromise((promise) => promises.push(promise))
  try {
    const props = propsOf(schema)
    const result = props.validate(value)
    if ('then' in result && props.vendor === 'zod') rethrowFromZod(schema, value, promises)
    if (
      'then' in result ||
      (promises.length > 0 && returnsPromise(wrapped.get(schema) ?? schema, value))
    )
      return err(`${name}: its schema is asynchronous, and a turn cannot wait`)
    if (!result.issues) return ok(result.value)
    const { message = 'is not valid', path = [] } = result.issues[0] ?? {}
    const keys = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step))
    return err(`${[name, ...keys].join('.')}: ${message}`.slice(0, SENTENCE_LENGTH_MAX))
  } catch (error) {
    return err(thrownSentence(name, error))
  } finally {
    stopWatching()
    for (const promise of promises) promise.catch(() => {})
  }
}

export function thrownSentence(name: string, error: unknown): string {
  const sentence = `${name}: its schema has thrown: ${(error as Error)?.message}`
  return sentence.slice(0, SENTENCE_LENGTH_MAX)
}

/** Returns the function that ends it. The module loads only for programs that have such a schema. */
function onNewPromise(listener: (promise: Promise<unknown>) => void): () => void {
  return process.getBuiltinModule('node:v8').promiseHooks.onInit(listener)
}

/** The web UI imports types from here, and is compiled without those of Node. */
declare const process: {
  getBuiltinModule(name: 'node:v8'): { promiseHooks: { onInit(hook: unknown): () => void } }
}

interface ZodSchema extends StandardSchema {
  safeParse?(value: unknown): unknown
}

/** Zod also answers with a promise if a check throws. Its own method throws that error, and then makes no promise. */
function rethrowFromZod(schema: ZodSchema, value: unknown, promises: readonly unknown[]): void {
  const count = promises.length
  try {
    schema.safeParse?.(value)
  } catch (error) {
    if (promises.length === count) throw error
  }
}

interface YupSchema extends StandardSchema {
  validateSync(value: unknown): unknown
}

/** Yup's standard check always returns a promise, but it has another one that does not. */
export function propsOf(schema: StandardSchema): StandardSchema['~standard'] {
  const props = schema['~standard']
  if (props.vendor !== 'yup' || !('validateSync' in schema)) return props
  const validate = (value: unknown): Validation<unknown> => {
    try {
      return { value: (schema as YupSchema).validateSync(value) }
    } catch (error) {
      const { name, message, path } = error as Error & { readonly path?: string }
      if (name !== 'ValidationError') throw error
      return { issues: [{ message, path: path ? [path] : [] }] }
    }
  }
  return { ...props, validate }
}

/** Wraps the schema, so that code which knows only TypeBox checks it too. */
export function asTypeBox(schema: StandardSchema): TUnsafe<unknown> {
  const isValid = (value: unknown) => validate('', schema, value).ok
  const wrapper = Type.Refine(Type.Unsafe({}), isValid, () => 'does not match its schema')
  wrapped.set(wrapper, schema)
  return Object.defineProperty(wrapper, '~standard', { value: propsOf(schema) })
}

/** With these options, a library describes the other fields beside one that JSON Schema lacks. */
const LENIENT: Readonly<Record<string, object>> = {
  zod: { unrepresentable: 'any' },
  valibot: { errorMode: 'ignore' },
  arktype: { fallback: ({ base }: { readonly base: object }) => base },
}

/** The JSON Schema 2020-12 of a schema's input. It is `{}` if the library cannot tell. */
export function jsonSchemaOf(schema: TSchema): object {
  if (!isStandard(schema)) return schema
  const { jsonSchema, vendor } = schema['~standard'] as {
    vendor: string
    jsonSchema?: { input(options: { target: string; libraryOptions: unknown }): object }
  }
  try {
    return jsonSchema?.input({ target: 'draft-2020-12', libraryOptions: LENIENT[vendor] }) ?? {}
  } catch {
    // JSON Schema cannot describe every type, such as a Date.
    return {}
  }
}
