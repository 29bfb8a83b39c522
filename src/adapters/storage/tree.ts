import { type Dirent, readdirSync } from 'node:fs'
import { join } from 'node:path'

/** All entries below a directory. Node's option `recursive` would follow links out of it. */
export function entriesBelow(directory: string): Dirent[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? [entry, ...entriesBelow(join(directory, entry.name))] : entry,
  )
}
