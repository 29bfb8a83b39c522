/** A second service for the data of a backup, which shares no data and no clients with the first. */
import { ApplyWork, ScaleService, volumeLabelPrefix } from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../../protocol/work/names.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { mapValues } from '../../base/map-values.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { localAuthor } from '../../submit/applying.ts'
import { callScheduler, describeService, inAllRoles, unlessMissing } from '../../submit/client.ts'
import { sendFile } from '../../submit/sending.ts'
import { homesOf, listNamedStorage } from '../../submit/storage.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { type Storage, usesStorage } from '../../workloads/storage.ts'
import { COMPOSE_PROJECT_LABEL } from '../../workloads/task-spec.ts'
import { writtenPaths } from '../../workloads/written-paths.ts'
import { documentIn, sentFilesIn } from '../documents.ts'
import type { Contents, Part } from '../file.ts'
import { namedStorageOf } from './coverage.ts'
import { type SavedData, storageOfSubject } from './part.ts'
import { type FileRestore, restoreParts } from './restore/from-file.ts'
import { unfinishedRestore } from './unrestored.ts'

/** For named storage whose size no document gives, and which no longer exists. MB. */
const defaultSize = 1024

/**
 * Restores the parts of one service into another, which it creates unless that exists.
 * Resolves with its full name, and the parts that are not restored.
 */
export async function restoreAs(
  given: string,
  backup: Contents,
  all: readonly Part[],
  restore: FileRestore,
): Promise<{ readonly service: string; readonly failed: Part[] }> {
  // The copy gets no instance that the original had scaled away.
  const inUse = all.filter(({ content }) => !(content as SavedData).idle)
  const parts = inUse.length > 0 ? inUse : all
  const client = inAllRoles(restore.client)
  const saved = parts.map(({ content }) => content as SavedData)
  const { service: source } = saved[0] as SavedData
  if (storageOfSubject(source) !== undefined)
    throw usage(
      `--as: ${source} is named storage, and not a service`,
      `"meseta backup extract FILE ${source}" gets its files, which "meseta storage restore" reads.`,
    )
  // A service with a state may also have files. It must run to load the state.
  const kind = saved.find((each) => each.source !== 'storage')?.source ?? 'storage'
  const service = nameBeside(source, given)
  const live = (await unlessMissing(describeService(client, source)))?.document
  const original = (live as ServiceDocument | undefined) ?? documentIn(backup, source)
  const storageName = (name: string) => `${shortName(service)}.${name}`
  const rename = (folder: string) =>
    folder.startsWith('@') ? `@${storageName(folder.slice(1))}` : folder
  const existing = await unlessMissing(describeService(client, service))
  if (existing !== undefined) {
    const document = existing.document as ServiceDocument
    requireOwnData(service, document)
    const theirs = original ? namedStorageOf(source, original) : []
    const shared = namedStorageOf(service, document).find((each) => theirs.includes(each))
    if (shared !== undefined)
      throw new CommandError('CONFLICT', `${service} shares the storage ${shared} with ${source}`)
    const into = { service, rename, isNew: false }
    const failed = await restoreParts(parts, { ...restore, client, into })
    return { service, failed }
  }
  if (original === undefined)
    throw new CommandError(
      'NOT_FOUND',
      `neither the cluster nor the backup has the document of ${source}`,
    )
  requireOwnData(source, original)
  const allNamed = await listNamedStorage(client)
  const sizeOf = (name: string) =>
    allNamed.find((each) => each.name === qualifyName(name, roleOfName(source)))?.size ??
    defaultSize
  const copy = copyOf(original, storageName, sizeOf)
  const isTaken = allNamed.some(
    ({ name, location }) => location && namedStorageOf(service, copy).includes(name),
  )
  if (isTaken || (await homesOf(client, service)).length > 0)
    throw new CommandError(
      'CONFLICT',
      `a removed service ${service} has left its data`,
      `Choose another name, or delete that data: meseta service wipe ${service} --yes`,
    )
  const count = Math.max(original.state_replicas ?? 1, ...saved.map(({ index = 0 }) => index + 1))
  // The scheduler deletes the module and the files of a removed service.
  for (const file of live === undefined ? sentFilesIn(backup, source, original) : [])
    await sendFile(client, service, file)
  // Its storage must be filled before its first start.
  const work = { service: { [service]: { ...copy, count: kind === 'storage' ? 0 : count } } }
  await callScheduler(client, ApplyWork, { apply_work: { work, author: localAuthor() } })
  restore.terminal.note(`created the service ${service}, without routes`)
  const into = { service, rename, isNew: true }
  const noteUnfinished = async () =>
    restore.terminal.note(await unfinishedCopyNote(client, service, kind))
  const failed = await restoreParts(parts, { ...restore, client, into }).catch(async (error) => {
    await noteUnfinished()
    throw error
  })
  if (failed.length > 0) await noteUnfinished()
  else if (kind === 'storage')
    await callScheduler(client, ScaleService, { scale_service: { name: service, count } })
  return { service, failed }
}

