/**
 * Gives the files of volumes to another user. Their former owner may still have a shell on this host, so
 * each file is opened first, and then checked and changed through its descriptor.
 */
import * as fs from 'node:fs'
import type { Item, Owner } from './items.ts'
import { syncFileSystem } from './programs.ts'
import { type Found, keyOf, walk } from './walk.ts'

/** Opens a name without opening the file, even if it is a link or a pipe. Node lacks the constant. */
const O_PATH = 0o10000000

/**
 * Yields after each file, like a pass of a reader.
 * @param others users who keep their files
 */
export function* chownVolumes(
  volumes: Readonly<Record<string, string>>,
  user: Owner,
  others: readonly Owner[],
): Generator<Item | undefined> {
  const linksSeen = new Map<string, bigint>()
  const give = ({ handle }: Found): void => {
    const descriptor = fs.openSync(handle, O_PATH | fs.constants.O_NOFOLLOW)
    try {
      const stat = fs.fstatSync(descriptor, { bigint: true })
      if (stat.isBlockDevice() || stat.isCharacterDevice()) return
      if ([user, ...others].some(({ uid }) => uid === Number(stat.uid))) return
      // A file that also has a name outside the volumes is not ours to give away.
      if (!stat.isDirectory() && stat.nlink > 1n) {
        const seen = (linksSeen.get(keyOf(stat)) ?? 0n) + 1n
        linksSeen.set(keyOf(stat), seen)
        if (seen < stat.nlink) return
      }
      // The kernel clears the setuid bit.
      fs.chownSync(`/proc/self/fd/${descriptor}`, user.uid, user.gid)
    } finally {
      fs.closeSync(descriptor)
    }
  }
  for (const found of walk(Object.entries(volumes), false)) {
    give(found)
    yield
  }
  for (const directory of Object.values(volumes)) syncFileSystem(directory)
  yield { type: 'pass', final: true }
}
