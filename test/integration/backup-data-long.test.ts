/** Dumps, storage and a state in a backup, with real processes. One cluster serves all tests. */

import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { chmodSync, chownSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { exampleOf } from '../support/hosts/up.ts'
import { meseta, Running } from '../support/meseta.ts'
import { programProblem, rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the data of services in backups')
const slow = { timeoutMs: 300_000 }
const directory = temporaryDirectory('backup-data')
const file = join(directory, 'backup')
const cluster = clusterFor(test)
const rows = randomBytes(3_000_000)
const common = { storage: '20MB', update: { healthy_after: 0 } }
const idle = { ...common, command: 'echo start >>data/starts && exec sleep 900' }
const db = (dump: string, restore = 'cat >data/rows') => ({ ...idle, backup: { dump, restore } })
const module = `
import { nodeModule, Type } from 'meseta/runtime'
import { replicatedState } from 'meseta/state'
export default nodeModule({ name: 'shop', summary: 'Keeps a state.', options: Type.Object({}), children: () => [replicatedState()] })`
let scheduler: Running | undefined

test.before(async () => {
  const args = ['start', 'scheduler', '--work-dir', join(directory, 'scheduler')]
  scheduler = new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
  await scheduler.says(/became the leading scheduler/)
})
test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})

const attempt = (line: string) => meseta(line.split(' '), { MESETA_NATS_URL: cluster().natsUrl })

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  assert.is(code, 0, stderr)
  return stdout + stderr
}

function allRun(): Promise<unknown> {
  const look = async () =>
    JSON.parse(await run('service ls -o json')).every(({ state }) => state === 'running')
  return until(look, { what: 'all services to run', timeoutMs: 120_000, intervalMs: 500 })
}

async function apply(service: object): Promise<void> {
  writeFileSync(join(directory, 'work.json'), JSON.stringify({ service }))
  await run(`apply -f ${directory}/work.json --leave-storage`)
  await allRun()
}

/** A backup would copy the data that the service leaves. */
async function removeWithData(service: string): Promise<void> {
  await run(`service rm ${service}`)
  await until(() => run(`service wipe ${service} --yes`), {
    what: `the wipe of ${service}`,
    timeoutMs: 60_000,
    intervalMs: 500,
  })
}

async function pathIn(service: string, name: string, index = 0): Promise<string> {
  const { paths } = JSON.parse(await run(`service storage ${service} -o json`))[index]
  return join(Object.values<string>(paths)[0]!, name)
}

/** As the service would write it, whose user is not the test's. */
function writeAsTask(path: string, content: string | Uint8Array): void {
  const { uid, gid } = statSync(dirname(path))
  writeFileSync(path, content)
  chownSync(path, uid, gid)
}

const startsOf = async (service: string) => readFileSync(await pathIn(service, 'starts'), 'utf8')

test('a backup stops only those that ask for it', slow, async () => {
  writeFileSync(join(directory, 'shop.mjs'), module)
  await apply({
    db: db('cat data/rows'),
    files: { ...idle, backup: 'storage' },
    paused: { ...idle, backup: { data: 'storage', stop: true } },
    shop: { ...common, module: './shop.mjs', state_replicas: 1, backup: 'state' },
    wiki: { ...idle, count: 2, backup: 'none' },
  })
  for (const name of ['db', 'files', 'paused']) writeAsTask(await pathIn(name, 'rows'), rows)
  await run('store set greeting saved --service shop')
  assert.not.match(await run(`backup save ${file}`), 'warning')
  await until(async () => (await startsOf('paused')) === 'start\nstart\n', {
    what: 'a restart',
    timeoutMs: 60_000,
  })
  assert.equal([await startsOf('db'), await startsOf('files')], ['start\n', 'start\n'])
})

