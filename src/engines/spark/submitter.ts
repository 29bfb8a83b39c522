/**
 * What a driver on this machine would get from its surroundings, and how a driver in the cluster gets the
 * same: the files of Spark's configuration, and the variables that concern Spark and Python.
 */
import { existsSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import { looksSecret, mentionsSecret } from '../../base/input/looks-secret.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { type Archive, archiveAround } from './archives.ts'
import {
  type Installation,
  ofConnectClient,
  onPath,
  variablesAfter,
  wantsUnicode,
} from './installation.ts'
import type { SubmitOptions } from './options.ts'
import { DEFAULTS_FILE } from './settings.ts'

type Environment = Terminal['env']

/** In the driver's sandbox. */
export const CONF_FOLDER = '.spark-conf'
/** Has the `Handover` as JSON. Only the job of a driver has this variable. */
export const HANDOVER_VARIABLE = 'SPARK_SUBMITTER'

export interface Handover {
  readonly variables: Readonly<Record<string, string>>
  /** The default heap of executors, in MB, for which the driver has left room. */
  readonly executorHeap: number
}

export interface Submitter {
  /** After `spark-env.sh`. */
  readonly env: Environment
  /** Those for the driver. */
  readonly variables: Handover['variables']
  /** Paths by name. */
  readonly confFiles: ReadonlyMap<string, string>
  /** Others can see a job, so it lacks the variables and files that seem to have a password. */
  readonly withheld: { readonly variables: readonly string[]; readonly files: readonly string[] }
}

const concernsSpark = /^(?:(?:PY)?SPARK_.*|PYTHON.*|PYARROW_.*|HADOOP_USER_NAME|TZ)$/
const ofHost = new RegExp(
  `^(?:${[
    '_|PATH|HOME|USER|SHLVL|(?:OLD)?PWD|TMPDIR|LD_PRELOAD|MES(?:ETA|OS)_.*',
    '(?:SPARK|HADOOP|YARN|HIVE|JAVA|SCALA)_(?:.*_)?(?:HOME|DIRS?)',
    'SPARK_(?:(?:LOCAL|MASTER|WORKER)_.*|PUBLIC_DNS|DIST_CLASSPATH|ENV_LOADED|SCALA_VERSION|SUBMITTER)',
    'PYSPARK_GATEWAY_.*|PYTHON(?:HOME|STARTUP|PYCACHEPREFIX|USERBASE)',
    ...ofConnectClient,
  ].join('|')})$`,
)

/** @throws CommandError START_FAILED */
export async function submitterOf(
  spark: Installation | undefined,
  given: Environment,
): Promise<Submitter> {
  const folder = given.SPARK_CONF_DIR || (spark && join(spark.home, 'conf'))
  const before = { ...given, SPARK_HOME: spark?.home, SPARK_CONF_DIR: folder }
  const hasScript = folder && !given.SPARK_ENV_LOADED && existsSync(join(folder, 'spark-env.sh'))
  const env: Environment = hasScript
    ? await variablesAfter('set -a; . "$SPARK_CONF_DIR/spark-env.sh"', before)
    : before
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value !== undefined && !ofHost.test(name) && (concernsSpark.test(name) || value !== given[name])
      ? [[name, value] as const]
      : [],
  )
  const secrets = variables.filter((pair) => looksSecret(...pair) || mentionsSecret(pair.join('=')))
  // Without a locale, Java cannot read arguments and file names beyond ASCII.
  const isUnicode = wantsUnicode(env)
  const files = new Map([
    ...filesIn(env.HADOOP_CONF_DIR, /-site\.xml$/),
    ...filesIn(env.SPARK_CONF_DIR, /\.(xml|properties)$|^spark-defaults\.conf$/),
  ])
  const closed = [...files].filter(([name, path]) => name !== DEFAULTS_FILE && hasPassword(path))
  for (const [name] of closed) files.delete(name)
  return {
    env,
    variables: Object.fromEntries([
      ...(isUnicode ? [['LANG', 'C.UTF-8']] : []),
      ...variables.filter((each) => !secrets.includes(each)),
    ]),
    confFiles: files,
    withheld: { variables: secrets.map(([name]) => name), files: closed.map(([, path]) => path) },
  }
}

