import { type } from 'arktype'
import Type from 'typebox'
import * as v from 'valibot'
import { assign, createMachine, fromPromise } from 'xstate'
import { z } from 'zod'
import { cxOf, entity, entityRef } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { jsonSchemaOf } from '../../protocol/schemas/standard-schema.ts'
import { child, pid, statechart, table } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('plain machines as entities, and schemas of other libraries')

const add = assign({ cents: ({ context, event }) => context.cents + event.cents })
const till = createMachine({
  context: ({ input }) => ({ cents: input?.cents ?? 0 }),
  initial: 'open',
  states: { open: { on: { BOOK: { actions: add }, CLOSE: 'closed' } }, closed: { type: 'final' } },
  output: ({ context }) => context.cents,
})
const view = ({ context }) => context.cents
const book = (cents) => ({ type: 'BOOK', cents })

test('a machine is created once with its input, takes flat events, and ends with its output', async () => {
  const e = await entityWorld([entity(till, { label: 'till' })])
  const main = e.get('main')
  assert.is(await e.outcome(main.send(book(1))), 'NOT_FOUND')
  const created = { status: 'active', value: 'open', context: { cents: 5 } }
  assert.equal(await e.outcome(main.create({ cents: 5 }, { key: 'k' })), created)
  await e.restart()
  await e.w.run(main.send(book(2)))
  assert.equal(await e.outcome(main.create({ cents: 5 }, { key: 'k' })), created)
  assert.is(await e.outcome(main.create({ cents: 5 })), 'ENTITY_EXISTS')
  assert.is(await e.outcome(main.send({ type: 'SHIP' })), 'NOT_UNDERSTOOD')
  assert.is((await e.w.run(main.send({ type: 'CLOSE' }))).output, 7)
  assert.is(await e.outcome(main.send(book(1))), 'NOT_ACCEPTED')
  await e.w.run(main.remove())
  assert.equal(await e.outcome(main.create({ cents: 5 })), created)
  await e.w.stop()
})

test('a wildcard gets events exactly as they were sent, but never an internal one', async () => {
  const echo = createMachine({ on: { '*': { actions: assign(({ event }) => ({ event })) } } })
  const options = { label: 'echo', autoCreate: true, view: ({ context }) => context.event }
  const e = await entityWorld([entity(echo, options)])
  const event = { type: 'a.b', note: undefined, at: new Date(0) }
  assert.equal(await e.outcome(e.get('x').send(event)), event)
  assert.equal(await e.ask('x', 'A', { type: 'xstate.stop' }), { type: 'A' })
  assert.is(await e.outcome(e.get('x').send({ type: 'xstate.stop' })), 'NOT_UNDERSTOOD')
  assert.is(await e.outcome(e.get('x').send({ type: '@remove' })), 'THROWN')
  await e.w.stop()
})

const doubled = (text) => 2 * Number(text)
const schemas = {
  Zod: z.object({ cents: z.string().transform(doubled) }),
  Valibot: v.object({ cents: v.pipe(v.string(), v.transform(doubled)) }),
  ArkType: type({ cents: type('string').pipe(doubled) }),
}

for (const [library, schema] of Object.entries(schemas)) {
  test(`${library} checks the input and the events of an entity, and transforms them once`, async () => {
    const answers = { BOOK: ({ context }, event) => [event.cents, context.cents] }
    const options = { label: 'till', input: schema, events: { BOOK: schema }, view, answers }
    const e = await entityWorld([entity(till, options)])
    assert.is(await e.outcome(e.get('x').create()), 'INVALID_MESSAGE')
    assert.is(await e.outcome(e.get('x').create({ cents: '50' })), 100)
    assert.equal(await e.outcome(e.get('x').send(book('1'))), [2, 102])
    const unchecked = e.get('x').ask('BOOK', { cents: 1 })
    assert.match(await e.w.run(unchecked.catch(({ message }) => message)), /^BOOK\.cents: .*string/)
    assert.is(await e.outcome(e.get('x').send({ type: 'CLOSE' })), 'NOT_UNDERSTOOD')
    await e.w.stop()
  })

  test(`${library} does so for any actor, on the same node and on another`, async () => {
    const Book = message('BOOK', 'For this test.', schema, z.number().max(10))
    const common = { label: 'till', messages: [Book] }
    const handlers = { BOOK: (_state, { cents }, cx) => cx.reply(cents) }
    const machine = createMachine({
      context: ({ input }) => ({ cx: input.cx }),
      meta: { accepts: ['BOOK'] },
      on: { BOOK: { actions: ({ context, event }) => context.cx.reply(event.body.cents) } },
    })
    const children = [
      child({ id: 'table', behaviour: table({ ...common, init: () => ({}), handlers }) }),
      child({ id: 'chart', behaviour: statechart({ ...common, machine, handlers: {} }) }),
    ]
    const w = world()
    const near = await w.probe(await w.start('a', { children }))
    const far = await w.probe(await w.start('b'))
    for (const to of [pid('table', 'a'), pid('chart', 'a')]) {
      for (const probe of [near, far]) {
        assert.is((await probe.ask(to, Book, { cents: '2' })).value, 4)
        assert.is((await probe.ask(to, Book, { cents: 2 })).error.code, 'INVALID_MESSAGE')
      }
      assert.match((await far.ask(to, Book, { cents: '6' })).error.message, 'BOOK.reply')
    }
    await w.stop()
  })

  test(`a schema of ${library} also checks as a part of another schema`, () => {
    for (const [body, around] of [
      [{ a: schema, note: z.string().optional() }, (a) => ({ a })],
      [{ type: schema, note: Type.Optional(Type.String()) }, (type) => ({ type })],
      [Type.Array(schema), (a) => [a]],
      [Type.Object({ a: Type.Union([Type.Null(), schema]) }), (a) => ({ a })],
    ]) {
      const { check } = message('A', 'B.', body)
      assert.is(check(around({ cents: '1' })), undefined)
      assert.match(check(around({ cents: 1 })), /^A\.\w+: does not match its schema$/)
    }
  })

  test(`a schema of ${library} is refused where it would be ignored`, () => {
    assert.throws(() => message('A', schema), /description/)
    assert.throws(() => entity(till, { label: 'till', events: schema }), /a schema for each event/)
    assert.throws(() => entity(till, { label: 'till', output: schema }), /no option output/)
    assert.throws(() => entity(till, { label: 'till', events: { BOK: schema } }), /no event BOK/)
  })
}

