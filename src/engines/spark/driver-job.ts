/** The job that runs a driver on an agent, and the local files that it needs. */
import { basename, resolve } from 'node:path'
import { parseAddress, splitAddresses } from '../../adapters/nats/address.ts'
import { usage } from '../../base/command-error.ts'
import { withOwnValues } from '../../submit/submitter.ts'
import { callerName } from '../../submit/tasks/framework.ts'
import { variableFields } from '../../submit/variables.ts'
import { type JobDocument, job as jobField } from '../../workloads/spec.ts'
import { type Archive, archivesOf, inputsOf } from './archives.ts'
import { renamedForJob } from './driver-variables.ts'
import { patternsOf } from './executors.ts'
import type { Installation } from './installation.ts'
import { argumentsOf, commonSettings, type SubmitOptions } from './options.ts'
import { entriesOf, localFilesOf } from './patterns.ts'
import {
  DEFAULTS_FILE,
  headroomFor,
  megabytes,
  overheadOf,
  readsDefaults,
  settingsOf,
} from './settings.ts'
import { CONF_FOLDER, HANDOVER_VARIABLE, type Handover, type Submitter } from './submitter.ts'

/** Prefers the programs of the submitter, if the agent has them at the same paths. */
const script = `
node=$1 main=$2 home=$3 python=$4
shift 4
for each in "$home" "$MESOS_SANDBOX"/*/; do
  if [ -f "$each/bin/spark-submit" ]; then export SPARK_HOME="$each"; break; fi
done
[ -z "$python" ] || export PATH="$python:$PATH"
[ -x "$node" ] && [ -r "$main" ] && exec "$node" -- "$main" "$@"
[ -x "$MESETA_COMMAND" ] && exec "$MESETA_COMMAND" "$@"
command -v meseta >/dev/null && exec meseta "$@"
echo "this agent has no meseta on its PATH" >&2
exit 127
`

export interface Surroundings {
  /** The submitter's Spark, if there is one. */
  readonly spark: Installation | undefined
  /** The paths of Node and of this program. */
  readonly meseta: readonly [node: string, main: string]
  /** The brokers, as the agents reach them. */
  readonly natsUrl: string
  /** The default heap, in MB. */
  readonly heap: number
  /** The executors' heap, beside a driver with this much memory. */
  readonly executorHeap?: (driverMem: number) => number
  readonly submitter?: Pick<Submitter, 'env' | 'variables' | 'confFiles'>
  /** Whether the driver gets the login of its task, and not one from the secrets. */
  readonly hasTaskLogin?: boolean
  /** Whether the caller's team has a user, which the scheduler then chooses. */
  readonly isInTeam?: boolean
}

export interface DriverJob {
  readonly document: JobDocument
  /** Absolute paths. The driver finds these files in its sandbox. */
  readonly files: readonly string[]
  /** Those for its `CONF_FOLDER`, by name. */
  readonly confFiles: ReadonlyMap<string, string>
}

const loginFiles = { credentials: 'login/credentials', certificate: 'login/certificate' }

/** The secrets with which the driver logs in, by their files or variables. */
export function loginSecrets(options: SubmitOptions): Record<string, string> {
  return {
    ...(options.nats_credentials && { [loginFiles.credentials]: 'spark-credentials' }),
    ...(options.nats_cert && { [loginFiles.certificate]: 'spark-certificate' }),
    ...(hasLogin(options.nats_url) && { MESETA_NATS_URL: 'spark-nats-url' }),
  }
}

function hasLogin(natsUrl: string): boolean {
  return splitAddresses(natsUrl).some((each) => parseAddress(each).address !== each)
}

