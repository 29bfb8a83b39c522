/**
 * The documents of services, which should always run, and jobs, which should end:
 *
 * [service.web]
 * command = "python3 -m http.server $PORT"
 * count = 3
 * ports = ["http"]
 *
 * Sizes are converted to MB, and durations to seconds.
 */
import type { Result } from '../../protocol/result.ts'
import { sourceOf } from '../containers/fetcher/index.ts'
import { imageAdvice, imageSource } from '../containers/images/index.ts'
import { referenceProblem } from '../security/secrets/index.ts'
import { limit } from './budget.ts'
import {
  amount,
  anyText,
  duration,
  type Field,
  type FieldError,
  flag,
  integer,
  list,
  mapOf,
  oneOf,
  optional,
  percent,
  type Read,
  table,
  text,
  type Values,
  withDefault,
  withRule,
} from './fields.ts'
import { net, ports, validateNetwork } from './network.ts'
import { schedule, zone } from './schedule-syntax.ts'
import { pattern, route, scale, withShortForm } from './traffic.ts'

export const NAME = /^[A-Za-z0-9](?:[A-Za-z0-9_-]{0,62}[A-Za-z0-9])?$/
export const NAME_TAKES =
  'up to 64 letters, digits, "-" and "_", with a letter or digit at both ends'

const name = text(`a name: ${NAME_TAKES}`, NAME)

/** A shell command, or a program and its arguments. */
const command: Field<string | readonly string[]> = {
  isText: true,
  read(value) {
    return Array.isArray(value) && value.length > 0
      ? words.read(value)
      : text('a shell command, or a list with a program and its arguments').read(value)
  },
}

const words = withRule(list(anyText), ([program]) =>
  program === '' ? 'must begin with a program' : undefined,
)

const place = table({
  /** Attribute over whose values the tasks are spread. Every agent has `host`. */
  spread: withDefault(text('the name of an attribute'), 'host'),
  on: withDefault(mapOf(pattern), {}),
  not_on: withDefault(mapOf(pattern), {}),
  max_per: withDefault(mapOf(integer(1)), {}),
})

