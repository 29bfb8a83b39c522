/** Large services, jobs and gangs beside small tasks, on a whole cluster in memory. */
import { floodedCluster, promisedMs, smallMs } from '../support/flooded-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('large work')

const update = { healthy_after: 1 }
const service = (name: string, cpus: number, more = {}) => ({
  command: `sleep 1e6 # ${name}`,
  cpus,
  update,
  ...more,
})
const gang = { command: 'sleep 1e6 # gang', together: true, count: 2, cpus: 4 }
/** While a job of another role waits, a service gets room beside older jobs. */
const addRival = (c) => c.submit('other/rival', { command: 'sleep 1', cpus: 3.5 })

for (const role of ['shop', 'batch']) {
  test(`beside the arrays of ${role === 'shop' ? 'its own' : 'another'} role, a large service waits only for the tasks that run`, async () => {
    const c = await floodedCluster()
    await c.arrays(role)
    await c.w.apply({ service: { 'shop/web': service('web', 3) } })
    await c.starts('web', smallMs)
    await c.stop()
  })
}

test('the room for a service lasts as long as the jobs in its way run', async () => {
  const c = await floodedCluster({ agents: 1 })
  for (const seconds of [20, 200, 400, 600])
    await c.submit(`batch/long-${seconds}`, { command: `sleep ${seconds}` })
  await c.submit('batch/next', { command: 'sleep 1000', count: 4 })
  await c.w.apply({ service: { 'shop/web': service('web', 3) } })
  await c.starts('web', 402_000)
  await c.stop()
})

test('jobs of its own role pass a service that waits for a long job, but only for a minute', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.submit('shop/long', { command: 'sleep 300', cpus: 2 })
  await c.w.apply({ service: { 'shop/web': service('web', 3) } })
  await c.w.world.advance(100_000)
  await c.submit('shop/array', { command: 'sleep 5 # flood', count: 1000 })
  assert.ok((await c.meanFlood(55_000)) > 1.8)
  await c.w.world.advance(15_000)
  assert.ok((await c.meanFlood(20_000)) <= 1)
  await c.starts('web', 125_000)
  await c.stop()
})

for (const [what, start] of [
  ['a job', (c) => c.submit('lab/small', { command: 'sleep 1e6 # small' })],
  ['a service', (c) => c.w.apply({ service: { 'shop/api': service('small', 1) } })],
] as const) {
  test(`${what} passes a service that waits for a long job at once, if it is the first`, async () => {
    const c = await floodedCluster({ agents: 1 })
    await c.submit('long', { command: 'sleep 1e6' })
    await c.w.apply({ service: { 'shop/web': service('web', 4) } })
    await c.w.world.advance(10_000)
    await start(c)
    await c.starts('small', 2000)
    await c.stop()
  })
}

test('an array of a role with a smaller share passes a service that waits for a long job', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.submit('shop/long', { command: 'sleep 100', cpus: 2 })
  await c.submit('lab/array', { command: 'sleep 10 # flood', count: 1000 })
  await c.w.apply({ service: { 'shop/web': service('web', 3) } })
  await c.w.world.advance(20_000)
  assert.ok((await c.meanFlood(60_000)) > 1.4)
  await c.starts('web', 35_000)
  await c.stop()
})

for (const [what, arrange] of [
  [
    'another role waits for its own limit',
    async (c) => {
      await c.quota('lab', '', 'cpus:0.5')
      await c.submit('shop/long', { command: 'sleep 1e6', cpus: 2 })
      await c.submit('lab/two', { command: 'sleep 1e6', cpus: 0.5, count: 2 })
    },
  ],
  [
    'the last tasks of an array run, which started at different times',
    async (c) => {
      await c.submit('shop/brief', { command: 'sleep 3', cpus: 3 })
      await c.submit('shop/long', { command: 'sleep 1e6', count: 2 })
    },
  ],
] as const) {
  test(`a job of its own role passes a service while ${what}`, async () => {
    const c = await floodedCluster({ agents: 1 })
    await arrange(c)
    await c.w.world.advance(10_000)
    await c.w.apply({ service: { 'shop/web': service('web', 3) } })
    await c.w.world.advance(10_000)
    await c.submit('shop/small', { command: 'sleep 1e6 # small', cpus: 0.5 })
    await c.starts('small', 2000)
    await c.stop()
  })
}

