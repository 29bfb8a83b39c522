/**
 * A team runs the PostgreSQL of docs/run/databases.md and entities, under load. Every host is lost, and
 * docs/operate/backup.md brings all back as it is printed. Then the member who runs the database leaves.
 *
 *     h1  server, agent and proxy, lost     h2  the new server     h3  the new agent
 */
import { existsSync } from 'node:fs'
import { block, follow, scheduleEvery } from '../support/backup-page.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { exampleOf } from '../support/hosts/up.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('we lost everything')
const canRun = hostsProblem() === undefined && existsSync('/usr/lib/postgresql')
const slow = { timeoutMs: 900_000 }
const config = '/etc/meseta/config.toml'
/** The other tests share the processor, so an election must not take a slow leader for dead. */
const settings = '[master]\nlease_ms = 6000\n[scheduler]\nlease_ms = 6000\n'
const psql = 'psql postgresql://postgres:sesame@postgresql -Atq'
const hosts = new Hosts()

const module = `
import { entities, entity } from 'meseta/entities'
import { message } from 'meseta/protocol'
import { nodeModule, Type } from 'meseta/runtime'
import { createMachine } from 'meseta/xstate'
const machine = createMachine({ initial: 'unpaid', states: { unpaid: { on: { PAY: 'paid' } }, paid: {} } })
const Order = entity({ label: 'order', machine, messages: [message('PAY', 'Pays it.', Type.Object({}))] })
export default nodeModule({ name: 'orders', summary: 'Sells.', options: Type.Object({}), children: () => [entities([Order])] })`

/** The service `load` notes each write that was acknowledged. It also runs during the restore. */
const work = `${exampleOf('run/databases.md', 'postgresql').replace('"10GB"', '"300MB"')}
[service.orders]
module = "./orders.mjs"
count = 3
storage = "50MB"
state_replicas = 3
backup = "state"

[service.load]
command = '''
until ${psql} -c 'create table if not exists sales (id uuid primary key)'; do sleep 1; done
while sleep 0.3; do ${psql} -c 'insert into sales values (gen_random_uuid()) returning id' >>data/rows; done
'''
mem = "128MB"
storage = "10MB"
backup = "storage"
`

test.after(() => hosts.close())

const soon = <T>(what: string, look: () => Promise<T>) =>
  until(look, { what, timeoutMs: 200_000, intervalMs: 3000 })
const linesOf = (text: string) => text.split('\n').filter(Boolean)
const lacking = (wanted: string[], found: string[]) =>
  wanted.filter((each) => !found.includes(each))
const notedOn = async (host: Host) =>
  linesOf(await host.run('cat /var/lib/meseta/agent/volumes/roles/*/*/rows'))
const rowsAt = async (server: Host) =>
  linesOf(await server.run(`meseta service exec shop/load -- ${psql} -c 'table sales'`))

const onHosts = test.skipIf(hostsProblem() ?? (!canRun && 'PostgreSQL is not installed'))

