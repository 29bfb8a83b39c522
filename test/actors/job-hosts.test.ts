/** Jobs on a cluster in memory where one host fails every task. */
import type { FailingHost, RunState } from '../../protocol/work/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('jobs and hosts that fail')

/** Two agents of four cpus. The first one fails the tasks of jobs until it is repaired. */
async function cluster() {
  const w = await WorkWorld.start({ agents: 2 })
  const bad = { isBroken: true, launches: 0 }
  w.world.ports('a1').processes.script(
    ({ env }) => bad.isBroken && env?.MESETA_JOB !== undefined,
    () => {
      bad.launches++
      return { runMs: 100, exitCode: 125 }
    },
  )
  const submit = async (name: string, document: object) => {
    await w.apply({ job: { [name]: { cpus: 1, ...document } } })
    await w.call({ type: 'START_JOB', start_job: { name } })
  }
  const resultOf = async (name: string): Promise<RunState> => {
    const last = async () => (await w.call({ type: 'GET_JOB', get_job: { name } })).get_job.runs[0]
    await w.until(async () => (await last()).ended !== undefined, 900_000)
    return last()
  }
  const named = async (): Promise<string[]> =>
    ((await w.call({ type: 'GET_JOBS' })).get_jobs.failing_hosts ?? []).map(
      ({ hostname, role }: FailingHost) => `${hostname} ${role}`,
    )
  return { w, bad, submit, resultOf, named }
}

const only = (host: string) => ({ place: { on: { host } } })

test('an array that is larger than the good host succeeds, and the bad host is named', async () => {
  const { w, submit, resultOf, named } = await cluster()
  await submit('lab/fit', { command: 'sleep 100', count: 12, retries: 1 })
  const { state, tasks } = await resultOf('lab/fit')
  assert.equal([state, [...new Set(tasks.map(({ hostname }) => hostname))]], ['finished', ['a2']])
  assert.equal(await named(), ['a1 lab'])
  await w.stop()
})

test('it gets only the tasks that need it, and is no longer named once one works', async () => {
  const { w, bad, submit, resultOf, named } = await cluster()
  await submit('first', { command: 'sleep 1', count: 8 })
  await resultOf('first')
  bad.launches = 0
  await submit('array', { command: 'sleep 5', count: 8, retries: 0 })
  await submit('gang', { command: 'sleep 5', count: 2, together: true, retries: 0 })
  const states = [(await resultOf('array')).state, (await resultOf('gang')).state]
  assert.equal([states, bad.launches], [['finished', 'finished'], 0])
  bad.isBroken = false
  await submit('pinned', { command: 'true', retries: 0, ...only('a1') })
  assert.is((await resultOf('pinned')).state, 'finished')
  assert.equal(await named(), [])
  await w.stop()
})

test('the retry of a gang leaves out the host where it has failed', async () => {
  const { w, submit, resultOf } = await cluster()
  await submit('gang', { command: 'sleep 5', count: 2, together: true, retries: 1 })
  const { state, failures } = await resultOf('gang')
  assert.equal([state, failures], ['finished', 1])
  await w.stop()
})

test('a retry waits for a busy host, but not for ever', async () => {
  for (const [busy, state] of [
    [40, 'finished'],
    [600, 'failed'],
  ] as const) {
    const { w, submit, resultOf } = await cluster()
    await submit('busy', { command: `sleep ${busy}`, cpus: 4, ...only('a2') })
    await w.until(async () => w.running().length === 1)
    await submit('one', { command: 'true', retries: 1 })
    assert.is((await resultOf('one')).state, state)
    await w.removeJobs()
    await w.stop()
  }
})

test('an array waits while the good host is busy with another role, and says why', async () => {
  const { w, bad, submit, resultOf, named } = await cluster()
  await submit('shop/busy', { command: 'sleep 400', cpus: 4, ...only('a2') })
  await w.until(async () => w.running().length === 1)
  await submit('lab/fit', { command: 'true', count: 8, parallelism: 4 })
  await w.world.advance(200_000)
  assert.equal(await named(), ['a1 lab'])
  const { runs } = (await w.call({ type: 'GET_JOB', get_job: { name: 'lab/fit' } })).get_job
  assert.match(runs[0].reason, 'it avoids a host where tasks have failed')
  assert.is((await resultOf('lab/fit')).state, 'finished')
  assert.ok(bad.launches < 8, `${bad.launches} tasks went to the bad host`)
  await w.stop()
})

test('a program that fails everywhere does not count against any host', async () => {
  const { w, bad, submit, resultOf, named } = await cluster()
  bad.isBroken = false
  await submit('faulty', { command: 'exit 1', count: 8, retries: 0 })
  await resultOf('faulty')
  assert.equal(await named(), [])
  await submit('corrected', { command: 'true' })
  await resultOf('corrected')
  assert.equal(await named(), [])
  await w.stop()
})

test.run()
