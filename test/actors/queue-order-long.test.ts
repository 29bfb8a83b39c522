/** Who starts next, who may use reserved room, and what the queue says, on a whole cluster in memory. */
import type { Offer } from '../../protocol/v1/index.ts'
import { type Driver, Room, scheduler } from '../../src/framework/index.ts'
import { floodedCluster, promisedMs } from '../support/flooded-cluster.ts'
import { assert, suite } from '../support/suite.ts'
import type { WorkWorldOptions } from '../support/work-world.ts'

const test = suite('the order of the queue')

const atOnceMs = 5000
const gpuHost = 'cpus:16;mem:65536;gpus:4;disk:8192'
const endless = 1e6

async function cluster(options: WorkWorldOptions = {}) {
  const c = await floodedCluster({ agents: 1, ...options })
  const command = (name: string, seconds: number) => `sleep ${seconds} # ${name.split('/').at(-1)}`
  const queue = async () => (await c.w.call({ type: 'GET_QUEUE' })).get_queue.queue
  const apply = (work: object, login?: string) =>
    c.w.call({ type: 'APPLY_WORK', apply_work: { work: { ...work } } }, login)
  return {
    ...c,
    queue,
    entry: async (name: string) => (await queue()).find((each) => each.name === name),
    pass: (seconds: number) => c.w.world.advance(seconds * 1000),
    hostsOf: (name: string) => c.running(name).map((each) => each.split(':')[0]),
    async job(name: string, seconds: number, more: object = {}, login?: string) {
      const job = { [name]: { command: command(name, seconds), cpus: 1, ...more } }
      assert.is((await apply({ job }, login)).error, undefined)
      await c.w.call({ type: 'START_JOB', start_job: { name } }, login)
      await c.w.world.advance(500)
    },
    async service(name: string, more: object = {}, login?: string) {
      const document = { command: command(name, endless), cpus: 1, update: { healthy_after: 1 } }
      const service = { [name]: { ...document, ...more } }
      assert.is((await apply({ service }, login)).error, undefined)
      await c.w.world.advance(500)
    },
  }
}
type Cluster = Awaited<ReturnType<typeof cluster>>

const codesOf = ({ reasons }) => reasons.map(({ code }) => code)

/** Large work waits for a job of 2 cpus. A long job passes it, and another comes when the first has ended. */
async function waitsForLaterJobs(c: Cluster, submitLarge: () => Promise<void>, fields = {}) {
  await c.job('lab/first', 70, { cpus: 2, ...fields })
  await submitLarge()
  await c.pass(60)
  await c.job('lab/second', 3000, fields)
  await c.pass(12)
  await c.job('lab/third', 3000, fields)
  await c.pass(5)
}

const queuedCommand = (c: Cluster) => () =>
  c.framework('command', { cpus: 3, mem: 32 }, { role: 'lab' })
const largeJob = (c: Cluster) => () => c.job('lab/large', 600, { cpus: 4 })

test('a service that crashes is back at once, although a command is queued for its room', async () => {
  const c = await cluster()
  await c.service('shop/web', { command: 'sleep 100 # web' })
  await waitsForLaterJobs(c, queuedCommand(c))
  await c.starts('web', 30_000, 0)
  await c.starts('web', atOnceMs)
  await c.stop()
})

test('a service is updated at once, although a command is queued for the free room', async () => {
  const c = await cluster()
  await c.service('shop/web')
  await waitsForLaterJobs(c, queuedCommand(c))
  await c.service('shop/web', { command: 'sleep 1e6 # newer' })
  await c.starts('newer', atOnceMs)
  await c.stop()
})

test('a preferred job takes the room that a normal one reserves, and nothing is killed', async () => {
  const c = await cluster()
  await waitsForLaterJobs(c, largeJob(c))
  await c.job('lab/urgent', endless, { class: 'preferred' })
  await c.starts('urgent', atOnceMs)
  await c.pass(240)
  assert.is(c.running('second').length, 1)
  await c.stop()
})

test('a job uses reserved room if its time limit ends before the large job can start', async () => {
  const c = await cluster()
  await waitsForLaterJobs(c, largeJob(c), { time_limit: '1h' })
  await c.job('lab/short', 30, { time_limit: '1m' })
  await c.starts('short', atOnceMs)
  await c.stop()
})

