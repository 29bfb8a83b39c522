/** Usage, from the meters of agents to reports, on a whole cluster in memory. */
import type { UsageQuery, UsageSum } from '../../protocol/operator/index.ts'
import type { Offer } from '../../protocol/v1/index.ts'
import { connectScheduler } from '../../src/framework/index.ts'
import { task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('usage')
const master = 'meseta.master.call'

async function report(w: WorkWorld, get_usage: UsageQuery = {}, login?: string) {
  const call = () => w.request(master, { type: 'GET_USAGE', get_usage }, login)
  await w.until(async () => (await call())?.get_usage !== undefined)
  return (await call()).get_usage as { usage: UsageSum[]; late_agents: number }
}

function assertSeconds(hours: number | undefined, seconds: number): void {
  const found = (hours ?? 0) * 3600
  assert.ok(Math.abs(found - seconds) <= 3, `${found} s, and not ${seconds} s`)
}

async function runJob(w: WorkWorld, name: string, job: object, login?: string): Promise<void> {
  const apply_work = { work: { job: { [name]: job } } }
  assert.is((await w.call({ type: 'APPLY_WORK', apply_work }, login)).error?.message, undefined)
  await w.call({ type: 'START_JOB', start_job: { name } }, login)
  await w.until(async () => w.running().length > 0)
}

const ends = (w: WorkWorld) => w.until(async () => w.running().length === 0, 600_000)

test('a job counts what its tasks and their sidecars held', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await runJob(w, 'train', { command: 'sleep 100', cpus: 2, mem: 512, count: 3 })
  await ends(w)
  const sidecar = { log: { command: 'sleep infinity', cpus: 1 } }
  await runJob(w, 'pair', { command: 'sleep 100', cpus: 1, sidecar })
  await ends(w)
  const [train] = (await report(w, { job: 'train' })).usage
  assert.equal([train?.kind, train?.owner, train?.tasks], ['job', 'meseta-task', 3])
  assertSeconds(train?.cpu_hours, 600)
  assertSeconds(train?.mem_gb_hours, 150)
  assertSeconds((await report(w, { job: 'pair' })).usage[0]?.cpu_hours, 200)
  await w.removeJobs()
  await w.stop()
})

test('a service counts once through crashes of the master and its agent', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { web: { command: 'sleep infinity', cpus: 1 } } })
  await w.until(async () => w.running().length === 1)
  const begunMs = w.world.clock.monotonic()
  for (const [node, upMs] of [
    ['m', 65_000],
    ['a1', 70_000],
    ['m', 79_000],
    ['a1', 500],
  ] as const) {
    await w.world.advance(upMs)
    await w.crash(node)
    await w.world.advance(30_000)
    await w.boot(node)
  }
  await w.world.advance(30_000)
  const { usage, late_agents } = await report(w)
  assert.equal([usage.length, usage[0]?.tasks, late_agents], [1, 1, 0])
  assertSeconds(usage[0]?.cpu_hours, (w.world.clock.monotonic() - begunMs) / 1000)
  await w.crash('a1')
  assert.is((await report(w)).late_agents, 1)
  await w.stop()
})

test('the ends of short tasks do not make the agent measure its other tasks', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { web: { command: 'sleep infinity', cpus: 1 } } })
  await w.until(async () => w.running().length === 1)
  const { disk } = w.world.ports('a1')
  const readFile = disk.readFile.bind(disk)
  let readings = 0
  disk.readFile = (path) => {
    if (/web.*\.plan$/.test(path)) readings++
    return readFile(path)
  }
  await runJob(w, 'short', { command: 'sleep 2', cpus: 1, count: 30, parallelism: 1 })
  await w.world.advance(120_000)
  assert.ok(readings >= 2 && readings <= 10, `${readings} readings`)
  assertSeconds((await report(w, { job: 'short' })).usage[0]?.cpu_hours, 60)
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'web' } })
  await w.removeJobs()
  await w.stop()
})

test('a stepped clock changes no sum', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await runJob(w, 'train', { command: 'sleep 200', cpus: 1 })
  for (const stepMs of [3 * 86_400_000, -5 * 86_400_000]) {
    await w.world.advance(70_000)
    w.world.clock.jump(stepMs)
  }
  await ends(w)
  assertSeconds((await report(w)).usage[0]?.cpu_hours, 200)
  await w.removeJobs()
  await w.stop()
})

test('the tasks of a framework that is torn down count until their end', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await runJob(w, 'train', { command: 'sleep infinity', cpus: 1 })
  await w.world.advance(20_000)
  const { frameworks } = (await w.request(master, { type: 'GET_FRAMEWORKS' })).get_frameworks
  await w.crash('s1')
  await w.request(master, {
    type: 'TEARDOWN',
    teardown: { framework_id: frameworks[0].framework_info.id },
  })
  await w.world.advance(20_000)
  assertSeconds((await report(w)).usage[0]?.cpu_hours, 20)
  await w.stop()
})

test('a member sees only her team, by the owners of its jobs', async () => {
  const acls = JSON.stringify({ teams: { red: ['ann'], blue: ['bob'] } })
  const w = await WorkWorld.start({ agents: 1, master: { authenticate: true, acls } })
  await w.until(async () => (await w.request(master, { type: 'GET_ACLS' }))?.get_acls)
  const job = { command: 'sleep 10', user: 'nobody' }
  for (const [role, login] of [
    ['red', 'ann'],
    ['blue', 'bob'],
  ]) {
    await runJob(w, `${role}/train`, job, login)
    await ends(w)
  }
  const seen = async (login?: string, query = {}) =>
    (await report(w, query, login)).usage.map(({ role, owner, job }) => `${role} ${owner} ${job}`)
  assert.equal(await seen(), ['red ann train', 'blue bob train'])
  assert.equal(await seen('ann'), ['red ann train'])
  assert.equal(await seen('ann', { role: 'blue' }), [])
  assert.equal(await seen(undefined, { job: 'blue/train' }), ['blue bob train'])
  await w.removeJobs()
  await w.stop()
})

test("a framework with the login of a task counts for the owner of that task's job", async () => {
  const acls = JSON.stringify({ teams: { red: ['ann'] } })
  const w = await WorkWorld.start({ agents: 1, master: { authenticate: true, acls } })
  await w.until(async () => (await w.request(master, { type: 'GET_ACLS' }))?.get_acls)
  const job = { command: 'sleep infinity', user: 'nobody', login: 'framework' }
  await runJob(w, 'red/driver', job, 'ann')
  const env = w.world.ports('a1').processes.running()[0]?.options.env ?? {}
  const ports = w.world.ports('driver')
  const offers: Offer[] = []
  const { driver, close } = await w.world.run(
    connectScheduler({
      ports: {
        ...ports,
        host: { ...ports.host, env: () => env },
        transport: w.world.broker.transport('driver', 'task:red:nobody'),
      },
      framework: { name: 'fit', user: 'nobody' },
      callbacks: { offers: (more) => void offers.push(...more) },
    }),
  )
  await w.until(async () => offers.length > 0)
  driver.launch(offers, [task('executor', offers[0])])
  await w.until(async () => w.running().length === 2)
  const { usage } = await report(w, { job: 'fit' })
  assert.equal(
    usage.map(({ role, owner, kind }) => [role, owner, kind]),
    [['red', 'ann', 'framework']],
  )
  driver.teardown()
  await w.world.run(close())
  await w.removeJobs()
  await w.stop()
})

test.run()
