/** Replaces files atomically: a reader sees the old content or the new one. */
import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname } from 'node:path'

/** Does not wait for the disk. For files that describe running processes. */
export function replaceFile(path: string, text: string): void {
  writeFileSync(`${path}.new`, text, { mode: 0o600 })
  renameSync(`${path}.new`, path)
}

/**
 * Writes a file that an operator may have given an owner, a mode or a link, and keeps these.
 * @param mode of a new file
 */
export function rewrite(path: string, text: string, mode = 0o644): void {
  if (!existsSync(path)) writeWhole(path, text, mode)
  else if (readFileSync(path, 'utf8') !== text)
    writeWhole(realpathSync(path), text, 0o600, statSync(path))
}

/**
 * Others can never read a secret file, and a power failure leaves the old file or the new one.
 * @param like a file whose owner and mode it gets in the end
 */
export function writeWhole(
  path: string,
  text: string | Uint8Array,
  mode: number,
  like?: Stats,
): void {
  const unfinished = `${path}.new`
  rmSync(unfinished, { force: true })
  const file = openSync(unfinished, 'wx', mode)
  try {
    writeFileSync(file, text)
    if (like !== undefined) copyAccess(like, file)
    fsyncSync(file)
  } catch (error) {
    rmSync(unfinished, { force: true })
    throw error
  } finally {
    closeSync(file)
  }
  renameSync(unfinished, path)
  // The new name is on disk only once its directory is.
  syncToDisk(dirname(path))
}

/** Makes a file or a directory survive a power failure. */
export function syncToDisk(path: string): void {
  const file = openSync(path, 'r')
  try {
    fsyncSync(file)
  } catch (error) {
    // Some shared folders cannot sync a directory. PostgreSQL's fsync_fname accepts that too.
    const isUnsupported = (error as NodeJS.ErrnoException).code === 'EINVAL'
    if (!isUnsupported || !fstatSync(file).isDirectory()) throw error
  } finally {
    closeSync(file)
  }
}

function copyAccess({ uid, gid, mode }: Stats, file: number): void {
  try {
    fchownSync(file, uid, gid)
  } catch (error) {
    // Only root may give files away.
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error
  }
  fchmodSync(file, mode)
}