test('a job with a long time limit does not pass a large job that waits for a short one', async () => {
  const c = await cluster({ resources: gpuHost })
  await c.job('bio/first', 35, { gpus: 1, task_time_limit: '1m' })
  await c.job('vision/big', 5, { gpus: 4 })
  await c.pass(3)
  await c.job('bio/quick', 1, { gpus: 1, task_time_limit: '10s' })
  await c.starts('quick', atOnceMs)
  await c.pass(5)
  await c.job('bio/long', 3000, { gpus: 1, task_time_limit: '1h' })
  await c.starts('big', 30_000)
  await c.starts('long', 5000 + atOnceMs)
  await c.stop()
})

test('a job does not use reserved room if its kill_grace lasts beyond the start', async () => {
  const c = await cluster()
  await waitsForLaterJobs(c, largeJob(c), { time_limit: '1h' })
  await c.job('lab/slow', 30, { time_limit: '1m', kill_grace: '1h' })
  await c.job('lab/brisk', 30, { time_limit: '1m', kill_grace: '1m' })
  await c.starts('brisk', atOnceMs)
  assert.equal(c.running('slow'), [])
  await c.stop()
})

for (const [what, fields] of [
  ['with a time limit', { time_limit: '1h' }],
  ['that started during its wait', {}],
] as const) {
  test(`a new scheduler keeps the room that a job has reserved beside jobs ${what}`, async () => {
    const c = await cluster()
    await waitsForLaterJobs(c, largeJob(c), fields)
    await c.job('shop/other', endless)
    assert.equal([c.running('third'), c.running('other')], [[], []])
    await c.w.crash('s1')
    await c.w.boot('s1')
    await c.pass(60)
    assert.equal([c.running('third'), c.running('other')], [[], []])
    assert.is(codesOf(await c.entry('lab/large'))[0], 'HOLDS_RESOURCES')
    await c.stop()
  })
}

test('a new scheduler keeps the first job ahead of an older one that reserves too', async () => {
  const c = await cluster({ agents: 2, attributes: (index) => `rack:r${index}` })
  const on = (rack: string) => ({ place: { on: { rack } } })
  await c.job('shop/limited', 3000, { cpus: 3, time_limit: '1h', ...on('r1') })
  await c.job('shop/brief', 20, { cpus: 3, ...on('r2') })
  await c.job('shop/second', endless, { cpus: 4, ...on('r2') })
  await c.job('lab/first', endless, { cpus: 4, ...on('r1') })
  await c.job('shop/passing', endless, on('r2'))
  await c.pass(30)
  await c.job('shop/waiting', endless, on('r1'))
  const order = async () => (await c.queue()).map((each) => [each.name, codesOf(each)[0]])
  const reserving = ['lab/first', 'shop/second'].map((name) => [name, 'HOLDS_RESOURCES'])
  assert.equal((await order()).slice(0, 2), reserving)
  await c.w.crash('s1')
  await c.w.boot('s1')
  await c.pass(60)
  assert.equal((await order()).slice(0, 2), reserving)
  assert.equal(c.running('waiting'), [])
  await c.stop()
})

test('a job starts beside a framework of its role whose only task takes all the room, again and again', async () => {
  const c = await cluster()
  await c.job('lab/earlier', 1, { count: 40, cpus: 4 })
  await c.pass(60)
  await c.framework('serial', { cpus: 4, mem: 32, count: 1000 }, { role: 'lab', seconds: () => 8 })
  await c.pass(2)
  await c.job('lab/small', endless)
  await c.starts('small', promisedMs)
  await c.stop()
})

test("a gang that another role's guarantee keeps from ever starting is told so", async () => {
  const c = await cluster({ agents: 2, resources: gpuHost })
  await c.quota('shop', 'gpus:4')
  await c.job('shop/sweep', endless, { count: 8, gpus: 1 })
  await c.job('lab/gang', 5, { count: 2, together: true, gpus: 3 })
  await c.pass(12)
  const { reasons } = await c.entry('lab/gang')
  assert.match(reasons[0].message, '(the guarantees of other roles leave only 4 gpus)')
  await c.stop()
})

