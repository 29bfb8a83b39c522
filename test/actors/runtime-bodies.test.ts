import { deepStrictEqual } from 'node:assert'
import Type from 'typebox'
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { message } from '../../protocol/schemas/message.ts'
import { copy } from '../../src/runtime/actor/copy.ts'
import { type Context, child, pid, table } from '../../src/runtime/index.ts'
import { readValue } from '../../src/runtime/remote/value-reader.ts'
import { writeValues } from '../../src/runtime/remote/value-writer.ts'
import { world } from '../../src/testing/index.ts'
import { fc } from '../support/property.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: bodies')

const Mirror = message('MIRROR', 'Returns its body.', Type.Unknown(), Type.Unknown())
const Count = message('COUNT', 'Returns its body as a count.', Type.Unknown(), Type.Integer())
const Nothing = message('NOTHING', 'Has no body.', Type.Undefined(), Type.Boolean())
const mirror = child({
  id: 'mirror',
  args: undefined,
  behaviour: table({
    label: 'mirror',
    messages: [Mirror, Count, Nothing],
    init: () => ({}),
    handlers: {
      MIRROR: (_state, body, cx) => cx.reply(body),
      COUNT: (_state, body, cx) => cx.reply(body as number),
      NOTHING: (_state, body, cx) => cx.reply(body === undefined),
    },
  }),
})
const near = pid('mirror', 'a')
const far = pid('mirror', 'b')

async function linkedPair() {
  const w = world()
  const probe = await w.probe(await w.start('a', { children: [mirror] }))
  await w.start('b', { children: [mirror] })
  await probe.turn((cx) => cx.link(far))
  /** Whatever was sent, the link has held. */
  const end = async () => {
    await w.advance(5000)
    assert.equal(probe.take(), [])
    await w.stop()
  }
  return { probe, end }
}

const nested = (levels: number): unknown =>
  levels === 0 ? new Uint8Array(1) : [nested(levels - 1)]
const fields = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`k${index}`, index]))

test('a value arrives whole, on this node and on another', async () => {
  const { probe, end } = await linkedPair()
  const long = 'é'.repeat(100)
  const values = [
    ...[-0, Number.NaN, -Infinity, 2 ** 53, 2 ** 64, -(2 ** 31), 5e-324],
    ...[0n, 5n, -(2n ** 63n), 2n ** 64n - 1n],
    ...['\ud800', `${long}\udc00\ud83d\ude00\ufffd\ud800`, `\ufeff${long}`, '\0', '\ud7ff'],
    JSON.parse('{"__proto__": {"admin": true}, "\\ud800": 1}'),
    { constructor: 1, hasOwnProperty: 2, toJSON: 3 },
    ...[fields(16), fields(70_000), nested(62), new Uint8Array(70_000).fill(7)],
  ]
  for (const to of [near, far]) {
    for (const value of values)
      deepStrictEqual(await probe.ask(to, Mirror, { value }), { ok: true, value: { value } })
  }
  await end()
})

test('undefined is left out of objects and becomes null in arrays, as in JSON', async () => {
  const { probe, end } = await linkedPair()
  for (const to of [near, far]) {
    const body = {
      gone: undefined,
      list: [undefined],
      holes: new Array(2),
      bytes: Buffer.from([1]),
    }
    const value = { list: [null], holes: [null, null], bytes: new Uint8Array([1]) }
    deepStrictEqual(await probe.ask(to, Mirror, body), { ok: true, value })
    deepStrictEqual(await probe.ask(to, Nothing, undefined), { ok: true, value: true })
  }
  await end()
})

test('any other value makes the sender throw, however it is sent', async () => {
  const { probe, end } = await linkedPair()
  const cycle: unknown[] = []
  cycle.push(cycle)
  const values = [
    ...[new Date(0), new Map([['a', 1]]), new Set([1]), new Error('no'), /a/, new URL('x:')],
    ...[new Float32Array(1), new ArrayBuffer(1), new (class Own {})(), Promise.resolve()],
    ...[() => 1, Symbol('a'), cycle, nested(64)],
  ]
  await probe.turn((cx) => {
    for (const value of values) {
      for (const to of [near, far]) {
        const ways: Array<(cx: Context) => void> = [
          (cx) => cx.send(to, Mirror, { value }),
          (cx) => cx.ask(to, Mirror, { value }, {}, () => {}),
          (cx) => cx.answer({ to, ask: 1 }, value),
          (cx) => cx.deny({ to, ask: 1 }, { code: 'NO', message: '', details: value }),
          (cx) => cx.stop(undefined, { kind: 'crashed', detail: value as string }),
          (cx) => cx.publish('raw', value as Uint8Array),
        ]
        for (const way of ways) assert.throws(() => way(cx), /cannot|raw subject/)
      }
    }
  })
  await end()
})

test('what only this node can carry makes the sender to another throw', async () => {
  const { probe, end } = await linkedPair()
  for (const value of [2n ** 64n, Object.freeze({ when: new Date(0) })])
    await probe.turn((cx) => assert.throws(() => cx.send(far, Mirror, value), /cannot be sent/))
  const many = new Array(17).fill(new Array(2 ** 20).fill(0))
  await probe.turn((cx) => assert.throws(() => cx.send(far, Mirror, many), /at most \d+ values/))
  await end()
})

test('an answer from another node is checked against its declaration', async () => {
  const { probe, end } = await linkedPair()
  assert.equal(await probe.ask(far, Count, 3), { ok: true, value: 3 })
  assert.equal(await probe.ask(far, Count, 'three'), {
    ok: false,
    error: { code: 'INVALID_REPLY', message: 'COUNT.reply: must be integer' },
  })
  await end()
})

const anything = (string: fc.Arbitrary<string>) =>
  fc.anything({ key: string, values: [string, fc.double(), fc.integer(), fc.uint8Array()] })

test('the wire gives what a local copy gives', async () => {
  const units = fc.array(
    fc.nat(0xffff).map((unit) => String.fromCharCode(unit)),
    { maxLength: 80 },
  )
  const text = fc.oneof(
    fc.string({ maxLength: 80 }),
    units.map((each) => each.join('')),
  )
  await fc.assert(
    fc.property(anything(text), (value) =>
      deepStrictEqual(readValue(writeValues([value])), copy([value])),
    ),
  )
})

test('the wire is plain MessagePack, which other libraries read and write', async () => {
  const text = fc.string({ unit: 'grapheme', maxLength: 40 }).filter((each) => each !== '__proto__')
  await fc.assert(
    fc.property(anything(text), (value) => {
      deepStrictEqual(unpack(writeValues([value])), copy([value]))
      deepStrictEqual(readValue(pack([value])), unpack(pack([value])))
    }),
  )
})

test.run()
