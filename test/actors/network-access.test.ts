/** What the scheduler tells agents and users about who may connect, on a whole cluster in memory. */
import { followNames } from '../../actors/names/following.ts'
import { decode, encode, pack, unpack } from '../../protocol/encoding/codec.ts'
import { keyOfEntry } from '../../protocol/network/names.ts'
import { FetchVariable, StoreVariable } from '../../protocol/state/index.ts'
import { schedulerStateId } from '../../protocol/work/backups.ts'
import { describeAccess } from '../../src/health/service-access.ts'
import { pid } from '../../src/runtime/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('network access in the scheduler')

const db = (more = {}) => ({
  command: 'sleep 100000',
  ports: ['sql'],
  update: { healthy_after: 0 },
  ...more,
})
const inProject = (name: string, more = {}) =>
  db({ net: 'bridge', ports: [], labels: { 'com.docker.compose.project': name }, ...more })

let w: WorkWorld
let table: () => object
/** The tasks that the scheduler has launched. */
let launched: object[]

const entry = (key: string) => table().entries.find((each) => keyOfEntry(each) === key)
const admin = (type: string, fields: object = {}) =>
  w.request('meseta.master.call', { type, [type.toLowerCase()]: fields })
const described = async (name: string, login?: string) =>
  (await w.call({ type: 'GET_SERVICE', get_service: { name } }, login)).get_service
const plan = async (work: object) =>
  (await w.call({ type: 'APPLY_WORK', apply_work: { work, plan: true } })).apply_work

async function addTeam(name: string): Promise<void> {
  await admin('ADD_TEAM', { name, settings: { memory_limit: false, processes: 0 } })
  await w.world.advance(1000)
}

async function apply(services: object): Promise<void> {
  await w.apply({ service: services })
  for (const name of Object.keys(services)) await w.reaches(name, 'running')
  await w.world.advance(1000)
}

async function report(report_refusals: object): Promise<void> {
  const probe = await w.world.probe(w.nodes.get('a1'))
  const call = encode({ type: 'REPORT_REFUSALS', report_refusals })
  await probe.turn((cx) => cx.publish('meseta.work.names', call))
  await w.world.advance(1000)
}

async function newLeader(): Promise<void> {
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
}

test.before.each(async () => {
  const secured = { authenticate: true }
  w = await WorkWorld.start({ agents: 1, master: secured, agent: secured })
  await w.until(async () => (await admin('GET_AGENTS'))?.get_agents?.agents[0])
  await addTeam('shop')
  await addTeam('lab')
  table = () => ({ entries: [] })
  launched = []
  const probe = await w.world.probe(await w.world.start('follower'))
  await probe.turn((cx) => {
    followNames(cx, false, { expected() {}, failed() {}, changed: (newest) => (table = newest) })
    cx.subscribe('meseta.framework.*.call', ({ data }) => {
      for (const { launch, launch_group } of decode(data).value.value.accept?.operations ?? [])
        launched.push(...(launch?.task_infos ?? launch_group?.task_group.tasks ?? []))
    })
  })
})
test.after.each(async () => {
  for (const { name } of (await w.call({ type: 'GET_SERVICES' })).get_services.services)
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
  await w.removeJobs()
  await w.stop()
})

test("the launch and the table close a team's port without a number, and no other", async () => {
  await apply({ db: db(), 'eng/db': db(), 'shop/worker': db({ ports: [] }) })
  assert.equal(table().entries, [])
  assert.equal(
    launched.flatMap(({ container }) => container?.network_policy ?? []),
    [],
  )

  await apply({ 'shop/db': db() })
  const [{ task_id, address, ports: taken }] = await w.instances('shop/db')
  const ports = [{ protocol: 'tcp', host_port: taken.sql }]
  assert.equal(launched.at(-1).container.network_policy, { service: 'shop/db', ports })
  assert.equal([entry('shop/db').team, entry('shop/db').policy], ['shop', {}])
  assert.equal(entry('shop/db 0').endpoints, [{ task_id, address, ports }])
  assert.type(entry('@team lab').uid, 'number')
  assert.is(entry('eng/db').policy, undefined)

  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'shop/db' } })
  await w.until(async () => table().entries.length === 0)
})

test('reachable_from reaches the hosts without a restart', async () => {
  await apply({ 'shop/db': db() })
  await apply({ 'shop/db': db({ reachable_from: ['lab'] }) })
  assert.equal(entry('shop/db').policy, { reachable_from: ['lab'] })
  await apply({ 'shop/db': db({ reachable_from: 'all' }) })
  assert.equal(entry('shop/db').policy, { open: true })
  assert.is(launched.length, 1)
})

test('a team that takes over a role closes its services within 5 s', async () => {
  await apply({ 'eng/db': db() })
  await addTeam('eng')
  await w.world.advance(3000)
  assert.is(entry('eng/db').team, 'eng')
})

