/** A cluster on the newest release of Node. */
import { execFile } from 'node:child_process'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { userEnvironment } from '../support/cluster.ts'
import { installNewestNode, newestNode } from '../support/newest-node.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('newest Node')
const run = promisify(execFile)
const command = join(resolve(import.meta.dirname, '..', '..'), 'dist', 'src', 'cli', 'main.js')

const node = (await installNewestNode()) ?? ''
const withNode = node === '' ? test.skip : test

withNode('a master and three agents run commands', { timeoutMs: 300_000 }, async () => {
  assert.match((await run(node, [command, 'version'])).stdout, `(node v${newestNode})`)
  const { stdout, stderr } = await run(node, [command, 'up', '--demo', '--once'], {
    env: userEnvironment(),
  })
  assert.match(stdout, /12 of 12 tasks finished, on 3 agents/)
  assert.not.match(stderr, /Warning/)
})

test.run()
