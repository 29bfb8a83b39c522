/** What an update brings to the entities that nobody asks. */
import { createMachine, fromPromise, setup } from 'xstate'
import { cxOf, entity } from '../../actors/entities/index.ts'
import { decodeRecord, encodeStored } from '../../actors/entities/store/record.ts'
import { Positions } from '../../protocol/log/index.ts'
import { CommitVariables, FetchVariable, RESTORING } from '../../protocol/state/index.ts'
import { HAS_NEW_PROGRAM } from '../../protocol/work/entity-versions.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the timers of idle entities in updates')
const MINUTE = 60_000
const HOUR = 3_600_000
const ids = ['x', 'y', 'z']

function cart(version: number, hours?: number) {
  const open = hours === undefined ? {} : { after: { [hours * HOUR]: 'expired' } }
  const machine = createMachine({ initial: 'open', states: { open, expired: { type: 'final' } } })
  return [entity(machine, { label: 'cart', version })]
}

async function shop(types, options = {}, created = ids) {
  const e = await entityWorld(types, options)
  await e.w.run(Promise.all(created.map((id) => e.get(id).create())))
  const ask = (id, message, body) => e.w.run(e.askActor(pid(id, 'a'), message, body))
  return {
    ...e,
    askState: (message, body) => ask('state', message, body),
    open: async () => (await e.w.run(e.handles[0].counts())).open,
    written: async () => (await ask('state-log', Positions, {})).learned,
    async update(next, names = 'a') {
      for (const name of names) await e.restart(name, next)
      await e.w.advance(MINUTE)
    },
  }
}

for (const [change, before, version, leftHours] of [
  ['a first after counts from the update', undefined, 2, 5],
  ['a shorter after counts from its former start', 100, 2, 3],
  ['a shorter after needs no higher version', 100, 1, 3],
])
  test(`${change}, through restarts`, async () => {
    const e = await shop(cart(1, before))
    await e.w.advance(2 * HOUR)
    await e.update(cart(version, 5))
    await e.w.advance(HOUR)
    await e.update(cart(version, 5))
    await e.w.advance((leftHours - 1) * HOUR - 3 * MINUTE)
    assert.is(await e.open(), 3)
    await e.w.advance(2 * MINUTE)
    assert.is(await e.open(), 0)
    await e.w.stop()
  })

test('an unchanged machine writes nothing, and a changed one writes once', async () => {
  const e = await shop(cart(1, 100))
  const start = await e.written()
  await e.update(cart(2, 100))
  // Each election takes a position.
  const perRestart = (await e.written()) - start
  assert.ok(perRestart <= 1)
  await e.update(cart(2, 5))
  const retimed = await e.written()
  await e.update(cart(2, 5))
  assert.is(await e.written(), retimed + perRestart)
  await e.w.stop()
})

test('a revert reads the entities whose new timers have not fired, and drops those', async () => {
  const e = await shop(cart(1))
  await e.update(cart(2, 5))
  assert.is((await e.variables('@due/')).length, 3)
  await e.update(cart(1))
  await e.w.advance(6 * HOUR)
  assert.equal([await e.open(), await e.stuck(), await e.variables('@due/')], [3, [], []])
  await e.w.stop()
})

test('nothing is retimed while a node has the former code, or may return with it', async () => {
  const e = await shop(cart(1, 100), { names: ['a', 'b', 'c'] }, [...'abcdefghijkl'])
  await e.w.advance(2 * HOUR)
  await e.update(cart(2, 1), 'ab')
  assert.is(await e.open(), 12)
  await e.w.crash(e.nodes.get('c'))
  await e.w.advance(MINUTE)
  assert.is(await e.open(), 12)
  await e.start('c', cart(2, 1))
  await e.w.advance(MINUTE)
  assert.is(await e.open(), 0)
  await e.w.stop()
})

test('in a service, nothing is retimed until the scheduler says that the update is over', async () => {
  const e = await shop(cart(1, 100))
  await e.w.advance(2 * HOUR)
  const { host, disk } = e.w.ports('a')
  host.env = () => ({ MESETA_SERVICE: 'a', MESOS_SANDBOX: '/', MESETA_STATE_REPLICAS: 'a' })
  await e.update(cart(2, 1))
  const problems = async () => JSON.parse(Buffer.from(await e.w.run(disk.readFile('/.problems'))))
  assert.equal([await e.open(), await problems()], [3, { 'awaits-update': 1, 'has-read-all': 1 }])
  await e.w.run(disk.writeFile('/.updated', new Uint8Array()))
  await e.w.advance(20_000)
  assert.equal([await e.open(), await problems()], [0, { 'has-read-all': 1 }])
  await e.w.stop()
})

