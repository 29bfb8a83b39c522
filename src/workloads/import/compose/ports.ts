/** The ports of a service of Compose. Those that it publishes become routes. */
import { isTable } from '../../literal.ts'
import type { Fields } from './task.ts'
import type { Findings, Value } from './value.ts'

export interface Port {
  readonly protocol: 'tcp' | 'udp'
  readonly number: number
  /** It is published without a route, so clients connect to the port of its agent. */
  readonly isOpen?: boolean
}

/** Each takes a port of the host, of which agents offer a thousand. */
const RANGE_MAX = 100

export function portName({ protocol, number }: Port): string {
  return `${protocol}${number}`
}

/** `80`, `53/udp` or `8000-8002/tcp`; undefined for anything else. */
export function parsePorts(text: string): Port[] | undefined {
  const [, first, last = first, name = 'tcp'] =
    /^(\d+)(?:-(\d+))?(?:\/(tcp|udp))?$/i.exec(text) ?? []
  const from = Number(first)
  const to = Number(last)
  if (!(from > 0 && from <= to && to <= 65_535 && to - from < RANGE_MAX)) return undefined
  const protocol = name.toLowerCase() as Port['protocol']
  return Array.from({ length: to - from + 1 }, (_, index) => ({ protocol, number: from + index }))
}

function portsIn(given: Value, text: string): Port[] {
  const ports = parsePorts(text.trim())
  if (ports !== undefined) return ports
  throw given.error(`has ${text}, which is not a TCP or UDP port, or a range of up to ${RANGE_MAX}`)
}

/** The short and the long form. */
function partsOf(entry: Value) {
  if (!entry.isTable) {
    const [, address, published, target = ''] =
      /^(?:(?:(.*):)?([^:]*):)?([^:]*)$/.exec(entry.text()) ?? []
    return { address, published, target, isHttp: false }
  }
  const text = (key: string) => entry.get(key)?.text()
  // It is only a comment.
  entry.get('name')
  return {
    address: text('host_ip'),
    published: text('published'),
    target: `${text('target')}/${text('protocol') ?? 'tcp'}`,
    isHttp: text('app_protocol') === 'http',
  }
}

export interface Route {
  readonly at: Value
  readonly fields: {
    readonly kind: string
    readonly listen: number
    readonly port: string
    readonly address?: readonly string[]
  }
  /** As in `tcp8080`: only one route can have it. */
  readonly claim: string
}

export function portsOf(service: Value, findings: Findings): { ports: Port[]; routes: Route[] } {
  const ports: Port[] = []
  const routes: Route[] = []
  const publish = (entry: Value) => {
    const { address, published, target, isHttp } = partsOf(entry)
    const inner = portsIn(entry, target)
    const isRouted = published !== undefined && !['', '0'].includes(published)
    const bare = address?.replace(/^\[(.*)\]$/, '$1') ?? ''
    const only = ['', '0.0.0.0', '::'].includes(bare) ? undefined : { address: [bare] }
    ports.push(...inner.map((port) => (isRouted || only ? port : { ...port, isOpen: true })))
    if (!isRouted)
      return findings.warn(
        entry.at,
        `gets a free port of its agent${only ? ' that only the cluster reaches' : ''}, and no route: "meseta service info" shows it`,
      )
    const outer = portsIn(entry, published)
    if (inner.length > 1 && outer.length !== inner.length)
      throw entry.error('has ranges of different lengths')
    const mode = entry.isTable ? entry.get('mode') : undefined
    if (mode?.text() === 'host')
      findings.warn(
        mode.at,
        "is not converted: the port is open on proxies, not on the instance's host",
      )
    for (const [index, port] of inner.entries()) {
      const { number: listen } = outer[index]!
      const kind = isHttp && port.protocol === 'tcp' ? 'http' : port.protocol
      const claim = portName({ ...port, number: listen })
      routes.push({ at: entry, claim, fields: { kind, listen, port: portName(port), ...only } })
    }
  }
  for (const entry of service.get('ports')?.items() ?? []) findings.attempt(() => publish(entry))
  for (const entry of service.get('expose')?.items() ?? [])
    findings.attempt(() => ports.push(...portsIn(entry, entry.text())))
  // A later file may repeat a port, and one file may list it for IPv4 and for IPv6.
  const unique = new Map<string, Route>()
  for (const route of routes) {
    const key = `${route.claim}:${route.fields.port}`
    const { address: own, ...fields } = route.fields
    const { address: earlier } = (unique.get(key) ?? route).fields
    const only = own && earlier && { address: [...new Set([...earlier, ...own])] }
    unique.set(key, { ...route, fields: { ...fields, ...only } })
  }
  return { ports, routes: [...unique.values()] }
}

/** The field `ports`, in an order that does not depend on where each was found. */
export function portFields(ports: readonly Port[]): Fields {
  const sorted = ports.toSorted(
    (a, b) => a.protocol.localeCompare(b.protocol) || a.number - b.number,
  )
  const open = ports.filter(({ isOpen }) => isOpen).map(portName)
  return Object.fromEntries(
    sorted.map((port) => [
      portName(port),
      {
        to: port.number,
        ...(port.protocol === 'udp' && { protocol: 'udp' }),
        private: !open.includes(portName(port)),
      },
    ]),
  )
}

/**
 * The document with the ports of the version that runs. A port may be known only from the files of
 * another service, which can return to an earlier version, or from a registry, which can be down.
 */
export function withPortsOf(present: Fields | undefined, document: Fields): Fields {
  if (present === undefined || document.net !== 'bridge') return document
  const kept = Object.entries(present.ports ?? {})
    .filter(([name]) => /^(?:tcp|udp)\d+$/.test(name))
    .map(([name, port]) => [name, isTable(port) ? { ...port, private: true } : port])
  return { ...document, ports: { ...Object.fromEntries(kept), ...(document.ports as Fields) } }
}

/** If none of the stored ports is private, they all stay open in this document. */
export function withOpenPortsOf(present: Fields, document: Fields): Fields {
  const stored = Object.values(present.ports ?? {}).map((port) =>
    isTable(port) ? port.private : undefined,
  )
  if (stored.length === 0 || stored.includes(true)) return document
  const ports = Object.entries(document.ports ?? {}).map(([name, port]) => {
    if (!isTable(port)) return [name, port]
    const { private: _, ...rest } = port
    // COMPAT(0.9.0): its schedulers have not written the former default into the stored ports.
    return [name, stored.includes(false) ? { ...rest, private: false } : rest]
  })
  return { ...document, ports: Object.fromEntries(ports) }
}