onHosts('every row, entity and file from before the backup returns', slow, async () => {
  const [h1, h2, h3] = (await hosts.add(3)) as [Host, Host, Host]
  for (const host of hosts.all) {
    await host.makeCommandsPatient()
    await host.write(config, settings)
    await host.run('useradd ann && useradd bob')
  }
  await h1.run('meseta init --proxy && meseta team add shop --member-users')
  await h1.run(`${(await h1.run('meseta team member add shop ann')).trim()} --dir /srv/shared/ann`)
  const asAnn = 'MESETA_CONFIG=/srv/shared/ann/config.toml meseta'
  await h1.write('/srv/shared/orders.mjs', module)
  await h1.write('/srv/shared/work.toml', work)
  await h1.run(`${asAnn} secret set postgres-password`, 'sesame')
  await h1.run(`${asAnn} apply -f /srv/shared/work.toml`)
  await soon('rows', async () => (await notedOn(h1)).length >= 10)
  h1.start(`for n in $(seq 9999); do
    meseta entity ask order o-$n PAY --service shop/orders && echo o-$n >>paid
  done`)
  await soon('orders', async () => linesOf(await h1.run('cat paid')).length >= 3)

  const rows = await notedOn(h1)
  const orders = linesOf(await h1.run('cat paid'))
  const tasks = await h1.run('meseta task ls -o name')
  await h1.run(block('Regular backups'))
  await h1.run('mkdir /srv/shared/backups && ln -s /srv/shared/backups /mnt/backups')
  await h1.run(`cat >>${config}`, scheduleEvery('24h'))
  const backup = (await soon('a backup', () => h1.run('ls /srv/shared/backups/*.backup'))).trim()
  assert.not.match(backup, 'incomplete', await h1.journal('--grep', 'backup'))
  assert.is(await h1.run('meseta task ls -o name'), tasks)
  await h1.run('cp /etc/meseta/passphrase /srv/shared')
  await h1.wipe()

  await h2.run(`cp /srv/shared/passphrase . && cp ${backup} cluster.backup`)
  await follow(block('We lost everything').replace('host1 host2', 'h1'), {
    'the first server': [h2],
    'each new server': [],
    'each agent': [h3],
  })
  assert.equal(lacking(rows, await soon('the database', () => rowsAt(h2))), [])
  assert.equal(lacking(rows, await notedOn(h3)), [])
  await h3.run(`sed -i '/^nats_url/s/${h1.address}/${h2.address}/' /srv/shared/ann/config.toml`)
  for (const id of orders)
    assert.match(await h3.run(`${asAnn} entity get order ${id} --service orders`), '"paid"')
  const logins = await h2.run('meseta security ls')
  for (const name of ['agent-h1', 'proxy-h1'])
    assert.match(logins, new RegExp(`${name} .*revoked \\d`))

  assert.match(await h2.run('meseta team member rm shop ann 2>&1'), 'meseta service chown')
  assert.match(
    (await h2.try('meseta apply --role shop -f /srv/shared/work.toml')).stderr,
    'would stay down',
  )
  await h2.run('meseta service chown shop/postgresql bob --yes')
  assert.equal(lacking(rows, await soon('the database of bob', () => rowsAt(h2))), [])
  await h3.run('pgrep -u bob -x postgres')
})

onHosts('a dump that fails raises the alert, until an attempt succeeds', slow, async () => {
  const [host] = (await hosts.add(1)) as [Host]
  await host.makeCommandsPatient()
  await host.write(config, settings)
  await host.write(
    '/root/db.toml',
    `[service.db]
    command = "exec sleep 900"
    user = "root"
    update = { healthy_after = 0 }
    backup = { dump = "cat /srv/rows", restore = "cat >/srv/rows" }`,
  )
  await host.run('meseta init && meseta service update db.toml && mkdir /mnt/backups')
  assert.match((await host.try('meseta doctor')).stdout, /no server makes regular backups.* db/)
  await host.run(block('Regular backups'))
  await host.run(`cat >>${config}`, scheduleEvery('10s'))
  const alert = /is incomplete: it lacks data:db \(its dump command exited with 1\)/
  const isRaised = async () => alert.test((await host.try('meseta status')).stdout)
  await soon('the alert', isRaised)
  await host.write('/srv/rows', 'saved')
  await soon('its end', async () => !(await isRaised()))
  assert.match(await host.run('meseta status'), /last backup +\d+s ago, by /)
  const extract =
    'meseta backup extract $(ls /mnt/backups/*.backup | tail -1) db --passphrase-file /etc/meseta/passphrase'
  assert.is(await host.run(extract), 'saved')
  assert.match(await host.run(`${extract} --document`), '[service.db]')
  await host.write('/srv/rows', 'through pipes')
  await host.run('meseta backup save - --unencrypted | cat >piped && rm /srv/rows')
  await host.run('cat piped | meseta backup restore-data - db --force')
  assert.is(await host.run('cat /srv/rows'), 'through pipes')
})

test.run()
