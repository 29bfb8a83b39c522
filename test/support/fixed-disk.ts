/** A disk for code that only reads files. */
import { type Disk, DiskError } from '../../src/runtime/index.ts'

export function diskWith(files: Readonly<Record<string, string>>): Disk {
  const disk = {
    stat: async (path: string) => (path in files ? { kind: 'file' } : undefined),
    async readFile(path: string) {
      if (!(path in files)) throw new DiskError('NOT_FOUND', path, 'no such file')
      return Buffer.from(files[path]!)
    },
  }
  return disk as unknown as Disk
}
