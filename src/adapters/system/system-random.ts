/** Cryptographic randomness from the operating system. */
import { randomFillSync, randomUUID } from 'node:crypto'
import type { Random } from '../../runtime/ports.ts'
import { uniformInt } from './uniform-int.ts'

/**
 * Drawn in one go, because one call of the kernel's generator costs as much as thousands of bytes.
 */
const poolBytes = 8192
const smallRange = 2 ** 30

/** A source with its own buffer, cheap enough for each message. */
export function systemRandom(): Random {
  const pool = new Uint8Array(poolBytes)
  const view = new DataView(pool.buffer)
  let used = poolBytes

  /** Reserves `length` fresh bytes of the pool, and returns their offset. */
  function take(length: number): number {
    if (used + length > poolBytes) {
      randomFillSync(pool)
      used = 0
    }
    const start = used
    used += length
    return start
  }

  function next(): number {
    const at = take(8)
    return ((view.getUint32(at) >>> 5) * 2 ** 26 + (view.getUint32(at + 4) >>> 6)) / 2 ** 53
  }

  /** Shuffling draws for each agent, so usual bounds take half the bytes and only small integers. */
  function int(bound: number): number {
    if (!(Number.isInteger(bound) && bound >= 1 && bound <= smallRange))
      return uniformInt(next, bound)
    for (;;) {
      const drawn = view.getUint32(take(4)) >>> 2
      const value = drawn % bound
      // The last, incomplete multiple of the bound would favour low values.
      if (drawn - value <= smallRange - bound) return value
    }
  }

  return {
    next,
    int,
    bytes(length) {
      if (length > poolBytes) return randomFillSync(new Uint8Array(length))
      const at = take(length)
      return pool.slice(at, at + length)
    },
    // Node itself keeps a pool for this one.
    uuid: () => randomUUID(),
  }
}
