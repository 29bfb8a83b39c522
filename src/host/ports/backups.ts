/**
 * The ports of regular backups: their directory, and the process that saves one. Nothing here blocks,
 * because the directory is often on another machine.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open, readdir, readFile, realpath, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { withArchive } from '../../backup/archive.ts'
import { decodeHeader, type Header } from '../../backup/file.ts'
import type { SaveEvent } from '../../backup/progress.ts'
import { codeOf } from '../../base/command-error.ts'
import { parseMountinfo } from '../../base/mountinfo.ts'
import { ownCommand } from '../processes/command-lines.ts'

/** Device numbers are not a part of it, because a reboot changes them. */
export interface FileSystem {
  readonly mount_point: string
  readonly type: string
  /** As in /etc/fstab: `UUID=...` if it has one, or else a device or an export. */
  readonly source: string
}

export interface BackupDisk {
  /** The names of the regular files in a directory. */
  list(directory: string): Promise<string[]>
  /** Undefined unless the file is a whole backup. */
  headerOf(path: string): Promise<Header | undefined>
  /** The new name survives a power failure once this resolves. */
  rename(from: string, to: string): Promise<void>
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>
  /** For a path that is missing, that of its nearest parent. */
  fileSystemOf(path: string): Promise<FileSystem>
}

export interface SaveListener {
  onEvent(event: SaveEvent): void
  /** A line for people. */
  onOutput(line: string): void
}

export interface BackupPorts {
  readonly disk: BackupDisk
  /**
   * Runs `meseta backup save` in a process of its own, because the encryption takes seconds, and a write
   * may hang. Resolves with its exit code or signal. The abort signal kills it.
   */
  save(args: readonly string[], listener: SaveListener, signal: AbortSignal): Promise<string>
}

export const systemBackupPorts: BackupPorts = {
  disk: {
    list: async (directory) =>
      (await readdir(directory, { withFileTypes: true })).flatMap((entry) =>
        entry.isFile() ? entry.name : [],
      ),
    async headerOf(path) {
      const header = await withArchive(path, ({ index }) => decodeHeader(index))
      return header.ok ? header.value : undefined
    },
    async rename(from, to) {
      await rename(from, to)
      const directory = await open(dirname(to))
      // Some shared folders cannot sync a directory.
      await directory
        .sync()
        .catch((error) => (error.code === 'EINVAL' ? undefined : Promise.reject(error)))
        .finally(() => directory.close())
    },
    remove: (path) => rm(path, { force: true }),
    fileSystemOf,
  },
  async save(args, { onEvent, onOutput }, signal) {
    const [program = '', ...rest] = ownCommand(['backup', 'save', ...args])
    const child = spawn(program, rest, {
      signal,
      killSignal: 'SIGKILL',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    child.on('message', (event) => onEvent(event as SaveEvent))
    createInterface(child.stderr!).on('line', onOutput)
    const [code, killedBy] = await once(child, 'close')
    return String(killedBy ?? code)
  },
}

/** For a system without /proc, or a chroot, which does not list the mount that it lies in. */
const unlisted: FileSystem = { mount_point: '/', type: 'unknown', source: 'unknown' }

/** The kernel names the mount of an open file, whatever links, automounts and stacked mounts lead there. */
async function fileSystemOf(path: string): Promise<FileSystem> {
  // With the slash, the call fails for a pipe instead of waiting for its writer.
  const handle = await open(join(path, '/')).catch((error) =>
    codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error),
  )
  if (handle === undefined) return fileSystemOf(dirname(path))
  try {
    const [, id] = /^mnt_id:\s*(\d+)$/m.exec(await readProc(`fdinfo/${handle.fd}`)) ?? []
    const mount = parseMountinfo(await readProc('mountinfo')).find((each) => each.id === id)
    if (mount === undefined) return unlisted
    return { mount_point: mount.point, type: mount.type, source: await withUuid(mount.source) }
  } finally {
    await handle.close()
  }
}

function readProc(name: string): Promise<string> {
  return readFile(`/proc/self/${name}`, 'utf8').catch((error) =>
    codeOf(error) === 'ENOENT' ? '' : Promise.reject(error),
  )
}

/** The name of a device depends on the order in which disks appear, and another disk may get it. */
async function withUuid(source: string): Promise<string> {
  if (!source.startsWith('/dev/')) return source
  const links = '/dev/disk/by-uuid'
  const device = await realpath(source).catch(() => source)
  for (const uuid of await readdir(links).catch(() => []))
    if ((await realpath(join(links, uuid)).catch(() => '')) === device) return `UUID=${uuid}`
  return source
}
