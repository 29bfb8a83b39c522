/** Finds Spark on this machine, and compiles the cluster manager for it. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { hostname, userInfo } from 'node:os'
import { delimiter, dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { syncToDisk } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import { installedData } from '../../installed.ts'
import type { Terminal } from '../../terminal/terminal.ts'

const run = promisify(execFile)

type Environment = Terminal['env']

export interface Installation {
  readonly home: string
  /** The name of the jar that tells the release, as in `spark-core_2.13-4.1.2.jar`. */
  readonly coreJar: string
  /** The folder of the `python3` that belongs to it; empty: none. */
  readonly pythonFolder: string
}

/** @throws CommandError NOT_FOUND if SPARK_HOME is set but wrong */
export async function findSpark(env: Environment): Promise<Installation | undefined> {
  const submit = onPath('spark-submit', env)
  // pip puts its scripts next to the Python of a virtual environment.
  const beside = submit && join(dirname(realpathSync(submit)), 'python3')
  const pythons = [
    onPath(env.PYSPARK_PYTHON, env),
    beside,
    onPath('python3', env),
    '/opt/pyspark/bin/python3',
  ].filter((path): path is string => path !== undefined && existsSync(path))
  const at = (home: string, python = onPath('python3', env)): Installation | undefined => {
    const jars = existsSync(join(home, 'jars')) ? readdirSync(join(home, 'jars')) : []
    const coreJar = jars.find((name) => /^spark-core_.*\.jar$/.test(name))
    if (coreJar === undefined) return undefined
    return { home: resolve(home), coreJar, pythonFolder: python ? dirname(python) : '' }
  }
  if (env.SPARK_HOME) {
    const given = at(env.SPARK_HOME)
    if (given !== undefined) return given
    throw new CommandError(
      'NOT_FOUND',
      `SPARK_HOME is ${env.SPARK_HOME}, which has no jars/spark-core_*.jar on ${hostname()}`,
      'Set it to the folder of Spark, or unset it.',
    )
  }
  const unpacked = submit && at(dirname(dirname(realpathSync(submit))))
  if (unpacked) return unpacked
  for (const python of new Set(pythons)) {
    const [folder, real] = await findPySpark(python, env)
    const found = folder && (at(join(folder, 'spark-distribution'), real) ?? at(folder, real))
    if (found) return found
  }
  return at('/opt/spark')
}

/** @throws CommandError NOT_FOUND */
export async function requireSpark(env: Environment): Promise<Installation> {
  const found = await findSpark(env)
  if (found !== undefined) return found
  throw new CommandError(
    'NOT_FOUND',
    `Spark is not installed on ${hostname()}`,
    'Install it there in /opt/spark, or with "pip install pyspark", as in a virtual environment /opt/pyspark. Or set SPARK_HOME.',
  )
}

/** The folder of the package, and the Python behind a wrapper such as pyenv's. Empty: there is none. */
async function findPySpark(python: string, env: Environment): Promise<string[]> {
  const program = `import importlib.util, sys
print(importlib.util.find_spec("pyspark").submodule_search_locations[0], sys.executable, sep="\\n")`
  return run(python, ['-c', program], { env }).then(
    ({ stdout }) => stdout.trim().split('\n'),
    () => [],
  )
}

export function onPath(program: string | undefined, env: Environment): string | undefined {
  if (!program) return undefined
  const folders = program.includes('/') ? ['.'] : (env.PATH ?? '').split(delimiter)
  return folders.map((folder) => resolve(folder, program)).find((path) => existsSync(path))
}

/**
 * The variables after `conf/spark-env.sh`. Spark then does not read that file again, so it cannot undo
 * what is added to them.
 */
export async function environmentOf(spark: Installation, env: Environment): Promise<Environment> {
  // Only if needed, because the folder may also have another Java.
  const isFirst = onPath('python3', env) === join(spark.pythonFolder, 'python3')
  const PATH = [isFirst ? '' : spark.pythonFolder, env.PATH].filter(Boolean).join(delimiter)
  const script = '. "$SPARK_HOME/bin/load-spark-env.sh"'
  const all = await variablesAfter(script, { ...env, PATH, SPARK_HOME: spark.home })
  const kept = Object.entries(all).filter(([name]) => !ofConnectClient.includes(name))
  return { ...Object.fromEntries(kept), ...(await fallbackLocale(all)) }
}

export function wantsUnicode({ LC_ALL, LC_CTYPE, LANG }: Environment): boolean {
  return /utf-?8/i.test(LC_ALL || LC_CTYPE || LANG || '')
}

/**
 * Without a locale, Java turns all but ASCII in arguments and file names into question marks. It has none
 * if the host lacks the locale of any one category, as is usual after ssh.
 */
async function fallbackLocale(env: Environment): Promise<Environment> {
  if (process.platform !== 'linux') return {}
  const isUnset = !(env.LC_ALL || env.LC_CTYPE || env.LANG)
  if (!isUnset && !wantsUnicode(env)) return {}
  const { stderr } = await run('locale', [], { env }).catch(() => ({ stderr: '' }))
  if (stderr !== '') return { LC_ALL: 'C.UTF-8' }
  return isUnset ? { LANG: 'C.UTF-8' } : {}
}

/** With these, Spark refuses a master, or sends the program to a server of Spark Connect. */
export const ofConnectClient: readonly string[] = ['SPARK_REMOTE', 'SPARK_CONNECT_MODE_ENABLED']

