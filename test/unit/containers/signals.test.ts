import { signalNumber } from '../../../src/containers/signals.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('names of signals')

test('a signal has a name, with or without its prefix, or a number', () => {
  assert.equal(
    ['SIGQUIT', 'quit', '3', 'SIGRTMIN+3', 'RTMAX-1'].map(signalNumber),
    [3, 3, 3, 37, 63],
  )
})

test('anything else is not a signal', () => {
  for (const text of ['', '0', '65', 'SIG', 'SIGNAL', 'RTMIN-1', 'RTMAX+1'])
    assert.is(signalNumber(text), undefined, text)
})

test.run()
