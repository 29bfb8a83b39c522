/**
 * Follows volumes to a new agent id. Volumes belong to the work directory, and its agent registers
 * anew after maintenance, after it was marked gone, and after a reboot with other settings.
 */
import type { Offer } from '../../../../protocol/v1/index.ts'
import { rolesOfName } from '../../roles.ts'
import { onStatusUpdate, type SchedulerState, saveWorkload } from '../../state.ts'
import { askAgent } from '../hosts.ts'
import { ServiceWorkload } from '../workload.ts'
import { holdsVolumes, isVolume, type VolumeBinding } from './storage.ts'

/** Looks in the offers for the volumes of waiting instances. */
export function followVolumes(state: SchedulerState, all: readonly Offer[]): void {
  const offers = all.filter(({ resources = [] }) => resources.some(isVolume))
  if (offers.length === 0) return
  for (const { groups } of state.plans.values()) {
    for (const { record, name, pending } of groups) {
      for (const { index, binding } of pending) {
        if (binding === undefined) {
          warnOfOrphans(state, `${name}-${index}-`, offers)
          continue
        }
        const offer = offers.find(
          (each) => each.agent_id.value !== binding.agent_id && holdsVolumes(each, binding),
        )
        if (offer === undefined) continue
        // If the former agent still runs, the offer is for a copy of its directory.
        askAgent(state.cx, binding.agent_id, (info) => {
          if (info === undefined) move(state, record, index, binding, offer)
        })
      }
    }
  }
}

/**
 * A scheduler that replaces a lost one has no records of its volumes. They stay untouched, because
 * they may also be left from data that was given up.
 */
function warnOfOrphans({ cx }: SchedulerState, prefix: string, offers: readonly Offer[]): void {
  for (const { hostname, resources = [] } of offers) {
    for (const { disk } of resources) {
      const volume = disk?.persistence?.id
      if (!volume?.startsWith(prefix) || !/^\w{8}-/.test(volume.slice(prefix.length))) continue
      const message = 'an instance starts without data, although an earlier one left a volume'
      cx.log('warn', message, { volume, hostname })
    }
  }
}

function move(
  state: SchedulerState,
  record: string,
  index: number,
  binding: VolumeBinding,
  offer: Offer,
): void {
  const workload = state.workloads.get(record)
  if (!(workload instanceof ServiceWorkload) || workload.document.homes?.[index] !== binding) return
  const members = workload.document.members.filter((task) => task.index === index)
  if (members.some(({ state }) => state !== 'unreachable')) return
  const moved = { ...binding, agent_id: offer.agent_id.value, host: offer.hostname }
  workload.document.homes = { ...workload.document.homes, [index]: moved }
  state.cx.log('info', 'found the volumes of an instance on a new agent', {
    service: workload.document.name,
    index,
    former: binding.agent_id,
    agent: moved.agent_id,
  })
  // Their agent never returns to report their end.
  for (const { task_id } of members) {
    void onStatusUpdate(state, { task_id: { value: task_id }, state: 'TASK_GONE' })
  }
  // The offer may have been declined in the meantime.
  saveWorkload(state, workload, () =>
    state.driver.revive([rolesOfName(state.roles, workload.document.name).storage]),
  )
}
