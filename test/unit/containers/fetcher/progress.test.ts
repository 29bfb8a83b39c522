/** What people read of a download. */
import { progressIn } from '../../../../src/containers/fetcher/index.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('progress of downloads')

const line = (more: object) => `progress ${JSON.stringify({ what: 'http://host/x', ...more })}\n`

test('the last whole line counts', () => {
  const output = `${line({ bytes: 0 })}${line({ bytes: 3 * 2 ** 20, bytesTotal: 400 * 2 ** 20 })}progress {"wh`
  assert.is(progressIn(output), 'fetching http://host/x: 3.0 of 400 MB')
  assert.is(progressIn(line({ bytes: 20 * 2 ** 20 })), 'fetching http://host/x: 20 MB')
  assert.is(progressIn('cannot fetch it\n'), undefined)
})

test.run()
