/** Variables whose values the log lacks: they are named, are kept, and hold up nothing else. */

import { assign, createMachine } from 'xstate'
import { cxOf, entity, entityRef } from '../../actors/entities/index.ts'
import { ENTITY_PREFIX, mailboxOf } from '../../actors/entities/store/record.ts'
import { replicatedState } from '../../actors/state/index.ts'
import { Positions } from '../../protocol/log/index.ts'
import {
  CommitVariables,
  FetchVariable,
  FetchVariables,
  ListVariables,
  LocateState,
  SnapshotVariables,
  StoreVariable,
} from '../../protocol/state/index.ts'
import { memoryPorts } from '../../src/adapters/index.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { pid } from '../../src/runtime/index.ts'
import { type World, world } from '../../src/testing/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { bytes, text } from '../support/log-cluster.ts'
import { changeOfRemoved, writeBehindState } from '../support/log-tampering.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('an unreadable variable')
let w: World

test.after.each(() => w.stop())

/** A state of one node with the variable `good`, and these entries behind it. */
async function damagedState(...records) {
  w = world()
  const memory = memoryPorts({ clock: w.clock, broker: w.broker, name: 'a', seed: 1 })
  const host = Object.create(memory.host, { env: { value: () => ({ MESOS_SANDBOX: '/box' }) } })
  await w.run(memory.disk.makeDirectory('/box/state'))
  const children = () => [replicatedState({ path: '/box/state' })]
  const start = () => w.start('a', { ports: { ...memory, host }, children: children() })
  let node = await start()
  const probe = await w.probe(await w.start('client'))
  const outcome = (message, body, id = 'state') =>
    probe.ask(pid(id, 'a'), message, body, { timeoutMs: 50_000 })
  const ask = async (...request) => {
    const { ok, value, error } = await outcome(...request)
    assert.ok(ok, error?.message)
    return value
  }
  await ask(StoreVariable, { name: 'good', value: bytes('good'), version: '' })
  await writeBehindState(await w.probe(node), 'state-log', 'a', records)
  await outcome(ListVariables, {})
  return {
    outcome,
    ask,
    async restart() {
      await w.crash(node)
      memory.endProcess()
      node = await start()
      // The first request tells the client of the restart.
      await outcome(LocateState, {})
    },
    async problems() {
      await w.advance(7_000)
      return JSON.parse(text(await w.run(memory.disk.readFile('/box/.problems'))))
    },
  }
}

test('is named, and the state serves the others', async () => {
  const { ask, outcome, problems } = await damagedState(changeOfRemoved('bad'))
  assert.is(text((await ask(FetchVariable, { name: 'good' })).value), 'good')
  assert.equal((await ask(ListVariables, {})).names, ['bad', 'good'])
  const names = ['bad', 'good']
  for (const request of [
    [FetchVariable, { name: 'bad' }],
    [FetchVariables, { names }],
    [SnapshotVariables, {}],
  ]) {
    const { code, message, details } = (await outcome(...request)).error
    assert.equal([code, details.variable], ['LOG_POSITION', 'bad'])
    assert.match(message, 'the value of bad is lost')
  }
  const { variables } = await ask(FetchVariables, { names, allows_unreadable: true })
  assert.equal(
    [variables[0], text(variables[1].value)],
    [{ version: 'v', is_unreadable: true }, 'good'],
  )
  assert.equal(await problems(), { 'state-unreadable': 1 })
  assert.equal((await ask(LocateState, {})).unreadable, { count: 1, names: ['bad'] })
})

test('outlasts compaction and a restart, and does not stop compaction', async () => {
  const { ask, restart, problems } = await damagedState(changeOfRemoved('bad'))
  const { end } = await ask(Positions, {}, 'state-log')
  for (let count = 0; count < 20; count++)
    await ask(CommitVariables, { store: [{ name: 'hot', value: new Uint8Array(mebibyte) }] })
  assert.ok((await ask(Positions, {}, 'state-log')).begin > end)
  await restart()
  assert.equal((await ask(ListVariables, {})).names, ['bad', 'good', 'hot'])
  assert.equal(await problems(), { 'state-unreadable': 1 })
})

