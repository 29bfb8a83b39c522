/** Frameworks with the habits of real ones, beside others that keep the cluster busy. */
import { quotaConfig } from '../support/allocation.ts'
import { type Competitor, contest } from '../support/habits.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('protected offers')
const slow = { timeoutMs: 120_000 }

const frozen = { kind: 'frozen' } as const
const longTasks = { runMs: [10_000, 30_000] } as const
const oneGang = (gang: number) => ({ kind: 'gathers', gang, everyMs: 1e9 }) as const
const hasLaunched = (framework: Competitor) => () => framework.waitsMs.length > 0

function atLeast(value: number | undefined, least: number, what: string): void {
  assert.ok(value! >= least, `${what}: ${value} is below ${least}`)
}

/** One agent, which the framework `greedy` keeps full. */
async function busy(options = {}, habits = {}) {
  const c = await contest({ agents: 1, ...options })
  const greedy = await c.join('greedy', habits)
  await c.pass(1)
  return { ...c, greedy }
}

test(
  'on a full cluster, frameworks that think or hold offers get 0.7 of a greedy one',
  slow,
  async () => {
    const { m, join, pass } = await contest()
    await join('greedy')
    await join('thinks', { thinkMs: 3000 })
    await join('holds', { kind: 'compacts' })
    const { greedy, thinks, holds } = await pass(120)
    atLeast(thinks! / greedy!, 0.7, 'the one that thinks')
    atLeast(holds! / greedy!, 0.7, 'the one that holds')
    await m.stop()
  },
)

test('on a half-used cluster, all get their work done, and lose few launches', slow, async () => {
  const { m, join, pass } = await contest()
  const runMs = [5000, 5000] as const
  const careless = { ignoresRescinds: true, cpus: 2, everyMs: 5000, runMs }
  await join('prompt', { everyMs: 700, runMs })
  const others = [
    await join('thinks', { ...careless, thinkMs: 1500 }),
    await join('fenzo', { ...careless, kind: 'holds', holdMs: 10_000 }),
    await join('aurora', { kind: 'compacts', cpus: 6, everyMs: 10_000, runMs }),
  ]
  atLeast((await pass(120)).aurora, 2.5, 'the CPUs of large tasks')
  atLeast(
    6,
    others.reduce((sum, { lost }) => sum + lost, 0),
    'the limit of lost launches',
  )
  await m.stop()
})

test('a frozen framework wastes a fifth of its fair share, plus one term', slow, async () => {
  const { m, join, pass } = await busy({}, longTasks)
  const { cpuMs } = await join('frozen', frozen)
  await pass(300)
  atLeast(4 * (300 / 5 + 48), cpuMs.offered / 1000, 'the bound')
  await m.stop()
})

test('a framework that launches little cannot keep its whole share', slow, async () => {
  const { m, join, pass } = await busy({ cpus: 16 }, { cpus: 2 })
  const light = await join('light', { kind: 'holds', holdMs: 1e9, everyMs: 10_000 })
  await pass(50)
  const beforeMs = light.cpuMs.offered
  await pass(20)
  atLeast(6, (light.cpuMs.offered - beforeMs) / 20_000, 'the limit of its offers')
  atLeast(5000, Math.max(...light.waitsMs.slice(1)), 'the limit of its waits')
  await m.stop()
})

test('a framework that launches little soon gets fewer offers', slow, async () => {
  const { m, join, pass } = await busy({ agents: 4, cpus: 4 })
  const { cpuMs } = await join('light', {
    kind: 'holds',
    holdMs: 1e9,
    everyMs: 5000,
    refuseSeconds: 0,
  })
  await pass(40)
  atLeast(5, cpuMs.offered / 40_000, 'the limit of its offers')
  await m.stop()
})

test('a framework that declines scraps slowly still sees what tasks free', slow, async () => {
  const { m, join, pass } = await busy({ agents: 2 }, { runMs: [1000, 3000] })
  const rare = await join('rare', { thinkMs: 300, everyMs: 40_000, refuseSeconds: 0 })
  await pass(20)
  await rare.framework.call('REVIVE')
  await pass(35)
  assert.is(rare.waitsMs.length, 2)
  await m.stop()
})

