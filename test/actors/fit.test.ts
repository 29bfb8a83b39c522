/** What the scheduler answers to "does it fit?", in plans and in the reasons of waiting work. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld, type WorkWorldOptions } from '../support/work-world.ts'

const test = suite('does it fit?')

const idle = { command: 'sleep infinity', update: { healthy_after: 0 } }
const PORTS = 'ports:[31000-31009]'

/** Resolves when its agents have registered. */
async function cluster(options?: WorkWorldOptions): Promise<WorkWorld> {
  const w = await WorkWorld.start(options)
  await w.world.advance(2000)
  return w
}

/** Each warning of a plan, as `CODE message`. */
async function warningsOf(w: WorkWorld, work: Record<string, unknown>): Promise<string> {
  const { apply_work, error } = await w.call({
    type: 'APPLY_WORK',
    apply_work: { work, plan: true },
  })
  assert.is(error?.message, undefined)
  return apply_work.warnings.map(({ code, message }) => `${code} ${message}`).join('\n')
}

function setQuota(w: WorkWorld, role: string, cpus: number) {
  const quota_configs = [{ role, limits: { cpus: { value: cpus } } }]
  return w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
}

test('a plan names what no agent has, even if it were idle', async () => {
  const resources = (index: number) =>
    index === 1 ? `cpus:4;mem:1024;${PORTS}` : `cpus:1;mem:4096;${PORTS}`
  const w = await cluster({ resources, attributes: (index) => `rack:r${index}` })
  const lack = async (more: object) =>
    (await warningsOf(w, { service: { web: { ...idle, ...more } } })).replace(
      'FITS_NOWHERE fits on no agent: ',
      '',
    )
  assert.is(await lack({ cpus: 4, ports: { http: 31_005 }, place: { on: { rack: 'r1' } } }), '')
  assert.is(await lack({ cpus: 500 }), 'wants 500 cpus, and no agent has more than 4')
  assert.is(await lack({ place: { on: { rack: 'r7' } } }), 'no active agent has the rack r7')
  assert.match(await lack({ ports: { http: 80 } }), /^wants port 80, which no agent offers/)
  assert.match(await lack({ net: 'none' }), /^a1: does not support separate networks: \w/)
  assert.is(
    await lack({ cpus: 4, mem: 4096 }),
    'a1: lacks mem (wants 4096 MB, has 1024 MB); a2: lacks cpus (wants 4, has 1)',
  )
  const gang = { command: 'true', cpus: 1, count: 6 }
  assert.is(await warningsOf(w, { job: { gang } }), '')
  assert.match(
    await warningsOf(w, { job: { gang: { ...gang, together: true } } }),
    'all 6 must run together, and the cluster has room for 5',
  )
  await w.stop()
})

test('a plan warns of a service that can never have all its instances', async () => {
  const w = await cluster()
  const lack = async (more: object) =>
    (await warningsOf(w, { service: { web: { ...idle, count: 3, ...more } } })).replace(
      'NO_ROOM wants 3 instances, and even an idle cluster has room for only ',
      '',
    )
  assert.is(await lack({ cpus: 2 }), '')
  assert.is(await lack({ cpus: 2, storage: 10 }), '')
  assert.is(await lack({ cpus: 3 }), '2; each wants 3 cpus')
  assert.is(await lack({ ports: { http: 31_000 } }), '2; each wants port 31000')
  assert.is(
    await lack({ place: { max_per: { host: 1 }, on: { host: 'a2' } } }),
    '1; max_per allows 1 per host; its place rules out 1 other agent',
  )
  assert.is(
    await lack({ place: { max_per: { zone: 1 } } }),
    '1; max_per allows 1 per zone; all agents without a zone count as one',
  )
  assert.match(await lack({ cpus: 1, count: 5000 }), /^NO_ROOM wants 5000 instances, .* only 8;/)
  assert.is(await lack({ cpus: 100, count: 0 }), '')
  await w.stop()
})

test('a plan says that a size is for the role, if the rest is reserved for others', async () => {
  const w = await cluster({ agents: 1, resources: () => 'cpus:1;cpus(eng):8;mem:4096' })
  const lack = (more: object) => warningsOf(w, { service: { web: { ...idle, ...more } } })
  assert.match(await lack({ cpus: 4 }), /wants 4 cpus, and no agent has more than 1 for its role$/)
  assert.match(await lack({ gpus: 1 }), /wants 1 gpus, and no agent has any$/)
  await w.stop()
})

