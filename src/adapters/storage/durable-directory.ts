import { dirname } from 'node:path'
import type { Disk } from '../../runtime/ports.ts'

/** Creates a directory and its parents, and syncs each new entry so that it survives a host crash. */
export async function makeDurableDirectory(disk: Disk, path: string): Promise<void> {
  const parent = dirname(path)
  if (parent === path || (await disk.stat(path)) !== undefined) return
  await makeDurableDirectory(disk, parent)
  await disk.makeDirectory(path)
  await disk.syncDirectory(parent)
}
