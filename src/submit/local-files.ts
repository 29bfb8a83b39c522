/** Reads the files and folders that documents name in `files` and `module`, and sends them to the scheduler. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { roleOfName } from '../../protocol/work/names.ts'
import {
  FILES_BYTES_MAX,
  FILES_COUNT_MAX,
  PACKED_NAME,
  type PackedEntry,
  packEntries,
} from '../../protocol/work/task-files.ts'
import { usage } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { type ModuleFiles, moduleFiles, type Source } from '../modules/files.ts'
import { runningPart } from '../modules/folder.ts'
import { isFile } from '../modules/typescript.ts'
import { localModuleOf } from '../workloads/module.ts'
import { mapDocuments } from '../workloads/sources.ts'
import type {
  JobDocument,
  ServiceDocument,
  TaskDocument,
  WorkloadDocuments,
} from '../workloads/spec.ts'
import { substituteAll, type Variables } from '../workloads/substitution.ts'
import { isLocal, mapFiles } from '../workloads/task-files.ts'
import { tomlKey } from '../workloads/toml-text.ts'
import { type FileToSend, fileToSend, sendFile } from './sending.ts'

type Document = ServiceDocument | JobDocument

/** Where a task finds the module that was beside its document. */
const MODULE_FOLDER = 'module'

/** Documents whose sources are addresses, and what must be sent for them. */
export interface PackedWork<Documents = Partial<WorkloadDocuments>> {
  readonly documents: Documents
  /** With the name of the service or job. */
  readonly files: ReadonlyArray<readonly [name: string, file: FileToSend]>
}

/** @throws CommandError USAGE with a line for each source that cannot be used */
export async function packFiles<Documents extends Partial<WorkloadDocuments>>(
  given: Documents,
): Promise<PackedWork<Documents>> {
  const modules = await findModules(given)
  const files: Array<readonly [string, FileToSend]> = []
  const problems: string[] = []
  const documents = mapDocuments(given, (document, kind, name) => {
    const room = { bytes: FILES_BYTES_MAX, count: FILES_COUNT_MAX }
    const send = (entries: readonly PackedEntry[], place: string) => {
      const packed = fileToSend(packEntries(entries), PACKED_NAME, place)
      files.push([name, packed])
      return packed.address
    }
    const sent = mapFiles<Document, TaskDocument>(document, (file, path, task) => {
      const { source, content = '', substitute } = file
      if (source !== undefined && !isLocal(source)) return file
      const place = [kind, name, ...path].map(tomlKey).join('.')
      try {
        const entries =
          source === undefined ? [{ path: '', data: Buffer.from(content) }] : read(source, room)
        const tried = substitute ? substituteAll(entries, variablesOf(document, task)) : undefined
        if (tried?.ok === false) throw new Error(`${source ?? 'content'}${tried.error}`)
        return source === undefined ? file : { ...file, source: send(entries, place) }
      } catch (error) {
        problems.push(`${place}: ${(error as Error).message}`)
        return file
      }
    })
    const module = localModuleOf(document)
    if (module === undefined) return sent
    const place = [kind, name, 'module'].map(tomlKey).join('.')
    try {
      if (Object.hasOwn(sent.files ?? {}, MODULE_FOLDER))
        throw new Error(`it is sent as "${MODULE_FOLDER}", so files cannot have that path too`)
      const found = modules.get(document)
      if (found instanceof Error) throw found
      const address = send(readModule(module, found, room), place)
      const files = { ...sent.files, [MODULE_FOLDER]: address }
      return { ...sent, module: posix.join(MODULE_FOLDER, found?.main ?? ''), files }
    } catch (error) {
      problems.push(`${place}: ${(error as Error).message}`)
      return sent
    }
  })
  if (problems.length > 0)
    throw usage(problems.join('\n'), 'docs/run/files.md describes the field.')
  return { documents, files }
}

/** The files of each module that is named by its entry file, or why they cannot be sent. */
async function findModules({ service = {}, job = {} }: Partial<WorkloadDocuments>) {
  const modules = new Map<Document, ModuleFiles | Error>()
  for (const document of [...Object.values(service), ...Object.values(job)]) {
    const module = localModuleOf(document)
    if (module === undefined || !isFile(module)) continue
    const hasPackages =
      'NODE_PATH' in document.env ||
      Object.keys(document.files ?? {}).some((path) => path.includes('node_modules'))
    modules.set(document, await moduleFiles(module, hasPackages).catch((error: Error) => error))
  }
  return modules
}