test('a plan gives at most 1,000 such warnings, and counts the others', async () => {
  const w = await cluster()
  const jobs = Array.from({ length: 1002 }, (_, at) => [`j${at}`, { command: 'true', cpus: 9 }])
  const lines = (await warningsOf(w, { job: Object.fromEntries(jobs) })).split('\n')
  assert.is(lines.length, 1000)
  assert.match(lines.at(-1), /2 more such warnings are not shown$/)
  await w.stop()
})

test('a cluster without agents says nothing about what will fit', async () => {
  const w = await cluster({ agents: 0 })
  assert.is(await warningsOf(w, { job: { a: { command: 'true', cpus: 500 } } }), '')
  await w.stop()
})

test('an update that has no room beside the old instance, and may not end it, is named', async () => {
  const w = await cluster({ agents: 1 })
  const web = { ...idle, cpus: 3, ports: { http: 31_000 } }
  await w.apply({ service: { 'shop/web': web } })
  await w.reaches('shop/web', 'running')
  const lack = (more: object) => warningsOf(w, { service: { 'shop/web': { ...idle, ...more } } })
  assert.is(await lack({ cpus: 1 }), '')
  assert.match(
    await lack({ cpus: 2 }),
    /^NO_ROOM_BESIDE cannot be updated until other tasks end: .*a1: lacks cpus \(wants 2, 1 free\).* update.min_available = 0/,
  )
  assert.match(await lack({ ports: web.ports }), /cannot be updated: .*port 31000 is not free/)
  assert.match(
    await lack({ place: { max_per: { host: 1 } } }),
    'already has 1 of them, limited by host',
  )
  assert.match(await lack({ cpus: 2, update: { min_available: 0, canary: 1 } }), 'no canary fits')
  for (const update of [{ min_available: 0 }, { surge: 0 }]) {
    assert.is(await lack({ cpus: 2, update }), '')
    assert.match(
      await lack({ cpus: 5, update }),
      /may stop an old instance first.* revert shop\/web$/,
    )
  }
  assert.not.match(await lack({ cpus: 5 }), 'may stop')
  await setQuota(w, 'shop', 3.5)
  assert.is(await lack({ cpus: 0.5 }), '')
  assert.match(
    await lack({ cpus: 1 }),
    /the quota of shop lacks cpus \(wants 1, 0.5 free\).* or make room in the quota$/,
  )
  const { warnings } = await w.call({
    type: 'RESTART_SERVICE',
    restart_service: { name: 'shop/web' },
  })
  assert.is(warnings[0].code, 'NO_ROOM_BESIDE')
  await w.stop()
})

test('a plan adds up the services of a role against its quota', async () => {
  const w = await cluster()
  await setQuota(w, 'lab', 3)
  const two = { ...idle, cpus: 1, count: 2 }
  const service = { 'lab/a': two, 'lab/b': two, 'lab/spare': { ...two, class: 'spare' } }
  assert.is(
    await warningsOf(w, { service }),
    'QUOTA_REACHED exceeds the quota of the role lab: wants 4 cpus with the services above, and the limit is 3 cpus',
  )
  await w.stop()
})

test('a plan warns of replicas that have room on too few hosts', async () => {
  const w = await cluster({ agents: 3 })
  const shop = {
    module: 'shop.mjs',
    files: { 'shop.mjs': { content: '' } },
    count: 3,
    storage: 10,
    state_replicas: 3,
  }
  assert.is(await warningsOf(w, { service: { shop } }), '')
  const place = { not_on: { host: 'a1' } }
  assert.match(await warningsOf(w, { service: { shop: { ...shop, place } } }), /^QUORUM_AT_RISK/)
  await w.stop()
})

test('a reason names what is wanted and free on each agent, whichever was offered last', async () => {
  const w = await cluster({ agents: 0, resources: (index) => `cpus:${index + 3};mem:4096` })
  await w.boot('a1')
  await w.apply({ service: { first: { ...idle, cpus: 4 } } })
  await w.reaches('first', 'running')
  await w.boot('a2')
  await w.apply({ service: { second: { ...idle, cpus: 4.5 } } })
  await w.reaches('second', 'running')
  await w.apply({ job: { late: { command: 'true', cpus: 2, class: 'spare' } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'late' } })
  const reasons = new Set<string>()
  // Longer than a survey counts as recent.
  for (let look = 0; look < 10; look++) {
    await w.world.advance(7000)
    reasons.add(
      (await w.call({ type: 'GET_RUN', get_run: { name: 'late', run: 1 } })).get_run.run.reason,
    )
  }
  assert.equal(
    [...reasons],
    ['no agent fits now; a1: lacks cpus (wants 2, 0 free); a2: lacks cpus (wants 2, 0.5 free)'],
  )
  await w.stop()
})