test('the schema of an event may include its type, or forbid other fields', async () => {
  const events = {
    BOOK: z.object({ type: z.literal('BOOK'), cents: z.number() }),
    CLOSE: z.strictObject({}),
  }
  const e = await entityWorld([entity(till, { label: 'till', events, view, autoCreate: true })])
  assert.is(await e.outcome(e.get('x').send(book('2'))), 'INVALID_MESSAGE')
  assert.is(await e.outcome(e.get('x').send(book(2))), 2)
  assert.is(await e.outcome(e.get('x').send({ type: 'CLOSE' })), 2)
  await e.w.stop()
})

test('the schema of an event may be a union of whole events', async () => {
  const whole = (cents) => z.object({ type: z.literal('BOOK'), cents: z.literal(cents) })
  const events = { BOOK: z.union([whole(1), whole(2)]) }
  const e = await entityWorld([entity(till, { label: 'till', events, view, autoCreate: true })])
  assert.is(await e.outcome(e.get('x').send(book(3))), 'INVALID_MESSAGE')
  assert.is(await e.outcome(e.get('x').send(book(2))), 2)
  await e.w.stop()
})

test('a type in the body does not choose the schema of another event', async () => {
  const any = z.discriminatedUnion('type', [
    z.object({ type: z.literal('BOOK'), cents: z.number().positive() }),
    z.looseObject({ type: z.literal('CLOSE') }),
  ])
  const events = { BOOK: any, CLOSE: any }
  const e = await entityWorld([entity(till, { label: 'till', events, view, autoCreate: true })])
  assert.is(await e.ask('x', 'BOOK', { type: 'CLOSE', cents: -5 }), 'INVALID_MESSAGE')
  assert.is(await e.ask('x', 'BOOK', book(2)), 2)
  await e.w.stop()
})

test('a date does not hide the other fields from JSON Schema', () => {
  const ofZod = z.object({ due: z.coerce.date(), cents: z.number() })
  for (const schema of [ofZod, type({ due: 'Date', cents: 'number' })])
    assert.equal(jsonSchemaOf(schema).properties.cents, { type: 'number' })
})

test('a declaration warns once of a part that it cannot check, and still works', () => {
  const { warn } = console
  const warnings = []
  const bodies = [
    { validate() {} },
    { a: Type.String(), b: { c: Type.String() } },
    Type.Object({ a: Type.Optional(z.string()) }),
  ]
  console.warn = (text) => warnings.push(text)
  try {
    for (const body of bodies) assert.is(message('A', 'B.', body).check({ a: '' }), undefined)
  } finally {
    console.warn = warn
  }
  assert.is(warnings.length, bodies.length)
  assert.match(warnings[0], 'schema of A is not fully checked')
})

test('an asynchronous schema accepts nothing', () => {
  assert.match(
    message(
      'A',
      'B.',
      z.string().refine(async () => true),
    ).check(''),
    'asynchronous',
  )
  assert.match(message('A', 'B.', { type: 'string' }).check(1), 'must be string')
})

test('entities create, tell and ask each other, and mail to a missing one is given up', async () => {
  const Till = entity(till, { label: 'till', view })
  const machine = createMachine({
    context: ({ self }) => ({ id: cxOf(self).id }),
    entry({ self, context }) {
      entityRef(self, Till, context.id).create({ cents: 1 })
      entityRef(self, Till, context.id).send(book(2))
      entityRef(self, Till, 'missing').send(book(2))
    },
    initial: 'waiting',
    states: {
      waiting: { after: { 5000: 'asking' } },
      asking: {
        invoke: {
          src: fromPromise(({ self }) => entityRef(self, Till, cxOf(self).id).ask(book(4))),
          onDone: { target: 'done', actions: assign({ cents: ({ event }) => event.output }) },
        },
      },
      done: {},
    },
  })
  const e = await entityWorld([entity(machine, { label: 'order', view }), Till])
  await e.w.run(e.get('x').create())
  assert.is(await e.outcome(e.get('x').waitFor('done')), 7)
  assert.equal(
    (await e.stuck()).map(({ to, kind }) => `${to.id} ${kind}`),
    ['missing given-up'],
  )
  await e.w.stop()
})

test.run()
