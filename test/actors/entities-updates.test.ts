/** Entities through updates and reverts: what waits, what is migrated, and what an operator sees. */
import Type from 'typebox'
import { assign, createMachine } from 'xstate'
import { entitiesOf, entity } from '../../actors/entities/index.ts'
import { encodeBody } from '../../actors/entities/store/data.ts'
import { mailName } from '../../actors/entities/store/record.ts'
import { message } from '../../protocol/schemas/message.ts'
import { CommitVariables } from '../../protocol/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('entities in updates')

const [Run, Note, Open, Tip] = ['RUN', 'NOTE', 'OPEN', 'TIP'].map((name) =>
  message(name, '', Type.Unknown()),
)
const OldFee = message('FEE', '', Type.Object({ euros: Type.Integer() }))
const Fee = message('FEE', '', Type.Object({ cents: Type.Integer() }))
const toCents = { 2: { FEE: ({ euros }) => ({ cents: 100 * euros }) } }
const three = { names: ['a', 'b', 'c'] }
const scripts = []

/** Records the bodies that it gets. An id that begins with `shut` defers them until OPEN. */
function box(messages, options = {}) {
  const records = { actions: assign({ got: ({ context, event }) => [...context.got, event.body] }) }
  const machine = createMachine({
    context: ({ input }) => ({ id: input.id, got: [] }),
    initial: 'new',
    states: {
      new: {
        always: [{ guard: ({ context }) => context.id.startsWith('shut'), target: 'shut' }, 'open'],
      },
      shut: { meta: { defers: ['NOTE', 'FEE', 'TIP'] }, on: { OPEN: 'open' } },
      open: { on: { NOTE: records, FEE: records, TIP: records } },
    },
  })
  const handlers = { RUN: (_state, index, cx) => scripts[index](cx) }
  return [
    entity({
      label: 'box',
      messages: [Run, Note, Open, ...messages],
      machine,
      handlers,
      ...options,
    }),
  ]
}

const run = (e, id, script) => e.ask(id, Run, scripts.push(script) - 1)
const send = (e, from, id, ...mail) =>
  run(e, from, (cx) => {
    for (const [type, body] of mail) cx.send({ entity: 'box', id }, type, body)
  })
const got = async (e, id) => (await e.outcome(e.get(id).state()))?.context.got ?? []
const clientOf = (e, [type]) => e.probe.turn((cx) => entitiesOf(cx, type))

async function update(e, types, names = 'a') {
  for (const name of names) {
    await e.w.run(e.nodes.get(name).stop())
    await e.start(name, types)
    await e.w.advance(8_000)
  }
}

async function idOn(e, node: string, prefix: string): Promise<string> {
  for (let n = 0; ; n++)
    if ((await e.outcome(e.get(prefix + n).inspect())).node === node) return prefix + n
}

for (const version of [1, 2])
  test(`a new message of version ${version} waits through a revert, and holds back only its sender`, async () => {
    const next = box([Tip], { version })
    const e = await entityWorld(box([]), three)
    await update(e, next, 'a')
    const sender = await idOn(e, 'a', 's')
    const receiver = await idOn(e, 'b', 'r')
    await send(e, sender, receiver, [Note, 1], [Tip, 2], [Note, 3])
    await update(e, box([]), 'a')
    await send(e, 'other', receiver, [Note, 'other'])
    await e.w.advance(3_000)
    assert.equal(await got(e, receiver), [1, 'other'])
    const waiting = (await e.stuck()).filter(({ kind }) => kind === 'old-mail')
    assert.is(waiting.length, 1)
    assert.match(waiting[0].reason, /^TIP from box\/s\d+ waits: .* has no message TIP/)
    await update(e, next, 'abc')
    assert.equal(await got(e, receiver), [1, 'other', 2, 3])
    assert.equal(await e.stuck(), [])
    await e.w.stop()
  })

