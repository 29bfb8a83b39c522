/** Services and jobs under a master that preempts, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('preemption of services and jobs')
const GRACE_MS = 20_000
const sleeping = { command: 'sleep infinity', cpus: 1 }

/** Each agent has 4 cpus. */
function start(agents = 1, schedulers = 1): Promise<WorkWorld> {
  const master = { preemption: 'shares', preemption_grace_ms: GRACE_MS }
  return WorkWorld.start({ agents, schedulers, master })
}

async function startJob(w: WorkWorld, name: string, document: object, running: number) {
  await w.apply({ job: { [name]: { cpus: 1, retries: 0, ...document } } })
  await w.call({ type: 'START_JOB', start_job: { name } })
  await w.until(async () => (await runOf(w, name)).progress.running === running)
}

async function runOf(w: WorkWorld, name: string) {
  return (await w.call({ type: 'GET_RUN', get_run: { name, run: 1 } })).get_run.run
}

async function queueReason(w: WorkWorld, name: string): Promise<string> {
  const { queue } = (await w.call({ type: 'GET_QUEUE' })).get_queue
  return queue.find((entry: { name: string }) => entry.name === name)?.reason
}

async function idsOf(w: WorkWorld, name: string): Promise<string[]> {
  return (await w.instances(name)).map(({ task_id }) => task_id)
}

function guarantee(w: WorkWorld, role: string, value: number) {
  const quota_configs = [{ role, guarantees: { cpus: { value } } }]
  const update_quota = { force: true, quota_configs }
  return w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota })
}

function remove(w: WorkWorld, name: string) {
  return w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
}

test('a service gives back only the named instances, before the deadline, and gets them again', async () => {
  const w = await start()
  await w.apply({ service: { 'lab/web': { ...sleeping, count: 4 } } })
  await w.reaches('lab/web', 'running')
  const before = await idsOf(w, 'lab/web')
  await w.apply({ service: { 'shop/db': sleeping } })
  await w.until(async () => (await w.service('shop/db')).running === 1, GRACE_MS / 2)
  await w.world.advance(120_000)
  const after = await idsOf(w, 'lab/web')
  assert.is(after.filter((id) => before.includes(id)).length, 3)
  const { service, failures } = (
    await w.call({ type: 'GET_SERVICE', get_service: { name: 'lab/web' } })
  ).get_service
  assert.match(service.reason, /^instance \d was preempted for the role shop; /)
  assert.match(await queueReason(w, 'lab/web'), /^instance \d was preempted for the role shop; /)
  assert.equal(failures, [])

  await remove(w, 'shop/db')
  await w.reaches('lab/web', 'running')
  const { reason, preemptions } = await w.service('lab/web')
  assert.equal([reason, preemptions.count, preemptions.role], [undefined, 1, 'shop'])
  await w.stop()
})

test('a preempted instance leaves its route, and runs until it has drained', async () => {
  const w = await start()
  const web = { ...sleeping, count: 4, ports: ['http'], route: { host: 'lab.example', drain: 10 } }
  await w.apply({ service: { 'lab/web': web } })
  await w.reaches('lab/web', 'running')
  const routed = async () => {
    const routes = JSON.stringify(await w.call({ type: 'GET_ROUTES' }))
    return (await w.instances('lab/web')).filter(({ ports }) => routes.includes(ports.http)).length
  }
  await w.apply({ service: { 'shop/db': sleeping } })
  await w.until(async () => (await routed()) === 3)
  await w.world.advance(8000)
  assert.equal([(await w.service('lab/web')).running, (await w.service('shop/db')).running], [4, 0])
  await w.until(async () => (await w.service('shop/db')).running === 1, 5000)
  await w.stop()
})

test('an update waits for preempted instances instead of failing', async () => {
  const w = await start()
  const web = {
    ...sleeping,
    count: 4,
    update: { deadline: 60, healthy_after: 20, min_available: 3 },
  }
  await w.apply({ service: { 'lab/web': web } })
  await w.reaches('lab/web', 'running')
  await w.apply({ service: { 'lab/web': { ...web, env: { NEW: '1' } } } })
  await w.until(async () => (await w.instances('lab/web')).some(({ version }) => version === 2))
  await w.apply({ service: { 'shop/db': { ...sleeping, count: 2 } } })
  await w.reaches('shop/db', 'running')
  await w.world.advance(150_000)
  assert.is((await w.service('lab/web')).state, 'updating')
  await remove(w, 'shop/db')
  await w.reaches('lab/web', 'running', 300_000)
  assert.is((await w.service('lab/web')).version, 2)
  await w.stop()
})

