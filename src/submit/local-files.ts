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
import { warnOnce } from '../base/input/warn-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { moduleFiles } from '../modules/files.ts'
import { folderFiles } from '../modules/folder.ts'
import type { Source } from '../modules/module-files.ts'
import { needsState } from '../modules/state-need.ts'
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
import { isBelow, isLocal, mapFiles, normalPath } from '../workloads/task-files.ts'
import { tomlKey } from '../workloads/toml-text.ts'
import { attachedData } from './attached-files.ts'
import { noteModuleFiles, warnOfPrivateFiles } from './module-notes.ts'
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
  const files: Array<readonly [string, FileToSend]> = []
  const problems: string[] = []
  const withModules: Array<{ document: Document; kind: string; name: string; room: Room }> = []
  const sendPacked = (name: string, data: Uint8Array, place: string) => {
    const packed = fileToSend(data, PACKED_NAME, place)
    files.push([name, packed])
    return packed.address
  }
  const send = (name: string, entries: readonly PackedEntry[], place: string) =>
    sendPacked(name, packEntries(entries), place)
  const documents = mapDocuments(given, (document, kind, name) => {
    const room = { bytes: FILES_BYTES_MAX, count: FILES_COUNT_MAX }
    const sent = mapFiles<Document, TaskDocument>(document, (file, path, task) => {
      const { source, content = '', substitute } = file
      if (source !== undefined && !isLocal(source)) return file
      const place = [kind, name, ...path].map(tomlKey).join('.')
      const attached = attachedData(source ?? '')
      if (attached !== undefined) return { ...file, source: sendPacked(name, attached, place) }
      try {
        const walked = source === undefined ? undefined : walk(source, room)
        if (walked !== undefined && document.module !== undefined)
          warnOfPrivateFiles(`${kind} ${name}`, localFilesOf(walked).values())
        const entries = walked ? entriesOf(walked) : [{ path: '', data: Buffer.from(content) }]
        const tried = substitute ? substituteAll(entries, variablesOf(document, task)) : undefined
        if (tried?.ok === false) throw new Error(`${source ?? 'content'}${tried.error}`)
        return source === undefined ? file : { ...file, source: send(name, entries, place) }
      } catch (error) {
        problems.push(`${place}: ${(error as Error).message}`)
        return file
      }
    })
    if (localModuleOf(sent) !== undefined) withModules.push({ document: sent, kind, name, room })
    return sent
  })
  const packed = new Map<Document, Document>()
  let advice = 'docs/run/files.md describes the field.'
  for (const { document, kind, name, room } of withModules) {
    const place = [kind, name, 'module'].map(tomlKey).join('.')
    try {
      const lack = kind === 'service' ? await lackOfState(document as ServiceDocument) : undefined
      if (lack !== undefined) {
        advice = 'docs/develop/entities.md describes these fields.'
        throw new Error(lack)
      }
      const { main, entries } = await readModule(document, `${kind} ${name}`, room)
      const files = { ...document.files, [MODULE_FOLDER]: send(name, entries, place) }
      const sent = { ...document, module: posix.join(MODULE_FOLDER, main), files }
      // The files that it names are in `files` now.
      Reflect.deleteProperty(sent, 'module_include')
      packed.set(document, sent)
    } catch (error) {
      problems.push(`${place}: ${(error as Error).message}`)
    }
  }
  if (problems.length > 0) throw usage(problems.join('\n'), advice)
  return { documents: mapDocuments(documents, (each) => packed.get(each) ?? each), files }
}

/** Says what to add if every instance would fail at its start, for lack of a replicated state. */
async function lackOfState({ module = '', state_replicas, storage }: ServiceDocument) {
  if (state_replicas !== undefined || !isFile(module) || !(await needsState(module)))
    return undefined
  const lines = `${storage === undefined ? 'storage = "1GB" and ' : ''}state_replicas = 1`
  return `it keeps entities or a replicated state, so add ${lines} to the service. To survive the loss of a host, set state_replicas and count to 3`
}

/** What a service or job may still have. */
interface Room {
  bytes: number
  count: number
}

