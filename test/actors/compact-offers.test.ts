/** Compact offers and ranges of ids, between a real master and plain clients or the SDK. */
import { deepStrictEqual } from 'node:assert'
import { shortenIds } from '../../protocol/scheduler/compact-offers.ts'
import { validateEvent } from '../../protocol/scheduler/index.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import { wholeOffers } from '../../src/framework/compact-offers.ts'
import { scheduler } from '../../src/framework/index.ts'
import {
  type Document,
  launch,
  type MasterWorld,
  masterWorld,
  scalar,
  type TestFramework,
  task,
} from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('compact offers')
const filters = { refuse_seconds: 0 }

/** Without the role, which operators see but a framework without MULTI_ROLE does not. */
async function outstanding(m: MasterWorld): Promise<Offer[]> {
  const { offers } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
  return offers.map(({ allocation_info: _, ...offer }: Offer) => offer)
}

/** A plain client. Each step waits for an event, and compares its offers with the whole ones that operators see. */
async function subscribed(m: MasterWorld, framework: TestFramework, compact_offers = {}) {
  await framework.subscribe({ compact_offers })
  const cache = wholeOffers(framework.id)
  let taken = 0
  const next = async () => {
    await m.world.until(() => framework.of('OFFERS').length > taken, 3000)
    const event = framework.of('OFFERS')[taken++]
    assert.ok(validateEvent(event).ok)
    const { compact } = event.offers
    const offers = cache.read(compact)!
    const ids = offers.map(({ id }) => id.value)
    const whole = (await outstanding(m)).filter(({ id }) => ids.includes(id.value))
    deepStrictEqual(offers, whole)
    const parts = (compact.changes ?? []).flatMap(({ index: _, ...rest }: Document) =>
      Object.keys(rest),
    )
    return { offers, parts, id_prefix: compact.id_prefix }
  }
  const decline = ({ offers, id_prefix }: { offers: Offer[]; id_prefix: string }) => {
    const ids = shortenIds(
      offers.map(({ id }) => id),
      id_prefix,
    )
    return framework.call('DECLINE', { decline: { ...ids, filters } })
  }
  return { next, decline }
}

for (const format of ['msgpack', 'json'] as const) {
  test(`the master sends only the parts that have changed, in ${format}`, async () => {
    const m = await masterWorld()
    for (const name of ['one', 'two']) await m.agent(name)
    const framework = await m.framework({}, { format })
    const { next, decline } = await subscribed(m, framework)
    const first = await next()
    assert.equal(first.parts, ['agent', 'allocation', 'agent'], 'equal allocations are one')
    await decline(first)
    const second = await next()
    assert.equal([second.offers.length, second.parts], [2, []])
    const [one, other] = second.offers
    await framework.accept(one, [launch(task('command', one))])
    assert.equal((await next()).parts, ['allocation'])
    const { command: _, ...plain } = task('custom', other)
    const executor = { executor_id: { value: 'e' }, command: { value: 'true' } }
    await framework.accept(other, [launch({ ...plain, executor })])
    const running = await next()
    assert.equal(running.offers[0]!.executor_ids, [{ value: 'e' }])
    await decline(running)
    assert.equal((await next()).parts, [])
    await m.stop()
  })
}

test('offers are right with a cache that is too small, and in events that must be divided', async () => {
  const m = await masterWorld()
  const attributes = [{ name: 'long', type: 'TEXT' as const, text: { value: 'x'.repeat(200_000) } }]
  for (const cpus of [1, 2, 3]) await m.agent(`a${cpus}`, [scalar('cpus', cpus)], { attributes })
  const framework = await m.framework()
  for (const cache_size of [1, 2, 3]) {
    const { next, decline } = await subscribed(m, framework, { cache_size })
    for (let seen = 0; seen < 9;) {
      const event = await next()
      seen += event.offers.length
      await decline(event)
    }
    const events = framework.of('OFFERS').map(({ offers }) => offers.compact)
    assert.ok(events[0].agents.length < 3)
    for (const { agents, allocations } of events)
      assert.ok(Math.max(...agents, ...allocations) < cache_size)
  }
  await m.stop()
})

