/**
 * Converts between services and Marathon's apps. Fields that services lack (the app's path, its
 * labels, the time of its version) are kept in variables of its tasks, most of which Marathon sets
 * itself.
 */
import type { ServiceState, WorkTask } from '../../../protocol/work.ts'
import { fromMarathon } from '../../../src/workloads/import/marathon.ts'
import { hostPorts, networkOf } from '../../../src/workloads/network.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { isOwnVariable } from './fields.ts'

/** The document as written by the user, after its check. */
export interface App {
  readonly id: string
  readonly labels?: Readonly<Record<string, string>>
  readonly env?: Readonly<Record<string, string>>
  readonly [field: string]: unknown
}

/** A service, as described by the scheduler. */
export interface Service {
  readonly state: ServiceState
  readonly document: ServiceDocument
  readonly instances: readonly WorkTask[]
}

const labelsVariable = 'MESETA_MARATHON_LABELS'

/** Services that were not created as an app use their name as path. */
export function idOf({ state, document }: Pick<Service, 'state' | 'document'>): string {
  return absoluteId(document.env.MARATHON_APP_ID ?? state.name)
}

export function absoluteId(id: string): string {
  return `/${id.replace(/^\/+|\/+$/g, '')}`
}

export function versionOf({ document }: Pick<Service, 'document'>): string | undefined {
  return document.env.MARATHON_APP_VERSION
}

/** @param version time of the last change that replaced instances */
export function documentOf(app: App, version: string | undefined): Record<string, unknown> {
  const { document } = fromMarathon(app as unknown as Parameters<typeof fromMarathon>[0])
  return { ...document, env: { ...variablesOf(app, document, version), ...app.env } }
}

/** Variables that Marathon sets, according to its documentation. */
function variablesOf(
  { id, labels = {} }: App,
  { cpus, mem, disk = 0, gpus = 0, image }: Readonly<Record<string, unknown>>,
  version: string | undefined,
): Record<string, string> {
  const upper = (name: string) => name.replaceAll(/[^A-Za-z0-9_]+/g, '_').toUpperCase()
  // Marathon leaves out long values.
  const short = Object.entries(labels).filter(([, value]) => value.length < 512)
  return {
    MARATHON_APP_ID: id,
    ...(version !== undefined && { MARATHON_APP_VERSION: version }),
    ...(typeof image === 'string' && { MARATHON_APP_DOCKER_IMAGE: withoutScheme(image) }),
    MARATHON_APP_RESOURCE_CPUS: String(cpus),
    MARATHON_APP_RESOURCE_MEM: String(mem),
    MARATHON_APP_RESOURCE_DISK: String(disk),
    MARATHON_APP_RESOURCE_GPUS: String(gpus),
    ...(short.length > 0 && {
      MARATHON_APP_LABELS: short.map(([name]) => upper(name)).join(' '),
    }),
    ...Object.fromEntries(
      short.map(([name, value]) => [`MARATHON_APP_LABEL_${upper(name)}`, value]),
    ),
    ...(Object.keys(labels).length > 0 && { [labelsVariable]: JSON.stringify(labels) }),
  }
}

