/** `Disk.cutOutput`: rotates an output file that its launcher may hold open for appending. */
import { constants, promises as fs } from 'node:fs'
import { basename, dirname } from 'node:path'
import {
  cutMode,
  formatRotation,
  noteBytesMax,
  notePathOf,
  parseRotation,
  previousPathOf,
  stampsPathOf,
} from '../../runtime/output-rotation.ts'

const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR } = constants

export async function cutOutput(top: string, given: string, keptBytes: number): Promise<void> {
  // Held open, so that the task cannot put a link in its place meanwhile.
  await using directory = await fs.open(dirname(given), O_RDONLY | O_DIRECTORY)
  const folder = `/proc/self/fd/${directory.fd}`
  if (!`${await fs.readlink(folder)}/`.startsWith(`${await fs.realpath(top)}/`))
    throw new Error(`${given} is not in ${top}`)
  const path = `${folder}/${basename(given)}`
  await using file = await fs.open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK)
  const stat = await file.stat()
  if (!stat.isFile() || stat.nlink > 1) throw new Error(`${given} is not a regular file`)
  await file.chmod((stat.mode & 0o777) | cutMode)
  const previous = previousPathOf(path)
  const { size: previousSize = 0 } = (await fs.lstat(previous).catch(() => undefined)) ?? {}
  if (stat.size > keptBytes || previousSize > keptBytes) await fs.rm(previous, { force: true })
  if (stat.size <= keptBytes) return
  const { end: start } = await readNote(path)
  const end = start + stat.size
  const tail = Buffer.alloc(keptBytes)
  await file.read(tail, 0, keptBytes, stat.size - keptBytes)
  const lines = tail.subarray(tail.indexOf('\n') + 1)
  const note = (text: string) => replace(notePathOf(path), text)
  // The disk has no room for this note if it is completely full.
  await note(formatRotation({ start, end, isPending: true })).catch(() => undefined)
  await file.truncate()
  await replace(previous, lines, stat)
  await note(formatRotation({ start: end - lines.length, end, isPending: false }))
  // The launcher does not know of the cut, so its stamps would have wrong offsets.
  for (const each of [path, previous]) await fs.rm(stampsPathOf(each), { force: true })
}

async function readNote(output: string) {
  const text = Buffer.alloc(noteBytesMax)
  const flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK
  await using file = await fs.open(notePathOf(output), flags).catch(() => undefined)
  const { bytesRead = 0 } = (await file?.read(text)) ?? {}
  return parseRotation(text.toString('latin1', 0, bytesRead))
}

/** @param like the file whose owner and permissions it gets */
async function replace(
  path: string,
  data: string | Uint8Array,
  like?: { readonly uid: number; readonly gid: number; readonly mode: number },
): Promise<void> {
  const draft = `${path}.new`
  await fs.rm(draft, { force: true })
  await using file = await fs.open(draft, 'wx', (like?.mode ?? 0o644) & 0o666)
  await file.writeFile(data)
  if (like !== undefined) await file.chown(like.uid, like.gid)
  await fs.rename(draft, path)
}
