/** With the option `history`, an entity keeps its last turns. */
import { resolve } from 'node:path'
import Type from 'typebox'
import { assign, createMachine, fromPromise, setup } from 'xstate'
import { entity, entityHandler, entityRef } from '../../actors/entities/index.ts'
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { message } from '../../protocol/schemas/message.ts'
import { CommitVariables, FetchVariable } from '../../protocol/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the history of entities')
const DAY = 86_400_000
const EMAIL = 'first@example.org'
const numbers = (length: number) => Array.from({ length }, (_, n) => n)

async function shop(options = {}, worldOptions = {}) {
  const broken = new Set()
  const unless = (part: string) => () => {
    if (broken.has(part)) throw new Error(`${part} is broken`)
  }
  const book = ({ self, event: { count = 1 } }) => {
    for (const _ of numbers(count)) entityRef(self, Till, 'main').send({ type: 'BOOK' })
  }
  const Order = entity(
    setup({ actors: { charge: fromPromise(async () => unless('charge')()) } }).createMachine({
      context: { changes: 0 },
      initial: 'open',
      on: {
        NOTE: { actions: assign({ changes: ({ context }) => context.changes + 1 }) },
        READ: { actions: () => {} },
        THROW: { actions: () => assert.unreachable('thrown') },
        TELL: { actions: book },
      },
      states: {
        open: {
          initial: 'unpaid',
          states: {
            unpaid: { on: { PAY: 'paying' } },
            paying: { invoke: { src: 'charge', onDone: '#paid' } },
          },
        },
        paid: {
          id: 'paid',
          entry: book,
          after: { 60000: { target: 'closed', actions: unless('timer') } },
        },
        closed: { type: 'final' },
      },
    }),
    { label: 'order', history: 10, ...options },
  )
  const Till = entity(
    createMachine({
      context: { count: 0 },
      initial: 'open',
      states: {
        open: {
          on: {
            BOOK: {
              actions: [unless('till'), assign({ count: ({ context }) => context.count + 1 })],
            },
            PAUSE: 'paused',
            CLOSE: 'closed',
          },
        },
        paused: { meta: { defers: ['BOOK'] }, on: { OPEN: 'open' } },
        closed: {},
      },
    }),
    { label: 'till', history: 10, historyBodies: true },
  )
  const e = await entityWorld([Order, Till], worldOptions)
  const order = e.get('o')
  const till = e.handles[1].get('main')
  await e.outcome(till.create())
  await e.outcome(order.create({ email: EMAIL }))
  const history = (handle = order, given = {}) => e.outcome(handle.history(given))
  return {
    ...e,
    broken,
    order,
    till,
    history,
    send: (type, fields = {}, more = {}) => e.outcome(order.send({ type, ...fields }, more)),
    lines: async (handle = order) => (await history(handle)).entries.map(lineOf),
    askState: (message, body) => e.w.run(e.askActor(pid('state', 'a'), message, body)),
  }
}

function isOnDisk(w, text: string): boolean {
  const values = w.ports('a').storage.contents(resolve('data/state')).values()
  return [...values].some((bytes) => Buffer.from(bytes).includes(text))
}

function lineOf({ cause, event, before, after, outcome, failures }) {
  return [cause, event, `${before}>${after}`, outcome, failures].filter(Boolean).join(' ')
}

test('an entry has the time, the cause, the event, its key or sender, the states, and what was sent', async () => {
  const e = await shop()
  await e.send('PAY', { card: 'visa' }, { key: 'payment-1' })
  await e.w.advance(61_000)
  await e.restart()
  assert.equal(await e.lines(), [
    'request @create >open.unpaid',
    'request PAY open.unpaid>open.paying',
    'promise done: charge open.paying>paid',
    'timer after 1 m in paid paid>closed',
  ])
  const { entries, has_missed } = await e.history()
  const [, paid, charged, closed] = entries
  assert.equal([paid.key, paid.body, paid.sent, has_missed], ['payment-1', undefined, [], false])
  assert.equal(charged.sent, [{ event: 'BOOK', to: { entity: 'till', id: 'main' } }])
  assert.ok(Math.abs(closed.time_ms - charged.time_ms - 60_000) < 100)
  const booked = (await e.history(e.till)).entries.at(-1)
  assert.equal(
    [lineOf(booked), booked.from],
    ['message BOOK open>open', { entity: 'order', id: 'o' }],
  )
  await e.w.stop()
})

