/** The ports and the network of a task. */
import { ok } from '../../protocol/result.ts'
import { mapValues } from '../base/map-values.ts'
import {
  type Field,
  flag,
  integer,
  mapOf,
  mustBe,
  oneOf,
  optional,
  type Read,
  table,
  text,
  withDefault,
  withRule,
} from './fields.ts'
import { hostNameFields, validateHostNames, type WithHostNames } from './host-names.ts'

/** Names are also used in names of variables. */
const PORT_NAME = {
  takes: 'letters, digits and "_" or "-"',
  key: /^[A-Za-z][A-Za-z0-9_-]*$/,
  whole: 'names, as in ["http"], or names and numbers, as in { http = 8080 }',
}

const mapping = table({
  host: withDefault(integer(0, 65_535), 0),
  /** The port in the task's own network that the host's port leads to. */
  to: optional(integer(1, 65_535)),
  /** The port that clients use with the name of the service. */
  service: optional(integer(1, 65_535)),
  /** Default: tcp. */
  protocol: optional(oneOf('tcp', 'udp')),
  /** Only the tasks and hosts of the cluster may reach it. Default for a free port: `private_ports`. */
  private: optional(flag()),
})

/** A port of the host; 0 means any free one. */
export type Port = number | Read<typeof mapping>

const port: Field<Port> = {
  read(value) {
    if (typeof value === 'object' && value !== null && !Array.isArray(value))
      return mapping.read(value)
    const number = integer(0, 65_535).read(value)
    return number.ok
      ? ok(number.value)
      : mustBe('a port up to 65535, or a table as in { to = 80 }', value)
  },
}

export type Ports = Readonly<Record<string, Port>>

/** By name. A list of names means any free ports. */
export const ports: Field<Ports> = {
  read(value) {
    const names = typeof value === 'string' ? [value] : value
    const isName = (each: unknown) => typeof each === 'string' && PORT_NAME.key.test(each)
    // Such as "8080:80".
    if (Array.isArray(names) && !names.every(isName)) return mustBe(PORT_NAME.whole, value)
    const named = Array.isArray(names) ? Object.fromEntries(names.map((each) => [each, 0])) : value
    return mapOf(port, PORT_NAME).read(named)
  },
}

export const net = withRule(text('host, none, bridge, or the name of a network'), (name) =>
  /^[\w.-]+$/.test(name) ? undefined : `is not the name of a network: ${name}`,
)

export const networkFields = {
  ports: withDefault(ports, {}),
  /**
   * For the free ports that do not say `private`. Default: whether the task has a network of its own,
   * because the host's firewall does not see forwarded packets as input.
   */
  private_ports: optional(flag()),
  /** Default: the host network, or `bridge` with `all_ports` or a port that leads to another one. */
  net: optional(net),
  /** For tasks on its host, its names lead to every port of its container, healthy or not. */
  all_ports: optional(flag()),
  ...hostNameFields,
}

interface Networked {
  readonly net?: string | undefined
  readonly ports: Ports
  readonly private_ports?: boolean | undefined
  readonly all_ports?: boolean | undefined
}

/** The wanted ports of the host, by name; 0 means any free one. */
export function hostPorts(ports: Ports): Record<string, number> {
  return mapValues(ports, (port) => (typeof port === 'number' ? port : port.host))
}

/** Where the task itself listens. `taken`: the ports that it got on its host. */
export function ownPorts(
  ports: Ports,
  taken: Readonly<Record<string, number>>,
): Record<string, number> {
  return mapValues(taken, (number, name) => targetOf(ports[name]) ?? number)
}

export function asTable(port: Port = 0): Exclude<Port, number> {
  return typeof port === 'number' ? ({ host: port } as Exclude<Port, number>) : port
}

function targetOf(port: Port | undefined): number | undefined {
  return typeof port === 'object' ? port.to : undefined
}

export function protocolOf(port: Port | undefined): 'tcp' | 'udp' {
  return (typeof port === 'object' ? port.protocol : undefined) ?? 'tcp'
}

