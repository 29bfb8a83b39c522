import Type from 'typebox'
import { createMachine } from 'xstate'
import { entity } from '../../actors/entities/index.ts'
import { SortedNames } from '../../actors/state/sorted-names.ts'
import { DescribeHost } from '../../protocol/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { ListVariables } from '../../protocol/state/index.ts'
import { UNREADABLE_MAX } from '../../protocol/work/entity-versions.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('lists of entities, and retention')

const long = 'in/the warehouse '.repeat(9)
const machine = createMachine({
  initial: 'open',
  states: {
    open: {
      type: 'parallel',
      states: {
        bill: { initial: 'unpaid', states: { unpaid: { on: { PAY: 'paid' } }, paid: {} } },
        [long]: {},
      },
      on: { CLOSE: 'closed' },
    },
    closed: { type: 'final' },
  },
})
const label = 'order'

async function pagesOf(e, query) {
  const { entities, next } = await e.w.run(e.handles[0].list(query))
  const rest = next === undefined ? [] : await pagesOf(e, { ...query, after: next })
  return [entities.map(({ id }) => id), ...rest]
}

async function variablesOf(e, prefix) {
  return (await e.probe.ask(pid('state', 'a'), ListVariables, { prefix })).value.names
}

test('entities are listed in pages and counted by each active state, and none is started', async () => {
  const e = await entityWorld([entity(machine, { label })])
  const longest = 'z'.repeat(128)
  for (const id of [longest, 'e/1', 'd', 'c', 'b', 'a']) {
    await e.w.run(e.get(id).create())
    await e.w.advance(10)
  }
  await e.ask('d', 'PAY')
  await e.ask('c', 'CLOSE')
  await e.w.run(e.get('b').remove())
  await e.restart()
  await e.w.advance(5_000)
  assert.equal(await pagesOf(e, { state: 'open.bill.unpaid', limit: 2 }), [[longest, 'e/1'], ['a']])
  assert.equal(await pagesOf(e, { state: `open.${long}` }), [[longest, 'e/1', 'd', 'a']])
  assert.equal(await pagesOf(e, { limit: 3 }), [
    ['a', 'c', 'd'],
    ['e/1', longest],
  ])
  assert.equal(await pagesOf(e, { prefix: 'e' }), [['e/1']])
  assert.equal(await e.w.run(e.handles[0].counts()), {
    open: 4,
    'open.bill': 4,
    'open.bill.unpaid': 3,
    'open.bill.paid': 1,
    [`open.${long}`]: 4,
    closed: 1,
  })
  assert.is((await e.probe.ask(pid('entities', 'a'), DescribeHost, {})).value.active, 0)
  for (const wrong of [
    { state: 'unpaid' },
    { limit: 0 },
    { state: 'open', prefix: 'a' },
    { state: 'open', after: 'a' },
  ])
    assert.is(await e.outcome(e.handles[0].list(wrong)), 'INVALID_MESSAGE')
  await e.w.stop()
})

test('a finished entity is removed after its time, also through a crash, and leaves no variable', async () => {
  const e = await entityWorld([entity(machine, { label, keepFinishedMs: 60_000 })])
  for (const id of ['finished', 'running']) await e.w.run(e.get(id).create())
  await e.ask('finished', 'CLOSE')
  await e.w.advance(50_000)
  await e.restart()
  assert.equal(await pagesOf(e, { state: 'closed' }), [['finished']])
  await e.w.advance(15_000)
  assert.equal(await pagesOf(e, {}), [['running']])
  await e.w.advance(600_000)
  assert.not.match((await variablesOf(e, '@')).join(), 'finished')
  await e.w.stop()
})

test('with no time to keep it, a caller and a watcher still see the end', async () => {
  const e = await entityWorld([entity(machine, { label, keepFinishedMs: 0 })])
  await e.w.run(e.get('x').create())
  const closed = e.get('x').waitFor('closed')
  assert.is((await e.ask('x', 'CLOSE')).status, 'done')
  assert.is((await e.w.run(closed)).status, 'done')
  assert.is(await e.outcome(e.get('x').state()), undefined)
  await e.w.stop()
})

