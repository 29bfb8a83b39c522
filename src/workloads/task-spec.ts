/** The fields that the documents of services and jobs share (spec.ts). */
import { err } from '../../protocol/result.ts'
import { sourceOf } from '../containers/fetcher/index.ts'
import { imageAdvice, imageSource } from '../containers/images/index.ts'
import { referenceProblem } from '../security/secrets/index.ts'
import {
  amount,
  anyText,
  duration,
  type Field,
  flag,
  integer,
  list,
  mapOf,
  oneOf,
  optional,
  orNone,
  type Read,
  table,
  text,
  type Values,
  withDefault,
  withRule,
  withShortForm,
} from './fields.ts'
import { inputs } from './inputs.ts'
import { linuxFields, networkSysctlOf, validateLinux } from './linux-spec.ts'
import { login } from './login.ts'
import { hangTimeout, localModuleOf, module, moduleInclude } from './module.ts'
import { networkFields, networkOf, tcpPortNames, validateNetwork } from './network.ts'
import { place } from './place.ts'
import { args, stopSignal, workdir } from './process-spec.ts'
import { pullPolicy } from './pull-policy.ts'
import { PATH_IN_IMAGE, partStorage, type Storage } from './storage.ts'
import { files, validateFiles } from './task-files.ts'

const NAME_SOURCE = '[A-Za-z0-9](?:[A-Za-z0-9_-]{0,62}[A-Za-z0-9])?'
export const NAME = new RegExp(`^${NAME_SOURCE}$`)
export const NAME_TAKES =
  'up to 64 letters, digits, "-" and "_", with a letter or digit at both ends'

/** Stricter than the masters, because the role becomes a part of the ids of tasks. */
const ROLE_SOURCE = String.raw`(?:\*|\w[\w.-]{0,31}(?:/\w[\w.-]{0,31}){0,3})`
export const ROLE = new RegExp(`^${ROLE_SOURCE}$`)
export const ROLE_TAKES =
  'a role, as in shop or eng/web: up to 4 parts of up to 32 letters, digits, "-", "_" and "."'

/** A name that may begin with its role (protocol/work/names.ts). */
export const FULL_NAME = new RegExp(`^(?:${ROLE_SOURCE}/)?${NAME_SOURCE}$`)

export const name = text(`a name: ${NAME_TAKES}`, FULL_NAME)