test("a range declines only the framework's own offers from this master", async () => {
  const m = await masterWorld()
  const own = await m.framework({ role: 'a' })
  const other = await m.framework({ role: 'b' })
  for (const name of ['one', 'two']) await m.agent(name)
  const { id } = await own.offer()
  const kept = await other.offer()
  await other.call('SUPPRESS')
  const decline = (id_prefix: string, count = 1000) =>
    own.call('DECLINE', { decline: { offer_ranges: [{ id_prefix, first: 0, count }] } })
  const prefix = id.value.replace(/\d+$/, '')
  await decline('former-master-O')
  assert.is((await decline(prefix, 1001)).error.code, 'INVALID_MESSAGE')
  assert.is((await outstanding(m)).length, 2)
  await decline(prefix)
  assert.equal(await outstanding(m), [kept])
  await m.stop()
})

test('a subscription without the capability gets whole offers, and so do all while operators watch', async () => {
  const m = await masterWorld()
  await m.agent('one')
  const framework = await m.framework()
  await (await subscribed(m, framework)).next()
  await framework.subscribe()
  assert.is((await framework.offer()).hostname, 'one')
  await m.operate({ type: 'WATCH_OFFERS' })
  await framework.subscribe({ compact_offers: {} })
  assert.is((await framework.offer()).hostname, 'one')
  await m.stop()
})

test('ids become ranges where they are consecutive and of the same master', () => {
  const ids = ['M-O1', 'M-O2', 'N-O3', 'M-O3', 'M-O5', 'M-O06'].map((value) => ({ value }))
  assert.equal(shortenIds(ids, 'M-O'), {
    offer_ids: [{ value: 'N-O3' }, { value: 'M-O06' }],
    offer_ranges: [
      { id_prefix: 'M-O', first: 1, count: 3 },
      { id_prefix: 'M-O', first: 5, count: 1 },
    ],
  })
  assert.equal(shortenIds(ids, undefined), { offer_ids: ids })
})

test('two offers from the same parts share no object', () => {
  const allocation_info = { role: 'a' }
  const reservations = [{ type: 'DYNAMIC', role: 'a', labels: { labels: [{ key: 'k' }] } }]
  const agent = { agent_id: { value: 'one' }, hostname: 'one', executor_ids: [{ value: 'e' }] }
  const resources = [
    { ...scalar('disk', 1), allocation_info, reservations, disk: { persistence: { id: 'v' } } },
    { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 1, end: 2 }] } },
    { name: 'colours', type: 'SET', set: { item: ['red'] } },
  ]
  const allocation = { resources, allocation_info }
  const offers = wholeOffers('f').read({
    sequence: 1,
    id_prefix: 'O',
    first: 7,
    agents: [0, 0],
    allocations: [0, 0],
    changes: [{ index: 0, agent, allocation }],
  })
  const expected = { framework_id: { value: 'f' }, ...agent, ...allocation }
  deepStrictEqual(offers, [
    { id: { value: 'O7' }, ...expected },
    { id: { value: 'O8' }, ...expected },
  ])
  const objectsIn = (value) =>
    typeof value === 'object' ? [value, ...Object.values(value).flatMap(objectsIn)] : []
  assert.is(new Set(objectsIn(offers)).size, objectsIn(offers).length)
})

test('the SDK hands out offers that its caller may change, and subscribes again after a lost one', async () => {
  const m = await masterWorld()
  await m.agent('one')
  await m.agent('two', [scalar('cpus', 2)])
  const seen: string[] = []
  const reasons: string[] = []
  const spec = scheduler({
    framework: { name: 'sdk', user: 'nobody', failover_timeout: 60 },
    callbacks: {
      disconnected: (reason) => void reasons.push(reason),
      offers(offers, driver) {
        for (const { hostname, resources = [] } of offers) {
          const { scalar } = resources.find(({ name }) => name === 'cpus')!
          seen.push(`${hostname} ${scalar!.value}`)
          scalar!.value = 0
          resources.pop()
        }
        driver.decline(offers, filters)
      },
    },
  })
  await m.world.start('sdk', { children: [spec] })
  await m.world.until(() => seen.length >= 6, 5000)
  assert.equal(reasons, [])
  let lost = 0
  m.world.broker.drop(
    ({ subject, data }) =>
      subject.endsWith('.event') && Buffer.from(data).includes('changes') && lost++ === 0,
  )
  await m.agent('three', [scalar('cpus', 3)])
  await m.world.until(() => seen.includes('three 3'), 5000)
  assert.equal(reasons, ['an event with offers was lost'])
  assert.equal([...new Set(seen)].sort(), ['one 4', 'three 3', 'two 2'])
  await m.stop()
})

test.run()