test('requests that read, fail, are refused or are repeated leave no entry', async () => {
  const e = await shop()
  for (const _ of [1, 2]) await e.send('NOTE', {}, { key: 'once' })
  for (const type of ['READ', 'THROW', 'OTHER']) await e.send(type)
  await e.outcome(e.order.state())
  assert.equal(await e.lines(), [
    'request @create >open.unpaid',
    'request NOTE open.unpaid>open.unpaid',
  ])
  await e.w.stop()
})

test('it keeps the last turns, and a cursor tells what is new and whether some were missed', async () => {
  const e = await shop()
  const keysAfter = async (after) => {
    const { entries, has_missed, cursor } = await e.history(e.order, { after })
    return { keys: entries.map(({ key }) => key).join(' '), has_missed, cursor }
  }
  const first = await e.history()
  for (const key of ['a', 'b']) await e.send('NOTE', {}, { key })
  const second = await keysAfter(first.cursor)
  assert.equal([second.keys, second.has_missed], ['a b', false])
  assert.equal(await keysAfter(second.cursor), { ...second, keys: '' })
  for (const key of numbers(10)) await e.send('NOTE', {}, { key: `${key}` })
  assert.is((await keysAfter(second.cursor)).has_missed, false)
  const late = await keysAfter(first.cursor)
  assert.equal([late.keys, late.has_missed], ['0 1 2 3 4 5 6 7 8 9', true])
  assert.is(await e.history(e.order, { after: 'not one' }), 'INVALID_MESSAGE')
  await e.w.stop()
})

test('the failures of a promise, a message and a timer are each one entry with a count', async () => {
  const e = await shop()
  for (const part of ['charge', 'till', 'timer']) e.broken.add(part)
  await e.send('PAY')
  await e.w.advance(1_200)
  await e.send('NOTE')
  await e.w.advance(20_000)
  const failed = (await e.history()).entries.at(-1)
  assert.equal(
    [failed.event, failed.outcome, failed.error],
    ['error: charge', 'failed', 'charge is broken'],
  )
  assert.ok(failed.failures >= 5 && failed.first_ms < failed.time_ms - 5_000)
  e.broken.delete('charge')
  await e.w.run(e.repairs.retry(await e.stuck()))
  await e.w.advance(70_000)
  assert.equal((await e.lines()).slice(2), [
    'request NOTE open.paying>open.paying',
    lineOf(failed),
    'promise done: charge open.paying>paid',
    'timer after 1 m in paid paid>paid failed 4',
  ])
  assert.equal((await e.lines(e.till)).slice(1), ['message BOOK open>open failed 7'])
  await e.w.stop()
})

test('many failing messages leave half of the history to the turns', async () => {
  const e = await shop()
  await e.send('TELL', { count: 20 })
  await e.w.advance(1_000)
  e.broken.add('till')
  await e.send('TELL', { count: 600 })
  await e.w.advance(10_000)
  const outcomes = (await e.history(e.till)).entries.map(({ outcome = 'taken' }) => outcome)
  assert.equal(outcomes, [...Array(5).fill('taken'), ...Array(5).fill('failed')])
  const { sent, sent_count } = (await e.history()).entries.at(-1)
  assert.equal([sent.length, sent_count], [20, 600])
  await e.w.stop()
})

test('a failing message keeps its count and its first time, although other turns push its entry out', async () => {
  const e = await shop()
  e.broken.add('till')
  await e.send('TELL')
  await e.w.advance(500)
  const { time_ms } = (await e.history(e.till)).entries.at(-1)
  for (const n of numbers(10)) await e.outcome(e.till.send({ type: n % 2 ? 'OPEN' : 'PAUSE' }))
  await e.w.advance(4_000)
  const { failures, first_ms } = (await e.history(e.till)).entries.at(-1)
  assert.equal([failures, first_ms], [3, time_ms])
  await e.w.stop()
})

test('a cursor of a former entity with the same id has missed turns, and a mistyped one is refused', async () => {
  const e = await shop()
  const { cursor: after } = await e.history()
  await e.outcome(e.order.remove())
  await e.outcome(e.order.create())
  assert.equal(
    [(await e.history(e.order, { after })).has_missed, (await e.history()).has_missed],
    [true, false],
  )
  assert.is(await e.history(e.order, { after: 'zzz' }), 'INVALID_MESSAGE')
  await e.w.stop()
})

