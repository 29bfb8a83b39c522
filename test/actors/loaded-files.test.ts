/** `service restore` and `storage restore` delete no data, on a whole cluster in memory. */
import { hosts, RestoringCluster } from '../support/restoring.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a restore from a saved file')
const common = { command: 'sleep infinity', cpus: 0.1, update: { healthy_after: 1 } }
const saved = { data: ['saved'] }

async function started(fields: object = {}): Promise<RestoringCluster> {
  const cluster = await RestoringCluster.start(1, 20)
  await cluster.w.apply({ service: { db: { ...common, storage: 10, ...fields } } })
  await cluster.settle()
  await cluster.write('old')
  return cluster
}

async function undo(cluster: RestoringCluster, number: number): Promise<void> {
  await cluster.step(await cluster.switchTo('replaced', { number }), 'commit')
}

test('it sets the former data aside, and names the undo', async () => {
  const cluster = await started()
  const { notes } = await cluster.load(saved)
  assert.match(notes[0], '"meseta backup undo db 1" brings it back')
  assert.equal(await cluster.contents(), { '0/data': ['saved'] })
  await undo(cluster, 1)
  assert.equal(await cluster.contents(), { '0/data': ['old'] })
  await cluster.w.stop()
})

test('repeated restores of many instances keep the first data of each', async () => {
  const cluster = await started({ count: 4 })
  await Promise.all([0, 1, 2, 3].map((index) => cluster.beginLoad(saved, { index }))).then((all) =>
    cluster.w.until(async () => {
      const transfers = await Promise.all(all.map((next) => next()))
      return transfers.every(({ phase }) => phase === 'ended')
    }),
  )
  for (let round = 0; round < 4; round++) await cluster.load(saved, { index: 1 })
  assert.is((await cluster.w.service('db')).replaced.length, 3 + 3)
  for (const number of [1, 2, 3, 4]) await undo(cluster, number)
  assert.equal(Object.values(await cluster.contents()), [['old'], ['old'], ['old'], ['old']])
  await cluster.w.stop()
})

test('on a full disk, it brings the former data back, and names the disk', async () => {
  const cluster = await started()
  await cluster.load({ data: ['first'] })
  for (const host of hosts)
    cluster.w.world.ports(host).disk.space = async () => ({ total: 2 ** 40, free: 0 })
  const { failure } = await cluster.load(saved)
  assert.match(failure.message, /the disk with .* ran full/)
  await cluster.w.until(async () => (await cluster.snapshots()).length === 1)
  assert.equal(await cluster.contents(), { '0/data': ['first'] })
  await cluster.w.stop()
})

test('an instance without data has nothing to set aside', async () => {
  const cluster = await RestoringCluster.start()
  await cluster.w.apply({ service: { db: { ...common, storage: 10, count: 0 } } })
  await cluster.w.world.advance(10_000)
  const { failure, notes } = await cluster.load(saved)
  assert.equal([failure, notes], [undefined, []])
  assert.equal(await cluster.contents(), { '0/data': ['saved'] })
  assert.equal(await cluster.snapshots(), [])
  await cluster.w.stop()
})

/** Resolves with a function that goes back to the former volume. */
async function loadOnOtherHost(cluster: RestoringCluster): Promise<() => Promise<void>> {
  const [{ hostname }] = await cluster.w.instances('db')
  const { agents } = (await cluster.w.request('meseta.master.call', { type: 'GET_AGENTS' }))
    .get_agents
  const other = hosts.find((each) => each !== hostname)
  const to = agents.find(({ agent_info }) => agent_info.hostname === other).agent_info.id.value
  const { notes } = await cluster.load(saved, { to })
  assert.equal(await cluster.contents(), { '0/data': ['saved'] })
  await cluster.settle()
  const [, volume] = /adopt db 0 --volume (\S+)"/.exec(notes[0]) ?? []
  return async () => {
    const { id } = (await cluster.call('START_TRANSFER', { kind: 'adopt', index: 0, volume }))
      .transfer
    await cluster.w.until(
      async () => (await cluster.call('CONTINUE_TRANSFER', { id })).transfer.phase === 'ended',
    )
  }
}

test('on another host, it leaves the former volume to be adopted', async () => {
  const cluster = await started()
  const adopt = await loadOnOtherHost(cluster)
  await adopt()
  assert.equal(await cluster.contents(), { '0/data': ['old'] })
  await cluster.w.stop()
})

test('an adopted volume still has its replaced data, whatever has happened meanwhile', async () => {
  const cluster = await started()
  await cluster.load({ data: ['first'] })
  const adopt = await loadOnOtherHost(cluster)
  await cluster.w.crash('s1')
  await cluster.w.boot('s1')
  await cluster.w.world.advance(150_000)
  for (let round = 0; round < 4; round++) await cluster.load(saved)
  assert.is((await cluster.w.service('db')).replaced.length, 3)
  await cluster.call('DISCARD_REPLACED_DATA')
  await cluster.settle()
  await adopt()
  await cluster.settle()
  await undo(cluster, 1)
  assert.equal(await cluster.contents(), { '0/data': ['old'] })
  await cluster.w.stop()
})

test('named storage keeps its replaced data apart from a service of that name', async () => {
  const cluster = await started({ storage: { data: { name: 'db', size: 10 } } })
  const { notes } = await cluster.load({ '@db': ['saved'] }, { named_storage: true })
  assert.match(notes[0], '"meseta backup undo @db 1" brings it back')
  const [storage] = (await cluster.w.call({ type: 'GET_NAMED_STORAGE' })).get_named_storage.storage
  assert.equal([storage.replaced.length, (await cluster.w.service('db')).replaced], [1, undefined])
  await cluster.call('DISCARD_REPLACED_DATA', { named_storage: true })
  await cluster.w.until(async () => (await cluster.snapshots()).length === 0)
  await cluster.w.stop()
})

test('whenever the scheduler dies, the data is as the transfer says, and the old data stays', async () => {
  const outcomes = new Set<string>()
  for (let delayMs = 0; delayMs <= 2400; delayMs += 300) {
    const cluster = await started()
    const { w } = cluster
    const next = await cluster.beginLoad(saved)
    while ((await next()).phase === 'preparing') await w.world.advance(50)
    await w.world.advance(delayMs)
    await w.crash('s1')
    await w.boot('s1')
    await w.until(async () => (await next()).phase === 'ended')
    const { failure } = await next()
    await cluster.settle()
    outcomes.add(failure ? 'old' : 'saved')
    assert.equal(await cluster.contents(), { '0/data': [failure ? 'old' : 'saved'] }, `${delayMs}`)
    if (!failure) await undo(cluster, 1)
    assert.equal(await cluster.contents(), { '0/data': ['old'] }, `${delayMs}`)
    await w.stop()
  }
  assert.equal([...outcomes], ['old', 'saved'])
})

test.run()
