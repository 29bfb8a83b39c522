/** An entity tells since when it is in its state, and what it waits for. */
import Type from 'typebox'
import { assign, createMachine, fromPromise, setup } from 'xstate'
import { entity, entityRef } from '../../actors/entities/index.ts'
import { FindSent } from '../../protocol/entities/history.ts'
import { ShowEntity } from '../../protocol/entities/pages.ts'
import { message } from '../../protocol/schemas/message.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('what an entity waits for')
const numbers = (length: number) => Array.from({ length }, (_, n) => n)

test('since tells when a machine has entered its states, with or without an index', async () => {
  const machine = createMachine({
    context: { notes: 0 },
    initial: 'open',
    on: { NOTE: { actions: assign({ notes: ({ context }) => context.notes + 1 }) } },
    states: { open: { initial: 'a', states: { a: { on: { GO: 'b' } }, b: {} } } },
  })
  for (const index of [true, false]) {
    const e = await entityWorld([entity(machine, { label: 'door', index, autoCreate: true })])
    const sinceAfter = async (type) => {
      await e.w.advance(60_000)
      await e.outcome(e.get('d').send({ type }))
      await e.restart()
      return (await e.outcome(e.get('d').inspect())).since_ms
    }
    const created = await sinceAfter('NOTE')
    assert.is(await sinceAfter('NOTE'), created)
    const moved = await sinceAfter('GO')
    assert.ok(moved >= created + 120_000)
    assert.is(await sinceAfter('NOTE'), moved)
    await e.w.stop()
  }
})

test('for a table, since tells when its state has last changed', async () => {
  const Put = message('PUT', 'Sets the value.', Type.Integer())
  const handlers = { PUT: (state, value) => void Object.assign(state, { value }) }
  const e = await entityWorld([
    entity({ label: 'cell', messages: [Put], init: () => ({}), handlers }),
  ])
  const times = []
  for (const value of [1, 1, 2]) {
    await e.ask('c', Put, value, { key: `${times.length}` })
    times.push((await e.outcome(e.get('c').inspect())).since_ms)
    await e.w.advance(1_000)
  }
  assert.ok(times[0] === times[1] && times[2] >= times[0] + 2_000)
  await e.w.stop()
})

test('for a machine without states, since tells when its context has last changed', async () => {
  const machine = createMachine({ on: { PUT: { actions: assign(({ event }) => event) } } })
  const e = await entityWorld([entity(machine, { label: 'cell', autoCreate: true })])
  const sinceAfter = async (value) => {
    await e.w.advance(1_000)
    await e.outcome(e.get('c').send({ type: 'PUT', value }))
    return (await e.outcome(e.get('c').inspect())).since_ms
  }
  assert.ok((await sinceAfter(1)) < (await sinceAfter(2)))
  await e.w.stop()
})

test('each promise has its input, its attempts, its last error and its next attempt', async () => {
  const call = fromPromise(({ input }) =>
    input.fails ? Promise.reject(new Error('the bank is closed')) : new Promise(() => {}),
  )
  const input = ({ context }) => context
  const inner = setup({ actors: { limited: call } }).createMachine({
    context: ({ input }) => input,
    invoke: { src: 'limited', input },
  })
  const machine = setup({ actors: { charge: call, inner } }).createMachine({
    context: ({ input }) => input,
    invoke: [
      { src: 'charge', id: 'first', input },
      { src: 'inner', input },
    ],
  })
  const invokes = { limited: { runningMax: 1, attemptsMax: 2 } }
  const e = await entityWorld([entity(machine, { label: 'order', invokes })])
  const promisesOf = async (id, fails) => {
    await e.outcome(e.get(id).create({ fails, cents: 900n }))
    await e.w.advance(20_000)
    const { promises } = await e.outcome(e.get(id).inspect())
    return Object.fromEntries(promises.map((each) => [each.name, each]))
  }
  const { charge, limited } = await promisesOf('failing', true)
  assert.equal(
    [charge.id, charge.input, charge.status, charge.error],
    ['first', { fails: true, cents: 900n }, 'pausing', 'the bank is closed'],
  )
  assert.ok(charge.failures >= 4 && charge.next_ms > (await e.probe.turn((cx) => cx.now())))
  assert.equal([limited.status, limited.failures, limited.next_ms], ['given-up', 2, undefined])
  const first = await promisesOf('hanging', false)
  const second = await promisesOf('behind', false)
  assert.equal(
    [first.limited.status, second.limited.status, second.charge.status, second.charge.failures],
    ['running', 'queued', 'running', 0],
  )
  await e.w.stop()
})

test('a promise whose result makes a turn throw is not blamed for that', async () => {
  const onDone = { actions: () => assert.unreachable('a bug') }
  const machine = createMachine({ invoke: { src: fromPromise(async () => 1), onDone } })
  const e = await entityWorld([entity(machine, { label: 'order' })])
  await e.outcome(e.get('o').create())
  await e.w.advance(100)
  const [{ has_succeeded, error }] = (await e.outcome(e.get('o').inspect())).promises
  assert.equal([has_succeeded, error], [true, 'a bug'])
  await e.w.stop()
})