test('a message that is deferred or given up says so', async () => {
  const e = await shop()
  for (const type of ['PAUSE', 'OPEN', 'CLOSE']) {
    await e.outcome(e.till.send({ type }))
    if (type !== 'OPEN') await e.send('TELL')
    await e.w.advance(1_000)
  }
  assert.equal((await e.lines(e.till)).slice(1), [
    'request PAUSE open>paused',
    'message BOOK paused>paused deferred',
    'request OPEN paused>open',
    'message BOOK open>open',
    'request CLOSE open>closed',
    'message BOOK closed>closed given-up 1',
  ])
  await e.w.stop()
})

test('a failing message that an operator discards is named with its sender', async () => {
  const e = await shop()
  e.broken.add('till')
  await e.send('TELL')
  await e.w.advance(5_000)
  await e.w.run(e.repairs.discard(await e.stuck()))
  const last = (await e.history(e.till)).entries.at(-1)
  assert.equal([lineOf(last), last.from.id], ['message BOOK open>open discarded', 'o'])
  await e.w.stop()
})

test('only the chosen bodies are stored, and a large one leaves only its size', async () => {
  const e = await shop({ historyBodies: ['NOTE'] })
  await e.send('NOTE', { at: new Date(5) })
  await e.send('NOTE', { text: 'x'.repeat(5_000) })
  await e.send('PAY', { email: EMAIL })
  const [, small, large] = (await e.history()).entries
  assert.equal([small.body, large.body], [{ at: new Date(5) }, undefined])
  assert.ok(large.body_bytes > 5_000)
  assert.not.ok(isOnDisk(e.w, EMAIL))
  await e.w.stop()
})

test('it is bounded in bytes, and needs no room in a full state or a full entity', async () => {
  const Fill = message(
    'FILL',
    'Sets the text.',
    Type.Object({ length: Type.Integer(), pad: Type.String() }),
  )
  const handlers = {
    FILL: (state, { length }) => void Object.assign(state, { text: 'x'.repeat(length) }),
  }
  const Page = entity({
    label: 'page',
    messages: [Fill],
    init: () => ({}),
    handlers,
    history: 1_000,
    historyBodies: true,
  })
  const e = await entityWorld([Page], { variablesMax: 1 })
  const full = 1024 * 1024 - 100
  for (const n of numbers(60))
    assert.is(
      await e.ask('p', Fill, { length: n < 58 ? n : full - n, pad: 'y'.repeat(1_900) }),
      undefined,
    )
  assert.is(await e.ask('other', Fill, { length: 1, pad: '' }), 'STATE_FULL')
  const { entries, has_missed } = await e.outcome(e.get('p').history())
  assert.equal([entries.length, entries.at(-1).body.length, has_missed], [33, full - 59, true])
  await e.w.stop()
})

test('a damaged history starts afresh, and fails no turn', async () => {
  const e = await shop({ history: 1 })
  const name = '@entity/order/o'
  const record = unpack((await e.askState(FetchVariable, { name })).value)
  record.timers.at(-1).history.entries = Buffer.from([0, 200, 0xc1])
  await e.askState(CommitVariables, { store: [{ name, value: pack(record) }] })
  assert.is(await e.history(), 'ENTITY_UNREADABLE')
  await e.send('NOTE')
  assert.is((await e.send('NOTE')).context.changes, 2)
  assert.equal(await e.lines(), ['request NOTE open.unpaid>open.unpaid'])
  await e.w.stop()
})

test('it leaves with its entity, and then leaves the disk', async () => {
  for (const erase of [false, true]) {
    const e = await shop({ historyBodies: true })
    assert.ok(isOnDisk(e.w, EMAIL))
    await e.outcome(e.order.remove({ erase }))
    const { value } = await e.askState(FetchVariable, { name: '@entity/order/o' })
    assert.equal([await e.history(), Buffer.from(value).includes(EMAIL)], ['NOT_FOUND', false])
    await e.outcome(e.order.create())
    assert.equal(await e.lines(), ['request @create >open.unpaid'])
    await e.w.advance(30 * DAY)
    assert.not.ok(isOnDisk(e.w, EMAIL))
    await e.w.stop()
  }
})