test('a leader that has not heard of the teams opens no port', async () => {
  await apply({ 'shop/db': db() })
  await w.crash('m')
  await newLeader()
  await w.world.advance(40_000)
  assert.is(entry('shop/db').team, 'shop')
  await w.boot('m')
  await apply({ 'lab/db': db() })
  await w.until(async () => entry('lab/db')?.team === 'lab')
  assert.is(entry('shop/db').team, 'shop')
})

test('a member learns which teams were refused lately, but not their projects', async () => {
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  await apply({ 'shop/db': db() })
  const refusal = (from: string, age_seconds = 0) => ({ service: 'shop/db', from, age_seconds })
  await report({ refusals: [refusal('lab/secret'), refusal('ads', 500), refusal('old', 700)] })
  const refused = async (login?: string) =>
    (await described('shop/db', login)).access.refused.map(({ from }) => from)
  assert.equal(await refused(), ['lab/secret', 'ads'])
  assert.equal(await refused('ann'), ['lab', 'ads'])

  await apply({ 'shop/db': db({ reachable_from: ['lab'] }) })
  assert.equal(await refused(), ['ads'])
  const { access, document } = await described('shop/db')
  assert.is(describeAccess('shop/db', document, access), 'team shop, lab, tasks outside teams')
  await w.world.advance(100_000)
  assert.equal(await refused(), [])
})

test('hosts learn the other addresses of a host', async () => {
  await apply({ 'shop/db': db() })
  const host_addresses = ['10.0.0.1', 'fd00::1']
  await report({ refusals: [], host_addresses })
  assert.equal(entry('@addresses 10.0.0.1').host_addresses, host_addresses)
})

test('a plan says where the rules will not hold, and what reachable_from does not open', async () => {
  const warningsOf = async (service: object) =>
    (await plan({ service })).warnings.map(({ message }) => message).join('\n')
  // The agents of this world do not run on Linux.
  assert.match(await warningsOf({ 'shop/db': db() }), /open to all tasks on a1, where the rules/)
  assert.match(
    await warningsOf({ 'shop/db': db({ user: 'root' }) }),
    /as root, who belongs to no single team/,
  )
  assert.match(await warningsOf({ 'shop/db': db({ net: 'lan' }) }), /network lan, whose traffic/)
  const open = db({ reachable_from: 'all' })
  assert.is(await warningsOf({ 'shop/db': open, db: db() }), '')

  const listing = (...reachable_from: string[]) => ({
    'shop/db': db({ reachable_from }),
    'lab/api': db(),
    'lab/blog/web': inProject('blog'),
  })
  assert.not.match(await warningsOf(listing('lab', 'lab/blog')), 'reachable_from')
  assert.match(await warningsOf(listing('lap')), 'did you mean lab?')
  assert.match(await warningsOf(listing('blog')), 'did you mean lab/blog?')
  assert.match(await warningsOf(listing('lab/api')), 'takes only teams and projects')
  assert.match(await warningsOf({ db: db({ reachable_from: ['lab'] }) }), 'no team or project')
})

test('an upgrade closes nothing, and an unchanged file cannot close it either', async () => {
  const files = { 'shop/db': db(), 'eng/db': db(), 'blog/db': inProject('blog') }
  await w.apply({ service: files })
  await w.reaches('shop/db', 'running')
  const state = pid(schedulerStateId, 's1')
  const probe = await w.world.probe(w.nodes.get('s1'))
  for (const name of Object.keys(files).map((each) => `service/${each}`)) {
    const { version, value } = (await probe.ask(state, FetchVariable, { name })).value
    const former = JSON.stringify(unpack(value), (key, each) =>
      key === 'format' ? undefined : each,
    )
    await probe.ask(state, StoreVariable, { name, version, value: pack(JSON.parse(former)) })
  }
  await newLeader()
  await w.until(async () => entry('shop/db').policy.open && entry('blog/db').policy.open)
  assert.is((await described('eng/db')).document.reachable_from, undefined)

  const networks = { project_networks: { own: ['back'], internal: true } }
  const service = { ...files, 'blog/db': inProject('blog', networks) }
  assert.equal(
    (await plan({ service })).changes.map(({ change }) => change),
    ['none', 'none', 'none'],
  )
  const { error } = await w.call({ type: 'APPLY_WORK', apply_work: { work: { service } } })
  assert.equal(
    error.details.refusals.map(({ name }) => name),
    ['shop/db', 'blog/db'],
  )
  assert.match(error.message, /keep it as it is: +reachable_from = "all"/)

  const [{ change }] = await w.apply({ service: { 'shop/db': db({ reachable_from: [] }) } })
  assert.is(change, 'change')
  await w.until(async () => !entry('shop/db').policy.open)
})

test.run()
