import { decodeText } from '../../../src/base/input/file-text.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('text of files')

const text = 'host = "Zürich"\nnext = 1\n'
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
    'UTF-16 LE with a mark': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16 BE with a mark': Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  }
  for (const [name, bytes] of Object.entries(saved)) assert.is(read(bytes), text, name)
  assert.is(read(new Uint8Array()), '')
  assert.is(read(Buffer.from('x')), 'x')
})

test('a file that is not text is refused, with the way to save it', () => {
  const marked = Buffer.from(`\ufeff${text}`, 'utf16le')
  const refused = [
    ['Latin-1', Buffer.from(text, 'latin1'), 'utf-8'],
    ['a cut character', Buffer.from('ab\xc3', 'latin1'), 'utf-8'],
    ['NUL', Buffer.from('ok\nab\0\0'), 'utf-8'],
    ['UTF-16 without a mark', Buffer.from('a = 1', 'utf16le'), 'utf-8'],
    ['cut UTF-16', marked.subarray(0, 7), 'utf-16le'],
    ['half of a pair', Buffer.from('\ufeffa\ud800b', 'utf16le').swap16(), 'utf-16be'],
  ]
  for (const [name, bytes, encoding] of refused)
    assert.is(read(bytes), `not ${encoding} text; save the file as UTF-8`, name)
})

test('a replacement character that the file really has stays', () => {
  assert.is(read(Buffer.from('a\ufffd')), 'a\ufffd')
})

test.run()