test('a job whose limit is kept for a service says so', async () => {
  const c = await floodedCluster()
  await c.quota('shop', '', 'cpus:4')
  await c.submit('shop/long', { command: 'sleep 1e6', cpus: 2 })
  await c.w.apply({ service: { 'shop/web': service('web', 3) } })
  await c.submit('shop/array', { command: 'sleep 5 # flood', count: 1000 })
  await c.w.world.advance(80_000)
  const { queue } = (await c.w.call({ type: 'GET_QUEUE' })).get_queue
  const message =
    'the quota of shop limits it to 4 cpus, and what is left is kept for a larger task of that role'
  assert.equal(queue.find(({ name }) => name === 'shop/array').reasons, [
    { code: 'QUOTA_REACHED', message },
  ])
  await c.stop()
})

test('another framework with a smaller share passes a service that waits for old jobs', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.submit('long', { command: 'sleep 1e6' })
  await addRival(c)
  await c.w.apply({ service: { web: service('web', 4) } })
  await c.w.until(async () => /room is being kept/.test((await c.w.service('web')).reason))
  await c.framework('small', { cpus: 1, mem: 64 })
  await c.starts('small', 5000)
  await c.stop()
})

for (const name of ['shop/api', 'lab/api']) {
  test(`the service ${name} passes shop/web, which waits for old jobs, and a job does not`, async () => {
    const c = await floodedCluster({ agents: 1 })
    await c.submit('long', { command: 'sleep 100' })
    await addRival(c)
    await c.w.apply({ service: { 'shop/web': service('web', 3.5) } })
    await c.w.world.advance(3000)
    await c.w.apply({ service: { [name]: service('api', 0.5) } })
    await c.starts('api', 2000)
    await c.submit('next', { command: 'sleep 1e6' })
    await c.starts('web', 100_000)
    await c.stop()
  })
}

test('a service is updated although a larger one keeps the rest of their limit while it waits for old jobs', async () => {
  const c = await floodedCluster()
  await c.quota('shop', '', 'cpus:4')
  await c.submit('batch/long', { command: 'sleep 1e6', count: 3, cpus: 2.5 })
  await c.w.apply({ service: { 'shop/api': service('old', 1) } })
  await c.w.reaches('shop/api', 'running')
  await addRival(c)
  await c.w.apply({ service: { 'shop/web': service('web', 3) } })
  await c.w.world.advance(35_000)
  assert.match((await c.w.service('shop/web')).reason, 'room is being kept')
  await c.w.apply({ service: { 'shop/api': service('new', 1) } })
  await c.starts('new', 5000)
  await c.stop()
})

for (const role of ['shop', 'lab']) {
  test(`a crashed service gets its room back, although an array of ${role} waits for it`, async () => {
    const c = await floodedCluster({ agents: 1 })
    await c.w.apply({ service: { 'shop/web': { command: 'sleep 100; exit 1', cpus: 1, update } } })
    await c.w.reaches('shop/web', 'running')
    await c.submit(`${role}/array`, { command: 'sleep 1e6 # array', count: 10 })
    await c.w.world.advance(110_000)
    assert.equal([c.running('array').length, c.w.running().length], [3, 4])
    await c.stop()
  })
}

test('a large job starts beside the arrays of its own role', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.arrays('lab')
  await c.submit('lab/large', { command: 'sleep 1e6 # large', cpus: 4 })
  await c.starts('large', 3 * smallMs)
  await c.stop()
})

test('a service gets room only on agents that it can use', async () => {
  const c = await floodedCluster({ attributes: (index) => `zone:z${index}` })
  await c.flood()
  await c.w.apply({ service: { web: service('web', 4, { place: { on: { zone: 'z2' } } }) } })
  await c.starts('web')
  await c.stop()
})

const preempting = {
  attributes: (index) => `zone:z${index}`,
  master: { preemption: 'shares', preemption_grace_ms: 1000 },
}
const inZone = { place: { on: { zone: 'z2' } } }

test('nothing is preempted for work in a zone, unlike for other work', async () => {
  const c = await floodedCluster(preempting)
  await c.framework('endless', { cpus: 1, mem: 64, count: 12 })
  await c.starts('endless', 5000, 12)
  await c.w.apply({ service: { web: service('web', 2, inZone) } })
  await c.w.world.advance(30_000)
  assert.is(c.running('endless').length, 12)
  await c.w.apply({ service: { anywhere: service('anywhere', 1) } })
  await c.starts('anywhere', 30_000)
  await c.stop()
})

test('a master that preempts keeps room for work that causes no preemption', async () => {
  const c = await floodedCluster(preempting)
  await c.flood()
  await c.w.apply({ service: { 'shop/web': service('web', 3, inZone) } })
  await c.starts('web')
  await c.submit('lab/gang', { ...gang, cpus: 3, place: { max_per: { host: 1 } } })
  await c.starts('gang', promisedMs, 2)
  await c.stop()
})

