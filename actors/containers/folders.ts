/**
 * Directories in a sandbox. They are checked one by one, because a task may have put a link there,
 * or into a volume, that leads out of the sandbox.
 */
import { posix } from 'node:path'
import { type Disk, DiskError, type FileStat } from '../../src/runtime/index.ts'

export interface SandboxFolders {
  readonly disk: Disk
  readonly sandbox: string
  /** The user that the task runs as, if not the agent's. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined
  /** Full paths of the links that the agent has made there: volumes. */
  readonly links?: readonly string[]
}

/** Creates a directory and those above it, for the task's user. */
export async function makeInSandbox(folders: SandboxFolders, path: string): Promise<void> {
  const { disk, sandbox, owner, links = [] } = folders
  if (path === sandbox) return
  const found = await statInSandbox(folders, path)
  if (found?.kind === 'directory' || links.includes(path)) return
  if (found !== undefined) throw new DiskError('NOT_A_DIRECTORY', path, `${path} is in the way`)
  await disk.makeDirectory(path, 0o755)
  if (owner !== undefined) await disk.giveTo(path, owner)
}

/** What is at a path, whose parents are created if they are missing. */
export async function statInSandbox(
  folders: SandboxFolders,
  path: string,
): Promise<FileStat | undefined> {
  const { disk, links = [] } = folders
  await makeInSandbox(folders, posix.dirname(path))
  const found = await disk.stat(path)
  if (found?.kind === 'symlink' && !links.includes(path))
    throw new DiskError(
      'NOT_A_DIRECTORY',
      path,
      `${path} is a link, which may lead out of the sandbox`,
    )
  return found
}
