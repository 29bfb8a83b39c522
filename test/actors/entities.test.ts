/** Entities that are handler tables: requests, keys, messages, limits and moves. */
import Type from 'typebox'
import { entities, entitiesOf, entity } from '../../actors/entities/index.ts'
import { DescribeHost } from '../../protocol/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { ListVariables, RESTORING, StoreVariable } from '../../protocol/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('entities')

const Empty = Type.Object({})
const Add = message('ADD', 'Adds.', Type.Object({ by: Type.Integer() }), Type.Integer())
const Get = message('GET', 'Tells the total.', Empty, Type.Integer())
const Note = message('NOTE', 'Notes a value.', Type.Unknown())
const Run = message('RUN', 'Runs a script.', Type.Object({ script: Type.String() }))

/** What the tests make an entity do. */
const scripts = new Map()
const options = {
  label: 'counter',
  messages: [Add, Get, Note, Run],
  init: () => ({ total: 0, notes: [] }),
  handlers: {
    ADD(state, { by }, cx) {
      state.total += by
      cx.reply(state.total)
    },
    GET: (state, _body, cx) => cx.reply(state.total),
    NOTE: (state, body) => state.notes.push(body),
    RUN: (state, { script }, cx) => scripts.get(script)(state, cx),
  },
}
const Counter = entity(options)
const three = { names: ['a', 'b', 'c'] }
const counter = (id: string) => ({ entity: 'counter', id })

function script(run): { script: string } {
  const name = String(scripts.size)
  scripts.set(name, run)
  return { script: name }
}

async function variables({ probe }, node = 'a'): Promise<string[]> {
  return (await probe.ask(pid('state', node), ListVariables, {})).value.names
}

async function active({ probe }, node = 'a'): Promise<number> {
  return (await probe.ask(pid('entities', node), DescribeHost, {})).value.active
}

test('each id has a state of its own, which survives a crash', async () => {
  const e = await entityWorld([Counter])
  assert.is(await e.ask('x', Add, { by: 2 }), 2)
  assert.is(await e.ask('x/y', Add, { by: 5 }), 5)
  await e.restart()
  assert.is(await e.ask('x', Add, { by: 1 }), 3)
  assert.equal(await e.outcome(e.get('x/y').state()), { total: 5, notes: [] })
  await e.w.stop()
})

test('a question to an unknown id stores nothing, and a removed entity leaves nothing', async () => {
  const e = await entityWorld([Counter])
  assert.is(await e.ask('x', Get), 0)
  assert.is(await e.outcome(e.get('x').state()), undefined)
  assert.equal(await variables(e), [])
  await e.ask('x', Add, { by: 1 })
  assert.equal([await e.outcome(e.get('x').remove()), await e.ask('x', Get)], [true, 0])
  await e.w.advance(610_000)
  assert.equal(await variables(e), [])
  await e.w.stop()
})

test('a turn that throws changes nothing and sends nothing', async () => {
  const e = await entityWorld([Counter])
  await e.ask('x', Add, { by: 1 })
  const failing = (state, cx) => {
    state.total = 99
    cx.send(counter('y'), Add, { by: 1 })
    cx.send(e.probe.pid, Note, 'sent')
    cx.remind('later', 10, Add, { by: 1 })
    cx.reply(undefined)
    throw new Error('no good')
  }
  const error = await e.w.run(
    e
      .get('x')
      .ask(Run, script(failing))
      .catch((error) => error),
  )
  assert.equal([error.code, error.message], ['ENTITY_FAILED', 'counter/x threw in RUN: no good'])
  await e.w.advance(5000)
  assert.equal([await e.ask('x', Get), await e.ask('y', Get), e.probe.take('NOTE')], [1, 0, []])
  await e.w.stop()
})

