/** The tests of a cluster once more, with TLS and least permissions. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { userEnvironment } from '../support/cluster.ts'
import { programArgs } from '../support/program.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('secured cluster')
const run = promisify(execFile)

test('no node or client violates the permissions of its role', { timeoutMs: 300_000 }, async () => {
  const file = join(import.meta.dirname, 'cluster.test.ts')
  const env = { ...userEnvironment(), MESETA_TEST_SECURED: '1' }
  const { stdout } = await run(process.execPath, programArgs(file), { env })
  assert.match(stdout, /Total: +(\d+)\n +Passed: +\1\n/)
})

test.run()