/** The health check: a path, or a table with `http`, `tcp` or `command`. */
const health = withRule(
  withShortForm(
    table({
      /** Must return a status from 200 to 399. */
      http: optional(text('a path, as in /health', /^\//)),
      /** Name of a port that must accept connections. */
      tcp: optional(text('the name of a port')),
      /** Must exit with 0. */
      command: optional(command),
      /** Name of the port for `http`; default: the first one. */
      port: optional(text('the name of a port')),
      interval: withDefault(duration(), 10),
      timeout: withDefault(duration(), 10),
      /**
       * Number of consecutive failures after which the task is killed. 0: never; it gets no
       * requests while it is unhealthy.
       */
      failures: withDefault(integer(0, 2 ** 32 - 1), 3),
      /** Failures are ignored until the task was healthy once, or this time has passed. */
      grace: withDefault(duration(), 60),
    }),
    (value) => (typeof value === 'string' ? { http: value } : value),
  ),
  ({ http, tcp, command }) =>
    [http, tcp, command].filter((each) => each !== undefined).length === 1
      ? undefined
      : 'needs one of http, tcp and command',
)
export type HealthDocument = Read<typeof health>

const image = withRule(text('an image, as in docker://nginx:1.27'), (name) => {
  const source = imageSource(name)
  return source.ok ? undefined : `is not an image: ${name}; ${imageAdvice}`
})

/** A directory of the agent's host, and its path for the task. */
const volume = text('HOST:TASK or HOST:TASK:ro, as in /srv/data:/data', /^\/[^:]*:[^:]+(:ro|:rw)?$/)

const uri = withRule(text('an address or a path'), (value) => {
  const source = sourceOf({ value })
  return source.ok ? undefined : source.error
})

/** By variable, or by path of a file: the name of a secret, whose value only the agents have. */
const secrets = mapOf(
  withRule(text('the name of a secret on the agents'), (name) =>
    referenceProblem({ name }) === undefined
      ? undefined
      : 'is not the name of a secret: put the value on the agents, and give its name here',
  ),
  { takes: 'free of "="', key: /^[^=\0]+$/ },
)

/** The definition of a task. Changing one of these fields replaces the tasks. */
export const template = {
  /** Without it, the image's own command runs. */
  command: optional(command),
  image: optional(image),
  volumes: optional(list(volume)),
  fetch: optional(list(uri)),
  /** Limits beyond the requested resources. A limit without a request is ignored. */
  limits: optional(
    table({
      cpus: optional(amount('cpus')),
      mem: optional(amount('mem')),
      disk: optional(amount('disk')),
    }),
  ),
  cpus: withDefault(amount('cpus', 0.01), 0.1),
  mem: withDefault(amount('mem', 1), 32),
  disk: withDefault(amount('disk'), 0),
  gpus: optional(integer(0, 1000)),
  ports: withDefault(ports, {}),
  /** Default: that of the host, or `bridge` if a port leads to another one. */
  net: optional(net),
  env: withDefault(
    mapOf(anyText, {
      takes: 'free of "="',
      key: /^[^=\0]+$/,
      whole: 'a table, as in { LANG = "C" }',
    }),
    {},
  ),
  secrets: optional(secrets),
  user: optional(text()),
  health: optional(health),
}

/**
 * Data that outlives its instance: size in MB by directory in the instance's sandbox. A size alone
 * belongs to `data`.
 */
const storage = withRule(
  withShortForm(
    mapOf(amount('disk', 1), { takes: 'the name of a directory', key: /^[A-Za-z0-9][\w.-]*$/ }),
    (value) => (typeof value === 'object' ? value : { data: value }),
  ),
  (folders) => (Object.keys(folders).length === 0 ? 'does not name a directory' : undefined),
)

const serviceTemplate = { ...template, storage: optional(storage) }

/** An error in the combination of a template's fields: the end of a sentence. */
export function validateTemplate(given: Values<typeof template>): string | undefined {
  const { command, image, limits, env, secrets = {} } = given
  if (command === undefined && image === undefined) return 'needs a command or an image'
  const twice = Object.keys(secrets).find((name) => Object.hasOwn(env, name))
  if (twice !== undefined) return `has ${twice} in both env and secrets`
  for (const name of ['cpus', 'mem', 'disk'] as const) {
    const limit = limits?.[name]
    if (limit !== undefined && limit < given[name])
      return `has a limit of ${limit} for ${name}, less than the requested ${given[name]}`
  }
  return validateNetwork(given) ?? validateHealth(given)
}

/** The port of a health check must belong to the task. */
function validateHealth({ health, ports }: Values<typeof template>): string | undefined {
  if (health === undefined || health.command !== undefined) return undefined
  const wanted = health.tcp ?? health.port
  const names = Object.keys(ports)
  if (names.length === 0) return 'has a health check for a port, but no ports'
  if (wanted === undefined || names.includes(wanted)) return undefined
  return `has a health check for the port ${wanted}; its ports are ${names.join(', ')}`
}

/** Settings for tasks that are launched from now on. */
const handling = {
  description: optional(anyText),
  /** Priority when resources are scarce; default `normal`. */
  class: optional(oneOf('preferred', 'normal', 'spare')),
  place: withDefault(place, { spread: 'host', on: {}, not_on: {}, max_per: {} }),
  /** Time between SIGTERM and SIGKILL; default: that of the agent. */
  kill_grace: optional(duration()),
}

const update = table({
  /** Number of new instances that run beside all old ones until they are promoted. */
  canary: withDefault(integer(0), 0),
  /** Their share of the traffic; default: like any other instance. */
  traffic: optional(percent()),
  /** Maximum number of instances beyond `count`, or a percentage of it. */
  surge: withDefault(limit, 1),
  /** Instances that stay available during any change: a number or percentage; default: all. */
  min_available: optional(limit),
  /** How long an instance must run to count as available. */
  healthy_after: withDefault(duration(), 10),
  /** An update without progress for this long has failed. */
  deadline: withDefault(duration(), 600),
  /** Number of consecutive failures of one new instance after which the update has failed. */
  failures: withDefault(integer(1), 3),
  on_failure: withDefault(oneOf('revert', 'pause'), 'revert'),
})
const updateDefaults = valueFrom(update.read({}))

interface ServiceParts extends Values<typeof serviceTemplate> {
  readonly count: number | undefined
  readonly scale: Read<typeof scale> | undefined
  readonly route: Read<typeof route> | undefined
  readonly update: Read<typeof update>
}

function validateService(given: ServiceParts): string | undefined {
  const { storage, route, ports, update } = given
  if (storage !== undefined && update.canary > 0)
    return 'has storage, which canaries cannot share: leave out update.canary'
  if (route === undefined) return undefined
  const names = Object.keys(ports)
  if (names.length === 0) return 'has a route, but no ports'
  if (route.port === undefined || names.includes(route.port)) return undefined
  return `has a route to the port ${route.port}; its ports are ${names.join(', ')}`
}

export const service = withRule(
  table({
    ...serviceTemplate,
    ...handling,
    /** Default: the current count, or 1. */
    count: optional(integer(0, 10_000)),
    /** Adjusts the count to the load. */
    scale: optional(scale),
    /** How clients reach it through proxies. */
    route: optional(route),
    /** Its instances wait until these services have an available one. */
    after: withDefault(list(name), []),
    update: withDefault(update, updateDefaults),
  }),
  (document) => validateTemplate(document) ?? validateService(document),
)
export type ServiceDocument = Read<typeof service>
export type Template = Pick<ServiceDocument, keyof typeof serviceTemplate>
export type Place = ServiceDocument['place']

/** The names of the fields of a template. */
export const templateFields = Object.keys(serviceTemplate) as ReadonlyArray<keyof Template>

const after = list({
  ...withShortForm(
    table({ job: name, on: withDefault(oneOf('success', 'failure', 'end'), 'success') }),
    (value) => (typeof value === 'string' ? { job: value } : value),
  ),
  isText: true,
})

export const job = withRule(
  table({
    ...template,
    ...handling,
    /** When it runs: one of these, or only on request. */
    schedule: optional(schedule),
    after: withDefault(after, []),
    zone: withDefault(zone, 'UTC'),
    /** Number of tasks in a run; all must succeed. */
    count: withDefault(integer(1, 10_000), 1),
    /** All tasks start together or not at all, and end when one fails. */
    together: withDefault(flag(), false),
    overlap: withDefault(oneOf('wait', 'skip', 'replace', 'allow'), 'wait'),
    /** A run that has not started this long after its due time is missed. */
    start_within: withDefault(duration(), 3600),
    time_limit: optional(duration()),
    retries: withDefault(integer(0, 100), 2),
    /** Number of runs that are kept. */
    keep: withDefault(integer(1, 1000), 10),
  }),
  (document) =>
    document.schedule !== undefined && document.after.length > 0
      ? 'has a schedule and runs after other jobs: leave out one of them'
      : validateTemplate(document),
)
export type JobDocument = Read<typeof job>

/** A file: services and jobs by name. */
export const work = table({
  service: withDefault(mapOf(service, { takes: NAME_TAKES, key: NAME }), {}),
  job: withDefault(mapOf(job, { takes: NAME_TAKES, key: NAME }), {}),
})
export type WorkloadDocuments = Read<typeof work>

function valueFrom<T>(read: Result<T, readonly FieldError[]>): T {
  if (!read.ok) throw new Error('a field without a value has no default')
  return read.value
}
