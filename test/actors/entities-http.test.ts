import { assign, createMachine, emit, enqueueActions } from 'xstate'
import { z } from 'zod'
import { entity, entityHandler } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('entities over HTTP')

const machine = createMachine({
  context: ({ input }) => ({ cents: input.cents, card: 'secret' }),
  initial: 'open',
  states: {
    open: {
      on: {
        ADD: {
          actions: [
            assign({ cents: ({ context, event }) => context.cents + event.cents }),
            emit({ type: 'added' }),
            emit({ type: 'audited', card: 'secret' }),
          ],
        },
        BREAK: { actions: ({ context }) => JSON.parse(context.card) },
        PAY: 'paid',
        WAIVE: 'paid',
      },
    },
    paid: { type: 'final' },
  },
})
const Cents = z.object({ cents: z.int() })
const None = z.object({})
const view = ({ value, context }) => `${value} ${context.cents}`
const events = { ADD: Cents, BREAK: None, PAY: None, WAIVE: None }
const Order = entity(machine, { label: 'order', input: Cents, events, view })

const Tree = z.object({ branches: z.array(z.lazy(() => Tree)).optional() })
const Desk = entity({
  label: 'desk',
  messages: [
    message('WAIT', 'Is never answered.', None),
    message('REFUSE', 'Refuses.', z.object({ code: z.string() })),
    message('VALUES', 'Answers with what JSON lacks.', Tree),
  ],
  init: () => ({}),
  handlers: {
    WAIT: (_state, _body, cx) => void cx.hold(),
    REFUSE: (_state, { code }, cx) => cx.refuse({ code, message: 'no' }),
    VALUES: (_state, _body, cx) =>
      cx.reply([
        2n ** 60n,
        new Date(0),
        new Set([1]),
        new Map([['a', 1]]),
        new Map([[1, 2]]),
        Uint8Array.of(1),
      ]),
  },
})

/** Adds a test with a handler, and the order `a` with 1 cent. */
function served(title: string, options: object, run) {
  test(title, async () => {
    const hosted = await entityWorld([Order, Desk])
    const { w, handles } = hosted
    const errors = []
    const stop = new AbortController()
    const handle = entityHandler({
      basePath: '/api',
      routes: {
        orders: {
          entities: handles[0],
          create: true,
          send: ['ADD', 'BREAK', 'PAY'],
          read: true,
          emitted: ['added'],
        },
        desks: { entities: handles[1], send: ['WAIT', 'REFUSE', 'VALUES'] },
      },
      authorize: ({ headers }) => headers.get('user') ?? 'ann',
      onError: (error) => errors.push(error),
      clock: w.clock,
      signal: stop.signal,
      ...options,
    })
    const begin = (line: string, headers = {}) => {
      const [method, path, body] = line.split(' ')
      return handle(new Request(`http://shop.test/api${path}`, { method, headers, body }))
    }
    const send = (line: string, headers = {}) => w.run(begin(line, headers), 100_000)
    /** The status, and the answer or the code of the problem. */
    const call = async (line: string, headers = {}) => {
      const response = await send(line, headers)
      const body = await response.json()
      return `${response.status} ${body?.code ?? body}`
    }
    const stream = async (path: string, headers = {}) => {
      const response = await send(`GET ${path}`, { accept: 'text/event-stream', ...headers })
      assert.is(response.status, 200)
      const reader = response.body.getReader()
      const chunk = async () =>
        new TextDecoder().decode((await w.run(reader.read(), 100_000)).value)
      /** The next event. Undefined at the end. */
      const next = async () => {
        const text = await chunk()
        if (text === '') return undefined
        const [, eventId, event, data] =
          /^(?:id: (.*)\n)?event: (.*)\ndata: (.*)\n\n$/.exec(text) ?? []
        return data === undefined ? next() : { eventId, event, ...JSON.parse(data) }
      }
      return { headers: response.headers, chunk, next, close: () => reader.cancel() }
    }
    await w.run(handles[0].get('a').create({ cents: 1 }))
    try {
      await run({ ...hosted, begin, send, call, stream, errors, stop })
    } finally {
      stop.abort()
      await w.stop()
    }
  })
}

const add = 'POST /orders/a/ADD {"cents":1}'
const keyed = (key: string, user = 'ann') => ({ 'idempotency-key': key, user })