test("the room that is emptied for a job goes to that job, and not to a teammate's array", async () => {
  const c = await cluster({ resources: gpuHost })
  await c.service('vision/notebook', { mem: 2048 }, 'ann')
  for (const seconds of [4.1, 6.3, 7.7])
    await c.job(
      `vision/sweep-${Math.floor(seconds)}`,
      seconds,
      { count: 2000, gpus: 1, cpus: 2 },
      'abe',
    )
  await c.pass(10)
  await c.job('vision/train', 50, { gpus: 4, cpus: 8 }, 'ann')
  await c.starts('train', promisedMs)
  await c.stop()
})

test('a guarantee of GPUs does not let an array without GPUs pass a gang', async () => {
  const c = await cluster({ agents: 3, resources: 'cpus:4;mem:65536;gpus:4;disk:8192' })
  await c.quota('bio', 'gpus:1')
  await c.arrays('bio')
  await c.job('vision/gang', 50, { gpus: 4, cpus: 4, count: 2, together: true })
  await c.starts('gang', promisedMs, 2)
  await c.stop()
})

for (const [what, fields] of [
  ['of the class spare', { class: 'spare' }],
  ['with a limit for each host', { place: { max_per: { host: 1 } } }],
] as const) {
  test(`a large job ${what} starts beside arrays of its class`, async () => {
    const c = await cluster({ agents: 2 })
    await c.arrays('lab', 'class' in fields ? fields : {})
    await c.job('lab/large', endless, { cpus: 3, ...fields })
    await c.starts('large', promisedMs)
    await c.stop()
  })
}

test('a large job starts beside the arrays of its role while a gang of that role waits for another host', async () => {
  const c = await cluster({ agents: 2 })
  const onFirst = { place: { on: { host: 'a1' } } }
  await c.job('lab/endless', endless, onFirst)
  await c.job('lab/gang', 10, { cpus: 2, count: 2, together: true, ...onFirst })
  await c.arrays('lab')
  await c.job('lab/large', endless, { cpus: 3 })
  await c.starts('large', promisedMs)
  await c.stop()
})

const plainAndGpuHosts = {
  agents: 3,
  resources: (index: number) =>
    index === 1 ? 'cpus:32;mem:65536;disk:8192' : 'cpus:8;mem:65536;gpus:4;disk:8192',
}

for (const [when, count] of [
  ['all GPUs are in use', 20],
  ['some GPUs are free', 3],
] as const) {
  test(`tasks without GPUs leave the hosts with GPUs alone while ${when}`, async () => {
    for (const seed of [1, 2, 3]) {
      const c = await cluster({ ...plainAndGpuHosts, seed })
      await c.pass(5)
      await c.job('nlp/sweep', 300, { gpus: 1, cpus: 0.5, count })
      await c.starts('sweep', atOnceMs, Math.min(count, 8))
      await c.job('bio/align', 300, { cpus: 2, count: 6 })
      await c.starts('align', atOnceMs, 6)
      assert.equal(c.hostsOf('align'), Array(6).fill('a1'))
      await c.stop()
    }
  })
}

for (const prefix of ['', 'g']) {
  const attributes = (index: number) => `gpu_mem_gb:${prefix}${index === 2 ? 80 : 24}`
  const place = { on: { gpu_mem_gb: `${prefix}80` } }

  test(`no room is kept on a host that gpu_mem_gb = "${prefix}80" rules out`, async () => {
    const c = await cluster({ agents: 2, attributes })
    await c.service('lab/model', { cpus: 4, place })
    await c.arrays('batch')
    await c.job('lab/train', 10, { cpus: 3, place })
    await c.pass(15)
    assert.not.ok((await c.entry('lab/train')).reasons.some(({ host }) => host === 'a1'))
    assert.ok((await c.meanFlood(20_000)) > 3.5)
    await c.stop()
  })

  test(`a large job gets room on the one host with gpu_mem_gb = "${prefix}80"`, async () => {
    const c = await cluster({ agents: 3, attributes })
    await c.arrays('batch')
    await c.job('lab/train', endless, { cpus: 3, place })
    await c.starts('train', promisedMs)
    await c.stop()
  })
}

