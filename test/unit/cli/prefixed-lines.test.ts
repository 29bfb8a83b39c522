/** The output of several tasks on one terminal. */
import { PrefixedLines } from '../../../src/terminal/prefixed-lines.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('prefixed lines')

function printed(...parts: ReadonlyArray<string | readonly number[]>): Buffer {
  const lines = new PrefixedLines('wéb | ')
  const added = parts.map((part) => lines.add(Buffer.from(part as string)))
  return Buffer.concat([...added, lines.rest(), lines.rest()])
}

test('lines of several tasks begin with their name, also when they come in pieces', () => {
  assert.is(printed('a\nb', 'c\n\n', 'end').toString(), 'wéb | a\nwéb | bc\nwéb | \nwéb | end\n')
})

test('bytes that are not text stay as they are', () => {
  const bytes = [0xef, 0xbb, 0xbf, 0xff, 0, 0xc3, 10]
  assert.equal([...printed(bytes)], [...Buffer.from('wéb | '), ...bytes])
})

test('a line without an end is broken between two characters', () => {
  const long = 'x'.repeat(1024 * 1024)
  assert.ok(printed(long, [0xc3], [0xa9]).toString() === `wéb | ${long}\nwéb | é\n`)
})

test.run()