/** A shell command, or a program and its arguments. */
export const command: Field<string | readonly string[]> = {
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
      /** The interval until the first success, while `grace` lasts. */
      start_interval: optional(duration()),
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
const volume = withShortForm(
  text('HOST:TASK or HOST:TASK:ro, as in /srv/data:/data', /^\/[^:]*:[^:]+(:ro|:rw)?$/),
  (value) => (typeof value === 'string' ? withLowerCaseMode(value) : value),
)

/** Mesos and Marathon write `:RO`. */
export function withLowerCaseMode(volume: string): string {
  return volume.replace(/(?<=:.*):r[ow]$/i, (mode) => mode.toLowerCase())
}

const uri = withRule(text('an address or a path'), (value) => {
  const source = sourceOf({ value })
  return source.ok ? undefined : source.error
})

/** By variable, or by path of a file: the name of a secret of the cluster, or of the agents. */
const secrets = mapOf(
  withRule(text('the name of a secret'), (name) =>
    referenceProblem({ name }) === undefined
      ? undefined
      : 'is not the name of a secret: store the value with "meseta secret set", and give its name here',
  ),
  { takes: 'free of "="', key: /^[^=\0]+$/ },
)

export const outputMax = orNone(amount('disk'))

const program = {
  /** Without it, the image's own command runs. */
  command: optional(command),
  /** Arguments for the image's entrypoint, in place of its CMD; or for a `command` that is a list. */
  args: optional(args),
  image: optional(image),
  volumes: optional(list(volume)),
  fetch: optional(list(uri)),
  inputs: optional(inputs),
  /** Limits beyond the requested resources. A limit without a request is ignored. */
  limits: optional(
    table({
      cpus: optional(orNone(amount('cpus'))),
      mem: optional(orNone(amount('mem'))),
      disk: optional(amount('disk')),
      /** Processes and threads. */
      pids: optional(orNone(integer(1, 4_194_304))),
    }),
  ),
  cpus: withDefault(amount('cpus', 0.01), 0.1),
  mem: withDefault(amount('mem', 1), 32),
  disk: withDefault(amount('disk'), 0),
}

const surroundings = {
  env: withDefault(
    mapOf(anyText, {
      takes: 'free of "="',
      key: /^[^=\0]+$/,
      whole: 'a table, as in { LANG = "C" }',
    }),
    {},
  ),
  /** False: no `HOST`, `PORT` and the like, which would hide the variables of an image. */
  port_variables: optional(flag()),
  secrets: optional(secrets),
  files: optional(files),
  user: optional(text()),
  /** Runs as the USER of the image, or looks `user` up in the image. */
  image_user: optional(flag()),
  /**
   * In the image, or without one on the host (workdir.ts). Default: the WORKDIR of the image, or the
   * sandbox; with `image`, its WORKDIR or `/`.
   */
  workdir: optional(workdir),
  /** Default: `image`, which means the STOPSIGNAL of the image. Without either, SIGTERM. */
  stop_signal: optional(stopSignal),
  ...linuxFields,
  /** The size at which `stdout` and `stderr` are rotated. Default: the agent's setting. */
  output_max: optional(outputMax),
}

/** What every task has: the main one, an init task or a sidecar. */
export const taskFields = { ...program, ...surroundings }

/** One task of an instance. Only the main task and sidecars have a health check. */
export type TaskDocument = Values<typeof taskFields> & {
  readonly health?: HealthDocument | undefined
  readonly shared?: string | undefined
  readonly storage?: Storage | undefined
  readonly after_main?: boolean | undefined
}

/** Begins with a letter, because JavaScript sorts keys that are numbers. */
const PART_NAME = {
  takes: 'up to 32 letters, digits, "-" and "_", beginning with a letter',
  key: /^[A-Za-z][\w-]{0,31}$/,
}
/** What `logs` and `exec` call the main task. */
export const MAIN_PART = 'main'
const PARTS_MAX = 16

/** Where the image of a task has the directory that the tasks of an instance share. */
const shared = optional(text('a path in the image, as in /var/log/nginx', PATH_IN_IMAGE))

const ofInstance: Field<undefined> = optional({
  read: () =>
    err([{ path: [], problem: 'belongs to the whole instance: move it to the main task' }]),
})
const partFields = {
  ...taskFields,
  shared,
  ports: ofInstance,
  storage: optional(partStorage),
  /** Starts when the main task is healthy, and ends before it. */
  after_main: optional(flag()),
}

const init = withRule(table(partFields), validateTask)
const sidecar = withRule(
  table({
    ...partFields,
    health: optional(health),
    /** Starts before the init tasks, which need it. */
    before_init: optional(flag()),
    /** `on-failure`: it may exit with 0, and its instance goes on. `never`: with any code. */
    restart: optional(oneOf('always', 'on-failure', 'never')),
  }),
  validateTask,
)

/** In `labels`: the project of a document that comes from a Compose file. */
export const COMPOSE_PROJECT_LABEL = 'com.docker.compose.project'

/** The definition of an instance. Changing one of these fields replaces the instances. */
export const template = {
  ...program,
  /** Runs an actor node with this module, in place of a command. `args` are its options. */
  module: optional(module),
  /** Packages, files and folders that are sent whole with the module. */
  module_include: optional(moduleInclude),
  /** A node that hangs for this long is killed. Default: 30 s in a service, never in a job. */
  hang_timeout: optional(hangTimeout),
  gpus: optional(integer(0, 1000)),
  ...networkFields,
  ...surroundings,
  /** What the main task may do on the cluster's brokers. */
  login: optional(login),
  health: optional(health),
  /** For programs that read the tasks of the cluster. Names that begin with `meseta.` are ours. */
  labels: optional(
    mapOf(anyText, { takes: 'a name that does not begin with "meseta."', key: /^(?!meseta\.)./s }),
  ),
  shared,
  /** Tasks that run to their end, one after the other, by default before the main task starts. */
  init: optional(mapOf(init, PART_NAME)),
  /** Tasks beside the main task. By default they start before it, and end after it. */
  sidecar: optional(mapOf(sidecar, PART_NAME)),
}

/** An error in the combination of a template's fields: the end of a sentence. */
export function validateTemplate(given: Values<typeof template>): string | undefined {
  if (given.module_include !== undefined && localModuleOf(given) === undefined)
    return 'has module_include, but no module to send: put those files into files'
  return (
    validateTask(given) ??
    validateNetwork(given) ??
    validateHealth(given) ??
    validateParts(given) ??
    validateSysctls(given)
  )
}

function validateSysctls(given: Values<typeof template>): string | undefined {
  if ((networkOf(given) ?? 'host') !== 'host') return undefined
  const tasks = [given, ...Object.values({ ...given.init, ...given.sidecar })]
  const name = tasks.map(networkSysctlOf).find(Boolean)
  return (
    name &&
    `has the sysctl ${name} on the network of its host: give it net = "bridge", or set that on the host`
  )
}

/** An error in the combination of a task's fields: the end of a sentence. */
export function validateTask(
  given: Partial<TaskDocument> & {
    readonly module?: string | undefined
    readonly hang_timeout?: unknown
  },
): string | undefined {
  const { command, args, image, module, limits, env = {}, secrets = {} } = given
  if ((command ?? image ?? module) === undefined) return 'needs a command or an image'
  if (module !== undefined && (command ?? image) !== undefined)
    return `has a module, which the agent's own meseta runs: leave out ${image ? 'image' : 'command'}`
  if (module === undefined && given.hang_timeout !== undefined)
    return 'has hang_timeout, but no module: give a command a health check instead'
  if (args !== undefined && typeof command === 'string')
    return 'has args for a shell command: put them into the command, or make it a list'
  if (image === undefined) {
    if (given.shared !== undefined)
      return 'has a path for shared, but no image: use the directory shared in its sandbox'
    if (given.image_user === true) return 'has image_user, but no image'
    if (given.stop_signal === 'image') return 'has stop_signal = "image", but no image'
    if (given.workdir === 'image') return 'has workdir = "image", but no image'
    if (given.workdir !== undefined && module !== undefined)
      return 'has a module, which runs in its sandbox: leave out workdir'
  }
  const twice = Object.keys(secrets).find((name) => Object.hasOwn(env, name))
  if (twice !== undefined) return `has ${twice} in both env and secrets`
  for (const name of ['cpus', 'mem', 'disk'] as const) {
    const limit = limits?.[name]
    if (typeof limit === 'number' && limit < (given[name] ?? 0))
      return `has a limit of ${limit} for ${name}, less than the requested ${given[name]}`
  }
  return validateLinux(given) ?? validateFiles(given)
}

function validateParts({ init = {}, sidecar = {}, ports, shared }: Values<typeof template>) {
  const names = [...Object.keys(init), ...Object.keys(sidecar)]
  if (names.length === 0 && shared !== undefined)
    return 'has a path for shared, but no init task or sidecar to share it with'
  if (names.length > PARTS_MAX)
    return `has ${names.length} init tasks and sidecars; the limit is ${PARTS_MAX}`
  if (names.includes(MAIN_PART))
    return `has an init task or sidecar named ${MAIN_PART}, which is the name of its main task`
  const twice = Object.keys(init).find((name) => Object.hasOwn(sidecar, name))
  if (twice !== undefined) return `has both an init task and a sidecar named ${twice}`
  for (const [name, { health, before_init, after_main }] of Object.entries(sidecar)) {
    if (before_init && after_main)
      return `has both before_init and after_main in the sidecar ${name}`
    const problem = validateHealth({ health, ports })
    if (problem !== undefined) return `${problem} (in the sidecar ${name})`
  }
  return undefined
}

/** The port of a health check must belong to the task. */
function validateHealth({
  health,
  ports,
}: Pick<Values<typeof template>, 'health' | 'ports'>): string | undefined {
  if (health === undefined || health.command !== undefined) return undefined
  const wanted = health.tcp ?? health.port
  if (Object.keys(ports).length === 0) return 'has a health check for a port, but no ports'
  const names = tcpPortNames(ports)
  if (
    wanted === undefined
      ? names.length === 0
      : Object.hasOwn(ports, wanted) && !names.includes(wanted)
  )
    return 'has a health check for a UDP port: check it with a command'
  if (wanted === undefined || names.includes(wanted)) return undefined
  return `has a health check for the port ${wanted}; its ports are ${names.join(', ')}`
}

/** Settings for tasks that are launched from now on. */
export const handling = {
  description: optional(anyText),
  /** Priority when resources are scarce; default `normal`. */
  class: optional(oneOf('preferred', 'normal', 'spare')),
  place,
  /** Time between SIGTERM and SIGKILL; default: the agent's setting. */
  kill_grace: optional(duration()),
  /** When to look for a newer image of a name; default `missing`. */
  pull_policy: optional(pullPolicy),
}
