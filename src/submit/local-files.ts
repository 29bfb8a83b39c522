/** Reads the files and folders that documents name in `files` and `module`, and sends them to the scheduler. */
import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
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
import { localModuleOf } from '../workloads/module.ts'
import { mapDocuments } from '../workloads/sources.ts'
import type {
  JobDocument,
  ServiceDocument,
  TaskDocument,
  WorkloadDocuments,
} from '../workloads/spec.ts'
import { substituteAll, type Variables } from '../workloads/substitution.ts'
import { isBelow, isLocal, mapFiles } from '../workloads/task-files.ts'
import { tomlKey } from '../workloads/toml-text.ts'
import { moduleFiles } from './module-files.ts'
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
export function packFiles<Documents extends Partial<WorkloadDocuments>>(
  given: Documents,
): PackedWork<Documents> {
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
      const { root, main, paths } = moduleFiles(module)
      const address = send(read(root, room, paths), place)
      const files = { ...sent.files, [MODULE_FOLDER]: address }
      return { ...sent, module: posix.join(MODULE_FOLDER, main), files }
    } catch (error) {
      problems.push(`${place}: ${(error as Error).message}`)
      return sent
    }
  })
  if (problems.length > 0)
    throw usage(problems.join('\n'), 'docs/run/files.md describes the field.')
  return { documents, files }
}

/**
 * Links are followed, because their targets are not on the agents. Times and owners are left out, so
 * that the same files make the same version on every machine.
 * @param room what the service or job may still have
 * @param only the files below `root` to take; default: all
 */
function read(
  root: string,
  room: { bytes: number; count: number },
  only?: readonly string[],
): PackedEntry[] {
  const isTaken = (path: string) =>
    only?.some((each) => each === path || isBelow(each, path)) ?? true
  const entries: PackedEntry[] = []
  const add = (path: string, above: readonly string[]) => {
    const source = join(root, path)
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats === undefined) throw new Error(`${source} does not exist`)
    if (--room.count < 0) throw tooMuch(root, `${FILES_COUNT_MAX} files and folders`)
    if (stats.isFile()) {
      room.bytes -= stats.size
      if (room.bytes < 0) throw tooMuch(root, `${FILES_BYTES_MAX / 2 ** 20} MiB of files`)
      const data = readFileSync(source)
      entries.push({ path, data, ...((stats.mode & 0o100) !== 0 && { executable: true }) })
      return
    }
    if (!stats.isDirectory()) throw new Error(`${source} is not a file or a folder`)
    const real = realpathSync(source)
    if (above.includes(real)) throw new Error(`${source} is a link to a folder above it`)
    entries.push({ path })
    const below = readdirSync(source)
      .sort()
      .map((name) => posix.join(path, name))
    for (const each of below.filter(isTaken)) add(each, [...above, real])
  }
  add('', [])
  return entries
}

function tooMuch(source: string, limit: string): Error {
  return new Error(
    `${source} exceeds the limit of ${limit} for a service or job; put more into an image, or use fetch`,
  )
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
