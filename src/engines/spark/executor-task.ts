/** The task that runs one of Spark's executors. Pure. */
import type { Environment } from '../../../protocol/v1/command.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import type { TaskSpec } from '../../framework/index.ts'
import { type Archive, downloadPath, unpackFunction } from './archives.ts'
import type { ExecutorSettings } from './channel.ts'
import type { Installation } from './installation.ts'

/** Finds Spark and Java on the agent. All that users have written reaches it as arguments. */
const script = `
fail() { echo "$1" >&2; exit 127; }
core=$1 home=$2 java=$3/bin/java python=$4 class_path=$5
shift 5
${unpackFunction}
while [ "$1" = --unpack ]; do
  (cd "$MESOS_SANDBOX" && unpack "$2" "./$3" && case $2 in .archives/*) rm "$2" ;; esac) || exit 1
  shift 3
done
[ -z "$JAVA_HOME" ] || java=$JAVA_HOME/bin/java
[ -x "$java" ] || java=$(command -v java) || fail "this agent lacks Java: there is none at the driver's path, in JAVA_HOME or on the PATH"
[ -z "$python" ] || export PATH="$python:$PATH"
has_spark() { [ -f "$1/jars/$core" ] && SPARK_HOME=$(cd "$1" && pwd); }
find_spark() {
  for each in "$home" "$SPARK_HOME" "$MESOS_SANDBOX"/*/ /opt/spark /opt/pyspark/lib/*/site-packages/pyspark; do
    has_spark "$each" && return
  done
  has_spark "$(python3 -c 'import importlib.util as u; print(u.find_spec("pyspark").submodule_search_locations[0])' 2>/dev/null)"
}
find_spark || fail "this agent lacks Spark: there is no jars/$core in $home, in /opt/spark, in /opt/pyspark or in Python's packages"
host=\${SPARK_LOCAL_IP:-\${MESETA_IP:-$(hostname)}}
export SPARK_HOME SPARK_LOCAL_IP="$host" SPARK_LOCAL_DIRS="\${SPARK_LOCAL_DIRS:-$MESOS_SANDBOX}"
case $host in *:*) host=[$host] ;; esac
for each in "\${SPARK_CONF_DIR:-$SPARK_HOME/conf}" "$SPARK_HOME/jars/*" "$HADOOP_CONF_DIR" "$SPARK_DIST_CLASSPATH"; do
  [ -z "$each" ] || class_path=\${class_path:+$class_path:}$each
done
cd "$MESOS_SANDBOX" && exec "$java" -cp "$class_path" "$@" --hostname "$host"
`

/**
 * They let an executor finish its tasks and move its data when it has to leave. They are not set in the
 * driver, which would then retire idle executors that way too: the last one would wait for ever for a peer.
 */
const decommissioning = [
  '-Dspark.decommission.enabled=true',
  '-Dspark.storage.decommission.enabled=true',
]

/** What all executors of an application have in common. */
export interface ExecutorTemplate extends Pick<TaskSpec, 'container' | 'uris'> {
  readonly spark: Installation
  readonly settings: ExecutorSettings
  /** Those that its agent provides. */
  readonly archives?: readonly Archive[]
}

/** @param id Spark's id of the executor */
export function executorTask(
  { spark, settings, container, uris, archives = [] }: ExecutorTemplate,
  frameworkId: string,
  id: string,
): Omit<TaskInfo, 'agent_id' | 'resources'> {
  const { heap, cores, driverUrl, javaHome, classPath } = settings
  const javaOptions = settings.javaOptions.map((option) =>
    option.replaceAll('{{APP_ID}}', frameworkId).replaceAll('{{EXECUTOR_ID}}', id),
  )
  const words = [
    ...['sh', '-c', script, 'spark-executor'],
    ...[spark.coreJar, settings.sparkHome || spark.home, javaHome, spark.pythonFolder, classPath],
    ...archives
      .filter(({ kind }) => kind !== 'image')
      .flatMap((each) => [
        '--unpack',
        each.kind === 'url' ? downloadPath(each) : each.source,
        each.name,
      ]),
    ...[`-Xmx${heap}m`, ...decommissioning, ...javaOptions],
    'org.apache.spark.executor.CoarseGrainedExecutorBackend',
    ...['--driver-url', driverUrl, '--executor-id', id],
    ...['--cores', String(cores), '--app-id', frameworkId],
  ]
  return {
    name: `executor ${id}`,
    // Unique in the cluster, so that "task logs" finds it.
    task_id: { value: `spark-${frameworkId.slice(0, 8)}-${id}` },
    command: {
      value: 'sh',
      shell: false,
      arguments: words,
      environment: environmentOf(settings),
      ...(uris && { uris: [...uris] }),
    },
    ...(container && { container }),
  }
}

/** All are secrets: besides Spark's own, users pass the keys of their storage this way. */
function environmentOf({ env, libraryPath, localDirs }: ExecutorSettings): Environment {
  const all = {
    ...(localDirs !== '' && { SPARK_LOCAL_DIRS: localDirs }),
    ...env,
    ...(libraryPath !== '' && {
      LD_LIBRARY_PATH: [libraryPath, env.LD_LIBRARY_PATH].filter(Boolean).join(':'),
    }),
  }
  const encoder = new TextEncoder()
  return {
    variables: Object.entries(all).map(([name, value]) =>
      value === ''
        ? { name, type: 'VALUE', value }
        : {
            name,
            type: 'SECRET',
            secret: { type: 'VALUE', value: { data: encoder.encode(value) } },
          },
    ),
  }
}