/** @param sent the submitter's files that the driver gets */
export function warningsOfPasswords(
  { withheld }: Submitter,
  sent: Submitter['confFiles'],
  options: Pick<SubmitOptions, 'driver_env' | 'driver_secret'>,
): string[] {
  const given = [...options.driver_env, ...options.driver_secret].map((pair) => pair.split('=')[0])
  const why = 'seems to have a password, and others can see a job'
  const lacks = (what: string, advice: string) =>
    `the driver does not get ${what}, because it ${why}. ${advice}`
  const defaults = sent.get(DEFAULTS_FILE)
  return [
    ...withheld.variables
      .filter((name) => !given.includes(name))
      .map((name) => lacks(name, 'Use --driver-secret or --driver-env.')),
    ...withheld.files.map((path) => lacks(path, "Put it into Spark's conf folder on the agents.")),
    ...(defaults !== undefined && hasPassword(defaults)
      ? [`the driver gets ${defaults}, although it ${why}. Pass passwords with --driver-secret.`]
      : []),
  ]
}

function filesIn(folder: string | undefined, names: RegExp): Array<[string, string]> {
  if (!folder || !statSync(folder, { throwIfNoEntry: false })?.isDirectory()) return []
  return readdirSync(folder)
    .filter((name) => names.test(name))
    .map((name): [string, string] => [name, resolve(folder, name)])
    .filter(([, path]) => statSync(path, { throwIfNoEntry: false })?.isFile())
}

/** The contents of the Hadoop settings files that Spark can read. */
export function hadoopFilesOf({ SPARK_CONF_DIR, HADOOP_CONF_DIR }: Environment): string[] {
  return [SPARK_CONF_DIR, HADOOP_CONF_DIR].flatMap((folder) => {
    try {
      return filesIn(folder, /^(core|hdfs)-site\.xml$/).map(([, path]) =>
        readFileSync(path, 'utf8'),
      )
    } catch {
      return []
    }
  })
}

/** One that cannot be read is not for others either. */
function hasPassword(path: string): boolean {
  try {
    return mentionsSecret(readFileSync(path, 'utf8').replaceAll(/<!--[\s\S]*?-->|^\s*#.*$/gm, ''))
  } catch {
    return true
  }
}

/** Undefined unless this command is the job of a driver. */
export function handoverIn(env: Environment): Handover | undefined {
  const text = env[HANDOVER_VARIABLE]
  return text ? JSON.parse(text) : undefined
}

/** For the driver: the submitter's files, and the agent's files that the submitter lacks. */
export function withSubmittersConf(spark: Installation, env: Environment): Environment {
  if (!existsSync(CONF_FOLDER)) return env
  const ofAgent = env.SPARK_CONF_DIR || join(spark.home, 'conf')
  for (const [name, path] of filesIn(ofAgent, /./))
    if (!existsSync(join(CONF_FOLDER, name))) symlinkSync(path, join(CONF_FOLDER, name))
  return { ...env, SPARK_CONF_DIR: resolve(CONF_FOLDER) }
}

/** For the driver: the agent's variables together with the submitter's. */
export function withSubmittersVariables(
  { [HANDOVER_VARIABLE]: _, ...env }: Environment,
  { variables }: Handover,
  archives: readonly Archive[],
  note: (line: string) => void,
): Environment {
  const isPacked = (python?: string) => archiveAround(archives, python) !== undefined
  const usable = Object.entries(variables).filter(([name, value]) => {
    if (name === 'LANG') return !env.LANG
    if (!/^PYSPARK_(DRIVER_)?PYTHON$/.test(name) || isPacked(value)) return true
    // Spark's recipe for a packed Python names the submitter's own this way.
    if (isPacked(variables.PYSPARK_PYTHON) && !value.includes('/')) return false
    if (onPath(value, env) !== undefined) return true
    note(`warning: ${name} is ${value}, which the driver's agent lacks, so it has no effect`)
    return false
  })
  const joined = usable.map(([name, value]) =>
    /^(PYTHON|LD_LIBRARY_)PATH$/.test(name) && env[name]
      ? [name, value + delimiter + env[name]]
      : [name, value],
  )
  return { ...env, ...Object.fromEntries(joined) }
}