test('elements of an array get the whole notice, and run again without using a retry', async () => {
  const w = await start()
  await startJob(w, 'lab/fit', { command: 'sleep 100', count: 4 }, 4)
  await w.apply({ service: { 'shop/db': { ...sleeping, count: 2 } } })
  await w.world.advance(GRACE_MS - 1000)
  assert.is((await runOf(w, 'lab/fit')).progress.running, 4)
  await w.reaches('shop/db', 'running')
  assert.match(await queueReason(w, 'lab/fit'), /^preempted 2 times, last for the role shop; /)
  const get_run_tasks = { name: 'lab/fit', run: 1, state: 'waiting' as const }
  const { tasks } = (await w.call({ type: 'GET_RUN_TASKS', get_run_tasks })).get_run_tasks
  assert.equal(
    tasks.map(({ reason }: { reason: string }) => reason),
    Array(2).fill('preempted for the role shop'),
  )
  await w.until(async () => (await runOf(w, 'lab/fit')).ended !== undefined, 300_000)
  const { state, failures, preemptions } = await runOf(w, 'lab/fit')
  assert.equal([state, failures, preemptions], ['finished', 0, 2])
  await w.stop()
})

test('elements that finish within the notice lose nothing', async () => {
  const w = await start()
  await startJob(w, 'lab/fit', { command: 'sleep 10', count: 12 }, 4)
  await w.apply({ service: { 'shop/db': { ...sleeping, count: 2 } } })
  await w.reaches('shop/db', 'running')
  await w.until(async () => (await runOf(w, 'lab/fit')).ended !== undefined)
  const { state, preemptions } = await runOf(w, 'lab/fit')
  assert.equal([state, preemptions], ['finished', undefined])
  await w.stop()
})

test('a gang ends whole and starts again, with its whole time limit', async () => {
  const w = await start()
  const gang = { command: 'sleep 100', count: 4, together: true, time_limit: 110 }
  await startJob(w, 'lab/train', gang, 4)
  await w.world.advance(50_000)
  await guarantee(w, 'shop', 1)
  await w.apply({ service: { 'shop/db': sleeping } })
  await w.reaches('shop/db', 'running')
  await w.world.advance(120_000)
  const waiting = await runOf(w, 'lab/train')
  assert.equal([waiting.progress.running, (await w.service('shop/db')).running], [0, 1])
  assert.match(waiting.reason, /^preempted for the role shop/)
  await remove(w, 'shop/db')
  await guarantee(w, 'shop', 0)
  await w.until(async () => (await runOf(w, 'lab/train')).ended !== undefined, 300_000)
  const { state, failures, preemptions } = await runOf(w, 'lab/train')
  assert.equal([state, failures, preemptions], ['finished', 0, 1])
  await w.stop()
})

/** A gang of `lab` has 4 of 8 cpus, and `prod` scales up to its guarantee of 4. */
async function againstGang(seed: number, labGuarantee: number): Promise<WorkWorld> {
  const master = { preemption: 'shares', preemption_grace_ms: GRACE_MS }
  const w = await WorkWorld.start({ agents: 2, seed, master })
  const update_weights = { weight_infos: [{ role: 'lab', weight: 3 }] }
  await w.request('meseta.master.call', { type: 'UPDATE_WEIGHTS', update_weights })
  await w.apply({ service: { 'batch/db': { ...sleeping, count: 2, storage: '10MB' } } })
  await w.reaches('batch/db', 'running')
  await w.apply({ service: { 'prod/api': { ...sleeping, count: 2 } } })
  await w.reaches('prod/api', 'running')
  await startJob(w, 'lab/gang', { ...sleeping, count: 4, together: true }, 4)
  await guarantee(w, 'lab', labGuarantee)
  await guarantee(w, 'prod', 4)
  await w.apply({ service: { 'prod/api': { ...sleeping, count: 4 } } })
  await w.world.advance(2 * GRACE_MS)
  return w
}

test('a gang is not preempted if its role needs it for its guarantee', async () => {
  const w = await againstGang(1, 3)
  const { progress, preemptions } = await runOf(w, 'lab/gang')
  assert.equal([progress.running, preemptions], [4, undefined])
  await w.stop()
})

for (const seed of [1, 2, 3]) {
  test(`a preempted gang does not get the room back (seed ${seed})`, async () => {
    const w = await againstGang(seed, 0)
    const { progress, preemptions } = await runOf(w, 'lab/gang')
    assert.equal([progress.running, preemptions, (await w.service('prod/api')).running], [0, 1, 4])
    await w.stop()
  })
}

test('a service that takes its room task by task gets all of it in one grace period', async () => {
  const w = await start(2)
  await startJob(w, 'batch/fill', { ...sleeping, cpus: 0.9, count: 20 }, 8)
  await guarantee(w, 'prod', 8)
  await w.apply({ service: { 'prod/api': { ...sleeping, count: 7 } } })
  await w.world.advance(GRACE_MS + 15_000)
  assert.is((await w.service('prod/api')).running, 7)
  await w.stop()
})

test('waiting gangs and arrays get their share', async () => {
  const w = await start(3)
  await w.apply({ service: { 'lab/web': { ...sleeping, count: 12 } } })
  await w.reaches('lab/web', 'running')
  await startJob(w, 'mpi/solve', { ...sleeping, count: 4, together: true }, 4)
  await startJob(w, 'batch/fit', { ...sleeping, count: 100 }, 4)
  await w.world.advance(120_000)
  const { running, preemptions } = await w.service('lab/web')
  assert.equal([running, preemptions.count], [4, 8])
  await remove(w, 'lab/web')
  await w.removeJobs()
  await w.stop()
})

