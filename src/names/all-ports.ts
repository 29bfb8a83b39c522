/**
 * Leads the addresses of services with `all_ports` to their containers on this host. Pure. These rules
 * get what those for declared ports (rules.ts) have left.
 */
import { homeDomain, serviceDomain } from '../../protocol/network/domains.ts'
import type { NameTable, NameTask } from '../../protocol/network/names.ts'
import { addressIn } from './range.ts'
import type { Resident } from './residents.ts'

export interface Share {
  readonly address: string
  readonly weight: number
}

/** By the address of a service or instance. */
export type AllPorts = ReadonlyMap<string, readonly Share[]>

type LocalTask = NameTask & Share

export function allPortsOf(
  { entries, default_roles }: Omit<NameTable, 'revision'>,
  residents: readonly Resident[],
  range: string,
): AllPorts {
  // With the role, so that no task gets the traffic of another role by claiming an id.
  const addresses = new Map(
    residents.flatMap(({ all_ports, domain, address }) =>
      all_ports ? [[`${homeDomain(domain, default_roles)} ${all_ports.task_id}`, address]] : [],
    ),
  )
  const all = new Map<string, readonly Share[]>()
  const add = (position: number | undefined, shares: readonly Share[]) => {
    if (position !== undefined && shares.length > 0) all.set(addressIn(range, position), shares)
  }
  const ofServices = new Map<string, LocalTask[]>()
  for (const { service, position, tasks } of entries) {
    if (tasks === undefined) continue
    const domain = homeDomain(serviceDomain(service), default_roles)
    const local = tasks.flatMap((task) => {
      const address = addresses.get(`${domain} ${task.id}`)
      return address === undefined ? [] : { ...task, address }
    })
    if (local.length === 0) continue
    add(position, currentOf(local))
    ofServices.set(service, [...(ofServices.get(service) ?? []), ...local])
  }
  for (const { service, index, position } of entries) {
    const local = index === undefined ? (ofServices.get(service) ?? []) : []
    const ready = local.filter(({ weight }) => weight > 0)
    add(position, ready.length > 0 ? ready : currentOf(local))
  }
  return all
}

/** In equal shares. Without any, those that are about to end, or whose replacement is elsewhere. */
function currentOf(tasks: readonly LocalTask[]): Share[] {
  const current = tasks.filter((task) => task.current)
  return (current.length > 0 ? current : tasks).map(({ address }) => ({ address, weight: 1 }))
}

/** Arguments of conntrack(8), as from `staleFlows`. */
export function staleAllPortsFlows(before: AllPorts, after: AllPorts): string[][] {
  const flows = (from: string, to: string) => [
    ...['-D', '-p', 'udp'],
    ...['--orig-dst', from, '--reply-src', to],
  ]
  const gone = [...before].flatMap(([from, shares]) =>
    shares
      .filter((old) => !after.get(from)?.some(({ address }) => address === old.address))
      .map((old) => flows(from, old.address)),
  )
  const added = [...after.keys()].filter((from) => !before.has(from))
  return [...gone, ...added.map((from) => flows(from, from))]
}
