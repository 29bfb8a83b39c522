/** Entities that are XState machines: timers, invocations, children and deferring. */
import Type from 'typebox'
import {
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  raise,
  sendTo,
  setup,
  stopChild,
} from 'xstate'
import { entity } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { CommitVariables } from '../../protocol/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'
import { albumMachine } from './xstate/album.ts'
import album from './xstate/album-format-5.json' with { type: 'json' }

const test = suite('entities that are machines')

const Empty = Type.Object({})
const [Open, Pay, Ship] = ['OPEN', 'PAY', 'SHIP'].map((name) => message(name, 'A step.', Empty))
const messages = [Open, Pay, Ship]
const order = (machine, more = {}) =>
  entity({ label: 'order', messages, machine, answer: ({ value }) => value, ...more })
const stateOf = async (e, id = 'x') => e.outcome(e.get(id).state())

const expiring = (delayMs: number) =>
  createMachine({
    initial: 'new',
    states: {
      new: { on: { OPEN: 'open' } },
      open: { on: { PAY: 'paid' }, after: { [delayMs]: 'expired' } },
      paid: { type: 'final' },
      expired: {},
    },
  })

test('a plain machine accepts what it has a transition for, and keeps its final state', async () => {
  const e = await entityWorld([order(expiring(60_000))])
  assert.equal([await e.ask('x', Pay), await stateOf(e)], ['NOT_ACCEPTED', undefined])
  assert.equal([await e.ask('x', Open), await e.ask('x', Pay)], ['open', 'paid'])
  await e.restart()
  assert.is(await e.ask('x', Open), 'NOT_ACCEPTED')
  assert.equal((await e.outcome(e.get('x').inspect())).timers, [])
  await e.w.stop()
})

test('a timer keeps its deadline through a crash, and an overdue one fires before any request', async () => {
  const e = await entityWorld([order(expiring(60_000))])
  await e.ask('x', Open)
  await e.w.advance(30_000)
  await e.ask('y', Open)
  await e.restart()
  await e.w.advance(29_000)
  assert.is((await stateOf(e)).value, 'open')
  await e.w.advance(2_000)
  assert.is((await stateOf(e)).value, 'expired')
  await e.w.crash(e.nodes.get('a'))
  await e.w.advance(600_000)
  await e.start('a')
  assert.is(await e.ask('y', Pay), 'NOT_ACCEPTED')
  await e.w.stop()
})

test('a changed delay counts from when its state was entered', async () => {
  const e = await entityWorld([order(expiring(60_000))])
  await e.ask('x', Open)
  await e.restart('a', [order(expiring(100_000))])
  await e.w.advance(99_000)
  assert.is((await stateOf(e)).value, 'open')
  await e.w.advance(2_000)
  assert.is((await stateOf(e)).value, 'expired')
  await e.w.stop()
})

const count = assign({ fired: ({ context }) => context.fired + 1 })
const waiting = (name: string, state, { stay = 60_000, ...more } = {}) =>
  createMachine(
    {
      context: { fired: 0 },
      initial: 'new',
      states: { new: { on: { OPEN: name } }, [name]: state, expired: {} },
      ...more,
    },
    { delays: { stay } },
  )

test('timers keep their start through new ids, names and delays, and none fires again', async () => {
  const after = { 1000: { actions: count }, stay: 'expired' }
  const migrate = (old) => ({ ...old, value: 'unpaid' })
  const child = {
    invoke: {
      src: createMachine({
        initial: 'on',
        states: { on: { after: { 60000: 'off' } }, off: { type: 'final' } },
      }),
      onDone: 'expired',
    },
    after: { 1000: { actions: count } },
  }
  for (const [newer, dueMs, older = { after }] of [
    [order(waiting('open', { after }, { id: 'order' })), 60_000],
    [order(waiting('open', { after, id: 'parked' })), 60_000],
    [order(waiting('open', { after })), 60_000, { after, id: 'parked' }],
    [order(waiting('unpaid', { after }), { version: 2, migrate }), 60_000],
    [order(waiting('open', { after }, { stay: 100_000 })), 100_000],
    [order(waiting('open', { after }, { stay: () => 100_000 })), 60_000],
    [order(waiting('open', { after: { 2000: { actions: count }, 50000: 'expired' } })), 50_000],
    [order(waiting('open', child, { id: 'order' })), 60_000, child],
  ]) {
    const e = await entityWorld([order(waiting('open', older))])
    await e.ask('x', Open)
    await e.w.advance(30_000)
    await e.restart('a', [newer])
    await e.w.advance(dueMs - 32_000)
    assert.is.not((await stateOf(e)).value, 'expired')
    await e.w.advance(3_000)
    assert.equal(await stateOf(e), { status: 'active', value: 'expired', context: { fired: 1 } })
    await e.w.stop()
  }
})