test('data that exists is replaced only with --force', slow, async () => {
  const paths = await Promise.all(['db', 'files', 'paused'].map((name) => pathIn(name, 'rows')))
  for (const path of paths) writeFileSync(path, 'later')
  await run('store set greeting later --service shop')
  assert.is((await run(`backup restore-data ${file}`)).match(/^left out/gm)?.length, 4)
  for (const path of paths) assert.is(readFileSync(path, 'utf8'), 'later')
  await run(`backup restore-data ${file} db files paused shop --force`)
  for (const path of paths) assert.ok(readFileSync(path).equals(rows), path)
  assert.is(await run('store get greeting --service shop'), 'saved')
})

test(
  'a state comes back beside the live one, and after the loss of most replicas',
  slow,
  async () => {
    await run(`backup restore-data ${file} shop --as old-shop`)
    assert.is(await run('store get greeting --service old-shop'), 'saved')
    await removeWithData('old-shop')

    const three = { count: 3, state_replicas: 3, cpus: 0.1 }
    await apply({ trio: { ...common, ...three, module: './shop.mjs', backup: 'state' } })
    await run('store set greeting later --service trio')
    await run('service scale trio 0')
    const homes = JSON.parse(await run('service storage trio -o json'))
    for (const { paths } of homes.slice(1))
      await until(() => run(`volume rm ${Object.keys(paths)[0]} --yes`), {
        what: 'the loss of a replica',
        timeoutMs: 60_000,
        intervalMs: 500,
      })
    await run('service scale trio 3')
    const restore = `backup restore-data ${file} shop --as trio`
    const refuses = async () => {
      const { code, stderr } = await attempt(restore)
      assert.match(stderr, /lost most of its replicas.*--force/)
      assert.is(code, 1)
    }
    await refuses()
    await run('service scale trio 0')
    for (const index of [1, 2]) await run(`service wipe trio ${index} --yes`)
    await run('service scale trio 3')
    const states = async () =>
      JSON.parse(await run('service info trio -o json')).instances.map(({ state }) => state)
    await until(async () => (await states()).filter((each) => each === 'running').length === 3, {
      what: 'replicas on empty volumes',
      timeoutMs: 60_000,
      intervalMs: 500,
    })
    await refuses()
    assert.match(await run(`${restore} --force`), /start empty.*trio keeps replaced data/s)
    assert.is(await run('store get greeting --service trio'), 'saved')
    await removeWithData('trio')
  },
)

test('replaced data is named, and can be brought back or deleted', slow, async () => {
  assert.match(await run('status'), 'files keeps the data that a restore has replaced')
  for (const name of ['files', 'shop']) await run(`backup undo ${name}`)
  assert.is(readFileSync(await pathIn('files', 'rows'), 'utf8'), 'later')
  await allRun()
  assert.is(await run('store get greeting --service shop'), 'later')
  const mistaken = await attempt(`service restore files --file ${file} --yes`)
  assert.match(mistaken.stderr, /is a backup of the cluster.*backup restore-data/s)
  await run('backup discard files')
  assert.match((await attempt('backup undo files')).stderr, 'replaced data')
  for (const name of ['shop', 'paused']) await run(`service rm ${name}`)
  assert.match(
    await run(`backup restore-data ${file}`),
    /^left out data:shop: the service was removed/m,
  )
})

test('a service gets its files beside the live one, or with other volumes', slow, async () => {
  await run(`backup restore-data ${file} files --as old-files`)
  assert.ok(readFileSync(await pathIn('old-files', 'rows')).equals(rows))
  assert.is(readFileSync(await pathIn('files', 'rows'), 'utf8'), 'later')
  await apply({ 'old-files': { command: 'exec sleep 900', ...common, storage: { small: '1MB' } } })
  const said = await run(`backup restore-data ${file} files --as old-files --force`)
  assert.match(said, /its volume data goes to small.*has room for 1 MB/s)
  await removeWithData('old-files')
})

test('files on which a service cannot start do not stay', slow, async () => {
  const command = 'test "$(wc -c <data/rows)" -lt 100 && exec sleep 900'
  await apply({ files: { ...common, command, update: { healthy_after: 1 } } })
  const { code, stderr } = await attempt(`backup restore-data ${file} files --force`)
  assert.match(stderr, /does not start on the restored files.*keeps the data that it had/s)
  assert.equal([code, readFileSync(await pathIn('files', 'rows'), 'utf8')], [1, 'later'])
  await run('service rm files')
})