test('mail passes hundreds of held messages, which go on when their blocker is discarded', async () => {
  const e = await entityWorld(box([]), three)
  await update(e, box([Tip]), 'a')
  const sender = await idOn(e, 'a', 's')
  const receiver = await idOn(e, 'b', 'r')
  const numbers = Array.from({ length: 600 }, (_, n) => n)
  await send(e, sender, receiver, [Tip, 0], ...numbers.map((n) => [Note, n]))
  await e.w.advance(100)
  await send(e, 'other', receiver, [Note, 'other'])
  await e.w.advance(100)
  assert.equal(await got(e, receiver), ['other'])
  await e.w.run(e.repairs.discard(await e.stuck()))
  await e.w.advance(100)
  assert.equal(await got(e, receiver), ['other', ...numbers])
  await e.w.stop()
})

test('a message with a new meaning never reaches old code, and is migrated only if it is old', async () => {
  const next = box([Tip], { version: 2, migrateMessages: { 2: { TIP: (euros) => 100 * euros } } })
  const e = await entityWorld(box([Tip]), three)
  await update(e, next, 'a')
  const onNew = await idOn(e, 'a', 'x')
  const onOld = await idOn(e, 'b', 'x')
  await send(e, onNew, onOld, [Tip, 500])
  await send(e, onOld, onNew, [Tip, 7])
  await e.w.advance(3_000)
  assert.equal([await got(e, onOld), await got(e, onNew)], [[], [700]])
  await update(e, next, 'b')
  assert.equal(await got(e, onOld), [500])
  await e.w.stop()
})

test('reminders, deferred mail and deferred requests are migrated step by step, in order', async () => {
  const e = await entityWorld(box([OldFee]))
  await run(e, 'x', (cx) => cx.remind('fee', 5_000, OldFee, { euros: 1 }))
  await send(e, 'x', 'shut', [OldFee, { euros: 2 }])
  const clients = [await clientOf(e, box([OldFee])), await clientOf(e, box([OldFee]))]
  const requests = []
  for (const euros of [3, 4, 5, 6]) {
    await e.w.advance(300)
    requests.push(clients[euros % 2].get('shut').ask(OldFee, { euros }))
  }
  await e.w.advance(300)
  const migrateMessages = { 3: { FEE: ({ cents }) => ({ cents: cents + 1 }) }, ...toCents }
  await update(e, box([Fee], { version: 3, migrateMessages }))
  await e.ask('shut', Open)
  await e.w.run(Promise.all(requests))
  assert.equal(await got(e, 'x'), [{ cents: 101 }])
  assert.equal(
    (await got(e, 'shut')).map(({ cents }) => cents),
    [201, 301, 401, 501, 601],
  )
  await e.w.stop()
})

test('a reminder that lacks its migration is reported, and fires in its turn after a revert', async () => {
  const e = await entityWorld(box([OldFee]))
  await run(e, 'x', (cx) => {
    cx.remind('fee', 20_000, OldFee, { euros: 1 })
    cx.remind('note', 21_000, Note, 'later')
  })
  await update(e, box([Fee], { version: 2 }))
  assert.equal(
    (await e.stuck()).map(({ reason }) => reason),
    ['the reminder fee waits: FEE.cents: is missing'],
  )
  await e.w.advance(30_000)
  assert.equal(await got(e, 'x'), [])
  assert.match(JSON.stringify(e.w.troubles('a')), 'box/x cannot take a stored message')
  await update(e, box([OldFee]))
  assert.equal(await got(e, 'x'), [{ euros: 1 }, 'later'])
  await e.w.stop()
})

test('a deferred message that the code cannot take keeps its place until it is discarded', async () => {
  const e = await entityWorld(box([Tip]))
  await send(e, 'x', 'shut', [Tip, 1], [Note, 2])
  await e.w.advance(1_000)
  await update(e, box([]))
  await e.ask('shut', Open)
  await send(e, 'x', 'shut', [Note, 3])
  await e.w.advance(3_000)
  assert.equal(await got(e, 'shut'), [])
  await e.w.run(e.repairs.discard(await e.stuck()))
  await e.w.advance(3_000)
  assert.equal(await got(e, 'shut'), [2, 3])
  await e.w.stop()
})

