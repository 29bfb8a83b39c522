/**
 * Follows volumes to a new agent id. Volumes belong to the work directory, and its agent registers
 * anew after maintenance, after it was marked gone, and after a reboot with other settings.
 */
import type { Offer } from '../../../../protocol/v1/index.ts'
import { isPersistentVolume } from '../../../../src/resources/index.ts'
import { namedStoragePrefix, storageOfVolume } from '../../../../src/resources/service-storage.ts'
import type { VolumeBinding } from '../../core/groups.ts'
import { askAgent } from '../../core/requests.ts'
import { rolesOfName } from '../../core/roles.ts'
import { groupsOf, saveWorkload, scheduleEvaluation } from '../../core/state.ts'
import { servicePrefix } from '../../core/workload.ts'
import { bindingOf, tasksOfHolders } from '../holders.ts'
import { saveNamed } from '../named.ts'
import { followPathHosts } from '../path-hosts.ts'
import type { DataState } from '../state.ts'
import { type Holder, holderText, nameOf } from '../subjects.ts'
import { holdsVolumes } from './bindings.ts'

/** Looks in the offers for the volumes of waiting instances, of their groups, and of named storage. */
export function followVolumes(state: DataState, all: readonly Offer[]): void {
  followPathHosts(state, all)
  const offers = all.filter(({ resources = [] }) => resources.some(isPersistentVolume))
  if (offers.length === 0) return
  const follow = (holder: Holder, binding: VolumeBinding, among = offers) => {
    const offer = among.find(
      (each) => each.agent_id.value !== binding.agent_id && holdsVolumes(each, binding),
    )
    if (offer === undefined) return
    // If the former agent still runs, the offer is for a copy of its directory.
    askAgent(state.cx, binding.agent_id, (info) => {
      if (info === undefined) move(state, holder, binding, offer)
    })
  }
  for (const { record, name: service, pending } of groupsOf(state)) {
    for (const { index, binding } of pending) {
      if (binding === undefined) warnOfOrphans(state, `${service}-${index}-`, offers)
      else follow({ service, index }, binding)
    }
    const data = pending.length > 0 ? state.colocations.get(record)?.data : undefined
    for (const { holder, binding } of data ?? []) if ('service' in holder) follow(holder, binding)
  }
  for (const offer of offers) {
    for (const { disk } of offer.resources ?? []) {
      const storage = state.namedStorage.get(storageOfVolume(disk?.persistence?.id ?? '') ?? '')
      if (storage === undefined) continue
      const { name, binding } = storage
      if (binding === undefined) warnOfOrphans(state, namedStoragePrefix(name), [offer])
      else if (binding.agent_id !== offer.agent_id.value)
        follow({ storage: name }, binding, [offer])
      else if (!binding.used && holdsVolumes(offer, binding)) {
        // Nothing has been heard of the task that it was made for.
        binding.used = true
        saveNamed(state, storage)
      }
    }
  }
}

/**
 * A scheduler that replaces a lost one has no records of its volumes. They stay untouched, because
 * they may also be left from data that was given up.
 */
function warnOfOrphans({ cx }: DataState, prefix: string, offers: readonly Offer[]): void {
  for (const { hostname, resources = [] } of offers) {
    for (const { disk } of resources) {
      const volume = disk?.persistence?.id
      if (!volume?.startsWith(prefix) || !/^\w{8}-/.test(volume.slice(prefix.length))) continue
      const message = 'an instance starts without data, although an earlier one left a volume'
      cx.log('warn', message, { volume, hostname })
    }
  }
}

function move(state: DataState, holder: Holder, binding: VolumeBinding, offer: Offer): void {
  if (bindingOf(state, holder) !== binding) return
  const tasks = tasksOfHolders(state, [holder])
  if (tasks.some(({ state }) => state !== 'unreachable')) return
  const moved = { ...binding, agent_id: offer.agent_id.value, host: offer.hostname }
  const name = nameOf(holder)
  // The offer may have been declined in the meantime.
  const revive = () => state.driver.revive([rolesOfName(state.roles, name).storage])
  const storage = state.namedStorage.get(name)
  const workload = state.workloads.get(servicePrefix + name)
  if ('storage' in holder && storage !== undefined)
    saveNamed(state, Object.assign(storage, { binding: moved }), revive)
  else if ('index' in holder && workload !== undefined) {
    workload.bind?.(holder.index, moved)
    saveWorkload(state, workload, revive)
  } else return
  state.cx.log('info', `found ${holderText(holder)} on a new agent`, {
    former: binding.agent_id,
    agent: moved.agent_id,
  })
  // Their agent never returns to report their end.
  for (const { task_id } of tasks) state.report({ task_id: { value: task_id }, state: 'TASK_GONE' })
  scheduleEvaluation(state)
}