test('a gang that fits the limit of its role starts without a request', async () => {
  const { m, join, pass } = await busy({ cpus: 16 }, { cpus: 2 })
  const quota_configs = [quotaConfig('mpi', '', 'cpus:8')]
  await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  const gang = await join('mpi', { ...oneGang(3), cpus: 2 })
  await pass(20, hasLaunched(gang))
  assert.is(gang.running.size, 3)
  await m.stop()
})

test('a gang that needs all of its limit exchanges offers until its tasks fit', slow, async () => {
  const { m, join, pass } = await busy({ agents: 4 })
  const quota_configs = [quotaConfig('mpi', '', 'cpus:12')]
  await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  const gang = await join('mpi', { ...oneGang(6), cpus: 2 })
  await pass(90, hasLaunched(gang))
  assert.equal([gang.running.size, gang.lost], [6, 0])
  await m.stop()
})

test('a gang that gathers for longer than a term starts in a later, longer one', slow, async () => {
  const { m, join, pass } = await busy({}, { runMs: [30_000, 120_000] })
  const gang = await join('mpi', oneGang(4))
  await pass(600, hasLaunched(gang))
  assert.is(gang.running.size, 4)
  await m.stop()
})

test('a framework that revives and has no work does not break up a gang', slow, async () => {
  const { m, join, pass } = await busy({}, { runMs: [10_000, 30_000] })
  const idle = await join('idle', { everyMs: 1e9, gang: 0 })
  await idle.framework.call('REVIVE')
  await pass(60)
  const gang = await join('mpi', oneGang(4))
  await pass(20, hasLaunched(gang))
  assert.is(gang.running.size, 4)
  await m.stop()
})

test('a framework with large tasks keeps its CPUs beside one that holds offers', slow, async () => {
  const { m, join, pass } = await contest()
  const runMs = [6000, 12_000] as const
  await join('spark', { runMs, cpus: 2, mem: 1400, refuseSeconds: 120 })
  await join('greedy', { runMs })
  await join('storm', { runMs, kind: 'holds', lookMs: 10_000 })
  await pass(30)
  atLeast((await pass(60)).spark, 5, 'its CPUs')
  await m.stop()
})

test('a framework whose tasks need much memory gets offers that fit', async () => {
  const { m, join, pass } = await busy()
  await join('heavy', { thinkMs: 1000, mem: 3072 })
  await pass(15)
  atLeast((await pass(20)).heavy, 1, 'its CPUs')
  await m.stop()
})

test('a framework that keeps launching needs no protection while there is room', async () => {
  const { m, join, pass, exclusiveCpus } = await contest()
  await join('prompt', { everyMs: 1000 })
  await join('thinks', { thinkMs: 1000, everyMs: 2000 })
  await pass(10)
  for (let second = 0; second < 10; second++) {
    await pass(1)
    assert.is(await exclusiveCpus('thinks'), 0)
  }
  await m.stop()
})

test('a framework that declines two offers of one agent gets them as one', async () => {
  const { m, join, pass } = await busy()
  const aurora = await join('aurora', { kind: 'compacts', cpus: 4, everyMs: 1e9 })
  await pass(12, hasLaunched(aurora))
  assert.is(aurora.running.size, 1)
  await m.stop()
})

test(
  'a framework that reads no events while it thinks keeps up with its offers',
  slow,
  async () => {
    const { m, join, pass } = await contest()
    await join('greedy')
    const { framework } = await join('blocks', { thinkMs: 1000, blocks: true })
    await pass(90)
    atLeast(120, framework.events.length, 'the limit of its unread events')
    await m.stop()
  },
)

test('a framework that thinks for longer than a term gets a longer one', slow, async () => {
  const { m, join, pass } = await busy()
  const thinker = await join('thinks', { thinkMs: 15_000 })
  await pass(120, hasLaunched(thinker))
  await pass(30)
  atLeast((await pass(40)).thinks, 0.7, 'its CPUs')
  await m.stop()
})

test.run()
