/**
 * Follows volumes to a new agent id. Volumes belong to the work directory, and its agent registers
 * anew after maintenance, after it was marked gone, and after a reboot with other settings.
 */
import type { Offer } from '../../../protocol/v1/index.ts'
import { changed, type Desk, updated } from '../state.ts'
import { askAgent } from './hosts.ts'
import { type Home, holdsVolumes, isVolume } from './storage.ts'
import { ServiceWork } from './workload.ts'

/** Looks in the offers for the volumes of waiting instances. */
export function followVolumes(desk: Desk, all: readonly Offer[]): void {
  const offers = all.filter(({ resources = [] }) => resources.some(isVolume))
  if (offers.length === 0) return
  for (const { groups } of desk.todo.values()) {
    for (const { record, name, wants } of groups) {
      for (const { index, home } of wants) {
        if (home === undefined) {
          warnOfOrphans(desk, `${name}-${index}-`, offers)
          continue
        }
        const offer = offers.find(
          (each) => each.agent_id.value !== home.agent_id && holdsVolumes(each, home),
        )
        if (offer === undefined) continue
        // If the former agent still runs, the offer is for a copy of its directory.
        askAgent(desk.cx, home.agent_id, (info) => {
          if (info === undefined) move(desk, record, index, home, offer)
        })
      }
    }
  }
}

/**
 * A scheduler that replaces a lost one has no records of its volumes. They stay untouched, because
 * they may also be left from data that was given up.
 */
function warnOfOrphans({ cx }: Desk, prefix: string, offers: readonly Offer[]): void {
  for (const { hostname, resources = [] } of offers) {
    for (const { disk } of resources) {
      const volume = disk?.persistence?.id
      if (!volume?.startsWith(prefix) || !/^\w{8}-/.test(volume.slice(prefix.length))) continue
      const message = 'an instance starts without data, although an earlier one left a volume'
      cx.log('warn', message, { volume, hostname })
    }
  }
}

function move(desk: Desk, record: string, index: number, home: Home, offer: Offer): void {
  const work = desk.work.get(record)
  if (!(work instanceof ServiceWork) || work.document.homes?.[index] !== home) return
  const members = work.document.members.filter((member) => member.index === index)
  if (members.some(({ state }) => state !== 'unreachable')) return
  const moved = { ...home, agent_id: offer.agent_id.value, host: offer.hostname }
  work.document.homes = { ...work.document.homes, [index]: moved }
  desk.cx.log('info', 'found the volumes of an instance on a new agent', {
    service: work.document.name,
    index,
    former: home.agent_id,
    agent: moved.agent_id,
  })
  // Their agent never returns to report their end.
  for (const { task_id } of members) {
    void updated(desk, { task_id: { value: task_id }, state: 'TASK_GONE' })
  }
  // The offer may have been declined in the meantime.
  changed(desk, work, () => desk.driver.revive([desk.roles.storage]))
}