test("a need may have a program's own priority", async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.framework('own', { cpus: 1, mem: 64, priority: 'high', maxPerAgent: 0 })
  await c.starts('own', 5000)
  await c.stop()
})

for (const [what, before, after] of [
  [
    'storage of its own that grows',
    service('old', 1, { storage: 10 }),
    service('new', 4, { storage: 10 }),
  ],
  ...[
    {
      storage: { data: { name: 'orders', size: 10 } },
      update: { ...update, surge: 0, min_available: 0 },
    },
  ].map((more) => ['named storage', service('old', 3, more), service('new', 3, more)]),
]) {
  test(`an instance with ${what} gets its room back after an update, and the plan warns of the wait`, async () => {
    const c = await floodedCluster()
    await c.w.apply({ service: { 'shop/db': before } })
    await c.w.reaches('shop/db', 'running')
    const [host] = c.running('old')[0].split(':')
    await c.arrays('batch')
    const work = { service: { 'shop/db': after } }
    const { warnings } = (await c.w.call({ type: 'APPLY_WORK', apply_work: { work, plan: true } }))
      .apply_work
    assert.equal(
      warnings.map(({ code, host }) => [code, host]),
      [['UPDATE_AWAITS_ROOM', host]],
    )
    assert.match(
      warnings[0].message,
      new RegExp(`but ${host} lacks cpus \\(wants \\d, \\d free\\)`),
    )
    await c.w.apply(work)
    await c.starts('new')
    await c.stop()
  })
}

test('a plan does not warn of a successor that has room, but of one that fits nowhere', async () => {
  const c = await floodedCluster()
  await c.w.apply({ service: { db: service('old', 1, { storage: 10 }) } })
  await c.w.reaches('db', 'running')
  const codesFor = async (cpus: number) => {
    const work = { service: { db: service('new', cpus, { storage: 10 }) } }
    const { apply_work } = await c.w.call({ type: 'APPLY_WORK', apply_work: { work, plan: true } })
    return apply_work.warnings.map(({ code }) => code)
  }
  assert.equal(await codesFor(4), [])
  assert.equal(await codesFor(5), ['FITS_NOWHERE', 'UPDATE_AWAITS_ROOM'])
  await c.stop()
})

test('the queue and the service say where room is kept, and what is missing', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.submit('batch/long', { command: 'sleep 1e6', count: 2 })
  await addRival(c)
  await c.w.apply({ service: { web: service('web', 3) } })
  await c.w.world.advance(3000)
  const message =
    'room is being kept for it on a1 (still missing: 1 cpus) until other tasks end (preemption would be faster if they are of other roles)'
  const { get_queue } = await c.w.call({ type: 'GET_QUEUE' })
  const queued = get_queue.queue.find(({ name }) => name === 'web')
  for (const { reasons } of [queued, await c.w.service('web')])
    assert.equal(reasons[0], { code: 'HOLDS_RESOURCES', message, host: 'a1' })
  await c.submit('batch/small', { command: 'sleep 1e6' })
  await c.w.world.advance(3000)
  const { queue } = (await c.w.call({ type: 'GET_QUEUE' })).get_queue
  assert.match(
    JSON.stringify(queue),
    'no agent fits now (some resources are kept for a larger task)',
  )
  await c.stop()
})

for (const [what, fields] of [
  ['whole agents', {}],
  ['one task on each host', { cpus: 2, count: 3, place: { max_per: { host: 1 } } }],
] as const) {
  test(`a gang that needs ${what} starts beside the small tasks of another framework`, async () => {
    const c = await floodedCluster()
    await c.flood()
    await c.submit('lab/gang', { ...gang, ...fields })
    await c.starts('gang', promisedMs, fields.count ?? 2)
    await c.stop()
  })
}

const onFirst = { place: { on: { host: 'a1' } } }
const small = { command: 'sleep 1e6 # small', ...onFirst }

for (const [what, pass] of [
  ['a service', (c) => c.w.apply({ service: { 'shop/web': service('small', 1, onFirst) } })],
  ['a higher class', (c) => c.submit('lab/urgent', { ...small, class: 'preferred' })],
  [
    'work within a guarantee',
    (c) => c.quota('prod', 'cpus:1').then(() => c.submit('prod/report', small)),
  ],
] as const) {
  test(`${what} takes the room that the master keeps for a gang`, async () => {
    const c = await floodedCluster({ agents: 2 })
    await c.flood({ on: { host: 'a2' } })
    // Three tasks overtake the gang, and then one cpu comes free.
    const seconds = (index: number) => [5, 5, 5, 14][index] ?? 1000
    await c.framework('long', { cpus: 1, mem: 64, count: 7, on: { host: 'a1' } }, { seconds })
    await c.w.world.advance(1000)
    await c.submit('lab/gang', { ...gang, cpus: 2, ...onFirst })
    const queue = async () => (await c.w.call({ type: 'GET_QUEUE' })).get_queue.queue
    await c.w.until(async () => /missing: 3 cpus/.test((await queue())[0]?.reason), 30_000)
    await pass(c)
    // The scheduler may need 10 s to learn of a guarantee.
    await c.starts('small', 12_000)
    await c.stop()
  })
}

