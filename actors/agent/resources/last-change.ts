/** Finds out how new the data in volumes is. */
import type { Disk } from '../../../src/runtime/index.ts'

/** A volume may have millions of files. Those near the top include the journals of databases. */
const FILES_MAX = 10_000

/** The latest time of modification in these trees. Undefined if none of them exists. */
export async function lastChangeMs(
  disk: Disk,
  roots: readonly string[],
): Promise<number | undefined> {
  const paths = [...roots]
  let latestMs: number | undefined
  for (const path of paths) {
    const stat = await disk.stat(path).catch(() => undefined)
    if (stat === undefined) continue
    latestMs = Math.max(latestMs ?? 0, stat.mtimeMs)
    if (stat.kind !== 'directory' || paths.length >= FILES_MAX) continue
    const names = await disk.list(path).catch(() => [])
    // Journals are numbered, so the last names are the newest.
    for (const name of names.slice(paths.length - FILES_MAX)) paths.push(`${path}/${name}`)
  }
  return latestMs
}
