/** The unused volumes that `service rm` and `wipe` leave. The scheduler names only those of present services. */
import { GetAgents } from '../../protocol/operator/index.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import type { WorkHome, WorkStorage } from '../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import { idOf } from '../cluster/agents.ts'
import { forEachAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { type VolumeEntry, volumesOf } from '../cluster/reserved.ts'
import { glanceAt } from '../cluster/work-health.ts'
import type { OrphanedVolume } from '../health/facts.ts'
import { listed } from '../health/problems.ts'
import { adoptLine } from '../health/unused-volumes.ts'
import {
  instanceOfVolume,
  isStaticServiceVolume,
  serviceReservation,
  storageOfVolume,
} from '../resources/service-storage.ts'
import { sizeText } from '../terminal/amounts.ts'
import { inAllRoles } from './client.ts'
import { homesOf, type Location, listNamedStorage, readNamedStorage } from './storage.ts'

const REQUESTS_AT_ONCE = 16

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
    const holder = recorded.has(id) || isObsolete(id, homes) ? undefined : holderOf(id, reservedFor)
    if (holder === undefined) return []
    const adopt = adoptLine(service, { volume: id, ...holder })
    return `warning: ${service} also has the unused volume ${id} on ${agent.agent_info.hostname}, which may have newer data. It stays, even after a wipe. To go on with its data, run "${adopt}" while the service exists. To delete it, run "meseta volume rm ${id}".`
  })
}

/** The instance or named storage that has its present data on a volume, even if no task runs. */
export async function ownerOfVolume(
  client: ClusterClient,
  id: string,
): Promise<string | undefined> {
  const anyRole = inAllRoles(client)
  if (storageOfVolume(id) !== undefined) {
    const found = (await listNamedStorage(anyRole)).find(({ location }) => location?.volume === id)
    return found && `the storage ${found.name}`
  }
  const [name, index] = instanceOfVolume(id)?.split(' ') ?? []
  const homes = name === undefined ? [] : await homesOf(anyRole, qualifyName(name, '*'))
  const isRecorded = homes.some(({ volumes }) => Object.hasOwn(volumes, id))
  return isRecorded ? `instance ${index} of ${name}` : undefined
}

function isObsolete(volume: string, homes: readonly WorkHome[]): boolean {
  return homes.some(({ obsolete = [] }) => obsolete.some((id) => volume.startsWith(id)))
}

/** A warning for each kept volume of a removed service that no agent has now. None if no master tells. */
export async function absentVolumeWarnings(
  client: ClusterClient,
  service: string,
  kept: readonly Location[],
): Promise<string[]> {
  const answer = await glanceAt(client)(GetAgents).catch(ignoreRefusal)
  if (answer === undefined) return []
  const present = new Set(volumesOf(answer.get_agents.agents).map(({ id }) => id))
  return kept.flatMap(({ volumes, hostname }) => {
    const absent = Object.keys(volumes).filter((id) => !present.has(id))
    if (absent.length === 0) return []
    return `warning: no agent has ${absent.join(', ')} now. If ${hostname} comes back with that data, it may be newer than your backups. To go on with it, apply ${service} again, and do not wipe it.`
  })
}

/** Says what takes up the limit of the role of a service. Undefined if no master tells, or it has no volumes. */
export async function volumesInLimit(
  client: ClusterClient,
  service: string,
): Promise<string | undefined> {
  const top = roleOfName(service)?.split('/')[0]
  const answer = await glanceAt(client)(GetAgents).catch(ignoreRefusal)
  const sizeOf = ({ resource }: VolumeEntry) => resource.scalar?.value ?? 0
  const all = volumesOf(answer?.get_agents.agents ?? [])
    .filter(({ role }) => role.split('/')[0] === top)
    .sort((a, b) => sizeOf(b) - sizeOf(a))
  if (all.length === 0) return undefined
  const text = (each: VolumeEntry) =>
    `${each.id} on ${each.agent.agent_info.hostname} (${sizeText(sizeOf(each))})`
  const used = all.filter((each) => each.used).map(text)
  const idle = all.filter((each) => !each.used).map(text)
  return [
    `The volumes of ${top} count in its limit, with the CPUs and memory that are reserved for them.`,
    used.length > 0 && `In use: ${listed(used)}.`,
    idle.length > 0 &&
      `Not in use: ${listed(idle)}. These may have newer data than the backup: see "meseta status" before you delete one.`,
    `"meseta quota ls" shows the limit, and the operator can raise it.`,
  ]
    .filter(Boolean)
    .join('\n')
}

