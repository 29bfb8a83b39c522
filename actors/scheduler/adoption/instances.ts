/** Makes tasks that started after a backup instances of the restored services. */

import { defined } from '../../../src/base/defined.ts'
import { isPersistentVolume, isShared } from '../../../src/resources/index.ts'
import { storageOfVolume } from '../../../src/resources/service-storage.ts'
import { placesOf } from '../../../src/workloads/fit/attributes.ts'
import { countedAttributes } from '../../../src/workloads/fit/constraints.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { isLaunchedFrom } from '../core/labels.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { servicePrefix, type WorkloadRecord } from '../core/workload.ts'
import type { Data } from '../data/subjects.ts'
import { bindingIdOf, volumeId } from '../data/volumes/bindings.ts'
import { NAMED_FOLDER } from '../data/volumes/named.ts'
import { type Service, type Version, versionOf } from '../services/service.ts'
import { type RunningTask, reportedMs } from './survey.ts'

/**
 * The version of a service that a task runs, among those that the service wants now. Undefined if
 * the service was changed after the backup.
 */
export function versionRunBy(service: Service, { origin }: RunningTask): number | undefined {
  const { versions, target, update } = service
  const runs = (wanted: number | undefined) =>
    versions.some(
      ({ number, template }) => number === wanted && isLaunchedFrom(origin, template, service),
    )
  return [target, update?.from].find(runs)
}

/**
 * An unknown version counts as the backup's: the instance then gets traffic, and nothing replaces it
 * until an operator changes the service. She may have done so before its agent returned.
 */
function assumedVersion(service: Service, restoredMs: number): number {
  const isFromBackup = ({ created_ms }: Version) => created_ms < restoredMs
  if (isUnconfirmed(service) || isFromBackup(versionOf(service) as Version)) return service.target
  return service.versions.findLast(isFromBackup)?.number ?? service.target
}

/** Whether it is from a backup, and no operator has applied it since. */
export function isUnconfirmed({ from_backup }: WorkloadRecord): boolean {
  return from_backup !== undefined && from_backup.applied !== true
}

/** The record of a task that the scheduler has not launched itself. */
export function recordOf(
  service: Service,
  running: RunningTask,
  nowMs: number,
  restoredMs: number,
): TaskRecord {
  const { task, agent, origin } = running
  const { statuses = [], resources = [], discovery, container, health_check } = task

  const ports = (discovery?.ports?.ports ?? []).map(({ name, number }) => [name, number])
  const version = versionRunBy(service, running)
  // The network of a group belongs to its executor, but each task reports it.
  const isMapped = [container, ...statuses.map((each) => each.container_status)].some((each) =>
    each?.network_infos?.some(({ name }) => name !== undefined),
  )
  return {
    task_id: task.task_id.value,
    index: origin.index,
    version: version ?? assumedVersion(service, restoredMs),
    agent_id: task.agent_id.value,
    host: agent.hostname,
    places: placesOf(countedAttributes(service.document.place), agent),
    ports: Object.fromEntries(ports),
    launched_ms: Math.min(nowMs, reportedMs(running, 'first') ?? nowMs),
    ...(resources.some(({ revocable }) => revocable !== undefined) && { borrowed: true }),
    ...(origin.login !== undefined && { login: origin.login }),
    ...(isMapped && { mapped: true }),
    // The version that it counts as may have a health check, which would never pass.
    ...(version === undefined && health_check === undefined && { healthy: true }),
    state: 'starting',
  }
}

/** Where a task keeps its data; undefined if it has none. */
export function ownBindingOf(running: RunningTask): VolumeBinding | undefined {
  const volumes = (running.task.resources ?? []).filter(
    (each) => isPersistentVolume(each) && !isShared(each),
  )
  const [first] = volumes
  if (first === undefined) return undefined
  const { persistence, volume } = first.disk ?? {}
  const suffix = volumeId({ id: '' }, volume?.container_path ?? '')
  const id = bindingIdOf(first) ?? persistence?.id.slice(0, -suffix.length)
  const sizes = volumes.map(({ disk, scalar }) => [disk?.volume?.container_path, scalar?.value])
  return usedBinding(running, id ?? '', persistence?.principal, Object.fromEntries(sizes))
}

/** All data of a task. Its own counts only if it is an instance of a service. */
export function dataOf(running: RunningTask): Data[] {
  const { record, index } = running.origin
  const named = namedBindingsOf(running).map(([storage, binding]) => ({
    holder: { storage },
    binding,
  }))
  const binding = ownBindingOf(running)
  if (binding === undefined || !record?.startsWith(servicePrefix)) return named
  return [{ holder: { service: record.slice(servicePrefix.length), index }, binding }, ...named]
}

/** The named storage that a task has, by full name. */
export function namedBindingsOf(running: RunningTask): Array<readonly [string, VolumeBinding]> {
  return (running.task.resources ?? []).flatMap(({ disk, scalar }) => {
    const { id: volume = '', principal } = disk?.persistence ?? {}
    const name = storageOfVolume(volume)
    const id = volume.slice(0, -volumeId({ id: '' }, NAMED_FOLDER).length)
    const sizes = { [NAMED_FOLDER]: scalar?.value ?? 0 }
    return name === undefined ? [] : [[name, usedBinding(running, id, principal, sizes)] as const]
  })
}

function usedBinding(
  { task, agent }: RunningTask,
  id: string,
  owner: string | undefined,
  volumes: VolumeBinding['volumes'],
): VolumeBinding {
  const agent_id = task.agent_id.value
  return defined({ id, owner, agent_id, host: agent.hostname, volumes, used: true })
}
