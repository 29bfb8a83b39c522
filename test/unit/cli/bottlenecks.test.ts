import { bottlenecks } from '../../../src/cli/commands/bench/bottlenecks.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('what limits a workload')

function verdict(cores, more = {}, machineCores = 8) {
  const cpu = Object.fromEntries(Object.entries(cores).map(([part, cores]) => [part, { cores }]))
  const result = { cpu, utilisation: 0.1, not_started: 0, wait_ms: { p50: 3000 }, ...more }
  return bottlenecks({ agents: 10_000 }, result, machineCores).join('|')
}

test('a saturated process is named, and two processes of agents have two cores', () => {
  assert.match(verdict({ master: 0.9, agents: 1 }), /^The master needed[^|]+$/)
  assert.match(verdict({ master: 0.5, agents: 1.8 }), /^The simulated agents[^|]+$/)
})

test('full cores are put down to the benchmark, or to other programs', () => {
  const full = { machine_utilisation: 1 }
  assert.match(verdict({ master: 0.8, agents: 1 }, full, 2), /^Together[^|]+$/)
  const busy = { ...full, other_programs: { interfered: true, cores: 1.1, machine_cores: 2 } }
  assert.match(verdict({ master: 0.4, agents: 0.5 }, busy, 2), /^Other programs took 1.1 of[^|]+$/)
})

test('tasks that pile up always get an explanation, and others need none', () => {
  assert.match(verdict({ master: 0.2 }, { utilisation: 0.98 }), 'waited for room')
  assert.match(verdict({ master: 0.2 }), 'Neither a process nor the cluster')
  assert.is(verdict({ master: 0.2 }, { utilisation: 0.98, wait_ms: { p50: 10 } }), '')
})

test.run()
