/**
 * Runs a test file again in a network of its own. There, every listening socket belongs to the
 * cluster, and the usual ports are free.
 */
import { spawnSync } from 'node:child_process'
import { inOwnNetwork, networkProblem } from '../network.ts'

const nodeVariable = 'PORTS_TEST_NODE'

/**
 * Only the process that runs the tests may load the suite, because it reports to the runner.
 * @param findNode the program that runs the cluster; undefined if there is none
 */
export async function testPorts(
  name: string,
  findNode: () => Promise<string | undefined>,
): Promise<void> {
  const given = process.env[nodeVariable]
  if (given !== undefined) return (await import('./tests.ts')).runTests(name, given)
  const isPossible = process.getuid?.() === 0 && networkProblem() === undefined
  const node = isPossible ? await findNode() : undefined
  if (node === undefined) {
    const test = (await import('../suite.ts')).suite(name)
    test.skip(
      isPossible ? 'its Node could not be installed' : 'this needs root and network namespaces',
    )
    return test.run()
  }
  const own = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const [program = '', ...args] = inOwnNetwork(own)
  const env = { ...process.env, [nodeVariable]: node }
  process.exitCode = spawnSync(program, args, { stdio: 'inherit', env }).status ?? 1
}
