import {
  exactPid,
  isPid,
  isToken,
  nameOf,
  parsePid,
  pid,
  releasePid,
} from '../../../src/runtime/pid.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('pid')
const token = fc.stringMatching(/^[A-Za-z0-9_:,()+=-]{1,40}$/)

test('pids by name and exact ones are parsed back into their parts', async () => {
  await fc.assert(
    fc.property(token, token, token, fc.integer({ min: 1, max: 2 ** 50 }), (id, node, inc, n) => {
      assert.equal(parsePid(pid(id, node)), { id, node, incarnation: '', serial: 0 })
      const exact = exactPid(id, node, inc, n)
      assert.equal(parsePid(exact), { id, node, incarnation: inc, serial: n })
      assert.is(nameOf(exact), pid(id, node))
    }),
  )
})

test('an invalid pid is refused with its text', () => {
  for (const text of [
    '',
    'a',
    '@b',
    'a@',
    'a@b~',
    'a@b~i',
    'a@b~i.0',
    'a@b~.1',
    'a.b@c',
    'a@b c',
  ]) {
    assert.not(isPid(text), text)
    assert.throws(() => parsePid(text), new RegExp(`'${text.replaceAll('.', '\\.')}'`))
  }
  assert.not(isPid(7))
})

test('any text is either refused or made of tokens', async () => {
  await fc.assert(
    fc.property(fc.string(), (text) => {
      if (!isPid(text)) return
      const { id, node } = parsePid(text)
      assert.ok(isToken(id) && isToken(node))
    }),
  )
})

test('the cache keeps live actors, and only the latest of those that have ended', () => {
  const all = Array.from({ length: 3000 }, (_, index) => exactPid('a', 'n', 'x', index + 1))
  const parsed = all.map(parsePid)
  for (const each of all.slice(1)) releasePid(each)
  assert.equal(
    [0, 1, 2999].map((index) => parsePid(all[index]) === parsed[index]),
    [true, false, true],
  )
})

test.run()
