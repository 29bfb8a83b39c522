/** How the host has mounted the sources of volumes, and what lies below them. */
import { posix } from 'node:path'
import type { Disk } from '../../../src/runtime/index.ts'
import { isWithin, realPath } from '../links.ts'
import { readText } from '../record.ts'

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
  const all = parseMounts(await readText('/proc/self/mountinfo', { disk }))
  for (const path of paths) {
    const real = await realPath(path, disk)
    const above = all.filter((each) => isWithin(real, each.place) && !isCovered(each, all))
    const top = above.findLast(
      ({ id }) => !above.some((each) => each.parent === id && each.id !== id),
    )
    found.set(path, top?.options.filter((each) => RESTRICTION.test(each)) ?? [])
  }
  return found
}

/** The file systems that are mounted below a path, each before those inside it. */
export async function submountsOf(source: string, disk: Disk): Promise<Submount[]> {
  const all = parseMounts(await readText('/proc/self/mountinfo', { disk }))
  const top = await realPath(source, disk)
  const below = all.filter(({ place }) => isBelow(place, top))
  const isReplaced = ({ id, place }: HostMount) =>
    below.some((each) => each.parent === id && each.place === place)
  return (
    below
      // These two kinds hold no files.
      .filter(({ kind }) => kind !== 'nsfs' && kind !== 'autofs')
      .filter((each) => !isCovered(each, all) && !isReplaced(each))
      .map(({ place, options }) => ({
        path: posix.relative(top, place),
        flags: options.filter((each) => RESTRICTION.test(each)),
      }))
      .sort((a, b) => a.path.length - b.path.length)
  )
}

type HostMount = ReturnType<typeof parseMounts>[number]

function parseMounts(mountinfo: string) {
  const lines = mountinfo.matchAll(/^(\d+) (\d+) \S+ \S+ ([^ ]+) (\S+).*? - (\S+)/gm)
  return Array.from(lines, ([, id, parent, place = '', options = '', kind]) => ({
    id,
    parent,
    kind,
    place: place.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8))),
    options: options.split(','),
  }))
}

/** Whether a mount on a directory above it hides it. */
function isCovered({ id, parent, place }: HostMount, all: readonly HostMount[]): boolean {
  const siblings = all.filter((each) => each.parent === parent && each.id !== parent)
  if (siblings.some((each) => isBelow(place, each.place))) return true
  const above = all.find((each) => each.id === parent && each.id !== id)
  return above !== undefined && isCovered(above, all)
}

function isBelow(path: string, top: string): boolean {
  return path !== top && path.startsWith(top === '/' ? top : `${top}/`)
}
