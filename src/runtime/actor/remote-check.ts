/**
 * Checks bodies and answers from other nodes. A field that is `undefined` is left out on the way, and such
 * an element becomes `null` (copy.ts), so a declaration that allows `undefined` must allow those too.
 */
import type { TSchema } from 'typebox'
import { compile, type Predicate } from '../../../protocol/schemas/compile.ts'

const checks = new WeakMap<TSchema, Predicate>()

/** Whether a value that is not as declared may have been so when it was sent. */
export function wasValid(schema: TSchema, value: unknown): boolean {
  let check = checks.get(schema)
  if (check === undefined) {
    check = compile(asArrived(schema) as TSchema)
    checks.set(schema, check)
  }
  return check(value)
}

/** Returns the same object if it has nothing to change. */
function asArrived(part: unknown): unknown {
  if (typeof part !== 'object' || part === null) return part
  const changes: Record<string, unknown> = {}
  for (const [key, each] of Object.entries(part)) {
    const changed = asArrived(each)
    if (changed !== each) changes[key] = changed
  }
  const { items, properties, required } = { ...part, ...changes } as Record<string, unknown>
  if (Array.isArray(items)) changes.items = items.map(orNull)
  else if (allowsUndefined(items)) changes.items = orNull(items)
  if (Array.isArray(required)) {
    const kept = required.filter((name) => !allowsUndefined(Object(properties)[name]))
    if (kept.length < required.length) changes.required = kept
  }
  if (Object.keys(changes).length === 0) return part
  if (Array.isArray(part)) return Object.assign([...part], changes)
  // TypeBox keeps refinements in hidden properties.
  return Object.defineProperties(
    {},
    { ...Object.getOwnPropertyDescriptors(part), ...Object.getOwnPropertyDescriptors(changes) },
  )
}

function orNull(schema: unknown): unknown {
  return allowsUndefined(schema) ? { anyOf: [schema, { type: 'null' }] } : schema
}

function allowsUndefined(schema: unknown): boolean {
  const { type, anyOf } = Object(schema) as { type?: unknown; anyOf?: unknown }
  return (
    type === 'undefined' || type === 'void' || (Array.isArray(anyOf) && anyOf.some(allowsUndefined))
  )
}
