/** How many processors a rank of `meseta mpi` gets if nobody says it. */
import { shareOfRank } from '../../../src/engines/mpi/share.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('shares of MPI ranks')

function agents(...cpus: number[]) {
  const scalar = (value: number) => ({ name: 'cpus', type: 'SCALAR' as const, scalar: { value } })
  return cpus.map((value) => ({ active: true, total_resources: [scalar(value)] }))
}

test('ranks get a processor each, or equal parts if there are too few', () => {
  const share = (ranks: number, ...cpus: number[]) =>
    shareOfRank(agents(...cpus), { tasks: ranks, perTask: 1 })
  assert.is(share(4, 8, 8), 1)
  assert.is(share(3, 1, 1, 1), 1)
  assert.is(share(4, 1, 1, 1), 0.5)
  assert.is(share(8, 1, 1, 1), 0.33)
  assert.is(share(10, 1), 0.1)
})

test('ranks that stay together must fit on one agent', () => {
  assert.is(shareOfRank(agents(2, 2), { tasks: 2, perTask: 3 }), 0.5)
  assert.is(shareOfRank(agents(0.3), { tasks: 1, perTask: 3 }), 0.1)
})

test('if not even the smallest part fits, a whole processor is asked for', () => {
  assert.is(shareOfRank([], { tasks: 1, perTask: 1 }), 1)
  const drained = agents(8).map((agent) => ({ ...agent, active: false }))
  assert.is(shareOfRank(drained, { tasks: 1, perTask: 1 }), 1)
})

test.run()
