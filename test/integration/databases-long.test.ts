/** The databases of docs/run/databases.md, as the page has them but for the size of their volumes. */
import { hostsProblem } from '../support/hosts/index.ts'
import { exampleOf, upOnHost } from '../support/hosts/up.ts'
import { programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('databases as services')
const slow = { timeoutMs: 400_000 }
const password = 'open-sesame'
const host = upOnHost(test, '--agents 3 --resources "cpus:4;mem:4096"')
const soon = <T>(what: string, condition: () => Promise<T>) =>
  until(condition, { what, timeoutMs: 180_000, intervalMs: 1000 })

async function start(name: string, secret?: string): Promise<void> {
  if (secret !== undefined) await host().run(`meseta secret set ${secret}`, `${password}\n`)
  const text = exampleOf('run/databases.md', name).replace(/^storage = .*/m, 'storage = "300MB"')
  await host().write(`/root/${name}.toml`, text)
  await host().run(`meseta apply -f ${name}.toml`)
}

/** The output of a client that runs as a task, once it succeeds. */
async function ask(client: string): Promise<string> {
  const attempt = `answer=$(${client}) && exec echo "$answer"`
  const script = `for _ in $(seq 20); do ${attempt}; sleep 1; done; exit 1`
  return (await soon(client, () => host().run(['meseta', 'run', '--', 'sh', '-c', script]))).trim()
}

async function restart(name: string): Promise<void> {
  const task = async () => (await host().run(`meseta service info ${name} -o name`)).trim()
  const before = await task()
  await host().run(`meseta task kill ${before}`)
  await soon(`another instance of ${name}`, async () => (await task()) !== before)
}

function withProgram(path: string) {
  return test.skipIf(hostsProblem() ?? programProblem(path))
}

withProgram('/usr/bin/redis-server')('Redis has its data after a restart', slow, async () => {
  const redis = (words: string) => ask(`REDISCLI_AUTH=${password} redis-cli -e -h redis ${words}`)
  await start('redis', 'redis-password')
  assert.is(await redis('set greeting hello'), 'OK')
  await restart('redis')
  assert.is(await redis('get greeting'), 'hello')
  await host().run('meseta service rm redis')
})

withProgram('/usr/lib/postgresql')('PostgreSQL has its data after a restart', slow, async () => {
  const sql = (text: string) =>
    ask(`psql postgresql://postgres:${password}@postgresql -Atc "${text}"`)
  await start('postgresql', 'postgres-password')
  assert.match(await sql('create table if not exists t as select 42 as n'), /SELECT 1/)
  assert.is(await sql('select distinct auth_method from pg_hba_file_rules'), 'scram-sha-256')
  await restart('postgresql')
  assert.is(await sql('select n from t'), '42')
  await host().run('meseta service rm postgresql')
})

withProgram('/usr/bin/etcd')('a lost member of etcd is replaced, with all data', slow, async () => {
  const etcd = (words: string, name = 'etcd') => ask(`etcdctl --endpoints ${name}:2379 ${words}`)
  await start('etcd')
  assert.is(await etcd('put greeting hello'), 'OK')
  const members = await etcd('member list | grep ", started, etcd-2,"')
  const { instances } = JSON.parse(await host().run('meseta service info etcd -o json'))
  const agent = instances.find(({ index }) => index === 2).hostname

  await host().run(`meseta agent drain ${agent} --wait`)
  // A change may take effect although its answer is lost, so the list decides.
  const list = 'etcdctl --endpoints etcd-0:2379 member list'
  await etcd(`member remove ${members.split(',')[0]}; test $(${list} | wc -l) = 2`)
  await etcd(`member add etcd-2 --peer-urls http://etcd-2:2380; ${list} | grep etcd-2`)
  await soon('the instance to end', () => host().run('meseta service wipe etcd 2 --yes'))
  await host().run(`meseta agent activate ${agent}`)
  assert.is(await etcd('get greeting --print-value-only', 'etcd-2'), 'hello')
})

test.run()
