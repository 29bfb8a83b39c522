/** Looks at unpacked layers as overlayfs will show them, without mounting them. */
import type { Stats } from 'node:fs'
import { lstat, readFile, readlink } from 'node:fs/promises'
import { posix } from 'node:path'

const linksMax = 40
const textBytesMax = 2 ** 20

export interface Entry {
  /** On the host. */
  readonly path: string
  readonly stat: Stats
}

/**
 * What a name is in a directory, topmost first. Only directories merge, so there are several entries
 * only if all are directories. Empty if there is no such name, or a layer has removed it.
 * @param folders the directory in each layer, topmost first
 */
export async function lookUp(folders: readonly string[], name: string): Promise<Entry[]> {
  const entries: Entry[] = []
  for (const folder of folders) {
    const path = posix.join(folder, name)
    const stat = await lstat(path).catch(() => undefined)
    if (stat === undefined) continue
    if (!stat.isDirectory())
      return entries.length > 0 || isWhiteout(stat) ? entries : [{ path, stat }]
    entries.push({ path, stat })
  }
  return entries
}

function isWhiteout(stat: Stats): boolean {
  return stat.isCharacterDevice() && stat.rdev === 0
}

/**
 * A small text file of the image; empty if there is none. Links stay inside the image.
 * @param layers lowest first
 */
export async function readImageText(layers: readonly string[], path: string): Promise<string> {
  const root = layers.toReversed()
  const parents: string[][] = []
  const names = path.split('/')
  for (let links = 0; names.length > 0 && links <= linksMax;) {
    const name = names.shift() ?? ''
    if (name === '..') parents.pop()
    if (['', '.', '..'].includes(name)) continue
    const entries = await lookUp(parents.at(-1) ?? root, name)
    const [top] = entries
    if (top?.stat.isDirectory()) parents.push(entries.map((each) => each.path))
    else if (top?.stat.isSymbolicLink()) {
      const target = await readlink(top.path)
      if (posix.isAbsolute(target)) parents.length = 0
      names.unshift(...target.split('/'))
      links++
    } else {
      if (names.length > 0 || !top?.stat.isFile() || top.stat.size > textBytesMax) return ''
      return readFile(top.path, 'utf8')
    }
  }
  return ''
}
