/** Reads and writes the values in the agent's store. checkpoints.ts describes it. */

import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import type { Context, Store, StoreOperation } from '../../../src/runtime/index.ts'

export function put(key: string, value: unknown): StoreOperation {
  return { type: 'put', key, value: pack(value) }
}

export function remove(key: string): StoreOperation {
  return { type: 'delete', key }
}

/** `then` runs once the operations are durable. A failure ends the agent. */
export function commit(
  { store }: { readonly store: Store },
  operations: readonly StoreOperation[],
  cx: Context,
  then?: () => void,
): void {
  cx.job(
    () => store.commit(operations),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      then?.()
    },
  )
}

export async function readOne<T>(store: Store, key: string): Promise<T | undefined> {
  const value = await store.get(key)
  return value && (unpack(value) as T)
}

/** The entries whose keys begin with `KIND/`. */
export function rangeOf(store: Store, kind: string) {
  // `0` follows `/` in the order of keys.
  return store.range(`${kind}/`, `${kind}0`)
}

export async function readAll<T>(store: Store, kind: string): Promise<T[]> {
  return (await rangeOf(store, kind)).map(([, value]) => unpack(value) as T)
}
