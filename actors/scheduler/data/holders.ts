/** The instances and the named storage whose data a transfer copies, and the tasks that it must stop. */
import { shortName } from '../../../protocol/work/names.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Plan, Workload } from '../core/workload.ts'
import { type Service, type Version, versionOf, versionToLaunch } from '../services/service.ts'
import { ServiceWorkload, servicePrefix } from '../services/workload.ts'
import { type SchedulerState, saveWorkload } from '../state.ts'
import { type Colocation, Colocations, type Holder, isSameHolder } from './colocation.ts'
import { saveNamed, storageOf, tasksWith, usersOfStorage } from './named.ts'
import { removedTasksOn } from './removed-tasks.ts'
import { heldStorage, type TransferRecord } from './transfer.ts'
import type { VolumeBinding } from './volumes/bindings.ts'
import { NAMED_FOLDER } from './volumes/named.ts'

export function serviceOf(state: SchedulerState, name: string): ServiceWorkload | undefined {
  const workload = state.workloads.get(servicePrefix + name)
  return workload instanceof ServiceWorkload ? workload : undefined
}

export function templateOf(service: Service): Template {
  return (versionOf(service, versionToLaunch(service)) as Version).template
}

/** The group that the subject of a transfer belongs to now. */
export function colocationOf(state: SchedulerState, subject: Holder): Colocation | undefined {
  const colocations = Colocations.of(state)
  return 'storage' in subject
    ? colocations.all.find(({ members }) =>
        members.some((each) => each.storage.includes(subject.storage)),
      )
    : colocations.get(servicePrefix + subject.service)
}

/** The subject first. A move takes along all data of the group that is on the same agent. */
export function holdersFor(
  state: SchedulerState,
  kind: TransferRecord['kind'],
  subject: Holder,
): Holder[] {
  const service = 'service' in subject ? serviceOf(state, subject.service)?.document : undefined
  const mounted = service && kind !== 'adopt' ? storageOf(service.name, templateOf(service)) : []
  const own = [subject, ...mounted.map(([storage]) => ({ storage }))]
  if (kind !== 'move') return own
  const data = colocationOf(state, subject)?.data ?? []
  const first =
    own.map((each) => bindingOf(state, each)).find((each) => each?.used) ?? data[0]?.binding
  const others = data.filter(
    ({ holder, binding }) => binding.host === first?.host && !isSameHolder(holder, subject),
  )
  return [subject, ...others.map(({ holder }) => holder)]
}

export function bindingOf(state: SchedulerState, holder: Holder): VolumeBinding | undefined {
  if ('storage' in holder) return state.namedStorage.get(holder.storage)?.binding
  const { service, index } = holder
  return (serviceOf(state, service)?.document.homes ?? state.retainedVolumes.get(service))?.[index]
}

/** The sizes that it should have, by directory. An instance may have none. */
export function declaredSizes(state: SchedulerState, holder: Holder): Record<string, number> {
  if ('storage' in holder)
    return { [NAMED_FOLDER]: state.namedStorage.get(holder.storage)?.size ?? 0 }
  const service = serviceOf(state, holder.service)?.document
  return (service && ownStorage(templateOf(service))) ?? {}
}

/** The name of a volume in a copy and in a saved file. */
export function folderIn(record: TransferRecord, holder: Holder, folder: string): string {
  if ('storage' in holder) return `@${shortName(holder.storage)}`
  const isSubject = holder.service === record.service && holder.index === record.index
  return isSubject ? folder : `${holder.service} ${holder.index} ${folder}`
}

/** Calls `then` when it is written. */
export function setBinding(
  state: SchedulerState,
  holder: Holder,
  given: VolumeBinding,
  then: () => void,
): void {
  const binding = { ...given, used: true }
  const storage = 'storage' in holder ? state.namedStorage.get(holder.storage) : undefined
  const workload = 'service' in holder ? serviceOf(state, holder.service) : undefined
  if (storage !== undefined) saveNamed(state, Object.assign(storage, { binding }), then)
  else if (workload !== undefined && 'index' in holder) {
    workload.document.homes = { ...workload.document.homes, [holder.index]: binding }
    // Its failures may have been those of the missing data.
    delete workload.document.failures[holder.index]
    saveWorkload(state, workload, then)
  } else then()
}

/** Writes its record as it is. That fails if another leader has written it since. */
export function saveHolder(state: SchedulerState, holder: Holder, then: () => void): void {
  const storage = 'storage' in holder ? state.namedStorage.get(holder.storage) : undefined
  const workload = 'service' in holder ? serviceOf(state, holder.service) : undefined
  if (storage !== undefined) saveNamed(state, storage, then)
  else if (workload !== undefined) saveWorkload(state, workload, then)
  else then()
}

function storageIn(holders: readonly Holder[]): string[] {
  return holders.flatMap((holder) => ('storage' in holder ? holder.storage : []))
}

/** The services and jobs whose tasks may have any of this data. */
export function usersOf(state: SchedulerState, holders: readonly Holder[]): Workload[] {
  const users = storageIn(holders).length > 0 ? usersOfStorage(state, 'all') : undefined
  const all = holders.flatMap((holder) =>
    'storage' in holder
      ? (users?.get(holder.storage) ?? [])
      : (serviceOf(state, holder.service) ?? []),
  )
  return [...new Set(all)]
}

export function tasksOfHolders(state: SchedulerState, holders: readonly Holder[]): TaskRecord[] {
  const names = storageIn(holders)
  const members = usersOf(state, holders).flatMap((workload) => {
    const isHolder = ({ index }: TaskRecord) =>
      workload instanceof ServiceWorkload &&
      holders.some((each) => isSameHolder(each, { service: workload.document.name, index }))
    return [...[...workload.members()].filter(isHolder), ...tasksWith(workload, names)]
  })
  return [...members, ...names.flatMap((name) => removedTasksOn(state.namedStorage.get(name)))]
}

/** Ends the tasks that mount storage while it is switched, and launches none. Those of jobs run again. */
export function withoutHeldStorage(state: SchedulerState, workload: Workload, plan: Plan): Plan {
  const held = heldStorage(state.transfers)
  if (held.length === 0) return plan
  const stopped = tasksWith(workload, held).filter(({ ending }) => ending !== true)
  const groups = plan.groups.map((group) => ({
    ...group,
    pending: group.pending.filter(({ version }) =>
      storageOf(group.name, group.template(version)).every(([name]) => !held.includes(name)),
    ),
  }))
  return { ...plan, groups, kills: [...new Set([...plan.kills, ...stopped])] }
}
