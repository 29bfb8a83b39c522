/** Removes device files from a layer. With them, any user in a container could open a disk of the host. */
import type { Dirent } from 'node:fs'
import { lstat, readdir, unlink } from 'node:fs/promises'

/** Numbers of the devices that every container has: null, zero, full, random, urandom and tty. 0 hides a name. */
const harmlessDevices = [0, 0x103, 0x105, 0x107, 0x108, 0x109, 0x500]

async function isHostDevice(entry: Dirent<Buffer>, path: Buffer): Promise<boolean> {
  return (
    entry.isBlockDevice() ||
    (entry.isCharacterDevice() && !harmlessDevices.includes((await lstat(path)).rdev))
  )
}

/** Works with bytes, because a name need not be UTF-8. */
export async function removeDevices(folder: Buffer): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true, encoding: 'buffer' })) {
    const path = Buffer.concat([folder, Buffer.from('/'), entry.name])
    if (entry.isDirectory()) await removeDevices(path)
    else if (await isHostDevice(entry, path)) await unlink(path)
  }
}
