import Type from 'typebox'
import { assign, fromPromise, setup } from 'xstate'
import {
  cxOf,
  entities,
  entitiesOf,
  entity,
  entityHandler,
  entityMetrics,
  entityRef,
  openEntities,
} from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { memoryLog } from '../../src/adapters/memory/memory-log.ts'
import { world } from '../../src/testing/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { outline, recordSpans } from '../support/spans.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('tracing of entities')
const recorder = recordSpans(test)
const { spans, inSpan, named } = recorder

const TRACE = '0af7651916cd43dd8448eb211c80319c'
const PARENT = 'b7ad6b7169203331'

/** An order is charged, and then tells its customer. */
async function shop({
  charge = async () => inSpan('provider'),
  bought = () => {},
  ...options
} = {}) {
  recorder.clear()
  const Customer = entity(
    setup({}).createMachine({
      context: { count: 0 },
      on: {
        BOUGHT: {
          actions: [
            ({ self }) => cxOf(self).log('info', 'bought'),
            assign({ count: ({ context }) => bought() ?? context.count + 1 }),
          ],
        },
      },
    }),
    { label: 'customer', autoCreate: true },
  )
  const machine = setup({ actors: { charge: fromPromise(() => charge()) } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { PAY: 'charging' } },
      charging: { invoke: { src: 'charge', onDone: 'paid' } },
      paid: {
        entry: ({ self }) =>
          entityRef(self, Customer, 'ann').send({ type: 'BOUGHT', card: 'secret' }),
        after: { 60000: { target: 'closed', actions: () => inSpan('closing') } },
      },
      closed: {},
    },
  })
  const events = { PAY: Type.Object({ card: Type.String() }) }
  const Order = entity(machine, {
    label: 'order',
    history: 5,
    autoCreate: true,
    events,
    view: (s) => s.value,
  })
  const all = await entityWorld([Order, Customer], { tracing: true, ...options })
  const { w, handles } = all
  const api = entityHandler({
    routes: { orders: { entities: handles[0], send: ['PAY'], read: true, history: () => true } },
    authorize: () => 'guest',
    clock: w.clock,
  })
  const pay = (flags = '01', headers = {}) =>
    api(
      new Request('http://shop/orders/o-1/PAY?token=secret', {
        method: 'POST',
        headers: { traceparent: `00-${TRACE}-${PARENT}-${flags}`, ...headers },
        body: '{"card": "secret"}',
      }),
    )
  const lines = (text: string) =>
    (options.names ?? ['a'])
      .flatMap((name) => w.ports(name).log.lines)
      .filter(({ message }) => message.includes(text))
  return { ...all, api, pay: (...args) => w.run(pay(...args)), payAtOnce: pay, lines }
}

const paid = [
  'POST /orders/{id}/PAY (server)',
  '  order/PAY (client)',
  '    order/PAY (server)',
  '      turn order/PAY',
  '        commit order',
  '        invoke order/charge',
  '          provider',
  '          turn order/done: charge',
  '            commit order',
  '            send customer/BOUGHT (producer)',
  '              process customer/BOUGHT (consumer)',
  '                commit customer',
]

test('one trace follows an HTTP request through turns, commits, a promise and mail', async () => {
  const { w, pay, lines } = await shop({ names: ['a', 'b', 'c'] })
  assert.is((await pay('01', { tracestate: 'vendor=1' })).status, 200)
  await w.advance(30_000)
  assert.equal(outline(spans), paid)
  assert.equal(
    [...new Set(spans.map(({ trace, state }) => `${trace} ${state}`))],
    [`${TRACE} vendor=1`],
  )
  assert.is(named('POST /orders/{id}/PAY')[0].parent, PARENT)
  const [processed] = named('process customer/BOUGHT')
  assert.is(named('invoke order/charge')[0].attributes['meseta.invocation.is_resumed'], false)
  assert.is(processed.attributes['meseta.sender'], 'order/o-1')
  assert.is(lines('bought')[0].fields.span_id, processed.id)
  assert.not.match(JSON.stringify(spans), /secret/)
  await w.stop()
})

