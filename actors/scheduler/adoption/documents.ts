/**
 * A document from a backup may name storage that its service or job has since left, or a program that
 * is older than its data. If anything hints at that, its tasks stay as they are and none starts, until
 * an operator applies a document.
 * volumes.ts settles the next question: which volume has the data of the storage that it names.
 */

import { roleOfName } from '../../../protocol/work/names.ts'
import { type InstanceWithStorage, ownStorage } from '../../../src/workloads/storage.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { writtenPaths } from '../../../src/workloads/written-paths.ts'
import { isLaunchedFrom } from '../core/labels.ts'
import { saveWorkload } from '../core/state.ts'
import type { Change, Workload } from '../core/workload.ts'
import { wantedData } from '../data/claims.ts'
import { bindingOf } from '../data/holders.ts'
import { usersOfStorage } from '../data/mounts.ts'
import type { DataState } from '../data/state.ts'
import { holderOfVolume } from '../data/subjects.ts'
import { partsOf, transfersWith } from '../data/transfer.ts'
import { volumeIds } from '../data/volumes/on-agents.ts'
import { unrecordedOf } from '../data/volumes/unrecorded.ts'
import type { Service } from '../services/service.ts'
import { ServiceWorkload, serviceOf } from '../services/workload.ts'
import { isUnconfirmed, namedBindingsOf, ownBindingOf, versionRunBy } from './instances.ts'
import { type RunningTask, reportedMs, type Survey } from './survey.ts'

/** Call this with a task that the records do not describe. */
export function checkTask(state: DataState, workload: Workload, running: RunningTask): void {
  if (!(workload instanceof ServiceWorkload)) return
  const { name, versions, target, update, from_backup } = workload.document
  const mounts = listed(ownBindingOf(running)?.volumes, namedBindingsOf(running))
  const differs = versions
    .filter(({ number }) => number === target || (number === update?.from && !from_backup?.applied))
    .filter(({ template }) => !isLaunchedFrom(running.origin, template, workload.document))
    .some(({ template }) => mountsOf(name, template) !== mounts)
  if (differs) doubt(state, workload, `${nameOf(running)} started with other storage`)
}

/** The last task of each instance has written its data, whether it still runs or not. */
export function checkVersions(state: DataState, { tasks, ended }: Survey, savedMs: number): void {
  const recent = ended.filter((each) => (reportedMs(each, 'last') ?? savedMs) >= savedMs)
  const inOrder = recent.toSorted(
    (a, b) => (reportedMs(a, 'last') ?? 0) - (reportedMs(b, 'last') ?? 0),
  )
  const keyOf = ({ origin }: RunningTask) => `${origin.record} ${origin.index}`
  const lastEnded = new Map(inOrder.map((each) => [keyOf(each), each]))
  for (const running of tasks.values()) lastEnded.delete(keyOf(running))
  for (const each of [...tasks.values(), ...lastEnded.values()]) {
    const { record = '', template, restoredMs } = each.origin
    const workload = state.workloads.get(record)
    if (!(workload instanceof ServiceWorkload) || !isUnconfirmed(workload.document)) continue
    // The records tell the version of the others.
    if (template === undefined || restoredMs === state.restoredMs) continue
    if (state.tasks.has(each.task.task_id.value)) continue
    if (keepsData(workload) && versionRunBy(workload.document, each) === undefined)
      note(state, workload, `${nameOf(each)} started with another version`)
  }
}

/**
 * Call this with a task that the records lack. It may have taken over the data of another workload,
 * as after a rename. One that runs beside the task shares the data on purpose.
 */
export function checkSuccessor(state: DataState, running: RunningTask, { tasks }: Survey): void {
  const own = state.workloads.get(running.origin.record ?? '')
  const described = own === undefined ? [] : wantedData(own)
  const paths = (running.task.container?.volumes ?? []).flatMap(({ host_path, mode }) =>
    host_path && mode === 'RW' ? host_path : [],
  )
  const used = [
    ...namedBindingsOf(running).map(([name]) => name),
    ...writtenPaths({ volumes: paths }).map(({ path }) => path),
  ].filter((data) => !described.includes(data))
  for (const workload of used.length > 0 ? state.workloads.values() : []) {
    const data = wantedData(workload).find((each) => used.includes(each))
    if (data === undefined || !isUnconfirmed(workload.document)) continue
    if ([...workload.members()].some(({ task_id }) => tasks.has(task_id))) continue
    doubt(state, workload, `${nameOf(running)}, which the backup lacks, writes to ${data}`)
  }
}

