/**
 * The unpacked layers of images, each in its own directory, as overlayfs needs them. A directory
 * gets its name only when it is complete, so several programs may fill the store at the same time.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { lstat, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { evictLayers, lastUse, measure, recordUse, staging, verifiedPrefix } from './eviction.ts'
import type { UnpackJob } from './job.ts'
import { unpackLayer } from './layer.ts'
import type { Layer, Layout } from './layout.ts'
import { run } from './run.ts'

/** Marks files that a layer removes from those below it. */
const whiteout = '.wh.'
const opaque = '.wh..wh..opq'

/** Directories of the layers, lowest first. */
export async function unpackLayers(
  { store, container, bytesMax }: Pick<UnpackJob, 'store' | 'container' | 'bytesMax'>,
  { layers }: Layout,
): Promise<string[]> {
  await mkdir(staging(store, container), { recursive: true, mode: 0o755 })
  const ids = idsOf(layers)
  await recordUse(store, container, ids)
  let isNew = false
  const folders: string[] = []
  for (const [index, layer] of layers.entries()) {
    const folder = join(store, ids[index]!)
    if (!existsSync(folder)) {
      const temporary = await mkdtemp(join(staging(store, container), 'layer-'))
      try {
        await unpackLayer(layer, temporary)
        await translate(temporary, folders)
        await run('chmod', ['755', temporary])
        await rename(temporary, folder)
        await measure(folder)
        isNew = true
      } catch (error) {
        await rm(temporary, { recursive: true, force: true })
        // Another program was faster.
        if (!existsSync(folder)) throw error
      }
    }
    // The least recently used layers are removed first.
    await writeFile(`${folder}${lastUse}`, '')
    folders.push(folder)
  }
  if (isNew) await evictLayers(store, bytesMax, systemDisk)
  return folders
}

/**
 * The directory of a layer depends on the layers below it (see `hideAll`). So its name does too, or
 * one image could change what another one sees.
 */
function idsOf(layers: readonly Layer[]): string[] {
  const hash = createHash('sha256')
  return layers.map(
    ({ diffId }) => verifiedPrefix + hash.update(`${diffId}\n`).copy().digest('hex'),
  )
}

/** Converts the marks in image archives for overlayfs, where a device 0:0 hides a name. */
async function translate(layer: string, lower: readonly string[], below = ''): Promise<void> {
  for (const entry of await readdir(join(layer, below), { withFileTypes: true })) {
    const { name } = entry
    const path = join(below, name)
    if (entry.isDirectory()) await translate(layer, lower, path)
    else if (name === opaque) {
      await rm(join(layer, path))
      await hideAll(layer, lower, below)
    } else if (name.startsWith(whiteout)) {
      await rm(join(layer, path))
      await hide(join(layer, below, name.slice(whiteout.length)))
    }
  }
}

async function hide(path: string): Promise<void> {
  await run('mknod', [path, 'c', '0', '0'])
}

/** For a directory that replaces those below it: all of their names that it lacks. */
async function hideAll(layer: string, lower: readonly string[], folder: string): Promise<void> {
  for (const each of lower) {
    if (!(await isFolder(each, folder))) continue
    for (const name of await readdir(join(each, folder))) {
      const own = await lstat(join(layer, folder, name)).catch(() => undefined)
      if (own === undefined) await hide(join(layer, folder, name))
      else if (own.isDirectory()) await hideAll(layer, lower, join(folder, name))
    }
  }
}

/** Whether each component of the path is a directory. A link would lead out of the layer. */
async function isFolder(root: string, path: string): Promise<boolean> {
  let at = root
  for (const part of path.split('/').filter(Boolean)) {
    at = join(at, part)
    if (!(await lstat(at).catch(() => undefined))?.isDirectory()) return false
  }
  return true
}
