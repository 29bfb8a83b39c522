import Type from 'typebox'
import { assign, createMachine, emit } from 'xstate'
import { entity } from '../../actors/entities/index.ts'
import { DescribeHost } from '../../protocol/entities.ts'
import { message } from '../../protocol/message.ts'
import { CommitVariables, FetchVariable } from '../../protocol/state.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('watching entities')

const count = [
  assign({ n: ({ context }) => context.n + 1 }),
  emit(({ context, event }) => ({ type: 'counted', n: context.n, padding: event.padding })),
]
const fail = () => assert.unreachable('on purpose')
const machine = createMachine({
  context: { n: 0, secret: '' },
  initial: 'counting',
  states: { counting: { on: { END: 'ended' } }, paused: {}, ended: { type: 'final' } },
  on: {
    ADD: { actions: count },
    FAIL: { actions: [...count, fail] },
    HIDE: { actions: assign({ secret: 'changed' }) },
    RING: { actions: emit({ type: 'rang' }) },
  },
})
const Counter = entity(machine, { label: 'counter', view: ({ context }) => context.n })
const upTo = (length) => Array.from({ length }, (_, index) => index + 1)
const numbersIn = (updates) => updates.flatMap(({ emitted }) => emitted.map(({ n }) => n))

async function collect(updates, seen = []) {
  for await (const update of updates) seen.push(update)
  return seen
}

async function started(options = {}) {
  const e = await entityWorld([Counter], options)
  const counter = e.get('x')
  await e.w.run(counter.create())
  const send = (type, fields = {}) => e.outcome(counter.send({ type, ...fields }))
  return { ...e, counter, send }
}

test('a watcher sees each committed view and event, also a removal, until the machine ends', async () => {
  const { w, counter, send } = await started()
  const seen = collect(counter.watch())
  await w.advance(20_000)
  for (const type of ['ADD', 'FAIL', 'HIDE', 'RING']) await send(type)
  await w.run(counter.remove())
  await w.run(counter.create())
  await send('END')
  assert.equal(
    (await w.run(seen)).map(({ state, active, emitted }) => [
      state,
      ...active,
      ...emitted.map(({ type }) => type),
    ]),
    [
      [0, 'counting'],
      [1, 'counting', 'counted'],
      [1, 'counting', 'rang'],
      [undefined],
      [0, 'counting'],
      [0, 'ended'],
    ],
  )
  await w.stop()
})

test('watchers get each event once while their entity crashes and moves', async () => {
  const { w, counter, send, nodes, start } = await started({ names: ['a', 'b', 'c'] })
  const watchers = upTo(20).map(() => collect(counter.watch()))
  for (const _ of upTo(3)) {
    const { node } = await w.run(counter.inspect())
    await send('ADD')
    await w.crash(nodes.get(node))
    await send('ADD')
    await start(node)
    await w.advance(10_000)
  }
  await send('END')
  for (const seen of await w.run(Promise.all(watchers))) {
    assert.equal(numbersIn(seen), upTo(6))
    assert.not.ok(seen.some(({ hasMissed }) => hasMissed))
  }
  await w.stop()
})

test('a watcher leaves a copy that is out of date', async () => {
  const { w, counter, probe } = await started()
  const name = '@entity/counter/x'
  const { value } = (await probe.ask(pid('state', 'a'), FetchVariable, { name })).value
  await w.run(counter.send({ type: 'ADD' }))
  const restored = counter.waitFor((n) => n === 0, { timeoutMs: 20_000 })
  await w.advance(100)
  await probe.ask(pid('state', 'a'), CommitVariables, { store: [{ name, value }] })
  assert.is(await w.run(restored), 0)
  await w.stop()
})

test('a watcher outlasts a long outage, and a cursor continues after a crash', async () => {
  const { w, counter, send, nodes, start } = await started()
  const seen = []
  const ended = collect(counter.watch(), seen)
  await send('ADD')
  await w.advance(100)
  const after = seen.at(-1).cursor
  await send('ADD')
  await w.crash(nodes.get('a'))
  await w.advance(45_000)
  await start('a')
  await send('END')
  assert.equal(numbersIn(await w.run(ended)), [1, 2])
  assert.equal(numbersIn(await w.run(collect(counter.watch({ after })))), [2])
  await w.stop()
})

test('a slow watcher skips to the newest view, and is told if it has missed events', async () => {
  const { w, counter, send } = await started()
  const updates = counter.watch()
  const next = async () => (await w.run(updates.next())).value
  await next()
  for (const _ of upTo(30)) await send('ADD')
  const skipped = await next()
  assert.equal([skipped.state, numbersIn([skipped]), skipped.hasMissed], [30, upTo(30), false])
  for (const _ of upTo(20)) await send('ADD', { padding: 'x'.repeat(100_000) })
  const late = await next()
  assert.equal([late.state, numbersIn([late]), late.hasMissed], [50, [49, 50], true])
  await w.stop()
})

test('waitFor resolves with a view, or says why it never will', async () => {
  const { w, counter, send, outcome } = await started()
  const codeOf = (promise) => promise.catch(({ code }) => code)
  assert.is(await outcome(counter.waitFor('counting')), 0)
  const rang = counter.waitFor((_n, emitted) => emitted.some(({ type }) => type === 'rang'))
  await send('RING')
  assert.is(await outcome(rang), 0)
  assert.is(await outcome(counter.waitFor('paused', { timeoutMs: 40_000 })), 'TIMEOUT')
  assert.is(await outcome(counter.waitFor('misspelt')), 'THROWN')
  const removed = codeOf(counter.waitFor('paused'))
  await w.advance(100)
  await w.run(counter.remove())
  assert.is(await w.run(removed), 'ENTITY_ENDED')
  const finished = codeOf(counter.waitFor('paused'))
  await w.run(counter.create())
  await send('END')
  assert.is(await w.run(finished), 'ENTITY_ENDED')
  await w.stop()
})

test('a watch ends at once on an abort or a return, and its entity then leaves memory', async () => {
  const { w, counter, probe } = await started({ idleMs: 1_000 })
  const active = async () => (await probe.ask(pid('entities', 'a'), DescribeHost, {})).value.active
  const controller = new AbortController()
  const aborted = collect(counter.watch({ signal: controller.signal })).catch((reason) => reason)
  const updates = counter.watch()
  const returned = collect(updates)
  await w.advance(9_000)
  controller.abort('enough')
  assert.is(await aborted, 'enough')
  assert.is(await active(), 1)
  await updates.return()
  assert.is((await returned).length, 1)
  await w.advance(10_000)
  assert.is(await active(), 0)
  await w.stop()
})

test('a table can be watched, and a view that throws fails only its watchers', async () => {
  const Put = message('PUT', 'For this test.', Type.Number())
  const handlers = { PUT: (state, n) => void Object.assign(state, { n }) }
  const view = ({ n }) => (n < 0 ? fail() : n)
  const e = await entityWorld([
    entity({ label: 'cell', messages: [Put], init: () => ({}), handlers, view }),
  ])
  const large = e.get('x').waitFor((n) => n > 1)
  for (const n of [1, 2]) await e.ask('x', Put, n)
  assert.is(await e.outcome(large), 2)
  assert.is(await e.ask('x', Put, -1), undefined)
  assert.is(await e.outcome(e.get('x').watch().next()), 'ENTITY_FAILED')
  await e.w.stop()
})

test.run()
