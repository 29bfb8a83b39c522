import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { copiedExamples } from '../support/examples.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('examples/imports')

test('a copy of it passes its own tests', async () => {
  const args = ['--import', 'tsx', '--test-reporter', 'tap']
  const file = join(copiedExamples(), 'imports', 'imports.test.mts')
  const { stdout } = await promisify(execFile)(process.execPath, [...args, file])
  assert.match(stdout, /^# pass 2\n# fail 0$/m)
})

test.run()
