/** A cluster has one scheduler of services and jobs, however a second one comes about. */
import Value from 'typebox/value'
import schedulerModule from '../../actors/scheduler/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('a second scheduler')

const service = (name: string) => ({ service: { [name]: { command: `sleep infinity; ${name}` } } })

/** Starts a scheduler with a log of its own. */
async function unrelated(w: WorkWorld, name: string): Promise<void> {
  const options = Value.Default(schedulerModule.options, { work_dir: '/s' }) as never
  const context = { ports: w.world.ports(name), cluster: 'meseta', node: name }
  const children = await w.world.run(Promise.resolve(schedulerModule.children(options, context)))
  w.nodes.set(name, await w.world.start(name, { children }))
}

async function onlyLeader(w: WorkWorld, name: string, refused: string): Promise<void> {
  await w.world.advance(15_000)
  assert.equal(w.leaders(), [name])
  assert.match(JSON.stringify(w.world.troubles(refused)), `has a scheduler on the node ${name}`)
}

async function withService(schedulers = 1): Promise<WorkWorld> {
  const w = await WorkWorld.start({ agents: 1, schedulers })
  await w.apply(service('web'))
  await w.reaches('web', 'running')
  return w
}

test('it is refused, and work runs once', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await unrelated(w, 'other')
  await onlyLeader(w, 's1', 'other')
  await w.apply(service('web'))
  await w.world.advance(10_000)
  assert.is(w.running().length, 1)
  await w.stop()
})

test('of two that start at once, one stays', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.crash('s1')
  await Promise.all([unrelated(w, 'x'), unrelated(w, 'y')])
  await w.world.advance(3000)
  assert.is(w.leaders().length, 1)
  await w.stop()
})

test('without work, it makes way for the first one when that returns', async () => {
  const w = await withService()
  await w.crash('s1')
  await unrelated(w, 'other')
  await w.until(async () => w.leaders().includes('other'))
  await w.boot('s1')
  await onlyLeader(w, 's1', 'other')
  assert.is((await w.service('web')).state, 'running')
  await w.stop()
})

test('it replaces a lost one, which is refused if it returns after all', async () => {
  const w = await withService()
  await w.crash('s1')
  await unrelated(w, 'other')
  await w.until(async () => w.leaders().includes('other'))
  await w.apply(service('api'))
  await w.reaches('api', 'running')
  await w.boot('s1')
  await onlyLeader(w, 'other', 's1')
  await w.stop()
})

test('a replacement warns of the volumes of the lost one, and leaves them alone', async () => {
  const db = { service: { db: { command: 'sleep infinity', storage: '10MB' } } }
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply(db)
  await w.reaches('db', 'running')
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await w.until(async () => w.running().length === 0)
  await w.crash('s1')
  await unrelated(w, 'other')
  await w.until(async () => w.leaders().includes('other'))
  await w.apply(db)
  await w.reaches('db', 'running')
  assert.match(JSON.stringify(w.world.troubles('other')), /left a volume.*db-0-/)
  const volumes = await w.world.run(w.world.ports('a1').disk.list('/a/volumes/roles/services'))
  assert.is(volumes.length, 2)
  await w.stop()
})

test('it ends when a partition heals that hid the first one', async () => {
  const w = await withService()
  w.world.broker.disconnect('s1')
  await unrelated(w, 'other')
  await w.until(async () => w.leaders().includes('other'))
  await w.apply(service('api'))
  w.world.broker.reconnect('s1')
  await onlyLeader(w, 's1', 'other')
  await w.stop()
})

test('replicas take over from each other, also from one that is cut off', async () => {
  const w = await withService(3)
  const [first = ''] = w.leaders()
  w.world.broker.isolate(first)
  await w.until(async () => w.leaders().some((name) => name !== first))
  w.world.broker.heal()
  await w.world.advance(30_000)
  assert.is(w.leaders().length, 1)
  for (const name of ['s1', 's2', 's3']) assert.ok(w.nodes.get(name)?.cell('election'), name)
  await w.stop()
})

test('an operator cannot end the scheduler by posing as another one', async () => {
  const w = await withService()
  const asker = { node: 'invented', leading_since: 0, working_since: 0 }
  await w.call({ type: 'GET_SCHEDULER', get_scheduler: { asker } })
  await w.world.advance(15_000)
  assert.equal(w.leaders(), ['s1'])
  await w.stop()
})

test.run()
