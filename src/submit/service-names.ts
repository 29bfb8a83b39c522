/** Tells users under which names a service is reached, and on which agents that does not work. */
import { domainNameOf, hostNameOf } from '../../protocol/network/domains.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import { visibleAgents } from '../cluster/agents.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { protocolOf, servicePortOf } from '../workloads/network.ts'
import type { ServiceDocument } from '../workloads/spec.ts'

type Named = Pick<ServiceDocument, 'ports' | 'aliases'> &
  Partial<Pick<ServiceDocument, 'all_ports'>>
type Agents = ReadonlyArray<Pick<AgentState, 'agent_info'>>

const HOSTS_SHOWN = 3

/** `5432`, `53/udp` */
function namedPorts({ ports = {} }: Named): string[] {
  return Object.values(ports).flatMap((port) => {
    const number = servicePortOf(port)
    return number === undefined ? [] : `${number}${protocolOf(port) === 'udp' ? '/udp' : ''}`
  })
}

function namesOf({ agent_info: { features } }: Agents[number]) {
  return features?.find(({ name }) => name === 'names')
}

/** Why an agent has no names; undefined if it has them. */
function lackOf(agent: Agents[number]): string | undefined {
  return namesOf(agent)?.missing
}

/** `h1, h2 (it does not run as root)` */
function lackingAgents(agents: Agents, reasonOf: typeof lackOf): string | undefined {
  const groups = [...Map.groupBy(agents, reasonOf)].flatMap(([reason, lacking]) => {
    if (reason === undefined) return []
    const names = lacking.map(({ agent_info }) => agent_info.hostname)
    const more = names.length > HOSTS_SHOWN ? ` and ${names.length - HOSTS_SHOWN} more` : ''
    const where = names.sort().slice(0, HOSTS_SHOWN).join(', ') + more
    return `${names.length === agents.length ? 'any agent' : where} (${reason})`
  })
  return groups.length === 0 ? undefined : groups.join('; ')
}

/** For a plan. Operators who have switched names off need no reminder. */
export function namesWarnings(agents: Agents): (document: Named) => string | undefined {
  const lacking = lackingAgents(agents, (agent) =>
    namesOf(agent)?.switched_off ? undefined : lackOf(agent),
  )
  return (document) => {
    if (namedPorts(document).length === 0 && !document.all_ports) return undefined
    return lacking && `cannot be reached by name from tasks on ${lacking}`
  }
}

/** For `service info`. None if the service has no port that is reached by name. */
export async function nameFacts(
  client: ClusterClient,
  service: string,
  document: Named,
): Promise<Array<readonly [string, string]>> {
  const ports = namedPorts(document)
  if (ports.length === 0 && !document.all_ports) return []
  const addresses = [
    ...ports.map((port) => `${hostNameOf(service)}:${port}`),
    ...(document.all_ports ? [`all ports of ${hostNameOf(service)} on its host`] : []),
  ].join(', ')
  const others = [...(document.aliases ?? []), domainNameOf(service)].join(', ')
  const lacking = lackingAgents(await visibleAgents(client), lackOf)
  return [
    ['by name', `${addresses}; also as ${others}`],
    ...(lacking === undefined ? [] : [['no names on', lacking] as const]),
  ]
}
