/** Reads the documents, and says which data they have. */
import { shortName } from '../../../protocol/work/names.ts'
import { forEachAtOnce } from '../../cluster/at-once.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { describeJob, describeService, instancesOf, unlessMissing } from '../../submit/client.ts'
import { homesOf } from '../../submit/storage.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { JobDocument, ServiceDocument } from '../../workloads/spec.ts'
import { namedMounts, ownStorage } from '../../workloads/storage.ts'
import { pathsOf, storageOf } from '../../workloads/uses.ts'

const requestsAtOnce = 16

export type Documents = ReadonlyMap<string, ServiceDocument>

export interface Uncovered {
  readonly service: string
  /** For people, as in `/srv/wiki on its host`. */
  readonly data: string
}

export const coverageAdvice =
  'Backups cannot read paths of a host. Keep the data in "storage", or add backup = { dump = "...", restore = "..." } to the document. If you save it in another way, add backup = "none".'

/** In the order of the names. */
export function readDocuments(
  client: ClusterClient,
  services: ReadonlyArray<{ readonly name: string }>,
): Promise<Documents> {
  const names = services.map(({ name }) => name)
  return readEach(names, (name) => describeService(client, name))
}

export function readJobDocuments(
  client: ClusterClient,
  names: readonly string[],
): Promise<ReadonlyMap<string, JobDocument>> {
  return readEach([...new Set(names)], (name) => describeJob(client, name))
}

async function readEach<T>(
  names: readonly string[],
  describe: (name: string) => Promise<{ readonly document: unknown }>,
): Promise<Map<string, T>> {
  const documents: Array<[string, T]> = []
  await forEachAtOnce(names, requestsAtOnce, async (name) => {
    const found = await unlessMissing(describe(name))
    if (found !== undefined) documents.push([name, found.document as T])
  })
  return new Map(documents.sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** Instances that were scaled away keep their volumes, but are no longer a part of the service. */
export async function indexesWithData(
  client: ClusterClient,
  service: string,
  { mode, count }: ServiceDocument,
): Promise<number[]> {
  const all = (await homesOf(client, service)).map(({ index }) => index)
  if (mode !== 'global') return all.filter((index) => !count || index < count)
  const running = (await instancesOf(client, service)).map(({ index }) => index)
  return all.filter((index) => running.includes(index))
}

/** The full names. */
export function namedStorageOf(user: string, document: ServiceDocument | JobDocument): string[] {
  return storageOf(user, document).map(([name]) => name)
}

/** The same, without the storage that it only reads. */
export function writtenStorageOf(user: string, document: ServiceDocument | JobDocument): string[] {
  const mounts = tasksOf(document).flatMap(namedMounts)
  const isWritten = (full: string) =>
    mounts.some(([, { name, read_only }]) => name === shortName(full) && !read_only)
  return namedStorageOf(user, document).filter(isWritten)
}

/** The volume with the replicas of its state. Their files must not be restored one by one. */
export function stateFolder({ state_replicas }: ServiceDocument): string | undefined {
  return state_replicas === undefined ? undefined : 'data'
}

/** The volumes of an instance that a restore may give files. */
export function fileFolders(document: ServiceDocument): string[] {
  return Object.keys(ownStorage(document) ?? {}).filter(
    (folder) => folder !== stateFolder(document),
  )
}

/** The services that write to paths of their hosts. No backup can have those. */
export function uncoveredIn(documents: Documents): Uncovered[] {
  return [...documents].flatMap(([service, document]) => {
    if (document.backup?.data === 'none' || document.backup?.data === 'dump') return []
    const paths = pathsOf(document)
    return paths.length === 0 ? [] : { service, data: `${paths.join(', ')} on its host` }
  })
}
