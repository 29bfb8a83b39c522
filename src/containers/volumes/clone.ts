/** Copies volumes on their own disk, with every owner, link, hole and extended attribute. */
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { freeBytes } from '../../adapters/storage/free-space.ts'
import { removeTreeSync } from '../../adapters/storage/remove-tree.ts'
import { megabytesText } from './items.ts'
import { type CloneJob, completePath, treePath } from './job.ts'
import { copyTree, syncFileSystem, usedBytes } from './programs.ts'
import { SPARE_BYTES } from './writer.ts'

/** Returns why the disk cannot have a copy, or undefined. */
export function cloneVolumes({ staging, paths, check }: CloneJob): string | undefined {
  removeTreeSync(staging)
  const parent = dirname(staging)
  if (paths.some((path) => fs.lstatSync(path).dev !== fs.statSync(parent).dev))
    return 'its volume is on a file system of its own'
  const needed = paths.reduce((sum, path) => sum + usedBytes(path), 0)
  const free = Math.max(0, freeBytes(parent) - SPARE_BYTES)
  if (needed > free)
    return `the disk has room for ${Math.floor(free / 2 ** 20)} MB, but a copy takes ${megabytesText(needed)}`
  if (check) return undefined
  fs.mkdirSync(staging, { mode: 0o700 })
  try {
    for (const [at, path] of paths.entries()) copyTree(path, treePath(staging, at))
  } catch (error) {
    const isFull = freeBytes(parent) < SPARE_BYTES
    removeTreeSync(staging)
    if (isFull) return 'the disk is full'
    throw error
  }
  syncFileSystem(staging)
  fs.mkdirSync(completePath(staging))
  return undefined
}
