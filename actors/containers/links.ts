/** Follows symbolic links as the kernel does. Names that do not exist count as directories. */
import { posix } from 'node:path'
import type { Disk } from '../../src/runtime/index.ts'

/** As in the kernel. */
const LINKS_MAX = 40

export interface Way {
  /** Where it ends, without links. */
  readonly place: string
  /** The directories in which it looks up a name. A mount on any of them changes the way. */
  readonly through: ReadonlySet<string>
}

/** @param linkAt the target of the link at a path that has no other links */
export async function wayTo(
  path: string,
  linkAt: (path: string) => Promise<string | undefined>,
): Promise<Way> {
  const namesIn = (text: string) => text.split('/').filter((name) => name !== '' && name !== '.')
  const names = namesIn(path)
  const through = new Set<string>()
  let place = '/'
  for (let links = 0; names.length > 0;) {
    through.add(place)
    const next = posix.join(place, names.shift() ?? '')
    const target = await linkAt(next)
    if (target !== undefined && links++ < LINKS_MAX) {
      if (posix.isAbsolute(target)) place = '/'
      names.unshift(...namesIn(target))
    } else place = next
  }
  return { place, through }
}

export type Lookups = Pick<Disk, 'stat' | 'readlink'>

export async function realPath(path: string, disk: Lookups): Promise<string> {
  const linkAt = async (at: string) =>
    (await disk.stat(at))?.kind === 'symlink' ? disk.readlink(at) : undefined
  return (await wayTo(path, linkAt)).place
}

/** Whether a path is that directory, or below it. */
export function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(posix.join(directory, '/'))
}

/** False also for a link that leads nowhere, as /etc/resolv.conf does while its manager is stopped. */
export async function isFile(path: string, disk: Disk): Promise<boolean> {
  const found = await realPath(path, disk)
    .then((place) => disk.stat(place))
    .catch(() => undefined)
  return found?.kind === 'file'
}
