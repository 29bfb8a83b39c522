import { decode, encode, formatOf } from '../../../protocol/encoding/codec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('formats of payloads')

test('JSON may begin with white space or a byte-order mark', () => {
  for (const start of ['', ' ', '\r\n\t ', '\ufeff', '\ufeff \n']) {
    const bytes = Buffer.from(`${start}{"type": "GET_AGENTS"}\n`)
    assert.is(formatOf(bytes), 'json')
    assert.equal(decode(bytes), {
      ok: true,
      value: { format: 'json', value: { type: 'GET_AGENTS' } },
    })
  }
})

test('everything else is MessagePack', () => {
  for (const value of [{}, { a: 1 }, [], 32, -17, 'text', null]) {
    assert.is(formatOf(encode(value)), 'msgpack')
    assert.is(decode(encode(value)).ok, true)
  }
  assert.is(formatOf(new Uint8Array()), 'msgpack')
  assert.is(formatOf(Buffer.from('  ')), 'msgpack')
})

test.run()
