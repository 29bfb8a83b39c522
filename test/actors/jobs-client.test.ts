/** `connectJobs` on a whole cluster in memory. */
import { connectJobs } from '../../src/jobs/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the client of jobs')
const HOUR_MS = 3_600_000

async function start(options = {}) {
  const w = await WorkWorld.start({ agents: 1 })
  const settle = <T>(work: Promise<T>) => w.world.run(work, HOUR_MS)
  const jobs = await settle(connectJobs({ ports: w.world.ports('program'), ...options }))
  const failureOf = (work: Promise<unknown>) =>
    settle(work.then(assert.unreachable, (error) => error))
  const stop = async () => {
    await settle(jobs.close())
    await w.removeJobs()
    await w.stop()
  }
  return { w, jobs, settle, failureOf, stop }
}

test('a wait reports each change once, and ends with the run', async () => {
  const { w, jobs, settle, stop } = await start()
  const run = await settle(
    jobs.submit({ name: 'a', command: 'sleep 10', count: 2, parallelism: 1 }),
  )
  const seen: string[] = []
  const onProgress = ({ state, progress, reason }) =>
    seen.push(JSON.stringify([state, progress, reason]))
  const { id, state, progress, ended = 0 } = await settle(run.wait({ onProgress }))
  assert.equal([id, state, progress?.finished], [run.id, 'finished', 2])
  assert.ok(seen.some((each) => each.includes('"finished":1')))
  assert.not.ok(seen.some((each, index) => each === seen[index - 1]))
  assert.ok(w.world.clock.now() - ended * 1000 < 50, 'it does not wait for its next look')
  await stop()
})

test('a job that fits on no agent is stored with a warning', async () => {
  const { w, jobs, settle, stop } = await start()
  await w.world.advance(2000)
  for (const options of [{}, { key: 'k' }]) {
    const run = await settle(jobs.submit({ name: 'a', command: 'true', cpus: 99 }, options))
    assert.equal(run.warnings, ['fits on no agent: wants 99 cpus, and no agent has more than 4'])
  }
  assert.equal((await settle(jobs.submit({ name: 'b', command: 'true' }))).warnings, [])
  await stop()
})

test('a failed run is an error with its task, and a retry keeps its id', async () => {
  const { jobs, settle, failureOf, stop } = await start({ role: 'lab' })
  const run = await settle(jobs.submit({ name: 'a', command: 'exit 7', retries: 0 }))
  assert.match(run.id, /^lab\/a@/)
  const { name, code, task } = await failureOf(run.wait())
  assert.equal([name, code, task.exit_code], ['RunError', 'RUN_FAILED', 7])
  await settle(jobs.get(run.id).retry({ mem: '1GB' }))
  assert.is((await failureOf(run.wait())).run.id, run.id)
  assert.equal((await settle(run.status())).settings, { mem: 1024 })
  await stop()
})

test('submissions and waits outlast a scheduler that is gone for a while', async () => {
  const { w, jobs, settle, stop } = await start()
  const job = { name: 'a', command: 'sleep 100' }
  const first = await settle(jobs.submit(job, { key: 'k' }))
  const waiting = first.wait()
  await w.crash('s1')
  const later = Promise.all([jobs.submit(job, { key: 'k' }), jobs.submit(job)])
  await w.world.advance(30_000)
  await w.boot('s1')
  const [repeated, other] = await settle(later)
  assert.equal([repeated.id, repeated.isRepeated], [first.id, true])
  assert.is((await settle(waiting)).number, 1)
  assert.is((await settle(other.wait())).number, 2)
  await stop()
})

test('without a scheduler, a submission fails after its time-out', async () => {
  const { w, jobs, failureOf, stop } = await start({ timeoutMs: 10_000 })
  await w.crash('s1')
  assert.is((await failureOf(jobs.submit({ name: 'a', command: 'true' }))).code, 'NO_SCHEDULER')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_JOBS' })) !== undefined)
  await stop()
})

