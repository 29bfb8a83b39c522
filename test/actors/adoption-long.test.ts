/** New servers take over from a backup, on a whole cluster in memory. */
import { withAgentsOf } from '../../src/backup/registry.ts'

import { start } from '../support/restore-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('adoption after a restore')
const slow = { timeoutMs: 240_000 }

const service = (name: string, more: object = {}) => ({
  service: { [name]: { command: 'sleep infinity', count: 2, cpus: 0.1, ...more } },
})
const job = (name: string, command: string, more: object = {}) => ({
  job: { [name]: { command, cpus: 0.1, ...more } },
})

test(
  'instances and their volumes are adopted, also those that started after the backup',
  slow,
  async () => {
    const { w, save, restore, report, ids, restart } = await start()
    const storage = async () =>
      (await w.call({ type: 'GET_STORAGE', get_storage: { name: 'db' } })).get_storage.homes
    await w.apply(service('web', { ports: ['http'] }))
    await w.apply(service('db', { storage: '100MB' }))
    await w.reaches('db', 'running')
    const saved = await save()
    await restart('web')
    await w.apply(service('db', { storage: '100MB', count: 3 }))
    await w.reaches('db', 'running')
    const places = async () => (await w.instances('web')).map((each) => [each.task_id, each.ports])
    const before = [await ids(), await storage(), await places()]
    // Only the scheduler knew the age of this volume.
    delete before[1][2].created_ms

    await restore(saved)
    await w.world.advance(60_000)
    assert.equal([await ids(), await storage(), await places()], before)
    const { adopted, newer } = await report()
    assert.equal([adopted, newer], [5, []])
    await restart('db')
    assert.equal(await storage(), before[1])
    await w.stop()
  },
)

test(
  'newer versions and services keep running, and their documents take them over',
  slow,
  async () => {
    const { w, save, restore, report, ids, bootScheduler } = await start()
    await w.apply(service('web'))
    await w.reaches('web', 'running')
    const saved = await save()
    const later = [service('web', { env: { V: '2' } }), service('db', { storage: '100MB' })]
    for (const work of later) await w.apply(work)
    await w.reaches('web', 'running')
    await w.reaches('db', 'running')
    const before = await ids()

    await restore(saved)
    await w.crash('s2')
    await bootScheduler()
    await w.world.advance(60_000)
    assert.equal(await ids(), before)
    assert.is((await w.service('web')).available, 2)
    const listed = (await report()).newer.map(({ workload, adopted }) => `${workload} ${adopted}`)
    assert.equal([...new Set(listed)], ['service/web true', 'service/db false'])

    for (const work of later) await w.apply(work)
    await w.reaches('web', 'running')
    await w.reaches('db', 'running')
    assert.equal([await ids(), (await report()).newer], [before, []])
    await w.stop()
  },
)

test('no due time, run or number of a run is used twice', slow, async () => {
  const { w, save, restore, runs, startJob, ids, report } = await start()
  await w.apply(job('tick', 'sleep 1', { schedule: 'every 10s' }))
  await w.apply(job('queued', 'sleep 20', { retries: 3 }))
  await w.apply(job('long', 'sleep 100'))
  await w.apply(job('later', 'sleep 100'))
  for (const name of ['queued', 'queued', 'long']) await startJob(name)
  await w.world.advance(5000)
  const saved = await save()
  await w.world.advance(40_000)
  await startJob('later')
  await w.world.advance(2000)
  const [last] = await runs('tick')
  const newer = (await ids()).filter((id) => id.startsWith('later-'))

  await restore(saved)
  assert.equal(
    (await report()).newer.map(({ task_id }) => task_id).filter((id) => !id.startsWith('tick-')),
    newer,
  )
  await startJob('later')
  await w.world.advance(20_000)
  const launched = (await ids()).filter((id) => /^(later|queued)-/.test(id))
  assert.equal(launched, newer, 'the next run waits for the one that the backup lacks')
  await w.world.advance(200_000)
  const states = async (name) => (await runs(name)).map(({ state }) => state)
  assert.equal(await states('queued'), ['stopped', 'stopped'])
  assert.equal([await states('long'), await states('later')], [['finished'], ['finished']])
  const since = (await runs('tick')).filter(
    ({ begun }) => begun > Date.parse(saved.backup.saved) / 1000,
  )
  assert.ok(since.length > 0)
  assert.ok(since.every(({ number, due }) => number > last.number && due > last.due))
  await w.stop()
})

