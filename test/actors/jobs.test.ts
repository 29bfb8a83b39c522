/** Jobs on a whole cluster in memory. */
import { workloadFamilies } from '../../actors/gateway/metrics/workload-families.ts'
import type { RunState } from '../../protocol/work/index.ts'
import { stream } from '../../src/adapters/index.ts'
import { exposition } from '../../src/base/metrics/prometheus.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('jobs')

async function runs(w: WorkWorld, name: string): Promise<RunState[]> {
  return (await w.call({ type: 'GET_JOB', get_job: { name } })).get_job.runs
}

/** `1 finished`, oldest first. */
async function ends(w: WorkWorld, name: string): Promise<string[]> {
  return (await runs(w, name)).map(({ number, state }) => `${number} ${state}`).reverse()
}

test('applying a paused job announces no next run', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const job = { tick: { command: 'true', schedule: '* * * * *' } }
  await w.apply({ job })
  await w.call({ type: 'PAUSE_JOB', pause_job: { name: 'tick', paused: true } })
  const [{ name, next }] = await w.apply({ job })
  assert.equal([name, next], ['tick', undefined])
  await w.stop()
})

test('a job runs when it is due, once each time', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const [change] = await w.apply({ job: { tick: { command: 'sleep 5', schedule: '* * * * *' } } })
  const begin = Date.UTC(2026, 0, 1) / 1000
  assert.equal(
    change.next,
    [60, 120, 180, 240, 300].map((second) => begin + second),
  )
  await w.until(async () => (await ends(w, 'tick')).length === 3, 200_000)
  await w.world.advance(8000)
  assert.equal(await ends(w, 'tick'), ['1 finished', '2 finished', '3 finished'])
  assert.equal(
    (await runs(w, 'tick')).map(({ due }) => due - begin),
    [180, 120, 60],
  )
  await w.stop()
})

test('a failed run is retried after a pause, as often as the job allows', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ job: { bad: { command: 'exit 3', retries: 2 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'bad' } })
  await w.until(async () => (await ends(w, 'bad'))[0] === '1 failed')
  const [run] = await runs(w, 'bad')
  assert.is(run?.failures, 3)
  assert.match(run?.reason ?? '', /status 3/)
  await w.stop()
})

test('runs are counted after they are no longer listed', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const bad = { command: 'exit 3', retries: 0, keep: 1 }
  await w.apply({ job: { bad, good: { ...bad, command: 'true' } } })
  for (const number of [1, 2, 3]) {
    for (const name of ['bad', 'good']) await w.call({ type: 'START_JOB', start_job: { name } })
    await w.until(async () => (await ends(w, 'bad')).at(-1) === `${number} failed`)
    await w.until(async () => (await ends(w, 'good')).at(-1) === `${number} finished`)
  }
  const { jobs } = (await w.call({ type: 'GET_JOBS' })).get_jobs
  const text = exposition(workloadFamilies([], jobs))
  assert.match(text, 'meseta_job_runs_ended_total{job_name="bad",outcome="failed"} 3\n')
  assert.match(text, 'meseta_job_runs_ended_total{job_name="good",outcome="failed"} 0\n')
  assert.match(text, /last_success_timestamp_seconds\{job_name="good"\} 17672\d+/)
  assert.not.match(text, 'last_success_timestamp_seconds{job_name="bad"}')
  await w.stop()
})

test('a run beyond keep stays for a minute after somebody has asked for it', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ job: { j: { command: 'true', keep: 1 } } })
  for (const run of [1, 2]) {
    await w.call({ type: 'START_JOB', start_job: { name: 'j' } })
    await w.until(
      async () =>
        (await w.call({ type: 'GET_RUN', get_run: { name: 'j', run } })).get_run.run.ended,
    )
  }
  assert.equal(await ends(w, 'j'), ['1 finished', '2 finished'])
  await w.world.advance(61_000)
  assert.equal(await ends(w, 'j'), ['2 finished'])
  await w.stop()
})