test('a new id of a machine keeps its history, and repeats no finished promise', async () => {
  const machineOf = (id?: string) =>
    createMachine({
      id,
      context: { fired: 0 },
      initial: 'working',
      states: {
        working: {
          initial: 'first',
          states: { first: { on: { OPEN: 'second' } }, second: {}, last: { type: 'history' } },
          on: { PAY: 'paused' },
        },
        paused: {
          invoke: { src: fromPromise(async () => {}), onDone: { actions: count } },
          on: { SHIP: 'working.last' },
        },
      },
    })
  const e = await entityWorld([order(machineOf())])
  for (const step of [Open, Pay]) await e.ask('x', step)
  await e.w.advance(1000)
  await e.restart('a', [order(machineOf('order'), { version: 2 })])
  await stateOf(e)
  await e.w.advance(1000)
  assert.equal(
    [await e.ask('x', Ship), (await stateOf(e)).context.fired],
    [{ working: 'second' }, 1],
  )
  await e.w.stop()
})

test('a timer without a target fires once, however often its entity is loaded', async () => {
  const machine = createMachine({
    context: { fired: 0 },
    on: { OPEN: { actions: () => {} } },
    after: { 1000: { actions: count } },
  })
  const e = await entityWorld([order(machine)])
  await e.ask('x', Open)
  for (let round = 0; round < 3; round++) {
    await e.w.advance(5000)
    assert.is((await stateOf(e)).context.fired, 1)
    await e.restart()
  }
  await e.w.stop()
})

test('a state that a new version lacks stops its entity, unless it is migrated', async () => {
  const e = await entityWorld([order(expiring(600_000))])
  await e.ask('x', Open)
  const renamed = createMachine({
    initial: 'unpaid',
    states: { unpaid: { on: { PAY: 'paid' } }, paid: {} },
  })
  await e.restart('a', [order(renamed)])
  assert.is(await e.ask('x', Pay), 'ENTITY_UNREADABLE')
  const migrate = (old) => ({ ...old, value: 'unpaid' })
  await e.restart('a', [order(renamed, { version: 2, migrate })])
  assert.is(await e.ask('x', Pay), 'paid')
  await e.w.stop()
})

/** An order that charges a card. The test settles each call. */
function charging(onError?: string) {
  const calls = []
  const charge = fromPromise(
    ({ input, signal }) =>
      new Promise((resolve, reject) => calls.push({ input, signal, resolve, reject })),
  )
  const machine = setup({ actors: { charge } }).createMachine({
    context: ({ input }) => ({ cx: input.cx }),
    initial: 'open',
    states: {
      open: {
        on: {
          PAY: {
            target: 'charging',
            actions: assign({ asked: ({ context }) => context.cx.hold() }),
          },
        },
      },
      charging: {
        meta: { defers: ['SHIP'] },
        on: { OPEN: 'open' },
        invoke: {
          src: 'charge',
          input: ({ context }) => ({ key: context.cx.newId() }),
          onDone: {
            target: 'paid',
            actions: ({ context, event }) => context.cx.answer(context.asked, event.output),
          },
          ...(onError && {
            onError: { target: onError, actions: assign({ error: ({ event }) => event.error }) },
          }),
        },
      },
      paid: { on: { SHIP: 'shipped' } },
      shipped: {},
    },
  })
  return { calls, type: order(machine) }
}

