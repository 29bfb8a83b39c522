import { decodeText } from '../../../src/base/input/file-text.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('text of files')

const text = 'host = "Zürich"\nnext = 1\n'
const utf16 = Buffer.from(text, 'utf16le')
const read = (bytes: Uint8Array) => {
  const found = decodeText(bytes)
  return found.ok ? found.value : found.error
}

test('every encoding that editors save is read alike', () => {
  const saved: Record<string, Uint8Array> = {
    'UTF-8': Buffer.from(text),
    'UTF-8 with a mark': Buffer.from(`\ufeff${text}`),
    'CR LF': Buffer.from(text.replaceAll('\n', '\r\n')),
    CR: Buffer.from(text.replaceAll('\n', '\r')),
    'UTF-16 LE': utf16,
    'UTF-16 LE with a mark': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16 BE': Buffer.from(utf16).swap16(),
    'UTF-16 BE with a mark': Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  }
  for (const [name, bytes] of Object.entries(saved)) assert.is(read(bytes), text, name)
  assert.is(read(new Uint8Array()), '')
  assert.is(read(Buffer.from('x')), 'x')
})

test('a file that is not text is refused with its place', () => {
  assert.match(read(Buffer.from(text, 'latin1')), /^line 1, column 10: not utf-8; save .* UTF-8/)
  assert.match(read(Buffer.from('ok\r\nab\xe9\r\n', 'latin1')), /^line 2, column 3: not utf-8/)
  assert.match(read(Buffer.from('ok\nab\0\0')), /^line 2, column 3: a NUL character/)
  assert.match(read(Buffer.from('ab\xc3', 'latin1')), /^line 1, column 3: not utf-8/)
  assert.match(read(utf16.subarray(0, 7)), /^line 1, column 4: not utf-16le/)
})

test.run()
