/** A cluster on the newest release of Node, which the npm package `node` brings. */
import { execFile } from 'node:child_process'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { userEnvironment } from '../support/cluster.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('newest Node')
const run = promisify(execFile)
const command = join(resolve(import.meta.dirname, '..', '..'), 'dist', 'src', 'cli', 'main.js')

/** An exact version, so that a new release cannot fail an old commit. Raise it with each major one. */
const version = '26.10.0'

/** Its path; undefined without a registry at hand. */
async function installNode(): Promise<string | undefined> {
  const args = [
    'exec',
    '--yes',
    `--package=node@${version}`,
    '--',
    'node',
    '-p',
    'process.execPath',
  ]
  try {
    const { stdout } = await run('npm', args, { cwd: temporaryDirectory('node') })
    return stdout.trim()
  } catch (error) {
    process.stderr.write(`Node ${version} cannot be installed: ${(error as Error).message}\n`)
    return undefined
  }
}

const node = (await installNode()) ?? ''
const withNode = node === '' ? test.skip : test

withNode('a master and three agents run commands', { timeoutMs: 300_000 }, async () => {
  assert.match((await run(node, [command, 'version'])).stdout, `(node v${version})`)
  const { stdout, stderr } = await run(node, [command, 'up', '--demo', '--once'], {
    env: userEnvironment(),
  })
  assert.match(stdout, /12 of 12 tasks finished, on 3 agents/)
  assert.not.match(stderr, /Warning/)
})

test.run()
