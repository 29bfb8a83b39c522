/**
 * Decides which data goes into a backup. Pure.
 *
 * A document may say how its data is saved, or that it needs no backup. All other storage gets a live
 * copy: its files are read while they change. Named storage goes with the services that write to it,
 * because their volumes must fit together. Otherwise it is a unit of its own. Volumes that a service
 * keeps but no longer uses are copied as files.
 */
import type { WorkRetainedData, WorkStorage } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import type { JobDocument, ServiceDocument } from '../../workloads/spec.ts'
import { ownStorage } from '../../workloads/storage.ts'
import { type Documents, fileFolders, namedStorageOf, writtenStorageOf } from './coverage.ts'
import { leftSuffix, partName, type SavedData, storageSubject } from './part.ts'

export interface Inventory {
  readonly services: Documents
  /** Those that mount named storage. */
  readonly jobs: ReadonlyMap<string, JobDocument>
  /** Only the storage that has data. */
  readonly storage: ReadonlyArray<Pick<WorkStorage, 'name' | 'size'>>
  /** By service: the instances that have volumes, and are still a part of it. */
  readonly indexes: ReadonlyMap<string, readonly number[]>
  /** The volumes that no task has. */
  readonly retained: readonly WorkRetainedData[]
}

/** The data of one part. */
export interface Unit
  extends Pick<SavedData, 'service' | 'source' | 'live' | 'users' | 'removed' | 'idle' | 'left'> {
  readonly index: number | undefined
  /** Its size according to the documents. */
  readonly storageMb: number
  readonly stops?: boolean
  /** A dump of the same instance is another unit. */
  readonly isBesideDump?: boolean
  /** What becomes of a live copy that exceeds the limit. */
  readonly ifTooLarge?: 'fail' | 'leave out' | 'save'
  /** Why it is left out, although nothing has failed. */
  readonly excuse?: string
}

export function nameOf({ service, index, isBesideDump }: Unit): string {
  return partName(service, index) + (isBesideDump ? leftSuffix : '')
}

export function unitsOf(inventory: Inventory): Unit[] {
  const documents = [...inventory.services, ...inventory.jobs]
  const asked = new Set(
    documents.flatMap(([name, document]) =>
      document.backup?.data === 'storage' ? namedStorageOf(name, document) : [],
    ),
  )
  const units: Unit[] = []
  const covered = new Set<string>()
  const retained = Map.groupBy(inventory.retained, ({ service }) => service)
  for (const [service, document] of inventory.services) {
    const declared = declaredUnits(inventory, service, document)
    if (declared.some(({ source }) => source === 'storage'))
      for (const name of namedStorageOf(service, document)) covered.add(name)
    const written = writtenStorageOf(service, document).filter((name) => !asked.has(name))
    const copies = getsLiveCopy(document) ? liveUnits(inventory, service, document, written) : []
    if (copies.length > 0) for (const name of written) covered.add(name)
    const own = [...declared, ...copies]
    const kept = document.backup?.data === 'none' ? [] : (retained.get(service) ?? [])
    units.push(...kept.reduce((all, data) => withIdleData(all, data, inventory, document), own))
  }
  for (const storage of inventory.storage)
    if (!covered.has(storage.name)) units.push(...namedUnit(inventory, storage, asked))
  units.push(
    ...inventory.retained
      .filter(({ service }) => !inventory.services.has(service))
      .map(retainedUnit),
  )
  // A stop may take down other services that share the storage, and their dumps would fail.
  return units.sort((a, b) => Number(a.stops === true) - Number(b.stops === true))
}

/** What the document asks for, and a state in any case. */
function declaredUnits(inventory: Inventory, service: string, document: ServiceDocument): Unit[] {
  const { count, backup, state_replicas } = document
  const usual = state_replicas === undefined ? 'none' : 'state'
  const source = backup === undefined || backup.data === 'live' ? usual : backup.data
  if (source === 'none' || (source === 'dump' && count === 0)) return []
  const own = ownStorage(document)
  const indexes = inventory.indexes.get(service) ?? []
  const mounted = namedStorageOf(service, document)
  const named = inventory.storage.filter(({ name }) => mounted.includes(name))
  const storageMb = sumOf([...Object.values(own ?? {}), ...named.map(({ size }) => size)])
  const unit = { service, index: undefined, source, storageMb, stops: backup?.stop === true }
  const hasNoData = own ? indexes.length === 0 : mounted.length > 0 && named.length === 0
  if (hasNoData) return [{ ...unit, excuse: 'it has no data yet' }]
  if (source === 'state') return [count === 0 ? { ...unit, excuse: 'its count is 0' } : unit]
  return own === undefined ? [unit] : indexes.map((index) => ({ ...unit, index }))
}

