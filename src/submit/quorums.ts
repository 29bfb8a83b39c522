/** Warns of a replicated state that would lose its quorum with one host, now or when it is placed. */
import type { AgentState } from '../../protocol/v1/state.ts'
import type { StateReplicas } from '../../protocol/work/index.ts'
import { roleOfName } from '../../protocol/work/names.ts'
import { visibleAgents } from '../cluster/agents.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { quorumRisk, spareReplicas, TIED_ADVICE } from '../health/quorums.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import { Constraints, SpreadCounts } from '../workloads/fit/constraints.ts'
import { needsOf, Vacancy } from '../workloads/fit/vacancy.ts'
import type { ServiceDocument, WorkloadDocuments } from '../workloads/spec.ts'
import { namedStorage, ownStorage } from '../workloads/storage.ts'
import { describeService } from './client.ts'
import { documentFor, exactName } from './planning.ts'

export async function withQuorumWarnings(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
): Promise<readonly AnsweredChange[]> {
  const warned: AnsweredChange[] = []
  for (const change of changes) {
    const { kind, name, warnings = [] } = change
    const document = documentFor(documents, change) as ServiceDocument
    const isDue = kind === 'service' && (document.state_replicas ?? 0) > 1 && document.count !== 0
    const warning = isDue && (await readWarning(client, name, document))
    warned.push(warning ? { ...change, warnings: [...warnings, warning] } : change)
  }
  return warned
}

async function readWarning(client: ClusterClient, name: string, document: ServiceDocument) {
  // In this order, a replica that starts meanwhile cannot make its own host look full.
  const agents = await visibleAgents(client)
  const present = await describeService(client, exactName(client, name)).catch(ignoreRefusal)
  return quorumWarning(name, document, present?.service.replicas?.placed ?? [], agents)
}

/** Follows the name of the service. */
export function quorumWarning(
  name: string,
  document: ServiceDocument,
  present: StateReplicas['placed'],
  agents: readonly AgentState[],
): string | undefined {
  const { state_replicas: count = 1, place } = document
  const placed = present.filter(({ index }) => index < count)
  const tied = place.same_host !== undefined || namedStorage(document).size > 0
  const hosts = new Set(agents.map(({ agent_info }) => agent_info.hostname)).size
  const risk = quorumRisk({ name, replicas: { count, placed, tied } }, hosts)
  if (risk !== undefined) return `${risk.cause}. ${risk.next}`
  if (count === 1 || hosts < 2 || placed.length === count) return undefined
  const outcome = 'the loss of one host would stop it'
  if (tied) return `will have all replicas of its state on one host, so ${outcome}. ${TIED_ADVICE}`
  const room = roomByHost(name, document, agents)
  for (const { hostname } of placed) room.set(hostname, (room.get(hostname) ?? 0) + 1)
  const safe = [...room.values()].reduce((sum, n) => sum + Math.min(n, spareReplicas(count)), 0)
  if (room.size === 0 || safe >= count) return undefined
  return `has room on too few hosts for the ${count} replicas of its state, so ${outcome}. Add a host or make room, and then use "meseta service move ${name} INDEX". "meseta status" names the replica`
}

/** How many more instances each host could take. Hosts without room are left out. */
function roomByHost(name: string, document: ServiceDocument, agents: readonly AgentState[]) {
  const constraints = new Constraints(document.place)
  const needs = needsOf(document)
  const disk = Object.values(ownStorage(document) ?? {}).reduce((a, b) => a + b, needs.disk ?? 0)
  const room = new Map<string, number>()
  for (const agent of agents) {
    const vacancy = new Vacancy(agent, { role: roleOfName(name) })
    if (!vacancy.isActive || constraints.broken(vacancy, new SpreadCounts([]))) continue
    const { count } = vacancy.fit({ ...needs, disk })
    const { hostname } = agent.agent_info
    if (count > 0) room.set(hostname, (room.get(hostname) ?? 0) + count)
  }
  return room
}
