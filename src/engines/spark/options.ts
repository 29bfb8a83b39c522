/** The options of `meseta spark`: spark-submit's options, and a few about the cluster. Pure. */

import Type, { type TString } from 'typebox'
import { frameworkVariables } from '../../../protocol/access/task-logins.ts'
import { usage } from '../../base/command-error.ts'
import { formatFault, parseAttributes } from '../../resources/index.ts'
import type { Values } from '../../settings/settings.ts'
import { connectionSettings } from '../../settings/shared-settings.ts'
import { roleSetting } from '../../submit/client.ts'

export const shared = { ...connectionSettings, ...roleSetting }

function text(description: string, placeholder: string, short?: string): TString {
  return Type.String({ description, default: '', placeholder, ...(short && { short }) })
}

function flag(description: string, short?: string) {
  return Type.Boolean({ description, default: false, ...(short && { short }) })
}

function list(description: string, placeholder: string, short?: string) {
  return Type.Array(Type.String(), {
    description,
    default: [],
    placeholder,
    ...(short && { short }),
  })
}

/** They are passed on as they are. */
const sparkSettings = {
  name: text('name of the application', 'NAME'),
  conf: list('a setting of Spark', 'KEY=VALUE', 'c'),
  properties_file: text('file with settings of Spark (default: conf/spark-defaults.conf)', 'FILE'),
  load_spark_defaults: flag('read conf/spark-defaults.conf in addition to --properties-file'),
  executor_cores: text('cpus of each executor (default: 1)', 'NUMBER'),
  executor_memory: text(
    'heap of each executor (default: 1g, or less if no agent has room)',
    'SIZE',
  ),
  total_executor_cores: text('maximum number of cpus of all executors', 'NUMBER'),
  driver_memory: text('heap of the driver (default: 1g)', 'SIZE'),
  driver_java_options: text("options for the driver's Java", 'OPTIONS'),
  driver_class_path: text('additional class path of the driver', 'PATH'),
  driver_library_path: text('additional library path of the driver', 'PATH'),
  jars: text('jars for the driver and the executors, separated by commas', 'FILES'),
  py_files: text('.py, .zip or .egg files for the PYTHONPATH', 'FILES'),
  files: text('files for the working directory of each executor', 'FILES'),
  archives: text(
    'archives to unpack into the working directory: files, URLs, images or shared folders',
    'FILES',
  ),
  packages: text('Maven coordinates of jars, as in group:artifact:version', 'PACKAGES'),
  exclude_packages: text(
    'dependencies of --packages to leave out, as in group:artifact',
    'PACKAGES',
  ),
  repositories: text('additional repositories for --packages', 'URLS'),
  proxy_user: text('user to act as towards Hadoop', 'NAME'),
  verbose: flag("print Spark's settings and its whole log", 'v'),
}

/** Of all subcommands. */
export const commonSettings = {
  num_executors: text('fixed number of executors (default: as many as the work needs)', 'NUMBER'),
  ...sparkSettings,
  user: text(
    'user to run the executors as (default: the calling user, or that of your team)',
    'USER',
  ),
  attribute: list('only on agents with this attribute', 'NAME:VALUE'),
  image: text('image of the executors, with Java and Spark', 'IMAGE'),
  fetch: list('archive or file to download for each executor, such as a release of Spark', 'URI'),
  locality_wait_ms: Type.Integer({
    description: 'how long new executors wait for the hosts with the data',
    default: 3000,
    minimum: 0,
    placeholder: 'MS',
  }),
  failover_timeout_ms: Type.Integer({
    description: 'how long the framework survives without contact to this command',
    default: 300_000,
    minimum: 0,
    placeholder: 'MS',
  }),
  cache_dir: text(
    'where to keep the compiled cluster manager (default: ~/.cache/meseta/spark)',
    'DIR',
  ),
}

/** Except for `driver_env`, they apply only to a driver in the cluster. */
const driverSettings = {
  driver_cores: text('cpus of a driver in the cluster (default: 1)', 'NUMBER'),
  driver_env: list('environment variable of the driver; K alone takes your value', 'K=V'),
  driver_secret: list(
    'variable of a driver in the cluster from a secret (see "meseta secret")',
    'K=SECRET',
  ),
  driver_nats: text(
    'addresses of the brokers for a driver in the cluster (default: --nats)',
    'URL',
  ),
  supervise: flag('restart a driver in the cluster if it fails'),
  wait: Type.Boolean({
    description: 'show the output of a driver in the cluster until it ends',
    default: true,
  }),
}

