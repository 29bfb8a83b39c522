/** The master keeps room for requested tasks that smaller ones overtake. */
import { floodedCluster, promisedMs, smallMs } from '../support/flooded-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('nominations')

const large = { cpus: 4, mem: 64 }
const resources = 'cpus:4;mem:4096;gpus:4;ports:[31000-31003]'
const port = (host: number) => ({ host, container: host })

for (const [what, small, need] of [
  ['cpus', {}, large],
  ['memory', { cpus: 0.5, mem: 1024 }, { cpus: 0.5, mem: 4096 }],
  ['gpus', { cpus: 0.5, gpus: 1 }, { cpus: 0.5, mem: 64, gpus: 4 }],
  [
    'ports',
    { cpus: 0.5, ports: 1, publish: [] },
    { cpus: 3, mem: 64, publish: [port(31_000), port(31_003)] },
  ],
  ['whole agents for a gang', {}, { ...large, count: 2, together: true }],
] as const) {
  test(`a request for ${what} gets room beside small tasks, which go on afterwards`, async () => {
    const c = await floodedCluster({ resources })
    await c.flood(small)
    await c.framework('large', need)
    await c.starts('large', promisedMs, need.count ?? 1)
    assert.ok((await c.meanFlood(smallMs)) > 3)
    await c.stop()
  })
}

for (const [how, master] of [
  ['with exclusive offers', { exclusive_offers: true }],
  ['with a preemption that does not apply', { preemption: 'guarantees' }],
  ['with a preemption that takes over', { preemption: 'shares' }],
] as const) {
  test(`a large task starts ${how}`, async () => {
    const c = await floodedCluster({ master })
    await c.flood()
    await c.framework('large', large)
    await c.starts('large')
    await c.stop()
  })
}

test('a large task starts although the master fails while it waits', async () => {
  const c = await floodedCluster()
  await c.flood()
  await c.framework('large', large)
  await c.w.until(async () => (await c.why('large')).some(({ nomination }) => nomination))
  await c.w.crash('m')
  await c.w.boot('m')
  await c.starts('large')
  await c.stop()
})

test('the pieces of a guarantee gather on one agent, whatever the shares', async () => {
  const c = await floodedCluster()
  await c.framework('older', { cpus: 1, mem: 4000, count: 1 }, { role: 'prod' })
  await c.flood()
  await c.quota('prod', 'cpus:5')
  await c.framework('large', large, { role: 'prod' })
  await c.starts('large')
  await c.stop()
})

test('the pieces of a limit gather, and the role stays within it', async () => {
  const c = await floodedCluster()
  await c.quota('lab', '', 'cpus:4')
  await c.flood({}, 'lab')
  await c.framework('large', { cpus: 3, mem: 64 }, { role: 'lab' })
  await c.starts('large')
  assert.ok((await c.meanFlood(smallMs)) <= 1)
  await c.stop()
})

/** The arrays of `lab` use up its limit on a2, and those of `batch` fill a1. */
async function limitedElsewhere(guarantee = '') {
  const c = await floodedCluster({ agents: 2 })
  await c.quota('lab', guarantee, 'cpus:3')
  await c.arrays('batch', { place: { on: { host: 'a1' } } })
  await c.arrays('lab', { place: { on: { host: 'a2' } } })
  const big = { command: 'sleep 1e6 # big', cpus: 3, place: { not_on: { host: 'a2' } } }
  await c.w.apply({ service: { 'lab/big': big } })
  return c
}

for (const guarantee of ['', 'cpus:3']) {
  test(`a limit gathers although its role frees it on another agent (guarantee: '${guarantee}')`, async () => {
    const c = await limitedElsewhere(guarantee)
    await c.starts('big')
    assert.ok((await c.meanFlood(smallMs)) <= 1)
    await c.stop()
  })
}

test('a role gets its limit back when its large task no longer waits', async () => {
  const c = await limitedElsewhere()
  await c.w.world.advance(3000)
  assert.equal(c.running('big'), [])
  await c.w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'lab/big' } })
  await c.w.world.advance(smallMs)
  assert.ok((await c.meanFlood(smallMs)) > 6.3)
  await c.stop()
})

test('nothing stays idle for a gang that would need the guarantee of the tasks in its way', async () => {
  const c = await floodedCluster()
  await c.quota('prod', 'cpus:6')
  await c.flood({}, 'prod')
  await c.framework('large', { cpus: 1, mem: 64, count: 7, together: true })
  for (let look = 0; look < 20; look++) {
    await c.w.world.advance(1000)
    assert.not.ok((await c.why('large')).some(({ nomination }) => nomination))
  }
  await c.stop()
})