test('with exclusive offers, a framework that also wants a large task keeps an offer while it thinks', async () => {
  const c = await cluster({ master: { exclusive_offers: true } })
  await c.arrays('batch')
  const small = { cpus: 1, mem: 32 }
  const rescinded: string[] = []
  let first: { offer: Offer; driver: Driver } | undefined
  const thinker = scheduler({
    framework: { name: 'think', user: 'nobody', role: 'lab' },
    callbacks: {
      subscribed: (_id, driver) =>
        driver.want([small, { cpus: 3, mem: 32 }].map((need) => ({ ...need, count: 1 }))),
      offers([offer], driver) {
        first ??= { offer, driver }
      },
      rescinded: (id) => void rescinded.push(id),
    },
  })
  await c.w.world.start('think', { children: [thinker] })
  await c.w.until(async () => first !== undefined)
  await c.pass(15)
  assert.equal(rescinded, [])
  const { offer, driver } = first!
  const task = { name: 'small', task_id: { value: 'small' }, agent_id: offer.agent_id }
  const command = { value: 'sleep 1e6 # small' }
  driver.launch([offer], [{ ...task, command, resources: new Room(offer).take(small) }])
  await c.starts('small', atOnceMs)
  await c.stop()
})

test('of two jobs with equal shares, the one that has gone longer without a start is first', async () => {
  const c = await cluster({ resources: 'cpus:1;mem:4096;disk:1000' })
  await c.job('lab/older', 10, { count: 5 })
  await c.service('lab/web')
  await c.job('lab/newer', 10, { count: 5 })
  await c.starts('web', 10_000 + atOnceMs)
  assert.equal(
    (await c.queue()).map(({ name }) => name),
    ['lab/newer', 'lab/older'],
  )
  await c.stop()
})

test('an array that waits for GPUs is not said to wait only for the host without any', async () => {
  const c = await cluster({ ...plainAndGpuHosts, agents: 2 })
  await c.job('nlp/sweep', 300, { gpus: 1, cpus: 2, count: 20 })
  await c.pass(30)
  const { reason } = await c.entry('nlp/sweep')
  assert.ok(reason.includes('a2') || !reason.includes('a1'), reason)
  await c.stop()
})

test('a gang with too few hosts fits nowhere, and its quota is not blamed', async () => {
  const c = await cluster({ agents: 2 })
  await c.quota('lab', '', 'cpus:4')
  await c.job('lab/other', endless, { cpus: 2 })
  await c.job('lab/gang', 10, { count: 3, together: true, place: { max_per: { host: 1 } } })
  await c.pass(15)
  assert.equal(codesOf(await c.entry('lab/gang')), ['FITS_NOWHERE'])
  await c.stop()
})

for (const [what, fields] of [
  ['a job', { cpus: 2 }],
  ['a job of the class spare', { cpus: 2, class: 'spare' }],
  ['a gang', { count: 2, together: true }],
] as const) {
  test(`${what} is said to wait for its quota if idle storage fills the limit`, async () => {
    const c = await cluster({ agents: 2 })
    await c.quota('shop', '', 'cpus:4')
    const db = { cpus: 3, storage: 10 }
    await c.service('shop/db', db)
    await c.w.reaches('shop/db', 'running')
    await c.service('shop/db', { ...db, count: 0 })
    await c.pass(15)
    await c.job('shop/report', 10, fields)
    await c.pass(15)
    assert.equal(codesOf(await c.entry('shop/report')), ['QUOTA_REACHED'])
    await c.stop()
  })
}

test('only the work for which room is kept says so, and not an array with tasks of its size', async () => {
  const c = await cluster()
  await waitsForLaterJobs(c, largeJob(c))
  await c.job('lab/array', 600, { cpus: 4, count: 5 })
  await c.pass(10)
  const holding = (await c.queue()).filter((each) => codesOf(each).includes('HOLDS_RESOURCES'))
  assert.equal(
    holding.map(({ name }) => name),
    ['lab/large'],
  )
  await c.stop()
})

test('a service for one host that is unreachable is not said to fit nowhere, or to run', async () => {
  const c = await cluster({ agents: 2 })
  await c.service('shop/web', { place: { on: { host: 'a2' } } })
  await c.w.reaches('shop/web', 'running')
  await c.w.crash('a2')
  c.w.world.ports('a2').processes.crash()
  await c.w.until(async () => (await c.entry('shop/web')) !== undefined, 1_200_000)
  await c.pass(30)
  const entry = await c.entry('shop/web')
  assert.not.ok(codesOf(entry).includes('FITS_NOWHERE'), entry.reason)
  assert.match(entry.reason, 'a2')
  assert.is(entry.running, 0)
  await c.stop()
})

