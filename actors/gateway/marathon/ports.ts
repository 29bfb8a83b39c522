/** The ports of apps: how they are read back, and how they get their service ports. */
import { createHash } from 'node:crypto'
import type { AppPort, Labels } from '../../../src/workloads/import/marathon/app.ts'
import { mappingsOf, portName, portsOfApp } from '../../../src/workloads/import/marathon/ports.ts'
import { networkOf, type Ports, servicePortOf } from '../../../src/workloads/network.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import type { App } from './app.ts'

const variable = 'MESETA_MARATHON_PORTS'

/** What the ports of a service lack, by name. */
type Extras = Record<string, { readonly labels?: Labels; readonly servicePort?: number }>

/** The variable that keeps the labels of ports, and service ports that the document does not show. */
export function portVariable(app: App, document: Readonly<Record<string, unknown>>) {
  const extras: Extras = {}
  for (const [index, given] of portsOfApp(app).entries()) {
    const { labels = {}, port, servicePort = port } = given
    const name = portName(given, index)
    const own = (document.ports as Ports)[name] ?? 0
    const isShown = !servicePort || servicePort === servicePortOf(own)
    const extra = {
      ...(Object.keys(labels).length > 0 && { labels }),
      ...(!isShown && { servicePort }),
    }
    if (Object.keys(extra).length > 0) extras[name] = extra
  }
  return Object.keys(extras).length > 0 ? { [variable]: JSON.stringify(extras) } : {}
}

function describePorts({ ports, env }: ServiceDocument) {
  const extras: Extras = JSON.parse(env[variable] ?? '{}')
  return Object.entries(ports).map(([name, port]) => {
    const fields = typeof port === 'number' ? undefined : port
    const { labels = {}, servicePort = servicePortOf(port) ?? 0 } = extras[name] ?? {}
    const host = fields?.host ?? (port as number)
    return { name, protocol: fields?.protocol ?? 'tcp', labels, servicePort, host, to: fields?.to }
  })
}

/** In the order of the ports; 0 for one that has none. */
export function servicePortsOf(document: ServiceDocument): number[] {
  return describePorts(document).map(({ servicePort }) => servicePort)
}

export function portsOf(document: ServiceDocument) {
  const ports = describePorts(document)
  const requirePorts = ports.some(({ host }) => host > 0)
  if (networkOf(document) === undefined) {
    const portDefinitions = ports.map(({ servicePort, host, to: _, ...rest }) => {
      return { port: requirePorts ? host : servicePort, ...rest }
    })
    return { portDefinitions, portMappings: undefined, requirePorts }
  }
  const portMappings = ports.map(({ host, to = host, ...rest }) => {
    return { containerPort: to, hostPort: host, ...rest }
  })
  return { portDefinitions: [], portMappings, requirePorts }
}

/** Marathon's range. */
const FIRST = 10_000
const SIZE = 10_000

/**
 * Gives each port without a service port the one that it had, else a free one. Ports that never had
 * one stay so, because a change would replace the instances.
 * @param taken gets the new ones
 */
export function withServicePorts(app: App, before: readonly number[], taken: Set<number>): App {
  const isMapped = mappingsOf(app) !== undefined
  if (!isMapped && app.requirePorts) return app
  const field = isMapped ? 'servicePort' : 'port'
  const given = portsOfApp(app)
  const own = new Set(given.map((each) => each[field]))
  const ports = given.map((each, index): AppPort => {
    const old = before[index]
    const kept = old === 0 || !own.has(old) ? old : undefined
    const port = each[field] || (kept ?? freePort(`${app.id}:${index}`, taken, own))
    taken.add(port)
    return { ...each, [field]: port }
  })
  if (!isMapped) return { ...app, ports: [], portDefinitions: ports }
  return { ...app, container: { ...app.container, portMappings: ports } }
}

/** The search begins at a hash, so that concurrent requests are unlikely to choose the same. */
function freePort(key: string, ...taken: ReadonlyArray<ReadonlySet<unknown>>): number {
  const start = createHash('sha256').update(key).digest().readUInt32BE()
  for (let step = 0; step < SIZE; step++) {
    const port = FIRST + ((start + step) % SIZE)
    if (!taken.some((ports) => ports.has(port))) return port
  }
  return 0
}
