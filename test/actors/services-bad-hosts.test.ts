/** Updates and placement while hosts are lost, broken or slow, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('services on bad hosts')

const update = { healthy_after: '5s', deadline: '30s' }
const web = (version: number, more = {}) => ({
  service: {
    web: { command: 'sleep infinity', env: { V: `${version}` }, count: 2, update, ...more },
  },
})

async function running(options: object, more = {}) {
  const w = await WorkWorld.start(options)
  await w.apply(web(1, more))
  await w.reaches('web', 'running')
  return w
}

/** The hosts of the available instances. */
async function hostsOf(w: WorkWorld, wanted: number): Promise<string[]> {
  return (await w.instances('web'))
    .filter(({ version, state }) => version === wanted && state === 'available')
    .map(({ hostname }) => hostname)
}

function leaves(w: WorkWorld, host: string, version: number, count: number) {
  return w.until(async () => {
    const hosts = await hostsOf(w, version)
    return hosts.length === count && !hosts.includes(host)
  }, 200_000)
}

async function endsWithSecondVersion(w: WorkWorld) {
  await w.reaches('web', 'running', 300_000)
  assert.is((await w.service('web')).version, 2)
  await w.stop()
}

test('an update completes while the host of a replaced instance is unreachable', async () => {
  const w = await running({ agents: 2 })
  await w.crash('a1')
  await leaves(w, 'a1', 1, 2)
  await w.apply(web(2))
  await endsWithSecondVersion(w)
})

test('the time without a master does not count against the deadline', async () => {
  const slower = { update: { ...update, deadline: '2m' } }
  const w = await running({ agents: 2 }, slower)
  await w.apply(web(2, slower))
  await w.world.advance(2000)
  await w.crash('m')
  await w.world.advance(150_000)
  await w.boot('m')
  await endsWithSecondVersion(w)
})

for (const seconds of [28, 45])
  test(`the ${seconds} s that an old instance takes to stop do not count either`, async () => {
    const w = await WorkWorld.start({ agents: 1 })
    const onTerminate = { afterMs: seconds * 1000, exitCode: 0 }
    w.world.ports('a1').processes.script(({ args }) => args.at(-1) === 'slow', { onTerminate })
    await w.apply(web(1, { command: 'slow', kill_grace: '1m' }))
    await w.reaches('web', 'running')
    await w.apply(web(2, { kill_grace: '1m' }))
    await endsWithSecondVersion(w)
  })

const twoRacks = { agents: 4, attributes: (at: number) => `rack:r${at % 2}` }
const onePerRack = { place: { max_per: { rack: 1 } } }

test('an unreachable instance is replaced in its rack, although max_per allows one there', async () => {
  const w = await running(twoRacks, onePerRack)
  const [host] = await hostsOf(w, 1)
  await w.crash(host)
  await leaves(w, host, 1, 2)
  assert.is(new Set((await hostsOf(w, 1)).map((name) => Number(name[1]) % 2)).size, 2)
  await w.stop()
})

test('a new max_per counts the instances that already run', async () => {
  const w = await running({ ...twoRacks, agents: 2 })
  await w.apply(web(1, { ...onePerRack, count: 4 }))
  await w.world.advance(20_000)
  assert.is((await hostsOf(w, 2)).length, 2)
  assert.match((await w.service('web')).reason, 'limited by rack')
  await w.stop()
})

test('an instance that fails twice on a host starts on another', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  for (const [host, script] of Object.entries({ a1: {}, a2: { runMs: 100, exitCode: 1 } }))
    w.world.ports(host).processes.script(({ args }) => args.at(-1) === 'app', script)
  await w.apply(web(1, { command: 'app' }))
  await w.reaches('web', 'running')
  assert.equal(await hostsOf(w, 1), ['a1', 'a1'])
  await w.stop()
})

for (const fate of ['lost', 'drained'])
  test(`a canary is replaced when its host is ${fate}`, async () => {
    const canary = { update: { canary: 1 } }
    const w = await running({ agents: 3 }, canary)
    await w.apply(web(2, canary))
    await w.world.advance(20_000)
    const { hostname, agent_id } = (await w.instances('web')).find(({ version }) => version === 2)
    const drain = { type: 'DRAIN_AGENT', drain_agent: { agent_id: { value: agent_id } } }
    await (fate === 'lost' ? w.crash(hostname) : w.request('meseta.master.call', drain))
    await leaves(w, hostname, 2, 1)
    assert.is((await hostsOf(w, 1)).length, 2)
    await w.stop()
  })

test.run()