test('the page and the history of an entity say so if the message that would create it fails', async () => {
  const on = { CREDIT: { actions: () => assert.unreachable('no rate for CHF') } }
  const Fresh = entity(createMachine({ on }), { label: 'account', autoCreate: true, history: 5 })
  const e = await entityWorld([Transfer, Fresh])
  await e.outcome(e.get('t').create({ to: ['new'] }))
  await e.w.advance(500)
  for (const request of [
    () => e.askActor(pid('entities', 'a'), ShowEntity, { entity: 'account', id: 'new' }),
    () => e.handles[1].get('new').history(),
  ]) {
    const { code, message } = await e.w.run(request().catch((error) => error))
    assert.is(code, 'NOT_FOUND')
    assert.match(
      message,
      /account\/new does not exist yet, and a message to it fails: .*no rate for CHF/,
    )
  }
  await e.w.stop()
})

const accountWith = (initial: string) =>
  entity(
    createMachine({
      initial,
      states: {
        [initial]: {
          on: {
            CREDIT: {
              actions: ({ event }) => assert.ok(event.currency !== 'CHF', 'no rate for CHF'),
            },
            FREEZE: 'frozen',
            CLOSE: 'closed',
          },
        },
        frozen: { meta: { defers: ['CREDIT'] }, on: { THAW: initial } },
        closed: {},
      },
    }),
    { label: 'account' },
  )
const Account = accountWith('open')
const credit = ({ self, context: { to, currency } }) => {
  for (const id of to) entityRef(self, Account, id).send({ type: 'CREDIT', currency })
}
const Transfer = entity(createMachine({ context: ({ input }) => input, entry: credit }), {
  label: 'transfer',
})

async function wallet(names = ['a', 'b', 'c']) {
  const e = await entityWorld([Transfer, Account], { names })
  const accounts = e.handles[1]
  for (const id of ['open', 'frozen', 'closed']) await e.outcome(accounts.get(id).create())
  await e.outcome(accounts.get('frozen').send({ type: 'FREEZE' }))
  await e.outcome(accounts.get('closed').send({ type: 'CLOSE' }))
  const find = (id, search_ms = 2_000) =>
    e.w.run(
      e.askActor(pid('entities', 'a'), FindSent, { from: { entity: 'transfer', id }, search_ms }),
    )
  return { ...e, accounts, find }
}

const linesOf = ({ sent }) => sent.map(({ event, to, kind }) => `${event} ${to.id} ${kind}`).sort()

test('the messages of one sender are found wherever they wait, also after a restart of all nodes', async () => {
  const e = await wallet()
  await e.outcome(e.get('t').create({ to: ['open', 'frozen', 'closed'], currency: 'CHF' }))
  await e.outcome(e.get('other').create({ to: ['open', 'frozen'], currency: 'EUR' }))
  await e.w.advance(500)
  const expected = ['CREDIT closed given-up', 'CREDIT frozen deferred', 'CREDIT open failing']
  assert.equal(linesOf(await e.find('t')), expected)
  for (const name of ['a', 'b', 'c']) await e.restart(name)
  await e.w.advance(30_000)
  const found = await e.find('t')
  assert.equal([linesOf(found), found.gaps], [expected, []])
  const failing = found.sent.find(({ kind }) => kind === 'failing')
  assert.match(failing.reason, 'no rate for CHF')
  assert.ok(failing.failures > 3 && failing.next_ms > failing.since_ms)
  const ids = (await e.stuck()).map(({ message }) => message).sort()
  assert.equal(
    found.sent.flatMap(({ kind, message }) => (kind === 'deferred' ? [] : message)).sort(),
    ids,
  )
  assert.equal(linesOf(await e.find('other')), ['CREDIT frozen deferred'])
  await e.outcome(e.accounts.get('frozen').send({ type: 'THAW' }))
  assert.equal(linesOf(await e.find('other')), [])
  await e.w.stop()
})

test('each of 600 equal messages is found by its sender, in the record or in the mailbox', async () => {
  const e = await wallet(['a'])
  const create = (n) => e.get(`t-${n}`).create({ to: ['open'], currency: 'CHF' })
  for (const batch of [numbers(600).slice(0, 500), numbers(600).slice(500)]) {
    await e.w.run(Promise.all(batch.map(create)))
    await e.w.advance(500)
  }
  const found = await Promise.all(['t-0', 't-599'].map((id) => e.find(id)))
  assert.equal(found.flatMap(linesOf), ['CREDIT open failing', 'CREDIT open old-mail'])
  for (const { sent } of found) assert.match(sent[0].reason, 'no rate for CHF')
  await e.w.stop()
})

test('mail to an entity that cannot be loaded says so', async () => {
  const e = await wallet(['a'])
  await e.restart('a', [Transfer, accountWith('renamed')])
  await e.outcome(e.get('t').create({ to: ['open'] }))
  await e.w.advance(5_000)
  const [{ kind, reason }] = (await e.find('t')).sent
  assert.is(kind, 'old-mail')
  assert.match(reason, 'account/open cannot be loaded')
  await e.w.stop()
})

test('a search that runs out of time or room says that it is incomplete', async () => {
  const e = await wallet(['a'])
  await e.outcome(e.get('t').create({ to: Array(600).fill('closed') }))
  await e.w.advance(3_000)
  const hurried = await e.find('t', 0)
  const patient = await e.find('t')
  assert.equal(hurried.gaps, ['there was only time to search the first 500 given-up messages'])
  assert.equal([patient.sent.length, patient.gaps], [600, []])
  await e.w.stop()
})

test.run()
