/** Spark on a test host, as after `pip install pyspark` in a virtual environment. */
import type { Host, Started } from '../../support/hosts/index.ts'
import { program } from '../programs.ts'
import { soon, thriftyJava } from './cluster.ts'

export const sparkPrograms = '/opt/meseta/test/engines/spark'

const java = `JAVA_TOOL_OPTIONS=${thriftyJava.JAVA_TOOL_OPTIONS}`

export class Spark {
  readonly #prefix = program('spark')

  /** Starts `meseta spark VERB WORDS`, with at most one executor. */
  start(host: Host, verb: string, ...words: string[]): Started {
    const options = [
      ...['--total-executor-cores', '1', '--conf', `spark.executorEnv.${java}`],
      ...['--conf', 'spark.ui.enabled=false', '--conf', 'spark.sql.shuffle.partitions=1'],
      ...(words.includes('cluster') ? ['--driver-env', java] : []),
    ]
    const path = `PATH=${this.#prefix}/bin:/usr/local/bin:/usr/bin:/bin`
    return host.start(['env', path, java, 'meseta', 'spark', verb, ...options, ...words])
  }

  /** Builds `steps.jar` in the host's working directory. */
  async buildSteps(host: Host): Promise<void> {
    await host.run(`set -e
      export '${java}'
      jars=$(echo ${this.#prefix}/lib/*/site-packages/pyspark/jars)
      javac -proc:none -d classes -cp "$(ls $jars/{spark-co,scala-lib}* | tr '\\n' :)" ${sparkPrograms}/Steps.java
      jar --create --file steps.jar --main-class Steps -C classes .`)
  }
}

/** Resolves with the match once the output has one. Rejects as soon as the command has ended without. */
export async function says(command: Started, pattern: RegExp): Promise<RegExpExecArray> {
  let hasEnded = false
  void command.ended.then(() => {
    hasEnded = true
  })
  const output = () => `${command.stdout}${command.stderr}`
  await soon(`${pattern}`, () => hasEnded || pattern.test(output()), 600_000).catch(() => {})
  const match = pattern.exec(output())
  if (match === null) throw new Error(`the command did not say ${pattern}, but:\n${output()}`)
  return match
}

/** The command lines of Spark's processes on a host, of Java and of Python. */
export async function sparkProcesses(host: Host): Promise<string> {
  return (await host.try(['pgrep', '--list-full', '--full', 'org.apache.spark|pyspark|\\.py']))
    .stdout
}
