/** The OpenAPI document with the tools of other projects: a validator, a generator of clients, and Express. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { symlinkSync, writeFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { getRequestListener } from '@hono/node-server'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { type } from 'arktype'
import { build } from 'esbuild'
import express from 'express'
import { generateSource } from 'oazapfts'
import Type from 'typebox'
import * as v from 'valibot'
import { assign, createMachine } from 'xstate'
import * as yup from 'yup'
import { z } from 'zod'
import { entitiesOf, entity, entityHandler, openEntities } from '../../actors/entities/index.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('entities for the tools of OpenAPI')

const modules = fileURLToPath(new URL('../../node_modules', import.meta.url))
const Address = z.object({ street: z.string() }).meta({ id: 'Address' })
const Parcel = z.object({ grams: z.int(), inside: z.array(z.lazy(() => Parcel)).optional() })
const chainOf = (name, fields) =>
  Type.Cyclic({ [name]: Type.Object({ ...fields, next: Type.Optional(Type.Ref(name)) }) }, name)

/** Each schema, with a body that it takes and one that it refuses. */
const samples = {
  SHIP: [z.object({ to: Address, from: Address.optional() }), { to: { street: 'a' } }, { to: {} }],
  OTHER_ADDRESS: [
    z.object({ to: z.object({ zip: z.int() }).meta({ id: 'Address' }) }),
    { to: { zip: 1 } },
    { to: { street: 'a' } },
  ],
  PACK: [Parcel, { grams: 1, inside: [{ grams: 2 }] }, { grams: 1, inside: [{}] }],
  NOTE: [z.object({ data: z.json() }), { data: [{ a: null }] }, {}],
  CHAINS: [
    Type.Object({
      a: chainOf('Text', { x: Type.String() }),
      b: chainOf('Problem', { x: Type.Number() }),
    }),
    { a: { x: '', next: { x: '' } }, b: { x: 1, next: { x: 2 } } },
    { a: { x: '' }, b: { x: 1, next: { x: '' } } },
  ],
  TYPES: [
    Type.Object({
      pair: Type.Tuple([Type.String(), Type.Number()]),
      prices: Type.Record(Type.String(), Type.Number()),
      name: Type.Optional(Type.String({ pattern: /^a/ })),
      large: Type.Optional(Type.BigInt({ minimum: 1n })),
      nothing: Type.Optional(Type.Undefined()),
    }),
    { pair: ['a', 1], prices: { a: 1 } },
    { pair: ['a', 1, 2], prices: {} },
  ],
  MIXED: [
    Type.Object({ parcel: Parcel }),
    { parcel: { grams: 1 } },
    { parcel: { grams: 1, inside: [1] } },
  ],
  DRAFT_7: [
    {
      $schema: 'http://json-schema.org/draft-07/schema#',
      $id: 'https://shop.example/line.json',
      type: 'object',
      properties: { a: { $ref: '#/definitions/cents' }, b: { $ref: '#/properties/a' } },
      definitions: { cents: { type: 'integer' } },
    },
    { a: 1, b: 2 },
    { b: 'two' },
  ],
  ARK: [
    type.module({ box: { size: 'number', 'inner?': 'box' } }).box,
    { size: 1, inner: { size: 2 } },
    { size: 1, inner: {} },
  ],
  VALIBOT: [v.object({ a: v.string() }), { a: '' }],
  YUP: [yup.object({ a: yup.string().required() }), { a: 'a' }],
}
const names = Object.keys(samples)

const count = { actions: assign({ events: ({ context }) => context.events + 1 }) }
const machine = createMachine({
  context: ({ input }) => ({ to: input.to, events: 0 }),
  on: Object.fromEntries([...names, 'COUNT'].map((name) => [name, count])),
})
const Order = entity(machine, {
  label: 'order',
  input: z.object({ to: Address }),
  events: { ...Object.fromEntries(names.map((name) => [name, samples[name][0]])), COUNT: {} },
  answers: { COUNT: ({ context }) => context.events },
  view: ({ context }) => context,
  viewSchema: z.object({ to: Address, events: z.int() }),
})

const errors = []
let folder = null
let local = null
let server = null
let url = null
let document = null

