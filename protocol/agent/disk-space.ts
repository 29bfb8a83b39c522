/** The room on a node's disk, and when it counts as full. */
import Type, { type Static } from 'typebox'

/** Bytes, by what an agent keeps. A very large tree counts only in part. */
const DiskContents = Type.Object({
  ended_sandboxes: Type.Number(),
  running_sandboxes: Type.Number(),
  volumes: Type.Number(),
  /** What restores have set aside. */
  replaced_data: Type.Number(),
  images: Type.Number(),
})
export type DiskContents = Static<typeof DiskContents>

export const DiskSpace = Type.Object({
  /** A directory of the node. */
  path: Type.String(),
  /** Bytes. Nothing is free on a disk without inodes. */
  total: Type.Number(),
  free: Type.Number(),
  /** Only of an agent whose disk is full, once it has measured them. */
  contents: Type.Optional(DiskContents),
})
export type DiskSpace = Static<typeof DiskSpace>

/** From the answer of `Disk.space`. */
export function diskSpace(
  path: string,
  { total, free, freeInodes }: { total: number; free: number; freeInodes?: number },
): DiskSpace {
  return { path, total, free: freeInodes === 0 ? 0 : free }
}

/** A store needs about this much to open, and to compact its files. */
export function isFull({ total, free }: DiskSpace): boolean {
  return free < Math.min(64 * 2 ** 20, total / 20)
}

export function isNearlyFull({ total, free }: DiskSpace): boolean {
  return free < Math.min(2 ** 30, total / 10)
}
