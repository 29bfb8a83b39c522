/** Keeps the data of removed services for a new service with the same name, and lists data without a task. */
import { volumeLabelPrefix, type WorkRetainedData } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { VolumeBinding, VolumeBindings } from '../core/groups.ts'
import type { PendingRemoval } from '../core/state.ts'
import { servicePrefix, type Workload, type WorkloadRecord } from '../core/workload.ts'
import { type DataState, storagePrefix } from './state.ts'

/** Call this before a service is removed. */
export function retainVolumes(
  state: DataState,
  { name, homes: bindings = {} }: WorkloadRecord,
  { place: { same_host }, labels: all = {} }: ServiceDocument,
  then: () => void,
): void {
  const names = Object.entries(all).filter(([key]) => key.startsWith(volumeLabelPrefix))
  const labels = names.length > 0 && { labels: Object.fromEntries(names) }
  if (Object.keys(bindings).length === 0) then()
  else {
    const homes = mapValues(bindings, ({ same_host: _, ...binding }) => ({
      ...binding,
      ...labels,
      ...defined({ same_host }),
    }))
    state.retainedVolumes.set(name, homes)
    state.records.put(storagePrefix + name, { homes }, then)
  }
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
  return Object.entries(bindings).flatMap(([index, { used, volumes }]) =>
    used ? { service, removed, index: Number(index), volumes } : [],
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
