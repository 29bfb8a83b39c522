/** Tells whose data a saved file has, so that a mistyped name replaces neither a file nor data. */
import * as fs from 'node:fs'
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import { CommandError } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { homesOf, readNamedStorage } from '../submit/storage.ts'
import { timestampWithZone } from '../terminal/times.ts'
import { storageOfSubject } from './data/part.ts'
import { originOfState } from './state-file.ts'
import type { Description } from './storage/description.ts'
import { readProject } from './storage/project.ts'
import { describeArchive } from './storage/reading.ts'

/** A full name, and the index of an instance. The name is empty for a packed directory. */
type Subject = Pick<Description, 'service' | 'index'>

/** Whether a save would replace a file with contents, without having been told to. */
export function needsCheck(path: string, { force }: { readonly force: boolean }): boolean {
  return !force && Boolean(fs.statSync(path, { throwIfNoEntry: false })?.size)
}

/**
 * Lets a save replace only an empty file, or an earlier save of the same data.
 * @param isEarlierSave may throw a CommandError for a file of another kind
 * @throws CommandError CONFLICT
 */
export function requireReplaceable(
  path: string,
  { force }: { readonly force: boolean },
  what: string,
  isEarlierSave: (path: string) => boolean,
): void {
  if (!needsCheck(path, { force })) return
  try {
    if (isEarlierSave(path)) return
  } catch (error) {
    const isUnreadable = (error as NodeJS.ErrnoException).syscall !== undefined
    if (!(error instanceof CommandError || isUnreadable)) throw error
  }
  throw new CommandError(
    'CONFLICT',
    `${path} exists, and is not an earlier save of ${what}`,
    'Choose another file, or overwrite it with --force.',
  )
}

/** @param folders the volumes of the subject */
export function isArchiveOf(path: string, subject: Subject, folders: readonly string[]): boolean {
  const description = describeArchive(path)
  const owners = folders.map((folder) => ownerOf(subject, folder))
  return description.volumes.every(({ folder }) => owners.includes(ownerOf(description, folder)))
}

/**
 * After a wipe, the same names stand for other data, and the file may be the only copy of the former.
 * @param subject whose data the archive has, as this client names it
 * @throws CommandError CONFLICT
 */
export async function requireSameVolumes(
  client: ClusterClient,
  path: string,
  subject: Subject,
  { saved, volumes }: Pick<Description, 'saved' | 'volumes'>,
): Promise<void> {
  const { all, fullName } = await readNamedStorage(client)
  for (const { folder } of volumes) {
    const storage = storageOfSubject(folder)
    const named = storage && fullName(qualifyName(storage, roleOfName(subject.service)))
    const present = named
      ? all.find(({ name }) => name === named)?.location
      : (await homesOf(client, subject.service)).find(({ index }) => index === subject.index)
    if (present === undefined || (present.created_ms ?? 0) > Date.parse(saved))
      throw new CommandError(
        'CONFLICT',
        `${path} was ${originText(ownerOf(subject, folder), saved)}, and the cluster no longer has that data`,
        'The file may be the only copy. Restore it, choose another file, or overwrite it with --force.',
      )
  }
}

export function isProjectFileOf(path: string, role: string): boolean {
  return readProject(path)?.project === role
}

/** @param service empty for a folder. Like a file that names no service, it fits any. */
export function isStateFileOf(path: string, service: string): boolean {
  const descriptor = fs.openSync(path, 'r')
  try {
    return !areOtherServices(originOfState(descriptor, path)?.service ?? '', service)
  } finally {
    fs.closeSync(descriptor)
  }
}

export function areOtherServices(saved: string, target: string): boolean {
  return saved !== '' && target !== '' && saved !== target
}

/**
 * Whose data a volume is, as in `instance 0 of shop/db`. Named storage is the same storage, whichever
 * service it was saved with.
 */
export function ownerOf({ service, index }: Subject, folder: string): string {
  if (service === '') return 'a packed directory'
  const name = (storageOfSubject(service) ?? service).replace(/^\*\//, '')
  const storage = storageOfSubject(folder)
  if (storage === undefined) return `instance ${index} of ${name}`
  return `the storage ${qualifyName(storage, roleOfName(name))}`
}

/** @param saved ISO 8601 */
export function originText(source: string, saved: string): string {
  const ms = Date.parse(saved)
  return `saved from ${source}${Number.isNaN(ms) ? '' : ` on ${timestampWithZone(ms)}`}`
}

export function otherSource(file: string, origin: string, target: string): CommandError {
  return new CommandError(
    'CONFLICT',
    `${file} was ${origin}, and not from ${target}`,
    'Nothing has changed. To restore it there anyway, add --other-source.',
  )
}
