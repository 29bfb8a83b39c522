/** Runs the daemons of several hosts through changes, crashes, full disks and cuts. */
import { testSeed } from '../../support/seed.ts'
import { assert, suite } from '../../support/suite.ts'
import { renderFailure } from '../report.ts'
import { runServers } from './run.ts'

const test = suite('servers in simulation')
const slow = { timeoutMs: 120_000 }

for (let index = 0; index < 12; index++) {
  const seed = `servers:${testSeed + index}`
  test(`the daemons keep their rules in the world ${seed}`, slow, async () => {
    const outcome = await runServers(seed)
    assert.is(outcome.failure, undefined, outcome.failure && renderFailure({ seed }, outcome))
  })
}

test('a seed runs the same way twice', slow, async () => {
  assert.is((await runServers('servers:2')).hash, (await runServers('servers:2')).hash)
})

test.run()
