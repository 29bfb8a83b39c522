/** Converts the values that JSON would show as empty objects. `toJson` then converts bytes and large numbers. */
export function jsonOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if (value instanceof Date) return value.toJSON()
  if (value instanceof Error) {
    const { name, message, code, ...fields } = value as Error & { code?: unknown }
    return jsonOf({ name, message, code, ...fields })
  }
  if (value instanceof Map && [...value.keys()].every((key) => typeof key === 'string'))
    return jsonOf(Object.fromEntries(value))
  if (Symbol.iterator in value)
    return Array.from(value as Iterable<unknown>, (item) => jsonOf(item) ?? null)
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, jsonOf(field)]))
}
