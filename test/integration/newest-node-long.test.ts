/** A cluster on the newest releases of Node and nats-server, and one on the oldest. */
import { execFile } from 'node:child_process'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { userEnvironment } from '../support/cluster.ts'
import { installNewestBroker } from '../support/newest-broker.ts'
import { installNode, newestNode, oldestNode } from '../support/newest-node.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('newest and oldest Node')
const run = promisify(execFile)
const command = join(resolve(import.meta.dirname, '..', '..'), 'dist', 'src', 'cli', 'main.js')
const slow = { timeoutMs: 300_000 }

for (const version of [newestNode, oldestNode]) {
  const node = (await installNode(version)) ?? ''
  const withNode = test.skipIf(node === '' && `Node ${version} could not be installed`)
  const hasNewestBroker = version === newestNode && process.getuid?.() === 0
  const broker = hasNewestBroker && { NATS_SERVER_BIN: installNewestBroker() }

  withNode(`Node ${version}: a master and three agents run commands`, slow, async () => {
    assert.match((await run(node, [command, 'version'])).stdout, `(node v${version})`)
    const { stdout, stderr } = await run(node, [command, 'up', '--demo', '--once'], {
      env: { ...userEnvironment(), ...broker },
    })
    assert.match(stdout, /12 of 12 tasks finished, on 3 agents/)
    assert.not.match(stderr, /Warning/)
  })
}

test.run()