test('a dump that fails is no backup, and replaces none', slow, async () => {
  const good = readFileSync(file)
  const failures = [
    ['(echo half; exit 3) | cat', '1m', /exited with 3/],
    ['true', '1m', /printed nothing/],
    ['echo half; sleep 900', '1s', /longer than the data timeout/],
  ] as const
  for (const [dump, timeout, reason] of failures) {
    await apply({ db: db(dump) })
    const { code, stderr } = await attempt(`backup save ${file} --force --data-timeout ${timeout}`)
    assert.match(stderr, reason)
    assert.is(code, 1)
  }
  assert.ok(readFileSync(file).equals(good))
  await apply({ db: db('echo half; kill -9 $$') })
  assert.is((await attempt(`backup save ${file}.2`)).code, 1)
  assert.match(await run(`backup show ${file}.2`), /scheduler.*lacks data:db:0: .* 137/s)
})

test('a restore of lost data that has failed is shown, and can be repeated', slow, async () => {
  await run('service scale db 0')
  await until(() => run('service wipe db --yes'), {
    what: 'the wipe',
    timeoutMs: 60_000,
    intervalMs: 500,
  })
  assert.match((await attempt(`backup restore-data ${file} db`)).stderr, 'its count is 0')
  await apply({ db: { ...db('true', 'echo no room >&2; exit 4'), count: 1 } })
  assert.match((await attempt(`backup restore-data ${file} db`)).stderr, 'exited with 4\nno room')
  for (const line of ['status', 'service ls', 'backup status']) {
    const { stdout, stderr } = await attempt(line)
    assert.match(stdout + stderr, /the restore of .* has not finished/, line)
  }
  await apply({ db: db('true') })
  await run(`backup restore-data ${file} db`)
  assert.ok(readFileSync(await pathIn('db', 'rows')).equals(rows))
  assert.match(await run(`backup restore-data ${file} db`), 'left out')
})

test(
  'after a restore that has failed, the service has its data and its backups',
  slow,
  async () => {
    await apply({ db: db('cat data/rows', 'echo half >data/rows; exit 4') })
    assert.is((await attempt(`backup restore-data ${file} db --force`)).code, 1)
    assert.ok(readFileSync(await pathIn('db', 'rows')).equals(rows))
    await allRun()
    assert.match(await run(`backup save ${file}.4`), /data:db:0 +its dump/)
  },
)

test('data that is half restored in place is in no backup until it is accepted', slow, async () => {
  await apply({
    db: { ...db('echo rows', 'exit 4'), storage: undefined, command: 'exec sleep 900' },
  })
  const failed = await attempt(`backup restore-data ${file} db --force`)
  assert.match(failed.stderr, /warning: it is restored in place.*may have partial data/s)
  assert.is(failed.code, 1)
  assert.match((await attempt(`backup restore-data ${file} db`)).stderr, /not finished.*--force/)
  const { code, stderr } = await attempt(`backup save ${file}.3`)
  assert.match(stderr, 'lacks data:db: its restore has not finished')
  assert.is(code, 1)
  await run('backup accept db')
  assert.match(await run(`backup save ${file}.3`), /data:db +its dump/)
})

const asRoot = test.skipIf(rootProblem())

asRoot('a service goes to another user with the files of all its instances', slow, async () => {
  chmodSync(cluster().directory, 0o755)
  assert.match((await attempt('service chown wiki nowhere --yes')).stderr, 'no user nowhere')
  assert.is(await startsOf('wiki'), 'start\n')
  await run('service chown wiki nobody --yes')
  for (const index of [0, 1]) {
    const path = await pathIn('wiki', 'starts', index)
    await until(() => readFileSync(path, 'utf8') === 'start\nstart\n', {
      what: 'a write',
      timeoutMs: 60_000,
    })
    assert.is(statSync(path).uid, 65_534)
  }
  assert.match(await run('service export wiki'), 'user = "nobody"')
  assert.match(await run('service info wiki'), /^user +nobody$/m)
})

