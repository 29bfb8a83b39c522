/** HDFS, Kafka, MPI and Spark work in one cluster at the same time, each in its own role. */
import type { Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster } from './support/cluster.ts'
import { applySmallHdfs, installHadoop } from './support/hadoop.ts'
import { Spark, says, sparkPrograms } from './support/spark.ts'

const test = suite('a shared cluster')
const cluster = new Cluster(test, { agents: 2 })

const clients = '/opt/meseta/test/engines/clients'
const nameNode = 'namenode.storage.meseta.internal'
const webHdfs = (path: string, query: string) => `'${nameNode}:9870/webhdfs/v1${path}?${query}'`

let producer: Started
let mpi: Started
let spark: Started

/** The files of a folder of HDFS, one after the other. */
async function contentOf(folder: string): Promise<string> {
  const list = JSON.parse(await cluster.run(`curl -fsS ${webHdfs(folder, 'op=LISTSTATUS')}`))
  const files: { pathSuffix: string }[] = list.FileStatuses.FileStatus
  const urls = files.map(({ pathSuffix }) =>
    webHdfs(`${folder}/${pathSuffix}`, 'op=OPEN&user.name=hdfs'),
  )
  return cluster.run(`curl -fsSL ${urls.join(' ')}`)
}

const numbersOf = (word: string) =>
  producer.stdout.match(new RegExp(`(?<=^${word} )\\d+$`, 'gm')) ?? []

cluster.test('HDFS, Kafka and an MPI program run side by side', async () => {
  program('mpi')
  await installHadoop(cluster)
  await applySmallHdfs(cluster, { role: 'storage' })
  await cluster.linkJava17()
  await cluster.link('/opt/kafka/libs', `${program('kafka')}/jars`)
  await cluster.apply('kafka', {
    role: 'streams',
    edit: ({ service }) => {
      service.kafka!.count = 1
      const files = service.kafka!.files as Record<string, { content: string }>
      files['server.properties']!.content += 'default.replication.factor=1\nmin.insync.replicas=1\n'
    },
  })
  await cluster.healthy('storage/namenode', 'storage/datanode', 'streams/kafka')

  producer = cluster.start(
    `exec /opt/java17/bin/java -cp '/opt/kafka/libs/*' ${clients}/KafkaWriter.java`,
    {
      options: '--role streams --interactive',
    },
  )
  const compile = 'mpicc.openmpi -o /usr/local/bin/ring /opt/meseta/test/data/mpi-ring.c'
  await Promise.all(cluster.agents.map((host) => host.run(compile)))
  mpi = cluster.server.start('exec meseta mpi --role science -n 2 ring wait')
  await says(mpi, /(got.*\n.*){2}/)
  assert.equal(mpi.stdout.match(/^\d of \d got \d/gm)?.sort(), ['0 of 2 got 1', '1 of 2 got 0'])
  await says(producer, /^acknowledged/m)
})

cluster.test('meanwhile Spark reads from HDFS and writes to it', async () => {
  await cluster.run(`curl -fsSL -X PUT ${webHdfs('/data/events', 'user.name=hdfs&op=MKDIRS&permission=777')} &&
    curl -fsSL -X PUT ${webHdfs('/data', 'user.name=hdfs&op=SETPERMISSION&permission=777')} &&
    curl -fsSL -X PUT ${webHdfs('/data/text', 'user.name=hdfs&op=CREATE')} -d 'to be or not to be'`)
  const data = `hdfs://${nameNode}:8020/data`
  const settings = {
    'spark.dynamicAllocation.executorIdleTimeout': '1h',
    'spark.dynamicAllocation.shuffleTracking.timeout': '1h',
    'spark.eventLog.enabled': true,
    'spark.eventLog.dir': `${data}/events`,
    'spark.eventLog.compress': false,
    'spark.eventLog.rolling.enabled': false,
  }
  const recordsBefore = numbersOf('acknowledged').length
  // The driver needs the names of the cluster, too.
  spark = new Spark().start(
    cluster.server,
    'submit',
    ...'--role analytics --deploy-mode cluster --locality-wait-ms 60000'.split(' '),
    ...Object.entries(settings).flatMap(([key, value]) => ['--conf', `${key}=${value}`]),
    ...[`${sparkPrograms}/count_words.py`, `${data}/text`, `${data}/counts`],
  )
  await says(spark, /^written/m)
  assert.equal((await contentOf('/data/counts')).trim().split('\n').sort(), [
    'be,2',
    'not,1',
    'or,1',
    'to,2',
  ])
  assert.ok(numbersOf('acknowledged').length > recordsBefore, 'Kafka took records meanwhile')
})

cluster.test('the four roles hold resources at the same time', async () => {
  const roles =
    await cluster.json<{ name: string; allocated: { cpus?: { value: number } } }[]>('role ls')
  const cpus = roles
    .filter(({ name }) => name !== '*')
    .map(({ name, allocated }) => [name, allocated.cpus?.value])
  assert.equal(Object.fromEntries(cpus), {
    // A name node and a data node; a broker and its client; two ranks; a driver and an executor.
    storage: 2,
    streams: 1.1,
    science: 2,
    analytics: 2,
  })
})

cluster.test('all end in order, and Kafka has all records', async () => {
  await Promise.all(cluster.agents.map((host) => host.run('touch /tmp/go')))
  assert.is((await spark.ended).code, 0, spark.stderr)

  mpi.kill('SIGINT')
  assert.is((await mpi.ended).code, 130)

  producer.child.stdin.end()
  assert.is((await producer.ended).code, 0, producer.stderr)
  assert.equal(numbersOf('found').sort(), numbersOf('acknowledged').sort())
})

cluster.test('Spark has read the block on the host of its data node', async () => {
  const events = (await contentOf('/data/events')).split('\n')
  const read = JSON.parse(events.find((line) => line.includes('SparkListenerTaskStart'))!)[
    'Task Info'
  ]
  const { address } = await cluster.hostOf('storage/datanode', 0)
  assert.equal([read.Host, read.Locality], [address, 'NODE_LOCAL'])
})

test.run()
