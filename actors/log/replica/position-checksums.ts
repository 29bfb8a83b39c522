/**
 * The checksums of a log's records: four bytes per position. Checksums of other keys are kept separately
 * (src/adapters/storage/checksummed-store.ts).
 */
import type { Checksums } from '../../../src/adapters/storage/checksummed-store.ts'
import { positionOf } from './records.ts'

/** Positions that share a table. A log grows at one end and is cut at the other. */
const TABLE = 1024

interface Table {
  /** 0: none. */
  readonly checksums: Int32Array
  count: number
}

export class PositionChecksums implements Checksums {
  readonly #others = new Map<string, number>()
  readonly #tables = new Map<number, Table>()

  get(key: string): number | undefined {
    const position = positionOf(key)
    if (position === undefined) return this.#others.get(key)
    return this.#tables.get(Math.floor(position / TABLE))?.checksums[position % TABLE] || undefined
  }

  set(key: string, checksum: number): void {
    const position = positionOf(key)
    if (position === undefined) {
      this.#others.set(key, checksum)
      return
    }
    const number = Math.floor(position / TABLE)
    const table = this.#tables.get(number) ?? { checksums: new Int32Array(TABLE), count: 0 }
    this.#tables.set(number, table)
    if (table.checksums[position % TABLE] === 0) table.count++
    table.checksums[position % TABLE] = checksum
  }

  delete(key: string): void {
    const position = positionOf(key)
    if (position === undefined) {
      this.#others.delete(key)
      return
    }
    const number = Math.floor(position / TABLE)
    const table = this.#tables.get(number)
    if (table === undefined || table.checksums[position % TABLE] === 0) return
    table.checksums[position % TABLE] = 0
    table.count--
    if (table.count === 0) this.#tables.delete(number)
  }
}
