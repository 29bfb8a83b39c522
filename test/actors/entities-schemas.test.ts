/** A schema means the same to a machine, whichever library it comes from. */
import { type } from 'arktype'
import Type from 'typebox'
import * as v from 'valibot'
import { assign, createMachine } from 'xstate'
import * as yup from 'yup'
import { z } from 'zod'
import { defaultsOf } from '../../actors/entities/define/schemas/defaults.ts'
import { entity, entityHandler } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the schemas of entities')

const cart = createMachine({
  context: ({ input }) => ({ items: input?.count }),
  on: { ADD: { actions: assign({ items: ({ context, event }) => context.items + event.count }) } },
})
const view = ({ context }) => context.items
const cartOf = (schema, more = {}) =>
  entity(cart, { label: 'cart', input: schema, events: { ADD: schema }, view, ...more })

/** Returns the result, and what was warned of meanwhile. */
function withWarnings(run) {
  const { warn } = console
  const warnings = []
  console.warn = (text) => warnings.push(text)
  try {
    return [run(), warnings.join('\n')]
  } finally {
    console.warn = warn
  }
}

const count = { type: 'integer', default: 1 }
const withDefault = {
  'Type.Optional': Type.Object({ count: Type.Optional(Type.Integer({ default: 1 })) }),
  Type: Type.Object({ count: Type.Integer({ default: 1 }) }),
  'JSON Schema': {
    type: 'object',
    properties: { count: { $ref: '#/$defs/n' } },
    $defs: { n: count },
  },
  'bare fields': { count: z.int().default(1) },
  Zod: z.object({ count: z.int().default(1) }),
  Valibot: v.object({ count: v.optional(v.number(), 1) }),
  ArkType: type({ count: 'number = 1' }),
  Yup: yup.object({ count: yup.number().default(1) }),
}

for (const [library, schema] of Object.entries(withDefault))
  test(`the input and the events get the defaults of ${library}`, async () => {
    const e = await entityWorld([cartOf(schema)])
    const add = (fields) => e.outcome(e.get('x').send({ type: 'ADD', ...fields }))
    assert.is(await e.outcome(e.get('x').create({})), 1)
    assert.equal([await add({}), await add({ count: 5 })], [2, 7])
    assert.is(await add({ count: 'many' }), 'INVALID_MESSAGE')
    await e.w.stop()
  })

test('Type coerces nothing, and a default that does not fit refuses nothing', async () => {
  const note = Type.Optional(Type.String({ default: null }))
  const e = await entityWorld([cartOf(Type.Object({ count: Type.Integer(), note }))])
  assert.is(await e.outcome(e.get('x').create({ count: '2' })), 'INVALID_MESSAGE')
  assert.is(await e.outcome(e.get('x').create({ count: 2 })), 2)
  await e.w.stop()
})

test('defaults apply at any depth, and change neither the value nor the schema', () => {
  const Line = Type.Object({ count })
  const kind = (name, fields) => Type.Object({ kind: Type.Literal(name), ...fields })
  const Tree = Type.Cyclic(
    { Node: Type.Object({ count, next: Type.Optional(Type.Ref('Node')) }) },
    'Node',
  )
  const one = { count: 1 }
  for (const [schema, given, expected] of [
    [Type.Array(Line), [{}, { count: 2 }], [one, { count: 2 }]],
    [Type.Tuple([Type.String(), Line]), ['a', {}], ['a', one]],
    [{ prefixItems: [{}], items: Line }, [{}, {}], [{}, one]],
    [Type.Record(Type.String(), Line), { a: {} }, { a: one }],
    [{ additionalProperties: Line }, { toString: {} }, { toString: one }],
    [Type.Object({ line: { ...Line, default: {} } }), {}, { line: one }],
    [Type.Object({ line: Type.Optional(Line) }), {}, {}],
    [
      Type.Union([kind('a', { other: count }), kind('b', { count })]),
      { kind: 'b' },
      { kind: 'b', count: 1 },
    ],
    [Type.Union([Line, Type.Null()]), null, null],
    [Type.Intersect([Line, Type.Object({ other: count })]), {}, { count: 1, other: 1 }],
    [{ if: { required: ['a'] }, else: Line }, {}, one],
    [Tree, { next: {} }, { next: one, count: 1 }],
    [{ properties: { count, next: { $ref: '#' } } }, { next: {} }, { next: one, count: 1 }],
    [{ default: {}, properties: { next: { $ref: '#' } } }, {}, {}],
  ]) {
    const before = JSON.stringify([schema, given])
    assert.equal(defaultsOf(schema)(given), expected, before)
    assert.is(JSON.stringify([schema, given]), before)
  }
})

test('a declared message with Type leaves its body as it is', async () => {
  const Echo = message('ECHO', 'Repeats.', withDefault['Type.Optional'], Type.Unknown())
  const handlers = { ECHO: (_state, body, cx) => cx.reply(body) }
  const e = await entityWorld([
    entity({ label: 'echo', messages: [Echo], init: () => ({}), handlers }),
  ])
  assert.equal(await e.ask('x', Echo, {}), {})
  await e.w.stop()
})

