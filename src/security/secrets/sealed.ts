/**
 * Secrets that a framework passes by value. Masters and agents seal them, so that stores, logs and
 * answers show `***`. Only a launch opens them. The value stays in memory, so a restart loses it.
 */
import type { Secret } from '../../../protocol/v1/resources.ts'

type Value = NonNullable<Secret['value']>

const values = new WeakMap<Value, Uint8Array>()
const mask = new TextEncoder().encode('***')

/** Returns the document itself if it has no secrets. */
export function seal<T>(document: T): T {
  return replace(document, (value) => {
    if (values.has(value)) return value
    // Messages between actors copy what is not frozen, and a copy would have no value.
    const sealed = Object.freeze({ data: mask.slice() })
    values.set(sealed, value.data)
    return sealed
  })
}

/** For messages to the actor that launches the task. */
export function unseal<T>(document: T): T {
  return replace(document, (value) => {
    const data = values.get(value)
    return data === undefined ? value : { data }
  })
}

/** Undefined if it was sealed by a process that has ended. */
export function openValue(value: Value): Uint8Array | undefined {
  return values.get(value)
}

/** Whether a sealed document has lost a secret, because the process that sealed it has ended. */
export function hasLost(document: unknown): boolean {
  let lost = false
  replace(document, (value) => {
    lost ||= !values.has(value)
    return value
  })
  return lost
}

type Fields = Record<string, unknown>

/** Copies only the path to each secret, because most documents have none. */
function replace<T>(document: T, change: (value: Value) => Value): T {
  if (typeof document !== 'object' || document === null || ArrayBuffer.isView(document))
    return document
  if (Array.isArray(document)) return replaceItems(document, change) as T
  const fields = document as Fields
  let copy: Fields | undefined
  for (const key in fields) {
    const field = fields[key]
    const next =
      (key === 'secret' || key === 'config') && isByValue(field)
        ? changed(field, change)
        : replace(field, change)
    if (next === field) continue
    copy ??= { ...fields }
    copy[key] = next
  }
  return (copy ?? document) as T
}

function replaceItems(items: readonly unknown[], change: (value: Value) => Value) {
  let copy: unknown[] | undefined
  for (let at = 0; at < items.length; at++) {
    const next = replace(items[at], change)
    if (next === items[at]) continue
    copy ??= [...items]
    copy[at] = next
  }
  return copy ?? items
}

function isByValue(field: unknown): field is Secret & { readonly value: Value } {
  return ArrayBuffer.isView((field as Secret | undefined)?.value?.data)
}

function changed(secret: Secret & { readonly value: Value }, change: (value: Value) => Value) {
  const value = change(secret.value)
  return value === secret.value ? secret : { ...secret, value }
}
