/**
 * Freezes a tree of plain data, so that local messages need not copy it. A part that is already frozen counts
 * as deeply frozen.
 */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  // Typed arrays with elements cannot be frozen, so documents that contain some are copied when
  // they are sent.
  if (ArrayBuffer.isView(value)) return value
  if (Array.isArray(value)) for (const each of value) deepFreeze(each)
  else for (const name in value) deepFreeze(value[name])
  return Object.freeze(value)
}
