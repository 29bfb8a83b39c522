import { usage } from '../../base/command-error.ts'
import { literalPattern } from '../../base/input/regex.ts'
import { formatValue } from '../../resources/index.ts'
import * as option from '../../settings/option.ts'
import type { Values } from '../../settings/settings.ts'
import type { Field } from '../../workloads/fields.ts'
import { type Ports, servicePortOf, tcpPortNames } from '../../workloads/network.ts'
import { variableFields } from '../variables.ts'
import { attributesOf, describeTask, isHostVolume, portsOf } from './container.ts'
import { healthDocument } from './health.ts'
import { withShortMounts } from './mounts.ts'
import { taskSettings } from './options.ts'

const { fetch, volume, mount, secret, user, health, kill_grace } = taskSettings

/** The options of a task. Some mean a little less, because the scheduler stores and starts it. */
export const documentSettings = {
  ...taskSettings,
  fetch: like(fetch, { description: `${descriptionOf(fetch)}. Files are not made executable` }),
  volume: like(volume, {
    description:
      "absolute path on the agent's host, and its mount point in the task; :ro for read-only",
    placeholder: 'DIR:PATH[:ro]',
  }),
  mount: like(mount, {
    description: 'the long form of --volume, as in docker: type=bind, source=, target=, readonly',
  }),
  secret: like(secret, {
    description: 'environment variable with the value of a secret (see "meseta secret")',
    placeholder: 'K=SECRET',
  }),
  user: like(user, {
    description: "user to run as (default: the team's user, the image's USER, or meseta-task)",
  }),
  health: like(health, {
    description: `${descriptionOf(health)}. PORT is a name from --port or a published port of the task (default: the first)`,
  }),
  kill_grace: like(kill_grace, {
    description: `${descriptionOf(kill_grace)} (default: the agent's)`,
    default: '',
  }),
  port: option.list(
    'name of a port; its number is in the variable PORT_NAME, and for the first one also in PORT',
    'NAME',
  ),
  login: option.list(
    'give the tasks a login in their role: actors, framework, reservations or jobs',
    'KIND',
  ),
}

function like<Schema extends object>(schema: Schema, keywords: object): Schema {
  // TypeBox marks a schema with properties that a spread would leave out.
  return Object.assign(
    Object.defineProperties({}, Object.getOwnPropertyDescriptors(schema)),
    keywords,
  ) as Schema
}

function descriptionOf(schema: object): string {
  return (schema as { description: string }).description
}

const unattended =
  'Nobody is attached to such a task. To enter one: meseta task exec -it TASK -- sh'

/** Why the other options of `meseta run` are absent. */
export const documentHints = {
  '--instances': 'The number of tasks is --count.',
  '--interactive': unattended,
  '--tty': unattended,
  '--ip': 'A task and its replacement may run at the same time, so they cannot have one address.',
  '--revocable': 'For revocable resources, write a document with class = "spare".',
  '--plan': 'To see what would happen, write a document and use "meseta plan".',
}

type Options = Values<typeof documentSettings>

/**
 * @param words one word is a line for the shell, several are a program and its arguments
 * @param own the fields that only a service or only a job has
 * @throws CommandError USAGE
 */
export function readOptions<Document>(
  [kind, field]: readonly ['service' | 'job', Field<Document>],
  options: Options,
  words: readonly string[],
  own: object,
): Document {
  if (words.length === 0 && options.image === '') throw usage('the command is missing')
  const read = field.read({ ...taskFields(withShortMounts(options), words), ...own })
  if (read.ok) return read.value
  const subject = ([name]: readonly string[]) =>
    name === undefined ? `the ${kind}` : `--${(flags[name] ?? name).replaceAll('_', '-')}`
  throw usage(read.error.map(({ path, problem }) => `${subject(path)} ${problem}`).join('\n'))
}

/** The options whose fields have other names. */
const flags: Readonly<Record<string, string>> = {
  limits: 'limit',
  volumes: 'volume',
  ports: 'port',
  secrets: 'secret',
  place: 'attribute',
}

const healthTimes = [
  'health_interval',
  'health_timeout',
  'health_retries',
  'health_start_period',
] as const

function taskFields(options: Options, words: readonly string[]): object {
  const { cpus, mem, disk, gpus, net, kill_grace, args } = options
  const task = describeTask(
    { ...options, shell: options.shell || (words.length === 1 && !args) },
    words,
  )
  const persistent = options.volume.find((text) => !isHostVolume(text))
  if (persistent !== undefined)
    throw usage(
      `--volume: ${persistent} must be a directory of the host`,
      'A service gets persistent volumes of its own with --storage.',
    )
  if (options.mount.length > 0) throw usage('--mount: only "meseta run" can mount an image')
  const ports = portFields(options)
  const on = new Map<string, string>()
  for (const each of attributesOf(options)) {
    const pattern = literalPattern(formatValue(each))
    if ((on.get(each.name) ?? pattern) !== pattern)
      throw usage(
        `--attribute: ${each.name} has two values`,
        `To allow either, write a document with place = { on = { ${each.name} = "a|b" } }.`,
      )
    on.set(each.name, pattern)
  }
  const tuned = healthTimes.find(
    (key) => options[key] !== (taskSettings[key] as { default?: unknown }).default,
  )
  if (tuned !== undefined && options.health.trim() === '')
    throw usage(`--${tuned.replaceAll('_', '-')}: requires --health`)
  if (options.health.trim().startsWith('/') && options.port.length + options.publish.length > 0)
    throw usage(
      `--health: ${options.health} could be a path or a program`,
      `For a path: --health http://localhost${options.health}. For a program: --health "exec ${options.health}"`,
    )
  return {
    // It is the default, but stored services have this field, and the same options must not replace them.
    ...(task.image !== undefined && task.command === undefined && { stop_signal: 'image' }),
    ...task,
    ...variableFields(options),
    cpus,
    mem,
    disk,
    ports,
    health: healthDocument(options, (wanted) => portName(ports, wanted)),
    place: { on: Object.fromEntries(on) },
    ...(gpus > 0 && { gpus }),
    ...(net !== '' && { net }),
    ...(kill_grace !== '' && { kill_grace }),
  }
}

/** `--publish 31080:80` becomes the port `tcp-31080-80`. A published port is open, even if it is any free one. */
function portFields(options: Options): Ports {
  const published = portsOf(options).map(({ host, container, protocol = 'tcp' }) => [
    [protocol, host, container].filter(Boolean).join('-'),
    {
      host: host ?? 0,
      to: container,
      ...(protocol === 'udp' && { protocol }),
      ...(host === undefined && { private: false }),
    },
  ])
  return Object.fromEntries([...options.port.map((name) => [name, 0]), ...published])
}

/** @param wanted a name, a number in the task's own network, or empty for the first port */
function portName(ports: Ports, wanted: string): string {
  const name = tcpPortNames(ports).find(
    (each) =>
      wanted === '' || wanted === each || Number(wanted) === servicePortOf(ports[each] ?? 0),
  )
  if (name !== undefined) return name
  throw usage(
    `--health: the task has no port ${wanted}`.trim(),
    'Example: --port http --health http://localhost:http/ready, or --net bridge -p 80 --health tcp://localhost:80',
  )
}
