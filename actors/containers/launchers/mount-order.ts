/**
 * A runtime makes its mounts in the listed order, and follows the links of the image and of earlier
 * mounts. This does the same on paper, so that no mount hides a volume or the sandbox unnoticed.
 */
import { posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { isFile, isWithin, realPath, type Way, wayTo } from '../links.ts'
import { type PlannedMount, sandboxPath } from './oci-mounts.ts'

export interface Setting {
  /** Lowest first. */
  readonly layers: readonly string[]
  /** The sources that are persistent volumes. */
  readonly storage: readonly string[]
  /** If the task neither works nor has volumes there, a volume at /mnt need not take a mount point for it. */
  readonly needsSandbox: boolean
  readonly hasStorageInSandbox: boolean
}

type Placed = PlannedMount & Way

/** Each mount comes after those on its way. The warnings are for the task's output. */
export async function orderMounts(
  wanted: readonly PlannedMount[],
  setting: Setting,
  disk: Disk,
): Promise<Result<{ readonly mounts: PlannedMount[]; readonly warnings: string[] }>> {
  const waiting: PlannedMount[] = [...wanted]
  const placed: Placed[] = []
  let moves = 0
  for (let mount = waiting.shift(); mount !== undefined; mount = waiting.shift()) {
    const way = await wayTo(mount.destination, (path) => linkAt(path, placed, setting, disk))
    const mayHideSandbox = mount.role === 'volume' && !setting.needsSandbox
    const hidden = placed.findIndex(
      ({ role, through }) =>
        role !== undefined && through.has(way.place) && !(role === 'sandbox' && mayHideSandbox),
    )
    if (hidden < 0) placed.push({ ...mount, ...way })
    else if (moves++ < wanted.length ** 2) waiting.unshift(mount, ...placed.splice(hidden))
    else
      return err(
        `the mounts at ${mount.destination} and ${placed[hidden]?.destination} hide each other`,
      )
  }
  for (const [index, upper] of placed.entries()) {
    for (const lower of placed.slice(0, index).filter(({ place }) => place === upper.place)) {
      const problem = await clashOf(lower, upper, setting, disk)
      if (problem !== undefined) return err(problem)
    }
  }
  const mounts: PlannedMount[] = []
  for (const [index, { place, through, ...mount }] of placed.entries()) {
    // A covered file must not be mounted. If the host replaced it, the kernel would remove the mount on top.
    const isCovered = placed.slice(index + 1).some((upper) => upper.place === place)
    if (!(isCovered && mount.type === 'bind' && (await isFile(mount.source ?? '', disk))))
      mounts.push(mount)
  }
  return ok({ mounts, warnings: await sandboxWarnings(placed, disk) })
}

/** For two mounts at one place. */
async function clashOf(
  lower: Placed,
  upper: Placed,
  { storage, hasStorageInSandbox }: Setting,
  disk: Disk,
) {
  if (lower.role === 'volume' && upper.role === 'tmpfs')
    return `there is both a volume and a tmpfs at ${upper.destination}`
  const hasStorage =
    lower.role === 'sandbox' ? hasStorageInSandbox : storage.includes(lower.source ?? '')
  if (!hasStorage) return undefined
  const [below, above] = await Promise.all(
    [lower, upper].map(({ source = '' }) => realPath(source, disk)),
  )
  if (below === above) return undefined
  const what = lower.role === 'sandbox' ? 'sandbox' : 'storage'
  return `the mount at ${upper.destination} would hide the ${what} at ${lower.destination}`
}

async function sandboxWarnings(placed: readonly Placed[], disk: Disk): Promise<string[]> {
  const at = placed.findIndex(({ role }) => role === 'sandbox')
  const { place = sandboxPath, through } = placed[at] ?? {}
  const cover = placed
    .slice(at + 1)
    .find((each) => each.place === place || through?.has(each.place))
  if (cover !== undefined)
    return [`the mount at ${cover.destination} hides the sandbox at ${sandboxPath}`]
  const outer = placed.slice(0, at).findLast((each) => isWithin(place, each.place))
  if (outer?.role !== 'volume') return []
  const folder = posix.join(outer.source ?? '', posix.relative(outer.place, place))
  const names = await disk.list(folder).catch(() => [])
  return names.length === 0 ? [] : [`the sandbox hides the files in ${folder}`]
}

/** Layers merge as in overlayfs: anything but a directory hides what is below it. */
async function linkAt(path: string, placed: readonly Placed[], { layers }: Setting, disk: Disk) {
  const outer = placed.findLast(({ place }) => isWithin(path, place))
  if (outer !== undefined && (outer.type !== 'bind' || outer.place === path)) return undefined
  let folders = outer === undefined ? layers.toReversed() : [outer.source ?? '']
  for (const name of posix.relative(outer?.place ?? '/', path).split('/')) {
    const inner: string[] = []
    for (const entry of folders.map((folder) => `${folder}/${name}`)) {
      const { kind } = (await disk.stat(entry).catch(() => undefined)) ?? {}
      if (kind === 'symlink' && inner.length === 0) return disk.readlink(entry)
      if (kind === 'directory') inner.push(entry)
      else if (kind !== undefined) break
    }
    folders = inner
  }
  return undefined
}
