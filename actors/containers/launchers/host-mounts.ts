/** How the host has mounted the sources of volumes, and what lies below them. */
import { posix } from 'node:path'
import type { MountEntry } from '../../../src/base/mountinfo.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { mountsOf } from '../host/mounting.ts'
import { isWithin, realPath } from '../links.ts'

interface Submount {
  /** Relative to the source of its volume. */
  readonly path: string
  /** Those that restrict it. */
  readonly flags: readonly string[]
}

const RESTRICTION = /^(?:ro|nosuid|nodev|noexec)$/

/** By path: the flags that restrict the mount on which it lies. */
export async function restrictionsOf(
  paths: readonly string[],
  disk: Disk,
): Promise<Map<string, string[]>> {
  const found = new Map<string, string[]>()
  if (paths.length === 0) return found
  const all = await mountsOf('self', { disk })
  for (const path of paths) {
    const real = await realPath(path, disk)
    const above = all.filter((each) => isWithin(real, each.point) && !isCovered(each, all))
    const top = above.findLast(
      ({ id }) => !above.some((each) => each.parent === id && each.id !== id),
    )
    found.set(path, top?.options.filter((each) => RESTRICTION.test(each)) ?? [])
  }
  return found
}

/** The file systems that are mounted below a path, each before those inside it. */
export async function submountsOf(source: string, disk: Disk): Promise<Submount[]> {
  const all = await mountsOf('self', { disk })
  const top = await realPath(source, disk)
  const below = all.filter(({ point }) => isBelow(point, top))
  const isReplaced = ({ id, point }: MountEntry) =>
    below.some((each) => each.parent === id && each.point === point)
  return (
    below
      // These two kinds hold no files.
      .filter(({ type }) => type !== 'nsfs' && type !== 'autofs')
      .filter((each) => !isCovered(each, all) && !isReplaced(each))
      .map(({ point, options }) => ({
        path: posix.relative(top, point),
        flags: options.filter((each) => RESTRICTION.test(each)),
      }))
      .sort((a, b) => a.path.length - b.path.length)
  )
}

/** Whether a mount on a directory above it hides it. */
function isCovered({ id, parent, point }: MountEntry, all: readonly MountEntry[]): boolean {
  const siblings = all.filter((each) => each.parent === parent && each.id !== parent)
  if (siblings.some((each) => isBelow(point, each.point))) return true
  const above = all.find((each) => each.id === parent && each.id !== id)
  return above !== undefined && isCovered(above, all)
}

function isBelow(path: string, top: string): boolean {
  return path !== top && path.startsWith(top === '/' ? top : `${top}/`)
}