/** A dump stands for all storage of its service, but only a running instance can print it. */
function getsLiveCopy({ backup, count }: ServiceDocument): boolean {
  return backup?.data === 'dump' ? count === 0 : !['storage', 'none'].includes(backup?.data ?? '')
}

/** @param written the named storage that goes with the service */
function liveUnits(
  inventory: Inventory,
  service: string,
  document: ServiceDocument,
  written: readonly string[],
): Unit[] {
  const own = Object.keys(ownStorage(document) ?? {})
  const files = fileFolders(document)
  const named = inventory.storage.filter(({ name }) => written.includes(name))
  const volumes = [...files, ...named.map(({ name }) => storageSubject(shortName(name)))]
  if (volumes.length === 0) return []
  const unit = {
    service,
    source: 'storage',
    live: { volumes },
    storageMb: sumOf([
      ...Object.values(ownStorage(document) ?? {}),
      ...named.map(({ size }) => size),
    ]),
    ifTooLarge: choiceOf([document.backup?.data]),
  } as const
  if (own.length === 0) return [{ ...unit, index: undefined }]
  const indexes = inventory.indexes.get(service) ?? []
  return indexes.slice(0, files.length > 0 ? undefined : 1).map((index) => ({ ...unit, index }))
}

/** Adds the volumes that the units of their service lack. All files of an instance are in one unit. */
function withIdleData(
  units: Unit[],
  { service, index, volumes }: WorkRetainedData,
  { indexes }: Inventory,
  document: ServiceDocument,
): Unit[] {
  const files = fileFolders(document)
  // Only running replicas can tell their state.
  const inUse = document.count === 0 ? files : Object.keys(ownStorage(document) ?? {})
  const covered = indexes.get(service)?.includes(index) ? inUse : []
  const folders = Object.keys(volumes).filter((folder) => !covered.includes(folder))
  if (folders.length === 0) return units
  const dropped = folders.filter((folder) => !files.includes(folder))
  const left = dropped.length > 0 && { left: dropped }
  const storageMb = sumOf(folders.map((folder) => volumes[folder] ?? 0))
  const same = units.find((unit) => unit.index === index)
  if (same?.source === 'storage') {
    const live = same.live && { live: { volumes: [...same.live.volumes, ...folders] } }
    const whole = { ...same, ...live, ...left, storageMb: same.storageMb + storageMb }
    return units.with(units.indexOf(same), whole)
  }
  const unit: Unit = {
    service,
    index,
    source: 'storage',
    live: { volumes: folders },
    idle: true,
    ...left,
    storageMb,
    isBesideDump: same !== undefined,
    // Any line asks for the service's data, and no line could ask for these volumes alone.
    ifTooLarge: document.backup === undefined ? 'fail' : 'save',
  }
  return [...units, unit]
}

/** Those that write to it decide. Without any, those that read it do. */
function namedUnit(
  { services, jobs }: Inventory,
  { name, size }: Inventory['storage'][number],
  asked: ReadonlySet<string>,
): Unit[] {
  const users = [...services, ...jobs].filter(([user, each]) =>
    namedStorageOf(user, each).includes(name),
  )
  const writers = users.filter(([user, each]) => writtenStorageOf(user, each).includes(name))
  const deciders = writers.length > 0 ? writers : users
  const lines = deciders.map(([, { backup }]) => backup?.data)
  const unit = {
    service: storageSubject(name),
    index: undefined,
    source: 'storage',
    storageMb: size,
    users: deciders.map(([user]) => user),
  } as const
  if (asked.has(name)) return [unit]
  if (lines.length > 0 && lines.every((line) => line === 'none' || line === 'dump')) return []
  const live = { volumes: [storageSubject(shortName(name))] }
  return [{ ...unit, live, ifTooLarge: choiceOf(lines) }]
}

/** No document is left that could choose another way, or ask for a larger copy. */
function retainedUnit({ service, index, volumes }: WorkRetainedData): Unit {
  return {
    service,
    index,
    source: 'storage',
    live: { volumes: Object.keys(volumes) },
    removed: true,
    storageMb: sumOf(Object.values(volumes)),
    ifTooLarge: 'leave out',
  }
}

/** A backup fails only while some document has yet to decide. */
function choiceOf(lines: ReadonlyArray<string | undefined>): NonNullable<Unit['ifTooLarge']> {
  if (lines.includes('live')) return 'save'
  return lines.includes(undefined) ? 'fail' : 'leave out'
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0)
}
