/** Preemption as frameworks, agents and operators see it. Tasks are named by role and age: 1 is the oldest. */
import { fileURLToPath } from 'node:url'
import { ExitedExecutor, KillTask, ShutdownExecutor } from '../../protocol/agent/index.ts'
import { validateEvent } from '../../protocol/scheduler/index.ts'
import type { Resource } from '../../protocol/v1/index.ts'
import { gangLabel } from '../../protocol/v1/task.ts'
import { BusyCluster, GRACE_MS } from '../support/busy-cluster.ts'
import { type Document, launch, MASTER, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: preemption')
const guarantees = { preemption: 'guarantees' } as const
const shares = { preemption: 'shares' } as const
/** Long enough for a warning, the kill and the launch. */
const ROUND_MS = GRACE_MS + 5000

const ones = (count: number) => Array.from({ length: count }, () => 1)

/** One agent with 4 cpus, all used by `batch`. `prod` is guaranteed 2, and has just asked for them. */
async function contested(options: object = guarantees) {
  const c = await BusyCluster.start(options, 4)
  const batch = await c.occupant('batch', ...ones(4))
  const prod = await c.tenant('prod')
  await c.quota('prod', 2)
  await prod.want(1, 1)
  await c.pass(2000)
  return { c, batch, prod }
}

async function metric(c: BusyCluster, name: string): Promise<number> {
  const { get_metrics } = await c.master.operate({ type: 'GET_METRICS', get_metrics: {} })
  return get_metrics.metrics.find((each: Document) => each.name === name)?.value
}

test('nothing is preempted by default', async () => {
  const { c, batch, prod } = await contested({})
  await c.pass(ROUND_MS)
  assert.equal([batch.framework.of('INVERSE_OFFERS'), c.kills, prod.cpus], [[], [], 0])
  assert.not.ok('preemption' in prod.framework.answer.subscribed)
  await c.master.stop()
})

test('the youngest tasks are announced, killed after the grace period, and replaced by the waiting ones', async () => {
  const { c, batch, prod } = await contested()
  batch.restarts = true
  assert.is(prod.framework.answer.subscribed.preemption, 'guarantees')
  const [inverse, ...others] = batch.inverseOffers
  assert.equal(others, [])
  assert.ok(validateEvent(batch.framework.of('INVERSE_OFFERS')[0]).ok)
  assert.equal(inverse.preemption, {
    role: 'prod',
    task_ids: [{ value: 'batch-4' }, { value: 'batch-3' }],
  })
  assert.is(inverse.resources[0].scalar.value, 2)
  assert.equal(await c.why(batch), [
    "PREEMPTED: the framework is asked to give resources back to role 'prod'; otherwise batch-4, batch-3 will be killed",
  ])
  assert.equal(await c.why(prod), [
    "PREEMPTING: room is being made for 2 of its tasks: role 'batch' must give resources back",
  ])
  const decline_inverse_offers = { inverse_offer_ids: [inverse.id] }
  await batch.framework.call('DECLINE_INVERSE_OFFERS', { decline_inverse_offers })
  await c.pass(inverse.unavailability.start.nanoseconds / 1e6 - c.master.world.clock.now() - 1000)
  assert.equal(c.kills, [])
  await c.pass(3 * ROUND_MS)
  assert.equal(c.kills, ['batch-4 for prod', 'batch-3 for prod'])
  assert.equal([batch.cpus, prod.cpus, batch.inverseOffers], [2, 2, []])
  assert.is(await metric(c, 'master/tasks_preempted'), 2)
  assert.is(await metric(c, 'master/preemptions_killed'), 1)
  assert.is(await metric(c, 'allocator/mesos/roles/batch/tasks_waiting'), 2)
  assert.match(
    (await c.why(batch))[0]!,
    "nothing is preempted for it: role 'batch' has no guarantee",
  )
  await c.master.stop()
})

test('a framework that ends other tasks in time keeps the announced ones', async () => {
  const { c, batch, prod } = await contested()
  await c.end(batch, 'batch-1', 'TASK_FINISHED')
  await c.pass(1000)
  assert.is(batch.inverseOffers[0].preemption.task_ids.length, 1)
  await batch.framework.call('KILL', { kill: { task_id: { value: 'batch-2' } } })
  await c.pass(ROUND_MS)
  assert.equal([c.kills, batch.inverseOffers, batch.cpus, prod.cpus], [[], [], 2, 2])
  await c.master.stop()
})

test('tasks are preempted on the same agent again after a time without waiting tasks', async () => {
  const { c, prod } = await contested()
  await c.pass(2 * ROUND_MS)
  await c.quota('prod', 3)
  await prod.want(1)
  await c.pass(ROUND_MS)
  assert.equal([c.kills.length, prod.cpus], [3, 3])
  await c.master.stop()
})

test('a framework that keeps a lent offer is not offered its CPU again with the room', async () => {
  const c = await BusyCluster.start(guarantees, 4)
  const batch = await c.occupant('batch', ...ones(3))
  const prod = await c.tenant('prod')
  const offered = () => prod.framework.offers.map(({ resources }) => resources[0].scalar.value)
  prod.answer = 'hold'
  batch.answer = 'decline'
  await prod.want(1)
  await c.pass(1000)
  await batch.want(1)
  await c.pass(2000)
  assert.equal(offered(), [1])
  await c.quota('prod', 2)
  await prod.want(2)
  await c.pass(ROUND_MS)
  assert.equal([c.kills, offered()], [['batch-3 for prod'], [2]])
  await c.master.stop()
})

test('victims that end by themselves count as released', async () => {
  const { c, batch, prod } = await contested()
  for (const id of ['batch-3', 'batch-4']) await c.end(batch, id, 'TASK_FINISHED')
  await c.pass(2500)
  assert.equal([c.kills, batch.inverseOffers, prod.cpus], [[], [], 2])
  assert.is(await metric(c, 'master/preemptions_released'), 1)
  await c.master.stop()
})

for (const [how, change] of Object.entries({
  'the demand is withdrawn': ({ prod }) => prod.want(),
  'the waiting framework ends': ({ prod }) => prod.framework.call('TEARDOWN'),
  'the guarantee is removed': ({ c }) => c.quota('prod', 0),
  'an agent with room joins': ({ c }) => c.addAgent([scalar('cpus', 2)]),
} satisfies Record<string, (parts: Awaited<ReturnType<typeof contested>>) => Promise<unknown>>)) {
  test(`the inverse offer is rescinded if ${how}`, async () => {
    const parts = await contested()
    const { c, batch } = parts
    await change(parts)
    await c.pass(ROUND_MS)
    assert.equal([c.kills, batch.inverseOffers, batch.cpus], [[], [], 4])
    assert.is(await metric(c, 'master/preemptions_withdrawn'), 1)
    await c.master.stop()
  })
}

/** Two agents with 3 cpus. `lab` runs `singles` tasks, and then a gang on the remaining cpus. */
async function withGang(options: object, singles: number) {
  const c = await BusyCluster.start(options, 3, 3)
  const lab = await c.occupant('lab', ...ones(singles))
  lab.gang = 'solve'
  await lab.want(...ones(6 - singles))
  await c.pass(2000)
  return { c, lab, prod: await c.tenant('prod') }
}

test('a gang is spared if its end would take its role below its guarantee', async () => {
  const { c, lab, prod } = await withGang(guarantees, 0)
  await c.quota('lab', 3)
  await c.quota('prod', 2)
  await prod.want(1, 1)
  await c.pass(2 * ROUND_MS)
  assert.equal([lab.framework.of('INVERSE_OFFERS'), lab.cpus, prod.cpus], [[], 6, 0])
  await c.master.stop()
})

test('a gang is spared if its end would take its role below its share', async () => {
  const { c, lab, prod } = await withGang(shares, 0)
  await prod.want(1)
  await c.pass(2 * ROUND_MS)
  assert.equal([lab.cpus, prod.cpus], [6, 0])
  await c.master.stop()
})

test('a gang costs as much as all of its tasks', async () => {
  const { c, prod } = await withGang(guarantees, 2)
  await c.quota('prod', 2)
  await prod.want(1, 1)
  await c.pass(2 * ROUND_MS)
  assert.equal([c.kills.sort(), prod.cpus], [['lab-1 for prod', 'lab-2 for prod'], 2])
  await c.master.stop()
})

for (const waiting of [[2], ones(5)]) {
  test(`a gang counts once and ends on all agents, for ${waiting.length} waiting`, async () => {
    const { c, lab, prod } = await withGang(guarantees, 0)
    await c.quota('prod', 5)
    await prod.want(...waiting)
    await c.pass(2000)
    const named = lab.inverseOffers.flatMap(({ preemption }) => preemption.task_ids)
    assert.is(named.length, 6)
    await c.pass(2 * ROUND_MS)
    assert.equal([[...lab.running.keys()], prod.waiting], [[], []])
    await c.master.stop()
  })
}

test('a gang that makes room on two agents is one loss to its role', async () => {
  const c = await BusyCluster.start(guarantees, 2, 2)
  const lab = await c.tenant('lab')
  lab.gang = 'solve'
  await lab.want(...ones(4))
  await c.pass(2000)
  lab.gang = undefined
  await c.addAgent([scalar('cpus', 1)])
  await lab.want(1)
  await c.pass(2000)
  const prod = await c.tenant('prod')
  await c.quota('lab', 1)
  await c.quota('prod', 4)
  await prod.want(2, 2)
  await c.pass(ROUND_MS)
  assert.equal([[...lab.running.keys()], prod.cpus], [['lab-5'], 4])
  await c.master.stop()
})

test('the tasks of a gang on other agents make no room', async () => {
  const { c, lab, prod } = await withGang(guarantees, 0)
  await c.quota('prod', 4)
  await prod.want(4)
  await c.pass(2 * ROUND_MS)
  assert.is(lab.cpus, 6)
  await c.master.stop()
})

/**
 * `batch` has filled the first agent after `large` asked for 4 cpus. One of those tasks has ended,
 * and its cpu is kept.
 * @param ownCpus what `large` runs on a second agent
 */
async function nominated(ownCpus = 0) {
  const c = await BusyCluster.start(shares, ...(ownCpus > 0 ? [ownCpus] : []))
  const large = await c.occupant('large', ...(ownCpus > 0 ? [ownCpus] : []))
  await c.addAgent([scalar('cpus', 4)])
  const batch = await c.occupant('batch', ...ones(4))
  await large.want(4)
  await c.pass(1000)
  for (const id of [...batch.running.keys()]) {
    await batch.want(1)
    await c.end(batch, id, 'TASK_FINISHED')
    await c.pass(500)
  }
  await c.pass(3000)
  await c.end(batch, 'batch-5', 'TASK_FINISHED')
  return { c, batch, large }
}

test('a role that falls below its share as its tasks end leaves the room that is kept for a large task', async () => {
  const { c, batch, large } = await nominated()
  await batch.want(...ones(10))
  for (const id of ['batch-6', 'batch-7', 'batch-8']) {
    await c.pass(3000)
    await c.end(batch, id, 'TASK_FINISHED')
  }
  await c.pass(1000)
  assert.equal([large.cpus, batch.cpus, c.kills], [4, 0, []])
  await c.master.stop()
})

test('a role below its share preempts beside kept room, and that room stays', async () => {
  const { c, batch, large } = await nominated()
  const web = await c.tenant('web')
  await web.want(1)
  await batch.want(...ones(10))
  await c.pass(ROUND_MS)
  assert.equal([c.kills, web.cpus, batch.cpus], [['batch-8 for web'], 1, 2])
  for (const tenant of [batch, web])
    for (const id of [...tenant.running.keys()]) await c.end(tenant, id, 'TASK_FINISHED')
  await c.pass(1000)
  assert.is(large.cpus, 4)
  await c.master.stop()
})

test('a role below its share takes the room that is kept for a role above its own', async () => {
  const { c } = await nominated(3)
  const web = await c.tenant('web')
  await web.want(1)
  await c.pass(3000)
  assert.equal([c.kills, web.cpus], [[], 1])
  await c.master.stop()
})

test('room that a framework declines at first is kept for it', async () => {
  const c = await BusyCluster.start(shares, 4)
  const batch = await c.occupant('batch', ...ones(4))
  batch.restarts = true
  const prod = await c.tenant('prod')
  prod.answer = 'decline'
  await prod.want(1, 1)
  await c.pass(ROUND_MS)
  prod.answer = 'launch'
  await c.pass(3000)
  assert.equal([c.kills.length, batch.cpus, prod.cpus], [2, 2, 2])
  await c.master.stop()
})

test('declined room is offered again in the next cycle, and not at once', async () => {
  const c = await BusyCluster.start(shares, 4)
  const batch = await c.occupant('batch', ...ones(4))
  batch.restarts = true
  const prod = await c.tenant('prod')
  prod.answer = 'hold'
  await prod.want(1)
  await c.pass(ROUND_MS)
  assert.is(prod.framework.offers.length, 1)

  await prod.framework.accept(prod.framework.offers[0], [], 5)
  assert.is(prod.framework.offers.length, 0)
  await c.pass(1000)
  assert.is(prod.framework.offers.length, 1)
  await c.master.stop()
})

test('a gang is not given the free resources that a guarantee waits for', async () => {
  const c = await BusyCluster.start(shares, 4)
  const lab = await c.tenant('lab')
  const prod = await c.tenant('prod')
  await c.quota('prod', 1)
  await c.occupant('batch', 2)
  prod.answer = 'decline'
  await prod.want(1)
  await c.master.operate({
    type: 'UPDATE_WEIGHTS',
    update_weights: { weight_infos: [{ role: 'lab', weight: 2 }] },
  })
  lab.request = { together: true }
  await lab.want(1, 1)
  await c.pass(ROUND_MS)
  assert.is(lab.cpus, 0)
  await c.master.stop()
})

test('one large task goes before several small ones', async () => {
  const c = await BusyCluster.start(guarantees, 8)
  await c.occupant('batch', 1, 4, 1, 1, 1)
  const prod = await c.tenant('prod')
  await c.quota('prod', 3)
  await prod.want(1, 1, 1)
  await c.pass(ROUND_MS)
  assert.equal([c.kills, prod.cpus], [['batch-2 for prod'], 3])
  await c.master.stop()
})

test('no role is taken below its guarantee, and none gets more than its own', async () => {
  const c = await BusyCluster.start(guarantees, 6)
  const batch = await c.occupant('batch', ...ones(3))
  const web = await c.occupant('web', ...ones(3))
  const prod = await c.tenant('prod')
  await c.quota('web', 2)
  await c.quota('prod', 3)
  await prod.want(...ones(6))
  await c.pass(2 * ROUND_MS)
  assert.equal([batch.cpus, web.cpus, prod.cpus], [1, 2, 3])
  assert.match((await c.why(prod))[0]!, "its tasks do not fit into the guarantee of role 'prod'")
  await c.master.stop()
})

for (const [what, cpus, request] of [
  ['is larger than any agent', [3], {}],
  ['is for another agent', [1], { agent_id: { value: 'elsewhere' } }],
  ['is a gang for which there is not enough', ones(5), { together: true }],
  ['was not requested', [1], undefined],
] as const) {
  test(`nothing is killed for work that ${what}`, async () => {
    const c = await BusyCluster.start(guarantees, 2, 2)
    const batch = await c.occupant('batch', ...ones(4))
    const prod = await c.tenant('prod')
    await c.quota('prod', 5)
    prod.request = request
    await prod.want(...cpus)
    await c.pass(ROUND_MS)
    assert.equal([c.kills, batch.framework.of('INVERSE_OFFERS')], [[], []])
    assert.match((await c.why(prod))[0]!, 'nothing is preempted for it: ')
    await c.master.stop()
  })
}

test('a gang gets room on several agents at once, with what is free there', async () => {
  const c = await BusyCluster.start(shares, 2, 2, 2, 2)
  const batch = await c.occupant('batch', ...ones(7))
  const mpi = await c.tenant('mpi')
  mpi.request = { together: true }
  await mpi.want(2, 2)
  await c.pass(2500)
  batch.restarts = true
  await batch.want(1)
  await c.pass(2 * ROUND_MS)
  assert.equal([c.kills.length, mpi.cpus, batch.cpus], [3, 4, 4])
  await c.master.stop()
})

test('tasks with a persistent volume are never killed', async () => {
  const c = await BusyCluster.start(guarantees)
  const reservations = [{ type: 'STATIC' as const, role: 'db' }]
  const disk: Resource = { ...scalar('disk', 10), reservations }
  await c.addAgent([scalar('cpus', 1), disk])
  const db = await c.tenant('db')
  await db.framework.call('REVIVE')
  const offer = await db.framework.offer()
  const mount = { container_path: 'data', mode: 'RW' as const }
  const volume = { ...disk, disk: { persistence: { id: 'v' }, volume: mount } }
  const create = { type: 'CREATE', create: { volumes: [volume] } }
  await db.framework.accept(offer, [create, launch(task('db', offer, [scalar('cpus', 1), volume]))])
  const prod = await c.tenant('prod')
  await c.quota('prod', 1)
  await prod.want(1)
  await c.pass(ROUND_MS)
  assert.equal([db.framework.fates, c.kills], [[], []])
  assert.match((await c.why(prod))[0]!, 'the tasks that would make room are protected')
  await c.master.stop()
})

test('the tasks of an executor go together, and the executor is shut down', async () => {
  const c = await BusyCluster.start(guarantees, 3)
  const batch = await c.tenant('batch')
  await batch.framework.call('REVIVE')
  const offer = await batch.framework.offer()
  const command = { value: 'serve' }
  const executor = { executor_id: { value: 'e' }, command, resources: [scalar('cpus', 1)] }
  const tasks = ['t1', 't2'].map((id) => {
    const { command: _, ...rest } = task(id, offer)
    return { ...rest, executor }
  })
  await batch.framework.accept(offer, [launch(...tasks)])
  const prod = await c.tenant('prod')
  await c.quota('prod', 1)
  await prod.want(1)
  await c.pass(2 * ROUND_MS)
  assert.equal(c.kills, ['t1 for prod', 't2 for prod'])
  assert.is(c.agents[0]!.got(ShutdownExecutor).length, 1)
  await c.master.stop()
})

test('the freed resources go to the waiting role, not to a third that comes first', async () => {
  const c = await BusyCluster.start(shares, 6)
  await c.occupant('batch', ...ones(6))
  const web = await c.tenant('web')
  const other = await c.tenant('other')
  await c.master.operate({
    type: 'UPDATE_WEIGHTS',
    update_weights: { weight_infos: [{ role: 'other', weight: 100 }] },
  })
  other.request = undefined
  await other.want(1)
  await web.want(2)
  await c.pass(2000)
  await c.end(c.tenants[0]!, 'batch-6', 'TASK_FINISHED')
  await c.pass(1000)
  assert.equal(await c.why(other), [
    "CLAIMED: the free resources are kept for waiting tasks of role 'web'",
  ])
  await c.pass(ROUND_MS)
  assert.equal([c.kills, web.cpus, other.cpus], [['batch-5 for web'], 2, 0])
  await c.master.stop()
})

test('offers that another framework holds are rescinded instead of killing tasks', async () => {
  const c = await BusyCluster.start(guarantees, 4)
  await c.occupant('batch', 1, 1)
  const hoarder = await c.tenant('hoarder')
  hoarder.answer = 'hold'
  await hoarder.want(2)
  const prod = await c.tenant('prod')
  await c.quota('prod', 0.001)
  await prod.want(2)
  await c.quota('prod', 2)
  await c.pass(ROUND_MS)
  assert.equal([c.kills, prod.cpus], [[], 2])
  await c.master.stop()
})

test('a framework that declines its room causes no further kills for a while', async () => {
  const c = await BusyCluster.start(shares, 4)
  const batch = await c.occupant('batch', ...ones(4))
  batch.restarts = true
  const fussy = await c.tenant('fussy')
  fussy.answer = 'decline'
  await fussy.want(1)
  await c.pass(55_000)
  assert.equal([c.kills.length, batch.cpus], [1, 4])
  assert.match((await c.why(fussy))[0]!, 'it did not use the room that was last made for it')
  await c.master.stop()
})

test('greedy roles end up with their weighted shares, and keep them', async () => {
  const c = await BusyCluster.start({ ...shares, weights: ['big=2'] }, 6, 6)
  const first = await c.tenant('first')
  await first.want(...ones(20))
  await c.pass(2000)
  const tenants = [first, await c.tenant('second'), await c.tenant('big')]
  for (const tenant of tenants) {
    tenant.restarts = true
    await tenant.want(...ones(20))
  }
  await c.pass(5 * ROUND_MS)
  assert.equal(
    tenants.map(({ cpus }) => cpus),
    [3, 3, 6],
  )
  assert.is(c.kills.length, 9)
  await c.master.stop()
})

test('a role that comes later takes its share from those that have got more than theirs', async () => {
  const c = await BusyCluster.start({ ...shares, weights: ['big=2'] }, 6, 6)
  for (const role of ['first', 'second', 'big']) {
    const tenant = await c.tenant(role)
    tenant.restarts = true
    await tenant.want(...ones(20))
    await c.pass(role === 'first' ? 2000 : ROUND_MS)
  }
  assert.equal(
    c.tenants.map(({ cpus }) => cpus),
    [3, 3, 6],
  )
  assert.is(c.kills.length, 12)
  await c.master.stop()
})

test('subroles share what their parent is owed', async () => {
  const c = await BusyCluster.start(shares, 8)
  const dev = await c.occupant('eng/dev', ...ones(4))
  const sales = await c.occupant('sales', ...ones(4))
  const ops = await c.tenant('eng/ops')
  await ops.want(...ones(8))
  await c.pass(2 * ROUND_MS)
  assert.equal([dev.cpus, ops.cpus, sales.cpus], [2, 2, 4])
  await c.master.stop()
})

test('a limit bounds what is preempted for a role', async () => {
  const c = await BusyCluster.start(shares, 6)
  await c.occupant('batch', ...ones(6))
  const web = await c.tenant('web')
  await c.quota('web', 0, 1)
  await web.want(...ones(3))
  await c.pass(2 * ROUND_MS)
  assert.equal([c.kills.length, web.cpus], [1, 1])
  await c.master.stop()
})

test('tasks can wait without restricting the offers', async () => {
  const c = await BusyCluster.start(shares, 2)
  await c.occupant('batch', 1, 1)
  const web = await c.tenant('web')
  web.request = undefined
  await web.want(1)
  const requests = [{ resources: [scalar('cpus', 1)], count: 1 }]
  await web.framework.call('REQUEST', { request: { requests, dry_run: true, waiting: true } })
  await web.framework.call('REQUEST', { request: { requests: [], dry_run: true } })
  await c.pass(ROUND_MS)
  assert.equal([c.kills, web.cpus], [['batch-2 for web'], 1])
  await c.master.stop()
})

test('a framework that subscribes again gets the inverse offer again, with the same deadline', async () => {
  const { c, batch } = await contested()
  const [{ unavailability }] = batch.inverseOffers
  await batch.framework.subscribe()
  await c.pass(1000)
  assert.equal(batch.inverseOffers[0].unavailability, unavailability)
  await c.master.stop()
})

test('a new leader kills nothing before all agents are back and a new grace period has passed', async () => {
  const c = await BusyCluster.start({ ...guarantees, allocator_agent_recovery_factor: 0.5 }, 1, 1)
  const batch = await c.occupant('batch', 1, 1)
  const prod = await c.tenant('prod')
  await c.quota('prod', 1)
  await prod.want(1)
  await c.pass(GRACE_MS - 1000)
  const { tasks } = (await c.master.operate({ type: 'GET_TASKS' })).get_tasks
  await c.master.failOver()
  for (const { framework } of [batch, prod]) await framework.subscribe()
  await prod.want(1)
  for (const [index, agent] of c.agents.entries()) {
    const own = tasks.filter(({ agent_id }: Document) => agent_id.value === agent.id)
    const bare = own.map(({ statuses: _, status_update_uuid: __, ...rest }: Document) => rest)
    assert.ok((await agent.reregister(bare, [batch.framework.info])).ok)
    await c.pass(index === 0 ? ROUND_MS : GRACE_MS - 500)
    assert.equal([c.kills, batch.inverseOffers.length], [[], index])
  }
  await c.pass(ROUND_MS)
  assert.equal([c.agents.flatMap((agent) => agent.got(KillTask)).length, prod.cpus], [1, 1])
  await c.master.stop()
})

test('a policy module chooses the victims', async () => {
  const allocator = fileURLToPath(new URL('../../examples/preemption-policy.mjs', import.meta.url))
  const c = await BusyCluster.start({ ...guarantees, allocator }, 4)
  await c.occupant('scratch', 1)
  await c.occupant('batch', 1, 1, 1)
  const prod = await c.tenant('prod')
  await c.quota('prod', 2)
  await prod.want(1, 1)
  await c.pass(ROUND_MS)
  assert.equal(c.kills, ['scratch-1 for prod', 'batch-3 for prod'])
  await c.master.stop()
})

/** `batch` runs an executor on the only agent, which ignores all orders. */
async function withExecutor() {
  const c = await BusyCluster.start(guarantees, 3)
  const batch = await c.tenant('batch')
  const executor = {
    executor_id: { value: 'e' },
    command: { value: 'serve' },
    resources: [scalar('cpus', 2)],
  }
  const add = async (id: string, more: object = {}) => {
    batch.answer = 'hold'
    await batch.framework.call('REVIVE')
    const offer = await batch.framework.offer()
    const { command: _, ...rest } = task(id, offer, [scalar('cpus', 0.1)])
    await batch.framework.accept(offer, [launch({ ...rest, executor, ...more })])
  }
  await add('t1', { labels: { labels: [{ key: gangLabel, value: 'one' }] } })
  const prod = await c.tenant('prod')
  await c.quota('prod', 2)
  await prod.want(2)
  return { c, batch }
}

test('an executor gains no time by leaving its gang', async () => {
  const { c, batch } = await withExecutor()
  await c.pass(GRACE_MS - 1000)
  await c.agents[0]!.update(batch.framework, 't1', 'TASK_FINISHED')
  await c.pass(4000)
  assert.equal(
    c.agents[0]!.got(ShutdownExecutor).map(({ max_grace_ms }) => max_grace_ms),
    [30_000],
  )
  await c.master.stop()
})

test('the health names a victim that is overdue, until it has ended', async () => {
  const { c } = await withExecutor()
  const overdue = async () => {
    const { get_health_reports } = await c.master.operate({ type: 'GET_HEALTH_REPORTS' })
    return (get_health_reports.overdue_victims ?? []).map(
      ({ id, for_role }: Document) => `${id} for ${for_role}`,
    )
  }
  await c.pass(GRACE_MS + 35_000)
  assert.equal(await overdue(), [])
  await c.pass(10_000)
  assert.equal(await overdue(), ['t1 for prod'])
  const ids = { framework_id: { value: 'batch' }, executor_id: { value: 'e' } }
  await c.agents[0]!.update(c.tenants[0]!.framework, 't1', 'TASK_KILLED')
  assert.equal(await overdue(), ['e for prod'])
  await c.agents[0]!.probe.send(MASTER, ExitedExecutor, { ...ids, status: 9 })
  assert.equal(await overdue(), [])
  await c.master.stop()
})

test.run()
