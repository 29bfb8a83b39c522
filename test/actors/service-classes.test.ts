/** Classes of services, and services that are scaled by their load, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('classes of services')
const sleeping = { command: 'sleep infinity' }

test('a preferred instance gets the place of as few lower ones as it needs, after three minutes', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply({
    service: {
      normal: { ...sleeping, count: 4, cpus: 1 },
      spare: { ...sleeping, count: 4, cpus: 1, class: 'spare' },
    },
  })
  await w.reaches('normal', 'running')
  await w.reaches('spare', 'running')
  await w.apply({ service: { first: { ...sleeping, cpus: 2, class: 'preferred' } } })
  await w.world.advance(170_000)
  assert.match((await w.service('first')).reason, /no agent fits now; a1: lacks cpus/)
  assert.is((await w.service('spare')).running, 4)
  const [entry] = (await w.call({ type: 'GET_QUEUE' })).get_queue.queue
  assert.is(entry.reasons.at(-1).code, 'PREEMPTS')
  assert.ok(Math.abs(entry.preempts_at - entry.submitted - 180) <= 1)
  await w.reaches('first', 'running', 60_000)
  assert.is((await w.service('normal')).running, 4)
  assert.is((await w.service('spare')).running, 2)
  assert.match((await w.service('spare')).reason, '2 instances were preempted for first,')
  await w.world.advance(600_000)
  assert.equal([(await w.service('first')).running, (await w.service('spare')).running], [1, 2])
  await w.stop()
})

test('a service that waits for its full host is not explained by the others alone', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  const pinned = { ...sleeping, place: { on: { host: 'a1' } } }
  await w.apply({ service: { first: { ...pinned, cpus: 4, mem: 4096 } } })
  await w.reaches('first', 'running')
  await w.apply({ service: { second: { ...sleeping, count: 2, place: { max_per: { host: 1 } } } } })
  await w.world.advance(30_000)
  assert.match((await w.service('second')).reason, /a1: lacks cpus .*; a2: .*limited by host$/)
  await w.stop()
})

test('equal classes leave each other alone', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { old: { ...sleeping, count: 4, cpus: 1 } } })
  await w.reaches('old', 'running')
  await w.apply({ service: { young: { ...sleeping, cpus: 1 } } })
  await w.world.advance(600_000)
  assert.equal([(await w.service('old')).running, (await w.service('young')).running], [4, 0])
  await w.stop()
})

test('a preempted job starts again, and this does not count as a failure', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ job: { night: { command: 'sleep 1000', cpus: 4, class: 'spare' } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'night' } })
  await w.until(async () => w.running().length === 1)
  await w.apply({ service: { web: { ...sleeping, cpus: 1 } } })
  await w.reaches('web', 'running', 300_000)
  const { get_job } = await w.call({ type: 'GET_JOB', get_job: { name: 'night' } })
  assert.equal([get_job.runs[0].state, get_job.runs[0].failures], ['running', 0])
  assert.match(get_job.runs[0].reason, 'preempted for web,')
  await w.stop()
})

test('an instance preempts the task that has its fixed port, and no other', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const spare = { ...sleeping, cpus: 1, class: 'spare' }
  const ports = { http: 31_000 }
  await w.apply({ service: { holder: { ...spare, ports } } })
  await w.reaches('holder', 'running')
  await w.apply({ service: { younger: spare, web: { ...sleeping, cpus: 1, ports } } })
  await w.world.advance(180_000)
  await w.reaches('web', 'running', 40_000)
  assert.equal([(await w.service('holder')).running, (await w.service('younger')).running], [0, 1])
  await w.stop()
})

test('an instance preempts for free ports, and keeps the first while its other victim ends', async () => {
  const w = await WorkWorld.start({ agents: 1, resources: 'cpus:4;mem:4096;ports:[31000-31002]' })
  const slowly = { onTerminate: { afterMs: 20_000, exitCode: 0 } }
  w.world.ports('a1').processes.script(({ args }) => args.at(-1) === 'slow', slowly)
  const spare = { ...sleeping, class: 'spare' }
  const services = {
    old: { ...spare, ports: ['http'] },
    slow: { ...spare, ports: ['http'], command: 'slow', kill_grace: 30 },
    quick: { ...spare, ports: ['http'] },
    portless: spare,
  }
  for (const [name, service] of Object.entries(services)) {
    await w.apply({ service: { [name]: service } })
    await w.reaches(name, 'running')
  }
  await w.apply({ service: { web: { ...sleeping, ports: ['http', 'admin'] } } })
  await w.world.advance(180_000)
  await w.reaches('web', 'running', 40_000)
  const states = await Promise.all(Object.keys(services).map((name) => w.service(name)))
  assert.equal(
    states.map(({ running }) => running),
    [1, 0, 0, 1],
  )
  await w.stop()
})

test('nothing is preempted on an agent that does not offer the fixed port', async () => {
  const resources = (index: number) => `cpus:1;mem:4096;ports:[${31_000 + index}-${31_000 + index}]`
  const w = await WorkWorld.start({ agents: 2, resources })
  for (const [name, host] of Object.entries({ older: 'a1', younger: 'a2' })) {
    const service = { ...sleeping, cpus: 1, class: 'spare', place: { on: { host } } }
    await w.apply({ service: { [name]: service } })
    await w.reaches(name, 'running')
  }
  await w.apply({ service: { web: { ...sleeping, cpus: 1, ports: { http: 31_001 } } } })
  await w.world.advance(180_000)
  await w.reaches('web', 'running', 40_000)
  assert.equal([(await w.service('older')).running, (await w.service('younger')).running], [0, 1])
  await w.stop()
})

async function startJob(w: WorkWorld, name: string, more: object): Promise<void> {
  await w.apply({ job: { [name]: { ...sleeping, cpus: 4, ...more } } })
  await w.call({ type: 'START_JOB', start_job: { name } })
  await w.world.advance(3000)
}

async function entryOf(w: WorkWorld, name: string) {
  const { queue } = (await w.call({ type: 'GET_QUEUE' })).get_queue
  return queue.find((each) => each.name === name)
}

test('the queue names the reserved agent on which work may not preempt', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await startJob(w, 'lab/low', {})
  await w.apply({ service: { 'shop/web': { ...sleeping, cpus: 1 } } })
  await startJob(w, 'lab/urgent', { class: 'preferred' })
  await w.world.advance(12_000)
  assert.match((await entryOf(w, 'lab/urgent')).reason, 'may not preempt on a1, which is reserved')
  await w.stop()
})

test('the queue promises no start behind a task that is ending', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  w.world.ports('a1').processes.script('/bin/sh', { onTerminate: 'ignore' })
  await startJob(w, 'slow', { kill_grace: 300 })
  await w.call({ type: 'STOP_RUN', stop_run: { name: 'slow', run: 1 } })
  await startJob(w, 'gang', { cpus: 2, count: 2, together: true })
  const { reasons, starts_by } = await entryOf(w, 'gang')
  assert.equal([reasons[0].code, starts_by], ['HOLDS_RESOURCES', undefined])
  await w.stop()
})

test.run()