test('what an entity cannot do is refused with what to write instead', async () => {
  const e = await entityWorld([Counter])
  const kept = []
  await e.ask(
    'x',
    Run,
    script((_state, cx) => kept.push(cx)),
  )
  assert.throws(() => kept[0].send(counter('y'), Get, {}), /only during a turn/)
  for (const [run, expected] of [
    [async () => {}, /cannot be async/],
    [(state) => (state.total = () => 1), /a function cannot be stored/],
    [(state) => (state.total = new URL('a:b')), /an instance of URL cannot be stored/],
    [(state) => (state.total = state), /a cycle/],
    [(state) => (state.total = 'x'.repeat(2 ** 20)), /its state has \d+ bytes/],
    [(_state, cx) => cx.after('t', 1, () => {}), /use cx.remind/],
    [(_state, cx) => cx.ask(counter('y'), Get, {}), /a turn cannot wait/],
    [(_state, cx) => cx.remind('t', Number.NaN, Get, {}), /finite number/],
    [(_state, cx) => cx.send({ entity: 'other', id: 'y' }, Get, {}), /no entity other/],
    [(_state, cx) => cx.send(counter('y'), Add, { by: '1' }), /ADD.by: must be integer/],
  ]) {
    const error = await e.w.run(
      e
        .get('x')
        .ask(Run, script(run))
        .catch((error) => error),
    )
    assert.match(error.message, expected)
  }
  assert.is(await e.ask('x', Add, { by: 'one' }), 'INVALID_MESSAGE')
  assert.is(await e.ask('x', Note, 'x'.repeat(300_000)), 'TOO_LARGE')
  assert.is(await e.ask('x', message('OTHER', '', Empty)), 'NOT_UNDERSTOOD')
  for (const id of ['', 'a\nb', 'x'.repeat(129), 17])
    assert.is(await e.ask(id, Get), 'INVALID_MESSAGE')
  assert.equal(await variables(e), [])
  await e.w.stop()
})

test('dates, maps, sets, bytes and big integers come back as they were', async () => {
  const e = await entityWorld([Counter])
  const value = {
    at: new Date(5),
    map: new Map([[1, new Set(['a'])]]),
    bytes: Uint8Array.of(1, 2),
    numbers: [2n ** 70n, 2 ** 53 + 2, -0.5, undefined, null],
    parsed: JSON.parse('{"__proto__": 1}'),
    $meseta: { text: 'half \ud83d' },
  }
  await e.ask('x', Note, value)
  await e.restart()
  assert.equal((await e.outcome(e.get('x').state())).notes, [value])
  await e.w.stop()
})

test('a key takes effect once, also among thousands and after a crash, until it expires', async () => {
  const e = await entityWorld([entity({ ...options, keysMs: 900_000 })])
  const all = () =>
    e.w.run(
      Promise.all(
        Array.from({ length: 2000 }, (_, n) => e.get('x').ask(Add, { by: 1 }, { key: `k${n}` })),
      ),
    )
  const first = await all()
  assert.equal(
    first,
    Array.from({ length: 2000 }, (_, n) => n + 1),
  )
  await e.restart()
  assert.equal(await all(), first)
  assert.is(await e.ask('x', Add, { by: 2 }, { key: 'k7' }), 'CONFLICT')
  await e.w.advance(910_000)
  assert.equal(await variables(e), ['@entity/counter/x'])
  assert.is(await e.ask('x', Add, { by: 1 }, { key: 'k7' }), 2001)
  await e.w.stop()
})

test('messages between entities arrive once and in order, through crashes', async () => {
  const e = await entityWorld([Counter], three)
  const numbers = Array.from({ length: 600 }, (_, n) => n)
  for (const part of [0, 1, 2]) {
    const send = (_state, cx) => {
      for (const n of numbers.slice(200 * part, 200 * part + 200))
        for (const id of ['y', 'y/z']) cx.send(counter(id), Note, n)
    }
    await e.ask('x', Run, script(send))
    await e.restart(three.names[part])
  }
  await e.w.advance(20_000)
  for (const id of ['y', 'y/z']) assert.equal((await e.outcome(e.get(id).state())).notes, numbers)
  await e.w.stop()
})

test('a message whose turn throws is kept, shown, and tried again', async () => {
  const e = await entityWorld([Counter])
  let isBroken = true
  const fragile = script((state, cx) => {
    if (isBroken) throw new Error('not yet')
    state.notes.push(cx.from)
  })
  await e.ask(
    'x',
    Run,
    script((_state, cx) => cx.send(counter('y'), Run, fragile)),
  )
  await e.w.advance(10_000)
  const [timer] = (await e.outcome(e.get('y').inspect())).timers
  assert.equal([timer.failures, timer.error], [4, 'counter/y threw in RUN: not yet'])
  isBroken = false
  await e.restart()
  await e.w.advance(20_000)
  assert.equal((await e.outcome(e.get('y').state())).notes, [counter('x')])
  await e.w.stop()
})