test(
  'an agent that is cut off keeps its run, and its newer instance is not killed on its return',
  slow,
  async () => {
    const { w, save, restore, runs, startJob, ids, report } = await start()
    const onSecond = { place: { on: { host: 'a2' } } }
    await w.apply(job('long', 'sleep 1000', onSecond))
    await startJob('long')
    await w.world.advance(5000)
    const saved = await save()
    await w.apply(service('web', { count: 1, ...onSecond }))
    await w.reaches('web', 'running')
    const before = await ids()
    await w.crash('a2')

    await restore(saved)
    assert.equal((await report()).absent, ['a2'])
    await w.world.advance(700_000)
    assert.is((await runs('long'))[0].state, 'running')
    await w.boot('a2')
    await w.world.advance(30_000)
    assert.equal([await ids(), (await report()).newer_count], [before, 1])
    await w.until(async () => (await runs('long'))[0].state === 'finished', 400_000)
    await w.stop()
  },
)

test('the tasks of an agent that returns late are counted once', slow, async () => {
  const { w, save, restore, report } = await start()
  await w.apply(service('web', { count: 1, place: { on: { host: 'a2' } } }))
  await w.reaches('web', 'running')
  const saved = await save()
  await w.crash('a2')
  await restore(saved)
  assert.is((await report()).adopted, 0)
  await w.boot('a2')
  await w.world.advance(30_000)
  assert.is((await report()).adopted, 1)
  await w.stop()
})

test(
  'a run survives a restored registry that lacks its agent, which is cut off',
  slow,
  async () => {
    const { w, save, restoreMaster, runs, startJob } = await start()
    await w.apply(job('long', 'sleep 1000', { place: { on: { host: 'a2' } } }))
    await startJob('long')
    await w.world.advance(5000)
    const { registry } = await save()
    const admitted = registry.admitted.filter(({ hostname }) => hostname !== 'a2')
    await w.crash('a2')
    await restoreMaster(withAgentsOf({ ...registry, admitted }, (await runs('long'))[0].tasks))
    await w.world.advance(800_000)
    assert.is((await runs('long'))[0].state, 'running')
    await w.boot('a2')
    await w.until(async () => (await runs('long'))[0].state === 'finished', 400_000)
    await w.stop()
  },
)

test('an interrupted restore holds the scheduler until it is repeated', slow, async () => {
  const { w, save, prepare, bootScheduler, report, ids } = await start()
  await w.apply(service('web'))
  await w.reaches('web', 'running')
  const saved = await save()
  const before = await ids()
  await w.crash('s1')
  await bootScheduler()
  await w.world.advance(20_000)
  await w.world.run((await prepare(saved)).begin())
  await w.crash('s2')
  await bootScheduler()
  await w.world.advance(30_000)
  assert.is(await w.call({ type: 'GET_SERVICES' }), undefined)

  const step = await prepare(saved)
  await w.world.run(step.begin())
  await w.world.run(step.write())
  await w.until(async () => (await report()).phase === 'done')
  assert.equal(await ids(), before)
  assert.is(await prepare(saved), undefined, 'a complete restore is not made again')
  const other = { ...saved, backup: { ...saved.backup, checksum: 'b' } }
  assert.match(await prepare(other).catch(({ message }) => message), 'service/web')
  await w.stop()
})

test('named storage is found again, also if it got its volume after the backup', slow, async () => {
  const { w, save, restore, ids, restart } = await start()
  const mounting = (name: string, count: number) =>
    service(name, { count, storage: { data: { name, size: 10 } } })
  const storage = async () => (await w.call({ type: 'GET_NAMED_STORAGE' })).get_named_storage
  await w.apply(mounting('early', 2))
  await w.apply(mounting('late', 0))
  await w.reaches('early', 'running')
  const saved = await save()
  await w.apply(mounting('late', 1))
  await w.reaches('late', 'running')
  const before = [await ids(), await storage()]
  // Only the scheduler knew the age of this volume.
  delete before[1].storage[1].location.created_ms
  await restore(saved)
  assert.equal([await ids(), await storage()], before)
  for (const name of ['early', 'late']) await restart(name)
  assert.equal(await storage(), before[1])
  await w.stop()
})

const kinds = [
  ['an instance', '10MB', false],
  ['named storage', { data: { name: 'db', size: 10 } }, true],
] as const

