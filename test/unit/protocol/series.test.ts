import { encode } from '../../../protocol/encoding/codec.ts'
import { seriesEncoder } from '../../../protocol/series/index.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('a series of documents')

const hex = (bytes) => Buffer.from(bytes).toString('hex')

for (const format of ['json', 'msgpack']) {
  const agree = (documents, series = seriesEncoder()) =>
    assert.equal(
      documents.map((each) => series(each, format)).map(hex),
      documents.map((each) => hex(encode(each, format))),
    )

  test(`any document has the bytes of the general encoder, also the second time (${format})`, async () => {
    const kinds = {
      withBigInt: format === 'json',
      withDate: true,
      withTypedArray: format === 'json',
      withNullPrototype: true,
    }
    const series = seriesEncoder()
    await fc.assert(
      fc.property(fc.anything(kinds), (value) => agree([{ value }, { value }], series)),
      { numRuns: 2000 },
    )
    agree(
      ['"', '\\', '\n', '\x7f', 'é', '\ud800', ''].flatMap((text) => [
        { [text]: [text] },
        { text },
      ]),
    )
    agree([
      { left: undefined, uuid: new Uint8Array(16), list: [-0, 1e21, 0.1, null, true, {}, []] },
    ])
    agree(['{"constructor":1}', '{"__proto__":{"a":1}}'].map((text) => JSON.parse(text)))
    // msgpackr cannot encode this one.
    if (format === 'json') agree([{ constructor: 1, toJSON: 2 }])
    agree([Object.create({ inherited: 1 }), { list: [undefined] }])
  })

  test(`fields may change their order, their value and its type (${format})`, async () => {
    const numbers = [
      0,
      -0,
      1,
      127,
      128,
      255,
      256,
      65_535,
      65_536,
      2 ** 40,
      -1,
      0.5,
      Number.NaN,
      1 / 0,
    ]
    const values = [fc.constantFrom(...numbers, '1', 'x'.repeat(300), true, null, undefined)]
    const document = fc.object({
      key: fc.constantFrom('a', 'ab', 'abc', 'abcd'),
      values,
      maxDepth: 2,
    })
    await fc.assert(fc.property(fc.array(document, { minLength: 20 }), (all) => agree(all)))
  })

  test(`a document that has changed within is encoded anew (${format})`, () => {
    const series = seriesEncoder()
    const document = { id: { value: 'a' }, uuid: Uint8Array.of(1) }
    agree([document], series)
    document.id.value = 'b'
    document.uuid[0] = 2
    agree([document], series)
  })

  test(`documents of every length are complete, and stay as they are (${format})`, () => {
    const times = (length, make) => Array.from({ length }, (_, at) => make(at))
    agree(times(5000, (at) => ({ a: 'x'.repeat(at), b: [at, {}] })))
    agree(times(300, (at) => ({ ['x'.repeat(at)]: Uint8Array.from(times(at, (i) => 37 * i)) })))
    agree(times(20, (at) => Object.fromEntries(times(at, (i) => [`f${i}`, times(at, String)]))))
    agree(times(30, (at) => ({ list: times(10 * at, () => ({ text: 'x'.repeat(240) })) })))
  })
}

test('a getter may encode another document', () => {
  const series = seriesEncoder()
  const document = {
    first: 'outer',
    get second() {
      return series({ first: 'inner' }).length
    },
  }
  assert.is(hex(series(document)), hex(encode(document)))
})

test('a document that contains itself is refused', () => {
  const document = {}
  document.self = document
  assert.throws(() => seriesEncoder()(document, 'json'), /call stack/)
})

test.run()