test('a waiting gang blocks only the agents that it needs', async () => {
  const c = await floodedCluster({ agents: 4 })
  await c.submit('lab/long', { command: 'sleep 100', count: 3, place: { max_per: { host: 1 } } })
  await c.submit('lab/gang', gang)
  await c.arrays('batch')
  assert.ok((await c.meanFlood(20_000)) > 5.5)
  await c.starts('gang', 72_000, 2)
  await c.stop()
})

test('a waiting gang leaves its role what the limit has to spare, and no more', async () => {
  const c = await floodedCluster({ agents: 2 })
  await c.quota('lab', '', 'cpus:7')
  const on = (host: string) => ({ place: { on: { host } } })
  await c.submit('lab/long', { command: 'sleep 60', ...on('a1') })
  await c.submit('lab/gang', { ...gang, cpus: 2, ...on('a1') })
  await c.submit('lab/other', { command: 'sleep 1e6 # other', count: 4, ...on('a2') })
  await c.w.world.advance(20_000)
  // The gang starts when `long` has ended, so it needs 4 of the 7 cpus.
  assert.is(c.running('other').length, 3)
  await c.starts('gang', 45_000, 2)
  await c.stop()
})

test("a gang within a limit starts on a host that has the idle storage of its role's service", async () => {
  const c = await floodedCluster()
  await c.quota('shop', '', 'cpus:4')
  const db = service('db', 1, { mem: 512, storage: 10 })
  await c.w.apply({ service: { 'shop/db': db } })
  await c.w.reaches('shop/db', 'running')
  await c.w.apply({ service: { 'shop/db': { ...db, count: 0 } } })
  await c.arrays('shop')
  await c.submit('shop/gang', { ...gang, count: 3, cpus: 0.5, place: { max_per: { host: 1 } } })
  await c.starts('gang', 2 * smallMs, 3)
  await c.stop()
})

for (const hasIdle of [false, true]) {
  test(`a small service for one host starts while an array fills its limit on another${hasIdle ? ', beside idle storage' : ''}`, async () => {
    const c = await floodedCluster()
    await c.quota('shop', '', hasIdle ? 'cpus:6' : 'cpus:4')
    if (hasIdle) {
      const db = service('db', 2, { storage: 10, ...onFirst })
      await c.w.apply({ service: { 'shop/db': db } })
      await c.w.reaches('shop/db', 'running')
      await c.w.apply({ service: { 'shop/db': { ...db, count: 0 } } })
    }
    await c.arrays('shop', { place: { on: { host: 'a2' } } })
    await c.w.apply({ service: { 'shop/web': service('web', 0.1, onFirst) } })
    await c.starts('web', 2 * smallMs)
    await c.stop()
  })
}

for (const [what, storage] of [
  ['named', { data: { name: 'orders', size: 10 } }],
  ['own', 10],
]) {
  test(`a service whose ${what} storage is on a lost host is not said to wait for its full limit`, async () => {
    const c = await floodedCluster()
    await c.quota('shop', '', 'cpus:2')
    await c.w.apply({ service: { 'shop/db': service('db', 1, { storage }) } })
    await c.w.reaches('shop/db', 'running')
    const [host] = c.running('db')[0].split(':')
    await c.w.crash(host)
    c.w.world.ports(host).processes.crash()
    await c.submit('shop/array', { command: 'sleep 1e6 # array', count: 4 })
    await c.starts('array', 200_000, 2)
    await c.w.world.advance(100_000)
    const { queue } = (await c.w.call({ type: 'GET_QUEUE' })).get_queue
    assert.match(
      queue.find(({ name }) => name === 'shop/db').reason,
      `is on ${host}, which is down`,
    )
    await c.stop()
  })
}

test('a large job of another role gets room beside the agents that a gang holds', async () => {
  const c = await floodedCluster({ agents: 2 })
  await c.submit('lab/long', { command: 'sleep 1e6', place: { on: { host: 'a1' } } })
  await c.submit('lab/gang', { ...gang, cpus: 2, place: { on: { host: 'a1' } } })
  await c.arrays('batch')
  await c.submit('shop/large', { command: 'sleep 1e6 # large', cpus: 3 })
  await c.starts('large')
  await c.stop()
})

test.run()
