/** The unused volumes that `service rm` and `wipe` leave. The scheduler names only those of present services. */
import { GetAgents } from '../../protocol/operator/index.ts'
import type { WorkHome, WorkStorage } from '../../protocol/work/index.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { volumesOf } from '../cluster/reserved.ts'
import { glanceAt } from '../cluster/work-health.ts'
import { adoptLine } from '../health/unused-volumes.ts'
import { instanceOfVolume, storageOfVolume } from '../resources/service-storage.ts'

/** What the scheduler has recorded for a service. */
interface RecordedData {
  /** Its full name. */
  readonly service: string
  /** Of the reservations of its instances. */
  readonly role: string
  readonly homes: readonly WorkHome[]
  readonly named: readonly WorkStorage[]
}

/**
 * A warning for each other volume that an agent has for the service. None if no master tells.
 * @param only the index of an instance
 */
export async function unusedVolumeWarnings(
  client: ClusterClient,
  { service, role, homes, named }: RecordedData,
  only?: number,
): Promise<string[]> {
  const answer = await glanceAt(client)(GetAgents).catch(ignoreRefusal)
  const recorded = new Set([
    ...homes.flatMap(({ volumes }) => Object.keys(volumes)),
    ...named.map(({ location }) => location?.volume),
  ])
  const holderOf = (id: string, reservedFor: string) => {
    const [name, index] = instanceOfVolume(id)?.split(' ') ?? []
    if (name === service && reservedFor === (role || reservedFor))
      return (only ?? Number(index)) === Number(index) ? { index: Number(index) } : undefined
    const storage = named.find((each) => each.name === storageOfVolume(id))
    return only === undefined && storage?.role === reservedFor
      ? { storage: storage.name }
      : undefined
  }
  return volumesOf(answer?.get_agents.agents ?? []).flatMap(({ id, role: reservedFor, agent }) => {
    const holder = recorded.has(id) ? undefined : holderOf(id, reservedFor)
    if (holder === undefined) return []
    const adopt = adoptLine(service, { volume: id, ...holder })
    return `warning: ${service} also has the unused volume ${id} on ${agent.agent_info.hostname}, which may have newer data. It stays, even after a wipe. To go on with its data, run "${adopt}" while the service exists. To delete it, run "meseta volume rm ${id}".`
  })
}
