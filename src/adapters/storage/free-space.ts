import { statfsSync } from 'node:fs'

/** Infinite where the file system reports no size, as ramfs and many of FUSE do. */
export function freeBytes(path: string): number {
  const { blocks, bavail, bsize } = statfsSync(path)
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize
}
