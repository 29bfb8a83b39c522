import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { mebibyte } from '../../src/base/bytes.ts'
import { gzipQuickly } from '../../src/submit/gzip.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('compressing the files that are sent')

const noise = (outputLength: number) => createHash('shake256', { outputLength }).digest()
const text = Buffer.alloc(2 * mebibyte, 'a line of text\n')

test('what shrinks is compressed as a whole', () => {
  for (const data of [text, Buffer.from('short'), Buffer.alloc(0)])
    assert.ok(gzipSync(data).equals(gzipQuickly(data, mebibyte)))
})

test('gzip reads a mix of text and compressed files, whose text has shrunk', () => {
  const data = Buffer.concat([text, noise(2 * mebibyte), text])
  const input = gzipQuickly(data, 64 * mebibyte)
  assert.ok(input.length < 2.1 * mebibyte)
  assert.ok(spawnSync('gzip', ['-dc'], { input, maxBuffer: 2 * data.length }).stdout.equals(data))
})

test('data that only looks compressed still fits the limit', () => {
  const data = Buffer.alloc(2 * mebibyte, noise(16_384))
  assert.ok(gzipQuickly(data, 64 * mebibyte).length > data.length)
  const fitting = gzipQuickly(data, mebibyte)
  assert.ok(fitting.length < mebibyte)
  assert.ok(gunzipSync(fitting).equals(data))
})

test.run()