/** @throws CommandError USAGE */
export function driverJob(
  options: SubmitOptions,
  [program = '', ...programArguments]: readonly string[],
  {
    spark,
    meseta,
    natsUrl,
    heap: defaultHeap,
    executorHeap = () => defaultHeap,
    submitter = { env: {}, variables: {}, confFiles: new Map() },
    hasTaskLogin = false,
    isInTeam = false,
  }: Surroundings,
): DriverJob {
  if (hasLogin(options.driver_nats)) {
    throw usage(
      '--driver-nats: must not contain a login, because others can see the arguments of a job',
      'Store the addresses with the login as the secret spark-nats-url. See docs/run/spark.md.',
    )
  }
  const files: string[] = []
  const send = (path: string) => {
    if (path === '') return ''
    files.push(resolve(path))
    return `./${basename(resolve(path))}`
  }
  /** Spark fetches URLs itself. A fragment renames a file. */
  const sendLocal = (entry: string) => {
    const [fragment = ''] = /#.*/s.exec(entry) ?? []
    return localFilesOf(entry)?.map((path) => send(path) + fragment) ?? [entry]
  }
  const sendProgram = () =>
    program === 'spark-internal' ? program : (sendLocal(program)[0] ?? send(program))
  const sendArchive = ({ kind, source, name, entry }: Archive) => {
    if (kind === 'shared') return `local:${source}#${name}`
    return kind === 'file' ? sendLocal(entry) : entry
  }

  const settings = settingsOf(options, submitter.env)
  const sendAll = (key: string) => entriesOf(settings.get(key)).flatMap(sendLocal).join(',')
  const archives = archivesOf(settings.get('spark.archives'))
  const confFiles = new Map(submitter.confFiles)
  if (!readsDefaults(options)) confFiles.delete(DEFAULTS_FILE)
  const heap = megabytes(settings, 'spark.driver.memory') ?? defaultHeap
  const mem = heap + overheadOf(settings, 'driver', heap)
  const there = {
    ...options,
    jars: sendAll('spark.jars'),
    files: sendAll('spark.files'),
    archives: [...new Set(archives.flatMap(sendArchive))].join(','),
    py_files: sendAll('spark.submit.pyFiles'),
    properties_file:
      send(options.properties_file) ||
      (confFiles.has(DEFAULTS_FILE) ? `./${CONF_FOLDER}/${DEFAULTS_FILE}` : ''),
    driver_memory: `${heap}m`,
    nats: hasLogin(options.nats_url) ? '' : natsUrl,
    nats_ca: send(options.nats_ca ?? ''),
    nats_credentials: options.nats_credentials && loginFiles.credentials,
    nats_cert: options.nats_cert ? loginFiles.certificate : '',
    // Its agent tells it these.
    ...(hasTaskLogin && { nats: options.driver_nats, nats_credentials: '' }),
  }
  const connection = ['nats', 'nats_ca', 'nats_credentials', 'nats_cert', 'cluster']
  const keys = [
    ...connection,
    'request_timeout_ms',
    'role',
    'class',
    ...Object.keys(commonSettings),
  ]
  const paths = [...meseta, spark?.home ?? '', spark?.pythonFolder ?? '']
  // The configuration file of the agent's host belongs to its nodes.
  const submit = ['spark', 'submit', '--config', '/dev/null', '--deploy-mode', 'client']
  const words = [
    ...['sh', '-c', script, 'spark-driver', ...paths],
    ...[...submit, ...argumentsOf(there, keys), sendProgram(), ...programArguments],
  ]
  // The scheduler chooses the user of a team, and one without rights in place of root.
  const caller = isInTeam || callerName() === 'root' ? '' : callerName()
  const fields = variableFields({
    user: options.user || caller,
    login: hasTaskLogin ? ['framework'] : [],
    env: withOwnValues(options.driver_env, submitter.env),
    secret: options.driver_secret,
  })
  const isGiven = (name: string) => name in fields.env || name in (fields.secrets ?? {})
  const handover: Handover = {
    variables: Object.fromEntries(
      Object.entries(submitter.variables).filter(([name]) => !isGiven(name)),
    ),
    executorHeap: executorHeap(mem),
  }
  const inputs = inputsOf(archives)
  const read = jobField.read({
    ...fields,
    command: words,
    env: { ...renamedForJob(fields.env), [HANDOVER_VARIABLE]: JSON.stringify(handover) },
    secrets: { ...renamedForJob(fields.secrets), ...(!hasTaskLogin && loginSecrets(options)) },
    description: `Spark driver of ${basename(program)}`,
    cpus: Number(options.driver_cores || settings.get('spark.driver.cores') || 1),
    mem,
    headroom: headroomFor(settings, handover.executorHeap),
    retries: options.supervise ? 100 : 0,
    kill_grace: '30s',
    place: { on: patternsOf(options.attribute) },
    ...(options.fetch.length > 0 && { fetch: options.fetch }),
    ...(Object.keys(inputs).length > 0 && { inputs }),
  })
  if (read.ok) return { document: read.value, files, confFiles }
  throw usage(
    read.error.map(({ path, problem }) => `the driver's ${path.join('.')} ${problem}`).join('\n'),
  )
}
