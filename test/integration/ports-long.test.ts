/**
 * Every port that Meseta opens, with every kind of credential. See test/support/ports/table.ts.
 *
 * This file runs again in a network of its own. There, every listening socket belongs to the cluster, and the usual
 * ports are free. Only the process that runs the tests may load the suite, because it reports to the runner.
 */
import { spawnSync } from 'node:child_process'
import { inOwnNetwork, networkProblem } from '../support/network.ts'

if (process.env.PORTS_TEST_INSIDE === 'true') {
  const { runTests } = await import('../support/ports/tests.ts')
  runTests()
} else if (process.getuid?.() === 0 && networkProblem() === undefined) {
  const own = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const [program = '', ...args] = inOwnNetwork(own)
  const env = { ...process.env, PORTS_TEST_INSIDE: 'true' }
  process.exitCode = spawnSync(program, args, { stdio: 'inherit', env }).status ?? 1
} else {
  const test = (await import('../support/suite.ts')).suite('ports')
  test.skip('this needs root and network namespaces')
  test.run()
}