test('an invoked promise runs again after a crash, with the same input, and answers the request', async () => {
  const { calls, type } = charging()
  const e = await entityWorld([type])
  const paying = e.get('x').ask(Pay, {})
  await e.w.advance(8000)
  assert.is(calls.length, 1)
  await e.restart()
  await e.w.advance(8000)
  assert.equal(
    calls.map(({ input }) => input),
    [calls[0].input, calls[0].input],
  )
  calls[0].resolve('too late')
  calls[1].resolve('receipt')
  assert.is(await e.outcome(paying), 'receipt')
  await e.w.stop()
})

test('a promise resumes without any request, and is aborted when its state is left', async () => {
  const { calls, type } = charging()
  const e = await entityWorld([type])
  await e.ask('x', Pay, {}, { timeoutMs: 1000 })
  await e.restart()
  await e.w.advance(8000)
  assert.equal([calls.length, calls[1].signal.aborted], [2, false])
  await e.ask('x', Open)
  assert.ok(calls[1].signal.aborted)
  await e.w.stop()
})

test('a new version keeps the promise of a renamed state, and starts one that it adds', async () => {
  const inputs = []
  const actors = {
    slow: fromPromise(() => new Promise(() => {})),
    quick: fromPromise(async ({ input }) => inputs.push(input)),
  }
  const machineOf = (name: string, logic, input: string, packing = {}) =>
    setup({ actors: { charge: logic } }).createMachine({
      initial: 'open',
      states: {
        open: { on: { PAY: name, SHIP: 'packing' } },
        [name]: { invoke: { src: 'charge', input, onDone: 'done' } },
        packing,
        done: {},
      },
    })
  const e = await entityWorld([order(machineOf('waiting', actors.slow, 'first key'))])
  await e.ask('x', Pay)
  await e.ask('y', Ship)
  const added = { invoke: { src: actors.quick, input: () => 'added', onDone: 'done' } }
  const migrate = (old) => ({ ...old, value: old.value === 'waiting' ? 'charging' : old.value })
  await e.restart('a', [
    order(machineOf('charging', actors.quick, 'second key', added), { version: 2, migrate }),
  ])
  await e.w.advance(8000)
  await stateOf(e, 'y')
  await e.w.advance(1000)
  assert.equal(
    [(await stateOf(e)).value, (await stateOf(e, 'y')).value, inputs],
    ['done', 'done', ['first key', 'added']],
  )
  await e.w.stop()
})

test('a result goes to its own invoke, although another is put before it', async () => {
  const never = fromPromise(() => new Promise(() => {}))
  const machineOf = (charge, ...before) =>
    setup({ actors: { charge, mail: never } }).createMachine({
      initial: 'open',
      states: {
        open: { on: { PAY: 'busy' } },
        busy: { invoke: [...before, { src: 'charge', onDone: 'charged' }] },
        mailed: {},
        charged: {},
      },
    })
  const e = await entityWorld([order(machineOf(never))])
  await e.ask('x', Pay)
  const newer = machineOf(
    fromPromise(async () => {}),
    { src: 'mail', onDone: 'mailed' },
  )
  await e.restart('a', [order(newer)])
  assert.is(await stateOf(e), 'ENTITY_UNREADABLE')
  await e.restart('a', [order(newer, { version: 2 })])
  await e.w.advance(8000)
  assert.is((await stateOf(e)).value, 'charged')
  await e.w.stop()
})

