/**
 * Converts between services and Marathon's apps. Fields that services lack (the app's path, its
 * labels, its keys of secrets, the time of its version) are kept in variables of its tasks, most of which Marathon sets
 * itself.
 */

import { taskUser } from '../../../protocol/agent/task-user.ts'
import type { Constraint } from '../../../src/workloads/import/constraints.ts'
import { isOwnVariable } from '../../../src/workloads/import/marathon/fields.ts'
import { fromMarathon } from '../../../src/workloads/import/marathon/index.ts'
import { nameOf } from '../../../src/workloads/import/marathon/paths.ts'
import { dependencyName } from '../../../src/workloads/lifecycle.ts'
import { networkOf } from '../../../src/workloads/network.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import type { App, Service } from './app.ts'
import { containerOf, withoutScheme } from './containers.ts'
import { versionFieldsOf } from './deployment-state.ts'
import { portsOf, portVariable } from './ports.ts'

export type { App, Service }

const labelsVariable = 'MESETA_MARATHON_LABELS'
const secretsVariable = 'MESETA_MARATHON_SECRETS'

/** Services that were not created as an app use their name as path. */
export function idOf({ state, document }: Pick<Service, 'state' | 'document'>): string {
  return absoluteId(document.env.MARATHON_APP_ID ?? state.name)
}

export function absoluteId(id: string): string {
  return `/${id.replace(/^\/+|\/+$/g, '')}`
}

/** The time of the last change through this API that replaced instances. */
export function stampOf({ env }: ServiceDocument): string | undefined {
  return env.MARATHON_APP_VERSION
}

/** Without `after`. @param stamp see `stampOf` */
export function documentOf(app: App, stamp: string | undefined): Record<string, unknown> {
  // Marathon's default is DOCKER, but that type would change the documents of stored apps.
  const container = { type: 'MESOS', ...app.container }
  const found = { app: { ...app, container }, name: nameOf(app.id), after: [], notes: [] }
  const { document } = fromMarathon(found)
  const own = { ...variablesOf(app, document, stamp), ...portVariable(app, document) }
  return { ...document, env: { ...own, ...secretsVariableOf(app), ...(document.env as object) } }
}

/** The secrets that an app defines, and where it uses them. It has no values. */
function secretsVariableOf({ secrets = {}, env = {}, container }: App): Record<string, string> {
  if (Object.keys(secrets).length === 0) return {}
  const variables = Object.entries(env).filter(([, value]) => typeof value !== 'string')
  const volumes = (container?.volumes ?? []).filter(({ secret }) => secret)
  return {
    [secretsVariable]: JSON.stringify({ secrets, env: Object.fromEntries(variables), volumes }),
  }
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

/** @param idOfName returns the path of another service */
export function appOf(service: Service, idOfName: (name: string) => string): App {
  const { document, state } = service
  const { env, fetch = [], user, image_user, kill_grace } = document
  const { [labelsVariable]: labels, [secretsVariable]: secretsText = '{}' } = env
  const { secrets, env: secretVariables, volumes } = JSON.parse(secretsText)
  const network = networkOf(document)
  const { portDefinitions, portMappings, requirePorts } = portsOf(document)
  const container = containerOf(document, portMappings, volumes)
  return {
    id: idOf(service),
    ...programOf(document),
    instances: state.count,
    cpus: document.cpus,
    mem: document.mem,
    disk: document.disk,
    gpus: document.gpus ?? 0,
    // An app that is sent back with an image must get the default for that.
    ...(user !== undefined && user !== taskUser.name && image_user !== true && { user }),
    env: {
      ...Object.fromEntries(Object.entries(env).filter(([name]) => !isOwnVariable(name))),
      ...secretVariables,
    },
    ...(secrets !== undefined && { secrets }),
    labels: labels === undefined ? { ...document.labels } : JSON.parse(labels),
    constraints: constraintsOf(document),
    dependencies: document.after.map(dependencyName).map(idOfName),
    networks: [
      network === undefined
        ? { mode: 'host' }
        : network === 'bridge'
          ? { mode: 'container/bridge' }
          : { mode: 'container', name: network },
    ],
    portDefinitions,
    requirePorts,
    ...(container !== undefined && { container }),
    fetch: fetch.map((uri) => ({ uri, extract: true, executable: false, cache: false })),
    healthChecks: healthChecksOf(document),
    upgradeStrategy: upgradeStrategyOf(document, state.count),
    ...(kill_grace !== undefined && { taskKillGracePeriodSeconds: kill_grace }),
    ...schedulerPolicy,
    ...versionFieldsOf(service.deployments),
  }
}

/** How the scheduler treats every service. */
const schedulerPolicy = {
  backoffSeconds: 1,
  backoffFactor: 2,
  maxLaunchDelaySeconds: 300,
  executor: '',
  killSelection: 'YOUNGEST_FIRST',
  unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
}

/** With an image, Marathon's `args` go to its entrypoint, so a list of words becomes a `cmd`. */
function programOf({ command, args = [], image }: ServiceDocument) {
  if (command === undefined) return args.length > 0 ? { args } : {}
  if (typeof command === 'string') return { cmd: command }
  const words = [...command, ...args]
  return image === undefined ? { args: words } : { cmd: lineOf(words) }
}

function constraintsOf({ place: { spread, on, not_on, max_per } }: ServiceDocument): Constraint[] {
  const field = (name: string) => (name === 'host' ? 'hostname' : name)
  const each = (operator: string, values: Readonly<Record<string, unknown>>) =>
    Object.entries(values).map(
      ([name, value]): Constraint => [field(name), operator, String(value)],
    )
  return [
    ...Object.entries(max_per).map(
      ([name, most]): Constraint =>
        most === 1 ? [field(name), 'UNIQUE'] : [field(name), 'MAX_PER', String(most)],
    ),
    ...each('LIKE', on),
    ...each('UNLIKE', not_on),
    // All services are spread over hosts.
    ...(spread === 'host' ? [] : [[spread, 'GROUP_BY'] as const]),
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
