/** The volumes that a cluster gives up with the agents of lost hosts. */
import { agentsOf, idOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { volumesOf } from '../../cluster/reserved.ts'
import { readWork } from '../../cluster/work-health.ts'
import { listServiceVolumes } from '../../submit/storage.ts'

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
  const byId = new Map<string, LostVolume>()
  for (const { id, agent, role } of volumesOf(await agentsOf(client)))
    byId.set(`${idOf(agent)} ${id}`, { agent: idOf(agent), text: `${id} (role ${role})` })
  const work = await readWork(client, [])
  const known =
    work.scheduler === 'up'
      ? await listServiceVolumes(client, work.services).catch(ignoreRefusal)
      : undefined
  if (known === undefined && work.scheduler !== 'none')
    note('The scheduler does not answer, so the list of volumes may be incomplete.')
  for (const { agent_id: agent, volumes, title } of known ?? [])
    for (const id of Object.keys(volumes))
      byId.set(`${agent} ${id}`, { agent, text: `${id} (${title})` })
  return [...byId.values()].filter(({ agent }) => agents.includes(agent))
}