/**
 * The volumes of removed services that the scheduler does not keep for them, and the same for named storage
 * that no service mounts. A kept volume counts too if its host has joined anew, because its owner may take
 * it for lost. It leaves out those about which the login may not ask.
 * @param services the present ones
 */
export async function findOrphanedVolumes(
  client: ClusterClient,
  agents: readonly AgentState[],
  services: ReadonlyArray<{ readonly name: string }>,
): Promise<OrphanedVolume[]> {
  const anyRole = inAllRoles(client)
  const present = new Set(services.map(({ name }) => name))
  const idle = idleVolumes(agents).map(({ id, agent }) => ({
    volume: id,
    hostname: agent.agent_info.hostname,
    agent,
  }))

  const ofRemoved = idle.flatMap((each) => {
    const [name, index] = instanceOfVolume(each.volume)?.split(' ') ?? []
    return name === undefined || present.has(name) ? [] : { ...each, name, index: Number(index) }
  })
  const orphans: OrphanedVolume[] = []
  const byService = [...Map.groupBy(ofRemoved, ({ name }) => name)]
  await forEachAtOnce(byService, REQUESTS_AT_ONCE, async ([name, all]) => {
    const kept = await homesOf(anyRole, qualifyName(name, '*')).catch(ignoreRefusal)
    if (kept === undefined) return
    for (const { agent, ...each } of all) {
      const home = kept.find(({ id }) => each.volume.startsWith(id))
      if (isObsolete(each.volume, kept)) continue
      if (home === undefined) orphans.push(each)
      else if (home.agent_id !== idOf(agent)) orphans.push({ ...each, is_kept: true })
    }
  })

  const ofNamed = idle.flatMap(({ agent: _, ...each }) => {
    const storage = storageOfVolume(each.volume)
    return storage === undefined ? [] : { ...each, name: storage, storage }
  })
  const named = ofNamed.length > 0 && (await listNamedStorage(anyRole).catch(ignoreRefusal))
  for (const each of named ? ofNamed : []) {
    const { services = [], location } = (named || []).find(({ name }) => name === each.name) ?? {}
    if (services.length === 0 && location?.volume !== each.volume) orphans.push(each)
  }
  return orphans.sort((a, b) => (a.volume < b.volume ? -1 : 1))
}

/** Whether `findOrphanedVolumes` has anything to look at. */
export function hasIdleVolumes(agents: readonly AgentState[]): boolean {
  return idleVolumes(agents).length > 0
}

/** Those that the scheduler has made, and no task uses. */
function idleVolumes(agents: readonly AgentState[]): VolumeEntry[] {
  return volumesOf(agents)
    .filter(({ used }) => !used)
    .filter(({ resource }) => serviceReservation(resource) || isStaticServiceVolume(resource))
}

/** Those of one service that does not exist. */
export async function orphanedVolumesOf(
  client: ClusterClient,
  service: string,
): Promise<OrphanedVolume[]> {
  const { agents } = (await glanceAt(client)(GetAgents)).get_agents
  const name = (await readNamedStorage(client)).fullName(service)
  const others = volumesOf(agents)
    .flatMap(({ id }) => instanceOfVolume(id)?.split(' ')[0] ?? [])
    .flatMap((other) => (other === name ? [] : { name: other }))
  const all = await findOrphanedVolumes(client, agents, others)
  return all.filter(({ storage }) => storage === undefined)
}