test('an array does not starve another role by going before reserving work of a lower class', async () => {
  const c = await cluster({ agents: 2 })
  await c.job('shop/endless', endless, { cpus: 4, place: { on: { host: 'a2' } } })
  await c.service('shop/web', { cpus: 4, class: 'spare', place: { on: { host: 'a2' } } })
  await c.job('shop/sweep', 20, { count: 100 })
  await c.pass(10)
  await c.job('lab/small', 600)
  await c.starts('small', 25_000)
  await c.stop()
})

test('a job without GPUs leaves a GPU host alone, although no GPU has ever been offered', async () => {
  const c = await cluster({
    agents: 2,
    resources: (at) => (at === 1 ? gpuHost : 'cpus:32;mem:65536'),
  })
  await c.framework('train', { cpus: 1, mem: 32, gpus: 4 }, { role: 'lab' })
  await c.starts('train')
  await c.job('lab/plain', 600)
  await c.pass(2)
  assert.equal(c.hostsOf('plain'), ['a2'])
  await c.stop()
})

test('a gang keeps its reservation while an update runs a further instance on its host', async () => {
  const c = await cluster()
  await c.service('shop/web')
  await c.job('shop/short', 60)
  await c.job('lab/gang', 600, { count: 3, together: true })
  await c.job('lab/later', endless)
  await c.service('shop/web', { command: 'sleep 1e6 # newer' })
  await c.starts('newer', atOnceMs)
  await c.starts('gang', 70_000, 3)
  await c.stop()
})

test('a gang that a service has displaced reserves nothing while that service is updated', async () => {
  const c = await cluster({ agents: 2, attributes: (index) => `rack:r${index}` })
  const web = { cpus: 3, place: { on: { rack: 'r1' } } }
  await c.job('lab/short', 30, { count: 2, cpus: 4 })
  await c.job('lab/gang', 600, { count: 2, cpus: 4, together: true })
  await c.service('lab/web', web)
  await c.starts('web', 40_000)
  await c.job('lab/beside', 600)
  await c.pass(5)
  await c.service('lab/web', { ...web, command: 'sleep 1e6 # newer' })
  await c.job('lab/later', endless, { count: 3 })
  await c.starts('later', atOnceMs, 3)
  await c.stop()
})

test('a spare gang starts in exactly the room that a guarantee leaves', async () => {
  for (const preemption of ['off', 'guarantees']) {
    const c = await cluster({ agents: 3, master: { preemption } })
    await c.quota('shop', 'cpus:6')
    await c.job('lab/gang', 600, { cpus: 3, count: 2, together: true, class: 'spare' })
    await c.starts('gang', atOnceMs, 2)
    await c.stop()
  }
})

const preferredGang = (count: number) => ({ cpus: 4, count, together: true, class: 'preferred' })

test('a gang of a higher class preempts for all its tasks at once, and for no more', async () => {
  const c = await cluster({ agents: 3 })
  for (const name of ['one', 'two', 'three']) await c.job(`lab/${name}`, endless, { cpus: 4 })
  await c.job('lab/gang', 600, preferredGang(2))
  await c.pass(190)
  assert.is(c.running('gang').length, 2)
  assert.is(['one', 'two', 'three'].flatMap((name) => c.running(name)).length, 1)
  await c.stop()
})

test('a gang of a higher class preempts for the one task that lacks room', async () => {
  const c = await cluster({ agents: 2 })
  await c.job('lab/low', endless, { cpus: 4 })
  await c.job('lab/gang', 600, preferredGang(2))
  await c.pass(190)
  assert.is(c.running('gang').length, 2)
  await c.stop()
})

test('a gang of a higher class preempts nothing unless all its tasks would then fit', async () => {
  for (const count of [2, 3]) {
    const c = await cluster({ agents: 2 })
    await c.job('lab/equal', endless, { cpus: 4, class: 'preferred' })
    await c.job('lab/low', endless, { cpus: 4 })
    const before = c.running('low')
    await c.job('lab/gang', 600, preferredGang(count))
    await c.pass(190)
    assert.equal(c.running('low'), before, `${count} tasks`)
    await c.stop()
  }
})

test.run()
