import { decodeLimits, pack, unpack } from '../../../protocol/encoding/codec.ts'
import { readMessagePack } from '../../../protocol/encoding/read.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('reading MessagePack')

const read = (bytes) => readMessagePack(bytes, decodeLimits, 'exact')

test('every type is read as msgpackr reads it, also in forms that msgpackr does not write', () => {
  const forms = `00 7f e0 ff c0 c2 c3 ccff cdffff ceffffffff d080 d18000 d280000000 d07f ca3fc00000
    cbbff8000000000000 cf0020000000000000 cf0020000000000001 cfffffffffffffffff d3ffe0000000000000
    d38000000000000000 a0 d90161 da000161 db0000000161 c400 c5000107 c60000000107 90 dc000101
    dd0000000101 80 de0001d9016101 df00000001db000000016101`
  for (const form of forms.split(/\s+/)) {
    const bytes = Buffer.from(form, 'hex')
    assert.equal(read(bytes), unpack(bytes), form)
  }
})

test('any document is read as msgpackr reads it', async () => {
  const parts = fc.tuple(
    fc.jsonValue({ stringUnit: 'grapheme' }),
    fc.uint8Array({ size: 'medium' }),
  )
  await fc.assert(
    fc.property(parts, (value) => assert.equal(read(pack(value)), unpack(pack(value)))),
    { numRuns: 1000 },
  )
})

test('a key cannot set the prototype of its map', () => {
  const map = read(pack(new Map([['__proto__', { admin: true }]])))
  assert.is(Object.getPrototypeOf(map), Object.prototype)
  assert.is(map.admin, undefined)
})

test('nested lists cannot claim the same bytes for their items', () => {
  const bytes = Buffer.concat([Buffer.from('dcffff'.repeat(2), 'hex'), Buffer.alloc(0xffff, 0xc1)])
  assert.throws(() => read(bytes), /cut off/)
})

test.run()