test('a check that throws or is asynchronous refuses the value, and leaves no rejection behind', async () => {
  const rejects = () => Promise.reject(new Error('the database is down'))
  const throws = () => assert.unreachable('the database is down')
  const unhandled = []
  const note = (error) => unhandled.push(error)
  process.on('unhandledRejection', note)
  for (const check of [rejects, throws])
    for (const schema of [
      z.string().refine(check).refine(check),
      v.pipe(v.string(), v.check(check)),
      type('string').narrow(check),
      yup.string().test(check),
      Type.Refine(Type.String(), check === rejects ? async () => rejects() : check),
    ]) {
      const [declared] = withWarnings(() => message('A', 'B.', schema))
      assert.match(declared.check('x'), /asynchronous|has thrown/)
    }
  await new Promise(setImmediate)
  process.off('unhandledRejection', note)
  assert.equal(unhandled, [])
})

test('a check may start a promise, as long as it returns its answer', () => {
  const logs = (text) => {
    void Promise.reject(new Error('the log is down'))
    return text === 'good'
  }
  const waits = async () => false
  const schemasOf = (check) => [
    z.object({ a: z.string().refine(check) }),
    v.object({ a: v.pipe(v.string(), v.check(check)) }),
    v.object({ a: v.lazy(() => v.custom(check)) }),
    type({ a: type('string').narrow(check) }),
    type({ a: type('string').pipe(String).narrow(check) }),
    Type.Object({ a: v.pipe(v.string(), v.check(check)) }),
    Type.Object({ a: type('string').narrow(check) }),
  ]
  for (const schema of schemasOf(logs)) {
    const { check } = message('A', 'B.', schema)
    assert.equal([check({ a: 'good' }), check({ a: 'good' })], [undefined, undefined])
    assert.not.match(check({ a: 'bad' }), 'asynchronous')
  }
  for (const schema of schemasOf(waits))
    assert.type(message('A', 'B.', schema).check({ a: 'good' }), 'string')
})

test('OpenAPI lets a sender leave out a field only if the entity gets its default', async () => {
  const fields = Type.Object({ name: Type.String(), count: Type.Integer({ default: 1 }) })
  const Add = message('ADD', 'Adds.', fields)
  const handlers = { ADD() {} }
  const requiredBy = async (type) => {
    const routes = { r: { entities: { type }, send: ['ADD'] } }
    const handle = entityHandler({ routes, authorize: () => 'ann' })
    const document = await (await handle(new Request('http://localhost/openapi.json'))).json()
    return document.components.schemas['r.send.ADD'].required
  }
  assert.equal(await requiredBy(cartOf(fields)), ['name'])
  const table = entity({ label: 'table', messages: [Add], init: () => ({}), handlers })
  assert.equal(await requiredBy(table), ['name', 'count'])
})

test('the refusal says what a check of Zod has thrown', () => {
  const schema = z.string().refine(() => {
    throw new Error('the price list is missing')
  })
  assert.match(message('A', 'B.', schema).check('x'), 'has thrown: the price list is missing')
})

test('a declaration names a schema that is always asynchronous', () => {
  for (const schema of [v.objectAsync({}), Type.Refine(Type.String(), async () => true)])
    assert.match(withWarnings(() => message('A', 'B.', schema))[1], 'schema of A is asynchronous')
  assert.is(withWarnings(() => message('A', 'B.', yup.string()))[1], '')
})

test('a schema that is not fully checked cannot be public', () => {
  const handlerOf = (type, route) => () =>
    entityHandler({ routes: { r: { entities: { type }, ...route } }, authorize: () => 'ann' })
  for (const schema of [
    { parse() {} },
    () => {},
    { count: 'number' },
    { count: { type: 'integer' } },
    Type.Object({ lines: Type.Array(Type.Object({ count: Type.Optional(z.int()) })) }),
  ]) {
    const [Cart, warnings] = withWarnings(() => cartOf(schema))
    assert.match(warnings, 'not fully checked')
    assert.throws(handlerOf(Cart, { send: ['ADD'] }), /cannot run a part of the schema for ADD/)
    assert.throws(handlerOf(Cart, { create: true }), /schema for the input/)
    assert.not.throws(handlerOf(Cart, { read: true }))
    const messages = [message('ADD', 'Adds.', schema)]
    const Table = entity({ label: 't', messages, init: () => ({}), handlers: { ADD() {} } })
    assert.throws(handlerOf(Table, { send: ['ADD'] }), /cannot run/)
  }
  for (const schema of [...Object.values(withDefault), Type.Any(), { description: 'Anything.' }])
    assert.not.throws(handlerOf(cartOf(schema), { send: ['ADD'] }))
})

test('a view that does not fit its schema undoes the turn', async () => {
  const e = await entityWorld([cartOf(withDefault.Type, { viewSchema: z.int().max(2) })])
  await e.w.run(e.get('x').create({}))
  const add = (count) => e.outcome(e.get('x').send({ type: 'ADD', count }))
  assert.equal([await add(2), await add(1)], ['ENTITY_FAILED', 2])
  assert.throws(() => entity(cart, { label: 'cart', viewSchema: z.int() }), /needs a view/)
  await e.w.stop()
})

test.run()