const withPostgres = test.skipIf(programProblem('/usr/lib/postgresql') ?? rootProblem())

withPostgres(
  "the manual's PostgreSQL has all of its old data, or all of the backup's",
  slow,
  async () => {
    for (const name of ['db', 'wiki']) await run(`service rm ${name}`)
    const recipe = exampleOf('run/databases.md', 'postgresql')
      .replace(/^storage = .*/m, 'storage = "300MB"')
      .replace('[service.postgresql]', '$&\nupdate = { healthy_after = 0 }')
    const start = async (document: string, password: string) => {
      writeFileSync(join(directory, 'postgresql.toml'), document)
      const env = { MESETA_NATS_URL: cluster().natsUrl }
      const setting = new Running(
        ['secret', 'set', '--overwrite', 'postgres-password'],
        env,
        Buffer.from(password),
      )
      assert.is((await setting.ended).code, 0)
      await run(`apply -f ${directory}/postgresql.toml`)
      await allRun()
    }
    const sql = (password: string, database: string, ...statements: string[]) => {
      const ask = async () => {
        const [{ ports }] = JSON.parse(await run('service info postgresql -o json')).instances
        const url = `postgresql://postgres:${password}@127.0.0.1:${ports.sql}/${database}`
        const args = [
          url,
          '-qAt',
          '-v',
          'ON_ERROR_STOP=1',
          ...statements.flatMap((each) => ['-c', each]),
        ]
        return `${execFileSync('psql', args, { stdio: 'pipe' })}`.trim() || 'done'
      }
      return until(ask, { what: statements.join('; '), timeoutMs: 60_000, intervalMs: 500 })
    }
    // The recipe of earlier releases has made such dumps.
    await start(recipe.replace("-U postgres'", "-U postgres --clean --if-exists'"), 'first')
    await sql('first', 'postgres', 'create role app login', 'create database shop owner app')
    await sql('first', 'shop', 'create table orders as select generate_series(1, 100) as n')
    await run(`backup save ${file}.5 --unencrypted`)
    await sql('first', 'shop', 'delete from orders where n > 90', 'create database later owner app')
    await sql('first', 'shop', "alter role postgres password 'second'")
    const counts =
      "select count(*), (select count(*) from pg_database where datname = 'later') from orders"

    await start(recipe.replace('| psql -q', '| sed "/^COPY public/i select 1/0;" $&'), 'second')
    const { code, stderr } = await attempt(`backup restore-data ${file}.5 postgresql --force`)
    assert.match(stderr, 'division by zero')
    assert.equal([code, await sql('second', 'shop', counts)], [1, '90|1'])

    await start(recipe, 'second')
    await run(`backup restore-data ${file}.5 postgresql --force`)
    assert.is(await sql('second', 'shop', counts), '100|0')
    await run('backup undo postgresql')
    assert.is(await sql('second', 'shop', counts), '90|1')
  },
)

test('data on a host in maintenance is not lost', slow, async () => {
  await apply({ notes: { ...idle, backup: 'storage' } })
  await run(`backup save ${file}.6 --only data:notes --unencrypted`)
  const [{ hostname }] = JSON.parse(await run('service storage notes -o json'))
  await run(`maintenance schedule ${hostname} --in 2h --for 30m`)
  await run(`maintenance start ${hostname} --yes`)
  const refusal = async () => (await attempt(`backup restore-data ${file}.6`)).stderr
  await until(async () => /is in maintenance and may return/.test(await refusal()), {
    what: 'the refusal',
    timeoutMs: 60_000,
    intervalMs: 500,
  })
  assert.is(JSON.parse(await run('service storage notes -o json'))[0].hostname, hostname)
  // It ends with 1, which would count as a fault while the cluster stops.
  await cluster().ended('agent-1')
})

test.run()
