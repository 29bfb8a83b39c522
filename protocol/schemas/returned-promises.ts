/**
 * Valibot and ArkType take the promise of a check for `true`, so any value would pass. A check may also start a promise and
 * return a proper answer, as one that logs does. Only its result tells the two apart, and neither library shows that.
 */

interface Schema {
  readonly '~standard': { readonly vendor: string; validate(value: unknown): unknown }
}

type Callback = (...args: unknown[]) => unknown

/** The properties in which Valibot keeps the functions of its user. `getter` returns a schema. */
const VALIBOT_CALLBACKS = ['requirement', 'check', 'operation', 'getter']

interface ArkNode extends Schema {
  transform(change: (kind: string, inner: ArkInner) => ArkInner): ArkNode
}

interface ArkInner {
  readonly predicate?: Callback
  readonly morphs?: ReadonlyArray<Callback | ArkNode>
}

/** ArkType compiles each schema, so the watched copies are kept. */
const arkCopies = new WeakMap<object, ArkNode>()

/** How many promises the watched functions have returned. */
let returned = 0

/** Checks the value again, and tells whether a function in the schema returns a promise. */
export function returnsPromise(schema: Schema, value: unknown): boolean {
  const before = returned
  const { vendor } = schema['~standard']
  if (vendor === 'valibot') watchValibot(schema, value)
  if (vendor === 'arktype' && 'transform' in schema) watchArkType(schema, value)
  return returned > before
}

function watched(callback: Callback, onResult?: (result: unknown) => void): Callback {
  return (...args) => {
    const result = callback(...args)
    if (result instanceof Promise) returned++
    else onResult?.(result)
    return result
  }
}

/** A pipe refers to its actions in a closure, so a copy would not use the watched functions. */
function watchValibot(schema: Schema, value: unknown): void {
  const originals: Array<readonly [part: object, key: string, callback: unknown]> = []
  const seen = new Set<unknown>()
  const visit = (part: unknown): void => {
    if (typeof part !== 'object' || part === null || seen.has(part)) return
    seen.add(part)
    for (const [key, field] of Object.entries(part)) {
      if (typeof field === 'function' && VALIBOT_CALLBACKS.includes(key)) {
        originals.push([part, key, field])
        Reflect.set(part, key, watched(field, key === 'getter' ? visit : undefined))
      } else visit(field)
    }
  }
  try {
    visit(schema)
    schema['~standard'].validate(value)
  } finally {
    for (const [part, key, callback] of originals) Reflect.set(part, key, callback)
  }
}

function watchArkType(schema: Schema, value: unknown): void {
  const copy = arkCopies.get(schema) ?? watchedCopy(schema as ArkNode)
  arkCopies.set(schema, copy)
  copy['~standard'].validate(value)
}

function watchedCopy(node: ArkNode): ArkNode {
  return node.transform((kind, inner) => {
    if (kind === 'predicate') return { ...inner, predicate: watched(inner.predicate!) }
    if (kind !== 'morph') return inner
    const morphs = inner.morphs!.map((each) =>
      'transform' in each ? watchedCopy(each) : watched(each),
    )
    return { ...inner, morphs }
  })
}
