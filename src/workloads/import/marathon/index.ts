/** Converts Marathon's apps to services, and lists all differences. */

import { defined } from '../../../base/defined.ts'
import { referenceProblem } from '../../../security/secrets/index.ts'
import { writtenPaths } from '../../written-paths.ts'
import { placeFrom } from '../constraints.ts'
import { imageFields, volumeFields } from '../container.ts'
import type { Imported } from '../imported.ts'
import { unconvertedNotes } from '../rules.ts'
import type { FoundApp, Labels, MarathonApp } from './app.ts'
import { appFields } from './fields.ts'
import { networkFields, portName, portsOfApp } from './ports.ts'

export { appsOf } from './app.ts'

export function fromMarathon({ app, name, after, notes: found }: FoundApp): Imported {
  const notes = [...found, ...unconvertedNotes(app, appFields)]
  const { env = {}, instances = 1, container = {} } = app
  const texts = Object.entries(env).filter(([, value]) => typeof value === 'string')
  const secrets = secretsOf(app, notes)
  const program = programOf(app, notes)
  const image = imageFields({ ...container.docker, type: container.type }, app.user, notes)
  const volumes = volumeFields(container.volumes ?? [], notes)
  const files = [...(app.fetch ?? []).map(({ uri }) => uri), ...(app.uris ?? [])]
  const network = networkFields(app, name, notes)
  const ports = portsOfApp(app).map(portName)
  const route = routeFromLabels(app.labels ?? {}, ports, notes)
  const labels = labelsOf(app, notes)
  const { place, notes: unplaced } = placeFrom(app.constraints ?? [])
  notes.push(...unplaced)
  const health = healthOf(app, notes)
  const { minimumHealthCapacity: least = 1, maximumOverCapacity: over = 1 } =
    app.upgradeStrategy ?? {}
  // Marathon shows its default in every app, so that is no consent to a second writer.
  const hasExternal = container.volumes?.some(({ external }) => external?.name)
  const isExclusive = over === 1 && (hasExternal || writtenPaths(volumes).length > 0)
  const update = {
    ...(!isExclusive && { surge: percentage(over) }),
    ...(least < 1 && { min_available: percentage(least) }),
  }
  const grace = app.taskKillGracePeriodSeconds
  return {
    kind: 'service',
    name,
    document: {
      ...program,
      ...image,
      ...volumes,
      ...(files.length > 0 && { fetch: files }),
      count: instances,
      cpus: app.cpus ?? 1,
      mem: app.mem ?? 128,
      ...(app.disk && { disk: app.disk }),
      ...(app.gpus && { gpus: app.gpus }),
      ...network,
      ...(texts.length > 0 && { env: Object.fromEntries(texts) }),
      ...(Object.keys(secrets).length > 0 && { secrets }),
      ...(Object.keys(labels).length > 0 && { labels }),
      ...defined({ health, route }),
      ...(after.length > 0 && { after }),
      ...(Object.keys(place).length > 0 && { place }),
      update,
      ...(grace !== undefined && { kill_grace: grace }),
    },
    notes,
  }
}

/** With an image, `args` go to its entrypoint. Without one, the first is the program. */
function programOf({ cmd, args = [], container }: MarathonApp, notes: string[]) {
  const line = cmd || args.join(' ')
  if (/MARATHON_/.test(line))
    notes.push('the command uses MARATHON_ variables: use MESETA_SERVICE and similar variables')
  if (/\$\{?PORT(?:S|_\d+)\b/.test(line))
    notes.push('the command uses PORTS or PORT_NUMBER: use PORT0, PORT1 or PORT_NAME')
  const hasImage = Boolean(container?.docker?.image)
  if (cmd) return { command: cmd }
  if (args.length > 0) return hasImage ? { args } : { command: args }
  if (!hasImage) notes.push('there is no command: add one')
  return {}
}

/**
 * Variables as `{ "DB": { "secret": "db" } }`, and volumes with a secret. Such a key means something
 * only within its app, so a secret is named after its source.
 */
export function secretUses({ env = {}, secrets = {}, container }: MarathonApp) {
  const use = (field: string, place: string, path: string, key: unknown) => {
    const source = typeof key === 'string' ? (secrets[key]?.source ?? key) : ''
    const name = source.replace(/^\/+/, '').replaceAll('/', '-')
    const isDefined = typeof key === 'string' && secrets[key]?.source !== undefined
    const isValid = referenceProblem({ name }) === undefined
    return { field, place, path, name, isDefined, isValid }
  }
  return [
    ...Object.entries(env)
      .filter(([, value]) => typeof value !== 'string')
      .map(([name, value]) =>
        use('env', name, `/env/${name}`, (value as { secret?: unknown }).secret),
      ),
    ...(container?.volumes ?? []).flatMap(({ containerPath: path, secret }, index) => {
      if (!secret) return []
      const place = path.includes('/') ? path : `./${path}`
      return use('volumes', place, `/container/volumes(${index})`, secret)
    }),
  ]
}

function secretsOf(app: MarathonApp, notes: string[]): Record<string, string> {
  const found: Record<string, string> = {}
  for (const { field, place, name, isValid } of secretUses(app)) {
    if (isValid) {
      found[place] = name
      notes.push(`${field}: give ${place} its value with "meseta secret set ${name}"`)
    } else
      notes.push(`${field}: ${place} is not converted: it is neither text nor the name of a secret`)
  }
  return found
}

function labelsOf({ labels = {} }: MarathonApp, notes: string[]): Record<string, string> {
  const isReserved = (name: string) => name === '' || name.startsWith('meseta.')
  for (const name of Object.keys(labels).filter(isReserved))
    notes.push(`the label "${name}" is not converted: choose another name`)
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !isReserved(name)))
}