/** The names of the free ports that do not say `private`. */
function undecidedPorts(ports: Ports): string[] {
  return Object.entries(mapValues(ports, asTable)).flatMap(([name, port]) =>
    port.host === 0 && port.private === undefined ? name : [],
  )
}

/** The names of the ports that are private although the document does not say so. */
export function portsPrivateByDefault(given: Networked): string[] {
  const isDefault = given.private_ports === undefined && networkOf(given) !== undefined
  return isDefault ? undecidedPorts(given.ports) : []
}

/** The names of the ports that only the cluster reaches. */
export function privatePorts(given: Networked): string[] {
  const implied = given.private_ports ? undecidedPorts(given.ports) : portsPrivateByDefault(given)
  return Object.keys(given.ports).filter(
    (name) => asTable(given.ports[name]).private ?? implied.includes(name),
  )
}

/**
 * The form in which a document is stored: each port that is private, or open although it is
 * forwarded, says so. Only an open port that is a plain number leaves that to `private_ports`.
 */
export function withExplicitPrivacy<Document extends Networked>(given: Document): Document {
  const { private_ports, ...rest } = given
  const isForwarded = networkOf(given) !== undefined
  const isPrivate = private_ports ?? isForwarded
  const names = isForwarded || isPrivate ? undecidedPorts(given.ports) : []
  const ports = mapValues(given.ports, (port, name) =>
    names.includes(name) && (isPrivate || typeof port === 'object')
      ? { ...asTable(port), private: isPrivate }
      : port,
  )
  const isNeeded = names.some((name) => typeof ports[name] === 'number')
  return { ...rest, ports, ...(isNeeded && { private_ports }) } as Document
}

export function hasPrivatePort(given: Partial<Networked>): boolean {
  return privatePorts({ ...given, ports: given.ports ?? {} }).length > 0
}

export function tcpPortNames(ports: Ports): string[] {
  return Object.keys(ports).filter((name) => protocolOf(ports[name]) === 'tcp')
}

/** The scheduler asks for each waiting task, in each evaluation. */
const knownPorts = new WeakMap<Ports, readonly number[]>()

/** The numbers of the ports that an instance takes; 0 for each free one. TCP and UDP share them. */
export function wantedPorts(ports: Ports): readonly number[] {
  const known = knownPorts.get(ports)
  if (known !== undefined) return known
  const numbers = Object.values(hostPorts(ports))
  const unseen = new Set(numbers)
  const wanted = numbers.filter((number) => number === 0 || unseen.delete(number))
  knownPorts.set(ports, wanted)
  return wanted
}

/** The port that clients use with the name of the service; undefined for just any free port. */
export function servicePortOf(port: Port): number | undefined {
  return (typeof port === 'object' ? (port.service ?? port.to ?? port.host) : port) || undefined
}

/** Whether clients can reach its instances by their names. */
export function hasNamedPorts({ ports = {}, all_ports }: Partial<Networked>): boolean {
  return all_ports === true || Object.values(ports).some(servicePortOf)
}

/** Name of the task's own network; undefined if it uses the one of its host. */
export function networkOf({ net, ports, all_ports }: Networked): string | undefined {
  const isMapped = Object.values(ports).some((port) => targetOf(port) !== undefined)
  const name = net ?? (isMapped || all_ports ? 'bridge' : 'host')
  return name === 'host' ? undefined : name
}

/** The end of a sentence. */
export function validateNetwork(given: Networked & WithHostNames): string | undefined {
  return validatePorts(given) ?? validateHostNames(given)
}

function validatePorts({ net, ports, all_ports }: Networked): string | undefined {
  if (all_ports && net !== undefined && net !== 'bridge')
    return `has all_ports, which needs the network bridge: leave out net = "${net}"`
  if (net === 'none' && Object.keys(ports).length > 0) return 'has ports, but no network'
  const mapped = Object.entries(ports).find(([, port]) => targetOf(port) !== undefined)
  return net === 'host' && mapped !== undefined
    ? `leads the port ${mapped[0]} to another one, which needs a network of its own: net = "bridge"`
    : undefined
}
