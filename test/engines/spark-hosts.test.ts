/** Spark on several hosts with TLS and logins, under faults. It takes too long for CI. */
import type { Host, Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { prefixOf } from './programs.ts'
import { Cluster, soon } from './support/cluster.ts'
import { Spark, says, sparkProcesses, sparkPrograms } from './support/spark.ts'

const test = suite('Spark on several hosts')
const spark = new Spark()
const words = `${sparkPrograms}/words.py`
const cluster = new Cluster(test, {
  agents: 3,
  cpus: 1,
  secure: true,
  master: { max_agent_ping_timeouts: 3, preemption: 'guarantees', preemption_grace_ms: 10_000 },
})

/** One application goes through all faults. A single failed task would end it. */
let steps: Started

async function step(line: string): Promise<string> {
  steps.child.stdin.write(`${line}\n`)
  return (await says(steps, new RegExp(`^${line}: (.*)\n`, 'm')))[1]!
}

/** Starts a task that runs until it is released, and finds its host. */
async function hold(name: string) {
  const result = step(`hold ${name}`)
  result.catch(() => {})
  const hosts = () => cluster.agents.filter(({ isOn }) => isOn)
  const host = await soon(`the task ${name}`, async () => {
    for (const each of hosts()) if (!(await each.try(`ls /tmp/${name}.begun`)).code) return each
    return undefined
  })
  const release = (where: readonly Host[]) =>
    Promise.all(where.map((each) => each.run(`touch /tmp/${name}.end`)))
  return { host: host!, others: hosts().filter((each) => each !== host), result, release }
}

const tasks = async () => (await cluster.meseta('task ls -o name')).trim()

cluster.test('an executor starts on the host with the data', async () => {
  await spark.buildSteps(cluster.server)
  steps = spark.start(
    cluster.server,
    'submit',
    ...['--role', 'lab', '--locality-wait-ms', '5m', '--failover-timeout-ms', '1m'],
    ...['--conf', 'spark.dynamicAllocation.executorIdleTimeout=1h'],
    ...['--conf', 'spark.dynamicAllocation.shuffleTracking.timeout=1h'],
    ...['--conf', 'spark.task.maxFailures=1', 'steps.jar'],
  )
  assert.is(await step('near h3'), 'h3')
})

cluster.test('the executor survives a restart of the master and the broker', async () => {
  const before = await tasks()
  await cluster.server.run('systemctl restart meseta')
  assert.is(await step('sum'), '10')
  await soon('the same executor', async () => (await tasks()) === before)
})

cluster.test('before maintenance, an executor finishes its task and is replaced', async () => {
  const { host, result, release } = await hold('maintenance')
  await cluster.meseta(`maintenance schedule ${host.name} --in 5m`)
  await says(steps, new RegExp(`giving back executor 1 on ${host.name}: maintenance`))
  await release([host])
  assert.is(await result, `attempt 1 on ${host.name}`)
  await soon('the executor to exit', async () =>
    /-1 +TASK_FINISHED/.test(await cluster.meseta('task ls --all')),
  )
  await cluster.meseta(`maintenance cancel ${host.name}`)
})

cluster.test('a preempted task starts again, and does not count as failed', async () => {
  const { result, release } = await hold('preemption')
  await cluster.meseta('quota set prod --guarantee cpus:3')
  const run = cluster.start('sleep infinity', { options: '--role prod --cpus 1 --instances 3' })
  await says(steps, /giving back executor \d on h\d: role prod needs its resources/)
  await soon('the executor to be killed', async () => !/spark/.test(await tasks()))
  await release(cluster.agents)
  run.kill()
  await cluster.meseta('quota rm prod')
  assert.match(await result, /^attempt 2 /)
})

cluster.test('the task of a host that loses power starts again elsewhere', async () => {
  const { host, others, result, release } = await hold('power')
  await release(others)
  await host.powerOff()
  assert.match(await result, /^attempt 2 /)
})

cluster.test('nothing is left after kill -9 of the command', async () => {
  steps.kill('SIGKILL')
  for (const host of cluster.hosts.all.filter(({ isOn }) => isOn))
    await soon(`the processes on ${host.name}`, async () => (await sparkProcesses(host)) === '')
  await soon(
    'the framework to end',
    async () => !/spark/.test(await cluster.meseta('framework ls')),
  )
  assert.is(await tasks(), '')
})

async function submitReport(...options: string[]): Promise<void> {
  const { server } = cluster
  await server.write('/root/my data/sales.txt', '5\n37\n')
  await server.write('/root/prices.py', 'def parse(line):\n    return (int(line),)\n')
  const { code, stdout, stderr } = await spark.start(
    server,
    'submit',
    ...['--deploy-mode', 'cluster', ...options, '--py-files', 'prices.py'],
    ...['--files', 'my data/sales.txt', `${sparkPrograms}/report.py`, '$HOME {}', ''],
  ).ended
  assert.equal({ code, stdout }, { code: 7, stdout: "total: 42 ['$HOME {}', '']\n" }, stderr)
  assert.is(await cluster.meseta('job ls -o name'), '')
}

cluster.test("the driver of a team's member gets her files and the login of its task", async () => {
  const { server } = cluster
  await cluster.meseta('team add shop')
  await server.run('$(meseta team member add shop ann) --dir /root/ann')
  const asAnn = ['--config', '/root/ann/config.toml']
  const { stderr } = await spark.start(server, 'submit', ...asAnn, words, 'a').ended
  assert.match(stderr, '--deploy-mode cluster')
  await submitReport(...asAnn)
  assert.match(await cluster.meseta('framework ls --all -o json'), '"task:shop:team-shop"')
  const sums = JSON.parse(await cluster.meseta('usage --role shop -o json'))
  assert.equal(sums.map(({ kind, owner }: Record<string, string>) => `${kind} ${owner}`).sort(), [
    'framework ann',
    'job ann',
  ])
})

cluster.test('a driver in the cluster prefers the login that is stored for it', async () => {
  await cluster.server.run(`meseta security issue operator spark-lab &&
    meseta secret set --exact --role lab spark-credentials <$(find /var/lib/meseta -name spark-lab.creds)`)
  await submitReport('--role', 'lab')
  assert.match(await cluster.meseta('framework ls --all -o json'), '"spark-lab"')
})

cluster.test('a detached driver runs as another user, and ends with its job', async () => {
  const { server } = cluster
  const options = ['--deploy-mode', 'cluster', '--no-wait', '--role', 'lab', '--user', 'nobody']
  const { stdout } = await spark.start(server, 'submit', ...options, words, 'a').ended
  await soon('its output', async () =>
    /words: \['a'\]/.test(await cluster.meseta(`job logs ${stdout}`)),
  )
  await cluster.meseta(`job rm --yes ${stdout}`)
  await soon('the tasks to end', async () => (await tasks()) === '')
  assert.not.match(await cluster.meseta('framework ls'), /spark/)
})

cluster.test('meseta spark sql prints the result of a statement', async () => {
  const options = ['--conf', 'spark.sql.catalogImplementation=in-memory']
  const sql = spark.start(cluster.server, 'sql', ...options, '-e', 'SELECT sum(id) FROM range(100)')
  const { code, stdout, stderr } = await sql.ended
  assert.equal({ code, stdout }, { code: 0, stdout: '4950\n' }, stderr)
})

cluster.test('agents without Spark say so, and can fetch it', async () => {
  const pack =
    'tar -cf /var/tmp/spark.tar -C "$0"/lib/*/site-packages pyspark/jars pyspark/python/lib'
  for (const host of cluster.agents.filter(({ isOn }) => isOn))
    await host.run(['sh', '-c', `${pack} && mount -t tmpfs empty "$0"`, prefixOf('spark')])
  const { code, stderr } = await spark.start(cluster.server, 'submit', words, 'a').ended
  assert.match(stderr, /executors do not start.*this agent lacks Spark/s, stderr)
  assert.is(code, 1)

  const submit = spark.start(cluster.server, 'submit', '--fetch', '/var/tmp/spark.tar', words, 'a')
  await says(submit, /words: \['a'\]/)
})

test.run()
