/**
 * Lists all names in volumes. Their task may be running and replacing directories by links, so each name
 * is opened in its open directory, and no link is followed.
 */
import * as fs from 'node:fs'

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = fs.constants
/** The errors of a name that has been removed or replaced since it was listed. */
const raceCodes = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO', 'EAGAIN']

export interface Found {
  readonly volume: string
  readonly path: string
  /** Valid until the next one is found. */
  readonly handle: Buffer
  readonly stat: fs.BigIntStats
}

interface Subdirectory {
  readonly path: string
  readonly descriptor: number
}

/** @param isInUse whether to skip names that vanish */
export function* walk(
  volumes: ReadonlyArray<readonly [volume: string, directory: string]>,
  isInUse: boolean,
): Generator<Found> {
  for (const [volume, directory] of volumes) {
    // Recursion would overflow the call stack in a deep tree.
    const stack = [list(isInUse, volume, '', fs.openSync(directory, O_RDONLY | O_DIRECTORY))]
    try {
      for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
        const { done, value } = top.next()
        if (done) stack.pop()
        else if ('descriptor' in value)
          stack.push(list(isInUse, volume, value.path, value.descriptor))
        else yield value
      }
    } finally {
      for (const each of stack) each.return(undefined)
    }
  }
}

function* list(
  isInUse: boolean,
  volume: string,
  path: string,
  descriptor: number,
): Generator<Found | Subdirectory, void> {
  try {
    const own = `/proc/self/fd/${descriptor}/`
    const stat = fs.fstatSync(descriptor, { bigint: true })
    const directory = { volume, path, handle: Buffer.from(own), stat }
    yield directory
    for (const name of unlessGone(isInUse, () => fs.readdirSync(own, 'latin1'))?.sort() ?? []) {
      const handle = Buffer.from(own + name, 'latin1')
      const inner = path === '' ? name : `${path}/${name}`
      const stat = unlessGone(isInUse, () => fs.lstatSync(handle, { bigint: true }))
      if (stat === undefined) continue
      if (!stat.isDirectory()) {
        yield { volume, path: inner, handle, stat }
        continue
      }
      const next = unlessGone(isInUse, () =>
        fs.openSync(handle, O_RDONLY | O_DIRECTORY | O_NOFOLLOW),
      )
      if (next !== undefined) yield { path: inner, descriptor: next }
    }
  } finally {
    fs.closeSync(descriptor)
  }
}

export function unlessGone<T>(isInUse: boolean, work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (!isInUse || !raceCodes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    return undefined
  }
}

export function keyOf({ dev, ino }: fs.BigIntStats): string {
  return `${dev} ${ino}`
}
