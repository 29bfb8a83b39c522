import { encode } from '../../../protocol/encoding/codec.ts'
import { encodeFields, Splicer } from '../../../protocol/encoding/splice.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('splicer')

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')

test('a spliced value has the bytes of the whole, encoded at once', () => {
  for (const length of [0, 1, 15, 16, 300, 70_000]) {
    const offers = Array.from({ length }, (_, index) => ({ id: `offer-${index}`, index }))
    const splicer = new Splicer()
    splicer.map(2)
    splicer.put(encodeFields({ type: 'OFFERS' }).bytes)
    splicer.text('offers')
    splicer.array(length)
    for (const { id, index } of offers) {
      splicer.map(2)
      splicer.text('id')
      splicer.text(id)
      splicer.put(encodeFields({ index }).bytes)
    }
    assert.is(hex(splicer.end()), hex(encode({ type: 'OFFERS', offers })), `${length} offers`)
  }
})

test('texts of any length and script are spliced', () => {
  for (const text of [
    '',
    'a'.repeat(31),
    'a'.repeat(32),
    'b'.repeat(255),
    'c'.repeat(256),
    'Zürich',
    '東京',
  ]) {
    const splicer = new Splicer()
    splicer.text(text)
    assert.is(hex(splicer.end()), hex(encode(text)))
  }
})

test('a value that was given up leaves nothing in the next one', () => {
  new Splicer().text('given up')
  const first = new Splicer()
  const second = new Splicer()
  first.text('first')
  second.text('second')
  assert.equal(
    [first.end(), second.end()].map(hex),
    ['first', 'second'].map((text) => hex(encode(text))),
  )
})

test('a numbered string has the bytes of its prefix and its digits as one text', () => {
  for (const prefix of ['', 'é-O', 'x'.repeat(30), 'x'.repeat(200)])
    for (const number of [0, 9, 10, 99, 100, 2 ** 32, Number.MAX_SAFE_INTEGER]) {
      const splicer = new Splicer()
      splicer.numbered(Buffer.from(prefix), number)
      assert.is(hex(splicer.end()), hex(encode(`${prefix}${number}`)))
    }
  assert.throws(() => new Splicer().numbered(Buffer.alloc(255), 1), /too long/)
})

test.run()