async function storeInFormat7(e, names?: string[]) {
  for (const name of names ?? (await e.variables('@entity/'))) {
    const { format, ...record } = decodeRecord((await e.askState(FetchVariable, { name })).value)
    await e.askState(CommitVariables, { store: [{ name, value: encodeStored(record) }] })
  }
}

test('an upgrade fires no timer of a record of format 7, but the next update does', async () => {
  const e = await shop(cart(1, 100))
  await e.w.advance(2 * HOUR)
  await storeInFormat7(e)
  for (const _ of [1, 2]) await e.update(cart(2, 1))
  assert.is(await e.open(), 3)
  await e.update(cart(3, 1))
  assert.is(await e.open(), 0)
  await e.w.stop()
})

test('an update that brings the new release and a new machine at once fires the timers', async () => {
  const e = await shop(cart(1, 100))
  await e.w.advance(2 * HOUR)
  await storeInFormat7(e)
  e.w.ports('a').host.env = () => ({ [HAS_NEW_PROGRAM]: '1' })
  await e.update(cart(1, 1))
  assert.is(await e.open(), 0)
  await e.w.stop()
})

test('an update that brings the new release and keeps the machine fires none', async () => {
  const e = await shop(cart(1, 100))
  await e.w.advance(2 * HOUR)
  await storeInFormat7(e)
  await e.update(cart(1, 1))
  await e.outcome(e.get('later').create())
  await storeInFormat7(e, ['@entity/cart/later'])
  await e.askState(CommitVariables, { expunge: ['@upgraded/cart'] })
  e.w.ports('a').host.env = () => ({ [HAS_NEW_PROGRAM]: '1' })
  await e.update(cart(1, 1))
  assert.is(await e.open(), 4)
  await e.w.stop()
})

for (const [what, saved, running, open, stuck] of [
  ['gives older entities their new timers', cart(1, 100), cart(2, 1), 0, 0],
  ['lists the entities that are unreadable', cart(2, 100), cart(1, 100), 3, 3],
  ['of what the same code wrote adds no timer', cart(1, 100), cart(1, 100), 3, 0],
])
  test(`a restore into running nodes ${what}`, async () => {
    const old = await shop(saved)
    const store = []
    for (const name of await old.variables('@'))
      store.push({ name, value: (await old.askState(FetchVariable, { name })).value })
    await old.w.stop()
    const e = await shop(running, {}, [])
    await e.w.advance(2 * HOUR)
    await e.askState(CommitVariables, { store: [{ name: RESTORING, value: new Uint8Array() }] })
    await e.askState(CommitVariables, { store })
    await e.askState(CommitVariables, { expunge: [RESTORING] })
    await e.w.advance(10_000)
    assert.equal([await e.open(), (await e.stuck()).length], [open, stuck])
    await e.w.stop()
  })

test('new timers leave room for requests in a state that is nearly full', async () => {
  const e = await shop(cart(1), { variablesMax: 40 }, [...'abcdefghijklmnop'])
  await e.update(cart(2, 5))
  assert.is((await e.variables('@due/')).length, 4)
  assert.match(JSON.stringify(e.w.troubles('a')), 'no room for the new timers')
  assert.is((await e.outcome(e.get('new').create())).value, 'open')
  await e.w.stop()
})

test('an input and a delay that an update adds can use self', async () => {
  const keys = []
  const order = (version, open) => {
    const actors = { charge: fromPromise(async ({ input }) => keys.push(input)) }
    const delays = { due: ({ self }) => 1_000 * cxOf(self).id.length }
    const states = { open, done: {} }
    const machine = setup({ actors, delays }).createMachine({ initial: 'open', states })
    return [entity(machine, { label: 'order', version })]
  }
  const e = await shop(order(1, {}), {}, ['ann'])
  const input = ({ self }) => `${cxOf(self).id} ${self.getSnapshot().value}`
  await e.update(order(2, { invoke: { id: 'charge', src: 'charge', input } }))
  await e.outcome(e.get('ann').state())
  await e.w.advance(100)
  assert.equal(keys, ['ann open'])
  await e.update(order(3, { after: { due: 'done' } }))
  assert.is(await e.open(), 0)
  await e.w.stop()
})

test.run()
