/** The volumes that a cluster gives up with the agents of lost hosts. */

import { GetFrameworks } from '../../../protocol/operator/index.ts'
import { expectsScheduler } from '../../../protocol/work/framework.ts'
import { agentsOf, idOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { volumesOf } from '../../cluster/reserved.ts'
import { readWork } from '../../cluster/work-health.ts'
import { instanceOfVolume, storageOfVolume } from '../../resources/service-storage.ts'
import { listServices } from '../../submit/client.ts'
import { listServiceVolumes, type ServiceVolumes } from '../../submit/storage.ts'

export interface LostVolume {
  readonly agent: string
  /** Its id, and whose data it has. */
  readonly text: string
}

export const lostVolumesAdvice =
  'If the host may come back, wait for it: it joins anew with these volumes, which are newer than any backup. Otherwise run "meseta backup restore-data FILE".'

/**
 * The master forgets the volumes of an unreachable agent, and the scheduler knows only its own.
 * @param agents their ids
 */
export async function volumesOnAgents(
  client: ClusterClient,
  agents: readonly string[],
  note: (line: string) => void,
): Promise<LostVolume[]> {
  if (agents.length === 0) return []
  const known = await recordedVolumes(client)
  if (known === undefined)
    note('The scheduler does not answer, so the list of volumes may be incomplete.')
  const byId = new Map<string, LostVolume>()
  const add = (agent: string, id: string, title: string) =>
    byId.set(`${agent} ${id}`, { agent, text: `${id} (${title})` })
  for (const { id, agent, role } of volumesOf(await agentsOf(client)))
    add(idOf(agent), id, holderOf(id) ?? `role ${role}`)
  for (const { agent_id, volumes, title } of known ?? [])
    for (const id of Object.keys(volumes)) add(agent_id, id, title)
  return [...byId.values()].filter(({ agent }) => agents.includes(agent))
}

/** Waits for another scheduler to take over, because the leading one may have run on the lost host. */
async function recordedVolumes(client: ClusterClient): Promise<ServiceVolumes[] | undefined> {
  const { frameworks } = (await client.master(GetFrameworks)).get_frameworks
  if (
    !expectsScheduler(frameworks) &&
    (await readWork(client, frameworks, { limit: 0 })).scheduler === 'none'
  )
    return []
  return listServices(client)
    .then((services) => listServiceVolumes(client, services))
    .catch(ignoreRefusal)
}

/** Undefined unless the scheduler has made the volume. */
function holderOf(id: string): string | undefined {
  const [service, index] = instanceOfVolume(id)?.split(' ') ?? []
  if (service !== undefined) return `instance ${index} of ${service}`
  const storage = storageOfVolume(id)
  return storage && `the storage ${storage}`
}
