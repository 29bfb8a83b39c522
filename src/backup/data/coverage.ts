/** Finds the services and the named storage whose data is in no backup. */
import { shortName } from '../../../protocol/work/names.ts'
import { forEachAtOnce } from '../../cluster/at-once.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { describeService, unlessMissing } from '../../submit/client.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { ownStorage } from '../../workloads/storage.ts'
import { storageOf } from '../../workloads/uses.ts'
import { writtenPaths } from '../../workloads/written-paths.ts'

const requestsAtOnce = 16

export type Documents = ReadonlyMap<string, ServiceDocument>

export interface Uncovered {
  readonly service: string
  /** For people, as in `its storage`. */
  readonly data: string
}

export const coverageAdvice =
  'Add backup to the document: "state", "storage", or for a database { dump = "...", restore = "..." }. "none" accepts the loss.'

export const storageAdvice =
  'Backups have named storage only if a service with backup = "storage" mounts it. Otherwise run "meseta storage save NAME --file FILE".'

/** In the order of the names. */
export async function readDocuments(
  client: ClusterClient,
  services: ReadonlyArray<{ readonly name: string }>,
): Promise<Documents> {
  const documents: Array<[string, ServiceDocument]> = []
  await forEachAtOnce(services, requestsAtOnce, async ({ name }) => {
    const found = await unlessMissing(describeService(client, name))
    if (found !== undefined) documents.push([name, found.document as ServiceDocument])
  })
  return new Map(documents.sort(([a], [b]) => (a < b ? -1 : 1)))
}

export function asksForBackup({ backup }: ServiceDocument): boolean {
  return backup !== undefined && backup.data !== 'none'
}

export function namedStorageOf(service: string, document: ServiceDocument): string[] {
  return storageOf(service, document).map(([name]) => name)
}

/** Only a service can ask for a backup, so none has the storage that no service mounts. */
export function storageWithoutService(
  documents: Documents,
  all: ReadonlyArray<{ readonly name: string }>,
): string[] {
  const mounted = new Set([...documents].flatMap(([name, each]) => namedStorageOf(name, each)))
  return all.map(({ name }) => name).filter((name) => !mounted.has(name))
}

/** @param withState the services whose state the backup has although they do not ask for that */
export function uncoveredIn(documents: Documents, withState: readonly string[] = []): Uncovered[] {
  const savedStorage = new Set(
    [...documents].flatMap(([service, document]) =>
      document.backup?.data === 'storage' ? namedStorageOf(service, document) : [],
    ),
  )
  return [...documents].flatMap(([service, document]) => {
    const saved = document.backup?.data ?? (withState.includes(service) ? 'state' : undefined)
    if (saved === 'none' || saved === 'dump') return []
    const hasState = document.state_replicas !== undefined
    const hasFiles = Object.keys(ownStorage(document) ?? {}).some(
      (folder) => !hasState || folder !== 'data',
    )
    const data = [
      ...(hasState && saved !== 'state' ? ['its state and entities'] : []),
      ...(hasFiles && saved !== 'storage' ? ['its storage'] : []),
      ...namedStorageOf(service, document)
        .filter((name) => !savedStorage.has(name))
        .map((name) => `the storage ${shortName(name)}`),
      ...tasksOf(document)
        .flatMap(writtenPaths)
        .map(({ path }) => `${path} on its host`),
    ]
    return data.length === 0 ? [] : { service, data: data.join(', ') }
  })
}