test('a job that follows a failure learns which run failed', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const after = [{ job: 'bad', on: 'failure' }]
  const bad = { command: 'exit 3', retries: 0 }
  await w.apply({ job: { bad, alarm: { command: 'sleep 5', after } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'bad' } })
  const causes = () =>
    w.world
      .ports('a1')
      .processes.running()
      .flatMap(({ options }) => options.env?.MESETA_CAUSE ?? [])
  await w.until(async () => causes().includes('after bad 1'))
  await w.until(async () => (await ends(w, 'alarm'))[0] === '1 finished')
  await w.stop()
})

test('a run that would overlap waits, is skipped, or replaces the earlier one', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const job = (overlap: string) => ({ command: 'sleep 30', overlap })
  await w.apply({ job: { wait: job('wait'), skip: job('skip'), replace: job('replace') } })
  for (const name of ['wait', 'skip', 'replace']) {
    await w.call({ type: 'START_JOB', start_job: { name } })
    await w.until(async () => (await ends(w, name))[0] === '1 running')
    await w.call({ type: 'START_JOB', start_job: { name } })
  }
  await w.world.advance(90_000)
  assert.equal(await ends(w, 'wait'), ['1 finished', '2 finished'])
  assert.equal(await ends(w, 'skip'), ['1 finished', '2 skipped'])
  assert.equal(await ends(w, 'replace'), ['1 stopped', '2 finished'])
  await w.stop()
})

test('a job runs once after each success of the jobs that it depends on', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({
    job: {
      a: { command: 'true' },
      b: { command: 'true' },
      sum: { command: 'true', after: ['a', 'b'] },
    },
  })
  for (const name of ['a', 'a', 'b']) {
    assert.equal(await ends(w, 'sum'), [])
    await w.call({ type: 'START_JOB', start_job: { name } })
    await w.world.advance(5000)
  }
  await w.until(async () => (await ends(w, 'sum'))[0] === '1 finished')
  assert.is((await runs(w, 'sum'))[0]?.cause, 'after a 2, b 1')
  await w.stop()
})

/** The calls of `meseta job run --after prep fit`. */
function follower(w: WorkWorld) {
  const apply = (command: string, more = {}, request = {}) => {
    const work = { job: { fit: { command, after: ['prep'] } } }
    return w.call({
      type: 'APPLY_WORK',
      apply_work: { work, from_command: true, ...more },
      ...request,
    })
  }
  const follow = () => w.call({ type: 'FOLLOW_RUNS', follow_runs: { name: 'fit', one_off: true } })
  return { apply, follow }
}

test('a submission that waits for its parent gives way only to --overwrite', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const { apply, follow } = follower(w)
  const waits = /waits for its --after.*--generate-name.*--overwrite/
  await w.apply({ job: { prep: { command: 'sleep 30' } } })
  for (const _ of ['request', 'repetition'])
    assert.is((await apply('echo a', {}, { request_id: 'first' })).error, undefined)
  assert.match((await apply('echo b')).error.message, waits, 'between its two calls')
  await follow()
  assert.match((await apply('echo b')).error.message, waits, 'before the parent runs')
  await w.call({ type: 'START_JOB', start_job: { name: 'prep' } })
  await w.until(async () => (await ends(w, 'prep'))[0] === '1 running')
  assert.match((await apply('echo a')).error.message, waits, 'with an equal document')
  const [replaced] = (await apply('echo b', { overwrite: true })).apply_work.changes
  assert.match(String(replaced.warnings), 'replaces an earlier submission')
  await follow()
  await w.until(async () => (await ends(w, 'fit'))[0] === '1 finished')
  assert.is((await apply('echo c')).apply_work.changes[0].warnings, undefined)
  await w.stop()
})

