/**
 * A built-in user owns nothing on the host, and is in none of its groups. So it cannot pass a folder such
 * as /root, although its sandbox, Node or Meseta itself may be below that.
 */
import { posix } from 'node:path'
import type { Disk } from '../../src/runtime/index.ts'
import { isWithin, type Lookups, realPath } from './links.ts'

/**
 * What `SpawnOptions.reachable` needs to lead everybody to these folders. It has each step from the first
 * closed folder on, so nothing beside the way becomes visible.
 */
export async function waysTo(folders: readonly string[], files: Disk): Promise<string[]> {
  const disk = examiningOnce(files)
  const places = await Promise.all(folders.map((folder) => realPath(folder, disk)))
  const ends = [...new Set([...folders, ...places])]
  const isShownWhole = (path: string) => ends.some((end) => isWithin(path, end))
  const steps = new Set<string>()
  for (const end of ends) {
    let isBelowClosed = false
    let parent = '/'
    for (const name of end.split('/').filter(Boolean)) {
      const step = posix.join(parent, name)
      const isClosed = parent !== '/' && (await isClosedToOthers(parent, disk))
      isBelowClosed ||= isClosed
      if (isClosed || (isBelowClosed && !isShownWhole(parent))) steps.add(step)
      parent = step
    }
  }
  return [...steps]
}

/** The folders have most of their steps in common. */
function examiningOnce(disk: Disk): Lookups {
  const found = new Map<string, ReturnType<Disk['stat']>>()
  return {
    stat: (path) => found.getOrInsertComputed(path, () => disk.stat(path)),
    readlink: (path) => disk.readlink(path),
  }
}

async function isClosedToOthers(folder: string, disk: Lookups): Promise<boolean> {
  const found = await disk.stat(folder).catch(() => undefined)
  return found?.kind === 'directory' && (found.mode & 0o001) === 0
}