served('each request has its status', { statuses: { DECLINED: 402 } }, async ({ call, errors }) => {
  for (const [line, expected] of [
    ['GET /orders/b', '404 NOT_FOUND'],
    ['POST /orders/b/PAY', '404 NOT_FOUND'],
    ['PUT /orders/b {"cents":"5"}', '400 INVALID_MESSAGE'],
    ['PUT /orders/b {', '400 INVALID_MESSAGE'],
    [`PUT /orders/b ${'['.repeat(5000)}${']'.repeat(5000)}`, '400 INVALID_MESSAGE'],
    [`PUT /orders/b "${'x'.repeat(300_000)}"`, '413 TOO_LARGE'],
    ['PUT /orders/b {"cents":5}', '201 open 5'],
    ['PUT /orders/b {"cents":5}', '409 ENTITY_EXISTS'],
    ['POST /orders/b/ADD {"cents":2,"type":"WAIVE"}', '200 open 7'],
    ['GET /orders/b', '200 open 7'],
    ['POST /orders/b/WAIVE', '404 NOT_UNDERSTOOD'],
    ['POST /orders/b/@remove', '404 NOT_UNDERSTOOD'],
    ['GET /orders/b/PAY', '405 NOT_UNDERSTOOD'],
    ['POST /orders/b/PAY', '200 paid 7'],
    ['POST /orders/b/PAY', '409 NOT_ACCEPTED'],
    ['GET /orders/%E0', '400 INVALID_MESSAGE'],
    ['GET /orders/%0A', '400 INVALID_MESSAGE'],
    ['GET /desks/d', '404 NOT_UNDERSTOOD'],
    ['GET /watch?desks=d', '404 NOT_UNDERSTOOD'],
    ['GET /watch', '400 INVALID_MESSAGE'],
    ['POST /desks/d/REFUSE {"code":"DECLINED"}', '402 DECLINED'],
    ['POST /desks/d/REFUSE {"code":"SOLD_OUT"}', '409 SOLD_OUT'],
  ])
    assert.is(await call(line), expected, line.slice(0, 60))
  assert.equal(errors, [])
})

served(
  'the cause of a failure goes to the log, and not to the client',
  {},
  async ({ send, errors }) => {
    const response = await send('POST /orders/a/BREAK')
    assert.equal(
      [response.status, response.headers.get('content-type')],
      [500, 'application/problem+json'],
    )
    assert.not.match(await response.text(), 'secret')
    assert.match(errors[0].message, 'secret')
  },
)

served(
  'without a node, a write gets 503 and a read gets 504',
  {},
  async ({ w, nodes, send, call }) => {
    await w.crash(nodes.get('a'))
    await w.advance(20_000)
    const { status, headers } = await send(add)
    assert.equal([status, headers.get('retry-after')], [503, '1'])
    assert.is(await call('GET /orders/a'), '504 TIMEOUT')
  },
)

served('any id has a path', {}, async ({ w, call, handles }) => {
  for (const id of ['a%2FPAY', '=..', '=.', '%3D..', '%252F', 'caf%C3%A9'])
    assert.is(await call(`PUT /orders/${id} {"cents":1}`), '201 open 1')
  const { entities } = await w.run(handles[0].list())
  assert.equal(entities.map(({ id }) => id).sort(), ['%2F', '.', '..', '=..', 'a', 'a/PAY', 'café'])
})

served('values that JSON lacks have a form', {}, async ({ send }) => {
  const answer = await (await send('POST /desks/d/VALUES')).json()
  assert.equal(answer, [
    '1152921504606846976',
    '1970-01-01T00:00:00.000Z',
    [1],
    { a: 1 },
    [[1, 2]],
    'AQ==',
  ])
})

served(
  'a key takes effect once for each caller, also after a crash',
  { requireKey: true },
  async ({ call, send, restart }) => {
    assert.is(await call(add, keyed('k')), '200 open 2')
    assert.is(await call(add, keyed('k', 'bob')), '200 open 3')
    await restart()
    assert.is(await call(add, keyed('"k"')), '200 open 2')
    const other = await (await send('POST /orders/a/PAY', keyed('k'))).json()
    assert.is(other.status, 422)
    assert.match(other.detail, 'the key k was used')
    for (const headers of [{}, keyed(''), keyed('"k'), keyed('k'.repeat(256))])
      assert.is(await call(add, headers), '400 INVALID_MESSAGE')
    assert.is(await call('GET /orders/a'), '200 open 3')
  },
)

