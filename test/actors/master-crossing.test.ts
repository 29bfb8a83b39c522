/**
 * Operators' calls that cross: the second is judged while the first is still being written. Each is answered
 * by what the registry made of it, and the master believes what its successor will read there.
 */
import { ShutdownAgent } from '../../protocol/agent/index.ts'
import { type Document, type MasterWorld, masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: calls that cross')
const unavailability = { start: { nanoseconds: 1_795_000_000_000_000_000 } }

function call(type: string, body: object): object {
  return { type, [type.toLowerCase()]: body }
}

function schedule(...hostnames: string[]): object {
  const machine_ids = hostnames.map((hostname) => ({ hostname }))
  const windows = hostnames.length === 0 ? [] : [{ machine_ids, unavailability }]
  return call('UPDATE_MAINTENANCE_SCHEDULE', { schedule: { windows } })
}

function maintenance(type: 'START_MAINTENANCE' | 'STOP_MAINTENANCE', ...names: string[]): object {
  return call(type, { machines: names.map((hostname) => ({ hostname })) })
}

/** `{}` for what was done, else the error's code. */
async function answers(m: MasterWorld, ...calls: object[]): Promise<unknown[]> {
  const all: Document[] = await Promise.all(calls.map((each) => m.operate(each)))
  return all.map((answer) => answer.error?.code ?? answer)
}

/** What operators have decided, as the leader believes it. */
async function decisions(m: MasterWorld): Promise<Document> {
  const { get_agents } = await m.operate({ type: 'GET_AGENTS' })
  const { get_maintenance_status } = await m.operate({ type: 'GET_MAINTENANCE_STATUS' })
  const { down_machines, draining_machines } = get_maintenance_status.status
  return {
    agents: get_agents.agents.map(({ deactivated, drain_info }: Document) => ({
      deactivated,
      drain_info,
    })),
    schedule: await m.operate({ type: 'GET_MAINTENANCE_SCHEDULE' }),
    down: down_machines,
    draining: draining_machines.map(({ id }: Document) => id),
    weights: await m.operate({ type: 'GET_WEIGHTS' }),
  }
}

async function agreesWithRegistry(m: MasterWorld, agent?: { reregister(): Promise<unknown> }) {
  const believed = await decisions(m)
  await m.failOver()
  await agent?.reregister()
  assert.equal(await decisions(m), believed)
  await m.stop()
}

test('maintenance that begins while a schedule without the machine is being written is refused', async () => {
  const m = await masterWorld()
  await m.operate(schedule('a1', 'b1'))
  const start = maintenance('START_MAINTENANCE', 'a1')
  assert.equal(await answers(m, schedule('b1'), start), [{}, 'CONFLICT'])
  assert.equal((await decisions(m)).down, [])
  await agreesWithRegistry(m)
})

test('a schedule that lacks a machine whose maintenance is just beginning is refused', async () => {
  for (const next of [schedule('b1'), schedule()]) {
    const m = await masterWorld()
    await m.operate(schedule('a1', 'b1'))
    const start = maintenance('START_MAINTENANCE', 'a1')
    assert.equal(await answers(m, start, next), [{}, 'CONFLICT'])
    const { down, draining } = await decisions(m)
    assert.equal([down, draining], [[{ hostname: 'a1' }], [{ hostname: 'b1' }]])
    await agreesWithRegistry(m)
  }
})

test('replacing an empty schedule by an empty one is accepted', async () => {
  const m = await masterWorld()
  assert.equal(await answers(m, schedule(), schedule()), [{}, {}])
  assert.equal(await answers(m, schedule('a1'), schedule(), schedule()), [{}, {}, {}])
  await agreesWithRegistry(m)
})

test('maintenance begins and ends once, however many operators ask for it', async () => {
  const m = await masterWorld()
  await m.operate(schedule('a1'))
  const start = maintenance('START_MAINTENANCE', 'a1')
  assert.equal(await answers(m, start, start), [{}, 'CONFLICT'])
  const stop = maintenance('STOP_MAINTENANCE', 'a1')
  assert.equal(await answers(m, stop, stop, schedule('a1')), [{}, 'CONFLICT', {}])
  await agreesWithRegistry(m)
})

test('an agent that registers while its machine goes down is shut down', async () => {
  const m = await masterWorld()
  const agent = await m.agent('a1')
  await agent.die()
  await m.operate(schedule('a1'))
  agent.id = ''
  await agent.start()
  const start = m.operate(maintenance('START_MAINTENANCE', 'a1'))
  await agent.register()
  assert.equal(await start, {})
  await m.world.until(() => agent.got(ShutdownAgent).length > 0)
  await m.world.settle()
  assert.equal((await m.operate({ type: 'GET_AGENTS' })).get_agents.agents, [])
  await m.stop()
})

test('of two decisions about one agent the later one wins, unless they contradict each other', async () => {
  const about =
    (type: string, more: object = {}) =>
    (agent_id: object) =>
      call(type, { agent_id, ...more })
  const drain = about('DRAIN_AGENT')
  const slowly = about('DRAIN_AGENT', { max_grace_period: { seconds: 60 } })
  const deactivate = about('DEACTIVATE_AGENT')
  const reactivate = about('REACTIVATE_AGENT')
  const gone = about('MARK_AGENT_GONE')
  const cases = [
    { before: [], crossing: [drain, slowly], told: [{}, {}] },
    { before: [], crossing: [drain, deactivate], told: [{}, {}] },
    { before: [deactivate], crossing: [drain, reactivate], told: [{}, 'CONFLICT'] },
    { before: [deactivate], crossing: [reactivate, reactivate], told: [{}, 'CONFLICT'] },
    { before: [deactivate], crossing: [reactivate, drain], told: [{}, {}] },
    { before: [], crossing: [gone, deactivate], told: [{}, 'CONFLICT'] },
    { before: [], crossing: [gone, drain], told: [{}, 'CONFLICT'] },
  ]
  for (const { before, crossing, told } of cases) {
    const m = await masterWorld()
    const agent = await m.agent('a1')
    const of = (calls: Array<(id: object) => object>) =>
      calls.map((each) => each({ value: agent.id }))
    for (const each of of(before)) assert.equal(await m.operate(each), {})
    assert.equal(await answers(m, ...of(crossing)), told)
    await m.world.settle()
    await agreesWithRegistry(m, agent)
  }
})

test('concurrent weights and quotas are both kept; the later one wins for each role', async () => {
  const m = await masterWorld()
  const weight = (role: string, value: number) =>
    call('UPDATE_WEIGHTS', { weight_infos: [{ role, weight: value }] })
  const quota = (cpus: number) => {
    const limits = cpus === 0 ? {} : { cpus: { value: cpus } }
    return call('UPDATE_QUOTA', { force: true, quota_configs: [{ role: 'eng', limits }] })
  }
  assert.equal(await answers(m, weight('eng', 2), weight('ops', 3), weight('eng', 4)), [{}, {}, {}])
  assert.equal(await answers(m, quota(1), quota(0), quota(2)), [{}, {}, {}])
  const quotas = async () => {
    const { get_quota } = await m.operate({ type: 'GET_QUOTA' })
    return get_quota.status.configs.map(({ role, limits }: Document) => ({ role, limits }))
  }
  const believed = await quotas()
  assert.equal(believed, [{ role: 'eng', limits: { cpus: { value: 2 } } }])
  const { get_weights } = await m.operate({ type: 'GET_WEIGHTS' })
  assert.equal(get_weights.weight_infos, [
    { role: 'eng', weight: 4 },
    { role: 'ops', weight: 3 },
  ])
  await m.failOver()
  assert.equal(await quotas(), believed)
  await m.stop()
})

test.run()
