/**
 * Divides a cache of the agent among the teams that use it. Each has an equal share, and may use
 * what the others leave. An entry counts in full for each team that has used it, and stays until
 * all of them have had to give it up.
 */
import { createHash } from 'node:crypto'
import { basename, join } from 'node:path'
import type { Disk } from '../runtime/index.ts'

export interface Entry {
  readonly name: string
  readonly bytes: number
  /** Orders the entries that no team has used. */
  readonly usedMs: number
  /** It counts, but cannot be removed now. */
  readonly isKept?: boolean
}

interface Use {
  readonly entry: Entry
  readonly file: string
  readonly usedMs: number
}

interface Holder {
  bytes: number
  /** Least recently used first. */
  readonly removable: Use[]
}

export class Shares {
  /** Has an empty file `ENTRY.TEAM` for each use, so that several programs can work at once. */
  readonly #folder: string
  readonly #disk: Disk

  constructor(folder: string, disk: Disk) {
    this.#folder = folder
    this.#disk = disk
  }

  /** @param team empty for the tasks outside teams, which have one share together */
  async recordUse(entry: string, team: string): Promise<void> {
    await this.#disk.makeDirectory(this.#folder, 0o700)
    const file = join(this.#folder, `${basename(entry)}.${tagOf(team)}`)
    await this.#disk.writeFile(file, new Uint8Array())
  }

  /**
   * The entries to remove, so that the others fit. The team with the most gives up its least
   * recently used one.
   * @param keepsShares nobody goes below its share, even if the rest then does not fit
   */
  async giveUp<Own extends Entry>(
    entries: readonly Own[],
    bytesMax: number,
    keepsShares = true,
  ): Promise<Own[]> {
    const { holders, users } = await this.#read(entries)
    const surplus: Own[] = []
    let total = sumOf(entries)
    const remove = (entry: Entry) => {
      surplus.push(entry as Own)
      total -= entry.bytes
    }
    for (const entry of entries.toSorted((a, b) => a.usedMs - b.usedMs))
      if (total > bytesMax && !entry.isKept && !users.has(entry)) remove(entry)
    const share = keepsShares ? bytesMax / holders.size : -1
    while (total > bytesMax) {
      const [most] = [...holders.values()]
        .filter(({ bytes, removable }) => bytes > share && removable.length > 0)
        .sort((a, b) => b.bytes - a.bytes)
      const use = most?.removable.shift()
      if (most === undefined || use === undefined) break
      await this.#disk.removeTree(use.file)
      most.bytes -= use.entry.bytes
      const left = (users.get(use.entry) ?? 1) - 1
      users.set(use.entry, left)
      if (left === 0) remove(use.entry)
    }
    return surplus
  }

  /** The share of a team, what it holds, and how much of their shares the others have yet to use. */
  async standingOf(team: string, entries: readonly Entry[], bytesMax: number) {
    const { holders } = await this.#read(entries)
    const share = bytesMax / Math.max(1, holders.size)
    const held = holders.get(tagOf(team))?.bytes ?? 0
    holders.delete(tagOf(team))
    const unused = [...holders.values()].map(({ bytes }) => ({ bytes: Math.max(0, share - bytes) }))
    return { share, held, owed: sumOf(unused) }
  }

  /** The teams by their tags, and the number of teams for each entry that has any. */
  async #read(entries: readonly Entry[]) {
    const byName = new Map(entries.map((entry) => [entry.name, entry]))
    const holders = new Map<string, Holder>()
    const users = new Map<Entry, number>()
    const isThere = (await this.#disk.stat(this.#folder)) !== undefined
    for (const each of isThere ? await this.#disk.list(this.#folder) : []) {
      const [name = '', tag = ''] = each.split('.')
      const entry = byName.get(name)
      const file = join(this.#folder, each)
      const found = entry && (await this.#disk.stat(file))
      if (entry === undefined || found === undefined) continue
      const holder = holders.get(tag) ?? { bytes: 0, removable: [] }
      holders.set(tag, holder)
      holder.bytes += entry.bytes
      if (!entry.isKept) holder.removable.push({ entry, file, usedMs: found.mtimeMs })
      users.set(entry, (users.get(entry) ?? 0) + 1)
    }
    for (const { removable } of holders.values()) removable.sort((a, b) => a.usedMs - b.usedMs)
    return { holders, users }
  }
}

/** The name of a team may have any length, and slashes. */
function tagOf(team: string): string {
  return createHash('sha256').update(team).digest('hex').slice(0, 32)
}

export function sumOf(parts: ReadonlyArray<{ readonly bytes: number }>): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0)
}