test('invokes that cannot be told apart stop the entity, and those with ids can', async () => {
  const inputs = []
  const pending = () => fromPromise(({ input }) => new Promise(() => inputs.push(input)))
  const machineOf = (...invoke) =>
    setup({ actors: { call: pending() } }).createMachine({
      initial: 'open',
      states: {
        open: { on: { PAY: 'busy' } },
        busy: { invoke, on: { OPEN: { actions: stopChild('a') } } },
      },
    })
  const child = (id: string) => ({ src: createMachine({ id, invoke: { src: pending() } }) })
  const inline = { src: pending() }
  const named = { src: 'call' }
  for (const twins of [[inline, inline], [named, named], [{ src: machineOf(inline, inline) }]])
    assert.throws(() => order(machineOf(...twins)), /give each invoke of the state .*busy an id/)
  for (const [before, after, expected] of [
    [[inline], [inline, { ...inline, id: 'b' }], 'ENTITY_UNREADABLE'],
    [[named], [named, { ...named, id: 'b' }], 'ENTITY_UNREADABLE'],
    [[{ ...named, id: 'a' }], [{ ...named, id: 'b' }], 'ENTITY_UNREADABLE'],
    [[child('one')], [child('two')], 'ENTITY_UNREADABLE'],
    [[], [child('one')], 'ENTITY_UNREADABLE'],
    [
      [
        { ...inline, input: 1 },
        { ...named, input: 2 },
      ],
      [named, inline],
      [1, 2],
    ],
    [[{ ...named, input: 1 }], [{ ...named, id: 'a', input: 2 }], [1]],
    [
      [{ ...inline, id: 'a', input: 1 }],
      [
        { ...inline, id: 'b', input: 2 },
        { ...inline, id: 'a' },
      ],
      [1, 2],
    ],
  ]) {
    const e = await entityWorld([order(machineOf(...before))])
    await e.ask('x', Pay)
    await e.restart('a', [order(machineOf(...after), { version: 2 })])
    inputs.length = 0
    const state = await stateOf(e)
    await e.w.advance(1000)
    assert.equal(state.value === 'busy' ? inputs.sort() : state, expected)
    await e.w.stop()
  }

  const e = await entityWorld([order(machineOf({ ...named, id: 'a' }))])
  for (const step of [Pay, Open, Open]) await e.ask('x', step)
  await e.restart()
  assert.equal(
    [(await stateOf(e)).value, (await e.outcome(e.get('x').inspect())).invocations],
    ['busy', 0],
  )
  await e.w.stop()
})

test('a rejection reaches onError, and without that the promise runs again', async () => {
  for (const onError of ['open', undefined]) {
    const { calls, type } = charging(onError)
    const e = await entityWorld([type])
    await e.ask('x', Pay, {}, { timeoutMs: 1000 })
    calls[0].reject(new Error('declined'))
    await e.w.advance(3000)
    const { value, context } = await stateOf(e)
    const expected = onError ? ['open', 'declined', 1] : ['charging', undefined, 2]
    assert.equal([value, context.error?.message, calls.length], expected)
    await e.w.stop()
  }
})

test('a deferred request or message waits for a state that takes it', async () => {
  const { calls, type } = charging()
  const send = (_state, _body, cx) => cx.send({ entity: 'order', id: 'y' }, Ship, {})
  const Clerk = entity({
    label: 'clerk',
    messages: [Ship],
    init: () => ({}),
    handlers: { SHIP: send },
  })
  const e = await entityWorld([type, Clerk])
  for (const id of 'xy') await e.ask(id, Pay, {}, { timeoutMs: 1000 })
  const shipping = e.get('x').ask(Ship, {})
  await e.outcome(e.handles[1].get('ann').ask(Ship, {}))
  await e.w.advance(12_000)
  assert.equal((await e.outcome(e.get('y').inspect())).deferred, ['SHIP'])
  await e.restart()
  await e.w.advance(8000)
  for (const { resolve } of calls.slice(2)) resolve('receipt')
  assert.equal([await e.outcome(shipping), (await stateOf(e, 'y')).value], ['shipped', 'shipped'])
  await e.w.stop()
})

test('a deferred request whose caller has given up has no effect', async () => {
  const { calls, type } = charging()
  const e = await entityWorld([type])
  await e.ask('x', Pay, {}, { timeoutMs: 1000 })
  assert.is(await e.ask('x', Ship, {}, { timeoutMs: 1000 }), 'TIMEOUT')
  await e.w.advance(100)
  calls[0].resolve('receipt')
  await e.w.advance(1000)
  assert.is((await stateOf(e)).value, 'paid')
  await e.w.stop()
})

