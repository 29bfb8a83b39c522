import { spawnSync } from 'node:child_process'
import { readlinkSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { inOwnNetwork, networkProblem } from '../support/network.ts'
import { isRunning } from '../support/process.ts'
import { programArgs } from '../support/program.ts'
import { assert, suite } from '../support/suite.ts'

const suiteOf = suite('networks of their own')
const problem = networkProblem()
const test = suiteOf.skipIf(problem && `this needs network namespaces: ${problem}`)

const program = fileURLToPath(new URL('../support/network-trial.ts', import.meta.url))

test('an isolated host receives nothing until it is reconnected, and nothing is left behind', () => {
  const [command = '', ...args] = inOwnNetwork([process.execPath, ...programArgs(program)])
  const own = readlinkSync('/proc/self/ns/net')
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: 'utf8' })
  assert.is(stderr, '')
  assert.is(status, 0)
  const { before, cut, healed, namespaces, pid } = JSON.parse(stdout)
  assert.equal([before, cut, healed], ['reached', 'not reached', 'reached'])
  assert.is(new Set([own, ...namespaces]).size, 3)
  assert.not.ok(isRunning(pid))
})

suiteOf.run()
