/** Runs one of Spark's commands on this machine, and a framework for each SparkContext that it makes. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { exitCodes } from '../../base/command-error.ts'
import { onStopSignals } from '../../base/signals.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { containerOf } from '../../submit/tasks/container.ts'
import { readClusterSnapshot } from '../../submit/tasks/feasibility.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { runApplication } from './application.ts'
import { listenForDriver } from './channel.ts'
import { addressTowards, defaultsFor } from './defaults.ts'
import {
  clusterManagerFor,
  defaultCacheDirectory,
  environmentOf,
  requireSpark,
} from './installation.ts'
import { placementOf, type SparkOptions, sparkArguments } from './options.ts'

export interface SparkCommand {
  /** In Spark's `bin`. */
  readonly script: string
  /** They follow the options that all scripts share. */
  readonly words: readonly string[]
  /** Ctrl-C is then for the shell, which cancels the running job. */
  readonly isInteractive: boolean
}

/** How long the driver has to stop before it is killed. */
const GRACE_MS = 15_000

/** Resolves with the exit code. @throws CommandError */
export async function runLocalDriver(
  client: ClusterClient,
  options: SparkOptions,
  terminal: Terminal,
  command: SparkCommand,
): Promise<number> {
  const placement = placementOf(options, { cpus: 0, mem: 0, gpus: 0 })
  // These report a wrong image or role, or a missing leader, before Java takes its time.
  containerOf(placement)
  const { agents } = await readClusterSnapshot(client, placement)
  const spark = await requireSpark(terminal.env)
  const env = await environmentOf(spark, terminal.env)
  const note = (line: string) => terminal.note(`meseta: ${line}`)
  const address = env.SPARK_LOCAL_IP || env.MESETA_IP || (await addressTowards(agents))
  const words = [...sparkArguments(options), ...command.words]
  const hasOwnLog =
    existsSync(join(env.SPARK_CONF_DIR ?? '', 'log4j2.properties')) ||
    words.some((word) => word.includes('-Dlog4j'))
  const defaults = defaultsFor(agents, {
    address: env.SPARK_LOCAL_HOSTNAME || address,
    isQuiet: command.script === 'spark-submit' && !options.verbose && !hasOwnLog,
  })

  const applications: Promise<void>[] = []
  let failure: unknown
  let driver: DriverProcess | undefined
  const listener = await listenForDriver((channel) => {
    const running = runApplication({ client, options, terminal, spark, agents }, channel)
    applications.push(
      running.catch((error) => {
        failure ??= error
        driver?.stop()
      }),
    )
  })
  const scratch = join(tmpdir(), `meseta-spark-${randomUUID()}`)
  const optionsFile = `${scratch}.options`
  let isInterrupted = false
  const forgetSignals = onStopSignals((signal) => {
    if (signal === 'SIGINT' && command.isInteractive && driver !== undefined) return
    isInterrupted = true
    driver?.stop()
  })
  try {
    const cache = options.cache_dir || defaultCacheDirectory()
    const classes = await clusterManagerFor(spark, env, cache ? [cache, scratch] : [scratch], note)
    if (isInterrupted) return exitCodes.interrupted
    // System properties rank below all other settings. A file keeps the secret out of `ps`.
    // The driver deletes it if this process is killed.
    const properties = Object.entries({ ...defaults, 'meseta.options': optionsFile })
    const lines = properties.map(([key, value]) => JSON.stringify(`-D${key}=${value}`))
    writeFileSync(optionsFile, lines.join('\n'), { mode: 0o600, flag: 'wx' })
    driver = new DriverProcess(
      join(spark.home, 'bin', command.script),
      // spark-submit accepts only masters that begin like one that it knows.
      ['--master', `spark+meseta://${options.cluster}`, '--deploy-mode', 'client', ...words],
      {
        ...env,
        ...listener.variables,
        ...(address && { SPARK_LOCAL_IP: address }),
        SPARK_DIST_CLASSPATH: [env.SPARK_DIST_CLASSPATH, classes].filter(Boolean).join(delimiter),
        SPARK_SUBMIT_OPTS: `"@${optionsFile}" ${env.SPARK_SUBMIT_OPTS ?? ''}`,
      },
      command.isInteractive,
    )
    const code = await driver.ended
    listener.close()
    await Promise.all(applications)
    if (failure !== undefined) throw failure
    if (isInterrupted) return exitCodes.interrupted
    if (code === 0 && applications.length === 0)
      note('warning: the program did not use the cluster. If it sets a master, remove that.')
    return code
  } catch (error) {
    // Ctrl-C also ends the compiler.
    if (isInterrupted && driver === undefined) return exitCodes.interrupted
    throw error
  } finally {
    forgetSignals()
    listener.close()
    for (const path of [scratch, optionsFile]) rmSync(path, { recursive: true, force: true })
  }
}

/** The driver with its children, such as Python. */
class DriverProcess {
  /** Resolves with the exit code, which is 128 + n for signal n. */
  readonly ended: Promise<number>
  readonly #child: ChildProcess
  readonly #isGroup: boolean
  #timer: NodeJS.Timeout | undefined

  /** A shell stays in the terminal's process group. */
  constructor(script: string, words: readonly string[], env: NodeJS.ProcessEnv, isShell: boolean) {
    this.#isGroup = !isShell
    this.#child = spawn('bash', [script, ...words], { env, stdio: 'inherit', detached: !isShell })
    this.ended = once(this.#child, 'exit').then(([code, signal]) => {
      clearTimeout(this.#timer)
      this.#signal('SIGKILL')
      return code ?? 128 + constants.signals[signal as NodeJS.Signals]
    })
  }

  /** The second call kills it at once. */
  stop(): void {
    this.#signal(this.#timer === undefined ? 'SIGTERM' : 'SIGKILL')
    this.#timer ??= setTimeout(() => this.#signal('SIGKILL'), GRACE_MS).unref()
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child
    try {
      if (this.#isGroup && pid !== undefined) process.kill(-pid, signal)
      else this.#child.kill(signal)
    } catch {
      // All have ended.
    }
  }
}