/** What a service or job may still have. */
interface Room {
  bytes: number
  count: number
}

function readModule(module: string, found: ModuleFiles | undefined, room: Room): PackedEntry[] {
  if (found !== undefined)
    return read(module, room, found.sources, 'import fewer packages, or get its data with fetch')
  try {
    return read(module, { ...room })
  } catch (error) {
    if (!existsSync(module)) throw error
    // The whole folder is too large, or has a link that cannot be followed.
    const advice = 'name its entry file as the module, so that only the code in use is sent'
    return read(module, room, runningPart(module).sources, advice)
  }
}

/**
 * Links are followed, because their targets are not on the agents. Times and owners are left out, so
 * that the same files make the same version on every machine.
 * @param sources by the paths that they get; default: all of `root`
 * @param advice what to do if there is no room
 */
function read(
  root: string,
  room: Room,
  sources: ReadonlyMap<string, Source> = new Map([['', root]]),
  advice = 'put more into an image, or use fetch',
): PackedEntry[] {
  const entries = new Map<string, PackedEntry>()
  const tooMuch = (limit: string) =>
    new Error(`${root} exceeds the limit of ${limit} for a service or job; ${advice}`)
  const enter = (path: string, bytes = 0, contents: () => Partial<PackedEntry> = () => ({})) => {
    const folder = path.replace(/\/?[^/]*$/, '')
    if (path !== '' && !entries.has(folder)) enter(folder)
    if (--room.count < 0) throw tooMuch(`${FILES_COUNT_MAX} files and folders`)
    room.bytes -= bytes
    if (room.bytes < 0) throw tooMuch(`${FILES_BYTES_MAX / 2 ** 20} MiB of files`)
    entries.set(path, { path, ...contents() })
  }
  const add = (path: string, source: Source, above: readonly string[]) => {
    if (typeof source !== 'string') return enter(path, source.length, () => ({ data: source }))
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats === undefined) throw new Error(`${source} does not exist`)
    if (stats.isFile())
      return enter(path, stats.size, () => ({
        data: readFileSync(source),
        ...((stats.mode & 0o100) !== 0 && { executable: true }),
      }))
    if (!stats.isDirectory()) throw new Error(`${source} is not a file or a folder`)
    const real = realpathSync(source)
    if (above.includes(real)) throw new Error(`${source} is a link to a folder above it`)
    enter(path)
    for (const name of readdirSync(source).sort())
      add(posix.join(path, name), join(source, name), [...above, real])
  }
  // The same order as in a walk of the folders.
  const keyOf = (path: string) => path.replaceAll('/', '\0')
  for (const [path, source] of [...sources].sort(([a], [b]) => (keyOf(a) < keyOf(b) ? -1 : 1)))
    add(path, source, [])
  return [...entries.values()]
}

/** Sends what the scheduler does not have yet. */
export async function sendFiles(client: ClusterClient, { files }: PackedWork): Promise<void> {
  const distinct = new Map(files.map((each) => [`${roleOfName(each[0])} ${each[1].sha256}`, each]))
  for (const [name, file] of distinct.values()) await sendFile(client, name, file)
}

/** Their values are not known yet, so they are empty. */
function variablesOf(document: ServiceDocument | JobDocument, task: TaskDocument): Variables {
  const hasOwn = document.port_variables !== false
  const ports = hasOwn ? Object.keys(document.ports) : []
  const names = [
    ...Object.keys(task.env),
    ...Object.keys(task.secrets ?? {}),
    ...['MESOS_SANDBOX', ...(hasOwn ? ['HOST'] : [])],
    ...(ports.length > 0 ? ['PORT'] : []),
    ...ports.flatMap((port, index) => [`PORT${index}`, `PORT_${upper(port)}`]),
  ]
  // Which of the scheduler's own exist depends on the launch, so the agent checks those.
  const isKnown = (name: string) => names.includes(name) || name.startsWith('MESETA_')
  return { names, valueOf: (name) => (isKnown(name) ? '' : undefined) }
}

function upper(name: string): string {
  return name.toUpperCase().replaceAll('-', '_')
}