test('a record that was last written in format 8 leaves a gap', async () => {
  const e = await shop()
  const name = '@entity/order/o'
  const record = unpack((await e.askState(FetchVariable, { name })).value)
  await e.askState(CommitVariables, { store: [{ name, value: pack({ ...record, format: 8 }) }] })
  assert.is((await e.outcome(e.order.history())).ends_with_gap, true)
  await e.send('NOTE')
  const { entries, ends_with_gap } = await e.outcome(e.order.history())
  assert.equal(
    entries.map(({ follows_gap }) => follows_gap),
    [undefined, true],
  )
  assert.is(ends_with_gap, undefined)
  await e.w.stop()
})

test('an entity that cannot be loaded still shows its history', async () => {
  const e = await shop()
  const other = createMachine({ initial: 'a', states: { a: {} } })
  await e.restart('a', [entity(other, { label: 'order', history: 10 })])
  assert.is(await e.outcome(e.order.state()), 'ENTITY_UNREADABLE')
  assert.equal(await e.lines(), ['request @create >open.unpaid'])
  await e.w.stop()
})

test('without the option there is none, and a stored one leaves with the next write', async () => {
  const machine = createMachine({
    initial: 'a',
    states: { a: { on: { GO: 'b' } }, b: { on: { GO: 'a' } } },
  })
  const typeWith = (history) => entity(machine, { label: 'switch', autoCreate: true, history })
  const e = await entityWorld([typeWith(5)])
  const go = () => e.outcome(e.get('s').send({ type: 'GO' }))
  await go()
  await e.restart('a', [typeWith(undefined)])
  await go()
  const refusal = await e.w.run(
    e
      .get('s')
      .history()
      .catch(({ message }) => message),
  )
  assert.match(refusal, 'switch keeps no history: set history: 50 in its options')
  await e.restart('a', [typeWith(5)])
  await go()
  const { entries, has_missed } = await e.outcome(e.get('s').history())
  assert.equal([entries.map(lineOf), has_missed], [['request GO a>b'], true])
  await e.w.stop()
})

test('the HTTP handler serves it only to those whom its author names', async () => {
  const e = await shop({ view: () => 'public' })
  const authorize = (request) => request.headers.get('user') ?? false
  const handlerWith = (more) =>
    entityHandler({
      routes: { orders: { entities: e.handles[0], read: true, ...more } },
      authorize,
    })
  const get = async (handle, path, user) => {
    const headers = user ? { user } : {}
    const response = await e.w.run(handle(new Request(`http://shop${path}`, { headers })))
    return response.ok ? response.json() : response.status
  }
  assert.is(await get(handlerWith({}), '/orders/o/history', 'support'), 404)
  assert.throws(() => handlerWith({ history: true }), /history must be a function that says who/)
  const handle = handlerWith({ history: async (caller) => caller === 'support' })
  const { entries, cursor } = await get(handle, '/orders/o/history', 'support')
  assert.equal(entries.map(lineOf), ['request @create >open.unpaid'])
  assert.equal((await get(handle, `/orders/o/history?after=${cursor}`, 'support')).entries, [])
  for (const [path, user, status] of [
    ['o/history', 'ann', 403],
    ['o/history', undefined, 403],
    ['other/history', 'support', 404],
    ['o/history?after=-', 'support', 400],
  ])
    assert.is(await get(handle, `/orders/${path}`, user), status)
  assert.ok((await get(handle, '/openapi.json', 'ann')).paths['/orders/{id}/history'].get)
  await e.w.stop()
})

test('wrong options are refused, but a type with messages only warns of them', async () => {
  const machine = createMachine({ on: { GO: {} } })
  for (const [options, problem] of [
    [{ history: true }, /history must be the number of turns to keep, from 0 to 1000/],
    [{ history: 1_001 }, /from 0 to 1000/],
    [{ historyBodies: true }, /historyBodies needs history/],
    [{ history: 5, historyBodies: ['GOO'] }, /has GOO, but the type takes only @create, GO/],
  ])
    assert.throws(() => entity(machine, { label: 'a', ...options }), problem)
  const messages = [message('GO', 'Goes.', Type.Object({}))]
  const e = await entityWorld([entity({ label: 'a', machine, messages, history: 'deep' })])
  assert.match(e.w.troubles('a')[0].message, 'the entity a keeps no history: history must be')
  await e.w.stop()
})

test.run()
