import { checkNode } from '../../src/host/doctor/node.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the release of Node')

test('doctor mentions a release once it is no longer maintained, and does not fail for it', () => {
  const ends = { '26.1.0': '2029-04-30', '27.0.0': '2030-04-30' }
  for (const [version, end] of Object.entries(ends)) {
    assert.is(checkNode(version, new Date(Date.parse(end) - 1)).level, 'ok')
    const { level, what } = checkNode(version, new Date(Date.parse(end) + 1))
    assert.is(level, 'info')
    assert.match(what, `since ${end}`)
  }
})

test.run()