served('a repeat gets 409 only while the first request runs', {}, async ({ w, begin, call }) => {
  const first = begin('POST /desks/d/WAIT', keyed('k'))
  await w.advance(100)
  assert.is(await call('POST /desks/d/WAIT', keyed('k')), '409 KEY_IN_USE')
  assert.is((await w.run(first, 100_000)).status, 504)
  assert.is(await call('POST /desks/d/WAIT', keyed('k')), '504 TIMEOUT')
})

let decide: (access) => unknown
const decided = { authorize: async (_request, access) => decide(access) }

served('only the name of a caller allows a request', decided, async ({ send, call }) => {
  const asked = []
  decide = (access) => void asked.push(access)
  for (const line of [add, 'PUT /orders/b', 'GET /orders/a', 'GET /openapi.json'])
    assert.is(await call(line), '403 DENIED')
  assert.equal(asked, [
    { action: 'send', route: 'orders', id: 'a', message: 'ADD', body: { cents: 1 } },
    { action: 'create', route: 'orders', id: 'b', body: {} },
    { action: 'read', route: 'orders', id: 'a' },
    { action: 'describe', route: '', id: '' },
  ])
  decide = () => true
  assert.is(await call(add), '500 INTERNAL')
  decide = () => new Response(null, { status: 401 })
  assert.is((await send(add)).status, 401)
  decide = ({ id }) => id === 'a' && 'ann'
  assert.is(await call('GET /watch?orders=a&orders=b'), '403 DENIED')
  assert.is(await call('GET /orders/a'), '200 open 1')
})

served(
  'a stream ends when its access does, and never begins with a 5xx',
  decided,
  async ({ stream }) => {
    decide = () => 'ann'
    const allowed = await stream('/orders/a')
    await allowed.next()
    decide = () => false
    assert.is(await allowed.next(), undefined)
    decide = () => Promise.reject(new Error('the sessions are down'))
    const failed = await stream('/orders/a')
    assert.is((await failed.next()).event, 'problem')
    assert.is(await failed.next(), undefined)
  },
)

served(
  'only its own site and the listed ones may write',
  { origins: ['https://app.test'] },
  async ({ call, send }) => {
    assert.is(await call(add, { origin: 'https://other.test' }), '403 DENIED')
    assert.is(await call(add, { 'sec-fetch-site': 'same-site' }), '403 DENIED')
    assert.is(await call(add, { origin: 'http://shop.test' }), '200 open 2')
    assert.is(
      await call(add, { origin: 'https://app.test', 'sec-fetch-site': 'cross-site' }),
      '200 open 3',
    )
    const allowedFor = async (origin: string) => {
      const { headers } = await send('OPTIONS /orders/a/ADD', {
        origin,
        'access-control-request-headers': 'idempotency-key',
      })
      return ['origin', 'headers'].map((name) => headers.get(`access-control-allow-${name}`))
    }
    assert.equal(await allowedFor('https://app.test'), ['https://app.test', 'idempotency-key'])
    assert.equal(await allowedFor('https://other.test'), [null, null])
  },
)

served(
  'a stream gives views and public events, stays alive, and ends with its server',
  {},
  async ({ stream, call, stop }) => {
    const { headers, next, chunk } = await stream('/orders/a')
    assert.equal(
      [headers.get('content-type'), headers.get('x-accel-buffering')],
      ['text/event-stream', 'no'],
    )
    assert.is((await next()).state, 'open 1')
    await call(add)
    assert.is(await call('GET /orders/a'), '200 open 2')
    const { state, emitted } = await next()
    assert.equal([state, emitted], ['open 2', [{ type: 'added' }]])
    assert.is(await chunk(), ':\n\n')
    stop.abort()
    assert.is(await next(), undefined)
  },
)

