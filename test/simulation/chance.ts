/** Random choices from a stream. */
import type { Random } from '../../src/runtime/ports.ts'

export function pick<T>(draw: Random, from: readonly T[]): T {
  return from[draw.int(from.length)] as T
}

export function several<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index))
}

/** Includes each with a probability of one half. */
export function someOf<T>(draw: Random, all: readonly T[]): T[] {
  return all.filter(() => draw.int(2) === 0)
}

/** Between minus and plus this amount. */
export function spread(draw: Random, most: number): number {
  return (2 * draw.next() - 1) * most
}
