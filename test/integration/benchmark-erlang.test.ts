/** The peer of benchmarks/actors.ts. */
import { resolve } from 'node:path'
import { hasErlang, openErlang } from '../../benchmarks/support/erlang.ts'
import { programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('Erlang in the benchmark of actors')
const withErlang = test.skipIf(programProblem('erl'))

withErlang('it reports a rate for each load, on one node and on two', async () => {
  assert.ok(hasErlang())
  const erlang = await openErlang(resolve(import.meta.dirname, '..', '..'))
  try {
    const rates = [
      await erlang.exchange({ nodes: 1, bytes: 128, in_flight: 10 }, 50),
      await erlang.exchange({ nodes: 2, bytes: 128 }, 1000),
      ...(await erlang.lives('starts', 100, 2)),
      ...(await erlang.lives('exits', 100, 2)),
    ]
    assert.equal(
      rates.map((rate) => rate > 0),
      Array(6).fill(true),
    )
  } finally {
    erlang.close()
  }
})

test.run()