/**
 * Call this before any of their tasks is adopted, because that records its volumes.
 * @param isSettled whether a volume was used, chosen or given up since the restore
 */
export function checkVolumes(
  state: DataState,
  agents: Survey['agents'],
  isSettled: (volume: string) => boolean,
): void {
  const users = usersOfStorage(state, 'all')
  const withStorage = [...state.workloads.values()].filter(
    (each) => isUnconfirmed(each.document) && wantedMounts(each) !== '',
  )
  const suspectsOf = (volume: string, agent: Survey['agents'][number]): Workload[] => {
    const holder = holderOfVolume(volume)
    if (holder === undefined) return []
    if ('storage' in holder) {
      const isDescribed =
        bindingOf(state, holder) !== undefined ||
        isSettled(volume) ||
        users.get(holder.storage)?.some(({ document }) => document.from_backup !== undefined)
      // Its volume does not tell who has mounted it.
      const role = roleOfName(holder.storage)
      return isDescribed ? [] : withStorage.filter((w) => roleOfName(w.document.name) === role)
    }
    const workload = serviceOf(state, holder.service)
    if (workload === undefined || !isUnconfirmed(workload.document)) return []
    const copied = transfersWith(state.transfers, [holder]).flatMap(({ record }) =>
      partsOf(record).flatMap(({ source, target }) => [source, target]),
    )
    const fitting = [bindingOf(state, holder), ...copied, ...unrecordedOf(state, holder, [agent])]
    const fits = fitting.some((each) => each && Object.values(volumeIds(each)).includes(volume))
    return fits ? [] : [workload]
  }
  for (const agent of agents) {
    const volumes = (agent.total_resources ?? []).flatMap(({ disk }) => disk?.persistence?.id ?? [])
    for (const volume of volumes)
      for (const workload of suspectsOf(volume, agent))
        doubt(state, workload, `${agent.agent_info.hostname} has the unknown volume ${volume}`)
  }
}

/**
 * Applies an operator's document, which ends the doubt.
 * @param awaitsAgents whether a hint may be yet to come
 */
export function applyAndConfirm(state: DataState, change: Change, awaitsAgents: boolean): void {
  const { workload } = change
  const { from_backup } = workload.document
  const isSame = wantedMounts(workload) === wantedMounts(workload, change.document)
  const isAtRisk = !isSame || (isUnconfirmed(workload.document) && keepsData(workload))
  const isLeft = isAtRisk && from_backup && (from_backup.hint !== undefined || awaitsAgents)
  if (isLeft && workload instanceof ServiceWorkload) dropFallback(change.document as Service)
  change.apply()
  if (from_backup === undefined) return
  if (isSame) workload.document.from_backup = { applied: true }
  else delete workload.document.from_backup
  saveWorkload(state, workload)
}

/** Otherwise an update that fails, or has canaries, would start the backup's version. */
function dropFallback(service: Service): void {
  delete service.stable
  if (service.update === undefined) return
  const { from: _, ...update } = service.update
  service.update = { ...update, promoted: true }
}

/** Those that share its storage may have left with it. */
function doubt(state: DataState, workload: Workload, hint: string): void {
  if (workload.document.from_backup === undefined) return
  const sharing = [...usersOfStorage(state, 'all').values()]
  const affected = new Set([workload])
  for (const each of affected) {
    note(state, each, hint)
    for (const other of sharing.filter((users) => users.includes(each)).flat())
      if (isUnconfirmed(other.document)) affected.add(other)
  }
}

/** The hint is stored, because a task ends, and adoption records its volumes. */
function note(state: DataState, workload: Workload, hint: string): void {
  const { from_backup } = workload.document
  if (from_backup === undefined || from_backup.hint !== undefined) return
  workload.document.from_backup = { ...from_backup, hint }
  saveWorkload(state, workload)
}

function keepsData(workload: Workload): boolean {
  return wantedMounts(workload) !== '' || wantedData(workload).length > 0
}

function nameOf({ task, agent }: RunningTask): string {
  return `the task ${task.task_id.value} on ${agent.hostname}`
}

function wantedMounts(workload: Workload, document = workload.document): string {
  return mountsOf(document.name, workload.wanted(document)[0].template)
}

function mountsOf(name: string, instance: InstanceWithStorage): string {
  return listed(ownStorage(instance), storageOf(name, instance))
}

/** Equal for the same directories and named storage, whatever their sizes. */
function listed(own: object | undefined, named: ReadonlyArray<readonly [string, unknown]>): string {
  return [...Object.keys(own ?? {}), ...named.map(([name]) => `@${name}`)].sort().join('\n')
}
