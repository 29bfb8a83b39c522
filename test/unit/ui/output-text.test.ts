import { linesOf, spansOf } from '../../../src/ui/output-text.ts'
import { visible } from '../../../src/ui/visible-text.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('output in the web pages')
const bytes = (text: string) => new TextEncoder().encode(text)

test('lines have their offsets in bytes, and half a character is held back', () => {
  assert.equal(linesOf(bytes('zwölf\n\nZöe').subarray(0, -2), 100), [
    { offset: 100, text: 'zwölf' },
    { offset: 107, text: '' },
    { offset: 108, text: 'Z' },
  ])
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