test('child machines keep their states and timers, and callbacks exchange events', async () => {
  const parcel = createMachine({
    initial: 'packed',
    states: { packed: { after: { 20000: 'sent' } }, sent: { type: 'final' } },
  })
  const echo = fromCallback(({ receive, sendBack }) => receive(() => sendBack({ type: 'echo' })))
  const count = (name: string) => assign({ [name]: ({ context }) => context[name] + 1 })
  const machine = setup({ actors: { parcel, echo } }).createMachine({
    context: { echoes: 0, snapshots: 0 },
    invoke: { id: 'echo', src: 'echo' },
    on: { PAY: { actions: sendTo('echo', { type: 'call' }) }, echo: { actions: count('echoes') } },
    initial: 'shipping',
    states: {
      shipping: {
        invoke: { src: 'parcel', onDone: 'shipped', onSnapshot: { actions: count('snapshots') } },
      },
      shipped: {},
    },
  })
  const e = await entityWorld([order(machine)])
  await e.ask('x', Pay)
  await e.w.advance(1000)
  await e.restart()
  await e.ask('x', Pay)
  await e.w.advance(20_000)
  const { value, context } = await stateOf(e)
  assert.equal([value, context], ['shipped', { echoes: 2, snapshots: 1 }])
  await e.w.stop()
})

test('a child keeps the reference to its parent, and a history state its memory', async () => {
  const courier = createMachine({
    context: ({ input }) => input,
    after: { 10000: { actions: sendTo(({ context }) => context.parent, { type: 'resume' }) } },
  })
  const machine = createMachine({
    initial: 'working',
    states: {
      working: {
        initial: 'first',
        states: { first: { on: { OPEN: 'second' } }, second: {}, last: { type: 'history' } },
        on: { PAY: 'paused' },
      },
      paused: {
        invoke: { src: courier, input: ({ self }) => ({ parent: self }) },
        on: { resume: 'working.last' },
      },
    },
  })
  const e = await entityWorld([order(machine)])
  assert.equal([await e.ask('x', Open), await e.ask('x', Pay)], [{ working: 'second' }, 'paused'])
  await e.restart('a', [order(machine, { version: 2, migrate: (old) => old })])
  await e.w.advance(11_000)
  assert.equal((await stateOf(e)).value, { working: 'second' })
  await e.w.stop()
})

test('an invoked promise can ask another entity', async () => {
  const Stock = entity({
    label: 'stock',
    messages: [Ship],
    init: () => ({ left: 5 }),
    handlers: { SHIP: (state, _body, cx) => cx.reply(--state.left) },
  })
  const reserve = fromPromise(({ input: { cx } }) =>
    cx.ask({ entity: 'stock', id: 's' }, Ship, {}, { key: cx.id }),
  )
  const machine = createMachine({
    context: ({ input }) => ({ cx: input.cx }),
    initial: 'new',
    states: {
      new: { on: { OPEN: 'reserving' } },
      reserving: {
        invoke: {
          src: reserve,
          input: ({ context }) => context,
          onDone: { target: 'reserved', actions: assign({ left: ({ event }) => event.output }) },
        },
      },
      reserved: {},
    },
  })
  const e = await entityWorld([order(machine), Stock], { names: ['a', 'b', 'c'] })
  await e.ask('x', Open)
  await e.w.advance(1000)
  assert.equal(await stateOf(e), { status: 'active', value: 'reserved', context: { left: 4 } })
  await e.w.stop()
})

test('timers with one deadline all fire in their order, also if they share an id', async () => {
  const ring = (id: string, word: string) => raise({ type: 'ring', word }, { id, delay: 1000 })
  const machine = createMachine({
    context: { words: '' },
    on: {
      OPEN: { actions: [ring('bell', 'a'), ring('bell', 'b'), ring('gong', 'c')] },
      ring: { actions: assign({ words: ({ context, event }) => context.words + event.word }) },
    },
  })
  const e = await entityWorld([order(machine)])
  await e.ask('x', Open)
  await e.w.advance(2000)
  assert.is((await stateOf(e)).context.words, 'abc')
  await e.w.stop()
})

test('a guard runs once for each message', async () => {
  let calls = 0
  const machine = createMachine({ on: { PAY: { guard: () => ++calls === 1, actions: () => {} } } })
  const e = await entityWorld([order(machine)])
  assert.equal([await e.ask('x', Pay), await e.ask('x', Pay), calls], [{}, 'NOT_ACCEPTED', 2])
  await e.w.stop()
})

