/** A cluster on the newest release of nats-server. */
import { execFile } from 'node:child_process'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { userEnvironment } from '../support/cluster.ts'
import { installNewestBroker } from '../support/newest-broker.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('newest broker')
const run = promisify(execFile)
const command = join(resolve(import.meta.dirname, '..', '..'), 'dist', 'src', 'cli', 'main.js')
const asRoot = test.skipIf(process.getuid?.() !== 0 && 'installing the broker needs root')

asRoot('a master and three agents run commands', { timeoutMs: 300_000 }, async () => {
  const { stdout, stderr } = await run(process.execPath, [command, 'up', '--demo', '--once'], {
    env: { ...userEnvironment(), NATS_SERVER_BIN: installNewestBroker() },
  })
  assert.match(stdout, /12 of 12 tasks finished, on 3 agents/)
  assert.not.match(stderr, /Warning/)
})

test.run()
