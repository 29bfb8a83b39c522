import { reconcile } from '../../../actors/master/tasks/reconcile.ts'
import { decode } from '../../../protocol/encoding/codec.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('reconciliation in slices')

/** A master so slow that each slice has time for one task. The agent `away` is not registered. */
function slowMaster() {
  const framework = {
    id: 'f',
    phase: 'connected',
    capabilities: new Set(['PARTITION_AWARE']),
    tasks: new Map(),
    unreachable: new Map(),
    reconciliations: [],
  }
  const state = {
    subjects: subjects('test'),
    counters: new Map(),
    frameworks: new Map([['f', framework]]),
    agents: new Map([['here', {}]]),
    registry: { admitted: new Map([['here', {}]]), unreachable: new Map(), gone: new Map() },
  }
  const slices = []
  const told = []
  let nowMs = 0
  const cx = {
    now: () => nowMs,
    monotonic: () => ++nowMs,
    newId: () => '',
    after: (_id, _delayMs, slice) => slices.push(slice),
    publish: (_subject, data) => told.push(decode(data).value.value.update.status),
  }
  return { state, framework, cx, slices, told }
}

const absences = {
  'awaited after a failover': ({ state }) => state.registry.admitted.set('away', {}),
  unreachable: ({ state }) => state.registry.unreachable.set('away', { nanoseconds: 0 }),
}
for (const [absence, arrange] of Object.entries(absences)) {
  test(`a task does not end twice if its agent was ${absence}, and returns between two slices`, () => {
    const master = slowMaster()
    const { state, framework, cx, slices, told } = master
    arrange(master)
    const tasks = ['here', 'away'].map((value) => ({ task_id: { value }, agent_id: { value } }))
    reconcile(state, framework, { reconcile: { tasks } }, cx)
    // The agent is back, and the end of its task was reported and acknowledged.
    state.agents.set('away', {})
    for (const slice of slices) slice()
    assert.equal(
      told.map((status) => `${status.task_id.value} ${status.state}`),
      ['here TASK_GONE'],
    )
  })
}

test.run()
