/** Removes the downloads that ended tasks have left unchanged. They are often most of a sandbox. */
import { basename, dirname, posix } from 'node:path'
import { mebibyte } from '../../../src/base/bytes.ts'
import { fetchedBy, fetchedRecord } from '../../../src/containers/fetcher/index.ts'
import { readUtf8 } from '../../../src/runtime/disk-text.ts'
import { type Disk, recordSuffixes } from '../../../src/runtime/index.ts'
import { bytesOf } from './gain.ts'

/** A task can replace the record. */
const recordBytesMax = 64 * mebibyte

/**
 * Resolves with the bytes by which the path has become smaller.
 * @param path a sandbox, or the directory of an executor
 */
export async function removeDownloads(disk: Disk, path: string): Promise<number> {
  let bytes = 0
  if (basename(dirname(path)) === 'executors') {
    for (const run of await disk.list(`${path}/runs`)) {
      // The executor may have started again since.
      const sandbox = `${path}/runs/${run}`
      if (await disk.stat(sandbox + recordSuffixes.exit))
        bytes += await removeDownloads(disk, sandbox)
    }
    return bytes
  }
  const record = `${path}/${fetchedRecord}`
  const stat = await disk.stat(record)
  if (stat?.kind !== 'file' || stat.size > recordBytesMax) return 0
  const isFetched = fetchedBy(await readUtf8(record, disk), stat.mtimeMs)
  // The paths in the record are only compared, because they could lead anywhere.
  const unchanged: string[] = []
  const search = async (directory: string): Promise<void> => {
    for (const name of await disk.list(`${path}/${directory}`)) {
      const own = posix.join(directory, name)
      const found = await disk.stat(`${path}/${own}`)
      if (found?.kind === 'directory') await search(own)
      else if (found && isFetched(own, found)) {
        unchanged.push(own)
        bytes += bytesOf(found)
      }
    }
  }
  await search('.')
  // Only now, because removing a hard link changes the ctime of the others.
  for (const own of unchanged) await disk.unlink(`${path}/${own}`)
  await disk.unlink(record)
  return bytes
}