test('an idle entity leaves memory, and its reminder wakes it on time', async () => {
  const e = await entityWorld([Counter], { idleMs: 10_000 })
  const ring = script((_state, cx) => cx.send(e.probe.pid, Note, cx.now()))
  const dueMs = e.w.clock.now() + 60_000
  const remind = (_state, cx) => {
    cx.remind('ring', dueMs - cx.now(), Run, ring)
    cx.remind('cancelled', 1000, Run, ring)
    cx.cancel('cancelled')
  }
  await e.ask('x', Run, script(remind))
  await e.w.advance(30_000)
  assert.is(await active(e), 0)
  await e.w.advance(60_000)
  assert.equal(
    e.probe.take('NOTE').map(({ body }) => Math.round(body - dueMs)),
    [0],
  )
  await e.w.stop()
})

test('entities leave memory early when they need too much of it', async () => {
  const e = await entityWorld([Counter], { activeBytes: 100_000 })
  for (let n = 0; n < 200; n++) await e.ask(`${n}`, Add, { by: n })
  assert.ok((await active(e)) <= 50)
  assert.is(await e.ask('1', Get), 1)
  await e.w.stop()
})

test('a held request is answered by a later turn, also after a crash', async () => {
  const e = await entityWorld([Counter])
  const waiting = e.get('x').ask(
    Run,
    script((state, cx) => state.notes.push(cx.hold())),
  )
  await e.w.advance(1000)
  await e.restart()
  await e.w.advance(12_000)
  await e.ask(
    'x',
    Run,
    script((state, cx) => cx.answer(state.notes.pop(), 'at last')),
  )
  assert.is(await e.outcome(waiting), 'at last')
  assert.equal((await e.outcome(e.get('x').state())).notes, [])
  await e.w.stop()
})

test('the removal of an entity ends the requests that it holds', async () => {
  const e = await entityWorld([Counter])
  const hold = script((_state, cx) => cx.hold())
  const waiting = e
    .get('x')
    .ask(Run, hold, { key: 'k' })
    .catch(({ code }) => code)
  await e.w.advance(1000)
  await e.outcome(e.get('x').remove())
  assert.equal(
    [await e.outcome(waiting), await e.ask('x', Run, hold, { key: 'k' })],
    ['ACTOR_DIED', 'ACTOR_DIED'],
  )
  await e.w.stop()
})

test('a request ends with its time-out or its signal', async () => {
  const e = await entityWorld([Counter])
  const hold = script((_state, cx) => cx.hold())
  assert.is(await e.ask('x', Run, hold, { timeoutMs: 500 }), 'TIMEOUT')
  const aborter = new AbortController()
  const aborted = e.get('x').ask(Run, hold, { signal: aborter.signal })
  aborter.abort(Object.assign(new Error(), { code: 'GONE' }))
  assert.is(await e.outcome(aborted), 'GONE')
  const others = await e.probe.turn((cx) => entitiesOf(cx, entity({ ...options, label: 'other' })))
  assert.is(await e.outcome(others.get('x').ask(Get, {}, { timeoutMs: 2000 })), 'NO_ACTOR')
  await e.w.stop()
})

test('entities spread over the nodes, and only those of a node that goes move', async () => {
  const e = await entityWorld([Counter], { names: ['a', 'b', 'c', 'd'] })
  const ids = Array.from({ length: 200 }, (_, n) => `${n}`)
  const places = () => e.w.run(Promise.all(ids.map(async (id) => (await e.get(id).inspect()).node)))
  await e.w.run(Promise.all(ids.map((id) => e.get(id).ask(Add, { by: 1 }))))
  const before = await places()
  for (const node of 'abcd') assert.ok(before.filter((each) => each === node).length > 30)
  await e.w.run(e.nodes.get('a').stop())
  const after = await places()
  assert.ok(after.every((node, at) => node !== 'a' && (before[at] === 'a' || before[at] === node)))
  await e.start('a')
  await e.w.advance(10_000)
  assert.equal(await places(), before)
  assert.equal(
    await e.w.run(Promise.all(ids.map((id) => e.get(id).ask(Get, {})))),
    ids.map(() => 1),
  )
  await e.w.stop()
})

test('a new version migrates old states, and an old one leaves new states untouched', async () => {
  const e = await entityWorld([Counter])
  for (const id of ['changed', 'read', 'odd']) await e.ask(id, Add, { by: id === 'odd' ? 1 : 2 })
  const migrate = (old, version) => {
    if (old.total % 2 === 1) throw new Error('an odd total')
    return { ...old, total: old.total * 100 + version }
  }
  await e.restart('a', [entity({ ...options, version: 2, migrate })])
  assert.equal([await e.ask('changed', Add, { by: 1 }), await e.ask('read', Get)], [202, 201])
  assert.is(await e.ask('odd', Add, { by: 1 }), 'ENTITY_UNREADABLE')
  assert.match((await e.outcome(e.get('odd').inspect())).problem, 'an odd total')
  await e.restart('a', [Counter])
  assert.equal([await e.ask('odd', Get), await e.ask('read', Get)], [1, 2])
  assert.is(await e.ask('changed', Get), 'ENTITY_UNREADABLE')
  await e.w.stop()
})