async function unfinishedCopyNote(
  client: ClusterClient,
  service: string,
  kind: SavedData['source'],
): Promise<string> {
  const remove = `meseta service rm ${service} && meseta service wipe ${service} --yes`
  const stays = `The service ${service} stays, without the data of the backup`
  if (kind === 'storage') return `${stays}. Remove it before you repeat this command: ${remove}`
  // Without the mark, a repetition would take its empty data for data of value.
  const mark = await unfinishedRestore({ client, service, index: undefined }).catch(ignoreRefusal)
  const next = mark
    ? 'Repeat this command to load that data, or remove it'
    : 'Remove it before you repeat this command'
  return `${stays}, and may start empty. ${next}: ${remove}`
}

/** It needs the secrets of the first, so it is in the same role. */
function nameBeside(source: string, given: string): string {
  const role = roleOfName(source)
  if ((roleOfName(given) ?? role) !== role)
    throw usage(`--as: ${given} must be in the role of ${source}`, `Try --as ${shortName(given)}.`)
  const name = qualifyName(shortName(given), role)
  if (name === source) throw usage(`--as: give another name than ${source}`)
  return name
}

/** Otherwise the restore would write to the live data. */
function requireOwnData(name: string, document: ServiceDocument): void {
  const [written] = tasksOf(document).flatMap(writtenPaths)
  if (written === undefined && usesStorage(document)) return
  const problem = written ? `writes to ${written.path} on its host` : 'has no storage'
  throw new CommandError(
    'CONFLICT',
    `${name} ${problem}, so a restore beside the live service could change the live data`,
    'Apply a second service with its own "storage" and name that in --as, or use "meseta backup extract".',
  )
}

/** Leaves out all that only one service can have, and all that brings it clients. */
export function copyOf(
  document: ServiceDocument,
  storageName: (name: string) => string,
  sizeOf: (name: string) => number,
): ServiceDocument {
  const withOwnStorage = <T extends { readonly storage?: Storage | undefined }>(task: T): T => ({
    ...task,
    ...(task.storage && {
      storage: mapValues(task.storage, (each) =>
        typeof each === 'number'
          ? each
          : { ...each, name: storageName(each.name), size: each.size ?? sizeOf(each.name) },
      ),
    }),
  })
  const {
    route: _route,
    routes: _routes,
    aliases: _aliases,
    project_networks: _networks,
    scale: _scale,
    mode: _mode,
    ...rest
  } = document
  const { same_host: _, ...place } = document.place
  const { init, sidecar, labels, ports } = document
  const isOfProject = (key: string) =>
    key === COMPOSE_PROJECT_LABEL || key.startsWith(volumeLabelPrefix)
  return {
    ...withOwnStorage(rest),
    place,
    ports: mapValues(ports, (port) => (typeof port === 'number' ? 0 : { ...port, host: 0 })),
    ...(init && { init: mapValues(init, withOwnStorage) }),
    ...(sidecar && { sidecar: mapValues(sidecar, withOwnStorage) }),
    ...(labels && {
      labels: Object.fromEntries(Object.entries(labels).filter(([key]) => !isOfProject(key))),
    }),
  } as ServiceDocument
}
