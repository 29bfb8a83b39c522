/** Instances spread over hosts, whatever the offers are like. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld, type WorkWorldOptions } from '../support/work-world.ts'

const test = suite('the spreading of instances')

const web = { command: 'sleep infinity', cpus: 0.1, mem: 100 }
const db = { ...web, storage: 10 }

async function setLimit(w: WorkWorld, limit: Record<string, number>): Promise<void> {
  const limits = Object.fromEntries(Object.entries(limit).map(([name, value]) => [name, { value }]))
  const update_quota = { force: true, quota_configs: [{ role: 'shop', limits }] }
  const answer = await w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota })
  assert.is(answer?.error, undefined)
}

/** Returns when all agents have registered. */
async function start(options: WorkWorldOptions): Promise<WorkWorld> {
  const w = await WorkWorld.start(options)
  const read = () => w.request('meseta.master.call', { type: 'GET_AGENTS' })
  await w.until(async () => (await read()).get_agents.agents.length === options.agents)
  return w
}

async function limited(limit: Record<string, number>, options: WorkWorldOptions) {
  const w = await start(options)
  await setLimit(w, limit)
  return w
}

/** The numbers of instances on the hosts, once `count` have a place, the highest first. */
async function spreadOf(w: WorkWorld, name: string, count: number, limitMs = 2000) {
  await w.until(async () => (await w.instances(name)).length === count, limitMs)
  const byHost = Map.groupBy(await w.instances(name), ({ hostname }) => hostname)
  return [...byHost.values()].map(({ length }) => length).sort((a, b) => b - a)
}

for (const [kind, service] of Object.entries({ without: web, with: db })) {
  for (const limit of [{ cpus: 12, mem: 4096 }, { cpus: 1 }, { mem: 600 }]) {
    test(`instances ${kind} storage spread under the limit ${JSON.stringify(limit)}, also when they become more`, async () => {
      const w = await limited(limit, { agents: 3 })
      await w.apply({ service: { 'shop/s': { ...service, count: 3 } } })
      assert.equal(await spreadOf(w, 'shop/s', 3), [1, 1, 1])
      await w.apply({ service: { 'shop/s': { ...service, count: 5 } } })
      assert.equal(await spreadOf(w, 'shop/s', 5), [2, 2, 1])
      await w.stop()
    })
  }
}

test('the last free host of many gets the last instance, though the limit allows one offer at a time', async () => {
  const w = await limited({ cpus: 2 }, { agents: 12 })
  await w.apply({ service: { 'shop/web': { ...web, count: 11 } } })
  assert.equal(await spreadOf(w, 'shop/web', 11), Array(11).fill(1))
  await w.apply({ service: { 'shop/web': { ...web, count: 12 } } })
  assert.equal(await spreadOf(w, 'shop/web', 12), Array(12).fill(1))
  await w.stop()
})

test('many instances spread in a few rounds', async () => {
  const w = await limited({ mem: 4000 }, { agents: 3 })
  await w.apply({ service: { 'shop/web': { ...web, mem: 32, count: 60 } } })
  assert.equal(await spreadOf(w, 'shop/web', 60), [20, 20, 20])
  await w.stop()
})

test('instances spread under a limit that is too low for all of them, and when it is raised', async () => {
  const w = await limited({ mem: 400 }, { agents: 4 })
  await w.apply({ service: { 'shop/db': { ...db, count: 8 } } })
  assert.equal(await spreadOf(w, 'shop/db', 4, 5000), [1, 1, 1, 1])
  await w.world.advance(30_000)
  await setLimit(w, { mem: 2000 })
  assert.equal(await spreadOf(w, 'shop/db', 8, 10_000), [2, 2, 2, 2])
  await w.stop()
})

test('the jobs of a role leave the limit to a service that waits for other hosts', async () => {
  const w = await limited({ cpus: 1 }, { agents: 3 })
  const job = { 'shop/work': { ...web, command: 'sleep 600', count: 50 } }
  await w.apply({ job })
  await w.apply({ service: { 'shop/db': { ...db, count: 3 }, 'shop/web': { ...web, count: 3 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'shop/work' } })
  assert.equal(await spreadOf(w, 'shop/db', 3), [1, 1, 1])
  assert.equal(await spreadOf(w, 'shop/web', 3), [1, 1, 1])
  await w.until(async () => w.running().length === 10, 3000)
  await w.call({ type: 'REMOVE_JOB', remove_job: { name: 'shop/work' } })
  await w.until(async () => w.running().length === 6)
  await w.stop()
})

test('a host that has just joined gets the next instance', async () => {
  const w = await limited({ cpus: 1 }, { agents: 2 })
  await w.apply({ service: { 'shop/db': { ...db, count: 2 } } })
  assert.equal(await spreadOf(w, 'shop/db', 2), [1, 1])
  await w.boot('a3')
  await w.world.advance(2000)
  await w.apply({ service: { 'shop/db': { ...db, count: 3 } } })
  assert.equal(await spreadOf(w, 'shop/db', 3), [1, 1, 1])
  await w.stop()
})

test('the data of an instance counts on its host while the instance is down', async () => {
  for (const seed of [1, 2, 3]) {
    const w = await start({ agents: 3, seed })
    const failing = { ...db, command: 'sleep 1; exit 1' }
    await w.apply({ service: { db: { ...failing, count: 2 } } })
    await w.until(async () => /failed 4 times/.test((await w.service('db')).reason ?? ''))
    await w.until(async () => (await w.instances('db')).length === 0)
    await w.apply({ service: { db: { ...failing, count: 3 } } })
    const homes = async () =>
      (await w.call({ type: 'GET_STORAGE', get_storage: { name: 'db' } })).get_storage.homes
    await w.until(async () => (await homes()).length === 3, 2000)
    assert.is(Map.groupBy(await homes(), (home: { hostname: string }) => home.hostname).size, 3)
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
    await w.until(async () => w.running().length === 0)
    await w.stop()
  }
})

test.run()