test('room is made only where the waiting instances may run', async () => {
  const w = await start(3)
  await w.apply({ service: { 'lab/web': { ...sleeping, count: 12 } } })
  await w.reaches('lab/web', 'running')
  const place = { not_on: { host: 'a1' }, max_per: { host: 1 } }
  await w.apply({ service: { 'shop/db': { ...sleeping, count: 3, place } } })
  await w.world.advance(150_000)
  const hosts = (await w.instances('shop/db')).map(({ hostname }) => hostname)
  assert.equal(hosts.sort(), ['a2', 'a3'])
  assert.is((await w.service('lab/web')).preemptions.count, 2)
  await w.stop()
})

test('a new instance with storage gets room, and the class "spare" does not', async () => {
  const w = await start()
  await w.apply({ service: { 'lab/web': { ...sleeping, count: 4 } } })
  await w.reaches('lab/web', 'running')
  await w.apply({ service: { 'night/scan': { ...sleeping, class: 'spare' } } })
  await w.world.advance(120_000)
  assert.is((await w.service('lab/web')).preemptions, undefined)
  await w.apply({ service: { 'shop/db': { ...sleeping, storage: '100MB' } } })
  await w.reaches('shop/db', 'running')
  await w.stop()
})

test('an agent on which the master has killed a task can be preempted again', async () => {
  const w = await start()
  await startJob(w, 'lab/fit', { command: 'sleep 1000', count: 4 }, 4)
  for (const name of ['shop/first', 'shop/second']) {
    await w.apply({ service: { [name]: sleeping } })
    await w.reaches(name, 'running')
    await remove(w, name)
    await w.until(async () => (await runOf(w, 'lab/fit')).progress.running === 4)
  }
  assert.is((await runOf(w, 'lab/fit')).preemptions, 2)
  await w.removeJobs()
  await w.stop()
})

test('a new master learns what waits', async () => {
  const w = await start()
  await startJob(w, 'lab/fit', { command: 'sleep 200', count: 4 }, 4)
  await w.apply({ service: { 'shop/db': sleeping } })
  await w.world.advance(GRACE_MS / 2)
  await w.crash('m')
  await w.boot('m')
  await w.reaches('shop/db', 'running')
  await w.until(async () => (await runOf(w, 'lab/fit')).ended !== undefined, 600_000)
  assert.is((await runOf(w, 'lab/fit')).state, 'finished')
  await w.stop()
})

const KILL_GRACE_MS = 30_000
const stubborn = { command: 'sleep infinity; stubborn', cpus: 4, kill_grace: '24h' }

/** One agent, on which the command of `stubborn` ignores SIGTERM. */
async function startStubborn(): Promise<WorkWorld> {
  const w = await start()
  const isStubborn = ({ args }: { args: readonly string[] }) => args.at(-1) === stubborn.command
  w.world.ports('a1').processes.script(isStubborn, { onTerminate: 'ignore' })
  return w
}

async function startService(w: WorkWorld, document: object): Promise<void> {
  await w.apply({ service: { 'lab/web': { ...stubborn, ...document } } })
  await w.reaches('lab/web', 'running')
}

const sidecar = Object.fromEntries(
  ['a', 'b', 'c'].map((name) => [name, { command: stubborn.command, cpus: 0.5 }]),
)
const delays: Record<string, (w: WorkWorld) => Promise<unknown>> = {
  'a job': (w) => startJob(w, 'lab/fit', stubborn, 1),
  'a service, which its scheduler stops before the deadline': (w) => startService(w, {}),
  'a service with sidecars': (w) => startService(w, { cpus: 1, sidecar }),
  'a gang': (w) => startJob(w, 'lab/fit', { ...stubborn, cpus: 1, count: 4, together: true }, 4),
  async 'a service that is being stopped'(w) {
    await startService(w, {})
    await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'lab/web', count: 0 } })
  },
}

for (const [name, begin] of Object.entries(delays)) {
  test(`a kill_grace of a day delays a preemption only by the masters' limit: ${name}`, async () => {
    const w = await startStubborn()
    await begin(w)
    await guarantee(w, 'shop', 4)
    await w.apply({ service: { 'shop/db': { ...sleeping, cpus: 4 } } })
    const runs = async () => (await w.service('shop/db')).running === 1
    await w.world.advance(KILL_GRACE_MS - 1000)
    assert.not(await runs())
    await w.until(runs, GRACE_MS + 6000)
    await w.stop()
  })
}

for (const node of ['m', 'a1']) {
  test(`a victim gains no time from a restart of ${node}`, async () => {
    const w = await startStubborn()
    await startJob(w, 'lab/fit', stubborn, 1)
    await guarantee(w, 'shop', 1)
    await w.apply({ service: { 'shop/db': sleeping } })
    await w.world.advance(GRACE_MS + KILL_GRACE_MS / 2)
    await w.crash(node)
    await w.boot(node)
    await w.world.advance(KILL_GRACE_MS / 2 + 4000)
    assert.not(w.running().join().includes('stubborn'))
    await w.reaches('shop/db', 'running')
    await w.stop()
  })
}

test.run()
