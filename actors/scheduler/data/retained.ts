/** Keeps the data of removed services for a new service with the same name, and lists data without a task. */
import { volumeLabelPrefix, type WorkRetainedData } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import type { ServiceDocument, Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { secretOf, secretsIn, storageOf } from '../../../src/workloads/uses.ts'
import type { LeftBehind, VolumeBinding, VolumeBindings } from '../core/groups.ts'
import type { PendingRemoval } from '../core/state.ts'
import { servicePrefix, type Workload, type WorkloadRecord } from '../core/workload.ts'
import { namedPrefix } from './mounts.ts'
import { saveNamed } from './named.ts'
import { type DataState, storagePrefix } from './state.ts'

/** For the data of one owner, which any number of services may have had over time. */
const SECRETS_MAX = 1000

/**
 * The full names of the secrets on which the data of a service may depend.
 * @param versions all that it keeps, because a later one may have dropped a secret or the storage
 */
export function secretsOfData(
  { namedStorage }: DataState,
  {
    name,
    homes = {},
    versions,
  }: WorkloadRecord & { versions: ReadonlyArray<{ template: Template }> },
): string[] {
  const bindings = Object.values(homes)
  const hasData = (template: Template) =>
    (bindings.length > 0 && ownStorage(template) !== undefined) ||
    storageOf(name, template).some(([storage]) => namedStorage.get(storage)?.binding !== undefined)
  const own = versions.flatMap(({ template }) => (hasData(template) ? secretsIn(template) : []))
  const inherited = bindings.flatMap(({ secrets = [] }) => secrets)
  return [...new Set([...inherited, ...own.map((each) => secretOf(name, each))])].slice(
    -SECRETS_MAX,
  )
}

/** Call this before a service is removed. */
export function retainVolumes(
  state: DataState,
  { name, homes: bindings = {}, folder_digest }: WorkloadRecord,
  document: ServiceDocument,
  secrets: readonly string[],
  then: () => void,
): void {
  const { place, labels: all = {} } = document
  const names = Object.entries(all).filter(([key]) => key.startsWith(volumeLabelPrefix))
  const labels = names.length > 0 && { labels: Object.fromEntries(names) }
  if (Object.keys(bindings).length === 0) then()
  else {
    const homes = mapValues(bindings, ({ same_host: _, secrets: __, ...binding }) => ({
      ...binding,
      ...labels,
      ...defined({ same_host: place.same_host }),
      ...leftBehind({ folder_digest, secrets }),
    }))
    state.retainedVolumes.set(name, homes)
    state.records.put(storagePrefix + name, { homes }, then)
  }
}

/**
 * Call this before a service or job is removed. Returns the records that have changed.
 * @param history the templates of all versions that a service keeps
 */
export function retainNamedStorage(
  state: DataState,
  workload: Workload,
  history: readonly Template[],
): string[] {
  const user = workload.document.name
  const active = workload.templates('all')
  return [...new Set([...history, ...active])].flatMap((template) => {
    // Storage that only an earlier version has mounted may belong to another project by now.
    const folder_digest = active.includes(template) ? workload.document.folder_digest : undefined
    // A job is usually a client of the service that owns the data.
    const own = workload.isLasting ? secretsIn(template).map((each) => secretOf(user, each)) : []
    return storageOf(user, template).flatMap(([name]) => {
      const storage = state.namedStorage.get(name)
      if (storage === undefined || (folder_digest === undefined && own.length === 0)) return []
      const secrets = [...new Set([...(storage.secrets ?? []), ...own])].slice(-SECRETS_MAX)
      saveNamed(state, Object.assign(storage, leftBehind({ folder_digest, secrets })))
      return namedPrefix + name
    })
  })
}

/** Only these two fields, and only if they say something. */
export function leftBehind({
  folder_digest,
  secrets = [],
}: { [Field in keyof LeftBehind]: LeftBehind[Field] | undefined }) {
  return defined({ folder_digest, secrets: secrets.length > 0 ? [...secrets] : undefined })
}

/** The volumes that may have data and that no task has, in the order of the names. */
export function retainedData({ retainedVolumes, workloads }: DataState): WorkRetainedData[] {
  const ofRemoved = [...retainedVolumes]
    .filter(([service]) => !workloads.has(servicePrefix + service))
    .flatMap(([service, bindings]) => dataIn(service, bindings, true))
  const services = [...workloads.values()].filter(({ isLasting }) => isLasting)
  return [...ofRemoved, ...services.flatMap(idleDataOf)].sort((a, b) =>
    a.service === b.service ? a.index - b.index : a.service < b.service ? -1 : 1,
  )
}

function idleDataOf(workload: Workload): WorkRetainedData[] {
  const { name, homes } = workload.document
  if (homes === undefined) return []
  const running = new Set(Array.from(workload.members(), ({ index }) => index))
  const declared = ownStorage(workload.templateToLaunch()) ?? {}
  return dataIn(name, homes, false).flatMap((data) => {
    const idle = Object.entries(data.volumes).filter(
      ([folder]) => !running.has(data.index) || !Object.hasOwn(declared, folder),
    )
    return idle.length === 0 ? [] : { ...data, volumes: Object.fromEntries(idle) }
  })
}

function dataIn(service: string, bindings: VolumeBindings, removed: boolean): WorkRetainedData[] {
  return Object.entries(bindings).flatMap(([index, { used, volumes, ...rest }]) =>
    used
      ? { service, removed, index: Number(index), volumes, ...(removed && leftBehind(rest)) }
      : [],
  )
}

/** Gives a new service the data of the last one with its name. */
export function adoptRetainedVolumes(state: DataState, { document }: Workload): void {
  const homes = state.retainedVolumes.get(document.name)
  if (homes !== undefined) document.homes = { ...homes, ...document.homes }
}

/** Call this when the new service is written. */
export function forgetRetainedVolumes(state: DataState, name: string): void {
  if (state.retainedVolumes.delete(name)) state.records.remove(storagePrefix + name)
}

/** Gives up some of the data of a removed service. */
export function dropRetainedVolumes(
  state: DataState,
  name: string,
  left: VolumeBindings,
  { whenRecorded, done }: PendingRemoval,
): void {
  if (Object.keys(left).length > 0) state.retainedVolumes.set(name, left)
  else state.retainedVolumes.delete(name)
  whenRecorded(() => {
    const homes = state.retainedVolumes.get(name)
    if (homes === undefined) state.records.remove(storagePrefix + name, done)
    else state.records.put(storagePrefix + name, { homes }, done)
  })
}

/** Gives an instance of a removed service other data. */
export function setRetainedVolumes(
  state: DataState,
  { service, index }: { readonly service: string; readonly index: number },
  binding: VolumeBinding,
  then: () => void,
): void {
  const present = state.retainedVolumes.get(service)
  const homes = { ...present, [index]: { ...present?.[index], ...binding } }
  state.retainedVolumes.set(service, homes)
  state.records.put(storagePrefix + service, { homes }, then)
}