test.before(async () => {
  folder = temporaryDirectory('openapi')
  local = await openEntities([Order], { folder })
  const send = [...names, 'COUNT']
  const listener = (basePath) =>
    getRequestListener(
      entityHandler({
        basePath,
        routes: { orders: { entities: entitiesOf(local, Order), create: true, send, read: true } },
        authorize: () => 'guest',
        onError: (error) => errors.push(error),
      }),
    )
  const app = express().all('/api/*path', listener('/api'))
  app.use(express.json()).all('/parsed/*path', listener('/parsed'))
  server = app.listen(0, '127.0.0.1')
  await once(server, 'listening')
  url = `http://127.0.0.1:${server.address().port}`
  document = await (await fetch(`${url}/api/openapi.json`)).json()
  assert.equal(errors, [])
  await entitiesOf(local, Order)
    .get('known')
    .create({ to: { street: 'a' } })
})

test.after(async () => {
  server.close()
  server.closeAllConnections()
  await local.close()
})

const post = (path: string, body: object) =>
  fetch(url + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

test('the document is valid, and refers only to whole components', async () => {
  assert.equal(await new Validator().validate(structuredClone(document)), { valid: true })
  const { schemas } = document.components
  const text = JSON.stringify(document)
  for (const [, ref] of text.matchAll(/"\$ref":"(.*?)"/g))
    assert.ok(schemas[ref.replace('#/components/schemas/', '')], ref)
  assert.not.match(text, /"(\$defs|\$id|\$schema|definitions)"/)
  assert.equal(Object.keys(schemas.Address.properties), ['street'])
  // The validator of OpenAPI 3.1 does not look into schemas.
  const ajv = new Ajv2020()
  for (const [name, schema] of Object.entries(schemas)) assert.ok(ajv.validateSchema(schema), name)
})

test('the document takes and refuses what the server does', async () => {
  const ajv = new Ajv2020({ strict: false }).addSchema({ components: document.components }, 'api')
  for (const [name, [, ...bodies]] of Object.entries(samples))
    for (const [index, body] of bodies.entries()) {
      const isValid = ajv.validate(`api#/components/schemas/orders.send.${name}`, body)
      const { status } = await post(`/api/orders/known/${name}`, body)
      assert.equal([isValid, status], index === 0 ? [true, 200] : [false, 400], name)
    }
})

test('a generated client has the types of requests and answers, and calls the server', async () => {
  const path = (name: string) => join(folder, name)
  symlinkSync(modules, path('node_modules'))
  writeFileSync(path('openapi.json'), JSON.stringify(document))
  const client = await generateSource(path('openapi.json'), { optimistic: true, useUnknown: true })
  writeFileSync(
    path('use.mts'),
    `${client}
    export async function use(baseUrl: string) {
      defaults.baseUrl = baseUrl
      const to: Address = { street: 'Main' }
      await ordersCreate('o/1', { to })
      await ordersSendPack('o/1', { grams: 1, inside: [{ grams: 2 }] })
      const events: number = (await ordersSendShip('o/1', { to })).events
      const street: string = (await ordersRead('o/1')).to.street
      // @ts-expect-error: its answer is not the view
      const missing = (await ordersSendCount('o/1', {})).events
      // @ts-expect-error: the street is missing
      const status = await ordersSendShip('o/1', { to: {} }).catch((error) => error.status)
      return [events, street, missing, status]
    }`,
  )
  const flags = '--noEmit --strict --skipLibCheck --module preserve --allowImportingTsExtensions'
  const compiled = spawnSync(join(modules, '.bin/tsc'), [...flags.split(' '), 'use.mts'], {
    cwd: folder,
    encoding: 'utf8',
  })
  assert.equal([compiled.stdout, compiled.status], ['', 0])
  await build({ entryPoints: [path('use.mts')], outfile: path('use.mjs'), format: 'esm' })
  const { use } = await import(path('use.mjs'))
  assert.equal(await use(`${url}/api`), [2, 'Main', undefined, 400])
})

test('a body that Express has parsed is not taken for an empty one', async () => {
  assert.is((await post('/parsed/orders/known/DRAFT_7', { a: 1 })).status, 500)
  assert.match(errors.pop().message, 'express.json()')
})

test('after a body that is too large, its connection carries the next request', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const send = async (size: number) => {
    const sent = request(`${url}/api/orders/known/NOTE`, { method: 'POST', agent })
    const [answer] = await once(sent.end(JSON.stringify({ data: 'x'.repeat(size) })), 'response')
    await once(answer.resume(), 'end')
    return answer.statusCode
  }
  assert.equal([await send(3_000_000), await send(1)], [413, 200])
  agent.destroy()
})

test.run()