function percentage(share: number): string {
  return `${Number((share * 100).toFixed(4))}%`
}

/** With Marathon's defaults. */
function healthOf(app: MarathonApp, notes: string[]) {
  const [first, ...others] = app.healthChecks ?? []
  if (first === undefined) return undefined
  if (others.length > 0) notes.push('healthChecks: only the first one is kept')
  const { protocol = 'HTTP', path = '/', portIndex = 0, command } = first
  const kind = protocol.replace(/^MESOS_/, '')
  const ports = portsOfApp(app)
  const index = first.port
    ? ports.findIndex(({ containerPort, hostPort, port }) =>
        [containerPort, hostPort, app.requirePorts && port].includes(first.port),
      )
    : portIndex
  const port = ports.map(portName)[index]
  const times = {
    interval: first.intervalSeconds ?? 60,
    timeout: first.timeoutSeconds ?? 20,
    failures: first.maxConsecutiveFailures ?? 3,
    grace: first.gracePeriodSeconds ?? 300,
  }
  if (kind === 'COMMAND' && command?.value) return { command: command.value, ...times }
  if (kind === 'HTTP' && port !== undefined)
    return { http: path.startsWith('/') ? path : `/${path}`, port, ...times }
  if (kind === 'TCP' && port !== undefined) return { tcp: port, ...times }
  notes.push(
    ['HTTP', 'TCP'].includes(kind)
      ? 'healthChecks.port is not converted: health.port names one of the ports'
      : `healthChecks: ${protocol} is not converted: use a command that checks the instance`,
  )
  return undefined
}

/**
 * Converts the labels by which Marathon-lb publishes an app (`HAPROXY_0_VHOST`). Undefined if it was not
 * published, or on a port only, which clients must choose anew.
 * @param ports the names of the app's ports, in order
 */
function routeFromLabels(labels: Labels, ports: readonly string[], notes: string[]) {
  const names = Object.keys(labels).filter((name) => name.startsWith('HAPROXY_'))
  if (names.length === 0) return undefined
  const indexes = [...new Set(names.flatMap((name) => /^HAPROXY_(\d+)_/.exec(name)?.[1] ?? []))]
  const [index] = indexes.filter((each) => labels[`HAPROXY_${each}_VHOST`] !== undefined)
  const port = ports[Number(index)]
  if (index === undefined || port === undefined) {
    notes.push('labels: HAPROXY_ has no host name: publish a port with route.listen')
    return undefined
  }
  const label = (name: string) => labels[`HAPROXY_${index}_${name}`]
  const used = new Set(['GROUP', ...['VHOST', 'PATH', 'STICKY'].map((name) => `${index}_${name}`)])
  const others = names.filter((name) => !used.has(name.slice('HAPROXY_'.length)))
  for (const name of others) notes.push(`labels: ${name} is left out: see the fields of route`)
  const path = label('PATH')
  return {
    hosts: (label('VHOST') ?? '').split(',').map((host) => host.trim()),
    ...(path?.startsWith('/') && { path }),
    ...(label('STICKY') === 'true' && { sticky: true }),
    port,
  }
}
