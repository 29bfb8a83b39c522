/** Converts the network, the ports and the virtual addresses of Marathon's apps. */
import type { AppPort, MarathonApp } from './app.ts'

/** The network of the instances; undefined: the host's. */
function networkOfApp({ networks = [], container, ipAddress }: MarathonApp) {
  const own = networks.find(({ mode }) => mode !== 'host')
  if (own !== undefined) return own.name ?? 'bridge'
  const mode = container?.docker?.network
  if (mode === 'HOST' || mode === 'BRIDGE') return mode === 'HOST' ? undefined : 'bridge'
  return mode === 'USER' || ipAddress?.networkName ? ipAddress?.networkName || 'bridge' : undefined
}

/** Undefined if the app has port definitions instead. */
export function mappingsOf(app: MarathonApp): readonly AppPort[] | undefined {
  const { container, networks = [] } = app
  const given = [container?.portMappings, container?.docker?.portMappings]
  const mappings = given.find((each) => each?.length)
  if (networkOfApp(app) !== undefined) return mappings ?? given.find((each) => each !== undefined)
  const isOnHost = networks.length > 0 || container?.docker?.network === 'HOST'
  return isOnHost ? undefined : mappings
}

/** In order. An app that says nothing about ports has one. */
export function portsOfApp(app: MarathonApp): readonly AppPort[] {
  const { portDefinitions, ports } = app
  const definitions = portDefinitions?.length
    ? portDefinitions
    : (ports?.map((port) => ({ port })) ?? portDefinitions)
  return mappingsOf(app) ?? definitions ?? [{ name: 'default' }]
}

/** Marathon's names may begin with a digit. */
export function portName({ name }: AppPort, index: number): string {
  return /^[A-Za-z]/.test(name ?? '') ? (name as string) : `port${name ? `-${name}` : index}`
}

/** The fields `ports`, `net` and `aliases`. */
export function networkFields(app: MarathonApp, service: string, notes: string[]) {
  const net = networkOfApp(app)
  if ((app.networks ?? []).filter(({ mode }) => mode !== 'host').length > 1)
    notes.push('networks: only the first one is kept')
  const aliases = new Set<string>()
  const ports: Record<string, number | PortFields> = {}
  // After the others, whose positions give them their variables.
  const twins: typeof ports = {}
  for (const [index, given] of portsOfApp(app).entries()) {
    const name = portName(given, index)
    const { port = 0, hostPort, containerPort = 0, servicePort = port } = given
    const host = hostPort ?? (app.requirePorts ? port : 0)
    const to = containerPort === host ? 0 : containerPort
    const byName = virtualPort(given, name, aliases, notes) ?? servicePort
    const fields = {
      ...(host > 0 && { host }),
      ...(to > 0 && { to }),
      ...(byName > 0 && byName !== (to || host) && { service: byName }),
      ...privacyOf(given, name, notes),
    }
    const protocols = (given.protocol || 'tcp').split(',')
    if (!protocols.includes('tcp')) ports[name] = { ...fields, protocol: 'udp' }
    else ports[name] = Object.keys(fields).some((key) => key !== 'host') ? fields : host
    if (protocols.length === 1) continue
    if (to || host) twins[`${name}-udp`] = { ...fields, protocol: 'udp' }
    else notes.push(`the port ${name} is only for TCP: a free port has one protocol`)
  }
  aliases.delete(service)
  return {
    ...(Object.keys(ports).length > 0 && { ports: { ...ports, ...twins } }),
    ...(net !== undefined && { net }),
    ...(aliases.size > 0 && { aliases: [...aliases] }),
  }
}

interface PortFields {
  readonly host?: number
  readonly to?: number
  readonly service?: number
  readonly protocol?: 'udp'
  readonly private?: boolean
}

/** Marathon has no such field, so a label of the port stands for it. */
const PRIVATE_LABEL = 'MESETA_PRIVATE'

function privacyOf({ labels = {} }: AppPort, name: string, notes: string[]): PortFields {
  const value = labels[PRIVATE_LABEL]
  if (value === undefined) return {}
  if (!['true', 'false'].includes(value))
    notes.push(`the label ${PRIVATE_LABEL} of the port ${name} counts as true: write true or false`)
  return { private: value !== 'false' }
}

/** Under which DC/OS serves the name in a label such as `VIP_0: /shop/db:5432`. */
const VIP_DOMAIN = 'marathon.l4lb.thisdcos.directory'

/** The port of its first VIP label. Adds the names of these labels to `aliases`. */
function virtualPort(
  { labels = {} }: AppPort,
  name: string,
  aliases: Set<string>,
  notes: string[],
): number | undefined {
  let first: number | undefined
  for (const [key, value] of Object.entries(labels)) {
    if (key === PRIVATE_LABEL) continue
    const leftOut = `the label ${key} of the port ${name} is not converted`
    const [, path, port] = /^([\w./-]+):(\d{1,5})$/.exec(value) ?? []
    if (!/^VIP_?\d*$/i.test(key) || path === undefined) {
      notes.push(`${leftOut}: ports have no labels`)
      continue
    }
    first ??= Number(port)
    const alias = path.replaceAll('/', '')
    if (Number(port) !== first) notes.push(`${leftOut}: by name, it is the port ${first}`)
    else if (/^[\d.]+$/.test(path) || !/^[A-Za-z0-9][\w-]{0,63}(\.[A-Za-z0-9][\w-]*)*$/.test(alias))
      notes.push(`${leftOut}: let clients use the name of the service, with the port ${port}`)
    else aliases.add(alias).add(`${alias}.${VIP_DOMAIN}`)
  }
  return first
}
