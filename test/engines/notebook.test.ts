/** examples/engines/spark-connect.toml, as docs/run/notebooks.md uses it. */
import type { Host } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon, thriftyJava } from './support/cluster.ts'
import { sparkPrograms } from './support/spark.ts'

const test = suite('notebooks and scripts')
const cluster = new Cluster(test, { agents: 2, cpus: 2, secure: true, firstPort: 31_000 })
const client = program('notebook')
const folder = '/srv/shared/lab'
const serviceName = 'spark-connect.lab.meseta.internal'
const token = 'f3a1c07be2d94856'

/** Ann's machine. It has her login and the client for Python, and is no part of the cluster. */
let laptop: Host
let proxy: Host

const remote = (host: string, secret?: string) =>
  `sc://${host}:15002${secret === undefined ? '' : `/;authorization=Bearer%20${secret}`}`

const onLaptop = (line: string) =>
  laptop.run(
    `export PATH=${client}/bin:$PATH FOLDER=${folder} SPARK_REMOTE='${remote(proxy.name, token)}'; ${line}`,
  )

// Python reads these programs from its input, because the client of Spark 4.3 fails under `python -c`.
const query = `from pyspark.sql import SparkSession
try:
    print("answer:", SparkSession.builder.getOrCreate().read.parquet("${folder}/totals").count())
except Exception as error:
    print("refused:", error)`

// Spark's client would try again for many minutes.
const knock = `import errno, socket
print(errno.errorcode.get(socket.socket().connect_ex(("${serviceName}", 15002))))`

/** Resolves with the job's output. */
async function pythonInJob(job: string, code: string, address = ''): Promise<string> {
  await cluster.server.run([
    ...['meseta', 'job', 'run', '--wait', '--mem', '512', '--retries', '0'],
    ...['-e', `SPARK_REMOTE=${address}`, job, '--'],
    ...['sh', '-c', `echo "$0" | ${client}/bin/python -`, code],
  ])
  return cluster.meseta(`job logs ${job}`)
}

cluster.test('a member of a team starts Spark Connect, which has no executors yet', async () => {
  const { server } = cluster
  await cluster.link('/opt/pyspark', program('spark'))
  await cluster.meseta('team add lab')
  const [first, second] = (await cluster.hosts.add(2)) as [Host, Host]
  laptop = first
  proxy = second
  const login = await cluster.meseta('security issue proxy proxy --join')
  await proxy.run('meseta join -', login)
  await proxy.run(`printf '\\n[proxy]\\nlisten = "0.0.0.0:8080"\\n' >>/etc/meseta/config.toml`)
  await proxy.run('systemctl start meseta@proxy')
  await laptop.run(await server.run("meseta team member add lab ann | grep -o 'meseta join .*'"))

  await laptop.run('meseta secret set spark-token', token)
  const java = thriftyJava.JAVA_TOOL_OPTIONS
  const thrifty = `--total-executor-cores 1 --conf spark.sql.shuffle.partitions=1 --conf "spark.executorEnv.JAVA_TOOL_OPTIONS=${java}"`
  await laptop.run(`sed 's/--total-executor-cores 16/${thrifty}/; $a env = { JAVA_TOOL_OPTIONS = "${java}" }' \\
    /opt/meseta/examples/engines/spark-connect.toml >spark-connect.toml`)
  await laptop.run('meseta apply -f spark-connect.toml')
  await cluster.healthy('lab/spark-connect')
  assert.match(await laptop.run('meseta task ls -o name'), /^lab~spark-connect-\S+\n$/)
})

cluster.test('a plain script on her machine writes and reads Parquet', async () => {
  const id = (await laptop.run('meseta task exec spark-connect -- id -u')).trim()
  await cluster.server.run(`install -d -m 700 -o ${id} -g ${id} ${folder}`)
  const output = await onLaptop(`python ${sparkPrograms}/connect_script.py ${folder}`)
  assert.is(output, 'rows: 1000\n')
  const owners = await cluster.server.run(`stat -c %u:%a ${folder}/sales/*.parquet`)
  assert.is(owners, `${id}:640\n${id}:640\n`)
})

cluster.test("a notebook's kernel does so too, on an executor of the team", async () => {
  await onLaptop(`cp ${sparkPrograms}/notebook.ipynb . && jupyter execute --inplace notebook.ipynb`)
  const { cells } = JSON.parse(await laptop.run('cat notebook.ipynb')) as {
    cells: Array<{ outputs: Array<{ name?: string; text?: string[] }> }>
  }
  const [totals, runner = ''] = cells
    .flatMap(({ outputs }) => outputs)
    .flatMap(({ name, text = [] }) => (name === 'stdout' ? text.join('').trim() : []))
  assert.is(totals, '[[0, 249500], [1, 250000]]')
  assert.match(runner, /^team-lab spark-\w+-\d+$/)
  assert.match(await laptop.run('meseta task ls --all -o name'), runner.split(' ')[1]!)
})

cluster.test('a job of the team reaches it by name, with the token', async () => {
  assert.match(await pythonInJob('lab/query', query, remote(serviceName, token)), 'answer: 2')
})

cluster.test('another team cannot connect by name, and needs the token at the proxy', async () => {
  await cluster.meseta('team add shop')
  assert.is(await pythonInJob('shop/name', knock), 'ECONNREFUSED\n')
  const refusal = /refused: .*UNAUTHENTICATED/s
  assert.match(await pythonInJob('shop/without', query, remote(proxy.name)), refusal)
  assert.match(await pythonInJob('shop/guess', query, remote(proxy.name, 'wrong')), refusal)
})

cluster.test('a saved table outlives a restart of the server', async () => {
  const python = (code: string) =>
    onLaptop(
      `echo 'from pyspark.sql import SparkSession; spark = SparkSession.builder.getOrCreate(); ${code}' | python -`,
    )
  await python('spark.range(10, numPartitions=1).write.saveAsTable("kept")')
  await laptop.run('meseta service restart spark-connect')
  await cluster.healthy('lab/spark-connect')
  assert.is(await python('print(spark.table("kept").count())'), '10\n')
})

cluster.test('the executors end with the service', async () => {
  await laptop.run('meseta service rm spark-connect --yes')
  await soon('the tasks to end', async () => (await cluster.meseta('task ls -o name')) === '')
  assert.not.match(await cluster.meseta('framework ls'), /spark/)
})

test.run()
