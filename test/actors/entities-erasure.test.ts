/** What is removed, overwritten or erased leaves the state, and then the disks. */
import { resolve } from 'node:path'
import { assign, createMachine, emit } from 'xstate'
import { entity, entityRef } from '../../actors/entities/index.ts'
import { replicatedState } from '../../actors/state/index.ts'
import { Append, Elect, Positions } from '../../protocol/log/index.ts'
import { CommitVariables, SnapshotVariables } from '../../protocol/state/index.ts'
import { encodeRecord } from '../../protocol/state/records.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('erasing entities')
const DAY = 86_400_000
const EMAIL = 'first@example.org'
const numbers = (length: number) => Array.from({ length }, (_, n) => n)

const move = [
  assign(({ event }) => ({ email: event.email })),
  emit(({ event }) => ({ type: 'moved', email: event.email })),
]
const Customer = entity(
  createMachine({
    context: ({ input }) => input,
    initial: 'active',
    on: { MOVE: { actions: move } },
    states: {
      active: { on: { PAUSE: 'paused' } },
      paused: { meta: { defers: ['MOVE'] }, on: { MOVE: undefined } },
    },
  }),
  { label: 'customer' },
)
const tell = ({ self, event: { to, count } }) => {
  for (const _ of numbers(count)) entityRef(self, Customer, to).send({ type: 'MOVE', email: EMAIL })
}
const Desk = entity(createMachine({ on: { TELL: { actions: tell } } }), {
  label: 'desk',
  autoCreate: true,
})

async function shop(options = {}) {
  const e = await entityWorld([Customer, Desk], options)
  const { names = ['a'] } = options
  const has = (values, text) => values.some((bytes) => Buffer.from(bytes).includes(text))
  const ask = (id, message, body) => e.w.run(e.askActor(pid(id, 'a'), message, body))
  return {
    ...e,
    askState: (message, body) => ask('state', message, body),
    tell: (to, count) => e.outcome(e.handles[1].get('d').send({ type: 'TELL', to, count })),
    written: async () => (await ask('state-log', Positions, {})).learned,
    disksWith: (text) =>
      names.filter((name) =>
        has([...e.w.ports(name).storage.contents(resolve('data/state')).values()], text),
      ),
    async stateHas(text) {
      for (let page = { offset: 0 }; ;) {
        const { snapshot, count, variables } = await ask('state', SnapshotVariables, page)
        if (
          has(
            variables.map(({ value }) => value),
            text,
          )
        )
          return true
        page = { snapshot, offset: page.offset + variables.length }
        if (page.offset === count) return false
      }
    },
  }
}

test('a removed entity leaves the disks of all replicas of a quiet state, which then rests', async () => {
  const e = await shop({ names: ['a', 'b', 'c'] })
  await e.outcome(e.get('stays').create({ email: 'second@example.org' }))
  await e.outcome(e.get('leaves').create({ email: EMAIL }, { key: 'sign-up' }))
  await e.outcome(e.get('leaves').remove())
  await e.w.advance(1_000)
  assert.equal(e.disksWith(EMAIL), ['a', 'b', 'c'])
  await e.w.advance(30 * DAY)
  assert.equal([e.disksWith(EMAIL), e.disksWith('leaves')], [[], []])
  assert.equal(e.disksWith('second@example.org'), ['a', 'b', 'c'])
  const written = await e.written()
  await e.w.advance(300 * DAY)
  assert.is(await e.written(), written)
  await e.w.stop()
})

test('an overwritten value also leaves the expired answers of an idle entity, despite restarts', async () => {
  const e = await shop({ purgeMs: 8 * DAY })
  await e.outcome(e.get('x').create({ email: '' }))
  await e.outcome(e.get('x').send({ type: 'MOVE', email: EMAIL }, { key: 'first' }))
  await e.outcome(e.get('x').send({ type: 'MOVE', email: 'second@example.org' }))
  for (const _ of numbers(8)) {
    await e.restart()
    await e.w.advance(DAY)
  }
  assert.equal(e.disksWith(EMAIL), [])
  assert.is((await e.outcome(e.get('x').state())).context.email, 'second@example.org')
  await e.w.stop()
})

test('a state that nobody asks after its restart is purged too', async () => {
  const e = await shop()
  await e.askState(CommitVariables, { store: [{ name: 'x', value: Buffer.from(EMAIL) }] })
  await e.askState(CommitVariables, { expunge: ['x'] })
  await e.w.crash(e.nodes.get('a'))
  await e.w.start('a', { children: [replicatedState()] })
  await e.w.advance(30 * DAY)
  assert.equal(e.disksWith(EMAIL), [])
  assert.throws(() => replicatedState({ purgeMs: '30d' }), /purgeMs must be a number/)
  await e.w.stop()
})

