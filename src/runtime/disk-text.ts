/** Text files of the system and of Meseta itself, read through the disk port. */
import type { Disk } from './ports.ts'

export async function readUtf8(path: string, disk: Disk): Promise<string> {
  return new TextDecoder().decode(await disk.readFile(path))
}

/** Empty if the file cannot be read, for whatever reason. */
export function readUtf8OrEmpty(path: string, disk: Disk): Promise<string> {
  return readUtf8(path, disk).catch(() => '')
}
