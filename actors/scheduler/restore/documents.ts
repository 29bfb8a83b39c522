/**
 * A document from a backup may name storage that its service or job has since left. If anything hints
 * at that, its tasks stay as they are and none starts, until an operator applies a document.
 * volumes.ts settles the next question: which volume has the data of the storage that it names.
 */

import { roleOfName } from '../../../protocol/work/names.ts'
import { instanceOfVolume, storageOfVolume } from '../../../src/resources/service-storage.ts'
import { type InstanceWithStorage, ownStorage } from '../../../src/workloads/storage.ts'
import type { Change } from '../api/change.ts'
import { digestOf } from '../core/labels.ts'
import type { Workload } from '../core/workload.ts'
import { bindingOf, serviceOf } from '../data/holders.ts'
import { isJob, storageOf, usersOfStorage } from '../data/named.ts'
import { partsOf, transfersWith } from '../data/transfer.ts'
import { unrecordedOf } from '../data/volumes/unrecorded.ts'
import { type Service, versionOf } from '../services/service.ts'
import { ServiceWorkload } from '../services/workload.ts'
import { type SchedulerState, saveWorkload } from '../state.ts'
import { volumeIds } from '../transfers/places.ts'
import { namedBindingsOf, bindingOf as ownBindingOf } from './instances.ts'
import type { RunningTask, Survey } from './survey.ts'

type Document = Workload['document']

/** Why it waits, and what to do. Undefined if it does not wait. */
export function doubtAbout({ document }: Workload): string | undefined {
  const { name, from_backup } = document
  if (from_backup?.hint === undefined) return undefined
  return `the storage of ${name} may have changed after the backup: ${from_backup.hint}. Its tasks keep running, but none starts until you apply its current document. To keep the backup's storage, end any task on other storage with "meseta task kill", and apply the output of "meseta ${isJob(document) ? 'job' : 'service'} export ${name}"`
}

/** Call this with a task that the records do not describe. */
export function checkTask(state: SchedulerState, workload: Workload, running: RunningTask): void {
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
 * Call this before any of their tasks is adopted, because that records its volumes.
 * @param isSettled whether a volume was used, chosen or given up since the restore
 */
export function checkVolumes(
  state: SchedulerState,
  agents: Survey['agents'],
  isSettled: (volume: string) => boolean,
): void {
  const users = usersOfStorage(state, 'all')
  const withStorage = [...state.workloads.values()].filter(
    (each) => isUnconfirmed(each) && wantedMounts(each.document) !== '',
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
export function applyAndConfirm(
  state: SchedulerState,
  change: Change,
  awaitsAgents: boolean,
): void {
  const { workload } = change
  const { from_backup } = workload.document
  const isSame = wantedMounts(workload.document) === wantedMounts(change.document)
  const isLeft = !isSame && from_backup && (from_backup.hint !== undefined || awaitsAgents)
  if (isLeft && !isJob(change.document)) dropFallback(change.document as Service)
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
function doubt(state: SchedulerState, workload: Workload, hint: string): void {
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

function wantedMounts(document: Document): string {
  const instance = isJob(document) ? document.document : versionOf(document as Service)?.template
  return mountsOf(document.name, instance ?? {})
}

function mountsOf(name: string, instance: InstanceWithStorage): string {
  return listed(ownStorage(instance), storageOf(name, instance))
}

/** Equal for the same directories and named storage, whatever their sizes. */
function listed(own: object | undefined, named: ReadonlyArray<readonly [string, unknown]>): string {
  return [...Object.keys(own ?? {}), ...named.map(([name]) => `@${name}`)].sort().join('\n')
}