served(
  'one stream carries several entities, and continues after its last event',
  {},
  async ({ stream, call, send }) => {
    const path = '/watch?orders=a&orders=b'
    const first = await stream(path)
    const begun = [await first.next(), await first.next()]
    assert.equal(begun.map(({ id, state }) => `${id} ${state}`).sort(), ['a open 1', 'b null'])
    await first.close()
    await call(add)
    const second = await stream(`${path}&lastEventId=${begun[1].eventId}`)
    const missed = await second.next()
    assert.equal([missed.id, missed.state, missed.emitted], ['a', 'open 2', [{ type: 'added' }]])
    let last = missed
    for (const line of ['PUT /orders/b {"cents":5}', 'POST /orders/a/PAY', 'POST /orders/b/PAY']) {
      await call(line)
      last = await second.next()
    }
    assert.equal([last.state, last.isDone, await second.next()], ['paid 5', true, undefined])
    assert.is((await send(`GET ${path}`, { 'last-event-id': last.eventId })).status, 204)
  },
)

served('a client that does not read skips to the newest state', {}, async ({ w, stream, call }) => {
  const { next } = await stream('/orders/a')
  for (let count = 0; count < 30; count++) {
    await call(add)
    await w.advance(1000)
  }
  let updates = 1
  while ((await next()).state !== 'open 31') updates++
  assert.ok(updates <= 3, `${updates} updates`)
})

served(
  'the OpenAPI document has the public paths, and its references resolve',
  {},
  async ({ send }) => {
    const text = await (await send('GET /openapi.json')).text()
    const document = JSON.parse(text)
    const { paths, components, servers } = document
    assert.equal(servers, [{ url: '/api' }])
    assert.equal(Object.keys(paths['/orders/{id}']), ['put', 'get'])
    assert.not.match(text, /WAIVE|"\/desks\/{id}"/)
    assert.is(components.schemas['orders.send.ADD'].properties.cents.type, 'integer')
    const { branches } = components.schemas['desks.send.VALUES'].properties
    assert.match(branches.items.$ref, '#/components/schemas/desks.send.VALUES')
    for (const [, pointer] of text.matchAll(/"\$ref":"#\/?(.*?)"/g))
      assert.ok(
        pointer.split('/').reduce((part, key) => part?.[key], document),
        pointer,
      )
  },
)

const handlerOf =
  (type, route, more = {}) =>
  () =>
    entityHandler({
      routes: { r: { entities: { type }, ...route } },
      authorize: () => 'ann',
      ...more,
    })

test('it refuses options that would publish too much', () => {
  const Unchecked = entity(machine, { label: 'order', view })
  assert.throws(handlerOf(Order, {}, { authorize: undefined }), /needs authorize/)
  assert.throws(handlerOf(Order, {}, { origins: ['*'] }), /origins must/)
  assert.throws(handlerOf(Order, { send: ['PYA'] }), /does not take PYA/)
  assert.throws(handlerOf(Order, { send: ['@create'] }), /does not take/)
  assert.throws(handlerOf(Desk, { read: true }), /a view/)
  assert.throws(handlerOf(entity(machine, { label: 'order', events }), { send: ['PAY'] }), /a view/)
  assert.throws(handlerOf(Unchecked, { send: ['PAY'] }), /a schema for PAY/)
  assert.throws(handlerOf(Unchecked, { create: true }), /a schema for its input/)
})

test('it refuses an emitted event that no reader could get', () => {
  const typeOf = (config, actions = {}) =>
    entity(createMachine(config, { actions }), { label: 'order', view })
  const route = { read: true, emitted: ['sold'] }
  assert.throws(handlerOf(Order, route), /does not emit sold, only added, audited/)
  assert.throws(handlerOf(typeOf({}), route), /emits no events/)
  assert.throws(handlerOf(Order, { emitted: ['added'] }), /needs read: true/)
  const actions = emit({ type: 'sold' })
  for (const type of [
    typeOf({ entry: 'tell' }, { tell: actions }),
    typeOf({ initial: 'a', states: { a: { exit: actions } } }),
    typeOf({ initial: { target: 'a', actions }, states: { a: {} } }),
    typeOf({ always: { actions } }),
    typeOf({ after: { 5: { actions } } }),
    typeOf({ invoke: { src: machine, onDone: { actions } } }),
    typeOf({ entry: emit(({ event }) => event) }),
    typeOf({ entry: enqueueActions(({ enqueue }) => enqueue(actions)) }),
  ])
    assert.not.throws(handlerOf(type, route))
})

test.run()
