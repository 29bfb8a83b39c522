/** Work on one service or job must not take longer with each further one in the cluster. */
import Value from 'typebox/value'
import { Followers } from '../../actors/scheduler/jobs/followers.ts'
import simulatedAgents from '../../actors/simulated-agents/index.ts'
import { CommandError } from '../../src/base/command-error.ts'
import { readList } from '../../src/base/paging.ts'
import { resolveWorkload } from '../../src/submit/names.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('many services and jobs')

function clientOf(w: WorkWorld, role = '') {
  const sent: string[] = []
  const send = async (call) => {
    sent.push(call.type)
    const answer = await w.call(call)
    if (answer.error) throw new CommandError(answer.error.code, answer.error.message)
    return answer
  }
  return { client: { role, subjects: {}, scheduler: { send } }, sent }
}

async function addFleet(w: WorkWorld, count: number): Promise<void> {
  const options = Value.Default(simulatedAgents.options, { count })
  const context = { ports: w.world.ports('fleet'), cluster: 'meseta', node: 'fleet' }
  await w.world.start('fleet', { children: await simulatedAgents.children(options, context) })
}

test('a whole name is found without a list of all, and a prefix with one', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const job = { command: 'true' }
  await w.apply({ job: { sum: job, summary: job, 'lab/sum': job } })
  const find = async (given: string, role?: string) => {
    const { client, sent } = clientOf(w, role)
    return [await resolveWorkload(client, 'job', given), sent.includes('GET_JOBS')]
  }
  assert.equal(await find('sum'), ['sum', false])
  assert.equal(await find('lab/sum'), ['lab/sum', false])
  assert.equal(await find('sum', 'lab'), ['lab/sum', false])
  assert.equal(await find('summ'), ['summary', true])
  assert.equal(await find('job/sum'), ['sum', true])
  assert.equal(await find('*/sum', 'lab'), ['*/sum', true])
  await w.stop()
})

test('among many jobs, evaluations pause, but runs start and their children follow', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const idle = Array.from({ length: 400 }, (_, index) => [`idle-${index}`, { command: 'true' }])
  const chain = { parent: { command: 'true' }, child: { command: 'true', after: 'parent' } }
  await w.apply({ job: { ...Object.fromEntries(idle), ...chain } })
  await w.call({ type: 'START_JOB', start_job: { name: 'parent' } })
  const child = async () => (await w.call({ type: 'GET_JOB', get_job: { name: 'child' } })).get_job
  await w.until(async () => (await child()).runs[0]?.state === 'finished', 5000)
  assert.is((await child()).runs[0].cause, 'after parent 1')
  await w.stop()
})

test('a list has only the selected services or jobs, and counts all', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const plain = { command: 'true' }
  const documents = { a: plain, b: { ...plain, description: 'The Shop' }, shop: plain }
  await w.apply({ service: documents, job: documents })
  for (const kind of ['services', 'jobs']) {
    const listed = async (selection: object) => {
      const answer = await w.call({ type: `GET_${kind.toUpperCase()}`, ...selection })
      const { [kind]: all, total } = answer[`get_${kind}`]
      return [all.map(({ name }) => name), total]
    }
    assert.equal(await listed({}), [['a', 'b', 'shop'], 3])
    assert.equal(await listed({ containing: 'sHop' }), [['b', 'shop'], 3])
    assert.equal(await listed({ containing: 'shop', limit: 1 }), [['b'], 3])
  }
  await w.stop()
})

test('the notable services and jobs are those that may need attention, on any page', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const well = { command: 'sleep 1000' }
  const job = { fine: { command: 'true' }, idle: well, wrong: { command: 'exit 1' } }
  await w.apply({ service: { a: well, b: { ...well, cpus: 1000 }, c: well }, job })
  for (const name of ['fine', 'wrong']) await w.call({ type: 'START_JOB', start_job: { name } })
  for (const name of ['a', 'c']) await w.reaches(name, 'running')
  const jobs = async (fields: object) => (await w.call({ type: 'GET_JOBS', ...fields })).get_jobs
  await w.until(async () => (await jobs({})).jobs.every((each) => !each.running && !each.waiting))
  const { jobs: failed, total } = await jobs({ notable: true })
  assert.equal([failed.map(({ name }) => name), total], [['wrong'], 3])
  const { get_services } = await readList((paging) =>
    w.call({ type: 'GET_SERVICES', notable: true, ...paging, page_size: 1 }),
  )
  assert.equal([get_services.services.map(({ name }) => name), get_services.total], [['b'], 3])
  for (const name of ['a', 'c']) await w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
  await w.removeJobs()
  await w.stop()
})

test('a large cluster rests while a job waits at its limit, and starts it when that is raised', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  await addFleet(w, 101)
  const master = (call: object) => w.request('meseta.master.call', call)
  const metric = async (wanted: string) =>
    (await master({ type: 'GET_METRICS' })).get_metrics.metrics.find(({ name }) => name === wanted)
      ?.value
  const limit = (value: number) => {
    const quota_configs = [{ role: 'lab', limits: { cpus: { value } } }]
    return master({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  }
  await w.until(async () => (await metric('master/slaves_active')) === 101)
  await limit(0)
  await w.apply({ job: { 'lab/sum': { command: 'sleep 0' } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'lab/sum' } })
  await w.world.advance(3000)
  const offers = await metric('master/offers_made')
  await w.world.advance(15_000)
  assert.is(await metric('master/offers_made'), offers)
  await limit(1)
  await w.until(async () => (await metric('master/tasks_finished')) === 1, 3000)
  await w.stop()
})

test('the answer about a run leaves out the tasks that a message cannot hold', async () => {
  const w = await WorkWorld.start({ agents: 0, broker: { maxPayload: 32_768 } })
  await addFleet(w, 3)
  await w.apply({ job: { sweep: { command: 'sleep 0', count: 350 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'sweep' } })
  const get_run = { name: 'sweep', run: 1 }
  await w.until(async () => (await w.call({ type: 'GET_RUN', get_run })).get_run.run.ended)
  const { get_job } = await w.call({ type: 'GET_JOB', get_job: { name: 'sweep' } })
  assert.equal([get_job.runs[0].progress.finished, get_job.runs[0].tasks_omitted], [350, true])
  await w.stop()
})

test('a job follows only the parents that it had last', () => {
  const followers = new Followers()
  followers.set('job/c', ['a', 'b', 'a'])
  followers.set('job/d', ['a'])
  followers.set('job/c', ['b'])
  assert.equal([[...followers.of('a')], [...followers.of('b')]], [['job/d'], ['job/c']])
  followers.set('job/c', [])
  assert.equal([...followers.of('b')], [])
})

test.run()