test('nothing waits for a reminder whose message a later version has removed', async () => {
  const e = await entityWorld(box([Tip]))
  await run(e, 'x', (cx) => {
    cx.remind('tip', 4_000, Tip, 1)
    cx.remind('note', 5_000, Note, 2)
  })
  await update(e, box([], { version: 2 }))
  assert.equal(await got(e, 'x'), [2])
  assert.match((await e.stuck())[0].reason, 'has no message TIP')
  await e.w.stop()
})

test('nothing waits for a message of format 5 that does not fit, and a migration delivers it', async () => {
  const e = await entityWorld(box([Fee]))
  const value = encodeBody({ type: 'FEE', body: { euros: 1 }, from: { entity: 'box', id: 'x' } })
  const store = [{ name: mailName({ entity: 'box', id: 'y' }, 1, 'old'), value }]
  await e.probe.ask(pid('state', 'a'), CommitVariables, { store })
  await send(e, 'x', 'y', [Note, 'later'])
  await e.w.advance(3_000)
  assert.equal(await got(e, 'y'), ['later'])
  assert.match((await e.stuck())[0].reason, 'FEE.cents: is missing')
  await update(e, box([Fee], { version: 2, migrateMessages: toCents }))
  assert.equal(await got(e, 'y'), ['later', { cents: 100 }])
  await e.w.stop()
})

test('a new request goes to a new node, and is refused while there is none', async () => {
  const next = box([Tip], { version: 2 })
  const e = await entityWorld(box([]), three)
  const handle = (await clientOf(e, next)).get(await idOn(e, 'b', 'x'))
  assert.is(await e.outcome(handle.ask(Tip, 1)), 'NOT_UNDERSTOOD')
  await update(e, next, 'a')
  await e.w.run(handle.ask(Tip, 2))
  assert.equal((await e.w.run(handle.state())).context.got, [2])
  await e.w.stop()
})

test('after a revert, the nodes find the unreadable entities without a request', async () => {
  const e = await entityWorld(box([]), three)
  await e.ask('untouched', Note, 1)
  await update(e, box([], { version: 2 }), 'a')
  const id = await idOn(e, 'a', 'x')
  await e.ask(id, Note, 1)
  await update(e, box([]), 'a')
  const reason = 'it has version 2, and this node has version 1'
  assert.equal(await e.stuck(), [{ to: { entity: 'box', id }, kind: 'unreadable', reason }])
  // A restore changes the state without the knowledge of the hosts.
  await e.probe.ask(pid('state', 'a'), CommitVariables, { expunge: [`@entity/box/${id}`] })
  await e.w.advance(61_000)
  assert.equal(await e.stuck(), [])
  await e.w.stop()
})

test('mail for a type that a revert has removed is listed, and waits for that type', async () => {
  const extra = (options) => [...box([]), ...box([], { label: 'extra', ...options })]
  const e = await entityWorld(extra({}))
  const receiver = e.handles[1].get('x')
  await e.w.run(receiver.ask(Note, 1))
  await update(e, extra({ version: 2, migrate: () => undefined }))
  await run(e, 'x', (cx) => cx.send({ entity: 'extra', id: 'x' }, Note, 2))
  await update(e, box([]))
  assert.match((await e.stuck())[0].reason, 'no node hosts the type extra')
  await update(e, extra({}))
  assert.equal((await e.w.run(receiver.state())).context.got, [1, 2])
  await e.w.stop()
})

test('wrong migrations of messages are refused at once', () => {
  assert.throws(() => box([Fee], { migrateMessages: toCents }), /its version is 1/)
  assert.throws(() => box([], { version: 2, migrateMessages: toCents }), /FEE, which is not in/)
  for (const migrateMessages of [() => {}, toCents[2], { 2: () => {} }])
    assert.throws(() => box([Fee], { version: 2, migrateMessages }), /must look like/)
})

test.run()
