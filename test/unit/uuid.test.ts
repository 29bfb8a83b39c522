import { hex, uuidBytes } from '../../src/base/uuid.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('uuid')

test('a uuid has 16 bytes, and its text converts back', () => {
  const bytes = uuidBytes('0123abcd-4567-489a-8def-0123456789ab')
  assert.is(bytes.length, 16)
  assert.is(hex(bytes), '0123abcd4567489a8def0123456789ab')
})

test('a view is read within its bounds', () => {
  assert.is(hex(new Uint8Array([0, 1, 2, 3]).subarray(1, 3)), '0102')
})

test.run()
