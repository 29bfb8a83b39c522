/** `meseta spark`: runs Spark's programs and shells with the cluster as their cluster manager. */
import { withCluster } from '../../cluster/connection.ts'
import { type CliCommand, command, type Invocation, noun } from '../../options/command.ts'
import { runClusterDriver } from './cluster-driver.ts'
import { runLocalDriver, type SparkCommand } from './local-driver.ts'
import {
  argumentsOf,
  checkOptions,
  commonSettings,
  isClusterMode,
  type SparkOptions,
  shared,
  sqlSettings,
  submitSettings,
} from './options.ts'

const unknownOptionHint =
  'Leave out --master. Use --role for --queue, and "meseta job" for --status and --kill.'

const submitCommand = command({
  name: 'submit',
  operands: '<program> [arguments...]',
  passThrough: true,
  summary: 'Run a Spark application: a jar or a Python file.',
  about:
    'Takes the arguments of spark-submit, except --master, and exits with the exit code of the program. The application is a framework, whose executors come and go with its work. Java and Spark must be installed here and on the agents. Ctrl-C ends the application.',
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
    if (isClusterMode(options)) {
      checkOptions(options)
      return withCluster(options, (client) => runClusterDriver(client, options, terminal, operands))
    }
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
  return withCluster(options, (client) => runLocalDriver(client, options, terminal, command))
}

export const sparkCommand = noun('spark', 'Run Spark applications and shells.', [
  submitCommand,
  sqlCommand,
  shellCommand('shell', 'spark-shell', 'Scala'),
  shellCommand('pyspark', 'pyspark', 'Python'),
])
