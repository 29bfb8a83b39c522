/** Global services on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('global services')

const logs = {
  command: 'sleep infinity',
  mode: 'global',
  ports: { tcp: 31050, udp: { host: 31050, protocol: 'udp' } },
  update: { healthy_after: 1, deadline: 30 },
}
const filler = (host, cpus) => ({ command: 'sleep infinity', cpus, place: { on: { host } } })

async function hostsOf(w) {
  const instances = await w.instances('logs')
  return instances
    .map(({ hostname, version }) => `${hostname}:${version}`)
    .sort()
    .join(' ')
}

function runsOn(w, hosts) {
  const isRunning = async () => (await w.service('logs')).state === 'running'
  return w.until(async () => (await hostsOf(w)) === hosts && (await isRunning()))
}

/** Waits for the end of an update. Returns its outcome, and the fewest available instances. */
async function update(w, changes) {
  await w.apply({ service: { logs: { ...logs, ...changes } } })
  let least = Number.POSITIVE_INFINITY
  await w.until(async () => {
    const { available, state } = await w.service('logs')
    least = Math.min(least, available)
    return state === 'running'
  })
  return [(await w.service('logs')).outcome.reason, least]
}

test('it runs on every matching host, also on those that join later', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { logs } })
  await runsOn(w, 'a1:1 a2:1')
  await w.boot('a3')
  await runsOn(w, 'a1:1 a2:1 a3:1')
  assert.is((await w.apply({ service: { logs } }))[0].change, 'none')
  await w.apply({ service: { logs: { ...logs, place: { not_on: { host: 'a1' } } } } })
  await runsOn(w, 'a2:2 a3:2')
  assert.is((await w.service('logs')).count, 2)
  const { error } = await w.call({
    type: 'SCALE_SERVICE',
    scale_service: { name: 'logs', count: 1 },
  })
  assert.match(error.message, /is global/)
  await w.stop()
})

test('a mode that cannot be made text is refused', async () => {
  const w = await WorkWorld.start()
  const work = { service: { logs: { ...logs, mode: { toString: 1 } } } }
  const { error } = await w.call({ type: 'APPLY_WORK', apply_work: { work } })
  assert.match(error.message, /cannot be read/)
  await w.stop()
})

test('it is replaced one host at a time, and a bad version reaches only one', async () => {
  const w = await WorkWorld.start({ agents: 3 })
  await w.apply({ service: { logs } })
  await runsOn(w, 'a1:1 a2:1 a3:1')
  assert.equal(await update(w, { env: { NEW: '1' } }), ['done', 2])
  const [reason, least] = await update(w, { command: 'exit 3' })
  assert.match(reason, /failed 3 times/)
  assert.equal([least, await hostsOf(w)], [2, 'a1:2 a2:2 a3:2'])
  await w.stop()
})

test('hosts without room hold up no update, and follow when they have room', async () => {
  const w = await WorkWorld.start({ agents: 3 })
  await w.apply({ service: { full: filler('a1', 4), half: filler('a2', 2) } })
  await w.until(async () => w.running().length === 2)
  await w.apply({ service: { logs } })
  await runsOn(w, 'a2:1 a3:1')
  assert.is((await update(w, { cpus: 3 }))[0], 'done')
  const { reason } = await w.service('logs')
  assert.is(
    reason,
    'does not fit on a1: lacks cpus (wants 3, 0 free); a2, which keeps version 1: lacks cpus (wants 3, 2 free)',
  )
  for (const name of ['full', 'half'])
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
  await runsOn(w, 'a1:2 a2:2 a3:2')

  const [why, least] = await update(w, { cpus: 5 })
  assert.equal([why, least], ['no further instance became available within 30 s', 3])
  await w.stop()
})

test('it ends last in a drain, and returns to its data with the agent', async () => {
  const w = await WorkWorld.start()
  const web = { command: 'sleep infinity', count: 2 }
  await w.apply({ service: { web, logs: { ...logs, command: 'sleep 9999', storage: 10 } } })
  await runsOn(w, 'a1:1 a2:1')
  await w.reaches('web', 'running')
  const before = (await w.instances('logs')).find(({ hostname }) => hostname === 'a1')
  const agent = { agent_id: { value: before.agent_id } }
  await w.request('meseta.master.call', { type: 'DRAIN_AGENT', drain_agent: agent })
  await w.until(async () => !w.running().includes('a1: sleep 9999'))
  assert.not.ok(w.running().includes('a1: sleep infinity'))
  await runsOn(w, 'a2:1')
  await w.request('meseta.master.call', { type: 'REACTIVATE_AGENT', reactivate_agent: agent })
  await runsOn(w, 'a1:1 a2:1')
  assert.is(
    (await w.instances('logs')).find(({ hostname }) => hostname === 'a1').index,
    before.index,
  )
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'logs' } })
  await w.until(async () => w.running().length === 2)
  await w.stop()
})

test('a service can become global, and replicated again', async () => {
  const w = await WorkWorld.start()
  const replicated = { ...logs, mode: 'replicated', ports: {}, count: 3 }
  await w.apply({ service: { logs: replicated } })
  await w.reaches('logs', 'running')
  await w.apply({ service: { logs: { ...logs, ports: {} } } })
  await runsOn(w, 'a1:2 a2:2')
  await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'logs', version: 1 } })
  await w.until(async () => (await w.service('logs')).available === 3)
  assert.is((await w.service('logs')).count, 3)
  await w.stop()
})

test.run()
