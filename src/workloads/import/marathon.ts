/** Converts Marathon's apps to services, and lists all differences. */
import { referenceProblem } from '../../security/secrets/index.ts'
import { type Constraint, placeFrom } from './constraints.ts'
import type { Imported } from './imported.ts'
import { marathonFields } from './marathon-fields.ts'
import { routeFromLabels } from './marathon-lb.ts'
import { unconvertedNotes } from './unconverted.ts'

/** The used fields of an app in Marathon's API. */
interface App {
  readonly id: string
  readonly cmd?: string | null
  readonly args?: readonly string[] | null
  readonly instances?: number
  readonly cpus?: number
  readonly mem?: number
  readonly disk?: number
  readonly gpus?: number
  readonly user?: string | null
  readonly env?: Readonly<Record<string, unknown>>
  readonly constraints?: readonly Constraint[]
  readonly dependencies?: readonly string[]
  readonly labels?: Readonly<Record<string, string>>
  readonly ports?: readonly number[]
  readonly portDefinitions?: readonly PortDefinition[]
  readonly requirePorts?: boolean
  readonly networks?: ReadonlyArray<{ readonly mode?: string; readonly name?: string }>
  readonly container?: Container | null
  readonly fetch?: ReadonlyArray<{ readonly uri: string }>
  readonly uris?: readonly string[]
  readonly upgradeStrategy?: {
    readonly minimumHealthCapacity?: number
    readonly maximumOverCapacity?: number
  }
  readonly taskKillGracePeriodSeconds?: number
  readonly healthChecks?: readonly HealthCheck[]
}

/** Marathon's defaults. */
interface HealthCheck {
  readonly protocol?: string
  readonly path?: string
  readonly portIndex?: number
  readonly command?: { readonly value?: string }
  readonly intervalSeconds?: number
  readonly timeoutSeconds?: number
  readonly maxConsecutiveFailures?: number
  readonly gracePeriodSeconds?: number
}

interface Container {
  readonly portMappings?: readonly PortDefinition[]
  /** Older apps have their mappings here. */
  readonly docker?: {
    readonly image?: string
    readonly network?: string
    readonly portMappings?: readonly PortDefinition[]
  }
  readonly volumes?: ReadonlyArray<{
    readonly hostPath?: string
    readonly containerPath: string
    readonly mode?: string
    readonly persistent?: { readonly size?: number }
  }>
}

interface PortDefinition {
  readonly port?: number
  readonly hostPort?: number
  /** The port on which the program listens in a network of its own. */
  readonly containerPort?: number
  readonly name?: string
}

interface Group {
  readonly apps?: readonly App[]
  readonly groups?: readonly Group[]
}

/** The apps of a document: one, a list, an answer of `/v2/apps`, or a group. */
export function appsOf(content: unknown): App[] {
  if (Array.isArray(content)) return content.flatMap(appsOf)
  if (typeof content !== 'object' || content === null) return []
  const { apps, groups, id } = content as Group & Partial<App>
  if (apps !== undefined || groups !== undefined)
    return [...(apps ?? []), ...(groups ?? []).flatMap(appsOf)]
  return typeof id === 'string' ? [content as App] : []
}

/** `/shop/web` becomes `shop-web`. */
export function nameOf(id: string): string {
  return id.replace(/^\/+|\/+$/g, '').replaceAll(/[^A-Za-z0-9-]+/g, '-')
}

/** Variables as `{ "DB": { "secret": "db-password" } }`. */
function secretsOf(env: NonNullable<App['env']>, notes: string[]): Record<string, string> {
  const secrets: Record<string, string> = {}
  for (const [variable, value] of Object.entries(env)) {
    if (typeof value === 'string') continue
    const name = (value as { readonly secret?: unknown } | null)?.secret
    if (typeof name === 'string' && referenceProblem({ name }) === undefined) {
      secrets[variable] = name
      notes.push(
        `env: put the value of ${variable} into the file ${name} among the agents' secrets`,
      )
    } else
      notes.push(`env: ${variable} is not converted: it is neither text nor the name of a secret`)
  }
  return secrets
}