for (const [what, storage, named_storage] of kinds) {
  const db = (host?: string) =>
    service('db', { count: 1, storage, ...(host && { place: { on: { host } } }) })

  async function startWithData() {
    const cluster = await start()
    const { w, tasks } = cluster
    const inUse = async () =>
      (await tasks())
        .flatMap(({ resources }) => resources.flatMap(({ disk }) => disk?.persistence?.id ?? []))
        .sort()
    return {
      ...cluster,
      inUse,
      reason: async () => (await w.service('db')).reason ?? '',
      /** Returns the id of the volume. */
      async runOn(host?: string) {
        await w.apply(db(host))
        await w.reaches('db', 'running')
        return (await inUse())[0]
      },
      async remove() {
        await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
        await w.world.advance(10_000)
      },
      async adopt(volume: string) {
        const start_transfer = { name: 'db', index: 0, kind: 'adopt', volume, named_storage }
        await w.call({ type: 'START_TRANSFER', start_transfer })
        await w.world.advance(30_000)
      },
    }
  }

  /** The backup names a volume on a1. The service has left it, and runs on another one on a2. */
  async function startWithTwoVolumes() {
    const cluster = await startWithData()
    const { w, save, runOn, remove } = cluster
    const stale = await runOn('a1')
    await runOn()
    const saved = await save()
    await remove()
    const answer = await w.call(
      named_storage
        ? { type: 'FORGET_NAMED_STORAGE', forget_named_storage: { name: 'db' } }
        : { type: 'FORGET_STORAGE', forget_storage: { name: 'db' } },
    )
    assert.equal(answer.error, undefined)
    return { ...cluster, saved, stale, current: await runOn('a2') }
  }

  test(`${what} waits for an absent agent, and goes on with the task there`, slow, async () => {
    const { w, saved, restore, restart, ids, inUse, reason, current } = await startWithTwoVolumes()
    const before = await ids()
    await w.crash('a2')
    await restore(saved)
    await w.world.advance(120_000)
    assert.equal(await ids(), [])
    assert.match(await reason(), 'waits for a2')
    await w.boot('a2')
    await w.world.advance(30_000)
    assert.equal(await ids(), before)
    await restart('db')
    assert.equal(await inUse(), [current])
    await w.stop()
  })

  test(`${what} that runs on two volumes keeps both tasks until one is chosen`, slow, async () => {
    const { w, saved, restore, ids, inUse, reason, adopt, stale, current } =
      await startWithTwoVolumes()
    const before = await ids()
    await w.crash('a2')
    await restore(saved)
    await adopt(stale)
    await w.until(async () => (await ids()).length > 0, 700_000)
    await w.boot('a2')
    await w.world.advance(60_000)
    assert.equal(await inUse(), [stale, current].sort())
    assert.match(await reason(), `--volume ${current}`)
    await adopt(current)
    assert.equal([await ids(), await reason()], [before, ''])
    await w.stop()
  })

  for (const choice of ['stale', 'current'] as const)
    test(`${what} with two idle volumes waits, and may get the ${choice} one`, slow, async () => {
      const cluster = await startWithTwoVolumes()
      const { w, saved, remove, restore, restart, report, inUse, reason, adopt } = cluster
      await remove()
      await restore(saved)
      await w.world.advance(60_000)
      assert.equal(await inUse(), [])
      assert.match(await reason(), `--volume ${cluster[choice]}`)
      assert.equal((await report()).doubts, [await reason()])
      await adopt(cluster[choice])
      await w.crash('s2')
      await cluster.bootScheduler()
      await w.world.advance(30_000)
      await restart('db')
      assert.equal([await inUse(), (await report()).doubts], [[cluster[choice]], []])
      await w.stop()
    })

  test(`${what} from after the backup does not start empty beside its volume`, slow, async () => {
    const { w, save, runOn, remove, restore, inUse, reason, adopt } = await startWithData()
    await w.apply(service('web'))
    await w.reaches('web', 'running')
    const saved = await save()
    const volume = await runOn('a2')
    await remove()
    await restore(saved)
    await w.apply(db('a2'))
    await w.world.advance(700_000)
    assert.equal(await inUse(), [])
    assert.match(await reason(), `--volume ${volume}`)
    await adopt(volume)
    assert.equal(await inUse(), [volume])
    await w.stop()
  })
}

test.run()