test('a promise that a crash has cut short goes on in the same trace', async () => {
  let calls = 0
  const charge = async () => (calls++ === 0 ? new Promise(() => {}) : inSpan('provider'))
  const { w, pay, restart } = await shop({ charge })
  await pay()
  await w.advance(1000)
  await restart()
  await w.advance(30_000)
  const lost = spans.filter(({ attributes }) => attributes['meseta.invocation.is_aborted'])
  assert.equal([calls, outline(spans.filter((span) => !lost.includes(span)))], [2, paid])
  const resumed = named('invoke order/charge').at(-1)
  assert.equal(
    [resumed.attributes['meseta.invocation.is_resumed'], resumed.links],
    [true, [resumed.parent]],
  )
  await w.stop()
})

test('a message that fails stays in its trace across a crash, and each attempt links to its sending', async () => {
  let failures = 2
  const bought = () => {
    if (failures-- > 0) throw new Error('secret')
  }
  const { w, pay, restart, lines } = await shop({ bought })
  await pay()
  await w.until(() => failures === 1)
  await w.advance(100)
  await restart()
  await w.advance(30_000)
  const [{ id }] = named('send customer/BOUGHT')
  assert.equal(
    named('process customer/BOUGHT').map(({ parent, links, attributes }) => [
      [parent, ...links],
      attributes['meseta.attempt'],
      attributes['error.type'],
    ]),
    [
      [[id, id], 1, 'ENTITY_FAILED'],
      [[id, id], 2, 'ENTITY_FAILED'],
      [[id, id], 3, undefined],
    ],
  )
  assert.is(lines('secret')[0].fields.trace_id, TRACE)
  assert.not.match(JSON.stringify(spans), /secret/)
  await w.stop()
})

test('the next attempt of a promise links to the turn that started it, and to the one that failed', async () => {
  let calls = 0
  const charge = async () => calls++ > 0 || Promise.reject(new TypeError('secret'))
  const { w, pay } = await shop({ charge })
  await pay()
  await w.advance(30_000)
  const [first, second] = named('invoke order/charge')
  const [{ id }] = named('turn order/PAY')
  assert.equal([first.attributes['error.type'], first.links], ['TypeError', []])
  assert.equal([second.parent, second.links], [id, [id, first.id]])
  assert.not.match(JSON.stringify(spans), /secret/)
  await w.stop()
})

test('a timer begins a trace that links to the turn that set it, also across a crash', async () => {
  const { w, pay, restart } = await shop()
  await pay()
  await w.advance(5000)
  const [cause] = named('turn order/done: charge')
  recorder.clear()
  await restart()
  await w.advance(120_000)
  const name = 'timer order/after 60000 in paid'
  assert.equal(outline(spans), [name, '  closing', '  commit order'])
  assert.equal([named(name)[0].parent, named(name)[0].links], [undefined, [cause.id]])
  await w.stop()
})

test('a request that is not sampled makes no spans, not even in its promise or mail', async () => {
  const { w, pay, lines } = await shop()
  await pay('00')
  await w.advance(30_000)
  assert.equal([spans, lines('bought')[0].fields.trace_id], [[], TRACE])
  await w.stop()
})

test('a key matches whatever its trace, and a refusal has its code', async () => {
  const { w, pay } = await shop()
  const key = { 'idempotency-key': 'k' }
  await pay('00', key)
  assert.is((await pay('01', key)).status, 200)
  assert.is((await pay('01', { traceparent: 'nonsense' })).status, 409)
  await w.advance(1000)
  assert.equal(outline(spans), [
    'POST /orders/{id}/PAY (server)',
    '  order/PAY (client)',
    '    order/PAY (server)',
    'POST /orders/{id}/PAY (server)',
    '  order/PAY (client) NOT_ACCEPTED',
    '    order/PAY (server) NOT_ACCEPTED',
    '      turn order/PAY NOT_ACCEPTED',
    '        commit order',
  ])
  await w.stop()
})

test('below an instrumented server, the handler makes no second server span', async () => {
  const { w, api } = await shop()
  await w.run(inSpan('server', () => api(new Request('http://shop/orders/o-1'))))
  assert.equal(outline(spans).slice(0, 3), [
    'server',
    '  GET /orders/{id}',
    '    order/@watch (client)',
  ])
  await w.stop()
})

