import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { copy, copyOutcome, sizeOfCopy } from '../../../src/runtime/actor/copy.ts'
import { frozenCopy } from '../../../src/runtime/index.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('copy')
const plain = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 5 },
    fc.string(),
    fc.integer(),
    fc.boolean(),
    fc.constant(null),
    fc.uint8Array({ maxLength: 20 }),
    fc.array(tie('value'), { maxLength: 5 }),
    fc.dictionary(fc.stringMatching(/^[a-z]{1,6}$/), fc.option(tie('value'), { nil: undefined })),
  ),
})).value

test('a copy equals what would arrive over the wire', async () => {
  await fc.assert(
    fc.property(plain, (value) => {
      const decoded = decode(encode({ value }))
      assert.ok(decoded.ok)
      assert.equal(copy({ value }), decoded.value.value)
    }),
  )
})

test('an answer is copied and counted like any other body', async () => {
  await fc.assert(
    fc.property(fc.option(plain, { nil: undefined }), (value) => {
      const outcome = { ok: true, value }
      assert.equal([copyOutcome(outcome), sizeOfCopy()], [copy(outcome), sizeOfCopy()])
    }),
  )
})

test('a copy shares nothing mutable', () => {
  const original = { list: [{ n: 1 }], bytes: new Uint8Array([1, 2]) }
  const copied = copy(original)
  original.list[0]!.n = 9
  original.bytes[0] = 9
  assert.equal(copied, { list: [{ n: 1 }], bytes: new Uint8Array([1, 2]) })
  const frozen = Object.freeze({ n: 1 })
  assert.is(copy({ frozen }).frozen, frozen)
})

test('a frozen copy is shared, and neither side can change any part of it', () => {
  let count = 0
  const list = [{ n: 1 }]
  const original = Object.freeze({
    list,
    absent: undefined,
    get count() {
      return ++count
    },
  })
  const frozen = frozenCopy(original)
  list[0]!.n = 9
  assert.is(copy(frozen), frozen)
  assert.equal(frozen, { list: [{ n: 1 }], count: 1 })
  assert.throws(() => frozen.list.push({ n: 2 }), /not extensible/)
  assert.throws(() => frozen.list[0]!.n++, /read only/)
})

test('the bytes in a frozen copy stay private, and the rest is shared', () => {
  const frozen = frozenCopy({ files: [{ bytes: new Uint8Array([1]) }], tags: ['a'] })
  const sent = copy(frozen)
  sent.files[0]!.bytes[0] = 9
  assert.is(frozen.files[0]!.bytes[0], 1)
  assert.is(sent.tags, frozen.tags)
})

test('what freezing does not protect has no frozen copy', () => {
  const cycle: unknown[] = []
  cycle.push(cycle)
  for (const part of [new Map(), new Date(0), new Float64Array(1), () => 1, cycle])
    assert.throws(
      () => frozenCopy(Object.freeze({ part })),
      (error) => error instanceof TypeError,
    )
})

test('values that cannot be sent are refused by name', () => {
  assert.throws(() => copy({ run: () => 1 }), /a function cannot be sent/)
  assert.throws(() => copy({ when: new Date(0) }), /an instance of Date cannot be sent/)
  let deep: unknown = 1
  for (let i = 0; i < 100; i++) deep = [deep]
  assert.throws(() => copy(deep), /nest/)
})

test('a field called __proto__ does not become the prototype', () => {
  const hostile = JSON.parse('{"__proto__": {"polluted": true}, "n": 1}')
  const copied = copy(hostile)
  assert.is(copied.polluted, undefined)
  assert.is(Object.getPrototypeOf(copied), Object.prototype)
})

test.run()
