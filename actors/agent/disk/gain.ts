/** Which files are worth deleting when a disk runs short of space. Pure. */
import type { DiskSpace } from '../../../protocol/agent/disk-space.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import type { FileStat } from '../../../src/runtime/index.ts'

export type Space = Pick<DiskSpace, 'total' | 'free'>

export interface Removable {
  readonly bytes: number
  /** Its files may be results that nobody has fetched yet. */
  readonly isJob: boolean
}

/** The least that a file takes on a disk. */
const blockBytes = 4096

/** What the removal of this name gives back, or its share of that. */
export function bytesOf({ kind, size, allocated = size, links }: FileStat): number {
  return Math.max(blockBytes, allocated) / (kind === 'directory' ? 1 : Math.max(1, links))
}

function smallBytes({ total }: Space): number {
  return Math.min(mebibyte, total / 100)
}

/** A removal gains nothing unless it adds a tenth to the free space. */
export function gainMinOf(space: Space): number {
  return Math.max(smallBytes(space), space.free / 10)
}

/**
 * In the order of removal: large ones first, and those of jobs last. Similar sizes keep their order.
 * Leaves out the smallest ones, as many as would gain nothing even together.
 */
export function worthRemoving<Item extends Removable>(
  items: readonly Item[],
  space: Space,
): Item[] {
  const rankOf = ({ bytes }: Item) => Math.floor(Math.log2(Math.max(1, bytes / smallBytes(space))))
  return [false, true].flatMap((isJob) => {
    const ordered = items
      .filter((item) => item.isJob === isJob)
      .sort((a, b) => rankOf(b) - rankOf(a))
    let spared = 0
    const last = ordered.findLastIndex(({ bytes }) => {
      spared += bytes
      return spared >= gainMinOf(space)
    })
    return ordered.slice(0, last + 1)
  })
}