/** @param subject as in `service shop` */
async function readModule(document: Document, subject: string, room: Room) {
  const { module = '', module_include: include = [], env, files = {} } = document
  const paths = Object.keys(files)
  if (paths.includes(MODULE_FOLDER))
    throw new Error(`it is sent as "${MODULE_FOLDER}", so files cannot have that path too`)
  if (!existsSync(module)) throw new Error(`${module} does not exist`)
  const isFolder = !isFile(module)
  const fits = (sources: ReadonlyMap<string, Source>) => {
    try {
      return walk(module, { ...room }, sources).size > 0
    } catch {
      // It is too large, or has a link that cannot be followed.
      return false
    }
  }
  const warn = (text: string) => warnOnce(`${subject} ${text}`)
  const inSandbox = [...paths, ...mountedPaths(document)]
  const found = isFolder
    ? folderFiles(module, { include, fits, warn })
    : await moduleFiles(module, {
        include,
        hasPackages: 'NODE_PATH' in env || paths.some((path) => path.includes('node_modules')),
        usesSandbox: inSandbox.length > 0 || Boolean(document.fetch?.length || document.init),
        provides(path) {
          const wanted = posix.join(MODULE_FOLDER, path)
          return inSandbox.some(
            (each) => each === wanted || isBelow(wanted, each) || isBelow(each, wanted),
          )
        },
        fits,
        warn,
      })
  const advice = isFolder
    ? 'name its entry file as the module, so that only the code in use is sent'
    : `${include.length > 0 ? 'put less into module_include, ' : ''}import fewer packages, or get its data with fetch${largestOf(found.sources)}`
  const walked = walk(module, room, found.sources, advice)
  noteModuleFiles(subject, found, localFilesOf(walked))
  return { main: found.main, entries: entriesOf(walked) }
}

function largestOf(sources: ReadonlyMap<string, Source>): string {
  const sizeOf = (source: Source) =>
    typeof source === 'string'
      ? (statSync(source, { throwIfNoEntry: false })?.size ?? 0)
      : source.length
  const [path, bytes] = [...sources]
    .map(([path, source]) => [path, sizeOf(source)] as const)
    .reduce((largest, each) => (each[1] > largest[1] ? each : largest))
  return `. Its largest file is ${path}, with ${(bytes / 2 ** 20).toFixed(1)} MiB`
}

/** Those of its storage, volumes and secret files. */
function mountedPaths(document: Document): string[] {
  const { volumes = [], secrets = {}, storage = {} } = document
  return [
    ...volumes.map((volume) => volume.split(':')[1] ?? ''),
    ...Object.keys(secrets).filter((name) => name.includes('/')),
    ...Object.keys(storage),
  ].map(normalPath)
}

/** A folder has no source. */
interface WalkedFile {
  readonly source?: Source
  readonly executable?: true
}

type Walked = ReadonlyMap<string, WalkedFile>

function localFilesOf(walked: Walked): Map<string, string> {
  return new Map(
    [...walked].flatMap(([path, { source }]) =>
      typeof source === 'string' ? [[path, source]] : [],
    ),
  )
}

function entriesOf(walked: Walked): PackedEntry[] {
  return [...walked].map(([path, { source, executable }]) => ({
    path,
    ...(source !== undefined && {
      data: typeof source === 'string' ? readFileSync(source) : source,
    }),
    ...(executable && { executable }),
  }))
}

/**
 * Links are followed, because their targets are not on the agents. Times and owners are left out, so
 * that the same files make the same version on every machine.
 * @param sources by the paths that they get; default: all of `root`
 * @param advice what to do if there is no room
 */
function walk(
  root: string,
  room: Room,
  sources: ReadonlyMap<string, Source> = new Map([['', root]]),
  advice = 'put more into an image, or use fetch',
): Walked {
  const entries = new Map<string, WalkedFile>()
  const tooMuch = (limit: string) =>
    new Error(`${root} exceeds the limit of ${limit} for a service or job; ${advice}`)
  const enter = (path: string, bytes = 0, file: WalkedFile = {}) => {
    const folder = path.replace(/\/?[^/]*$/, '')
    if (path !== '' && !entries.has(folder)) enter(folder)
    if (--room.count < 0) throw tooMuch(`${FILES_COUNT_MAX} files and folders`)
    room.bytes -= bytes
    if (room.bytes < 0) throw tooMuch(`${FILES_BYTES_MAX / 2 ** 20} MiB of files`)
    entries.set(path, file)
  }
  const add = (path: string, source: Source, above: readonly string[]) => {
    if (typeof source !== 'string') return enter(path, source.length, { source })
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats === undefined) throw new Error(`${source} does not exist`)
    if (stats.isFile())
      return enter(path, stats.size, {
        source,
        ...((stats.mode & 0o100) !== 0 && { executable: true }),
      })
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
  return entries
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
