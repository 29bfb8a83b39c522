import { encodeText } from '../../../protocol/codec.ts'
import { jsonBytes } from '../../../protocol/json-bytes.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('JSON as bytes')

const agrees = (value) => assert.is(`${jsonBytes(value)}`, encodeText(value))

test('any document has the text that the general encoder gives it', () => {
  const kinds = { withBigInt: true, withDate: true, withTypedArray: true, withNullPrototype: true }
  fc.assert(
    fc.property(fc.anything(kinds), (value) => agrees({ value })),
    { numRuns: 2000 },
  )
  for (const text of ['"', '\\', '\n', '\x7f', 'é', '\ud800']) agrees({ [text]: [text] })
  agrees({ left: undefined, uuid: new Uint8Array(16), list: [-0, 1e21, 0.1, null, true, {}, []] })
  agrees(JSON.parse('{"constructor":1,"toJSON":2}'))
})

test('documents of every length are complete, and stay as they are', () => {
  const documents = Array.from({ length: 5000 }, (_, at) => ({ a: 'x'.repeat(at), b: [at, {}] }))
  assert.equal(documents.map(jsonBytes).map(String), documents.map(encodeText))
})

test.run()
