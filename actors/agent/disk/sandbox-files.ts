/** Measures and empties one sandbox. That of a task group contains the sandboxes of its tasks. */
import { mebibyte } from '../../../src/base/bytes.ts'
import { type Disk, recordSuffixes } from '../../../src/runtime/index.ts'
import { notePathOf, previousPathOf } from '../../../src/runtime/output-rotation.ts'
import { bytesOf } from './gain.ts'
import { namesIn } from './paths.ts'

/** For each measurement. The tasks need the disk too. */
const FILES_MAX = 200_000
/** The end of an output that stays when the agent cuts it. */
const KEPT_BYTES = mebibyte

const outputs = ['stdout', 'stderr']
const ofOutputs = outputs.flatMap((name) => [name, previousPathOf(name), notePathOf(name)])

/** Follows no links, so volumes do not count. */
export async function bytesIn(disk: Disk, roots: readonly string[]): Promise<number> {
  const paths = roots.slice(-FILES_MAX)
  let bytes = 0
  for (const path of paths) {
    const stat = await disk.stat(path).catch(() => undefined)
    if (stat === undefined) continue
    bytes += bytesOf(stat)
    const names = stat.kind === 'directory' ? await disk.list(path).catch(() => []) : []
    for (const name of names.slice(0, FILES_MAX - paths.length)) paths.push(`${path}/${name}`)
  }
  return Math.round(bytes)
}

/** Includes what its running tasks have changed in their images. */
export async function sandboxBytes(disk: Disk, sandbox: string): Promise<number> {
  const setup = sandbox + recordSuffixes.setup
  const members = (await namesIn(`${setup}/containers`, disk))
    .filter((name) => name.endsWith(recordSuffixes.setup))
    .map((name) => `${setup}/containers/${name}`)
  return bytesIn(disk, [sandbox, ...[setup, ...members].map((each) => `${each}/upper`)])
}

export interface Output {
  readonly sandbox: string
  readonly path: string
  /** What a cut would give back. */
  readonly bytes: number
}

export async function longOutputs(disk: Disk, sandbox: string): Promise<Output[]> {
  const found: Output[] = []
  for (const folder of [sandbox, ...(await membersOf(disk, sandbox))]) {
    for (const name of outputs) {
      const path = `${folder}/${name}`
      if ((await disk.stat(path))?.kind !== 'file') continue
      const bytes = (await bytesIn(disk, [path, previousPathOf(path)])) - KEPT_BYTES
      if (bytes > KEPT_BYTES) found.push({ sandbox, path, bytes })
    }
  }
  return found
}

/** Keeps the end of the output, and marks it, so that `--results` fails. */
export function cutOutput(disk: Disk, { sandbox, path }: Omit<Output, 'bytes'>): Promise<void> {
  return disk.cutOutput?.(sandbox, path, KEPT_BYTES) ?? Promise.resolve()
}

/** Removes all but the ends of the outputs. No process of the sandbox may run. */
export async function emptySandbox(disk: Disk, sandbox: string): Promise<void> {
  const members = await membersOf(disk, sandbox)
  for (const folder of [sandbox, ...members]) {
    const isGroup = folder === sandbox && members.length > 0
    for (const name of await disk.list(folder)) {
      const path = `${folder}/${name}`
      const { kind } = (await disk.stat(path)) ?? {}
      const isOutput = kind === 'file' && ofOutputs.includes(name)
      if (isOutput && outputs.includes(name))
        await cutOutput(disk, { sandbox, path }).catch(() => disk.removeTree(path))
      // The links in `tasks` lead to the members.
      if (!isOutput && !(isGroup && ['containers', 'tasks'].includes(name)))
        await disk.removeTree(path)
    }
  }
}

/** A task may have a folder of that name too, but only a group has the links to it. */
async function membersOf(disk: Disk, sandbox: string): Promise<string[]> {
  const [link] = await namesIn(`${sandbox}/tasks`, disk)
  if (link === undefined || (await disk.stat(`${sandbox}/tasks/${link}`))?.kind !== 'symlink')
    return []
  const members: string[] = []
  for (const name of await namesIn(`${sandbox}/containers`, disk)) {
    const path = `${sandbox}/containers/${name}`
    if ((await disk.stat(path))?.kind === 'directory') members.push(path)
  }
  return members
}
