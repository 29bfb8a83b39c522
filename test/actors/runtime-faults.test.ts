/** Faults in an actor's own code end that actor, and nothing else. */
import Type from 'typebox'
import { assign, createMachine, raise, sendTo } from 'xstate'
import { message } from '../../protocol/schemas/message.ts'
import { type Behaviour, child, pid, statechart, table } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { Echo, worker } from '../support/actors.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: faults')
const Go = message('GO', 'Begins.', Type.Object({}), Type.Integer())
const faulty = pid('faulty', 'a')

/** Why the actor ends after GO. Its neighbour must still answer. */
async function endOf(behaviour: Behaviour<undefined>): Promise<string> {
  const w = world()
  const children = [child({ id: 'faulty', behaviour, args: undefined }), worker()]
  const probe = await w.probe(await w.start('a', { children }))
  await probe.turn((cx) => {
    cx.monitor(faulty)
    cx.send(faulty, Go, {})
  })
  await w.advance(10_000)
  assert.ok((await probe.ask(pid('worker', 'a'), Echo, { text: '' })).ok)
  await w.stop()
  return probe.take('@down')[0]?.body.reason.detail ?? 'it lives'
}

const tableWith = (GO, hooks = {}) =>
  table({ label: 'faulty', messages: [Go], init: () => ({}), handlers: { GO }, ...hooks })

const chartWith = (config, handlers = {}) =>
  statechart({
    label: 'faulty',
    messages: [Go],
    machine: createMachine({ meta: { accepts: ['GO'] }, ...config }),
    handlers,
  })

const fails = async () => {
  await null
  throw new Error('no database')
}

test('an async handler or hook that throws crashes only its actor', async () => {
  assert.match(await endOf(tableWith(fails)), 'no database')
  assert.match(await endOf(chartWith({}, { GO: fails })), 'no database')
  const monitors = (_state, _body, cx) => cx.monitor(pid('nobody', 'a'))
  for (const hook of ['admits', 'settled', 'down'])
    assert.match(await endOf(tableWith(monitors, { [hook]: fails })), 'no database')
})

test('an async handler that does not throw runs like any other', async () => {
  const calls = []
  assert.is(await endOf(tableWith(async () => void calls.push('GO'))), 'it lives')
  assert.equal(calls, ['GO'])
})

test('a promise that other code of the actor returns crashes it only by rejecting', async () => {
  const handlers = [
    () => fails(),
    (_state, _body, cx) => cx.after('later', 1, fails),
    (_state, _body, cx) => cx.ask(pid('worker', 'a'), Echo, { text: '' }, {}, fails),
    (_state, _body, cx) => cx.job(async () => 1, fails),
  ]
  for (const handler of handlers) assert.match(await endOf(tableWith(handler)), 'no database')
  assert.match(await endOf(chartWith({ on: { GO: { actions: fails } } })), 'no database')
  const invoke = { src: createMachine({ after: { 100: { actions: fails } } }) }
  assert.match(await endOf(chartWith({ invoke })), 'no database')
  assert.is(await endOf(tableWith(() => Promise.resolve())), 'it lives')
})

const again = { type: 'again' }
const loops = {
  always: { initial: 'a', states: { a: { always: 'b' }, b: { always: 'a' } } },
  raise: { entry: raise(again), on: { again: { actions: raise(again) } } },
  'cx.raise': {
    entry: ({ context }) => context.cx.raise(again),
    on: { again: { actions: ({ context }) => context.cx.raise(again) } },
  },
  onDone: {
    initial: 'a',
    states: { a: { type: 'final' } },
    onDone: { target: 'looping', reenter: true },
  },
  'an invoked machine': {
    invoke: {
      src: createMachine({
        entry: raise(again),
        on: { again: { actions: sendTo(({ self }) => self, again) } },
      }),
    },
  },
}

for (const [name, looping] of Object.entries(loops)) {
  test(`a machine that loops by ${name} crashes alone`, async () => {
    const chart = chartWith({
      context: ({ input }) => ({ cx: input.cx }),
      initial: 'idle',
      states: { idle: { on: { GO: 'looping' } }, looping },
    })
    assert.match(await endOf(chart), /more than 100000 steps in one turn/)
  })
}

test('a reply after the end of the handler is logged', async () => {
  const w = world()
  const behaviour = tableWith((_state, _body, cx) => void queueMicrotask(() => cx.reply(1)))
  const children = [child({ id: 'faulty', behaviour, args: undefined })]
  const probe = await w.probe(await w.start('a', { children }))
  await probe.turn((cx) => cx.ask(faulty, Go, {}, {}, () => undefined))
  await w.advance(10)
  assert.match(w.troubles('a')[0].message, 'Use cx.hold and cx.answer')
  await w.stop()
})

test('a machine needs neither cx nor state in its context', async () => {
  const w = world()
  const behaviour = chartWith(
    { context: { count: 0 }, after: { 10: { actions: assign({ count: 7 }) } } },
    { GO: ({ count }, _body, cx) => cx.reply(count) },
  )
  const children = [child({ id: 'faulty', behaviour, args: undefined })]
  const probe = await w.probe(await w.start('a', { children }))
  await w.advance(10)
  assert.equal(await probe.ask(faulty, Go, {}), { ok: true, value: 7 })
  assert.is((await probe.ask(faulty, Echo, { text: '' })).error.code, 'NOT_UNDERSTOOD')
  await w.stop()
})

test.run()