export const submitSettings = {
  deploy_mode: Type.Optional(
    Type.Enum(['client', 'cluster'], {
      description: 'where the driver runs: here (client, the default), or on an agent (cluster)',
    }),
  ),
  class: text("main class of a jar (default: from the jar's manifest)", 'CLASS'),
  ...commonSettings,
  ...driverSettings,
}

export const sqlSettings = {
  execute: text('statements to run', 'SQL', 'e'),
  file: text('file with statements to run', 'FILE', 'f'),
  ...commonSettings,
}

export type SparkOptions = Values<typeof shared> & Values<typeof commonSettings>
export type SubmitOptions = SparkOptions & Values<typeof submitSettings>

/** The options for Spark's own command. */
export function sparkArguments(options: SparkOptions): string[] {
  // spark-submit ignores --num-executors for cluster managers other than YARN and Kubernetes.
  const instances = options.num_executors && `spark.executor.instances=${options.num_executors}`
  const all = { ...options, conf: [...options.conf, ...(instances ? [instances] : [])] }
  return argumentsOf(all, Object.keys(sparkSettings))
}

/** The options that are set, as a command line. */
export function argumentsOf(options: object, keys: readonly string[]): string[] {
  return keys.flatMap((key) => {
    const name = `--${key.replaceAll('_', '-')}`
    const values: unknown[] = [Reflect.get(options, key)].flat()
    return values.flatMap((value) => {
      if (typeof value === 'boolean') return value ? [name] : []
      return value === '' ? [] : [name, String(value)]
    })
  })
}

/** The options of `meseta run` that would place a task like an executor. */
export function placementOf(
  { role, user, attribute, image, fetch }: SparkOptions,
  { cpus, mem, gpus }: { readonly cpus: number; readonly mem: number; readonly gpus: number },
) {
  return {
    // A driver in the cluster may have the login of its task, which allows no others.
    role: role || process.env[frameworkVariables.role] || '*',
    user: user || process.env[frameworkVariables.user] || '',
    attribute,
    image,
    fetch,
    cpus,
    mem,
    gpus,
    disk: 0,
    volume: [],
    publish: [],
    net: '',
    revocable: false,
  }
}

/** Whether the driver runs on an agent. @throws CommandError USAGE */
export function isClusterMode(options: SubmitOptions): boolean {
  const isInConf = options.conf.includes('spark.submit.deployMode=cluster')
  if (options.deploy_mode === 'cluster' || (options.deploy_mode === undefined && isInConf))
    return true
  // spark-submit ignores --driver-cores and --supervise, so scripts may have them.
  const [given] = argumentsOf(options, ['driver_secret', 'driver_nats'])
  const misplaced = options.wait ? given : '--no-wait'
  if (misplaced !== undefined) throw usage(`${misplaced}: needs --deploy-mode cluster`)
  return false
}

/** Finds mistakes that Spark would report late, or with a stack trace. @throws CommandError USAGE */
export function checkOptions(options: SparkOptions): void {
  for (const wanted of options.attribute) {
    const parsed = parseAttributes(wanted)
    if (!parsed.ok) throw usage(`--attribute: ${formatFault(parsed.error)}`)
    if (parsed.value.length !== 1) throw usage('--attribute: give the option once for each')
  }
  for (const key of ['num_executors', 'executor_cores', 'total_executor_cores'] as const) {
    if (!/^([1-9]\d*)?$/.test(options[key]))
      throw usage(`--${key.replaceAll('_', '-')}: '${options[key]}' must be a whole number above 0`)
  }
  for (const key of ['executor_memory', 'driver_memory'] as const) {
    if (!/^(\d+[kmgt]b?)?$/i.test(options[key]))
      throw usage(`--${key.replaceAll('_', '-')}: '${options[key]}' must be like 512m or 4g`)
  }
  const renamed = options.files.split(',').find((uri) => /^(?:file:)?[^:]*#/.test(uri))
  if (renamed !== undefined)
    throw usage(
      `--files: Spark renames files only on YARN: '${renamed}'`,
      'Pass a copy with that name.',
    )
  const wrong = options.conf.find((pair) => !/^[^=\s]+=/.test(pair))
  if (wrong !== undefined) throw usage(`--conf: '${wrong}' must be KEY=VALUE`)
}