test('children that are stored in format 5 go on, also with a changed definition', async () => {
  const [Add, List] = ['ADD', 'LIST'].map((name) => message(name, 'A step.', Type.Unknown()))
  const inputs = []
  const upload = ({ input }) => new Promise(() => inputs.push(input))
  const typeOf = (id?: string) =>
    entity({ label: 'album', messages: [Add, List], machine: albumMachine(upload, id) })
  const e = await entityWorld([typeOf()])
  const store = [{ name: '@entity/album/x', value: Buffer.from(album.record, 'base64') }]
  await e.probe.ask(pid('state', 'a'), CommitVariables, { expect: [], store })
  await e.ask('x', Add, '1.renamed')
  await e.restart('a', [typeOf('renamed')])
  await e.ask('x', List)
  assert.equal((await stateOf(e)).context.names, ['cover.jpg', '001.jpg', '1.renamed'])
  assert.equal(inputs, ['a key', 'a key'])
  await e.w.stop()
})

test('entities do not share a context that is written as an object', async () => {
  const machine = createMachine({ context: { items: [] } })
  const e = await entityWorld([
    order(machine, { handlers: { PAY: ({ items }, _body, cx) => cx.reply(items.push(1)) } }),
  ])
  assert.equal([await e.ask('x', Pay), await e.ask('x', Pay), await e.ask('y', Pay)], [1, 2, 1])
  await e.w.stop()
})

test('a child that is spawned without a name is refused', async () => {
  const spawning = assign({ child: ({ spawn }) => spawn(createMachine({})) })
  const e = await entityWorld([order(createMachine({ on: { OPEN: { actions: spawning } } }))])
  assert.match(
    await e.w.run(
      e
        .get('x')
        .ask(Open, {})
        .catch(({ message }) => message),
    ),
    /inline.* actor cannot be/,
  )
  await e.w.stop()
})

test('a loop or a missing answer fails only its turn', async () => {
  const Count = message('COUNT', 'Counts.', Empty, Type.Integer())
  const machine = createMachine({
    initial: 'calm',
    states: {
      calm: {
        on: {
          OPEN: 'there',
          COUNT: 'counted',
        },
      },
      there: { always: 'back' },
      back: { always: 'there' },
      counted: {},
    },
  })
  const e = await entityWorld([entity({ label: 'order', messages: [Open, Count], machine })])
  for (const [request, expected] of [
    [Open, /100000 steps/],
    [Count, /did not reply/],
  ])
    assert.match(
      await e.w.run(
        e
          .get('x')
          .ask(request, {})
          .catch(({ message }) => message),
      ),
      expected,
    )
  assert.is(await stateOf(e), undefined)
  await e.w.stop()
})

for (const [form, persist, restore] of [
  ['an object without a status', (count) => ({ count }), ({ count }) => count],
  ['a status of its own', (count) => ({ status: 'done', count }), ({ count }) => count],
  ['a string', JSON.stringify, JSON.parse],
  ['null', (count) => (count === 1 ? null : count), (count) => count ?? 1],
])
  test(`custom logic that persists ${form} goes on taking events`, async () => {
    const src = {
      getInitialSnapshot: () => ({ status: 'active', count: 0 }),
      transition: ({ count }) => ({ status: 'active', count: count + 1 }),
      getPersistedSnapshot: ({ count }) => persist(count),
      restoreSnapshot: (stored) => ({ status: 'active', count: restore(stored) }),
    }
    const on = { PAY: { actions: sendTo('counter', { type: 'add' }) } }
    const machine = createMachine({ invoke: { id: 'counter', src }, on })
    const answer = ({ children }) => children.counter.getSnapshot().count
    const e = await entityWorld([order(machine, { answer })])
    assert.is(await e.ask('x', Pay), 1)
    await e.restart('a', [order(machine, { answer, version: 2 })])
    assert.equal([await e.ask('x', Pay), await e.ask('x', Pay)], [2, 3])
    await e.w.stop()
  })

test('an unknown option and system.inspect cause warnings, but no failure', async () => {
  const actions = ({ system }) => system.inspect(() => {}).unsubscribe()
  const machine = createMachine({ on: { PAY: { actions } } })
  const e = await entityWorld([order(machine, { migrateMessage: {} })])
  assert.equal(await e.ask('x', Pay), {})
  assert.match(JSON.stringify(e.w.troubles('a')), /unknown option migrateMessage.*system.inspect/)
  await e.w.stop()
})

test.run()
