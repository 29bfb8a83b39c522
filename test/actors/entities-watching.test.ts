import Type from 'typebox'
import { assign, createMachine, emit } from 'xstate'
import { entity, entityHandler } from '../../actors/entities/index.ts'
import { DescribeHost } from '../../protocol/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { CommitVariables, FetchVariable } from '../../protocol/state/index.ts'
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

test('watchers hear once of an outage, and of its end', async () => {
  const { w, counter, send } = await started()
  const heard = []
  const listeners = (name) => ({
    onOutage: ({ code }) => heard.push(`${name} ${code}`),
    onLive: () => heard.push(`${name} live`),
  })
  const ended = [
    collect(counter.watch(listeners('watch'))),
    counter.waitFor('ended', listeners('waitFor')),
  ]
  const thrown = collect(counter.watch({ onOutage: fail })).catch(() => 'thrown')
  const news = async (ms) => {
    await w.advance(ms)
    return heard.splice(0).sort()
  }
  assert.equal(await news(30_000), ['waitFor live', 'watch live'])
  w.broker.isolate('client')
  assert.equal(await news(11_000), ['waitFor TIMEOUT', 'watch TIMEOUT'])
  assert.equal(await news(100_000), [])
  w.broker.heal()
  assert.equal(await news(15_000), ['waitFor live', 'watch live'])
  await send('END')
  await w.run(Promise.all(ended))
  assert.is(await thrown, 'thrown')
  await w.stop()
})

test('a watcher waits while a reverted version cannot read its entity', async () => {
  const view = ({ context }) => context.n
  const newer = entity(machine, { label: 'counter', view, version: 2, migrate: (old) => old })
  const { w, counter, send, restart, outcome } = await started()
  const outages = []
  const seen = collect(counter.watch({ onOutage: ({ code }) => outages.push(code) }))
  await w.advance(100)
  await restart('a', [newer])
  await send('ADD')
  await w.advance(6000)
  await restart('a', [Counter])
  await w.advance(30_000)
  assert.is(await outcome(counter.state()), 'ENTITY_UNREADABLE')
  await w.advance(30_000)
  assert.is(outages.length, 1)
  await restart('a', [newer])
  await send('END')
  assert.equal(numbersIn(await w.run(seen)), [1])
  await w.stop()
})

/** A handler, and a function that opens a stream. That one's `news` are the events since it was last called. */
async function streaming() {
  const e = await started()
  const stop = new AbortController()
  const handle = entityHandler({
    routes: { counters: { entities: e.handles[0], read: true } },
    authorize: () => 'ann',
    onError() {},
    clock: e.w.clock,
    signal: stop.signal,
  })
  const open = async (ids, last = '') => {
    const url = `http://shop.test/watch?counters=${ids.join('&counters=')}&lastEventId=${last}`
    const { body, status } = await e.w.run(handle(new Request(url)))
    const chunks = []
    if (body !== null) void collect(body, chunks)
    const stream = {
      status,
      last,
      async news(ms = 1000) {
        for (let passed = 0; passed < ms; passed += 1000) await e.w.advance(1000)
        const text = Buffer.concat(chunks.splice(0)).toString()
        stream.last = [...text.matchAll(/^id: (.*)/gm)].at(-1)?.[1] ?? stream.last
        const events = [...text.matchAll(/event: (.*)\ndata: (.*)/g)]
        return events.map(([, event, data]) => `${event} ${JSON.parse(data).id}`).sort()
      },
    }
    return stream
  }
  const end = () => {
    stop.abort()
    return e.w.stop()
  }
  return { ...e, open, end }
}

test('a stream says when it is cut off from its entity, and when it has recovered', async () => {
  const { w, open, end } = await streaming()
  const { news } = await open(['x'])
  assert.equal(await news(30_000), ['update x'])
  w.broker.isolate('client')
  assert.equal(await news(11_000), ['problem x'])
  w.broker.heal()
  assert.equal(await news(15_000), ['recovered x'])
  await end()
})

test('the id of an event hides only what its client has seen, whatever it follows next', async () => {
  const { w, get, send, open, end } = await streaming()
  for (const id of ['y', 'z']) await w.run(get(id).create())
  await send('END')
  const first = await open(['x', 'y'])
  assert.equal(await first.news(), ['update x', 'update y'])
  const after = async (ids, last = first.last) => (await open(ids, last)).news()
  assert.equal(await after(['z', 'y']), ['update z'])
  assert.equal(await after(['y', 'z', 'x']), ['update z'])
  assert.equal(await after(['y']), [])
  assert.is((await open(['x'], first.last)).status, 204)
  await end()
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
