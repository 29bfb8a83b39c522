/** Turns an unpacked layer into one that overlayfs shows as the image means it. */
import { chmod, chown, readdir, rm } from 'node:fs/promises'
import { posix } from 'node:path'
import { lookUp } from './merged.ts'
import { run } from './run.ts'

/** Marks a name that a layer removes from those below it. */
const whiteout = '.wh.'
/** Marks a directory that replaces those below it. */
const opaque = '.wh..wh..opq'

/**
 * @param lower the same directory in the layers below, topmost first
 * @param listed paths on the host of everything that the layer's archive has an entry for
 * @param isReplacing whether it hides everything in those directories
 */
export async function translate(
  folder: string,
  lower: readonly string[],
  listed: ReadonlySet<string>,
  isReplacing = false,
): Promise<void> {
  const entries = await readdir(folder, { withFileTypes: true })
  const marks = entries.map(({ name }) => name).filter((name) => name.startsWith(whiteout))
  for (const mark of marks) await rm(posix.join(folder, mark), { recursive: true })
  const hidden = new Set(marks.map((mark) => mark.slice(whiteout.length)))
  for (const each of isReplacing || marks.includes(opaque) ? lower : [])
    for (const name of await readdir(each)) hidden.add(name)
  for (const entry of entries.filter(({ name }) => !name.startsWith(whiteout))) {
    const path = posix.join(folder, entry.name)
    // A mark applies to the layers below only, not to a new file of the same name.
    const isReplaced = hidden.delete(entry.name)
    // A name that is not UTF-8 cannot be spelled here. Its directory stays as tar has made it.
    if (!entry.isDirectory() || entry.name.includes('\uFFFD')) continue
    const below = (await lookUp(lower, entry.name)).filter(({ stat }) => stat.isDirectory())
    const inherited = below[0]?.stat
    // Tar has made it up as the parent of a file. It would close /tmp, for example.
    if (inherited !== undefined && !isReplaced && !listed.has(path)) {
      await chown(path, inherited.uid, inherited.gid)
      await chmod(path, inherited.mode)
    }
    await translate(
      path,
      below.map((each) => each.path),
      listed,
      isReplaced,
    )
  }
  // A device 0:0 hides a name. Where there is nothing to hide, overlayfs may list it.
  for (const name of hidden)
    if (!['', '.', '..'].includes(name) && (await lookUp(lower, name)).length > 0)
      await run('mknod', [posix.join(folder, name), 'c', '0', '0'])
}
