/** Whether a decoded value is a map of fields, rather than an array, bytes or a scalar. */
export function isObject(value: unknown): value is Record<string, unknown> {
  const isCollection = Array.isArray(value) || ArrayBuffer.isView(value)
  return typeof value === 'object' && value !== null && !isCollection
}
