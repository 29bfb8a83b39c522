/** The order of waiting work, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('queue')

/** Two agents with 4 cpus each, unless the options differ. */
async function cluster(options = {}) {
  const w = await WorkWorld.start(options)
  const last = async (name: string) =>
    (await w.call({ type: 'GET_JOB', get_job: { name } })).get_job.runs[0]
  const reaches = (name: string, state: string, limitMs?: number) =>
    w.until(async () => (await last(name)).state === state, limitMs)
  const submit = async (name: string, document: object) => {
    await w.apply({ job: { [name]: { cpus: 1, ...document } } })
    await w.call({ type: 'START_JOB', start_job: { name } })
    await w.world.advance(1500)
  }
  const queue = async () => (await w.call({ type: 'GET_QUEUE' })).get_queue.queue
  /** Tasks of 1 cpu that never all end at the same time. */
  const stream = async (role = '*', fields = {}) => {
    for (const seconds of [5, 7, 11])
      await submit(`${role}/stream-${seconds}`, {
        command: `sleep ${seconds}`,
        count: 500,
        ...fields,
      })
  }
  return { w, last, reaches, submit, queue, stream }
}

const gang = { command: 'sleep 3', count: 8, together: true }

for (const [what, name, document] of [
  ['a gang', 'large', gang],
  ['a gang whose tasks need whole agents', 'large', { ...gang, count: 2, cpus: 4 }],
  ['a gang of another role that needs more than its share', 'red/large', gang],
  ['a large task of another role', 'red/large', { command: 'sleep 3', cpus: 4 }],
] as const) {
  test(`${what} gets what comes free, and the small tasks go on after it`, async () => {
    const { w, reaches, submit, stream } = await cluster()
    await stream()
    await submit(name, document)
    await reaches(name, 'finished', 30_000)
    await w.until(async () => w.running().length === 8, 10_000)
    await w.removeJobs()
    await w.stop()
  })
}

test('small tasks pass a large one of their own role for a minute only', async () => {
  const { w, reaches, submit, stream } = await cluster({ agents: 1 })
  await stream()
  await submit('large', { command: 'sleep 3', cpus: 4 })
  await reaches('large', 'finished', 120_000)
  await w.removeJobs()
  await w.stop()
})

for (const role of ['', 'red/']) {
  test(`a job of ${role ? 'another' : 'the same'} role passes a gang only if its time limit ends in time`, async () => {
    const { w, last, reaches, submit, queue } = await cluster()
    await submit('long', { command: 'sleep 50', count: 6, time_limit: 60 })
    await submit('large', gang)
    await submit(`${role}unlimited`, { command: 'sleep 1' })
    await submit(`${role}late`, { command: 'sleep 1', time_limit: 120 })
    await submit(`${role}short`, { command: 'sleep 1', time_limit: 20 })
    await reaches(`${role}short`, 'finished', 15_000)

    const [first, ...behind] = await queue()
    assert.equal([first.position, first.name, first.waiting], [1, 'large', 8])
    assert.match(first.reason, 'holds free resources until all 8 tasks fit')
    assert.is(Math.round(first.starts_by - (await last('long')).begun), 60)
    assert.equal(
      behind.map(({ name }) => name),
      [`${role}unlimited`, `${role}late`],
    )
    for (const { reason } of behind)
      assert.match(
        reason,
        role ? 'waits behind work of another role' : 'waits behind run 1 of large',
      )

    await reaches(`${role}late`, 'finished')
    assert.ok((await last('large')).begun < (await last(`${role}late`)).begun)
    await w.stop()
  })
}

for (const [why, fields] of [
  ['is larger than the cluster', { count: 9 }],
  ['needs more hosts than there are', { count: 3, place: { max_per: { host: 1 } } }],
  ['needs one port more often than there are hosts', { count: 3, ports: { peer: 31000 } }],
  ['needs what a service has', { count: 8 }],
  ['exceeds the quota of its role', { count: 5, role: 'red' }],
] as const) {
  test(`a gang that ${why} holds nothing`, async () => {
    const { w, reaches, submit, queue } = await cluster()
    const quota_configs = [{ role: 'red', limits: { cpus: { value: 4 } } }]
    await w.apply({ service: { web: { command: 'sleep infinity', cpus: 1 } } })
    await w.reaches('web', 'running')
    await w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
    await w.apply({ job: { large: { ...gang, cpus: 1, ...fields } } })
    const name = 'role' in fields ? 'red/large' : 'large'
    await w.call({ type: 'START_JOB', start_job: { name } })
    await w.world.advance(3000)
    const { get_offers } = await w.request('meseta.master.call', { type: 'GET_OFFERS' })
    assert.equal(get_offers.offers, [])
    await submit('small', { command: 'sleep 1', count: 7 })
    await reaches('small', 'finished', 5000)
    assert.equal(
      (await queue()).map((entry) => entry.name),
      [name],
    )
    await w.stop()
  })
}

for (const [what, fields] of [
  ['one task on each host', { cpus: 1, place: { max_per: { host: 1 } } }],
  ['tasks that leave a part of each host', { cpus: 2.5 }],
] as const) {
  test(`a gang with ${what} starts within a quota that two whole hosts would use up`, async () => {
    const { w, reaches, submit } = await cluster({ agents: 3 })
    const quota_configs = [{ role: 'red', limits: { cpus: { value: 8 } } }]
    await w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
    await submit('red/large', { ...gang, count: 3, ...fields })
    await reaches('red/large', 'finished', 15_000)
    await submit('red/next', { command: 'sleep 1', cpus: 4 })
    await reaches('red/next', 'finished', 5000)
    await w.stop()
  })
}

test('an instance of a service does not wait behind a gang', async () => {
  const { w, reaches, submit } = await cluster()
  await submit('long', { command: 'sleep 60', count: 4 })
  await submit('large', { ...gang, count: 6 })
  const web = { command: 'sleep infinity', cpus: 1 }
  await w.apply({ service: { web, 'red/web': web } })
  await w.until(async () => w.running().length === 6, 15_000)
  await reaches('large', 'finished')
  await w.stop()
})

test('within a role, a later job gets an equal part and does not wait for an array to end', async () => {
  const { w, submit, queue } = await cluster()
  await submit('old', { command: 'sleep 5', count: 500 })
  await submit('new', { command: 'sleep 7', count: 500 })
  await w.until(async () => (await queue()).every(({ running }) => running === 4), 15_000)
  await w.removeJobs()
  await w.stop()
})

test('an array at its parallelism shows the tasks that run', async () => {
  const { submit, queue } = await cluster()
  await submit('array', { command: 'sleep 100', count: 5, parallelism: 2 })
  const [{ running, waiting }] = await queue()
  assert.equal({ running, waiting }, { running: 2, waiting: 3 })
})

test.run()