test('the agents that its place rules out do not hide the one that matters', async () => {
  const w = await cluster({ agents: 7 })
  const pinned = { ...idle, ports: { http: 31_000 }, place: { on: { host: 'a7' } } }
  assert.match(
    await warningsOf(w, { service: { large: { ...pinned, cpus: 5, mem: 5000 } } }),
    /wants 5 cpus, and no agent that its place allows has more than 4; wants 5000 MB of mem, /,
  )
  await w.apply({ service: { first: pinned } })
  await w.reaches('first', 'running')
  await w.apply({ service: { second: pinned } })
  await w.world.advance(2000)
  assert.is(
    (await w.service('second')).reason,
    'no agent fits now; a7: port 31000 is not free; its place rules out 6 other agents',
  )
  await w.stop()
})

test('max_per is named when it closes the few agents that the place allows', async () => {
  const w = await cluster({ agents: 7 })
  const place = { max_per: { host: 1 }, on: { host: 'a7' } }
  await w.apply({ service: { web: { ...idle, count: 2, place } } })
  await w.world.advance(5000)
  assert.match(
    (await w.service('web')).reason,
    'a7: already has 1 of them, limited by host; its place rules out 6 other agents',
  )
  await w.stop()
})

test('work that is pinned to a deactivated agent is told so', async () => {
  const w = await cluster()
  const { get_agents } = await w.request('meseta.master.call', { type: 'GET_AGENTS' })
  const { id, hostname } = get_agents.agents[0].agent_info
  const call = { type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id: id } }
  await w.request('meseta.master.call', call)
  await w.apply({ service: { web: { ...idle, place: { on: { host: hostname } } } } })
  await w.world.advance(15_000)
  assert.match((await w.service('web')).reason, `${hostname}: is drained or deactivated; its place`)
  await w.stop()
})

test('max_per is explained without tasks that do not exist', async () => {
  const w = await cluster()
  const gang = { command: 'true', count: 3, together: true, place: { max_per: { host: 1 } } }
  assert.match(await warningsOf(w, { job: { gang } }), /room for 2; max_per allows 1 per host$/)
  await w.apply({ service: { web: { ...idle, count: 2, place: { max_per: { rack: 1 } } } } })
  await w.world.advance(2000)
  assert.match((await w.service('web')).reason, 'a2: has no rack, and such agents together have 1')
  await w.stop()
})

test('work with reserved room says what it lacks, and does not blame roles that are absent', async () => {
  const w = await cluster({ agents: 1 })
  await w.apply({ job: { long: { command: 'sleep infinity', cpus: 3 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'long' } })
  await w.until(async () => w.running().length === 1)
  await w.apply({ service: { web: { ...idle, cpus: 2 }, worker: { ...idle, cpus: 4 } } })
  await w.world.advance(5000)
  assert.match(
    (await w.service('web')).reason,
    /until other tasks end; no agent fits now; a1: lacks cpus \(wants 2, 1 free\)$/,
  )
  await w.stop()
})

test('work beyond the whole limit of its role gets the words of the plan', async () => {
  const w = await cluster()
  await setQuota(w, 'lab', 2)
  await w.apply({ service: { 'lab/web': { ...idle, cpus: 3 } } })
  await w.world.advance(12_000)
  assert.is(
    (await w.service('lab/web')).reason,
    'fits nowhere: exceeds the quota of the role lab: wants 3 cpus, and the limit is 2 cpus',
  )
  await w.stop()
})

test('an agent that is due for maintenance is named as such', async () => {
  const w = await cluster({ agents: 1 })
  const nanoseconds = (w.world.clock.now() + 600_000) * 1e6
  const windows = [
    { machine_ids: [{ hostname: 'a1' }], unavailability: { start: { nanoseconds } } },
  ]
  const type = 'UPDATE_MAINTENANCE_SCHEDULE'
  await w.request('meseta.master.call', {
    type,
    update_maintenance_schedule: { schedule: { windows } },
  })
  await w.apply({ service: { web: idle } })
  await w.world.advance(15_000)
  assert.is((await w.service('web')).reason, 'no agent fits now; a1: is due for maintenance')
  await w.stop()
})

test('work that wants an absent rack is told so', async () => {
  const w = await cluster()
  await w.apply({ service: { web: { ...idle, place: { on: { rack: 'r7' } } } } })
  await w.world.advance(2000)
  assert.equal((await w.service('web')).reasons, [
    { code: 'FITS_NOWHERE', message: 'fits nowhere: no active agent has the rack r7' },
  ])
  await w.stop()
})

test.run()
