/** Copies the files that the tasks of a run have written from their sandboxes. */
import { createHash } from 'node:crypto'
import { constants, createReadStream } from 'node:fs'
import { mkdir, open, readdir, stat } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { text } from 'node:stream/consumers'
import { ListFiles } from '../../protocol/operator/index.ts'
import type { RunTask } from '../../protocol/work/index.ts'
import { entriesBelow } from '../adapters/storage/tree.ts'
import { attempt } from '../base/attempt.ts'
import { counted } from '../base/counted.ts'
import { forEachAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { followCall } from '../cluster/sandbox.ts'
import { fetchedBy, fetchedRecord, type IsFetched } from '../containers/fetcher/record.ts'
import { cutMode, notePathOf, previousPathOf, stampsPathOf } from '../runtime/output-rotation.ts'
import { readParts } from '../sandbox/sandbox-file.ts'
import { groupSandboxOf, type Sandbox } from '../sandbox/task-files.ts'
import { SHARED } from '../workloads/task-info.ts'
import { isFolderOfTask } from './results-folder.ts'
import { findSandbox } from './sandboxes.ts'

const TASKS_AT_ONCE = 16
/** An agent lists no more entries of a directory. */
const LISTED_MAX = 10_000
const PATHS_SHOWN = 20
const EXAMPLES_SHOWN = 5

const omissions = {
  link: 'symbolic links are left out',
  special: 'pipes, sockets and devices are left out',
  empty: 'empty folders are left out',
  name: 'warning: files and folders whose names are not UTF-8 are left out; let the task pack them',
  rotated: 'warning: the beginning of long output was dropped',
}
type Omission = keyof typeof omissions

/** The omissions that make results incomplete. */
const losses: Partial<Record<Omission, string>> = {
  name: 'some names are not UTF-8',
  rotated: 'its output was rotated; raise --output-max or output_max to keep all of it',
}
const fullDisk = 'the disk of its host was full, so some of its output or files are lost'

/** What one fetch has done, by local paths. */
interface Outcome {
  readonly omitted: Map<Omission, string[]>
  readonly written: Set<string>
  /** They had other content before. */
  readonly replaced: string[]
}

export interface Fetched {
  readonly incomplete: ReadonlyArray<{ readonly index: number; readonly problem: string }>
  /** What was left out or replaced. */
  readonly notes: string[]
}

/** Fills `directory/INDEX` for each task. */
export async function fetchResults(
  client: ClusterClient,
  tasks: readonly RunTask[],
  directory: string,
): Promise<Fetched> {
  const incomplete: Array<Fetched['incomplete'][number]> = []
  const outcome: Outcome = { omitted: new Map(), written: new Set(), replaced: [] }
  await forEachAtOnce(tasks, TASKS_AT_ONCE, async (task) => {
    try {
      await copyTask(client, task, join(directory, `${task.index}`), outcome)
    } catch (error) {
      incomplete.push({ index: task.index, problem: (error as Error).message })
    }
  })
  const notes = [...outcome.omitted].map(
    ([why, paths]) => `${omissions[why]}: ${firstOf(paths, PATHS_SHOWN)}`,
  )
  const warn = (paths: string[], what: string, advice: string) => {
    if (paths.length === 0) return
    const files = counted(paths.length, 'file')
    notes.push(`warning: ${what} ${files}: ${firstOf(paths, EXAMPLES_SHOWN)}. ${advice}`)
  }
  warn(
    outcome.replaced,
    'these results replaced the content of',
    'To keep earlier results, give each run its own directory.',
  )
  warn(
    (await filesOfTasks(directory, tasks)).filter((path) => !outcome.written.has(path)),
    'these results are mixed with',
    'Such files may be from another run or attempt. Remove them, or fetch into a new directory.',
  )
  return { incomplete: incomplete.toSorted((a, b) => a.index - b.index), notes }
}

function firstOf(paths: string[], count: number): string {
  const others = paths.length > count ? ` and ${paths.length - count} more` : ''
  return paths.sort().slice(0, count).join(', ') + others
}

/** In the folders of these tasks and of earlier ones. */
async function filesOfTasks(directory: string, tasks: readonly RunTask[]): Promise<string[]> {
  const own = new Set(tasks.map(({ index }) => `${index}`))
  const files: string[] = []
  for (const name of await readdir(directory).catch(() => [])) {
    const folder = join(directory, name)
    if (!own.has(name) && !isFolderOfTask(directory, name)) continue
    const entries = attempt(() => entriesBelow(folder)) ?? []
    for (const entry of entries) if (entry.isFile()) files.push(join(entry.parentPath, entry.name))
  }
  return files
}

/** Undefined if there is no content to lose, or it cannot be read. */
async function digestOf(path: string): Promise<string | undefined> {
  try {
    if ((await stat(path)).size === 0) return undefined
    const hash = createHash('sha256')
    for await (const part of createReadStream(path)) hash.update(part)
    return hash.digest('hex')
  } catch {
    return undefined
  }
}

/** @throws if its results are incomplete */
async function copyTask(
  client: ClusterClient,
  task: RunTask,
  to: string,
  outcome: Outcome,
): Promise<void> {
  const { omitted } = outcome
  const sandbox = await findSandbox(client, task)
  const group = groupSandboxOf(sandbox, task)
  const problems = new Set<string>()
  const omit = (why: Omission, path: string) => {
    // The task has only a link or a mount point. The files come from the group's sandbox.
    if (group !== undefined && path === SHARED) return
    if (!omitted.has(why)) omitted.set(why, [])
    omitted.get(why)?.push(join(to, path))
    if (losses[why] !== undefined) problems.add(losses[why])
  }
  const copy = { client, to, omit, problems, outcome, isFetched: () => false }
  await copyTree({ ...copy, sandbox }, '.', 0o777)
  if (group !== undefined) await copyTree({ ...copy, sandbox: group }, '.', 0o777, SHARED)
  if (task.state === 'running') throw new Error('it has not ended, and may still write')
  if (problems.size > 0)
    throw new Error(problems.has(fullDisk) ? fullDisk : [...problems].join('; '))
}

interface Copy {
  readonly client: ClusterClient
  readonly sandbox: Sandbox
  readonly to: string
  readonly omit: (why: Omission, path: string) => void
  readonly problems: Set<string>
  readonly outcome: Outcome
  isFetched: IsFetched
}

/**
 * Leaves out sent and downloaded files that are unchanged, and links, which may lead to volumes and secrets.
 * @param allowed the permissions that the directories above leave to a file
 * @param only the one entry to copy; default: all
 */
async function copyTree(
  copy: Copy,
  directory: string,
  allowed: number,
  only?: string,
): Promise<void> {
  const { client, sandbox, to, omit, outcome } = copy
  const { agentId } = sandbox
  const at = (path: string) => ({ agentId, path: posix.join(sandbox.path, path) })
  const { path } = at(directory)
  const { list_files } = await client.agent(agentId, ListFiles, { list_files: { path } })
  const { file_infos: entries = [] } = list_files
  const record = entries.find((each) => posix.basename(each.path) === fetchedRecord)
  if (directory === '.' && record !== undefined) {
    const parts = readParts(followCall({ client, agentId }), { path: at(fetchedRecord).path })
    copy.isFetched = fetchedBy(await text(parts), msOf(record.mtime))
  }
  if (entries.length === 0) omit('empty', directory)
  const names = entries.map((each) => posix.basename(each.path))
  // The agent reads a rotated output together with its previous file.
  const ofRotation = ['stdout', 'stderr']
    .filter((output) => names.includes(output) && names.includes(notePathOf(output)))
    .flatMap((output) => [notePathOf(output), previousPathOf(output)])
    .concat(['stdout', 'stdout.1', 'stderr', 'stderr.1'].map(stampsPathOf))
  for (const { path: given, mode = 0, size = 0, mtime, ctime } of entries) {
    const name = posix.basename(given)
    const own = posix.join(directory, name)
    if (['', '.', '..'].includes(name) || own === fetchedRecord) continue
    if (/^std(out|err)(\.1)?$/.test(own) && mode & cutMode) copy.problems.add(fullDisk)
    if (ofRotation.includes(own) || (only !== undefined && name !== only)) continue
    if (copy.isFetched(own, { size, mtimeMs: msOf(mtime), ctimeMs: msOf(ctime) })) continue
    const kind = mode & constants.S_IFMT
    const readers = allowed & (0o700 | (mode & 0o040 ? 0o070 : 0) | (mode & 0o004 ? 0o007 : 0))
    if (kind === constants.S_IFDIR) await copyTree(copy, own, readers)
    else if (kind === constants.S_IFLNK) omit('link', own)
    else if (kind === constants.S_IFREG) {
      await mkdir(join(to, directory), { recursive: true })
      const local = join(to, own)
      const before = await digestOf(local)
      outcome.written.add(local)
      const permissions = readers & (mode & 0o100 ? 0o777 : 0o666)
      const missing = await copyFile(client, at(own), local, permissions)
      if (before !== undefined && before !== (await digestOf(local))) outcome.replaced.push(local)
      if (missing > 0) omit('rotated', `${own} (${missing} bytes)`)
    } else omit(mode === 0 ? 'name' : 'special', own)
  }
  if (entries.length >= LISTED_MAX)
    throw new Error(`agents list only ${LISTED_MAX} files of a directory; let the task pack them`)
}

function msOf(time: { readonly nanoseconds: number } | undefined): number {
  return (time?.nanoseconds ?? 0) / 1e6
}

/** Resolves with the number of bytes that rotations have removed. */
async function copyFile(client: ClusterClient, from: Sandbox, to: string, mode: number) {
  const file = await open(to, 'w', mode)
  try {
    // An earlier copy may be open to more users. Only its owner can close it, and not on every file system.
    await file.chmod((await file.stat()).mode & (mode | 0o711)).catch(() => {})
    const call = followCall({ client, agentId: from.agentId })
    let missing = 0
    const skipped = (bytes: number) => {
      missing += bytes
    }
    for await (const part of readParts(call, { path: from.path, skipped }))
      await file.appendFile(part)
    return missing
  } finally {
    await file.close()
  }
}