test('during an update, a state that is too new for its node is served by a newer one', async () => {
  const e = await entityWorld([Counter], three)
  const { node } = await e.outcome(e.get('x').inspect())
  const newer = [entity({ ...options, version: 2 })]
  for (const other of three.names.filter((name) => name !== node)) {
    await e.restart(other, newer)
    await e.w.advance(10_000)
  }
  await e.w.crash(e.nodes.get(node))
  assert.is(await e.ask('x', Add, { by: 1 }), 1)
  await e.start(node)
  await e.w.advance(10_000)
  assert.is(await e.ask('x', Add, { by: 1 }), 2)
  await e.w.stop()
})

test('a damaged record stops only its entity, until that is removed', async () => {
  const e = await entityWorld([Counter])
  const damaged = { name: '@entity/counter/x', value: Uint8Array.of(1), version: '' }
  await e.probe.ask(pid('state', 'a'), StoreVariable, damaged)
  assert.equal([await e.ask('x', Get), await e.ask('y', Get)], ['ENTITY_UNREADABLE', 0])
  await e.outcome(e.get('x').remove())
  assert.is(await e.ask('x', Add, { by: 1 }), 1)
  await e.w.stop()
})

test('a full state refuses new entities, and the others go on', async () => {
  const e = await entityWorld([Counter], { variablesMax: 2 })
  for (const id of 'xy') await e.ask(id, Add, { by: 1 })
  const outcomes = [...'xzyw'].map((id) =>
    e
      .get(id)
      .ask(Add, { by: 1 })
      .catch(({ code }) => code),
  )
  assert.equal(await e.w.run(Promise.all(outcomes)), [2, 'STATE_FULL', 2, 'STATE_FULL'])
  await e.w.stop()
})

test('no entity answers while its state is being restored', async () => {
  const e = await entityWorld([Counter])
  await e.probe.ask(pid('state', 'a'), StoreVariable, {
    name: RESTORING,
    value: new Uint8Array(),
    version: '',
  })
  const error = await e.w.run(
    e
      .get('x')
      .ask(Get, {}, { timeoutMs: 3000 })
      .catch((error) => error),
  )
  assert.match(error.message, 'its state is being restored')
  await e.w.stop()
})

test('nodes with separate states never share an entity', async () => {
  const w = world()
  for (const name of 'ab') await w.start(name, { children: [entities([Counter])] })
  const probe = await w.probe(await w.start('client'))
  await w.advance(3000)
  const add = async (service?: string) => {
    const counters = await probe.turn((cx) => entitiesOf(cx, Counter, { service }))
    return w.run(
      counters
        .get('x')
        .ask(Add, { by: 1 })
        .catch(({ code }) => code),
    )
  }
  assert.equal(
    [await add(), await add('a'), await add('b'), await add('a')],
    ['AMBIGUOUS', 1, 1, 2],
  )
  await w.stop()
})

test('a node whose own state has no quorum does not use the entities of another', async () => {
  const w = world()
  await w.start('other', { children: [entities([Counter])] })
  const node = await w.start('a', {
    children: [entities([Counter], { replicas: ['a', 'b', 'c'] })],
  })
  const counters = await (await w.probe(node)).turn((cx) => entitiesOf(cx, Counter))
  assert.is(
    await w.run(
      counters
        .get('x')
        .ask(Get, {})
        .catch(({ code }) => code),
    ),
    'NO_ACTOR',
  )
  await w.stop()
})

test('a wrong declaration is refused at once', () => {
  assert.throws(() => entity({ ...options, label: 'a/b' }), /label/)
  assert.throws(() => entity({ ...options, version: 0 }), /version/)
  assert.throws(() => entity({ ...options, messages: [Add] }), /the handler GET is not in/)
  assert.throws(() => entity({ ...options, handlers: {} }), /ADD has no handler/)
  assert.throws(() => entity({ ...options, init: undefined }), /needs a machine/)
  assert.throws(() => entities([Counter, entity(options)]), /two types/)
})

test.run()
