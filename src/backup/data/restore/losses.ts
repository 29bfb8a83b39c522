/** Finds out which volumes of a service are lost, and lets the service start without them. */
import { GetAgentHealth, GetMaintenanceStatus } from '../../../../protocol/operator/index.ts'
import { ForgetNamedStorage, ForgetStorage } from '../../../../protocol/work/index.ts'
import { CommandError } from '../../../base/command-error.ts'
import { agentsOf, idOf } from '../../../cluster/agents.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { volumesOf } from '../../../cluster/reserved.ts'
import { readAgents } from '../../../health/facts.ts'
import { callScheduler, describeService } from '../../../submit/client.ts'
import { homesOf, type Location, listNamedStorage, locationOf } from '../../../submit/storage.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { usesStorage } from '../../../workloads/storage.ts'
import { namedStorageOf } from '../coverage.ts'
import type { Subject } from '../part.ts'

interface Place extends Location {
  /** Absent for named storage. */
  readonly index?: number
  /** A task has it. */
  readonly used?: boolean
  /** Makes the scheduler create empty volumes elsewhere. It refuses while a task may use these. */
  forget(): Promise<unknown>
}

export interface Survey {
  readonly hasStorage: boolean
  readonly lost: readonly Place[]
  readonly present: readonly Place[]
}

/**
 * @param force data on a host that has left the cluster counts as lost, although it may return
 * @throws CommandError CONFLICT if an agent with some of the data may still return
 */
export async function survey({ client, service, index }: Subject, force: boolean): Promise<Survey> {
  const document = (await describeService(client, service)).document as ServiceDocument
  const places: Place[] = []
  for (const home of await homesOf(client, service)) {
    const forget_storage = { name: service, index: home.index }
    const forget = () => callScheduler(client, ForgetStorage, { forget_storage })
    if (home.index === (index ?? home.index)) places.push({ ...home, forget })
  }
  const mounted = namedStorageOf(service, document)
  for (const storage of mounted.length > 0 ? await listNamedStorage(client) : []) {
    const location = locationOf(storage)
    const forget_named_storage = { name: storage.name, keep: true }
    const forget = () => callScheduler(client, ForgetNamedStorage, { forget_named_storage })
    if (location && mounted.includes(storage.name))
      places.push({ ...location, used: storage.used, forget })
  }
  for (const { id, state } of (await readAgents(client.master)).agents) {
    const host = places.find(({ agent_id }) => agent_id === id)?.hostname
    if (host === undefined || state === 'active' || state === 'deactivated') continue
    throw new CommandError(
      'CONFLICT',
      `its data is on ${host}, which is ${state} and may return`,
      `If that host is lost: meseta host lost ${host} --yes. In a cluster that was started by hand: meseta agent gone ${id} --yes`,
    )
  }
  const agents = await agentsOf(client)
  const existing = new Set(volumesOf(agents).map(({ id }) => id))
  // The master lists the volumes of a first task only when its agent has created them.
  const exists = ({ volumes, used, agent_id }: Place) =>
    Object.keys(volumes).some((id) => existing.has(id)) ||
    (used === true && agents.some((each) => idOf(each) === agent_id))
  const lost = places.filter((each) => !exists(each))
  const isHere = ({ agent_id, hostname }: Place) =>
    agents.some((each) => idOf(each) === agent_id || each.agent_info.hostname === hostname)
  if (!force)
    await requireGone(
      client,
      service,
      lost.filter((each) => !isHere(each)),
    )
  return { hasStorage: usesStorage(document), lost, present: places.filter(exists) }
}

/** A host in maintenance, or one whose agent was shut down, leaves the cluster and keeps its volumes. */
async function requireGone(
  client: ClusterClient,
  service: string,
  absent: readonly Place[],
): Promise<void> {
  if (absent.length === 0) return
  const gone_among = absent.map(({ agent_id }) => agent_id)
  const health = await client.master(GetAgentHealth, { gone_among }).catch(ignoreRefusal)
  const maintenance = await client.master(GetMaintenanceStatus).catch(ignoreRefusal)
  const down = maintenance?.get_maintenance_status.status.down_machines ?? []
  // An older master does not tell which agents are gone.
  const gone = health?.get_agent_health.gone
  for (const { agent_id, hostname: host } of absent) {
    const isDown = down.some(({ hostname }) => hostname?.toLowerCase() === host.toLowerCase())
    if (gone?.includes(agent_id) ?? !isDown) continue
    const back = isDown
      ? `"meseta maintenance stop ${host}" brings it back.`
      : 'Start its agent again.'
    throw new CommandError(
      'CONFLICT',
      `its data is on ${host}, which ${isDown ? 'is in maintenance' : 'has left the cluster'} and may return`,
      `${back} If that host is lost, add: ${service} --force`,
    )
  }
}
