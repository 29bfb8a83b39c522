/** `meseta spark`: runs Spark's programs and shells with the cluster as their cluster manager. */

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { CommandError, usage } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { isMember } from '../../../cluster/login.ts'
import { runClusterDriver } from '../../../engines/spark/cluster-driver.ts'
import { runLocalDriver, type SparkCommand } from '../../../engines/spark/local-driver.ts'
import {
  argumentsOf,
  checkOptions,
  commonSettings,
  isClusterMode,
  type SparkOptions,
  shared,
  sqlSettings,
  submitSettings,
} from '../../../engines/spark/options.ts'
import { type CliCommand, command, type Invocation, noun } from '../../options/command.ts'
import { warnOfIgnored } from '../../options/ignored-flags.ts'

const noKerberos = 'Meseta does not support Kerberos.'
/** Options of spark-submit that belong to other cluster managers. */
const unknownOptionHint = {
  '--master': 'Leave out --master. To choose a cluster, use --nats.',
  '--remote': 'For Spark Connect, use spark-submit itself.',
  '--queue': 'Use --role.',
  '--status': 'A driver in the cluster is a job: meseta job info NAME',
  '--kill': 'A driver in the cluster is a job: meseta job rm NAME --yes',
  '--principal': noKerberos,
  '--keytab': noKerberos,
  '--version': 'See "spark-submit --version" or "meseta version".',
}

const submitCommand = command({
  name: 'submit',
  operands: '<program> [arguments...]',
  passThrough: true,
  summary: 'Run a Spark application: a jar or a Python file.',
  about:
    'Takes the arguments of spark-submit, except those of other cluster managers such as --master, and exits with the exit code of the program. The application is a framework, whose executors come and go with its work. Java and Spark must be installed here and on the agents. Ctrl-C ends the application.',
  examples: [
    ['meseta spark submit count.py input.txt', 'a PySpark program'],
    ['meseta spark submit --class org.example.Main app.jar', 'a Scala or Java program'],
    [
      'meseta spark submit --role lab --executor-cores 4 fit.py',
      'in a role, with larger executors',
    ],
    ['meseta spark submit --deploy-mode cluster --no-wait fit.py', 'with the driver on an agent'],
  ],
  unknownOptionHint,
  shared,
  own: submitSettings,
  run(invocation) {
    const { options, operands, terminal } = invocation
    checkOptions(options)
    if (isClusterMode(options)) {
      return withCluster(options, (client) => runClusterDriver(client, options, terminal, operands))
    }
    warnOfIgnored(invocation, ['--driver-cores', '--supervise'], 'without --deploy-mode cluster')
    // This word tells Spark that the class is on its class path.
    requireFiles(operands.slice(0, 1).filter((program) => program !== 'spark-internal'))
    const words = [...argumentsOf(options, ['class']), ...operands]
    return runHere(invocation, { script: 'spark-submit', words, isInteractive: false })
  },
})

const sqlCommand = command({
  name: 'sql',
  operands: '[arguments...]',
  summary: 'Run SQL statements with Spark, or a shell for them.',
  about: 'Arguments after -- are for spark-sql.',
  examples: [
    ["meseta spark sql -e 'SELECT sum(id) FROM range(1000)'", 'one statement'],
    ['meseta spark sql -f report.sql -- --database shop', 'a file of them'],
  ],
  unknownOptionHint,
  shared,
  own: sqlSettings,
  run(invocation) {
    const { execute, file } = invocation.options
    const given = [...(execute ? ['-e', execute] : []), ...(file ? ['-f', file] : [])]
    const words = [...given, ...invocation.operands]
    return runHere(invocation, { script: 'spark-sql', words, isInteractive: given.length === 0 })
  },
})

function shellCommand(name: string, script: string, language: string): CliCommand {
  return command({
    name,
    operands: '[arguments...]',
    summary: `Start Spark's shell for ${language}.`,
    about: `Arguments after -- are for ${script}.`,
    examples: [[`meseta spark ${name} --role lab`, 'with executors in a role']],
    unknownOptionHint,
    shared,
    own: commonSettings,
    run: (invocation) =>
      runHere(invocation, { script, words: invocation.operands, isInteractive: true }),
  })
}

function runHere({ options, terminal }: Invocation<SparkOptions>, command: SparkCommand) {
  checkOptions(options)
  requireFiles([options.properties_file])
  if (isMember(options)) {
    throw new CommandError(
      'DENIED',
      "the login of a team's member cannot be a framework, so Spark's driver cannot run here",
      'Run it in the cluster, where it gets a login of its own: meseta spark submit --deploy-mode cluster',
    )
  }
  return withCluster(options, (client) => runLocalDriver(client, options, terminal, command))
}

/** Spark would report these after Java has started, with a stack trace. It resolves URLs, patterns and fragments itself. */
function requireFiles(paths: readonly string[]): void {
  const missing = paths.find((path) => /^[^:*?[{#%]+$/.test(path) && !existsSync(path))
  if (missing !== undefined)
    throw usage(`there is no file ${resolve(missing)}`, 'Correct the path.')
}

export const sparkCommand = noun('spark', 'Run Spark applications and shells.', [
  submitCommand,
  sqlCommand,
  shellCommand('shell', 'spark-shell', 'Scala'),
  shellCommand('pyspark', 'pyspark', 'Python'),
])
