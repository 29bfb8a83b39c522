/** The scheduler's table of names as an agent follows it, and the variables of tasks. */
import { followNames } from '../../actors/names/following.ts'
import { assignAddresses } from '../../actors/scheduler/names/addresses.ts'
import { decode } from '../../protocol/encoding/codec.ts'
import { keyOfEntry } from '../../protocol/network/names.ts'
import { namesWarnings } from '../../src/submit/service-names.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('names of services')
const service = (more = {}) => ({
  command: 'sleep 100000',
  cpus: 0.1,
  mem: 32,
  update: { healthy_after: 0 },
  ports: { sql: { service: 5432 } },
  ...more,
})

let w: WorkWorld
let table: () => object
/** The entries in published differences. */
let sent: string[]

const entries = () => table().entries
const entry = (key: string) => entries().find((each) => keyOfEntry(each) === key)
const positions = () => Object.fromEntries(entries().map((e) => [keyOfEntry(e), e.position]))
const ready = () => entries().flatMap(({ targets = [] }) => targets.filter(({ weight }) => weight))
const soon = (condition: () => boolean) => w.until(async () => condition())

async function apply(services: object): Promise<void> {
  await w.apply({ service: services })
  for (const name of Object.keys(services)) await w.reaches(name, 'running')
  await w.world.advance(200)
}

test.before.each(async () => {
  w = await WorkWorld.start({ schedulers: 3 })
  table = () => ({ entries: [] })
  sent = []
  const probe = await w.world.probe(await w.world.start('follower'))
  const watcher = await w.world.probe(await w.world.start('watcher'))
  await probe.turn((cx) =>
    followNames(cx, false, { expected() {}, failed() {}, changed: (newest) => (table = newest) }),
  )
  await w.world.advance(200)
  await watcher.turn((cx) => {
    cx.subscribe('meseta.names.event', ({ data }) =>
      sent.push(...decode(data).value.value.names_changed.changed.map(keyOfEntry)),
    )
  })
})
test.after.each(async () => {
  for (const { name } of (await w.call({ type: 'GET_SERVICES' })).get_services.services)
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
  await soon(() => w.running().length === 0)
  await w.stop()
})

test('there are names only while a service has a port with a number', async () => {
  await apply({ worker: service({ ports: ['any'] }) })
  assert.equal([entries(), sent], [[], []])
  await apply({ db: service({ count: 2, aliases: ['database'] }) })
  assert.equal(Object.keys(positions()).sort(), ['db', 'db 0', 'db 1', 'worker'])
  assert.equal(entry('db').aliases, ['database'])
  const [{ ports }] = await w.instances('db')
  const [{ service_port, port, weight, current }] = entry('db 0').targets
  assert.equal([service_port, port, weight, current], [5432, ports.sql, 1, true])
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await soon(() => entries().length === 0)
})

test('all ports give a service names without a port, and keep the resolvers running for a job', async () => {
  const unplaced = { command: 'sleep 100000', cpus: 100, all_ports: true }
  await w.apply({ service: { db: unplaced } })
  await soon(() => entries().length === 2)
  assert.equal(Object.keys(positions()).sort(), ['db', 'db 0'])
  await w.apply({ job: { setup: unplaced } })
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await soon(() => String(entries().map(keyOfEntry)) === '@jobs')
  await w.call({ type: 'REMOVE_JOB', remove_job: { name: 'setup' } })
  await soon(() => entries().length === 0)
})

test('instances have names before they are placed', async () => {
  await w.apply({ service: { db: service({ count: 2, cpus: 100 }) } })
  await soon(() => entries().length === 3)
  assert.equal(entry('db 1').targets, [])
})

test('a change sends only what differs, and a new leader nothing', async () => {
  await apply({ db: service({ count: 3 }), cache: service() })
  const before = positions()
  sent = []
  await apply({ db: service({ count: 4 }) })
  assert.equal([...new Set(sent)], ['db 3'])

  sent = []
  await w.crash(w.leaders()[0])
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.world.advance(10_000)
  assert.equal(sent, [])
  await apply({ db: service({ count: 3, env: { NEW: 'version' } }) })
  assert.equal(positions(), before)
})

test('an agent that has missed a change reads the whole table', async () => {
  await apply({ db: service() })
  const loss = w.world.broker.drop(({ subject }) => subject === 'meseta.names.event')
  await apply({ cache: service() })
  assert.is(entry('cache'), undefined)
  loss.remove()
  await soon(() => ready().length === 2)

  w.world.broker.drop(({ subject }) => subject === 'meseta.names.event')
  for (const name of ['db', 'cache'])
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
  await soon(() => entries().length === 0)
})

test('an instance leaves the table a while before it is stopped', async () => {
  await apply({ db: service({ count: 2 }) })
  await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'db', count: 1 } })
  await w.world.advance(1000)
  assert.equal([ready().length, w.running().length], [1, 2])
  await soon(() => w.running().length === 1)
})

test('tasks get variables for themselves, their peers and the services in after', async () => {
  await apply({ 'my-db': service() })
  await apply({ web: service({ after: ['my-db'], mem: 64 }) })
  await apply({ web: service({ after: ['my-db'], mem: 64, count: 2 }) })
  const env = ['a1', 'a2']
    .flatMap((name) => w.world.ports(name).processes.running())
    .map(({ options }) => options.env)
    .find(({ MESETA_INSTANCE }) => MESETA_INSTANCE === 'web-1')
  const [db, first, own] = ['my-db 0', 'web 0', 'web 1'].map((key) => entry(key).targets[0])
  const expected = {
    MESETA_IP: own.address,
    MESETA_HOST_PORT: own.port,
    MESETA_HOST_PORT_SQL: own.port,
    MESETA_CPUS: 0.1,
    MESETA_MEM: 64,
    MESETA_COUNT: 2,
    MESETA_INSTANCES: 'web-0,web-1',
    MESETA_PEERS: `${first.address}:${first.port}`,
    MESETA_AFTER_MY_DB_HOST: db.address,
    MESETA_AFTER_MY_DB_PORT_SQL: db.port,
    MESETA_AFTER_MY_DB_ADDRESSES: `${db.address}:${db.port}`,
  }
  for (const [name, value] of Object.entries(expected)) assert.is(env[name], String(value), name)
})

test.run()

const pure = suite('addresses and warnings')

pure('addresses are distinct, and services get one even if instances have used up theirs', () => {
  const taken = new Set<number>()
  const all = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => assignAddresses(name, [], 10_000, taken))
  assert.is(new Set(all.flat()).size, 55_000)
  assert.ok(all.flat().every((position) => position >= 2 && position <= 65_534))
  assert.is(assignAddresses('g', [], 3, taken).length, 1)
  assert.equal(assignAddresses('a', all[0], 1, taken), all[0].slice(0, 2))
})

pure('a plan names the agents without names, unless an operator has switched them off', () => {
  const agent = (hostname, ...features) => ({ agent_info: { hostname, features } })
  const agents = [
    agent('h1', { name: 'names' }),
    agent('h2', { name: 'names', missing: 'it does not run as root' }),
    agent('h3', { name: 'names', missing: 'start it with --names', switched_off: true }),
  ]
  assert.is(
    namesWarnings(agents)({ ports: { sql: { to: 5432 } } }),
    'cannot be reached by name from tasks on h2 (it does not run as root)',
  )
  assert.is(namesWarnings(agents)({ ports: { any: 0 } }), undefined)
})

pure.run()