/** @throws CommandError START_FAILED */
export async function variablesAfter(script: string, env: Environment): Promise<Environment> {
  // With a socket as its input, bash would read ~/.bashrc.
  const { stdout } = await run('bash', ['--norc', '-c', `${script} >&2; env -0`], { env }).catch(
    (cause) => {
      throw new CommandError('START_FAILED', "could not load Spark's environment with bash", '', {
        cause,
      })
    },
  )
  const pairs = stdout.split('\0').filter(Boolean)
  return Object.fromEntries(pairs.map((pair) => pair.split(/=(.*)/s, 2)))
}

/** Not below $HOME, which sudo may leave unchanged: its owner could have their code run. */
export function defaultCacheDirectory(): string | undefined {
  try {
    return join(userInfo().homedir, '.cache', 'meseta', 'spark')
  } catch {
    return undefined
  }
}

/**
 * For a driver in a task, whose home may be its sandbox. Undefined if another user has taken the name,
 * and could have their code run.
 */
export function hostCacheDirectory(): string | undefined {
  const path = `/var/tmp/meseta-spark-${process.getuid?.()}`
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    const found = lstatSync(path)
    const isOwn = found.isDirectory() && found.uid === process.getuid?.() && !(found.mode & 0o022)
    return isOwn ? path : undefined
  } catch {
    return undefined
  }
}

/**
 * The folder with the classes of the cluster manager. They are compiled once for each release of Spark.
 * @param directories where to keep them; the first that can be written
 * @throws CommandError NOT_FOUND without a Java that suits Spark, START_FAILED if they do not compile
 */
export async function clusterManagerFor(
  spark: Installation,
  env: Environment,
  directories: readonly string[],
  note: (line: string) => void,
): Promise<string> {
  const java = env.JAVA_HOME ? onPath(join(env.JAVA_HOME, 'bin', 'java'), env) : onPath('java', env)
  if (java === undefined) {
    const problem = env.JAVA_HOME
      ? `JAVA_HOME is ${env.JAVA_HOME}, which has no bin/java on ${hostname()}`
      : ''
    throw new CommandError(
      'NOT_FOUND',
      problem || `Java is not installed on ${hostname()}`,
      javaAdvice,
    )
  }
  await refuseTooNewJava(spark, java, env)
  const source = installedData('src/engines/spark/MesetaClusterManager.scala')
  const digest = createHash('sha256').update(readFileSync(source)).digest('hex').slice(0, 16)
  const name = `${spark.coreJar.replace(/\.jar$/, '')}-${digest}`
  const cached = directories.map((each) => resolve(each, name)).find((path) => existsSync(path))
  if (cached !== undefined) return cached

  const draft = newFolderIn(directories)
  note(`compiling the cluster manager for ${spark.coreJar}; this happens once on ${hostname()}`)
  const classPath = [join(spark.home, 'jars', '*'), env.SPARK_DIST_CLASSPATH].filter(Boolean)
  try {
    await run(
      java,
      [
        ...['-XX:TieredStopAtLevel=1', '-Xmx512m', '-Xss4m', '-cp', classPath.join(delimiter)],
        ...['scala.tools.nsc.Main', '-usejavacp', '-nowarn', '-d', draft, source],
      ],
      { env },
    ).catch(({ stdout = '', stderr = '' }) => {
      const output = `${stdout}${stderr}`.trim()
      const problem = `the cluster manager does not compile with ${spark.coreJar} and ${java}:\n${output}`
      throw new CommandError(
        'START_FAILED',
        problem,
        `docs/run/spark.md lists the releases. ${javaAdvice}`,
      )
    })
    const services = join(draft, 'META-INF', 'services')
    mkdirSync(services, { recursive: true })
    writeFileSync(
      join(services, 'org.apache.spark.scheduler.ExternalClusterManager'),
      'org.apache.spark.scheduler.cluster.meseta.MesetaClusterManager\n',
    )
    for (const file of readdirSync(draft, { recursive: true, encoding: 'utf8' }))
      syncToDisk(join(draft, file))
    const folder = join(dirname(draft), name)
    try {
      renameSync(draft, folder)
    } catch (error) {
      // Another command may have been faster.
      if (!existsSync(folder)) throw error
    }
    return folder
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
}

/** Java 24 broke `Subject.getSubject`, without which Spark before 4.2 cannot open a file. */
async function refuseTooNewJava(
  spark: Installation,
  java: string,
  env: Environment,
): Promise<void> {
  const release = /-(\d+\.\d+)\./.exec(spark.coreJar)?.[1]
  if (release === undefined || release.localeCompare('4.2', 'en', { numeric: true }) >= 0) return
  // A Java that does not start says why when it is used.
  const { stderr } = await run(java, ['-version'], { env }).catch(() => ({ stderr: '' }))
  const version = Number(/ version "(\d+)/.exec(stderr)?.[1])
  if (version >= 24)
    throw new CommandError(
      'NOT_FOUND',
      `Spark ${release} does not support Java ${version}, which is ${java} on ${hostname()}`,
      'Set JAVA_HOME to a Java 17, or install Spark 4.2 or later.',
    )
}

const javaAdvice =
  'Spark needs Java 17 or later, as from "apt install default-jre-headless". JAVA_HOME selects one.'

function newFolderIn([directory = '', ...others]: readonly string[]): string {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    return mkdtempSync(join(directory, 'draft-'))
  } catch (error) {
    if (others.length === 0) throw error
    return newFolderIn(others)
  }
}
