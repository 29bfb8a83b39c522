/**
 * Removes whatever a task has left. Node uses whole paths and changes no mode. So it cannot remove a tree
 * that is deeper than PATH_MAX, or has read-only directories, as Go's module cache does.
 */
import { execFile, spawnSync } from 'node:child_process'
import { existsSync, promises as fs, readFileSync, realpathSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { parseMountinfo } from '../../base/mountinfo.ts'

const script = '[ "$(id -u)" = 0 ] || [ -L "$1" ] || chmod -Rf u+rwX -- "$1"; rm -rf -- "$1"'

/** Most trees are one file or nothing, which `rm` examines twice before it acts. */
export async function removeTree(path: string): Promise<void> {
  try {
    await fs.unlink(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
      await fs.rm(path, { recursive: true, force: true }).catch((cause) => forceOut(path, cause))
  }
}

async function forceOut(path: string, cause: NodeJS.ErrnoException): Promise<void> {
  if (cause.code !== 'ENAMETOOLONG' && cause.code !== 'EACCES') throw cause
  requireNoMounts(path)
  await promisify(execFile)('/bin/sh', ['-c', script, 'sh', path]).catch(() => {
    throw cause
  })
}

export function removeTreeSync(path: string): void {
  requireNoMounts(path)
  try {
    rmSync(path, { recursive: true, force: true, maxRetries: 5 })
  } catch (error) {
    if (spawnSync('/bin/sh', ['-c', script, 'sh', path]).status !== 0) throw error
  }
}

/** `rm` empties what is mounted in a tree. Its `--one-file-system` misses bind mounts of the same disk. */
function requireNoMounts(path: string): void {
  if (!existsSync(path)) return
  const real = join(realpathSync(dirname(path)), basename(path))
  const point = mountPoints().find((each) => `${each}/`.startsWith(`${real}/`))
  if (point !== undefined)
    throw Object.assign(new Error(`cannot remove ${path}: ${point} is a mount point`), {
      code: 'EBUSY',
    })
}

export function mountPoints(): string[] {
  if (!existsSync('/proc/self/mountinfo')) {
    // macOS prints "DEVICE on PATH (OPTIONS)".
    const listed =
      spawnSync('mount', { encoding: 'utf8', env: { PATH: '/sbin:/bin' } }).stdout ?? ''
    return [...listed.matchAll(/ on (.*?)(?: type \S+)? \([^(\n]*$/gm)].map(([, path = '']) => path)
  }
  return parseMountinfo(readFileSync('/proc/self/mountinfo', 'utf8')).map(({ point }) => point)
}
