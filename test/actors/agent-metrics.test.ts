/** The metrics of an agent: Mesos' names, each from the start, and each counts what it says. */

import { ShutdownExecutor } from '../../protocol/agent/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: metrics')

/** What programs written for Mesos read; those of its fetcher and images aside. */
const names = [
  ...['registered', 'uptime_secs', 'frameworks_active', 'recovery_errors', 'recovery_time_secs'],
  ...['cpus', 'gpus', 'mem', 'disk'].flatMap((name) =>
    ['', 'revocable_'].flatMap((kind) =>
      ['total', 'used', 'percent'].map((what) => `${name}_${kind}${what}`),
    ),
  ),
  ...['registering', 'running', 'terminating', 'terminated', 'preempted'].map(
    (phase) => `executors_${phase}`,
  ),
  ...['staging', 'starting', 'running', 'killing'].map((state) => `tasks_${state}`),
  ...['finished', 'failed', 'killed', 'lost', 'gone', 'error'].map((state) => `tasks_${state}`),
  ...['valid_status_updates', 'invalid_status_updates'],
  ...['valid_framework_messages', 'invalid_framework_messages'],
  ...['container_launch_errors', 'executor_directory_max_allowed_age_secs'],
  ...['gc/path_removals_pending', 'gc/path_removals_succeeded', 'gc/path_removals_failed'],
].map((name) => `slave/${name}`)
const systemNames = [
  ...['cpus_total', 'load_1min', 'load_5min', 'load_15min', 'mem_total_bytes', 'mem_free_bytes'],
].map((name) => `system/${name}`)

async function metrics(lab: AgentLab): Promise<Record<string, number>> {
  const probe = await lab.world.probe(lab.node)
  let found: Array<{ name: string; value: number }> = []
  await probe.turn((cx) => {
    const call = encode({ type: 'GET_METRICS' })
    cx.request('meseta.agent.A1.call', call, {}, (outcome) => {
      const answer = outcome.ok ? decode(outcome.value) : undefined
      if (answer?.ok)
        found = (answer.value.value as { get_metrics: { metrics: typeof found } }).get_metrics
          .metrics
    })
  })
  await lab.world.settle()
  return Object.fromEntries(found.map(({ name, value }) => [name, value]))
}

test('all metrics exist from the start, as numbers', async () => {
  const lab = await AgentLab.start()
  const found = await metrics(lab)
  for (const name of [...names, ...systemNames]) assert.type(found[name], 'number', name)
  const { 'slave/cpus_total': cpus, 'slave/mem_total': mem, 'slave/registered': registered } = found
  assert.equal([cpus, mem, registered], [4, 1024, 1])
  await lab.world.stop()
})

test('the cache of downloads has a size and a limit', async () => {
  const lab = await AgentLab.start({ fetcher_cache_size: 2 })
  const sizes = async () => {
    const found = await metrics(lab)
    return ['used', 'total'].map((what) => found[`containerizer/fetcher/cache_size_${what}_bytes`])
  }
  assert.equal(await sizes(), [0, 2 * 2 ** 20])
  const { disk } = lab.world.ports('a')
  await lab.world.run(disk.makeDirectory('/a/fetch'))
  await lab.world.run(disk.writeFile('/a/fetch/one', new Uint8Array(100)))
  assert.equal(await sizes(), [100, 2 * 2 ** 20])
  await lab.world.stop()
})

test('a task changes its own metrics and no others', async () => {
  const lab = await AgentLab.start()
  const before = await metrics(lab)
  const changed = async () => {
    const now = await metrics(lab)
    const other = (name: string) => now[name] !== before[name] && !name.includes('uptime')
    return Object.fromEntries(names.filter(other).map((name) => [name.slice(6), now[name]]))
  }
  await lab.run([commandTask('long', 'sleep infinity'), commandTask('short', 'sleep infinity; x')])
  assert.equal(await changed(), {
    frameworks_active: 1,
    cpus_used: 0.2,
    cpus_percent: 0.05,
    executors_running: 2,
    tasks_running: 2,
    valid_status_updates: 4,
  })
  lab.master.send(lab.node, ShutdownExecutor, {
    epoch: 1,
    framework_id: { value: 'F1' },
    executor_id: { value: 'short' },
  })
  await lab.world.advance(10_000)
  const { executors_terminated, tasks_killed, tasks_running } = await changed()
  assert.equal([executors_terminated, tasks_killed, tasks_running], [1, 1, 1])
  await lab.world.stop()
})

test.run()
