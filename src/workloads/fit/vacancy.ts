/** The room on an agent for further tasks, from the master's description of it. Pure. */
import type { Resource } from '../../../protocol/v1/resources.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import {
  filter,
  formatValue,
  isRevocable,
  quantitiesOf,
  resources,
  subtract,
  unallocate,
} from '../../resources/index.ts'
import { wantedPorts } from '../network.ts'
import { launchAmounts, type WithParts } from '../parts.ts'
import type { Template } from '../spec.ts'

export type AgentDescription = Pick<
  AgentState,
  'active' | 'total_resources' | 'allocated_resources'
> & {
  readonly agent_info: Pick<AgentState['agent_info'], 'id' | 'hostname' | 'attributes' | 'domain'>
}

type Request = Pick<Template, 'cpus' | 'mem' | 'disk' | 'gpus' | 'ports'> & WithParts

const AMOUNTS = ['cpus', 'mem', 'disk', 'gpus'] as const

export class Vacancy {
  readonly isActive: boolean
  /** Of its fault domain. */
  readonly region: string | undefined
  readonly #attributes: ReadonlyMap<string, string>
  readonly #free: readonly Resource[]
  /** Thousandths by name; ports are counted. */
  readonly #amounts: Map<string, number>
  readonly #takenPorts = new Set<number>()

  /** @param role may also use what is reserved for it; default: any role's reservations count */
  constructor(agent: AgentDescription, role?: string) {
    const { hostname, attributes = [], domain } = agent.agent_info
    const { region, zone } = domain?.fault_domain ?? {}
    this.isActive = agent.active
    this.region = region?.name
    this.#attributes = new Map([
      ...(region === undefined ? [] : [['region', region.name] as const]),
      ...(zone === undefined ? [] : [['zone', zone.name] as const]),
      ...attributes.map((each) => [each.name, formatValue(each)] as const),
      ['host', hostname] as const,
    ])
    const used = unallocate(resources(agent.allocated_resources ?? []))
    const free = filter(subtract(resources(agent.total_resources ?? []), used), (each) => {
      const reservation = each.reservations?.at(-1)
      // Labels mark what is kept for one instance with storage.
      const isForAll =
        reservation?.labels === undefined && (role ?? reservation?.role) === reservation?.role
      return !isRevocable(each) && (reservation === undefined || isForAll)
    })
    this.#free = [...free]
    this.#amounts = new Map(quantitiesOf(free))
  }

  valueOf(attribute: string): string | undefined {
    return this.#attributes.get(attribute)
  }

  /** In a few words, why a task does not fit; undefined if it does. */
  lacks(request: Request): string | undefined {
    const port = fixedPorts(request).find((each) => !this.#hasPort(each))
    if (port !== undefined) return `port ${port} is not free`
    const short = amountsOf(request).find(([name, each]) => each > (this.#amounts.get(name) ?? 0))
    return short && `not enough free ${short[0]}`
  }

  take(request: Request): void {
    for (const port of fixedPorts(request)) this.#takenPorts.add(port)
    for (const [name, amount] of amountsOf(request))
      this.#amounts.set(name, (this.#amounts.get(name) ?? 0) - amount)
  }

  #hasPort(port: number): boolean {
    const ranges = this.#free.flatMap(
      ({ name, ranges }) => (name === 'ports' && ranges?.range) || [],
    )
    return (
      !this.#takenPorts.has(port) && ranges.some(({ begin, end }) => begin <= port && port <= end)
    )
  }
}

function fixedPorts({ ports }: Request): number[] {
  return wantedPorts(ports).filter((port) => port > 0)
}

function amountsOf(request: Request): Array<readonly [name: string, thousandths: number]> {
  return [
    ...AMOUNTS.map(
      (name) => [name, Math.round((launchAmounts(request)[name] ?? 0) * 1000)] as const,
    ),
    ['ports', wantedPorts(request.ports).length * 1000] as const,
  ]
}