function withoutScheme(image: string): string {
  return image.replace(/^docker:\/\//, '')
}

/** @param idOfName returns the path of another service */
export function appOf(service: Service, idOfName: (name: string) => string): App {
  const { document, state } = service
  const { command, env, image, volumes = [], fetch = [], user, ports, kill_grace } = document
  const { [labelsVariable]: labels } = env
  const version = versionOf(service)
  // With an image, args are added to the image's own command.
  const hasArgs = typeof command === 'object' && image === undefined
  const network = networkOf(document)
  const wanted = Object.entries(hostPorts(ports))
  const container = {
    type: 'MESOS',
    ...(image !== undefined && { docker: { image: withoutScheme(image) } }),
    volumes: volumes.map((volume) => {
      const [hostPath, containerPath, mode = 'rw'] = volume.split(':')
      return { hostPath, containerPath, mode: mode.toUpperCase() }
    }),
    ...(network !== undefined && {
      portMappings: wanted.map(([name, hostPort]) => {
        const port = ports[name]
        const containerPort = typeof port === 'object' ? port.to : hostPort
        return { containerPort, hostPort, name, protocol: 'tcp' }
      }),
    }),
  }
  return {
    id: idOf(service),
    ...(hasArgs ? { args: command } : command !== undefined && { cmd: lineOf(command) }),
    instances: state.count,
    cpus: document.cpus,
    mem: document.mem,
    disk: document.disk,
    gpus: document.gpus ?? 0,
    ...(user !== undefined && { user }),
    env: Object.fromEntries(Object.entries(env).filter(([name]) => !isOwnVariable(name))),
    labels: labels === undefined ? {} : JSON.parse(labels),
    constraints: constraintsOf(document),
    dependencies: document.after.map(idOfName),
    networks: [
      network === undefined
        ? { mode: 'host' }
        : network === 'bridge'
          ? { mode: 'container/bridge' }
          : { mode: 'container', name: network },
    ],
    portDefinitions:
      network === undefined ? wanted.map(([name, port]) => ({ port, name, protocol: 'tcp' })) : [],
    requirePorts: wanted.some(([, port]) => port > 0),
    ...((image !== undefined || volumes.length > 0 || network !== undefined) && { container }),
    fetch: fetch.map((uri) => ({ uri })),
    healthChecks: healthChecksOf(document),
    upgradeStrategy: upgradeStrategyOf(document, state.count),
    ...(kill_grace !== undefined && { taskKillGracePeriodSeconds: kill_grace }),
    ...(version !== undefined && { version }),
  }
}

function constraintsOf({ place: { spread, on, not_on, max_per } }: ServiceDocument): string[][] {
  const field = (name: string) => (name === 'host' ? 'hostname' : name)
  const each = (operator: string, values: Readonly<Record<string, unknown>>) =>
    Object.entries(values).map(([name, value]) => [field(name), operator, String(value)])
  return [
    ...Object.entries(max_per).map(([name, most]) =>
      most === 1 ? [field(name), 'UNIQUE'] : [field(name), 'MAX_PER', String(most)],
    ),
    ...each('LIKE', on),
    ...each('UNLIKE', not_on),
    // All services are spread over hosts.
    ...(spread === 'host' ? [] : [[spread, 'GROUP_BY']]),
  ]
}

function healthChecksOf({ health, ports }: ServiceDocument): object[] {
  if (health === undefined) return []
  const { http, tcp, command, port, interval, timeout, failures, grace } = health
  const times = {
    intervalSeconds: interval,
    timeoutSeconds: timeout,
    maxConsecutiveFailures: failures,
    gracePeriodSeconds: grace,
  }
  if (command !== undefined) {
    return [{ protocol: 'COMMAND', command: { value: lineOf(command) }, ...times }]
  }
  const portIndex = Math.max(Object.keys(ports).indexOf(tcp ?? port ?? ''), 0)
  return http === undefined
    ? [{ protocol: 'MESOS_TCP', portIndex, ...times }]
    : [{ protocol: 'MESOS_HTTP', path: http, portIndex, ...times }]
}

/** A command as a shell reads it. */
function lineOf(command: string | readonly string[]): string {
  if (typeof command === 'string') return command
  return command.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ')
}

/** Converts numbers of instances to fractions that convert back to the same numbers. */
function upgradeStrategyOf({ update: { surge, min_available } }: ServiceDocument, count: number) {
  const whole = 1_000_000
  const share = (limit: number | string, round: (value: number) => number) => {
    if (typeof limit === 'string') return Number((Number.parseFloat(limit) / 100).toFixed(6))
    return count === 0 ? 1 : Math.min(round((limit / count) * whole) / whole, 1)
  }
  return {
    minimumHealthCapacity: share(min_available ?? count, Math.floor),
    maximumOverCapacity: share(surge, Math.ceil),
  }
}
