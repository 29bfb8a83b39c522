/**
 * The files of an image, in a directory or an archive. They are opened with the rights of the task's
 * user, who must be allowed to read them.
 */
import { type FileHandle, open, stat, writeFile } from 'node:fs/promises'
import { posix } from 'node:path'
import { decompress, type MakeRoom } from './compression.ts'
import { ImageError } from './digests.ts'
import { bytesOf, run, runInto } from './run.ts'

export type Opener = (path: string) => Promise<FileHandle>

export interface ImageFiles {
  readonly path: string
  readonly isArchive: boolean
  /** Undefined if there is no such file. */
  readonly read: (name: string) => Promise<Buffer | undefined>
  /** Copies to a new file. Returns false if there is no such file. */
  readonly copy: (name: string, to: string) => Promise<boolean>
  /** The bytes that a copy takes. */
  readonly size: (name: string) => Promise<number>
  /** The `stampOfFile` of the file, or of its archive. Empty if there is no such file. */
  readonly stamp: (name: string) => Promise<string>
}

/** Changes with the content. Unlike a path or a time of modification, no user can give it to another file. */
export async function stampOfFile(file: FileHandle): Promise<string> {
  const { dev, ino, size, ctimeNs } = await file.stat({ bigint: true })
  return `${dev} ${ino} ${size} ${ctimeNs}`
}

/** @param scratch the path for the content of a compressed archive, which the caller removes */
export async function imageFiles(
  path: string,
  opener: Opener,
  scratch: string,
  makeRoom?: MakeRoom,
): Promise<ImageFiles> {
  const found = await stat(path).catch(() => undefined)
  if (found === undefined) throw new ImageError(`image ${path} does not exist on this host`)
  if (found.isDirectory()) return folderFiles(path, opener)
  const file = await opener(path)
  const stamp = await stampOfFile(file)
  if (!(await decompress(file, scratch, path, makeRoom))) return archiveFiles(path, file, stamp)
  await file.close()
  return archiveFiles(path, await open(scratch), stamp)
}

export function folderFiles(path: string, opener: Opener): ImageFiles {
  const find = (name: string) =>
    opener(posix.join(path, name)).catch((error) => {
      if ((error.cause ?? error).code !== 'ENOENT') throw error
    })
  return {
    path,
    isArchive: false,
    async read(name) {
      const file = await find(name)
      return file ? file.readFile().finally(() => file.close()) : undefined
    },
    async copy(name, to) {
      const file = await find(name)
      if (file) await writeFile(to, file.createReadStream(), { mode: 0o600 })
      return Boolean(file)
    },
    size: async (name) => (await stat(posix.join(path, name)).catch(() => undefined))?.size ?? 0,
    async stamp(name) {
      const file = await find(name)
      return file ? stampOfFile(file).finally(() => file.close()) : ''
    },
  }
}

interface Member {
  readonly name: string
  readonly size: number
  readonly target?: string
}

/** A line of tar's listing: the size, the name, and the target of a symbolic or hard link. */
const listed = /^\S+ \S+ +(\d+)[^"\n]*"([^"\n]*)"(?: (->|link to) "([^"\n]*)")?$/gm
const linksMax = 40
/** Not /dev/stdin, which a host without udev lacks. With a name, tar can seek in the file. */
const standardInput = '/proc/self/fd/0'

/** They stay open until the program ends. Garbage collection would close them, with a warning. */
const archives: FileHandle[] = []

async function archiveFiles(path: string, file: FileHandle, stamp: string): Promise<ImageFiles> {
  archives.push(file)
  const input = { stdin: file.fd }
  const list = ['-tvf', standardInput, '--numeric-owner', '--quoting-style=c']
  const listing = await run('tar', list, input).catch((error: Error) => {
    if (/Unexpected EOF/.test(error.message))
      throw new ImageError(`the image is damaged: ${path} is cut off; copy it again`)
    return ''
  })
  const plain = (name: string) => posix.join('/', name)
  const members = new Map<string, Member>()
  for (const [, size, name = '', kind, target = ''] of listing.matchAll(listed)) {
    const from = kind === '->' ? posix.dirname(plain(name)) : '/'
    members.set(plain(name), {
      name,
      size: Number(size),
      ...(kind && { target: posix.resolve(from, target) }),
    })
  }
  /** Docker saves a repeated layer as a link to the first one. */
  const find = (wanted: string, links = 0): Member | undefined => {
    const member = links > linksMax ? undefined : members.get(plain(wanted))
    return member?.target === undefined ? member : find(member.target, links + 1)
  }
  const extracting = (wanted: string) => {
    const member = find(wanted)
    return member && ['-xOf', standardInput, '--occurrence', '--', member.name]
  }
  return {
    path,
    isArchive: true,
    async read(name) {
      const args = extracting(name)
      return args && bytesOf('tar', args, input)
    },
    async copy(name, to) {
      const args = extracting(name)
      if (args) await runInto(to, 'tar', args, input)
      return Boolean(args)
    },
    size: async (name) => find(name)?.size ?? 0,
    stamp: async (name) => (extracting(name) ? stamp : ''),
  }
}
