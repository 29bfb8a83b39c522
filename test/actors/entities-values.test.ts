/** A value comes back from the state of an entity as it was, or its author learns why not. */
import { deepStrictEqual } from 'node:assert'
import Type from 'typebox'
import { entity } from '../../actors/entities/index.ts'
import { checksumOf, decodeData, encodeBody, encodeData } from '../../actors/entities/store/data.ts'
import { message } from '../../protocol/schemas/message.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'
import { oddValues } from './xstate/values.ts'

const test = suite('the values of entities')

const all = () => oddValues.map((make) => make())
const copy = (value: unknown) => decodeData(encodeData(value))

test('odd values come back exactly, and give the same bytes again', () => {
  deepStrictEqual(copy(all()), all())
  deepStrictEqual(encodeData(copy(all())), encodeData(all()))
})

test('a refusal names the path', () => {
  assert.throws(
    () => encodeData({ items: [1, { 'the link': new URL('a:b') }] }),
    /an instance of URL cannot be stored at items\[1\]\["the link"\]/,
  )
})

test('an error keeps the fields that can be stored, and its message in JSON', () => {
  const error = Object.assign(new Error('busy'), { status: 503, socket: { end() {} } })
  Object.assign(error, { self: error, body: 'x'.repeat(2 ** 20) })
  assert.is(JSON.stringify(copy(error)), '{"name":"Error","message":"busy","status":503}')
  assert.is(copy(new DOMException('late', 'TimeoutError')).name, 'TimeoutError')
})

test('a body loses its undefined fields, and has the checksum that its key has in format 5', () => {
  const body = encodeBody({ a: undefined, b: -0, c: Object.create(null), d: new TypeError('e') })
  assert.equal(Object.keys(decodeData(body)), ['b', 'c', 'd'])
  assert.is(checksumOf({ message: 'PAY', body }), 1042499596)
})

test('the log names each kind of value that comes back changed, once', async () => {
  const Touch = message('TOUCH', 'Creates it.', Type.Object({}))
  const shared = {}
  const init = () => ({
    twins: [shared, shared],
    bytes: Buffer.of(1),
    error: new (class extends Error {})(),
    match: /a/.exec('a'),
    get total() {
      return 1
    },
  })
  const e = await entityWorld([
    entity({ label: 'odd', messages: [Touch], init, handlers: { TOUCH() {} } }),
  ])
  for (const id of 'xy') await e.ask(id, Touch)
  const lines = e.w.ports('a').log.lines.filter((line) => line.message.endsWith('xstate.md'))
  assert.equal(
    lines.map((line) => line.message.split(':')[0]),
    ['twins[1]', 'bytes', 'error', 'match.index', 'total'],
  )
  await e.w.stop()
})

test.run()
