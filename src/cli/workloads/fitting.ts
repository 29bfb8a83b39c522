/** Finds services and jobs of a document that no agent has room for, however idle it is. Pure. */
import type { AgentState } from '../../../protocol/v1/state.ts'
import { formatValue } from '../../resources/index.ts'
import { attributePattern } from '../../workloads/attribute-pattern.ts'
import { hostPorts } from '../../workloads/network.ts'
import type { JobDocument, ServiceDocument, WorkloadDocuments } from '../../workloads/spec.ts'
import { amountsOf, amountText } from '../output/amounts.ts'

type Agents = ReadonlyArray<
  Pick<AgentState, 'active' | 'total_resources'> & {
    readonly agent_info: Pick<AgentState['agent_info'], 'hostname' | 'attributes' | 'domain'>
  }
>

/** By `service/NAME` or `job/NAME`: what is too much. */
export function findUnplaceable(
  work: Partial<WorkloadDocuments>,
  agents: Agents,
): Map<string, string> {
  const all = [
    ...Object.entries(work.service ?? {}).map(([name, each]) => [`service/${name}`, each] as const),
    ...Object.entries(work.job ?? {}).map(([name, each]) => [`job/${name}`, each] as const),
  ]
  const active = agents.filter(({ active }) => active)
  return new Map(
    all.flatMap(([name, document]) => {
      const excess = active.length === 0 ? undefined : excessOf(document, active)
      return excess === undefined ? [] : [[name, excess] as const]
    }),
  )
}

function excessOf(document: ServiceDocument | JobDocument, agents: Agents): string | undefined {
  for (const name of ['cpus', 'mem', 'disk', 'gpus'] as const) {
    const wanted = (document[name] ?? 0) * 1000
    const most = Math.max(
      ...agents.map(({ total_resources }) => amountsOf(total_resources).get(name) ?? 0),
    )
    if (wanted > most) {
      const text = (millis: number) => amountText(name, millis)
      return `fits on no agent: wants ${text(wanted)} of ${name}, and none has more than ${text(most)}`
    }
  }
  for (const [name, wanted] of Object.entries(document.place.on)) {
    const compiled = attributePattern(wanted)
    const isThere = (agent: Agents[number]) =>
      valuesOf(agent, name).some((value) => !compiled.ok || compiled.value(value))
    if (!agents.some(isThere)) return `fits on no agent: none has the ${name} ${wanted}`
  }
  const port = Object.values(hostPorts(document.ports)).find(
    (number) => number > 0 && !agents.some((agent) => offersPort(agent, number)),
  )
  return port === undefined
    ? undefined
    : `fits on no agent: wants port ${port}, which none of them offers; see --resources in "meseta start agent --help"`
}

function valuesOf({ agent_info }: Agents[number], name: string): string[] {
  const { hostname, attributes = [], domain } = agent_info
  const own = attributes.filter((attribute) => attribute.name === name).map(formatValue)
  if (name === 'host') return [...own, hostname]
  const place = name === 'region' || name === 'zone' ? domain?.fault_domain?.[name] : undefined
  return own.length > 0 || place === undefined ? own : [place.name]
}

function offersPort({ total_resources = [] }: Agents[number], port: number): boolean {
  return total_resources.some(
    ({ name, ranges }) =>
      name === 'ports' && ranges?.range?.some(({ begin, end }) => begin <= port && port <= end),
  )
}
