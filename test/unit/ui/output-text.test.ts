import { LineReader, spansOf } from '../../../src/ui/output-text.ts'
import { visible } from '../../../src/ui/visible-text.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('output in the web pages')
const bytes = (text: string) => new TextEncoder().encode(text)

test('lines and characters split between two pieces are joined', () => {
  const reader = new LineReader()
  const data = bytes('one\nzwölf\nrest')
  assert.equal(reader.read(data.subarray(0, 7)), ['one'])
  assert.equal(reader.read(data.subarray(7)), ['zwölf'])
  assert.is(reader.rest, 'rest')
})

test('terminal colours are shown, and other sequences are left out', () => {
  assert.equal(spansOf('plain'), [{ text: 'plain', look: '' }])
  assert.equal(spansOf('\u001b[1;31mbad\u001b[0m then\u001b[2K \u001b]0;title\u0007ok'), [
    { text: 'bad', look: 'red bold' },
    { text: ' then', look: '' },
    { text: ' ', look: '' },
    { text: 'ok', look: '' },
  ])
  assert.equal(spansOf('\u001b[38;5;31mcolour by number\u001b[m'), [
    { text: 'colour by number', look: '' },
  ])
})

test('a line that was overwritten shows its last state', () => {
  assert.equal(spansOf('10 %\r50 %\r100 %\r'), [{ text: '100 %', look: '' }])
})

test('invisible characters are written out', () => {
  assert.is(visible('a\u0007b\u202ec\tד'), 'a␇b\\u202ec\tד')
})

test.run()