test('stored entities follow a change of index and keepFinishedMs without a request', async () => {
  const messages = ['PAY', 'CLOSE'].map((name) => message(name, 'For this test.', Type.Object({})))
  const e = await entityWorld([entity({ label, messages, machine })])
  const update = async (options) => {
    await e.restart('a', [entity(machine, { label, ...options })])
    await e.w.advance(15_000)
  }
  await e.ask('paid', 'PAY')
  await e.ask('closed', 'CLOSE')
  assert.equal(await variablesOf(e, '@state/'), [])
  assert.is(await e.outcome(e.handles[0].counts()), 'INVALID_MESSAGE')
  await update({ keepFinishedMs: 20_000 })
  assert.equal(await pagesOf(e, { state: 'open.bill.paid' }), [['paid']])
  await update({ keepFinishedMs: 86_400_000 })
  assert.equal(await pagesOf(e, { state: 'closed' }), [['closed']])
  await update({ keepFinishedMs: 1_000 })
  assert.equal(await pagesOf(e, {}), [['paid']])
  await update({ index: false })
  assert.equal(await variablesOf(e, '@state/'), [])
  await e.w.stop()
})

const order = (paid: string, options = {}) =>
  entity(
    createMachine({
      initial: 'unpaid',
      states: { unpaid: { on: { PAY: paid } }, [paid]: {}, closed: {} },
    }),
    { label, ...options },
  )
const moving = (to: string) => ({
  version: 2,
  migrate: (stored) => ({ ...stored, value: stored.value === 'paid' ? to : stored.value }),
})

/** Has 30 unpaid orders, and after them by id, 120 paid ones. */
async function shop(names = ['a'], options = {}) {
  const e = await entityWorld([order('paid', options)], { names })
  const ids = Array.from({ length: 150 }, (_, index) => `o/${100 + index}`)
  await e.w.run(Promise.all(ids.map((id) => e.get(id).create())))
  await e.w.run(Promise.all(ids.slice(30).map((id) => e.get(id).send({ type: 'PAY' }))))
  return { ...e, counts: (options = {}) => e.outcome(e.handles[0].counts(options)) }
}

test('the first count and the first list after a state is renamed are complete', async () => {
  const e = await shop()
  await e.restart('a', [order('settled', moving('settled'))])
  const page = e.handles[0].list({ state: 'settled', limit: 1_000 })
  assert.equal(await e.counts(), { unpaid: 30, settled: 120, closed: 0 })
  assert.is((await e.w.run(page)).entities.length, 120)
  await e.w.stop()
})

test('the first count after the index is turned on is complete', async () => {
  const e = await shop(['a'], { index: false })
  await e.restart('a', [order('paid')])
  assert.equal(await e.counts(), { unpaid: 30, paid: 120, closed: 0 })
  await e.w.stop()
})

test('the first count after an update that moves entities between two states is complete', async () => {
  const e = await shop()
  const env = { MESETA_SERVICE: 'shop', MESETA_STATE_REPLICAS: 'a', [UNREADABLE_MAX]: '0' }
  e.w.ports('a').host.env = () => env
  await e.restart('a', [order('paid', moving('closed'))])
  assert.equal(await e.counts(), { unpaid: 30, paid: 0, closed: 120 })
  await e.w.stop()
})

for (const first of ['a', 'b', 'c'])
  test(`a rolling update that renames a state on ${first} first gives no short count`, async () => {
    const names = ['a', 'b', 'c']
    const e = await shop(names)
    const renamed = [order('settled', moving('settled'))]
    await e.restart(first, renamed)
    await e.w.advance(15_000)
    const refusal = await e.w.run(e.handles[0].counts({ timeoutMs: 3_000 }).catch((error) => error))
    assert.is(refusal.code, 'TIMEOUT')
    assert.match(refusal.message, 'its index is incomplete')
    assert.is((await pagesOf(e, {})).flat().length, 150)
    for (const name of names) if (name !== first) await e.restart(name, renamed)
    assert.equal(await e.counts(), { unpaid: 30, settled: 120, closed: 0 })
    await e.w.stop()
  })

test('counts wait neither for the sweep after a restart, nor for unreadable entities', async () => {
  const e = await shop()
  await e.restart('a', [order('settled')])
  await e.w.run(e.get('o/100').state())
  assert.equal(await e.counts({ timeoutMs: 100 }), { unpaid: 30, settled: 0, closed: 0 })
  await e.w.stop()
})

test('names are counted by prefix, however many there are', () => {
  const all = Array.from({ length: 3_000 }, (_, index) => String(index))
  const names = new SortedNames()
  for (const name of all) names.add(name)
  for (const prefix of ['', '!', '1', '29', '999', 'z'])
    assert.is(names.count(prefix), all.filter((name) => name.startsWith(prefix)).length)
})

test.run()
