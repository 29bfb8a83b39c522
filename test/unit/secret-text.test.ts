/** What "meseta secret set" stores for its input. */
import { typedSecret } from '../../src/base/input/secret-text.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the value of a secret')
const stored = (input) => Buffer.from(typedSecret(Buffer.from(input)))

test('a single line loses what editors and shells add, and nothing else', () => {
  const utf16 = Buffer.from('\ufeffsésame\r\n', 'utf16le')
  const inputs = [
    'sésame',
    'sésame\n',
    'sésame\r\n',
    '\ufeffsésame\n',
    utf16,
    Buffer.from(utf16).swap16(),
  ]
  for (const input of inputs) assert.is(stored(input).toString(), 'sésame')
  assert.is(stored(' a \n').toString(), ' a ')
})

test('a text of several lines, such as a key, keeps its final newline', () => {
  for (const text of ['-----BEGIN\nb3Bl\n-----END\n', ' a \r\nb \r\n', 'a\n\n'])
    assert.is(stored(text).toString(), text)
})

test('binary data is refused, and the advice is --exact', () => {
  for (const hex of ['80ff0a', '00010a', 'fffe9c3ad1'])
    assert.throws(
      () => stored(Buffer.from(hex, 'hex')),
      ({ message, advice }) => /^standard input: not utf/.test(message) && /--exact/.test(advice),
    )
})

test.run()