test('is healed when somebody sets or removes it', async () => {
  const { ask, problems } = await damagedState(changeOfRemoved('set'), changeOfRemoved('removed'))
  assert.equal(await problems(), { 'state-unreadable': 2 })
  assert.ok((await ask(StoreVariable, { name: 'set', value: bytes('new'), version: 'v' })).changed)
  await ask(CommitVariables, { expunge: ['removed'] })
  assert.is(text((await ask(FetchVariable, { name: 'set' })).value), 'new')
  assert.equal([(await ask(ListVariables, {})).names, await problems()], [['good', 'set'], {}])
})

test('includes a state that cannot read an entry of its log', async () => {
  const { ask, outcome, problems } = await damagedState(bytes('no record'))
  assert.equal(await problems(), { 'state-unreadable': 1 })
  assert.match((await ask(LocateState, {})).fault, 'is not a change of a variable')
  const { promised } = await ask(Positions, {}, 'state-log')
  assert.match((await outcome(ListVariables, {})).error.message, 'start a new state')
  assert.is((await ask(Positions, {}, 'state-log')).promised, promised)
})

const count = { actions: assign({ count: ({ context }) => context.count + 1 }) }
const Till = entity(createMachine({ context: { count: 0 }, on: { BOOK: count } }), {
  label: 'till',
  autoCreate: true,
  view: ({ context }) => context.count,
})
const book = ({ self }) => entityRef(self, Till, cxOf(self).id).send({ type: 'BOOK' })
const Order = entity(createMachine({ on: { PLACE: { actions: book } } }), {
  label: 'order',
  autoCreate: true,
})

async function damagedEntities(...records) {
  const e = await entityWorld([Order, Till])
  w = e.w
  await writeBehindState(await w.probe(e.nodes.get('a')), 'state-log', 'a', records)
  await e.restart()
  await w.advance(5_000)
  return e
}

test('holds up no other message, even in its own mailbox, and can be discarded', async () => {
  const lost = `${mailboxOf({ entity: 'till', id: '1' })}0000000000000001-lost`
  const e = await damagedEntities(changeOfRemoved(lost))
  const [orders, tills] = e.handles
  for (const id of '1122') await w.run(orders.get(id).send({ type: 'PLACE' }))
  await w.advance(1_000)
  assert.equal(
    await w.run(Promise.all(['1', '2'].map((id) => tills.get(id).waitFor(() => true)))),
    [2, 2],
  )
  const stuck = await e.stuck()
  assert.equal(
    stuck.map(({ to, variable, reason }) => [to.id, variable, reason]),
    [['1', lost, 'a message waits: the state has lost its content']],
  )
  const reason = `the state has lost the values of ${lost}`
  assert.equal(await w.run(e.repairs.notices()), [
    { type: '*', kind: 'unreadable-state', count: 1, reason },
  ])
  await w.run(e.repairs.discard(stuck))
  await w.advance(5_000)
  assert.equal([await e.stuck(), await w.run(e.repairs.notices())], [[], []])
})

test('makes its entity unreadable instead of new, and no other', async () => {
  const e = await damagedEntities(changeOfRemoved(`${ENTITY_PREFIX}till/1`))
  const send = (id) =>
    e.handles[1]
      .get(id)
      .send({ type: 'BOOK' })
      .catch(({ code }) => code)
  assert.equal(await w.run(Promise.all(['1', '2'].map(send))), ['ENTITY_UNREADABLE', 1])
  assert.equal(
    (await e.stuck()).map(({ to, kind }) => [to.id, kind]),
    [['1', 'unreadable']],
  )
})

test('is reported by "entity stuck" if the state cannot read its log', async () => {
  const e = await damagedEntities(bytes('no record'))
  assert.ok((await w.run(e.repairs.list())).gaps.includes('the state cannot be read'))
  const [{ kind, reason }] = await w.run(e.repairs.notices())
  assert.is(kind, 'unreadable-state')
  assert.match(reason, /Position \d+ of the log .* is not a change of a variable/)
})

test.run()
