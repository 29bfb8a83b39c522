/**
 * Files of sandboxes for operators. Nothing outside the directory of one executor's runs is
 * accessible, whatever `..` and symbolic links say. Every component of a path is checked before it
 * is followed. A task could change it after that, so a file is checked again when it is open.
 */
import { posix } from 'node:path'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { readFileBytesMax } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { FileInfo } from '../../../protocol/v1/state.ts'
import { type Disk, DiskError, type FileStat, type Ports } from '../../../src/runtime/index.ts'
import { agentPath } from '../disk/paths.ts'
import type { AgentState } from '../state.ts'
import { Owners } from './owners.ts'

/** Maximum number of links in one path. */
const linksMax = 40
/** Maximum number of entries in a list. */
const entriesMax = 10_000

/** The real path for an operator's path, and the directory that it must stay in. */
interface Located {
  readonly path: string
  readonly within: string
  /** A directory around it that no task can replace. Default: `within` is one. */
  readonly root?: string
}

/** Undefined if the path is not in a sandbox. */
export type Locate = (path: string) => Located | undefined

/**
 * Paths are absolute, or virtual: `/frameworks/F/executors/E/runs/...`, and `/containers/ID/...`
 * for an operator's container.
 */
export function locateIn({ options, info, launched }: AgentState): Locate {
  const root = agentPath(options.work_dir, info.id?.value ?? '')
  return (path) => {
    const [, name = '', rest = ''] = /^\/containers\/([^/]+)(.*)$/s.exec(path) ?? []
    const own = launched.containers.get(name)?.record.run.sandbox
    if (own !== undefined) return { path: posix.normalize(`${own}${rest}`), within: own }
    const asked = posix.normalize(path.startsWith('/frameworks/') ? `${root}${path}` : path)
    const within = runsOf(root, asked)
    return within === undefined ? undefined : { path: asked, within }
  }
}

/** Resolves an operator's path. */
async function resolve(disk: Disk, locate: Locate, path: string): Promise<Result<string, Failure>> {
  const notFound = fail('NOT_FOUND', { kind: 'file', id: path })
  const located = path.includes('\0') ? undefined : locate(path)
  if (located === undefined || !isWithin(located.path, located.within)) return notFound
  const { path: asked, within: runs } = located
  let waiting = asked.slice(runs.length).split('/').filter(Boolean)
  let resolved: string = runs
  for (let links = 0; waiting.length > 0;) {
    const [name = '', ...rest] = waiting
    const next = posix.normalize(`${resolved}/${name}`)
    if (!isWithin(next, runs)) return notFound
    const stat = await disk.stat(next)
    if (stat === undefined) return notFound
    waiting = rest
    if (stat.kind !== 'symlink') {
      resolved = next
      continue
    }
    if (++links > linksMax) return notFound
    const target = await disk.readlink(next)
    const to = posix.resolve(resolved, target)
    if (!isWithin(to, runs)) {
      const message = `${name} is withheld: it is a link to a secret, or to something else outside the sandbox.`
      const details = { ...notFound.error.details, withheld: true }
      return err({ ...notFound.error, message, details })
    }
    waiting = [...to.slice(runs.length).split('/').filter(Boolean), ...rest]
    resolved = runs
  }
  return ok(resolved)
}

/** The directory `.../executors/E/runs` that contains a normalised path. */
function runsOf(root: string, path: string): string | undefined {
  if (!isWithin(path, root)) return undefined
  const [frameworks, framework, executors, executor, runs] = path.slice(root.length + 1).split('/')
  if (frameworks !== 'frameworks' || executors !== 'executors' || runs !== 'runs') return undefined
  return `${root}/frameworks/${framework}/executors/${executor}/runs`
}

function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(`${directory}/`)
}

/** Entries of a directory, by name. */
export async function listFiles(
  { disk, host }: Pick<Ports, 'disk' | 'host'>,
  locate: Locate,
  path: string,
): Promise<Result<FileInfo[], Failure>> {
  return inDirectory(disk, locate, path, async (directory) => {
    const names = (await disk.list(directory)).slice(0, entriesMax)
    const owners = new Owners(host)
    const infos = await Promise.all(
      names.map((name) => describe(disk, owners, `${directory}/${name}`, posix.join(path, name))),
    )
    return infos.flatMap((info) => info ?? [])
  })
}

/** `work` gets a path that stays with the directory, even if a task puts a link in its place. */
export async function inDirectory<T>(
  disk: Disk,
  locate: Locate,
  path: string,
  work: (directory: string) => Promise<T>,
): Promise<Result<T, Failure>> {
  return attempt(path, async () => {
    const resolved = await resolve(disk, locate, path)
    if (!resolved.ok) return resolved
    const held = disk.inDirectoryBelow?.(rootOf(locate, path), resolved.value, work)
    return ok(await (held ?? work(resolved.value)))
  })
}

function rootOf(locate: Locate, path: string): string {
  const { within = '', root = within } = locate(path) ?? {}
  return root
}

async function describe(
  disk: Disk,
  owners: Owners,
  realPath: string,
  path: string,
): Promise<FileInfo | undefined> {
  const stat = await disk.stat(realPath)
  // A name that is not UTF-8 is listed with replacement characters, and no file has that name.
  if (stat === undefined) return posix.basename(path).includes('\uFFFD') ? { path } : undefined
  const { links: nlink, size, mtimeMs, ctimeMs, mode } = stat
  const timeOf = (ms: number) => ({ nanoseconds: Math.round(ms) * 1_000_000 })
  const times = { mtime: timeOf(mtimeMs), ...(ctimeMs !== undefined && { ctime: timeOf(ctimeMs) }) }
  return { path, nlink, size, ...times, mode, ...(await owners.of(stat)) }
}

export interface FilePart {
  /** Size of the whole file, in bytes. */
  readonly size: number
  readonly offset: number
  readonly data: Uint8Array
}

export interface PartRequest {
  readonly path: string
  readonly offset: number
  readonly length?: number
}

/** The offset of a part that was requested by other means. */
export type StartOffset = (realPath: string, file: FileStat) => number

/** At most `bytesMax` bytes from `offset` on; none beyond the end. */
export async function readFile(
  disk: Disk,
  locate: Locate,
  { path, offset: asked, length = Number.POSITIVE_INFINITY }: PartRequest,
  {
    bytesMax = readFileBytesMax,
    begins,
  }: { bytesMax?: number; begins?: StartOffset | undefined } = {},
): Promise<Result<FilePart, Failure>> {
  return attempt(path, async () => {
    const resolved = await resolve(disk, locate, path)
    if (!resolved.ok) return resolved
    const stat = await disk.stat(resolved.value)
    if (stat?.kind !== 'file') return fail('NOT_FOUND', { kind: 'file', id: path })
    const offset = begins?.(resolved.value, stat) ?? asked
    const file = await (disk.openBelow?.(rootOf(locate, path), resolved.value) ??
      disk.open(resolved.value, 'read'))
    try {
      const size = await file.size()
      const wanted = Math.max(0, Math.min(length, bytesMax, size - offset))
      const data = wanted === 0 ? new Uint8Array(0) : await file.read(offset, wanted)
      return ok({ size, offset, data })
    } finally {
      await file.close()
    }
  })
}

/** Errors of a file are reported to the operator; any other error is a bug. */
async function attempt<T>(
  path: string,
  work: () => Promise<Result<T, Failure>>,
): Promise<Result<T, Failure>> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return fail('NOT_FOUND', { kind: 'file', id: path })
  }
}