test('the span of a request is named by its route, and never by an id', async () => {
  const { w, api } = await shop()
  for (const path of ['orders/o-1/history', 'openapi.json', 'orders/o-1/nothing'])
    await w.run(api(new Request(`http://shop/${path}`)))
  assert.equal(
    spans.filter(({ parent }) => parent === undefined).map(({ name }) => name),
    ['GET /orders/{id}/history', 'GET /openapi.json', 'GET'],
  )
  await w.stop()
})

test('idle nodes and a watcher make no spans', async () => {
  const { w, get } = await shop({ names: ['a', 'b', 'c'] })
  const waited = get('o-1')
    .waitFor('paid', { timeoutMs: 30_000 })
    .catch(({ code }) => code)
  assert.is(await w.run(waited), 'TIMEOUT')
  assert.equal(spans, [])
  await w.stop()
})

test('the context counts toward no limit', async () => {
  const Fill = message('FILL', 'Fills it.', Type.Object({ bytes: Type.Integer() }))
  const Take = message('TAKE', 'Takes text.', Type.Object({ text: Type.String() }))
  const Box = entity({
    label: 'box',
    messages: [Fill, Take],
    init: () => ({ text: '' }),
    handlers: {
      FILL(state, { bytes }, cx) {
        state.text = 'x'.repeat(bytes)
        cx.remind('later', 1e9, Take, { text: '' })
        cx.send(cx.self, Take, { text: '' })
      },
      TAKE(state, _body, cx) {
        state.text += 'x'
        cx.cancel('none')
      },
    },
  })
  /** The largest state from which the entity still takes a message that makes it grow. */
  const largest = async (tracing: boolean) => {
    const { w, ask, get } = await entityWorld([Box], { tracing })
    let fits = 2 ** 20 - 256
    let tooMuch = 2 ** 20
    while (tooMuch - fits > 1) {
      const bytes = (fits + tooMuch) / 2
      await ask(`${bytes}`, Fill, { bytes })
      await w.advance(100)
      const { text = '' } = (await w.run(get(`${bytes}`).state())) ?? {}
      if (text.length > bytes) fits = bytes
      else tooMuch = bytes
    }
    await w.stop()
    return fits
  }
  const plain = await largest(false)
  assert.ok(plain > 2 ** 20 - 256)
  assert.is(await largest(true), plain)
})

test('without the option, nothing of a trace is stored or exported', async () => {
  const { w, payAtOnce, probe } = await shop({ tracing: false, names: ['a', 'b', 'c'] })
  let wire = ''
  await probe.turn((cx) => cx.subscribe('>', ({ data }) => (wire += Buffer.from(data))))
  await w.run(inSpan('outer', () => payAtOnce()))
  await w.advance(5000)
  assert.match(wire, 'BOUGHT')
  assert.not.match(wire, /00-[\da-f]{32}-|_trace/)
  assert.equal(outline(spans), ['outer', 'provider'])
  await w.stop()
})

test('the option in the wrong place gets a warning', async () => {
  const w = world()
  await w.start('a', { children: [entities([], { tracing: true })] })
  assert.match(w.troubles('a')[0].message, 'give it to nodeModule() or startNode()')
  await w.stop()
})

test('entities in a folder take the option, and opening them makes no spans', async () => {
  recorder.clear()
  const machine = setup({}).createMachine({ on: { PING: { actions: () => {} } } })
  const Bell = entity(machine, { label: 'bell', autoCreate: true })
  const log = memoryLog()
  const local = await openEntities([Bell], {
    folder: temporaryDirectory('bells'),
    tracing: true,
    log,
  })
  await entitiesOf(local, Bell).get('b').send({ type: 'PING' })
  assert.match(await entityMetrics(local)(), 'meseta_entity_turns_total{type="bell"} 1\n')
  await local.close()
  assert.equal(outline(spans), [
    'bell/PING (client)',
    '  bell/PING (server)',
    '    turn bell/PING',
    '      commit bell',
  ])
  assert.equal(
    log.lines.filter(({ level }) => level === 'warn'),
    [],
  )
})

test.run()