test('a key tells how its run ended after its job is gone, and refuses another job', async () => {
  const { w, jobs, settle, failureOf, stop } = await start()
  const job = { name: 'a', command: 'true' }
  const { id } = await settle(jobs.submit(job, { key: 'k' }))
  await settle(jobs.get(id).wait())
  await w.removeJobs()
  const found = await settle(jobs.find('k'))
  assert.equal(await settle(found!.wait()), { id, number: 1, state: 'finished' })
  assert.is((await failureOf(jobs.get(id).wait())).code, 'NOT_FOUND')
  assert.is((await failureOf(jobs.submit({ ...job, mem: 64 }, { key: 'k' }))).code, 'CONFLICT')
  await stop()
})

test('the refusal of a key says what differs, and does not advise waiting', async () => {
  const { jobs, settle, failureOf, stop } = await start()
  const job = { name: 'a', command: 'true', env: { A: 1 } }
  await settle(jobs.submit(job, { key: 'k' }))
  const error = await failureOf(jobs.submit({ ...job, name: 'b', mem: 64 }, { key: 'k' }))
  assert.match(error.message, /which differs in mem, name\.$/)
  assert.is(error.advice, 'Use a new key for other work.')
  await stop()
})

test('a stored job keeps its document, unless the program overwrites it', async () => {
  const { w, jobs, settle, failureOf, stop } = await start()
  await w.apply({ job: { backup: { command: 'true', schedule: '0 3 * * *' } } })
  const job = { name: 'backup', command: 'sleep 1' }
  for (const key of [undefined, 'k']) {
    const { code, advice, details } = await failureOf(jobs.submit(job, { key }))
    assert.equal([code, details.refusals[0].code], ['CONFLICT', 'NAME_IN_USE'])
    assert.match(advice, '{ overwrite: true }')
  }
  await settle(jobs.submit(job, { key: 'k', overwrite: true }))
  await stop()
})

test('a wrong option is refused, and neither starts nor stops anything', async () => {
  const { w, jobs, settle, failureOf, stop } = await start()
  const job = { name: 'a', command: 'sleep 1000', count: 2 }
  const run = await settle(jobs.submit(job))
  for (const [call, problem] of [
    [() => jobs.submit(job, { Key: 'k' }), 'submit has no option Key; did you mean key?'],
    [() => jobs.submit(job, 'k'), 'the options of submit must be an object'],
    [() => jobs.submit(job, { key: null }), 'key must be a text'],
    [() => jobs.submit(job, { overwrite: 'no' }), 'overwrite must be true or false'],
    [() => jobs.submit({ ...job, key: 'k' }), 'key goes into the second argument'],
    [() => jobs.submit({ ...job, send: 'missing' }), /^send: missing does not exist/],
    [() => run.stop({ index: 1 }), 'did you mean indexes?'],
    [() => run.stop([1]), 'the options of stop must be an object'],
    [() => run.stop({ indexes: 0 }), 'indexes must be an array'],
    [() => run.stop({ indexes: null }), 'indexes must be an array'],
    [() => run.wait({ timeoutMs: 1 }), 'it takes onProgress, signal'],
    [() => run.tasks({ state: 'done' }), 'state must be one of'],
    [() => run.tasks({ indexes: [1] }), 'tasks has no option indexes'],
    [() => run.retry({ memory: 1 }), 'is called mem'],
    [() => run.output(0, 'err'), 'stream must be one of stdout, stderr'],
    [() => run.read('out.txt'), 'index must be a whole number'],
    [() => connectJobs({ ports: w.world.ports('other'), rol: 'lab' }), 'did you mean role?'],
  ]) {
    const { code, message } = await failureOf(call())
    assert.is(code, 'USAGE', message)
    assert.match(message, problem)
  }
  await w.until(async () => (await settle(run.status())).progress.running === 2)
  assert.is((await w.call({ type: 'GET_JOBS' })).get_jobs.jobs[0].last.id, run.id)
  const { message } = await failureOf(run.read(0, 'missing'))
  assert.is(message, `task 0 of ${run.id} has no file missing`)
  await stop()
})

test('the error of a run that is out of time has a task that has not finished', async () => {
  const { jobs, settle, failureOf, stop } = await start()
  const job = { name: 'a', command: 'sleep 40', count: 2, parallelism: 1, time_limit: 60 }
  const { code, task, message } = await failureOf((await settle(jobs.submit(job))).wait())
  assert.equal([code, task.index], ['RUN_FAILED', 1])
  assert.not.match(message, 'undefined')
  await stop()
})

test.run()