test('a log of format 7, which has no times, is purged within purgeMs of the upgrade', async () => {
  const e = await shop({ purgeMs: 20_000 })
  const writer = pid('state-log-writer', 'a')
  const { epoch } = await e.w.run(e.askActor(writer, Elect, {}))
  for (const record of [
    { type: 'SNAPSHOT', name: 'x', version: '1', value: Buffer.from(EMAIL) },
    { type: 'EXPUNGE', name: 'x' },
  ])
    await e.w.run(e.askActor(writer, Append, { epoch, data: encodeRecord(epoch, record) }))
  await e.restart()
  await e.w.advance(5_000)
  assert.equal(e.disksWith(EMAIL), ['a'])
  await e.w.advance(15_000)
  assert.equal(e.disksWith(EMAIL), [])
  await e.w.stop()
})

test('a mistyped or misplaced option about data gets a warning', async () => {
  const e = await shop({ purgeMS: DAY, keepGivenUp: true, port: 1 })
  assert.equal(
    e.w.troubles('a').map(({ message }) => message),
    [
      'entities() ignores purgeMS: write purgeMs',
      'entities() ignores keepGivenUp: give keepGivenUp to entity()',
    ],
  )
  await e.w.stop()
})

test('remove keeps the answers to keys, and erase deletes them, but neither lets a key act twice', async () => {
  const e = await shop()
  const signUp = () => e.outcome(e.get('x').create({ email: EMAIL }, { key: 'sign-up' }))
  const erase = (key) => e.outcome(e.get('x').remove({ erase: true, key }))
  await signUp()
  await e.outcome(e.get('x').send({ type: 'MOVE', email: EMAIL }))
  await e.outcome(e.get('x').remove())
  assert.is((await signUp()).context.email, EMAIL)
  assert.equal(
    [await erase('forget'), await e.stateHas(EMAIL), await erase()],
    [true, false, false],
  )
  await e.restart()
  assert.equal(
    [await signUp(), await e.outcome(e.get('x').state())],
    ['ANSWER_NOT_KEPT', undefined],
  )
  await e.outcome(e.get('x').create({ email: 'second@example.org' }))
  assert.is(await erase('forget'), true)
  assert.ok(await e.outcome(e.get('x').state()))
  await e.w.stop()
})

test('erase deletes more answers and mail than one commit holds, and counts the mail', async () => {
  const e = await shop()
  for (const _ of [1, 2]) await e.tell('x', 600)
  await e.w.advance(3_000)
  await e.outcome(e.get('x').create({ email: EMAIL }))
  const moveWith = (key) => e.get('x').send({ type: 'MOVE', email: EMAIL.padEnd(4_000) }, { key })
  await e.w.run(Promise.all(numbers(1_100).map((key) => moveWith(`${key}`))))
  await e.outcome(e.get('x').send({ type: 'PAUSE' }))
  // The last ones stay in the mailbox.
  for (const count of [1_000, 5]) await e.tell('x', count)
  await e.w.advance(3_000)
  assert.is(await e.outcome(e.get('x').remove({ erase: true })), true)
  assert.equal([await e.stateHas(EMAIL), await e.variables('@mail/')], [false, []])
  await e.w.advance(5_000)
  assert.match(
    (await e.variables('@discarded/')).join(),
    /^@discarded\/customer\/asked\/2205\/[^,]*$/,
  )
  assert.equal([await e.stuck(), await e.outcome(moveWith('7'))], [[], 'ANSWER_NOT_KEPT'])
  await e.w.stop()
})

test('erase spares the mail of other entities, and works on one that cannot be loaded', async () => {
  const e = await shop()
  for (const id of ['x', 'x/y']) await e.tell(id, 1)
  await e.w.advance(1_000)
  await e.outcome(e.get('x').create({ email: EMAIL }))
  await e.restart('a', [
    entity(createMachine({ initial: 'a', states: { a: {} } }), { label: 'customer' }),
    Desk,
  ])
  assert.is(await e.outcome(e.get('x').state()), 'ENTITY_UNREADABLE')
  assert.is(await e.outcome(e.get('x').remove({ erase: true })), true)
  assert.equal(
    (await e.stuck()).map(({ to }) => to.id),
    ['x/y'],
  )
  await e.w.stop()
})

test.run()