test('nothing stays idle for a task that fits nowhere, or only in place of older tasks and services', async () => {
  const c = await floodedCluster()
  await c.framework('older', { cpus: 1, mem: 64, count: 2, publish: [port(31_000)] })
  await c.starts('older', 5000, 2)
  await c.flood()
  await c.w.apply({
    service: { web: { command: 'sleep 1e6 # web', cpus: 1, ports: { http: 31_000 } } },
  })
  await c.starts('web')
  await c.framework('whole', large)
  await c.framework('huge', { cpus: 64, mem: 64 })
  assert.ok((await c.meanFlood(40_000)) > 8.8)
  await c.stop()
})

test('false requests of one role idle one task at most, and then nothing for a minute', async () => {
  const c = await floodedCluster()
  await c.flood()
  await c.framework('liar', { ...large, count: 3 }, { role: 'team/a', declines: true })
  await c.framework('twin', { ...large, count: 3 }, { role: 'team/b', declines: true })
  assert.ok((await c.meanFlood(45_000)) > 7.8)
  assert.ok((await c.meanFlood(20_000)) > 11.5)
  await c.stop()
})

test('no room is kept for a framework that declines the room it is offered elsewhere', async () => {
  const c = await floodedCluster()
  await c.framework('liar', { cpus: 2, mem: 64 }, { declines: true })
  await c.flood({ notOn: { host: 'a3' } })
  for (let look = 0; look < 30; look++) {
    await c.w.world.advance(1000)
    assert.not.ok((await c.why('liar')).some(({ nomination }) => nomination))
  }
  await c.stop()
})

test('the explanations say where room is kept, what it lacks, and for whom', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.flood()
  await c.framework('large', large)
  await c.w.until(async () => (await c.why('large'))[0]?.nomination?.missing.cpus < 4)
  const [own] = await c.why('large')
  assert.equal([own.reason, own.hostname, own.nomination.resources], ['CLAIMED', 'a1', large])
  assert.match(
    own.message,
    /it lacks cpus:[123] until smaller tasks end. Preemption would be faster/,
  )
  assert.match((await c.why('flood'))[0].message, "kept for a larger waiting task of role 'large'")
  await c.stop()
})

test('the explanations say if shares keep a task from getting room', async () => {
  const c = await floodedCluster()
  await c.framework('older', { ...large, count: 2 }, { role: 'large' })
  await c.starts('older', 5000, 2)
  await c.flood()
  await c.framework('large', large)
  await c.w.world.advance(2 * smallMs)
  assert.match((await c.why('large'))[0].message, /no room is kept for .* with a smaller share/)
  await c.stop()
})

test('the explanations name a limit that is too short for a task', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.quota('lab', '', 'mem:500')
  await c.framework('lab', { cpus: 1, mem: 400, count: 2 })
  await c.starts('lab', 5000)
  await c.w.world.advance(2000)
  assert.match((await c.why('lab'))[0].message, "the limit of role 'lab' leaves too little mem")
  await c.stop()
})

test('the explanations name the pause after room that was not used', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.flood()
  await c.framework('large', large, { declines: true })
  await c.w.world.advance(5 * smallMs)
  assert.match(
    (await c.why('large'))[0].message,
    /for another \d+ s, because the last room was not used/,
  )
  await c.stop()
})

test('an operator can reserve what is being kept', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.flood()
  await c.framework('large', large)
  await c.w.until(async () => (await c.why('large'))[0]?.nomination?.missing.cpus < 4)
  const [{ agent_id }] = await c.why('large')
  const reservations = [{ type: 'DYNAMIC', role: 'db' }]
  const cpus = { name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, reservations }
  const reserve_resources = { agent_id, resources: [cpus] }
  assert.is((await c.master({ type: 'RESERVE_RESOURCES', reserve_resources })).error, undefined)
  await c.stop()
})

test('with a time-out of 0, no room is kept', async () => {
  const c = await floodedCluster({ master: { nomination_timeout_ms: 0 } })
  await c.flood()
  await c.framework('large', large)
  assert.ok((await c.meanFlood(promisedMs)) > 11.5)
  assert.equal(c.running('large'), [])
  await c.stop()
})

for (const [minimum, count] of [
  ['cpus:0.01|mem:32', 0],
  ['cpus:4', 1],
] as const) {
  test(`without a request, a large task ${count ? 'starts' : 'waits'} if the minimum for an offer is ${minimum}`, async () => {
    const c = await floodedCluster({ master: { min_allocatable_resources: minimum } })
    await c.flood()
    await c.framework('large', large, { isSilent: true })
    await c.w.world.advance(promisedMs)
    assert.is(c.running('large').length, count)
    await c.stop()
  })
}

test.run()