export function fromMarathon(app: App): Imported {
  const notes = unconvertedNotes(app, marathonFields)
  const { cmd, args, env = {}, instances = 1, user, dependencies = [] } = app
  const texts = Object.entries(env).filter(([, value]) => typeof value === 'string')
  const secrets = secretsOf(env, notes)
  const command = cmd || (args?.length ? args : undefined)
  const image = app.container?.docker?.image
  if (command === undefined && image === undefined) notes.push('there is no command: add one')
  const volumes = volumesOf(app, notes)
  const storage = storageOf(app)
  const files = [...(app.fetch ?? []).map(({ uri }) => uri), ...(app.uris ?? [])]
  if (/MARATHON_/.test(String(command))) {
    notes.push('the command uses MARATHON_ variables: use MESETA_SERVICE and similar variables')
  }
  const ports = portsOf(app)
  const { route, notes: unpublished } = routeFromLabels(app.labels ?? {}, Object.keys(ports))
  notes.push(...unpublished)
  const net = networkOf(app, notes)
  const others = Object.keys(app.labels ?? {}).filter((name) => !name.startsWith('HAPROXY_'))
  if (others.length > 0) {
    notes.push(`labels is left out: services have a description only (${others.join(', ')})`)
  }
  const { place, notes: unplaced } = placeFrom(app.constraints ?? [])
  notes.push(...unplaced)
  const health = healthOf(app, Object.keys(ports), notes)
  const { minimumHealthCapacity: least = 1, maximumOverCapacity: over = 1 } =
    app.upgradeStrategy ?? {}
  const update = {
    surge: percentage(over),
    ...(least < 1 && { min_available: percentage(least) }),
  }
  const grace = app.taskKillGracePeriodSeconds
  return {
    kind: 'service',
    name: nameOf(app.id),
    document: {
      ...(command !== undefined && { command }),
      ...(image !== undefined && { image: `docker://${image}` }),
      ...(volumes.length > 0 && { volumes }),
      ...(Object.keys(storage).length > 0 && { storage }),
      ...(files.length > 0 && { fetch: files }),
      count: instances,
      cpus: app.cpus ?? 1,
      mem: app.mem ?? 128,
      ...(app.disk && { disk: app.disk }),
      ...(app.gpus && { gpus: app.gpus }),
      ...(Object.keys(ports).length > 0 && { ports }),
      ...(net !== undefined && { net }),
      ...(texts.length > 0 && { env: Object.fromEntries(texts) }),
      ...(Object.keys(secrets).length > 0 && { secrets }),
      ...(user && { user }),
      ...(health !== undefined && { health }),
      ...(route !== undefined && { route }),
      ...(dependencies.length > 0 && { after: dependencies.map(nameOf) }),
      ...(Object.keys(place).length > 0 && { place }),
      update,
      ...(grace !== undefined && { kill_grace: grace }),
    },
    notes,
  }
}

function percentage(share: number): string {
  return `${Number((share * 100).toFixed(4))}%`
}

function mappingsOf({ container }: App): readonly PortDefinition[] | undefined {
  return container?.portMappings ?? container?.docker?.portMappings
}

/** The network of the instances; undefined: the host's. */
function networkOf({ networks = [], container }: App, notes: string[]): string | undefined {
  const own = networks.filter(({ mode }) => mode !== 'host')
  if (own.length > 1) notes.push('networks: only the first one is kept')
  const [first] = own
  if (first !== undefined) return first.name ?? 'bridge'
  return container?.docker?.network === 'BRIDGE' ? 'bridge' : undefined
}

/** Port numbers matter only if Marathon had to use exactly these. */
function portsOf(app: App) {
  const { ports = [], portDefinitions, requirePorts = false } = app
  const given: readonly PortDefinition[] =
    mappingsOf(app) ?? portDefinitions ?? ports.map((port) => ({ port }))
  return Object.fromEntries(
    given.map(({ name, port = 0, hostPort, containerPort = 0 }, index) => {
      const host = hostPort ?? (requirePorts ? port : 0)
      const isMapped = containerPort > 0 && containerPort !== host
      return [name || `port${index}`, isMapped ? { host, to: containerPort } : host]
    }),
  )
}

/** Volumes that are directories of the host. Other volumes belonged to Marathon. */
function volumesOf({ container }: App, notes: string[]): string[] {
  return (container?.volumes ?? []).flatMap(({ hostPath, containerPath, mode, persistent }) => {
    if (persistent?.size) {
      notes.push(`the volume ${containerPath} starts empty: copy the data from Marathon's volume`)
      return []
    }
    if (hostPath?.startsWith('/'))
      return `${hostPath}:${containerPath}${mode === 'RO' ? ':ro' : ''}`
    notes.push(
      `the volume ${containerPath} is not converted: use volumes with a directory of the host`,
    )
    return []
  })
}

/** Persistent volumes: size in MB by directory of the sandbox. */
function storageOf({ container }: App): Record<string, number> {
  return Object.fromEntries(
    (container?.volumes ?? []).flatMap(({ containerPath, persistent }) =>
      persistent?.size ? [[containerPath, persistent.size]] : [],
    ),
  )
}

function healthOf({ healthChecks = [] }: App, ports: readonly string[], notes: string[]) {
  const [first, ...others] = healthChecks
  if (first === undefined) return undefined
  if (others.length > 0) notes.push('healthChecks: only the first one is kept')
  const { protocol = 'HTTP', path = '/', portIndex = 0, command } = first
  const kind = protocol.replace(/^MESOS_/, '')
  const port = ports[portIndex]
  const times = {
    interval: first.intervalSeconds ?? 60,
    timeout: first.timeoutSeconds ?? 20,
    failures: first.maxConsecutiveFailures ?? 3,
    grace: first.gracePeriodSeconds ?? 300,
  }
  if (kind === 'COMMAND' && command?.value) return { command: command.value, ...times }
  if (kind === 'HTTP' && port !== undefined) return { http: path, port, ...times }
  if (kind === 'TCP' && port !== undefined) return { tcp: port, ...times }
  notes.push(`healthChecks: ${protocol} is not converted: use a command that checks the instance`)
  return undefined
}