test('a submission whose parent has failed is replaced with a warning', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const { apply, follow } = follower(w)
  await w.apply({ job: { prep: { command: 'exit 1', retries: 0 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'prep' } })
  await apply('echo a')
  await follow()
  await w.until(async () => (await ends(w, 'prep'))[0] === '1 failed')
  const [replaced] = (await apply('echo b')).apply_work.changes
  assert.match(String(replaced.warnings), 'replaces an earlier submission')
  await w.stop()
})

test('after an outage of the scheduler the last missed run is made up, the others are reported', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ job: { tick: { command: 'true', schedule: '* * * * *' } } })
  await w.crash('s1')
  await w.world.advance(5.5 * 60_000)
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_JOBS' })) !== undefined)
  await w.until(async () => (await ends(w, 'tick')).length === 2)
  await w.world.advance(10_000)
  assert.equal(await ends(w, 'tick'), ['1 missed', '2 finished'])
  assert.is((await runs(w, 'tick'))[1]?.reason, '4 runs had no scheduler')
  await w.stop()
})

test('a run continues while its scheduler is down, and is not started twice', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply({ job: { long: { command: 'sleep 120' } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'long' } })
  await w.until(async () => w.running().length === 1)
  await w.crash('s1')
  await w.world.advance(10_000)
  await w.boot('s1')
  await w.until(async () => {
    assert.ok(w.running().length <= 1)
    return (
      (await w.call({ type: 'GET_JOBS' })) !== undefined &&
      (await ends(w, 'long'))[0] === '1 finished'
    )
  }, 300_000)
  assert.is((await runs(w, 'long'))[0]?.failures, 0)
  await w.stop()
})

test('no run is lost or started twice, whichever process dies', async () => {
  for (const seed of [1, 2]) {
    const w = await WorkWorld.start({ agents: 1, seed })
    const random = stream(seed, 'deaths')
    await w.apply({ job: { tick: { command: 'sleep 20', schedule: '* * * * *', keep: 100 } } })
    const started = new Map<string, Set<number>>()
    const watch = () => {
      for (const { pid, options } of w.world.ports('a1').processes.running()) {
        const run = options.env?.MESETA_RUN
        if (run === undefined) continue
        started.set(run, (started.get(run) ?? new Set()).add(pid))
      }
    }
    const pass = async (ms: number) => {
      for (let left = ms; left > 0; left -= 5000) {
        await w.world.advance(Math.min(left, 5000))
        watch()
      }
    }
    for (let minute = 0; minute < 6; minute++) {
      // Just after the full minute, when a run is noted, written and launched.
      await pass(60_000 - (w.world.clock.now() % 60_000) + random.next() * 300)
      const victim = random.next() < 0.3 ? 'm' : 's1'
      await w.crash(victim)
      await pass(random.next() * 10_000)
      await w.boot(victim)
    }
    await w.until(async () => {
      watch()
      const answer = await w.call({ type: 'GET_JOB', get_job: { name: 'tick' } })
      const all: RunState[] = answer?.get_job?.runs ?? [{ state: 'running' }]
      return all.every(({ state }) => state !== 'running' && state !== 'waiting')
    })
    const all = await runs(w, 'tick')
    assert.is(started.size, all.length)
    assert.ok([...started.values()].every((pids) => pids.size === 1))
    assert.equal(
      all.map(({ number }) => number).reverse(),
      all.map((_, index) => index + 1),
    )
    assert.ok(
      all.every(({ state }) => state === 'finished'),
      JSON.stringify(all),
    )
    await w.stop()
  }
})

test('each task of an array knows its number, and all must succeed', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ job: { many: { command: 'sleep 2', count: 5 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'many' } })
  await w.until(async () => (await ends(w, 'many'))[0] === '1 finished')
  assert.equal(
    (await runs(w, 'many'))[0]?.tasks.map(({ index }) => index),
    [0, 1, 2, 3, 4],
  )
  await w.stop()
})

test.run()
