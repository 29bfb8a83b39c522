/**
 * A document from a backup may name storage that its service or job has since left. If anything hints
 * at that, its tasks stay as they are and none starts, until an operator applies a document.
 * volumes.ts settles the next question: which volume has the data of the storage that it names.
 */

import { roleOfName } from '../../../protocol/work/names.ts'
import { instanceOfVolume, storageOfVolume } from '../../../src/resources/service-storage.ts'
import { type InstanceWithStorage, ownStorage } from '../../../src/workloads/storage.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { writtenPaths } from '../../../src/workloads/written-paths.ts'
import { digestOf } from '../core/labels.ts'
import { saveWorkload } from '../core/state.ts'
import type { Change, Workload } from '../core/workload.ts'
import { wantedData } from '../data/claims.ts'
import { bindingOf } from '../data/holders.ts'
import { usersOfStorage } from '../data/mounts.ts'
import type { DataState } from '../data/state.ts'
import { partsOf, transfersWith } from '../data/transfer.ts'
import { volumeIds } from '../data/volumes/on-agents.ts'
import { unrecordedOf } from '../data/volumes/unrecorded.ts'
import type { Service } from '../services/service.ts'
import { ServiceWorkload, serviceOf } from '../services/workload.ts'
import { namedBindingsOf, ownBindingOf } from './instances.ts'
import type { RunningTask, Survey } from './survey.ts'

/** Call this with a task that the records do not describe. */
export function checkTask(state: DataState, workload: Workload, running: RunningTask): void {
  if (!(workload instanceof ServiceWorkload)) return
  const { name, versions, target, update, from_backup } = workload.document
  const mounts = listed(ownBindingOf(running)?.volumes, namedBindingsOf(running))
  const differs = versions
    .filter(({ number }) => number === target || (number === update?.from && !from_backup?.applied))
    .filter(({ template }) => digestOf(template) !== running.origin.template)
    .some(({ template }) => mountsOf(name, template) !== mounts)
  const task = `${running.task.task_id.value} on ${running.agent.hostname}`
  if (differs) doubt(state, workload, `the task ${task} started with other storage`)
}

/**
 * Call this with a task that the records lack, and its workload if they have that. It may have taken
 * over the data of another, as after a rename. One that runs beside the task shares the data on purpose.
 */
export function checkSuccessor(
  state: DataState,
  running: RunningTask,
  own: Workload | undefined,
  { tasks }: Survey,
): void {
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
    if (data === undefined || !isUnconfirmed(workload)) continue
    if ([...workload.members()].some(({ task_id }) => tasks.has(task_id))) continue
    const task = `${running.task.task_id.value} on ${running.agent.hostname}`
    doubt(state, workload, `the task ${task}, which the backup lacks, writes to ${data}`)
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
    (each) => isUnconfirmed(each) && wantedMounts(each) !== '',
  )
  const suspectsOf = (volume: string, agent: Survey['agents'][number]): Workload[] => {
    const storage = storageOfVolume(volume)
    if (storage !== undefined) {
      const isDescribed =
        bindingOf(state, { storage }) !== undefined ||
        isSettled(volume) ||
        users.get(storage)?.some(({ document }) => document.from_backup !== undefined)
      // Its volume does not tell who has mounted it.
      const role = roleOfName(storage)
      return isDescribed ? [] : withStorage.filter((w) => roleOfName(w.document.name) === role)
    }
    const [service = '', index] = instanceOfVolume(volume)?.split(' ') ?? []
    const workload = serviceOf(state, service)
    if (workload === undefined || !isUnconfirmed(workload)) return []
    const holder = { service, index: Number(index) }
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
  const isLeft = !isSame && from_backup && (from_backup.hint !== undefined || awaitsAgents)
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

/** The hint is stored, because a task ends, and adoption records its volumes. */
function doubt(state: DataState, workload: Workload, hint: string): void {
  const { from_backup } = workload.document
  if (from_backup === undefined || from_backup.hint !== undefined) return
  workload.document.from_backup = { ...from_backup, hint }
  saveWorkload(state, workload)
  // Those that share its storage may have left with it.
  for (const users of usersOfStorage(state, 'all').values())
    if (users.includes(workload))
      for (const other of users.filter(isUnconfirmed)) doubt(state, other, hint)
}

function isUnconfirmed({ document: { from_backup } }: Workload): boolean {
  return from_backup !== undefined && from_backup.applied !== true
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
